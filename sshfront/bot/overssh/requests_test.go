package overssh

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

func TestHelloDescribesTheSession(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.SettingCommand(setting.LimitText, 500))
		h := s.OpenJSONClientWithHello(`{"do":"hello","version":1,"nick":"Ally"}`).Hello
		s.AssertEqual("hello", []any{h.Nick, h.Owner, h.Node, h.MaxText, h.MaxLines > 0}, []any{"Ally", fronttest.OwnerID("alice"), "n1", 500, true})
		s.AssertEqual("the owner", s.Cluster.NickStatus("ally").Owner, testkey.ID("alice"))
		for name, want := range map[string]string{"bob": "name taken", "b b": "bad request", strings.Repeat("x", 100_000): "bad request"} {
			s.Interface = fronttest.InterfaceByName("bot")
			s.Interface.First = `{"do":"hello","version":1,"nick":"` + name + `"}`
			s.TryOpen("ops").AssertExited(1, `"event":"bye","error":"`+want)
		}
	})
}

func TestBotCanReplyEditReactAndDelete(t *testing.T) {
	for name, in := range map[string]fronttest.Req{"room": {Room: "#ops"}, "name": {To: "bob"}, "owner": {ToOwner: fronttest.OwnerID("bob")}} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				on := func(do, of, text string) fronttest.Req {
					r := in
					r.Do, r.Of, r.Text = do, of, text
					return r
				}
				question := fsm.Post{Room: in.Room, Text: "question"}
				if in.Room == "" {
					question.To = "alice"
				}
				theirs, p := fronttest.EventID(s.ApplyAsUser("bob", question)), s.OpenJSONClient()
				reply := on("say", "", "*answer*")
				reply.ReplyTo, reply.Verbatim = theirs, true
				mine, m := p.MustSucceed(reply).ID, p.ExpectEvent("message")
				s.AssertEqual("the reply", []any{m.ID, m.ReplyTo, m.ReplyToOwner, m.Quote.Text, m.Verbatim},
					[]any{mine, theirs, fronttest.OwnerID("bob"), "question", true})

				p.MustSucceed(on("edit", mine, "better\x1b[31m"))
				m = p.ExpectEvent("edited")
				s.AssertEqual("the edit", []string{m.Of, m.Text}, []string{mine, "better"})
				p.MustSucceed(on("react", theirs, ":tada:"))
				p.MustSucceed(on("react", theirs, ":tada:"))
				s.AssertEqual("the reaction", p.ExpectEvent("reacted").Text, "🎉")
				stored := p.MustSucceed(on("history", "", "")).Messages
				s.AssertEqual("the history", []any{stored[0].Reactions, stored[1].Text, stored[1].Edited},
					[]any{[]client.Reaction{{Text: "🎉", Owners: []string{fronttest.OwnerID("alice")}}}, "better", true})
				p.MustSucceed(on("unreact", theirs, "🎉"))
				s.AssertEqual("the message of unreacted", p.ExpectEvent("unreacted").Of, theirs)
				p.MustSucceed(on("delete", mine, ""))
				s.AssertEqual("the message of deleted", p.ExpectEvent("deleted").Of, mine)

				elsewhere := fronttest.EventID(s.Post("alice", "spare", "elsewhere"))
				for _, do := range []string{"edit", "react", "delete"} {
					p.AssertRefused("no such message", on(do, mine, "x"))
					p.AssertRefused("no such message", on(do, elsewhere, "x"))
					p.AssertRefused("bad request", on(do, "", "x"))
				}
				p.AssertRefused("bad request", on("edit", theirs, " ")) // an empty edit must not act as a deletion
				p.AssertRefused("bad request", on("react", theirs, "two words"))
				reply.ReplyTo = elsewhere
				p.AssertRefused("no such message", reply)
			})
		})
	}
}

func TestBotDeletesArchivedMessage(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		old := s.Post("alice", "ops", "classified")
		s.PostNumberedLines(30)
		p := s.OpenJSONClient()
		p.AssertRefused("not author", fronttest.Req{Do: "delete", Room: "#ops", Of: p.MustSucceed(fronttest.Req{Do: "search", Text: "line 0."}).Messages[0].ID})
		p.MustSucceed(fronttest.Req{Do: "delete", Room: "#ops", Of: fronttest.EventID(old)})
		s.AssertEqual("it is archived", s.IsArchived("classified"), false)
	})
}

