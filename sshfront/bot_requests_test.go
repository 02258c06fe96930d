package sshfront

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
	"moniker/sshfront/keycode"
	"moniker/sshfront/record"
)

type req = client.Request

// program is alice on moniker-json, with the objects of package client.
type program struct {
	*visit
	hello  client.Event
	events []client.Event // that no test has taken
	parsed int            // bytes of the output
}

func (s *scene) program() *program { return s.programWith(botHello) }

func (s *scene) programWith(hello string) *program {
	s.Helper()
	w := wayNamed("bot")
	w.first = hello
	p := &program{visit: s.open(w, s.connection(), "ops")}
	if p.hello = p.gets("hello"); len(p.hello.Requests) == 0 {
		s.Fatalf("the hello lists no requests: %s", p.text())
	}
	return p
}

// parse adds the new lines of the output to the events.
func (p *program) parse() {
	for line := range strings.Lines(p.stdout.String()[p.parsed:]) {
		var e client.Event
		p.must(json.Unmarshal([]byte(line), &e))
		p.events, p.parsed = append(p.events, e), p.parsed+len(line)
	}
}

// take removes the first event that matches.
func (p *program) take(match func(client.Event) bool) (e client.Event, found bool) {
	p.settle()
	p.parse()
	i := slices.IndexFunc(p.events, match)
	if i < 0 {
		return e, false
	}
	e = p.events[i]
	p.events = slices.Delete(p.events, i, i+1)
	return e, true
}

func (p *program) gets(event string) client.Event {
	p.Helper()
	e, found := p.take(func(e client.Event) bool { return e.Event == event })
	if !found {
		p.Fatalf("there is no event %s: %s", event, p.text())
	}
	return e
}

func (p *program) getsNo(event string) {
	p.Helper()
	if e, found := p.take(func(e client.Event) bool { return e.Event == event }); found {
		p.Errorf("there is the event %+v", e)
	}
}

// answer writes a request to an input, and returns its answer.
func (p *program) answer(input func(string), r req) client.Event {
	p.Helper()
	p.requests++
	r.ID = fmt.Sprint("r", p.requests)
	line, err := json.Marshal(r)
	p.must(err)
	input(string(line) + "\n")
	e, found := p.take(func(e client.Event) bool { return e.Request == r.ID })
	if !found {
		p.Fatalf("%.300s has no answer: %.3000s", line, p.text())
	}
	return e
}

func (p *program) done(r req) client.Event {
	p.Helper()
	e := p.answer(p.input, r)
	if e.Event != "done" || e.Ignored != nil {
		p.Fatalf("%+v is answered with %s %q, and ignored are %q", r, e.Error, e.Text, e.Ignored)
	}
	return e
}

func (p *program) refused(want string, r req) {
	p.Helper()
	if e := p.answer(p.unchecked, r); e.Event != "refused" || e.Error != want || e.Text == "" {
		line, _ := json.Marshal(r)
		p.Errorf("%.300s is %s with %q, want %q: %.300s", line, e.Event, e.Error, want, e.Text)
	}
}

// pages returns the texts of each page of an answer.
func (p *program) pages(r req) string {
	p.Helper()
	var all []string
	for len(all) < 20 {
		e := p.done(r)
		if all, r.Page = append(all, textsOf(e)), e.Next; e.Next == "" {
			break
		}
	}
	return strings.Join(all, " | ")
}

func textsOf(e client.Event) string {
	return joined(e.Messages, func(m client.Event) string { return m.Text })
}

func joined[T any](all []T, text func(T) string) string {
	var parts []string
	for _, one := range all {
		parts = append(parts, text(one))
	}
	return strings.Join(parts, " ")
}

func (s *scene) equal(what string, got, want any) {
	s.Helper()
	if !reflect.DeepEqual(got, want) {
		s.Errorf("%s: %+v, want %+v", what, got, want)
	}
}

func eventID(e id.Event) string { return record.ID(e).String() }

func ownerOf(name string) string { return string(idOf(name)) }

func TestHelloDescribesTheSession(t *testing.T) {
	inScene(t, func(s *scene) {
		s.operate(settingTo(setting.LimitText, 500))
		h := s.programWith(`{"do":"hello","version":1,"nick":"Ally"}`).hello
		s.equal("hello", []any{h.Nick, h.Owner, h.Node, h.MaxText, h.MaxLines > 0}, []any{"Ally", ownerOf("alice"), "n1", 500, true})
		s.equal("the owner", s.w.state("ally").Owner, idOf("alice"))
		for name, want := range map[string]string{"bob": "name taken", "b b": "bad request", strings.Repeat("x", 100_000): "bad request"} {
			s.way = wayNamed("bot")
			s.way.first = `{"do":"hello","version":1,"nick":"` + name + `"}`
			s.try("ops").hasEnded(1, `"event":"bye","error":"`+want)
		}
	})
}

