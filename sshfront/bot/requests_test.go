package bot_test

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
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/keycode"
	"moniker/sshfront/record"
	"moniker/test/long"
)

func TestHelloDescribesTheSession(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Operate(fronttest.SettingTo(setting.LimitText, 500))
		h := s.ProgramWith(`{"do":"hello","version":1,"nick":"Ally"}`).Hello
		s.Equal("hello", []any{h.Nick, h.Owner, h.Node, h.MaxText, h.MaxLines > 0}, []any{"Ally", fronttest.OwnerOf("alice"), "n1", 500, true})
		s.Equal("the owner", s.World.State("ally").Owner, testkey.ID("alice"))
		for name, want := range map[string]string{"bob": "name taken", "b b": "bad request", strings.Repeat("x", 100_000): "bad request"} {
			s.Way = fronttest.WayNamed("bot")
			s.Way.First = `{"do":"hello","version":1,"nick":"` + name + `"}`
			s.Try("ops").HasEnded(1, `"event":"bye","error":"`+want)
		}
	})
}

func TestBotRepliesEditsReactsAndDeletes(t *testing.T) {
	for name, in := range map[string]fronttest.Req{"room": {Room: "#ops"}, "name": {To: "bob"}, "owner": {ToOwner: fronttest.OwnerOf("bob")}} {
		t.Run(name, func(t *testing.T) {
			fronttest.InScene(t, func(s *fronttest.Scene) {
				on := func(do, of, text string) fronttest.Req {
					r := in
					r.Do, r.Of, r.Text = do, of, text
					return r
				}
				question := fsm.Post{Room: in.Room, Text: "question"}
				if in.Room == "" {
					question.To = "alice"
				}
				theirs, p := fronttest.EventID(s.As("bob", question)), s.Program()
				reply := on("say", "", "*answer*")
				reply.ReplyTo, reply.Verbatim = theirs, true
				mine, m := p.Done(reply).ID, p.Gets("message")
				s.Equal("the reply", []any{m.ID, m.ReplyTo, m.ReplyToOwner, m.Quote.Text, m.Verbatim}, []any{mine, theirs, fronttest.OwnerOf("bob"), "question", true})

				p.Done(on("edit", mine, "better\x1b[31m"))
				m = p.Gets("edited")
				s.Equal("the edit", []string{m.Of, m.Text}, []string{mine, "better"})
				p.Done(on("react", theirs, ":tada:"))
				p.Done(on("react", theirs, ":tada:"))
				s.Equal("the reaction", p.Gets("reacted").Text, "🎉")
				kept := p.Done(on("history", "", "")).Messages
				s.Equal("the history", []any{kept[0].Reactions, kept[1].Text, kept[1].Edited},
					[]any{[]client.Reaction{{Text: "🎉", Owners: []string{fronttest.OwnerOf("alice")}}}, "better", true})
				p.Done(on("unreact", theirs, "🎉"))
				s.Equal("the message of unreacted", p.Gets("unreacted").Of, theirs)
				p.Done(on("delete", mine, ""))
				s.Equal("the message of deleted", p.Gets("deleted").Of, mine)

				elsewhere := fronttest.EventID(s.Says("alice", "spare", "elsewhere"))
				for _, do := range []string{"edit", "react", "delete"} {
					p.Refused("no such message", on(do, mine, "x"))
					p.Refused("no such message", on(do, elsewhere, "x"))
					p.Refused("bad request", on(do, "", "x"))
				}
				p.Refused("bad request", on("edit", theirs, " ")) // which is no deletion
				p.Refused("bad request", on("react", theirs, "two words"))
				reply.ReplyTo = elsewhere
				p.Refused("no such message", reply)
			})
		})
	}
}