func TestBotListsRoomsAndConversations(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.CreateVaultRoom()
		s.JoinRoom("bob", "other")
		s.Post("bob", "other", "alice: not for her")
		s.ApplyAsUser("bob", fsm.SetTopic{Room: "#ops", Text: "uptime"})
		s.ApplyAsUser("bob", fsm.SetSlow{Room: "#ops", Span: id.Minute})
		s.Post("bob", "ops", "one")
		s.Post("bob", "ops", "alice: two")
		s.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "psst"})
		p := s.OpenJSONClient()
		list := func(r fronttest.Req) string {
			return fronttest.JoinFunc(p.MustSucceed(r).Places, func(l client.Place) string {
				return fmt.Sprintf("%s%s/%v/%d/%d", l.Room, l.To, l.Joined, l.Unread, l.Mentions)
			})
		}
		s.AssertEqual("all", list(fronttest.Req{Do: "rooms"}), "#lobby/true/0/0 #ops/true/2/1 #other/false/0/0 #spare/true/0/0")
		s.AssertEqual("joined", list(fronttest.Req{Do: "rooms", Joined: true}), "#lobby/true/0/0 #ops/true/2/1 #spare/true/0/0")
		s.AssertEqual("conversations", list(fronttest.Req{Do: "conversations"}), "bob/false/1/1")
		ops := p.MustSucceed(fronttest.Req{Do: "rooms", Room: "OPS"}).Places[0]
		s.AssertEqual("#ops", []any{ops.Topic, ops.TopicNick, ops.Members, ops.Connected, ops.SlowMS, ops.LastUS},
			[]any{"uptime", "bob", 3, 3, int64(60_000), s.Cluster.WallTime().UnixMicro()})
		s.AssertEqual("the last message of another room", p.MustSucceed(fronttest.Req{Do: "rooms", Room: "#other"}).Places[0].LastUS, int64(0))
		s.ApplyAsUser("bob", fsm.Invite{Room: "#vault", Who: testkey.ID("alice")})
		vault := p.MustSucceed(fronttest.Req{Do: "rooms", Room: "#vault"}).Places[0]
		s.AssertEqual("#vault", []bool{vault.Private, vault.Invited, vault.Joined}, []bool{true, true, false})
	})
}

func TestConversationWithIgnoredUserIsNotListed(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
		s.ApplyAsUser("carol", fsm.Post{To: "alice", Text: "psst"})
		s.AssertEqual("the conversations", len(s.OpenJSONClient().MustSucceed(fronttest.Req{Do: "conversations"}).Places), 0)
	})
}

func TestBotListsUsers(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.CreateVaultRoom()
		s.Attach("dave")
		s.ApplyAsUser("carol", fsm.SetBot{Bot: true})
		s.ApplyAsUser("bob", fsm.SetAway{Away: true, Text: "lunch"})
		s.ApplyAsUser("bob", fsm.SetOwn{Name: profile.Bio, Value: "on call"})
		p := s.OpenJSONClient()
		list := func(r fronttest.Req) string {
			return fronttest.JoinFunc(p.MustSucceed(r).Users, func(u client.User) string {
				return u.Nick + map[bool]string{true: "/op"}[u.Operator] + map[bool]string{true: "/bot"}[u.Bot] + map[bool]string{true: "/away"}[u.AwayMS != nil]
			})
		}
		s.AssertEqual("who", list(fronttest.Req{Do: "who"}), "alice bob/away carol/bot dave")
		s.AssertEqual("members", list(fronttest.Req{Do: "members", Room: "#ops"}), "alice bob/op/away carol/bot")
		bob := p.MustSucceed(fronttest.Req{Do: "whois", Nick: "BOB"}).Users[0]
		s.AssertEqual("whois", []any{bob.Owner, bob.State, bob.Away, bob.Bio, bob.Rooms, bob.Sessions[0].Node},
			[]any{fronttest.OwnerID("bob"), "held", "lunch", "on call", []string{"#lobby", "#ops", "#spare"}, "n2"})
		s.ApplyAdmin(fsm.Ban{What: ban.Mute, Subject: fronttest.OwnerID("bob")})
		bob = p.MustSucceed(fronttest.Req{Do: "whois", Nick: "bob"}).Users[0]
		s.AssertEqual("the texts of a muted user", bob.Away+bob.Bio, "")
		p.AssertRefused("no such name", fronttest.Req{Do: "whois", Nick: "ghost"})
		p.AssertRefused("no such name", fronttest.Req{Do: "whois", Nick: "caro1"})
		p.AssertRefused("bad request", fronttest.Req{Do: "members"})
	})
}