func TestBotRepliesEditsReactsAndDeletes(t *testing.T) {
	for name, in := range map[string]req{"room": {Room: "#ops"}, "name": {To: "bob"}, "owner": {ToOwner: ownerOf("bob")}} {
		t.Run(name, func(t *testing.T) {
			inScene(t, func(s *scene) {
				on := func(do, of, text string) req {
					r := in
					r.Do, r.Of, r.Text = do, of, text
					return r
				}
				question := fsm.Post{Room: in.Room, Text: "question"}
				if in.Room == "" {
					question.To = "alice"
				}
				theirs, p := eventID(s.as("bob", question)), s.program()
				reply := on("say", "", "*answer*")
				reply.ReplyTo, reply.Verbatim = theirs, true
				mine, m := p.done(reply).ID, p.gets("message")
				s.equal("the reply", []any{m.ID, m.ReplyTo, m.ReplyToOwner, m.Quote.Text, m.Verbatim}, []any{mine, theirs, ownerOf("bob"), "question", true})

				p.done(on("edit", mine, "better\x1b[31m"))
				m = p.gets("edited")
				s.equal("the edit", []string{m.Of, m.Text}, []string{mine, "better"})
				p.done(on("react", theirs, ":tada:"))
				p.done(on("react", theirs, ":tada:"))
				s.equal("the reaction", p.gets("reacted").Text, "🎉")
				kept := p.done(on("history", "", "")).Messages
				s.equal("the history", []any{kept[0].Reactions, kept[1].Text, kept[1].Edited},
					[]any{[]client.Reaction{{Text: "🎉", Owners: []string{ownerOf("alice")}}}, "better", true})
				p.done(on("unreact", theirs, "🎉"))
				s.equal("the message of unreacted", p.gets("unreacted").Of, theirs)
				p.done(on("delete", mine, ""))
				s.equal("the message of deleted", p.gets("deleted").Of, mine)

				elsewhere := eventID(s.says("alice", "spare", "elsewhere"))
				for _, do := range []string{"edit", "react", "delete"} {
					p.refused("no such message", on(do, mine, "x"))
					p.refused("no such message", on(do, elsewhere, "x"))
					p.refused("bad request", on(do, "", "x"))
				}
				p.refused("bad request", on("edit", theirs, " ")) // which is no deletion
				p.refused("bad request", on("react", theirs, "two words"))
				reply.ReplyTo = elsewhere
				p.refused("no such message", reply)
			})
		})
	}
}

func TestBotDeletesAMessageThatOnlyTheArchiveHas(t *testing.T) {
	inScene(t, func(s *scene) {
		old := s.says("alice", "ops", "classified")
		s.lines(30)
		p := s.program()
		p.refused("not author", req{Do: "delete", Room: "#ops", Of: p.done(req{Do: "search", Text: "line 0."}).Messages[0].ID})
		p.done(req{Do: "delete", Room: "#ops", Of: eventID(old)})
		s.equal("it is archived", s.archived("classified"), false)
	})
}