func TestBotDeletesAMessageThatOnlyTheArchiveHas(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		old := s.Says("alice", "ops", "classified")
		s.Lines(30)
		p := s.Program()
		p.Refused("not author", fronttest.Req{Do: "delete", Room: "#ops", Of: p.Done(fronttest.Req{Do: "search", Text: "line 0."}).Messages[0].ID})
		p.Done(fronttest.Req{Do: "delete", Room: "#ops", Of: fronttest.EventID(old)})
		s.Equal("it is archived", s.Archived("classified"), false)
	})
}

func TestBotListsRoomsAndConversations(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.MakeVault()
		s.Joins("bob", "other")
		s.Says("bob", "other", "alice: not for her")
		s.As("bob", fsm.SetTopic{Room: "#ops", Text: "uptime"})
		s.As("bob", fsm.SetSlow{Room: "#ops", Span: id.Minute})
		s.Says("bob", "ops", "one")
		s.Says("bob", "ops", "alice: two")
		s.As("bob", fsm.Post{To: "alice", Text: "psst"})
		p := s.Program()
		list := func(r fronttest.Req) string {
			return fronttest.Joined(p.Done(r).Places, func(l client.Place) string {
				return fmt.Sprintf("%s%s/%v/%d/%d", l.Room, l.To, l.Joined, l.Unread, l.Mentions)
			})
		}
		s.Equal("all", list(fronttest.Req{Do: "rooms"}), "#lobby/true/0/0 #ops/true/2/1 #other/false/0/0 #spare/true/0/0")
		s.Equal("joined", list(fronttest.Req{Do: "rooms", Joined: true}), "#lobby/true/0/0 #ops/true/2/1 #spare/true/0/0")
		s.Equal("conversations", list(fronttest.Req{Do: "conversations"}), "bob/false/1/1")
		ops := p.Done(fronttest.Req{Do: "rooms", Room: "OPS"}).Places[0]
		s.Equal("#ops", []any{ops.Topic, ops.TopicNick, ops.Members, ops.Connected, ops.SlowMS, ops.LastUS},
			[]any{"uptime", "bob", 3, 3, int64(60_000), s.World.Wall().UnixMicro()})
		s.Equal("the last message of another room", p.Done(fronttest.Req{Do: "rooms", Room: "#other"}).Places[0].LastUS, int64(0))
		s.As("bob", fsm.Invite{Room: "#vault", Who: testkey.ID("alice")})
		vault := p.Done(fronttest.Req{Do: "rooms", Room: "#vault"}).Places[0]
		s.Equal("#vault", []bool{vault.Private, vault.Invited, vault.Joined}, []bool{true, true, false})
	})
}

func TestIgnoredUserBeginsNoListedConversation(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.As("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
		s.As("carol", fsm.Post{To: "alice", Text: "psst"})
		s.Equal("the conversations", len(s.Program().Done(fronttest.Req{Do: "conversations"}).Places), 0)
	})
}

func TestBotListsUsers(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.MakeVault()
		s.Attach("dave")
		s.As("carol", fsm.SetBot{Bot: true})
		s.As("bob", fsm.SetAway{Away: true, Text: "lunch"})
		s.As("bob", fsm.SetOwn{Name: profile.Bio, Value: "on call"})
		p := s.Program()
		list := func(r fronttest.Req) string {
			return fronttest.Joined(p.Done(r).Users, func(u client.User) string {
				return u.Nick + map[bool]string{true: "/op"}[u.Operator] + map[bool]string{true: "/bot"}[u.Bot] + map[bool]string{true: "/away"}[u.AwayMS != nil]
			})
		}
		s.Equal("who", list(fronttest.Req{Do: "who"}), "alice bob/away carol/bot dave")
		s.Equal("members", list(fronttest.Req{Do: "members", Room: "#ops"}), "alice bob/op/away carol/bot")
		bob := p.Done(fronttest.Req{Do: "whois", Nick: "BOB"}).Users[0]
		s.Equal("whois", []any{bob.Owner, bob.State, bob.Away, bob.Bio, bob.Rooms, bob.Sessions[0].Node},
			[]any{fronttest.OwnerOf("bob"), "held", "lunch", "on call", []string{"#lobby", "#ops", "#spare"}, "n2"})
		s.Operate(fsm.Ban{What: ban.Mute, Subject: fronttest.OwnerOf("bob")})
		bob = p.Done(fronttest.Req{Do: "whois", Nick: "bob"}).Users[0]
		s.Equal("the texts of a muted user", bob.Away+bob.Bio, "")
		p.Refused("no such name", fronttest.Req{Do: "whois", Nick: "ghost"})
		p.Refused("no such name", fronttest.Req{Do: "whois", Nick: "caro1"})
		p.Refused("bad request", fronttest.Req{Do: "members"})
	})
}