func TestWhoisFindsUserByIdentity(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.CreateVaultRoom()
		p := s.OpenJSONClient()
		bob := p.MustSucceed(fronttest.Req{Do: "whois", Owner: fronttest.OwnerID("bob")}).Users[0]
		s.AssertEqual("bob, without his private room", []any{bob.Nick, bob.Rooms}, []any{"bob", []string{"#lobby", "#ops", "#spare"}})
		p.MustSucceed(fronttest.Req{Do: "nick", Nick: "zoe"})
		s.AssertEqual("a renamed user", p.MustSucceed(fronttest.Req{Do: "whois", Owner: p.Hello.Owner}).Users[0].Nick, "zoe")
		both := p.RoundTrip(p.Input, fronttest.Req{Do: "whois", Nick: "carol", Owner: bob.Owner})
		s.AssertEqual("both fields", []any{both.Users[0].Nick, both.Ignored}, []any{"carol", []string{"owner"}})
		p.AssertRefused("no such name", fronttest.Req{Do: "whois", Owner: fronttest.OwnerID("ghost")})
	})
}

func TestLongListsArePaginated(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		const more = 500
		for n := range more {
			name := fmt.Sprint("user", n+1000)
			s.Cluster.N2.LastSession++
			s.OtherSessions[name] = id.Session{Incarnation: s.Cluster.N2.Inc, Number: s.Cluster.N2.LastSession}
			s.ApplyAdmin(fsm.Attach{Session: s.OtherSessions[name], Identity: id.Identity("SHA256:" + name), Nick: fake.Name(name)})
			s.JoinRoom(name, name)
		}
		p := s.OpenJSONClient()
		for _, r := range []fronttest.Req{{Do: "who"}, {Do: "members", Room: "#lobby"}, {Do: "rooms"}} {
			first := p.MustSucceed(r)
			r.Page = first.Next
			second := p.MustSucceed(r)
			rest := fronttest.JoinFunc(second.Users, func(u client.User) string { return "#" + u.Nick }) + fronttest.JoinFunc(second.Places, func(l client.Place) string { return l.Room })
			s.AssertEqual(r.Do, []any{len(first.Users) + len(first.Places), rest, second.Next}, []any{500, "#user1497 #user1498 #user1499", ""})
		}
	})
}

func TestHistoryAndSearchArePaginated(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		var ids []string
		var times []time.Time
		for n := range 6 {
			s.Cluster.AdvanceAndRenew(id.Second)
			ids, times = append(ids, fronttest.EventID(s.Post("bob", "ops", fmt.Sprint("m", n)))), append(times, s.Cluster.WallTime())
		}
		s.Post("carol", "spare", "m6")
		p := s.OpenJSONClient()
		for want, r := range map[string]fronttest.Req{
			"m0 m1 m2 m3 m4 m5":     {},
			"m4 m5 | m2 m3 | m0 m1": {Limit: 2},
			"m0 m1 m2 m3 | m4 m5":   {Limit: 4, First: true},
			"m3 m4 | m2":            {Limit: 2, After: ids[1], Before: ids[5]},
			"m2 m3 | m4":            {Limit: 2, After: ids[1], Before: ids[5], First: true},
			"m2 m3 | m1":            {Limit: 2, Since: times[1], Until: times[4]},
			"m1 m2 | m3":            {Limit: 2, Since: times[1], Until: times[4], First: true},
			"":                      {After: ids[4], Before: ids[2]},
		} {
			r.Do, r.Room = "history", "#ops"
			s.AssertEqual(fmt.Sprintf("%+v", r), p.FetchAllPages(r), want)
		}
		s.AssertEqual("a search", p.FetchAllPages(fronttest.Req{Do: "search", Text: "after:2020", Limit: 3}), "m4 m5 m6 | m1 m2 m3 | m0")
		s.AssertEqual("a search in a room", p.FetchAllPages(fronttest.Req{Do: "search", Room: "#spare", Text: "after:2020"}), "m6")
		s.AssertEqual("a search for an author", p.FetchAllPages(fronttest.Req{Do: "search", Text: "from:carol"}), "m6")
		s.AssertEqual("a search for a word", p.FetchAllPages(fronttest.Req{Do: "search", Text: "m3 in:#ops"}), "m3")
		for _, r := range []fronttest.Req{{Do: "history", Limit: 201}, {Do: "history", Limit: -1},
			{Do: "history", Page: "x"}, {Do: "search", Text: "after:2020-13-45"}} {
			r.Room = "#ops"
			p.AssertRefused("bad request", r)
		}
		p.AssertRefused("not in room", fronttest.Req{Do: "search", Text: "in:#other"})
	})
}