func TestBotModerates(t *testing.T) {
	inScene(t, func(s *scene) {
		s.stage()
		p := s.program()
		p.done(req{Do: "topic", Room: "ops", Text: " two\nlines "})
		s.equal("the topic", p.gets("topic").Text, "two lines")
		p.done(req{Do: "topic", Room: "#ops"})
		s.equal("the removed topic", p.gets("topic").Text, "")

		p.done(req{Do: "mute", Room: "#ops", Owner: ownerOf("carol"), Reason: "loud", ForMS: 60_000})
		s.equal("the bans", joined(slices.SortedFunc(slices.Values(p.done(req{Do: "bans", Room: "#ops"}).Bans), func(a, b client.Ban) int { return strings.Compare(a.Nick, b.Nick) }),
			func(b client.Ban) string {
				return fmt.Sprintf("%s/%v/%s/%s/%d", b.Nick, b.Mute, b.ByNick, b.Reason, b.ForMS)
			}),
			"carol/true/alice/loud/60000 frank/true/bob//0 grace/false/bob//0")
		s.operate(fsm.FreeName{Key: "grace"})
		p.done(req{Do: "unban", Room: "#ops", Nick: "grace"})
		p.done(req{Do: "invite", Room: "#ops", Nick: "dave"})
		p.refused("exists", req{Do: "invite", Room: "#ops", Nick: "dave"})
		p.done(req{Do: "kick", Room: "#ops", Nick: "dave"})
		p.gets("uninvited")

		p.refused("no such name", req{Do: "invite", Room: "#ops", Nick: "grace"})
		p.refused("no such name", req{Do: "kick", Room: "#ops", Nick: "ghost"})
		p.refused("no such name", req{Do: "ban", Room: "#ops", Owner: ownerOf("ghost")})
		for _, do := range []string{"kick", "op", "unban", "unmute"} {
			p.refused("not there", req{Do: do, Room: "#ops", Nick: "dave"})
		}
		for _, do := range []string{"kick", "ban", "op"} {
			p.refused("not allowed", req{Do: do, Room: "#lobby", Nick: "bob"})
		}
		p.refused("bad request", req{Do: "kick", Room: "#ops"})
		p.refused("bad request", req{Do: "kick", Room: "#ops", Nick: "bob", Owner: ownerOf("bob")})
		p.refused("bad request", req{Do: "ban", Room: "#ops", Owner: "192.0.2.0/24"})
		p.refused("bad request", req{Do: "ban", Room: "#ops", Nick: "bob", ForMS: -1})
		p.refused("bad request", req{Do: "ban", Room: "#ops", Nick: "bob", ForMS: 1 << 62})
		p.refused("too long", req{Do: "ban", Room: "#ops", Nick: "bob", Reason: strings.Repeat("x", ban.MaxReason+1)})
		p.refused("too long", req{Do: "topic", Room: "#ops", Text: strings.Repeat("x", 301)})
		p.done(req{Do: "join", Room: "#own"})
		p.refused("last operator", req{Do: "deop", Room: "#own", Nick: "alice"})
	})
}

func TestBotListsRoomsAndConversations(t *testing.T) {
	inScene(t, func(s *scene) {
		s.makeVault()
		s.joins("bob", "other")
		s.says("bob", "other", "alice: not for her")
		s.as("bob", fsm.SetTopic{Room: "#ops", Text: "uptime"})
		s.as("bob", fsm.SetSlow{Room: "#ops", Span: id.Minute})
		s.says("bob", "ops", "one")
		s.says("bob", "ops", "alice: two")
		s.as("bob", fsm.Post{To: "alice", Text: "psst"})
		p := s.program()
		list := func(r req) string {
			return joined(p.done(r).Places, func(l client.Place) string {
				return fmt.Sprintf("%s%s/%v/%d/%d", l.Room, l.To, l.Joined, l.Unread, l.Mentions)
			})
		}
		s.equal("all", list(req{Do: "rooms"}), "#lobby/true/0/0 #ops/true/2/1 #other/false/0/0 #spare/true/0/0")
		s.equal("joined", list(req{Do: "rooms", Joined: true}), "#lobby/true/0/0 #ops/true/2/1 #spare/true/0/0")
		s.equal("conversations", list(req{Do: "conversations"}), "bob/false/1/1")
		ops := p.done(req{Do: "rooms", Room: "OPS"}).Places[0]
		s.equal("#ops", []any{ops.Topic, ops.TopicNick, ops.Members, ops.Connected, ops.SlowMS, ops.LastUS},
			[]any{"uptime", "bob", 3, 3, int64(60_000), s.w.wall().UnixMicro()})
		s.equal("the last message of another room", p.done(req{Do: "rooms", Room: "#other"}).Places[0].LastUS, int64(0))
		s.as("bob", fsm.Invite{Room: "#vault", Who: idOf("alice")})
		vault := p.done(req{Do: "rooms", Room: "#vault"}).Places[0]
		s.equal("#vault", []bool{vault.Private, vault.Invited, vault.Joined}, []bool{true, true, false})
	})
}

func TestIgnoredUserBeginsNoListedConversation(t *testing.T) {
	inScene(t, func(s *scene) {
		s.as("alice", fsm.SetIgnored{Who: idOf("carol"), On: true})
		s.as("carol", fsm.Post{To: "alice", Text: "psst"})
		s.equal("the conversations", len(s.program().done(req{Do: "conversations"}).Places), 0)
	})
}

