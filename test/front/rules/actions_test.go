package rules

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/slash"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// chatAction is a state-changing request other than a post, given both as a slash command and as JSON fields. In the
// templates, {mine} is alice's last message in #ops, {older} is her previous message, and {theirs} is bob's message.
// In a new actionFixture, each action succeeds provided that all earlier actions were performed.
type chatAction struct {
	typed, fields string
	traits        actionTraits
	done          func(*actionFixture, *fsm.State) bool
}

type actionTraits uint

const (
	changesRoom   actionTraits = 1 << iota // the action changes #ops
	needsUnmuted                           // a muted user may not perform the action
	needsOperator                          // only a room operator may perform the action
)

// actionArg is substituted for {arg} in action templates.
const actionArg = "fresh"

var chatActions = []chatAction{
	{"/delete 2", `"do":"delete",{to},"of":"{older}"`, changesRoom,
		func(g *actionFixture, st *fsm.State) bool { return findOpsRoomMessage(st, g.older).Text == "" }},
	{"/edit {arg}", `"do":"edit",{to},"of":"{mine}","text":"{arg}"`, changesRoom | needsUnmuted,
		func(g *actionFixture, st *fsm.State) bool { return findOpsRoomMessage(st, g.mine).Text == actionArg }},
	{"/react {arg}", `"do":"react",{to},"of":"{theirs}","text":"{arg}"`, changesRoom | needsUnmuted, hasReaction(actionArg, true)},
	{"/react seen", `"do":"unreact",{to},"of":"{theirs}","text":"seen"`, changesRoom, hasReaction("seen", false)},
	{"/topic {arg}", `"do":"topic",{to},"text":"{arg}"`, changesRoom | needsUnmuted | needsOperator, func(_ *actionFixture, st *fsm.State) bool {
		r, _ := st.Rooms().Room("#ops")
		return r.Topic.Text == actionArg
	}},
	{"/invite dave", `"do":"invite",{to},"nick":"dave"`, changesRoom | needsUnmuted, func(_ *actionFixture, st *fsm.State) bool {
		_, invited := st.Rooms().Invitation(room.Participant{Place: "#ops", Who: testkey.ID("dave")})
		return invited
	}},
	{"/op carol", `"do":"op",{to},"nick":"carol"`, changesRoom | needsOperator,
		func(_ *actionFixture, st *fsm.State) bool { return st.IsRoomOperator("#ops", testkey.ID("carol")) }},
	{"/deop erin", `"do":"deop",{to},"nick":"erin"`, changesRoom | needsOperator,
		func(_ *actionFixture, st *fsm.State) bool { return !st.IsRoomOperator("#ops", testkey.ID("erin")) }},
	{"/mute erin {arg}", `"do":"mute",{to},"nick":"erin","reason":"{arg}"`, changesRoom | needsUnmuted | needsOperator, hasRoomBan("erin", ban.Mute, true)},
	{"/unmute frank", `"do":"unmute",{to},"nick":"frank"`, changesRoom | needsOperator, hasRoomBan("frank", ban.Mute, false)},
	{"/kick frank {arg}", `"do":"kick",{to},"nick":"frank","reason":"{arg}"`, changesRoom | needsUnmuted | needsOperator,
		func(_ *actionFixture, st *fsm.State) bool {
			return !st.Rooms().In("#ops", testkey.ID("frank"))
		}},
	{"/ban erin {arg}", `"do":"ban",{to},"nick":"erin","reason":"{arg}"`, changesRoom | needsUnmuted | needsOperator, hasRoomBan("erin", ban.Out, true)},
	{"/unban grace", `"do":"unban",{to},"nick":"grace"`, changesRoom | needsOperator, hasRoomBan("grace", ban.Out, false)},
	{"/away {arg}", `"do":"away","text":"{arg}"`, 0, func(_ *actionFixture, st *fsm.State) bool {
		a, _ := st.Away(testkey.ID("alice"))
		return a.Text == actionArg
	}},
	{"/back", `"do":"back"`, 0, func(_ *actionFixture, st *fsm.State) bool { _, away := st.Away(testkey.ID("alice")); return !away }},
	{"/nick {arg}", `"do":"nick","nick":"{arg}"`, 0, func(_ *actionFixture, st *fsm.State) bool {
		return st.Lease().Nick(actionArg).Owner == testkey.ID("alice")
	}},
	{"", `"do":"offer"`, 0, func(_ *actionFixture, st *fsm.State) bool { _, is := st.Bots().Get(testkey.ID("alice")); return is }},
}