func TestWhoisFindsAUserByOwner(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.MakeVault()
		p := s.Program()
		bob := p.Done(fronttest.Req{Do: "whois", Owner: fronttest.OwnerOf("bob")}).Users[0]
		s.Equal("bob, without his private room", []any{bob.Nick, bob.Rooms}, []any{"bob", []string{"#lobby", "#ops", "#spare"}})
		p.Done(fronttest.Req{Do: "nick", Nick: "zoe"})
		s.Equal("a renamed user", p.Done(fronttest.Req{Do: "whois", Owner: p.Hello.Owner}).Users[0].Nick, "zoe")
		both := p.Answer(p.Input, fronttest.Req{Do: "whois", Nick: "carol", Owner: bob.Owner})
		s.Equal("both fields", []any{both.Users[0].Nick, both.Ignored}, []any{"carol", []string{"owner"}})
		p.Refused("no such name", fronttest.Req{Do: "whois", Owner: fronttest.OwnerOf("ghost")})
	})
}

func TestLongListsHavePages(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		const more = 500
		for n := range more {
			name := fmt.Sprint("user", n+1000)
			s.World.N2.Last++
			s.Others[name] = id.Session{Incarnation: s.World.N2.Inc, Number: s.World.N2.Last}
			s.Operate(fsm.Attach{Session: s.Others[name], Identity: id.Identity("SHA256:" + name), Nick: fake.Name(name)})
			s.Joins(name, name)
		}
		p := s.Program()
		for _, r := range []fronttest.Req{{Do: "who"}, {Do: "members", Room: "#lobby"}, {Do: "rooms"}} {
			first := p.Done(r)
			r.Page = first.Next
			second := p.Done(r)
			rest := fronttest.Joined(second.Users, func(u client.User) string { return "#" + u.Nick }) + fronttest.Joined(second.Places, func(l client.Place) string { return l.Room })
			s.Equal(r.Do, []any{len(first.Users) + len(first.Places), rest, second.Next}, []any{500, "#user1497 #user1498 #user1499", ""})
		}
	})
}

func TestHistoryAndSearchHavePages(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		var ids []string
		var times []time.Time
		for n := range 6 {
			s.World.Pass(id.Second)
			ids, times = append(ids, fronttest.EventID(s.Says("bob", "ops", fmt.Sprint("m", n)))), append(times, s.World.Wall())
		}
		s.Says("carol", "spare", "m6")
		p := s.Program()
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
			s.Equal(fmt.Sprintf("%+v", r), p.Pages(r), want)
		}
		s.Equal("a search", p.Pages(fronttest.Req{Do: "search", Text: "after:2020", Limit: 3}), "m4 m5 m6 | m1 m2 m3 | m0")
		s.Equal("a search in a room", p.Pages(fronttest.Req{Do: "search", Room: "#spare", Text: "after:2020"}), "m6")
		s.Equal("a search for an author", p.Pages(fronttest.Req{Do: "search", Text: "from:carol"}), "m6")
		s.Equal("a search for a word", p.Pages(fronttest.Req{Do: "search", Text: "m3 in:#ops"}), "m3")
		for _, r := range []fronttest.Req{{Do: "history", Limit: 201}, {Do: "history", Limit: -1}, {Do: "history", Page: "x"}, {Do: "search", Text: "after:2020-13-45"}} {
			r.Room = "#ops"
			p.Refused("bad request", r)
		}
		p.Refused("not in room", fronttest.Req{Do: "search", Text: "in:#other"})
	})
}