func TestHistoryPageKeepsNewestMessageWhenTruncatedBySize(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		var last id.Event
		for range 201 {
			last = s.Post("bob", "ops", strings.Repeat("𝄞", history.MaxText/4))
		}
		e := s.OpenJSONClient().MustSucceed(fronttest.Req{Do: "history", Room: "#ops", Limit: 200})
		s.AssertEqual("the page", []any{len(e.Messages), e.Messages[len(e.Messages)-1].ID, e.Next, e.Incomplete},
			[]any{17, fronttest.EventID(last), e.Messages[0].ID, false})
	})
}

func TestMentionPagesListOnlyUnreadMessagesByDefault(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Post("bob", "ops", "@alice 1")
		s.Post("bob", "ops", "for nobody")
		read := s.Post("bob", "spare", "@alice read")
		s.Post("bob", "ops", "@alice 2")
		s.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "3"})
		p := s.OpenJSONClient()
		p.MustSucceed(fronttest.Req{Do: "read", Room: "#spare", Of: fronttest.EventID(read)})
		for range 2 { // before and after the read position reaches the state machine
			s.AssertEqual("the unread ones", p.FetchAllPages(fronttest.Req{Do: "mentions"}), "@alice 1 @alice 2 3")
			s.AssertEqual("their pages", strings.Fields(strings.NewReplacer("|", "", "@alice", "").Replace(p.FetchAllPages(fronttest.Req{Do: "mentions", First: true, Limit: 1}))), []string{"1", "2", "3"})
			s.AssertEqual("all", p.FetchAllPages(fronttest.Req{Do: "mentions", After: fronttest.EventID(s.EarlyEvent), Limit: 3}), "@alice read @alice 2 3 | @alice 1")
			s.CommitReadPositions("spare")
		}
	})
}

func TestMarkingAsReadAdvancesReadPosition(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		first, second := s.Post("bob", "ops", "first"), s.Post("bob", "ops", "second")
		third := s.Post("bob", "ops", "third")
		p, silent := s.OpenJSONClient(), s.OpenJSONClient()
		at := func(r fronttest.Req) string { r.Do, r.Room = "read", "#ops"; return p.MustSucceed(r).Positions[0].Read }
		s.AssertEqual("the position", at(fronttest.Req{Of: fronttest.EventID(second)}), fronttest.EventID(second))
		s.AssertEqual("after an older one", at(fronttest.Req{Of: fronttest.EventID(first)}), fronttest.EventID(second))
		ops := p.MustSucceed(fronttest.Req{Do: "rooms", Room: "#ops"}).Places[0]
		s.AssertEqual("the room", []any{ops.Read, ops.Unread}, []any{fronttest.EventID(second), 1})
		s.AssertEqual("the stored position", s.CommitReadPositions("ops"), second)
		s.Wait(time.Minute)
		p.AssertNoEvent("read")
		p.AssertRefused("bad request", fronttest.Req{Do: "read", Room: "#ops", Of: "99999-1"})

		s.OpenJSONClient().MustSucceed(fronttest.Req{Do: "read", Room: "#ops", Of: fronttest.EventID(third)})
		s.CommitReadPositions("ops")
		s.Wait(2 * time.Second)
		s.AssertEqual("the event", p.ExpectEvent("read").Positions,
			[]client.Position{{Room: "#ops", Read: fronttest.EventID(third), TimeUS: s.Cluster.WallTime().UnixMicro()}})
		s.AssertEqual("the position now", at(fronttest.Req{}), fronttest.EventID(third))
		silent.AssertNoEvent("read")
	})
}