func findOpsRoomMessage(st *fsm.State, at id.Event) history.Message {
	m, _ := st.History().Find("#ops", at)
	return m
}

func hasReaction(text string, want bool) func(*actionFixture, *fsm.State) bool {
	return func(g *actionFixture, st *fsm.State) bool {
		return slices.ContainsFunc(findOpsRoomMessage(st, g.theirs).Reactions, func(r history.Reaction) bool { return r.Text == text }) == want
	}
}

func hasRoomBan(name string, kind ban.Kind, want bool) func(*actionFixture, *fsm.State) bool {
	return func(_ *actionFixture, st *fsm.State) bool {
		_, is := st.ApplicableBan("#ops", kind, testkey.ID(name))
		return is == want
	}
}

// actionFixture is a test fixture with the users and messages that chatActions need. alice, erin and bob are
// operators of #ops, frank is muted there, grace is banned, and dave is not a member.
type actionFixture struct {
	*fronttest.Fixture
	older, mine, theirs id.Event
}

func newActionFixture(s *fronttest.Fixture) *actionFixture {
	for _, name := range []string{"dave", "erin", "frank", "grace"} {
		s.OtherSessions[name], _ = s.Attach(name)
		if name != "dave" {
			s.JoinRoom(name, "ops")
		}
	}
	s.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice"), On: true})
	s.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("erin"), On: true})
	s.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: testkey.ID("frank")})
	s.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("grace")})
	g := &actionFixture{s, s.Post("alice", "ops", "older"), s.Post("alice", "ops", "mine"), s.Post("bob", "ops", "theirs")}
	s.ApplyAsUser("alice", fsm.React{Place: "#ops", Of: g.theirs, Text: "seen", On: true})
	return g
}

// supportedActions returns the actions that have all the given traits and that the interface under test supports.
func (f *actionFixture) supportedActions(traits actionTraits) []chatAction {
	typed := strings.Contains(f.Interface.Requests[fronttest.CanAct], "{typed}")
	return slices.DeleteFunc(slices.Clone(chatActions), func(a chatAction) bool { return a.traits&traits != traits || typed && a.typed == "" })
}

// perform clears the client's output, sends an action and waits until the server is idle.
func (f *actionFixture) perform(v *fronttest.Client, a chatAction, arg string) {
	v.Out.Clear()
	text := strings.NewReplacer("{typed}", a.typed, "{fields}", a.fields).Replace(v.Interface.Requests[fronttest.CanAct])
	text = strings.NewReplacer("{older}", record.ID(f.older).String(), "{mine}", record.ID(f.mine).String(),
		"{theirs}", record.ID(f.theirs).String()).Replace(text)
	v.Input(v.ExpandTemplate(text, arg) + "\n")
	f.WaitIdle()
}

// assertApplied checks whether the action has taken effect, and fails the test if the result differs from want.
func (f *actionFixture) assertApplied(v *fronttest.Client, a chatAction, want bool) {
	f.Helper()
	f.Cluster.N1.View(func(st *fsm.State) {
		if a.done(f, st) != want {
			f.Errorf("%s should be done: %v: %s", a.fields, want, v.Text())
		}
	})
}

// assertRefused performs an action, and checks that it causes no event and that the output matches reason.
func (f *actionFixture) assertRefused(v *fronttest.Client, a chatAction, arg, reason string) {
	f.Helper()
	before := f.Cluster.Events.Head()
	f.perform(v, a, arg)
	if events, _, _ := f.Cluster.Events.Next(before, 10); len(events) > 0 {
		f.Errorf("%s has caused %+v", a.fields, events)
	}
	v.AssertShown(reason)
}

func checkActionsTakeEffect(s *fronttest.Fixture) {
	g := newActionFixture(s)
	v := s.PrepareClient(s.Interface, "ops")
	for _, a := range g.supportedActions(0) {
		g.assertApplied(v, a, false)
		g.perform(v, a, actionArg)
		g.assertApplied(v, a, true)
		v.AssertNotShown(`"event":"refused"`, `"ignored"`)
	}
}