func TestHistoryOfLongMessagesEndsWithTheNewest(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		var last id.Event
		for range 201 {
			last = s.Says("bob", "ops", strings.Repeat("𝄞", history.MaxText/4))
		}
		e := s.Program().Done(fronttest.Req{Do: "history", Room: "#ops", Limit: 200})
		s.Equal("the page", []any{len(e.Messages), e.Messages[len(e.Messages)-1].ID, e.Next, e.Incomplete}, []any{17, fronttest.EventID(last), e.Messages[0].ID, false})
	})
}

func TestMentionsAreTheUnreadOnesOnEachPage(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Says("bob", "ops", "@alice 1")
		s.Says("bob", "ops", "for nobody")
		read := s.Says("bob", "spare", "@alice read")
		s.Says("bob", "ops", "@alice 2")
		s.As("bob", fsm.Post{To: "alice", Text: "3"})
		p := s.Program()
		p.Done(fronttest.Req{Do: "read", Room: "#spare", Of: fronttest.EventID(read)})
		for range 2 { // before and after the state has the position
			s.Equal("the unread ones", p.Pages(fronttest.Req{Do: "mentions"}), "@alice 1 @alice 2 3")
			s.Equal("their pages", strings.Fields(strings.NewReplacer("|", "", "@alice", "").Replace(p.Pages(fronttest.Req{Do: "mentions", First: true, Limit: 1}))), []string{"1", "2", "3"})
			s.Equal("all", p.Pages(fronttest.Req{Do: "mentions", After: fronttest.EventID(s.Old), Limit: 3}), "@alice read @alice 2 3 | @alice 1")
			s.Renew("spare")
		}
	})
}

func TestBotMarksWhatItHasRead(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		first, second := s.Says("bob", "ops", "first"), s.Says("bob", "ops", "second")
		third := s.Says("bob", "ops", "third")
		p, silent := s.Program(), s.Program()
		at := func(r fronttest.Req) string { r.Do, r.Room = "read", "#ops"; return p.Done(r).Positions[0].Read }
		s.Equal("the position", at(fronttest.Req{Of: fronttest.EventID(second)}), fronttest.EventID(second))
		s.Equal("after an older one", at(fronttest.Req{Of: fronttest.EventID(first)}), fronttest.EventID(second))
		ops := p.Done(fronttest.Req{Do: "rooms", Room: "#ops"}).Places[0]
		s.Equal("the room", []any{ops.Read, ops.Unread}, []any{fronttest.EventID(second), 1})
		s.Equal("the stored position", s.Renew("ops"), second)
		s.Wait(time.Minute)
		p.GetsNo("read")
		p.Refused("bad request", fronttest.Req{Do: "read", Room: "#ops", Of: "99999-1"})

		s.Program().Done(fronttest.Req{Do: "read", Room: "#ops", Of: fronttest.EventID(third)})
		s.Renew("ops")
		s.Wait(2 * time.Second)
		s.Equal("the event", p.Gets("read").Positions, []client.Position{{Room: "#ops", Read: fronttest.EventID(third), TimeUS: s.World.Wall().UnixMicro()}})
		s.Equal("the position now", at(fronttest.Req{}), fronttest.EventID(third))
		silent.GetsNo("read")
	})
}

// A seat sends each of its positions with the next renewal.
func TestReadStoresNoPositionOfAConversationThatDoesNotExist(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		e := s.Program().Done(fronttest.Req{Do: "read", ToOwner: "SHA256:invented", Of: fronttest.EventID(s.Old)})
		s.Equal("the position", e.Positions[0].Read, "")
	})
}