func TestBotListsUsers(t *testing.T) {
	inScene(t, func(s *scene) {
		s.makeVault()
		s.attach("dave")
		s.as("carol", fsm.SetBot{Bot: true})
		s.as("bob", fsm.SetAway{Away: true, Text: "lunch"})
		s.as("bob", fsm.SetOwn{Name: profile.Bio, Value: "on call"})
		p := s.program()
		list := func(r req) string {
			return joined(p.done(r).Users, func(u client.User) string {
				return u.Nick + map[bool]string{true: "/op"}[u.Operator] + map[bool]string{true: "/bot"}[u.Bot] + map[bool]string{true: "/away"}[u.AwayMS != nil]
			})
		}
		s.equal("who", list(req{Do: "who"}), "alice bob/away carol/bot dave")
		s.equal("members", list(req{Do: "members", Room: "#ops"}), "alice bob/op/away carol/bot")
		bob := p.done(req{Do: "whois", Nick: "BOB"}).Users[0]
		s.equal("whois", []any{bob.Owner, bob.State, bob.Away, bob.Bio, bob.Rooms, bob.Sessions[0].Node},
			[]any{ownerOf("bob"), "held", "lunch", "on call", []string{"#lobby", "#ops", "#spare"}, "n2"})
		s.operate(fsm.Ban{What: ban.Mute, Subject: ownerOf("bob")})
		bob = p.done(req{Do: "whois", Nick: "bob"}).Users[0]
		s.equal("the texts of a muted user", bob.Away+bob.Bio, "")
		p.refused("no such name", req{Do: "whois", Nick: "ghost"})
		p.refused("no such name", req{Do: "whois", Nick: "caro1"})
		p.refused("bad request", req{Do: "members"})
	})
}

func TestLongListsHavePages(t *testing.T) {
	inScene(t, func(s *scene) {
		const more = 500
		for n := range more {
			name := fmt.Sprint("user", n+1000)
			s.w.n2.last++
			s.others[name] = id.Session{Incarnation: s.w.n2.inc, Number: s.w.n2.last}
			s.operate(fsm.Attach{Session: s.others[name], Identity: id.Identity("SHA256:" + name), Nick: nameOf(name)})
			s.joins(name, name)
		}
		p := s.program()
		for _, r := range []req{{Do: "who"}, {Do: "members", Room: "#lobby"}, {Do: "rooms"}} {
			first := p.done(r)
			r.Page = first.Next
			second := p.done(r)
			rest := joined(second.Users, func(u client.User) string { return "#" + u.Nick }) + joined(second.Places, func(l client.Place) string { return l.Room })
			s.equal(r.Do, []any{len(first.Users) + len(first.Places), rest, second.Next}, []any{500, "#user1497 #user1498 #user1499", ""})
		}
	})
}

func TestHistoryAndSearchHavePages(t *testing.T) {
	inScene(t, func(s *scene) {
		var ids []string
		var times []time.Time
		for n := range 6 {
			s.w.pass(id.Second)
			ids, times = append(ids, eventID(s.says("bob", "ops", fmt.Sprint("m", n)))), append(times, s.w.wall())
		}
		s.says("carol", "spare", "m6")
		p := s.program()
		for want, r := range map[string]req{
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
			s.equal(fmt.Sprintf("%+v", r), p.pages(r), want)
		}
		s.equal("a search", p.pages(req{Do: "search", Text: "after:2020", Limit: 3}), "m4 m5 m6 | m1 m2 m3 | m0")
		s.equal("a search in a room", p.pages(req{Do: "search", Room: "#spare", Text: "after:2020"}), "m6")
		s.equal("a search for an author", p.pages(req{Do: "search", Text: "from:carol"}), "m6")
		s.equal("a search for a word", p.pages(req{Do: "search", Text: "m3 in:#ops"}), "m3")
		for _, r := range []req{{Do: "history", Limit: 201}, {Do: "history", Limit: -1}, {Do: "history", Page: "x"}, {Do: "search", Text: "after:2020-13-45"}} {
			r.Room = "#ops"
			p.refused("bad request", r)
		}
		p.refused("not in room", req{Do: "search", Text: "in:#other"})
	})
}

func TestHistoryOfLongMessagesEndsWithTheNewest(t *testing.T) {
	inScene(t, func(s *scene) {
		var last id.Event
		for range 201 {
			last = s.says("bob", "ops", strings.Repeat("𝄞", history.MaxText/4))
		}
		e := s.program().done(req{Do: "history", Room: "#ops", Limit: 200})
		s.equal("the page", []any{len(e.Messages), e.Messages[len(e.Messages)-1].ID, e.Next, e.Incomplete}, []any{17, eventID(last), e.Messages[0].ID, false})
	})
}