// checkBlocksActions checks that a muted room operator cannot use any action to show text to the room.
func (r restriction) checkBlocksActions(s *fronttest.Fixture) {
	g := newActionFixture(s)
	r.apply(s)
	v := s.PrepareClient(s.Interface, "ops")
	for _, a := range g.supportedActions(needsUnmuted) {
		g.assertRefused(v, a, actionArg, r.reason)
	}
}

func checkOnlyOperatorsModerate(s *fronttest.Fixture) {
	g := newActionFixture(s)
	s.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice")})
	v := s.PrepareClient(s.Interface, "ops")
	for _, a := range g.supportedActions(needsOperator) {
		g.assertRefused(v, a, actionArg, `Only moderators|"error":"not operator"`)
	}
}

func checkNonMemberCannotChangeRoom(s *fronttest.Fixture) {
	g := newActionFixture(s)
	s.ApplyAsUser("alice", fsm.Part{Room: "#ops"})
	s.ApplyAsUser("bob", fsm.SetPrivate{Room: "#ops", On: true})
	s.ApplyAsUser("bob", fsm.SetTopic{Room: "#ops", Text: "classified"})
	v := s.PrepareClient(s.Interface, "ops")
	for _, a := range g.supportedActions(changesRoom) {
		g.perform(v, a, actionArg) // at a terminal, the action applies to a different room
		g.assertApplied(v, a, false)
		v.AssertNotShown("classified", "theirs", "#ops is moderated")
		if !s.Interface.HasAbilities(fronttest.FollowsKey) {
			v.AssertShown(`"error":"not in room"|403 alice #ops :No such channel`)
		}
	}
}

func checkCannotChangeOthersMessages(s *fronttest.Fixture) {
	g := newActionFixture(s)
	v := s.PrepareClient(s.Interface, "ops")
	g.assertRefused(v, chatAction{typed: "/edit s/theirs/{arg}/", fields: `"do":"edit",{to},"of":"{theirs}","text":"{arg}"`}, actionArg,
		`No message of yours|"not author"`)
	s.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice")})
	g.assertRefused(v, chatAction{typed: "/delete bob", fields: `"do":"delete",{to},"of":"{theirs}"`}, "", `Only moderators|"not author"`)
}

func checkCannotClaimOthersNickname(s *fronttest.Fixture) {
	g, v := &actionFixture{Fixture: s}, s.PrepareClient(s.Interface, "ops")
	for _, name := range []string{"carol", "CAROL", "caro1"} {
		g.assertRefused(v, chatAction{typed: "/nick {arg}", fields: `"do":"nick","nick":"{arg}"`}, name, `(?i)carol.* belongs to another|looks like carol`)
	}
	assertClientWorks(v, "ops")
}

func checkOperatorCannotTargetSelf(s *fronttest.Fixture) {
	g := newActionFixture(s)
	v := s.PrepareClient(s.Interface, "ops")
	for _, do := range []string{"kick", "ban", "mute"} {
		g.assertRefused(v, chatAction{typed: "/" + do + " alice", fields: `"do":"` + do + `",{to},"nick":"alice"`}, "", "That is you")
	}
}

func checkActiveKeyCodeIsNotPublished(s *fronttest.Fixture) {
	g, code := newActionFixture(s), keycode.New()
	s.ApplyAsUser("bob", fsm.OpenCode{Proof: code.Proof("c")})
	v := s.PrepareClient(s.Interface, "ops")
	for _, a := range append(g.supportedActions(0), chatAction{typed: "/join #{arg}", fields: `"do":"join","room":"#{arg}"`}) {
		if strings.Contains(a.fields, "{arg}") {
			g.assertRefused(v, a, strings.ReplaceAll(code.String(), " ", "-"), "code of /key add")
		}
	}
}

func checkQuitEndsSession(s *fronttest.Fixture) {
	v := s.PrepareClient(s.Interface, "ops")
	v.Do(fronttest.CanQuit, "")
	v.AssertExited(0, "")
	if len(s.Sessions()) > 0 {
		s.Errorf("the sessions are %+v", s.Sessions())
	}
}

func checkActionsAreRateLimited(s *fronttest.Fixture) {
	g := newActionFixture(s)
	v := s.PrepareClient(s.Interface, "ops")
	s.LimitRate()
	for n := range fronttest.RateBurst {
		g.perform(v, chatAction{typed: "/away {arg}", fields: `"do":"away","text":"{arg}"`}, fmt.Sprint("burst ", n))
	}
	for _, a := range g.supportedActions(0) {
		g.perform(v, a, actionArg)
		g.assertApplied(v, a, false)
		s.Wait(fronttest.RateInterval - time.Second)
		g.assertApplied(v, a, true)
	}
}