func TestEventsSayWhatTheyMeanForTheReader(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.As("carol", fsm.SetBot{Bot: true})
		p := s.Program()
		check := func(what string, mention, bot bool) {
			t.Helper()
			m := p.Gets("message")
			s.Equal(what, []any{m.Mention, m.Bot, m.At()}, []any{mention, bot, s.World.Wall().UTC()})
		}
		plain := s.Says("bob", "ops", "hello")
		check("a message", false, false)
		s.Says("carol", "ops", "alice: hello")
		check("a mention by a bot", true, true)
		s.As("bob", fsm.Post{To: "alice", Text: "psst"})
		check("a private message", true, false)
		p.Done(fronttest.Req{Do: "say", To: "bob", Text: "@alice"})
		check("the reader's own", false, false)
		p.Done(fronttest.Req{Do: "say", Room: "#ops", Text: "alice: done"})
		check("the reader's own, with its name", false, false)
		s.As("bob", fsm.Amend{Place: "#ops", Of: plain, Text: "hello @alice"})
		s.Equal("an edit mentions", p.Gets("edited").Mention, true)
		kept := p.Done(fronttest.Req{Do: "history", Room: "#ops"}).Messages
		s.Equal("the history", []bool{kept[0].Mention, kept[0].Bot, kept[1].Mention, kept[1].Bot}, []bool{true, false, true, true})

		p.Done(fronttest.Req{Do: "command", Text: "/register"})
		p.Done(fronttest.Req{Do: "nick", Nick: "ally"})
		s.Says("bob", "ops", "ally: hello")
		check("a mention of the new name", true, false)
		p.Done(fronttest.Req{Do: "command", Room: "#ops", Text: "/notify #ops off"})
		s.Says("bob", "ops", "ally: hello")
		check("a mention in a silent room", false, false)
	})
}

func TestEventsSayWhereAUserComesAndGoes(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.MakeVault()
		s.As("bob", fsm.RoomBan{Room: "#spare", What: ban.Mute, Who: testkey.ID("carol")})
		p := s.Program()
		check := func(event string, online bool, rooms ...string) {
			t.Helper()
			e := p.Gets(event)
			s.Equal(event, []any{e.Online, e.Rooms}, []any{online, rooms})
		}
		s.As("carol", fsm.Part{Room: "#ops"})
		check("left", true, "#ops")
		s.Joins("carol", "ops")
		check("joined", true, "#ops")
		s.Operate(fsm.Detach{Session: s.Others["bob"]})
		check("disconnected", false, "#lobby", "#ops", "#spare")
		s.Attach("bob")
		check("connected", true, "#lobby", "#ops", "#spare")
		s.Operate(fsm.Claim{Session: s.Others["carol"], Nick: fake.Name("carrie")})
		check("renamed", true, "#lobby", "#ops")
	})
}

func TestBotLearnsItsName(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		p := s.Program()
		for _, r := range []fronttest.Req{{Do: "nick", Nick: "ally"}, {Do: "nick", Nick: "Ally"}, {Do: "command", Text: "/nick al"}} {
			p.Done(r)
			s.Equal("the name", p.Gets("named").Nick, r.Nick+strings.TrimPrefix(r.Text, "/nick "))
		}
		p.Done(fronttest.Req{Do: "nick", Nick: "al"})
		p.Refused("name taken", fronttest.Req{Do: "nick", Nick: "bob"})
		p.Refused("bad request", fronttest.Req{Do: "nick"})
		p.GetsNo("named")
		s.Operate(fsm.RenameName{Key: "al", To: fake.Name("other")})
		s.Equal("the name by an operator", p.Gets("named").Nick, "other")
		p.Done(fronttest.Req{Do: "say", Room: "#ops", Text: "hello"})
		s.Equal("the author", p.Gets("message").Nick, "other")
	})
}