func TestMentionsAreTheUnreadOnesOnEachPage(t *testing.T) {
	inScene(t, func(s *scene) {
		s.says("bob", "ops", "@alice 1")
		s.says("bob", "ops", "for nobody")
		read := s.says("bob", "spare", "@alice read")
		s.says("bob", "ops", "@alice 2")
		s.as("bob", fsm.Post{To: "alice", Text: "3"})
		p := s.program()
		p.done(req{Do: "read", Room: "#spare", Of: eventID(read)})
		for range 2 { // before and after the state has the position
			s.equal("the unread ones", p.pages(req{Do: "mentions"}), "@alice 1 @alice 2 3")
			s.equal("their pages", strings.Fields(strings.NewReplacer("|", "", "@alice", "").Replace(p.pages(req{Do: "mentions", First: true, Limit: 1}))), []string{"1", "2", "3"})
			s.equal("all", p.pages(req{Do: "mentions", After: eventID(s.old), Limit: 3}), "@alice read @alice 2 3 | @alice 1")
			s.renew("spare")
		}
	})
}

func TestBotMarksWhatItHasRead(t *testing.T) {
	inScene(t, func(s *scene) {
		first, second := s.says("bob", "ops", "first"), s.says("bob", "ops", "second")
		third := s.says("bob", "ops", "third")
		p, silent := s.program(), s.program()
		at := func(r req) string { r.Do, r.Room = "read", "#ops"; return p.done(r).Positions[0].Read }
		s.equal("the position", at(req{Of: eventID(second)}), eventID(second))
		s.equal("after an older one", at(req{Of: eventID(first)}), eventID(second))
		ops := p.done(req{Do: "rooms", Room: "#ops"}).Places[0]
		s.equal("the room", []any{ops.Read, ops.Unread}, []any{eventID(second), 1})
		s.equal("the stored position", s.renew("ops"), second)
		s.wait(time.Minute)
		p.getsNo("read")
		p.refused("bad request", req{Do: "read", Room: "#ops", Of: "99999-1"})

		s.program().done(req{Do: "read", Room: "#ops", Of: eventID(third)})
		s.renew("ops")
		s.wait(2 * time.Second)
		s.equal("the event", p.gets("read").Positions, []client.Position{{Room: "#ops", Read: eventID(third), TimeUS: s.w.wall().UnixMicro()}})
		s.equal("the position now", at(req{}), eventID(third))
		silent.getsNo("read")
	})
}

// A seat sends each of its positions with the next renewal.
func TestReadStoresNoPositionOfAConversationThatDoesNotExist(t *testing.T) {
	inScene(t, func(s *scene) {
		e := s.program().done(req{Do: "read", ToOwner: "SHA256:invented", Of: eventID(s.old)})
		s.equal("the position", e.Positions[0].Read, "")
	})
}

func TestEventsSayWhatTheyMeanForTheReader(t *testing.T) {
	inScene(t, func(s *scene) {
		s.as("carol", fsm.SetBot{Bot: true})
		p := s.program()
		check := func(what string, mention, bot bool) {
			t.Helper()
			m := p.gets("message")
			s.equal(what, []any{m.Mention, m.Bot, m.At()}, []any{mention, bot, s.w.wall().UTC()})
		}
		plain := s.says("bob", "ops", "hello")
		check("a message", false, false)
		s.says("carol", "ops", "alice: hello")
		check("a mention by a bot", true, true)
		s.as("bob", fsm.Post{To: "alice", Text: "psst"})
		check("a private message", true, false)
		p.done(req{Do: "say", To: "bob", Text: "@alice"})
		check("the reader's own", false, false)
		s.as("bob", fsm.Amend{Place: "#ops", Of: plain, Text: "hello @alice"})
		s.equal("an edit mentions", p.gets("edited").Mention, true)
		kept := p.done(req{Do: "history", Room: "#ops"}).Messages
		s.equal("the history", []bool{kept[0].Mention, kept[0].Bot, kept[1].Mention, kept[1].Bot}, []bool{true, false, true, true})

		p.done(req{Do: "command", Text: "/register"})
		p.done(req{Do: "nick", Nick: "ally"})
		s.says("bob", "ops", "ally: hello")
		check("a mention of the new name", true, false)
		p.done(req{Do: "command", Room: "#ops", Text: "/notify #ops off"})
		s.says("bob", "ops", "ally: hello")
		check("a mention in a silent room", false, false)
	})
}