func TestBotModerationRequestsAreValidatedAndApplied(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		newActionFixture(s)
		p := s.OpenJSONClient()
		p.MustSucceed(fronttest.Req{Do: "topic", Room: "ops", Text: " two\nlines "})
		s.AssertEqual("the topic", p.ExpectEvent("topic").Text, "two lines")
		p.MustSucceed(fronttest.Req{Do: "topic", Room: "#ops"})
		s.AssertEqual("the removed topic", p.ExpectEvent("topic").Text, "")

		p.MustSucceed(fronttest.Req{Do: "mute", Room: "#ops", Owner: fronttest.OwnerID("carol"), Reason: "loud", ForMS: 60_000})
		s.AssertEqual("the bans", fronttest.JoinFunc(slices.SortedFunc(slices.Values(p.MustSucceed(fronttest.Req{Do: "bans", Room: "#ops"}).Bans), func(a, b client.Ban) int { return strings.Compare(a.Nick, b.Nick) }),
			func(b client.Ban) string {
				return fmt.Sprintf("%s/%v/%s/%s/%d", b.Nick, b.Mute, b.ByNick, b.Reason, b.ForMS)
			}),
			"carol/true/alice/loud/60000 frank/true/bob//0 grace/false/bob//0")
		s.ApplyAdmin(fsm.FreeNick{Key: "grace"})
		p.MustSucceed(fronttest.Req{Do: "unban", Room: "#ops", Nick: "grace"})
		p.MustSucceed(fronttest.Req{Do: "invite", Room: "#ops", Nick: "dave"})
		p.AssertRefused("exists", fronttest.Req{Do: "invite", Room: "#ops", Nick: "dave"})
		p.MustSucceed(fronttest.Req{Do: "kick", Room: "#ops", Nick: "dave"})
		p.ExpectEvent("uninvited")

		p.AssertRefused("no such name", fronttest.Req{Do: "invite", Room: "#ops", Nick: "grace"})
		p.AssertRefused("no such name", fronttest.Req{Do: "kick", Room: "#ops", Nick: "ghost"})
		p.AssertRefused("no such name", fronttest.Req{Do: "ban", Room: "#ops", Owner: fronttest.OwnerID("ghost")})
		for _, do := range []string{"kick", "op", "unban", "unmute"} {
			p.AssertRefused("not there", fronttest.Req{Do: do, Room: "#ops", Nick: "dave"})
		}
		for _, do := range []string{"kick", "ban", "op"} {
			p.AssertRefused("not allowed", fronttest.Req{Do: do, Room: "#lobby", Nick: "bob"})
		}
		p.AssertRefused("bad request", fronttest.Req{Do: "kick", Room: "#ops"})
		p.AssertRefused("bad request", fronttest.Req{Do: "kick", Room: "#ops", Nick: "bob", Owner: fronttest.OwnerID("bob")})
		p.AssertRefused("bad request", fronttest.Req{Do: "ban", Room: "#ops", Owner: "192.0.2.0/24"})
		p.AssertRefused("bad request", fronttest.Req{Do: "ban", Room: "#ops", Nick: "bob", ForMS: -1})
		p.AssertRefused("bad request", fronttest.Req{Do: "ban", Room: "#ops", Nick: "bob", ForMS: 1 << 62})
		p.AssertRefused("too long", fronttest.Req{Do: "ban", Room: "#ops", Nick: "bob", Reason: strings.Repeat("x", ban.MaxReason+1)})
		p.AssertRefused("too long", fronttest.Req{Do: "topic", Room: "#ops", Text: strings.Repeat("x", 301)})
		p.MustSucceed(fronttest.Req{Do: "join", Room: "#own"})
		p.AssertRefused("last operator", fronttest.Req{Do: "deop", Room: "#own", Nick: "alice"})
	})
}