func TestSyncIsAnsweredAfterAllEvents(t *testing.T) {
	for _, lost := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := fronttest.NewScene(t, fronttest.WayNamed("bot"))
			since := s.Says("bob", "ops", "seen")
			for range 40 { // many pages
				s.Says("bob", "ops", strings.Repeat("𝄞", history.MaxText/4))
			}
			if lost {
				s.World.Events.Lose()
			}
			v := s.Start(fronttest.Way{First: `{"do":"hello","version":1,"after":"` + fronttest.EventID(since) + "\"}\n" + `{"do":"sync"}`, Connect: (*fronttest.Visit).ConnectBot}, s.Connection(), "ops")
			s.Settle()
			before, _, answered := strings.Cut(v.Stdout.String(), `"event":"done"`)
			s.Equal("the messages before the answer", []any{answered, strings.Count(before, `"event":"message"`)}, []any{true, 40})
		})
	}
}

func TestQuitIsNoLostConnection(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		why := func(end func(*fronttest.Program)) turn.Why {
			p := s.Program()
			before := s.World.Events.Head()
			end(p)
			s.Settle()
			events, _, _ := s.World.Events.Next(before, 10)
			s.Equal("the first event", events[0].Kind, turn.Detached)
			return events[0].Why
		}
		quit := why(func(p *fronttest.Program) {
			p.Input(`{"do":"quit"}` + "\n" + `{"do":"say","room":"#ops","text":"late"}` + "\n")
		})
		s.Equal("the messages", len(s.Said("ops")), 0)
		s.Equal("the end by /quit", why(func(p *fronttest.Program) {
			p.Done(fronttest.Req{Do: "command", Text: "/quit"})
			p.Shows(`"bye","error":"session ended"`)
		}), quit)
		c := s.Connection()
		s.Open(fronttest.WayNamed("bot"), c, "ops")
		before := s.World.Events.Head()
		c.Close()
		s.Settle()
		if events, _, _ := s.World.Events.Next(before, 1); events[0].Why == quit {
			t.Errorf("a lost connection ends with %v, too", quit)
		}
	})
}

func TestCommandRunsInItsPlace(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		p := s.Program()
		for _, r := range []fronttest.Req{{}, {Room: "#ops"}, {To: "bob"}} {
			r.Do, r.Text = "command", "/me waves"
			p.Done(r)
			m := p.Gets("message")
			s.Equal("the place", m.Room+m.To, map[string]string{"": "#lobby", "#ops": "#ops", "bob": "bob"}[r.Room+r.To])
		}
		s.Equal("/raw", fronttest.TextsOf(p.Done(fronttest.Req{Do: "command", Room: "#ops", Text: "/raw"})), "waves")
		p.Done(fronttest.Req{Do: "command", Text: "/search waves in:#ops"})
		p.Done(fronttest.Req{Do: "command", Text: "/delete [1]"})
		s.Has("")
		p.Refused("bad request", fronttest.Req{Do: "command", Text: "hello"})
		p.Refused("refused", fronttest.Req{Do: "command", Text: "/dance"})
		p.Refused("refused", fronttest.Req{Do: "command", Text: "/forget 123456"})
		question := p.Done(fronttest.Req{Do: "command", Text: "/forget"}).Text
		p.Input(`{"do":"command","text":"` + question[strings.LastIndex(question, "/forget"):] + "\"}\n")
		s.Equal("the end", p.Gets("bye").Error, "erased")
	})
}

func TestCommandReadsNothingOfALobbyThatTheUserHasLeft(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		p := s.Program()
		p.Done(fronttest.Req{Do: "leave", Room: "#lobby"})
		s.Says("bob", "lobby", "classified")
		for _, text := range []string{"/raw", "/raw bob", "/history", "/me waves"} {
			p.Answer(p.Input, fronttest.Req{Do: "command", Text: text})
		}
		p.Hides("classified", "waves")
		p.Done(fronttest.Req{Do: "command", Text: "/join #lobby"})
		s.Equal("alice is in the lobby", s.IsIn("lobby"), true)
	})
}