// A bot marks a conversation that does not exist as read. The seat must not store that read position, because every
// stored position is sent with the next lease renewal.
func TestMarkingNonexistentConversationAsReadStoresNothing(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		e := s.OpenJSONClient().MustSucceed(fronttest.Req{Do: "read", ToOwner: "SHA256:invented", Of: fronttest.EventID(s.EarlyEvent)})
		s.AssertEqual("the position", e.Positions[0].Read, "")
	})
}

func TestEventsCarryMentionAndBotFlags(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAsUser("carol", fsm.SetBot{Bot: true})
		p := s.OpenJSONClient()
		check := func(what string, mention, bot bool) {
			t.Helper()
			m := p.ExpectEvent("message")
			s.AssertEqual(what, []any{m.Mention, m.Bot, m.At()}, []any{mention, bot, s.Cluster.WallTime().UTC()})
		}
		plain := s.Post("bob", "ops", "hello")
		check("a message", false, false)
		s.Post("carol", "ops", "alice: hello")
		check("a mention by a bot", true, true)
		s.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "psst"})
		check("a direct message", true, false)
		p.MustSucceed(fronttest.Req{Do: "say", To: "bob", Text: "@alice"})
		check("the reader's own", false, false)
		p.MustSucceed(fronttest.Req{Do: "say", Room: "#ops", Text: "alice: done"})
		check("the reader's own, with its name", false, false)
		s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: plain, Text: "hello @alice"})
		s.AssertEqual("an edit mentions", p.ExpectEvent("edited").Mention, true)
		stored := p.MustSucceed(fronttest.Req{Do: "history", Room: "#ops"}).Messages
		s.AssertEqual("the history", []bool{stored[0].Mention, stored[0].Bot, stored[1].Mention, stored[1].Bot}, []bool{true, false, true, true})

		p.MustSucceed(fronttest.Req{Do: "command", Text: "/register"})
		p.MustSucceed(fronttest.Req{Do: "nick", Nick: "ally"})
		s.Post("bob", "ops", "ally: hello")
		check("a mention of the new name", true, false)
		p.MustSucceed(fronttest.Req{Do: "command", Room: "#ops", Text: "/notify #ops off"})
		s.Post("bob", "ops", "ally: hello")
		check("a mention in a silent room", false, false)
	})
}

func TestPresenceEventsListAffectedRooms(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.CreateVaultRoom()
		s.ApplyAsUser("bob", fsm.RoomBan{Room: "#spare", What: ban.Mute, Who: testkey.ID("carol")})
		p := s.OpenJSONClient()
		check := func(event string, online bool, rooms ...string) {
			t.Helper()
			e := p.ExpectEvent(event)
			s.AssertEqual(event, []any{e.Online, e.Rooms}, []any{online, rooms})
		}
		s.ApplyAsUser("carol", fsm.Part{Room: "#ops"})
		check("left", true, "#ops")
		s.JoinRoom("carol", "ops")
		check("joined", true, "#ops")
		s.ApplyAdmin(fsm.Detach{Session: s.OtherSessions["bob"]})
		check("disconnected", false, "#lobby", "#ops", "#spare")
		s.Attach("bob")
		check("connected", true, "#lobby", "#ops", "#spare")
		s.ApplyAdmin(fsm.Claim{Session: s.OtherSessions["carol"], Nick: fake.Name("carrie")})
		check("renamed", true, "#lobby", "#ops")
	})
}

func TestBotIsNotifiedOfItsNickChanges(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		p := s.OpenJSONClient()
		for _, r := range []fronttest.Req{{Do: "nick", Nick: "ally"}, {Do: "nick", Nick: "Ally"}, {Do: "command", Text: "/nick al"}} {
			p.MustSucceed(r)
			s.AssertEqual("the nickname", p.ExpectEvent("named").Nick, r.Nick+strings.TrimPrefix(r.Text, "/nick "))
		}
		p.MustSucceed(fronttest.Req{Do: "nick", Nick: "al"})
		p.AssertRefused("name taken", fronttest.Req{Do: "nick", Nick: "bob"})
		p.AssertRefused("bad request", fronttest.Req{Do: "nick"})
		p.AssertNoEvent("named")
		s.ApplyAdmin(fsm.RenameNick{Key: "al", To: fake.Name("other")})
		s.AssertEqual("the nickname by an operator", p.ExpectEvent("named").Nick, "other")
		p.MustSucceed(fronttest.Req{Do: "say", Room: "#ops", Text: "hello"})
		s.AssertEqual("the author", p.ExpectEvent("message").Nick, "other")
	})
}