func TestEventsSayWhereAUserComesAndGoes(t *testing.T) {
	inScene(t, func(s *scene) {
		s.makeVault()
		s.as("bob", fsm.RoomBan{Room: "#spare", What: ban.Mute, Who: idOf("carol")})
		p := s.program()
		check := func(event string, online bool, rooms ...string) {
			t.Helper()
			e := p.gets(event)
			s.equal(event, []any{e.Online, e.Rooms}, []any{online, rooms})
		}
		s.as("carol", fsm.Part{Room: "#ops"})
		check("left", true, "#ops")
		s.joins("carol", "ops")
		check("joined", true, "#ops")
		s.operate(fsm.Detach{Session: s.others["bob"]})
		check("disconnected", false, "#lobby", "#ops", "#spare")
		s.attach("bob")
		check("connected", true, "#lobby", "#ops", "#spare")
		s.operate(fsm.Claim{Session: s.others["carol"], Nick: nameOf("carrie")})
		check("renamed", true, "#lobby", "#ops")
	})
}

func TestBotLearnsItsName(t *testing.T) {
	inScene(t, func(s *scene) {
		p := s.program()
		for _, r := range []req{{Do: "nick", Nick: "ally"}, {Do: "nick", Nick: "Ally"}, {Do: "command", Text: "/nick al"}} {
			p.done(r)
			s.equal("the name", p.gets("named").Nick, r.Nick+strings.TrimPrefix(r.Text, "/nick "))
		}
		p.done(req{Do: "nick", Nick: "al"})
		p.refused("name taken", req{Do: "nick", Nick: "bob"})
		p.refused("bad request", req{Do: "nick"})
		p.getsNo("named")
		s.operate(fsm.RenameName{Key: "al", To: nameOf("other")})
		s.equal("the name by an operator", p.gets("named").Nick, "other")
		p.done(req{Do: "say", Room: "#ops", Text: "hello"})
		s.equal("the author", p.gets("message").Nick, "other")
	})
}

func TestSyncIsAnsweredAfterAllEvents(t *testing.T) {
	for _, lost := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newScene(t, wayNamed("bot"))
			since := s.says("bob", "ops", "seen")
			for range 40 { // many pages
				s.says("bob", "ops", strings.Repeat("𝄞", history.MaxText/4))
			}
			if lost {
				s.w.feed.Lose()
			}
			v := s.start(way{first: `{"do":"hello","version":1,"after":"` + eventID(since) + "\"}\n" + `{"do":"sync"}`, connect: (*visit).connectBot}, s.connection(), "ops")
			s.settle()
			before, _, answered := strings.Cut(v.stdout.String(), `"event":"done"`)
			s.equal("the messages before the answer", []any{answered, strings.Count(before, `"event":"message"`)}, []any{true, 40})
		})
	}
}

func TestQuitIsNoLostConnection(t *testing.T) {
	inScene(t, func(s *scene) {
		why := func(end func(*program)) turn.Why {
			p := s.program()
			before := s.w.feed.Head()
			end(p)
			s.settle()
			events, _, _ := s.w.feed.Next(before, 10)
			s.equal("the first event", events[0].Kind, turn.Detached)
			return events[0].Why
		}
		quit := why(func(p *program) { p.input(`{"do":"quit"}` + "\n" + `{"do":"say","room":"#ops","text":"late"}` + "\n") })
		s.equal("the messages", len(s.said("ops")), 0)
		s.equal("the end by /quit", why(func(p *program) {
			p.done(req{Do: "command", Text: "/quit"})
			p.shows(`"bye","error":"session ended"`)
		}), quit)
		c := s.connection()
		s.open(wayNamed("bot"), c, "ops")
		before := s.w.feed.Head()
		c.Close()
		s.settle()
		if events, _, _ := s.w.feed.Next(before, 1); events[0].Why == quit {
			t.Errorf("a lost connection ends with %v, too", quit)
		}
	})
}