func TestRequestIsAppliedOnceWhenItsResultIsLost(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Interface = fronttest.InterfaceByName("bot")
		g, p := newActionFixture(s), s.OpenJSONClient()
		for _, a := range chatActions {
			s.Cluster.LoseAnswer.Store(true)
			g.perform(p.Client, a, actionArg)
			g.assertApplied(p.Client, a, true)
			p.AssertShown(`"event":"done"`)
		}
		for _, r := range []fronttest.Req{
			{Do: "say", Text: "once"}, {Do: "command", Text: "/me too"}, {Do: "deop", Nick: actionArg}, {Do: "leave"}, {Do: "join"},
		} {
			r.Room = "#ops"
			s.Cluster.LoseAnswer.Store(true)
			p.MustSucceed(r)
		}
		s.AssertOpsRoomHistory(" | fresh | theirs [fresh] | once | too")
		for _, text := range []string{"/react bob again", "/nick other"} {
			s.Cluster.LoseAnswer.Store(true)
			p.AssertRefused("unknown", fronttest.Req{Do: "command", Room: "#ops", Text: text})
		}
		s.AssertOpsRoomHistory(" | fresh | theirs [fresh] [again] | once | too")
	})
}

// Every bot request is sent with unusual or oversized values in each field. The fake cluster panics if a resulting
// command cannot be encoded or decoded.
func TestBotRequestsWithMalformedFieldsGetReplies(t *testing.T) {
	long.SkipIfShort(t, "it makes every request with every odd field")
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		g := newActionFixture(s)
		p := s.OpenJSONClient()
		odd := []string{
			"", "\x00\x1b[2J\u202e", "@", "#", "SHA256:", "guest:|", strings.Repeat("x", 17_000), strings.Repeat("𝄞", 4_000), strings.Repeat("\u0301", 300),
			"SHA256:" + strings.Repeat("x", lease.MaxIdentity-len("SHA256:")), "SHA256:" + strings.Repeat("x", lease.MaxIdentity), "18446744073709551615-4294967295",
		}
		changes := []func(*fronttest.Req, string){
			func(r *fronttest.Req, v string) { r.Room = v },
			func(r *fronttest.Req, v string) { r.Room, r.To = "", v },
			func(r *fronttest.Req, v string) { r.Room, r.ToOwner = "", v },
			func(r *fronttest.Req, v string) { r.Text, r.Reason = v, v },
			func(r *fronttest.Req, v string) { r.Nick = v },
			func(r *fronttest.Req, v string) { r.Nick, r.Owner = "", v },
			func(r *fronttest.Req, v string) { r.Of, r.ReplyTo, r.After, r.Page = v, v, v, v },
		}
		sent := 0
		stride := long.Stride(4)
		for n, do := range slices.DeleteFunc(p.Hello.Requests, func(do string) bool { return do == "quit" || do == "leave" || do == "delete" }) {
			for i, v := range odd {
				if len(v) > 1000 && (n+i)%stride != 0 { // the requests take turns with the long values
					continue
				}
				for j, change := range changes {
					if len(v) > 1000 && j != 3 && (i+j+len(do))%4 != 0 { // skip most cases with long values, because they are slow
						continue
					}
					r := fronttest.Req{Do: do, ID: "odd", Room: "#ops", Of: fronttest.EventID(g.mine), Text: "x", Nick: "carol"}
					change(&r, v)
					line, _ := json.Marshal(r)
					p.UncheckedInput(string(line) + "\n")
					sent++
				}
			}
		}
		s.WaitIdle()
		s.AssertEqual("the answers", strings.Count(p.Stdout.String(), `"request":"odd"`), sent)
	})
}

func TestEverySlashCommandFromBotGetsReply(t *testing.T) {
	long.SkipIfShort(t, "it runs every command in every kind of place")
	for name, in := range map[string]fronttest.Req{"room": {Room: "#ops"}, "conversation": {To: "bob"},
		"user without a name": {ToOwner: "SHA256:gone"}, "no room": {}} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				newActionFixture(s)
				s.ApplyAsUser("alice", fsm.Part{Room: "#lobby"})
				p := s.OpenJSONClient()
				for _, c := range slash.Commands() {
					for _, args := range []string{"", " 1", " carol", " #spare", " carol " + strings.Repeat("𝄞", 1_000)} {
						in.Do, in.Text = "command", "/"+c.Name+args
						p.RoundTrip(p.Input, in)
						if len(p.ExitStatuses()) > 0 {
							p = s.OpenJSONClient()
						} else if !s.IsAliceInRoom("ops") {
							p.MustSucceed(fronttest.Req{Do: "join", Room: "#ops"})
						}
					}
				}
			})
		})
	}
}