func TestCommandCostsWhatItsShownTextCosts(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		p := s.Program()
		s.LimitRate()
		for range fronttest.RuleBurst + 1 {
			p.Input(`{"do":"command","room":"#ops","text":"/who \b\b\b\b\b/me waves"}` + "\n")
		}
		s.Settle()
		s.Equal("the messages", len(s.Said("ops")), fronttest.RuleBurst)
	})
}

func TestPrivateRoomIsAnsweredAsOneThatDoesNotExist(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.MakeVault()
		s.As("bob", fsm.SetReadOnly{Room: "#vault", On: true})
		s.As("bob", fsm.SetSlow{Room: "#vault", Span: id.Minute})
		of, p := fronttest.EventID(s.Says("bob", "vault", "classified")), s.Program()
		for _, do := range p.Hello.Requests {
			if slices.Contains([]string{"join", "quit", "nick", "who", "whois"}, do) { // a terminal's /join says that a room is private
				continue
			}
			ask := func(room string) string {
				e := p.Answer(p.Unchecked, fronttest.Req{Do: do, Room: room, Of: of, Text: "x", Nick: "bob"})
				e.Request, e.ID = "", ""
				return strings.ReplaceAll(fmt.Sprintf("%+v", e), room, "ROOM")
			}
			s.Equal(do, ask("#vault"), ask("#nowhere"))
		}
	})
}

func TestMentionsFarApartAreAllFoundNewestFirst(t *testing.T) {
	long.SkipIfShort(t, "it searches 32 MB of messages")
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("bot"))
		s.Says("bob", "ops", "alice: first")
		for range 2000 { // more than one answer looks at
			s.Says("bob", "ops", strings.Repeat("👍", 4000))
		}
		s.Says("bob", "ops", "alice: newest")
		s.Equal("the pages", s.Program().Pages(fronttest.Req{Do: "mentions"}), "alice: newest | alice: first")
	})
}

func TestArchivedMessageIsTooOldToReactTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("bot"))
		old := record.ID(s.Says("bob", "ops", "old")).String()
		s.Overflow()
		p := s.Program()
		p.Refused("too old", fronttest.Req{Do: "react", Room: "#ops", Of: old, Text: "+1"})
		p.Refused("too old", fronttest.Req{Do: "say", Room: "#ops", ReplyTo: old, Text: "yes"})
		p.Refused("bad request", fronttest.Req{Do: "search", Room: "#ops", Text: "old in:#spare"})
	})
}

func TestOpenCodeIsNoNameAndNoHelp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, code := fronttest.NewScene(t, fronttest.WayNamed("bot")), keycode.New()
		s.As("bob", fsm.OpenCode{Proof: code.Proof("c")})
		s.Program().Refused("bad request", fronttest.Req{Do: "offer", Commands: []client.Command{{Name: "tea", Help: code.String()}}})
		s.Way.First = `{"do":"hello","version":1,"nick":"` + strings.ReplaceAll(code.String(), " ", "-") + `"}`
		s.Try("ops").HasEnded(1, "code of /key add")
	})
}

func TestRequestsBelowFeatureLevel3(t *testing.T) {
	b := fronttest.StartServer(t, fakecluster.NewAtLevel(t, nil, 2).N1, nil).Bot("echo", "")
	for _, c := range []struct{ request, want string }{
		{`{"do":"say","room":"#lobby","text":"*a*","verbatim":true}`, `"ignored":["verbatim"]`},
		{`{"do":"history","room":"#lobby"}`, `"text":"*a*"`},
		{`{"do":"search","text":"Tape from: bob"}`, `"terms":["Tape","from:","bob"]`},
		{`{"do":"search","text":"a"}`, `"text":"*a*"`},
		{`{"do":"rooms"}`, `"room":"#lobby"`},
		{`{"do":"command","text":"/delete"}`, `"done"`},
	} {
		if got := answerTo(b, c.request); !strings.Contains(got, c.want) {
			t.Errorf("%s is answered with %s", c.request, got)
		}
	}
}