func TestRequestWithAnUnknownResultIsDoneOnce(t *testing.T) {
	inScene(t, func(s *scene) {
		s.way = wayNamed("bot")
		g, p := s.stage(), s.program()
		for _, a := range acts {
			s.w.loseAnswer.Store(true)
			g.perform(p.visit, a, actText)
			g.isDone(p.visit, a, true)
			p.shows(`"event":"done"`)
		}
		for _, r := range []req{
			{Do: "say", Text: "once"}, {Do: "command", Text: "/me too"}, {Do: "deop", Nick: actText}, {Do: "leave"}, {Do: "join"},
		} {
			r.Room = "#ops"
			s.w.loseAnswer.Store(true)
			p.done(r)
		}
		s.has(" | fresh | theirs [fresh] | once | too")
		for _, text := range []string{"/react bob again", "/nick other"} {
			s.w.loseAnswer.Store(true)
			p.refused("unknown", req{Do: "command", Room: "#ops", Text: text})
		}
		s.has(" | fresh | theirs [fresh] [again] | once | too")
	})
}

func TestCommandRunsInItsPlace(t *testing.T) {
	inScene(t, func(s *scene) {
		p := s.program()
		for _, r := range []req{{}, {Room: "#ops"}, {To: "bob"}} {
			r.Do, r.Text = "command", "/me waves"
			p.done(r)
			m := p.gets("message")
			s.equal("the place", m.Room+m.To, map[string]string{"": "#lobby", "#ops": "#ops", "bob": "bob"}[r.Room+r.To])
		}
		s.equal("/raw", textsOf(p.done(req{Do: "command", Room: "#ops", Text: "/raw"})), "waves")
		p.done(req{Do: "command", Text: "/search waves in:#ops"})
		p.done(req{Do: "command", Text: "/delete [1]"})
		s.has("")
		p.refused("bad request", req{Do: "command", Text: "hello"})
		p.refused("refused", req{Do: "command", Text: "/dance"})
		p.refused("refused", req{Do: "command", Text: "/forget 123456"})
		question := p.done(req{Do: "command", Text: "/forget"}).Text
		p.input(`{"do":"command","text":"` + question[strings.LastIndex(question, "/forget"):] + "\"}\n")
		s.equal("the end", p.gets("bye").Error, "erased")
	})
}

func TestCommandReadsNothingOfALobbyThatTheUserHasLeft(t *testing.T) {
	inScene(t, func(s *scene) {
		p := s.program()
		p.done(req{Do: "leave", Room: "#lobby"})
		s.says("bob", "lobby", "classified")
		for _, text := range []string{"/raw", "/raw bob", "/history", "/me waves"} {
			p.answer(p.input, req{Do: "command", Text: text})
		}
		p.hides("classified", "waves")
		p.done(req{Do: "command", Text: "/join #lobby"})
		s.equal("alice is in the lobby", s.isIn("lobby"), true)
	})
}

func TestCommandCostsWhatItsShownTextCosts(t *testing.T) {
	inScene(t, func(s *scene) {
		p := s.program()
		s.limitRate()
		for range ruleBurst + 1 {
			p.input(`{"do":"command","room":"#ops","text":"/who \b\b\b\b\b/me waves"}` + "\n")
		}
		s.settle()
		s.equal("the messages", len(s.said("ops")), ruleBurst)
	})
}

func TestPrivateRoomIsAnsweredAsOneThatDoesNotExist(t *testing.T) {
	inScene(t, func(s *scene) {
		s.makeVault()
		s.as("bob", fsm.SetReadOnly{Room: "#vault", On: true})
		s.as("bob", fsm.SetSlow{Room: "#vault", Span: id.Minute})
		of, p := eventID(s.says("bob", "vault", "classified")), s.program()
		for _, do := range p.hello.Requests {
			if slices.Contains([]string{"join", "quit", "nick", "who", "whois"}, do) { // a terminal's /join says that a room is private
				continue
			}
			ask := func(room string) string {
				e := p.answer(p.unchecked, req{Do: do, Room: room, Of: of, Text: "x", Nick: "bob"})
				e.Request, e.ID = "", ""
				return strings.ReplaceAll(fmt.Sprintf("%+v", e), room, "ROOM")
			}
			s.equal(do, ask("#vault"), ask("#nowhere"))
		}
	})
}