func TestSyncRequestIsAnsweredAfterPendingEventsAreSent(t *testing.T) {
	for _, lost := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := fronttest.NewFixture(t, fronttest.InterfaceByName("bot"))
			since := s.Post("bob", "ops", "seen")
			for range 40 { // enough events to fill many pages
				s.Post("bob", "ops", strings.Repeat("𝄞", history.MaxText/4))
			}
			if lost {
				s.Cluster.Events.Lose()
			}
			v := s.Start(fronttest.Interface{First: `{"do":"hello","version":1,"after":"` + fronttest.EventID(since) + "\"}\n" + `{"do":"sync"}`, Connect: (*fronttest.Client).ConnectBot}, s.MustDial(), "ops")
			s.WaitIdle()
			before, _, answered := strings.Cut(v.Stdout.String(), `"event":"done"`)
			s.AssertEqual("the messages before the answer", []any{answered, strings.Count(before, `"event":"message"`)}, []any{true, 40})
		})
	}
}

func TestQuitIsDistinguishedFromLostConnection(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		detachReason := func(end func(*fronttest.JSONClient)) turn.Cause {
			p := s.OpenJSONClient()
			before := s.Cluster.Events.Head()
			end(p)
			s.WaitIdle()
			events, _, _ := s.Cluster.Events.Next(before, 10)
			s.AssertEqual("the first event", events[0].Kind, turn.Detached)
			return events[0].Cause
		}
		quit := detachReason(func(p *fronttest.JSONClient) {
			p.Input(`{"do":"quit"}` + "\n" + `{"do":"say","room":"#ops","text":"late"}` + "\n")
		})
		s.AssertEqual("the messages", len(s.TextsPostedByAlice("ops")), 0)
		s.AssertEqual("the end by /quit", detachReason(func(p *fronttest.JSONClient) {
			p.MustSucceed(fronttest.Req{Do: "command", Text: "/quit"})
			p.AssertShown(`"bye","error":"session ended"`)
		}), quit)
		c := s.MustDial()
		s.Open(fronttest.InterfaceByName("bot"), c, "ops")
		before := s.Cluster.Events.Head()
		c.Close()
		s.WaitIdle()
		if events, _, _ := s.Cluster.Events.Next(before, 1); events[0].Cause == quit {
			t.Errorf("a lost connection ends with %v, too", quit)
		}
	})
}

func TestSlashCommandRunsInRequestedRoomOrConversation(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		p := s.OpenJSONClient()
		for _, r := range []fronttest.Req{{}, {Room: "#ops"}, {To: "bob"}} {
			r.Do, r.Text = "command", "/me waves"
			p.MustSucceed(r)
			m := p.ExpectEvent("message")
			s.AssertEqual("the room or DM", m.Room+m.To, map[string]string{"": "#lobby", "#ops": "#ops", "bob": "bob"}[r.Room+r.To])
		}
		s.AssertEqual("/raw", fronttest.MessageTexts(p.MustSucceed(fronttest.Req{Do: "command", Room: "#ops", Text: "/raw"})), "waves")
		p.MustSucceed(fronttest.Req{Do: "command", Text: "/search waves in:#ops"})
		p.MustSucceed(fronttest.Req{Do: "command", Text: "/delete [1]"})
		s.AssertOpsRoomHistory("")
		p.AssertRefused("bad request", fronttest.Req{Do: "command", Text: "hello"})
		p.AssertRefused("refused", fronttest.Req{Do: "command", Text: "/dance"})
		s.Cluster.Set(setting.Forget, 1)
		p.AssertRefused("refused", fronttest.Req{Do: "command", Text: "/forget 123456"})
		question := p.MustSucceed(fronttest.Req{Do: "command", Text: "/forget"}).Text
		p.Input(`{"do":"command","text":"` + question[strings.LastIndex(question, "/forget"):] + "\"}\n")
		s.AssertEqual("the end", p.ExpectEvent("bye").Error, "erased")
	})
}