// The world panics if a command cannot be encoded or decoded.
func TestOddFieldsAreAnswered(t *testing.T) {
	inScene(t, func(s *scene) {
		g := s.stage()
		p := s.program()
		odd := []string{
			"", "\x00\x1b[2J\u202e", "@", "#", "SHA256:", "guest:|", strings.Repeat("x", 17_000), strings.Repeat("𝄞", 4_000), strings.Repeat("\u0301", 300),
			"SHA256:" + strings.Repeat("x", lease.MaxIdentity-len("SHA256:")), "SHA256:" + strings.Repeat("x", lease.MaxIdentity), "18446744073709551615-4294967295",
		}
		changes := []func(*req, string){
			func(r *req, v string) { r.Room = v },
			func(r *req, v string) { r.Room, r.To = "", v },
			func(r *req, v string) { r.Room, r.ToOwner = "", v },
			func(r *req, v string) { r.Text, r.Reason = v, v },
			func(r *req, v string) { r.Nick = v },
			func(r *req, v string) { r.Nick, r.Owner = "", v },
			func(r *req, v string) { r.Of, r.ReplyTo, r.After, r.Page = v, v, v, v },
		}
		sent := 0
		for _, do := range slices.DeleteFunc(p.hello.Requests, func(do string) bool { return do == "quit" || do == "leave" || do == "delete" }) {
			for i, v := range odd {
				for j, change := range changes {
					if len(v) > 1000 && j != 3 && (i+j+len(do))%4 != 0 { // long lines take most of the time
						continue
					}
					r := req{Do: do, ID: "odd", Room: "#ops", Of: eventID(g.mine), Text: "x", Nick: "carol"}
					change(&r, v)
					line, _ := json.Marshal(r)
					p.unchecked(string(line) + "\n")
					sent++
				}
			}
		}
		s.settle()
		s.equal("the answers", strings.Count(p.stdout.String(), `"request":"odd"`), sent)
	})
}

func TestEachSlashCommandIsAnswered(t *testing.T) {
	for name, in := range map[string]req{"room": {Room: "#ops"}, "conversation": {To: "bob"}, "user without a name": {ToOwner: "SHA256:gone"}, "no room": {}} {
		t.Run(name, func(t *testing.T) {
			inScene(t, func(s *scene) {
				s.stage()
				s.as("alice", fsm.Part{Room: "#lobby"})
				p := s.program()
				for _, c := range chat.Commands() {
					for _, args := range []string{"", " 1", " carol", " #spare", " carol " + strings.Repeat("𝄞", 1_000)} {
						in.Do, in.Text = "command", "/"+c.Name+args
						if p.answer(p.input, in); len(p.statuses()) > 0 {
							p = s.program()
						} else if !s.isIn("ops") {
							p.done(req{Do: "join", Room: "#ops"})
						}
					}
				}
			})
		})
	}
}

func TestMentionsFarApartAreAllFoundNewestFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("bot"))
		s.says("bob", "ops", "alice: first")
		for range 2000 { // more than one answer looks at
			s.says("bob", "ops", strings.Repeat("👍", 4000))
		}
		s.says("bob", "ops", "alice: newest")
		s.equal("the pages", s.program().pages(req{Do: "mentions"}), "alice: newest | alice: first")
	})
}

func TestArchivedMessageIsTooOldToReactTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("bot"))
		old := record.ID(s.says("bob", "ops", "old")).String()
		s.overflow()
		p := s.program()
		p.refused("too old", req{Do: "react", Room: "#ops", Of: old, Text: "+1"})
		p.refused("too old", req{Do: "say", Room: "#ops", ReplyTo: old, Text: "yes"})
		p.refused("bad request", req{Do: "search", Room: "#ops", Text: "old in:#spare"})
	})
}

func TestOpenCodeIsNoNameAndNoHelp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, code := newScene(t, wayNamed("bot")), keycode.New()
		s.as("bob", fsm.OpenCode{Proof: code.Proof("c")})
		s.program().refused("bad request", req{Do: "offer", Commands: []client.Command{{Name: "tea", Help: code.String()}}})
		s.way.first = `{"do":"hello","version":1,"nick":"` + strings.ReplaceAll(code.String(), " ", "-") + `"}`
		s.try("ops").hasEnded(1, "code of /key add")
	})
}

func TestRequestsBelowFeatureLevel3(t *testing.T) {
	b := startServer(t, foundWorld(t, nil, 2).n1, nil).bot("echo", "")
	for _, c := range []struct{ request, want string }{
		{`{"do":"say","room":"#lobby","text":"*a*","verbatim":true}`, `"ignored":["verbatim"]`},
		{`{"do":"history","room":"#lobby"}`, `"text":"*a*"`},
		{`{"do":"search","text":"a"}`, `"text":"*a*"`},
		{`{"do":"rooms"}`, `"room":"#lobby"`},
		{`{"do":"command","text":"/delete"}`, `"done"`},
	} {
		if got := b.answerTo(c.request); !strings.Contains(got, c.want) {
			t.Errorf("%s is answered with %s", c.request, got)
		}
	}
}