func TestSlashCommandCannotReadLobbyAfterLeaving(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		p := s.OpenJSONClient()
		p.MustSucceed(fronttest.Req{Do: "leave", Room: "#lobby"})
		s.Post("bob", "lobby", "classified")
		for _, text := range []string{"/raw", "/raw bob", "/history", "/me waves"} {
			p.RoundTrip(p.Input, fronttest.Req{Do: "command", Text: text})
		}
		p.AssertNotShown("classified", "waves")
		p.MustSucceed(fronttest.Req{Do: "command", Text: "/join #lobby"})
		s.AssertEqual("alice is in the lobby", s.IsAliceInRoom("lobby"), true)
	})
}

func TestBackspacesInSlashCommandCannotBypassRateLimit(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		p := s.OpenJSONClient()
		s.LimitRate()
		for range fronttest.RateBurst + 1 {
			p.Input(`{"do":"command","room":"#ops","text":"/who \b\b\b\b\b/me waves"}` + "\n")
		}
		s.WaitIdle()
		s.AssertEqual("the messages", len(s.TextsPostedByAlice("ops")), fronttest.RateBurst)
	})
}

func TestPrivateRoomIsIndistinguishableFromNonexistentRoom(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.CreateVaultRoom()
		s.ApplyAsUser("bob", fsm.SetReadOnly{Room: "#vault", On: true})
		s.ApplyAsUser("bob", fsm.SetSlow{Room: "#vault", Span: id.Minute})
		of, p := fronttest.EventID(s.Post("bob", "vault", "classified")), s.OpenJSONClient()
		for _, do := range p.Hello.Requests {
			if slices.Contains([]string{"join", "quit", "nick", "who", "whois"}, do) { // joining reveals that a room is private, as /join does on a terminal
				continue
			}
			ask := func(room string) string {
				e := p.RoundTrip(p.UncheckedInput, fronttest.Req{Do: do, Room: room, Of: of, Text: "x", Nick: "bob"})
				e.Request, e.ID = "", ""
				return strings.ReplaceAll(fmt.Sprintf("%+v", e), room, "ROOM")
			}
			s.AssertEqual(do, ask("#vault"), ask("#nowhere"))
		}
	})
}

func TestPagingFindsAllMentionsAmongManyOtherMessages(t *testing.T) {
	long.SkipIfShort(t, "it searches 32 MB of messages")
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("bot"))
		s.Post("bob", "ops", "alice: first")
		for range 2000 { // more messages than a single request scans
			s.Post("bob", "ops", strings.Repeat("👍", 4000))
		}
		s.Post("bob", "ops", "alice: newest")
		s.AssertEqual("the pages", s.OpenJSONClient().FetchAllPages(fronttest.Req{Do: "mentions"}), "alice: newest | alice: first")
	})
}

func TestArchivedMessageIsTooOldToReactTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("bot"))
		old := record.ID(s.Post("bob", "ops", "old")).String()
		s.OverflowHistory()
		p := s.OpenJSONClient()
		p.AssertRefused("too old", fronttest.Req{Do: "react", Room: "#ops", Of: old, Text: "+1"})
		p.AssertRefused("too old", fronttest.Req{Do: "say", Room: "#ops", ReplyTo: old, Text: "yes"})
		p.AssertRefused("bad request", fronttest.Req{Do: "search", Room: "#ops", Text: "old in:#spare"})
	})
}

func TestBotCannotLeakPairingCodeInNickOrHelpText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, code := fronttest.NewFixture(t, fronttest.InterfaceByName("bot")), keycode.New()
		s.ApplyAsUser("bob", fsm.OpenCode{Proof: code.Proof("c")})
		s.OpenJSONClient().AssertRefused("bad request", fronttest.Req{Do: "offer", Commands: []client.Command{{Name: "tea", Help: code.String()}}})
		s.Interface.First = `{"do":"hello","version":1,"nick":"` + strings.ReplaceAll(code.String(), " ", "-") + `"}`
		s.TryOpen("ops").AssertExited(1, "code of /key add")
	})
}
