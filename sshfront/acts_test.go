package sshfront_test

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
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/keycode"
	"moniker/sshfront/record"
	"moniker/test/long"
)

// act is a request that changes something and is no message, as a slash command and in JSON. In its templates {mine}
// is the last message of alice in #ops, {older} the one before, and {theirs} is bob's. After the stage is set, each
// act has its effect if those before it were done.
type act struct {
	typed, fields string
	is            actTraits
	done          func(*stage, *fsm.State) bool
}

type actTraits uint

const (
	ofRoom    actTraits = 1 << iota // it changes #ops
	talks                           // so a muted user may not do it
	moderates                       // so only an operator may
)

// actText is the {arg} of acts.
const actText = "fresh"

var acts = []act{
	{"/delete 2", `"do":"delete",{to},"of":"{older}"`, ofRoom, func(g *stage, st *fsm.State) bool { return opsMessage(st, g.older).Text == "" }},
	{"/edit {arg}", `"do":"edit",{to},"of":"{mine}","text":"{arg}"`, ofRoom | talks, func(g *stage, st *fsm.State) bool { return opsMessage(st, g.mine).Text == actText }},
	{"/react {arg}", `"do":"react",{to},"of":"{theirs}","text":"{arg}"`, ofRoom | talks, hasReaction(actText, true)},
	{"/react seen", `"do":"unreact",{to},"of":"{theirs}","text":"seen"`, ofRoom, hasReaction("seen", false)},
	{"/topic {arg}", `"do":"topic",{to},"text":"{arg}"`, ofRoom | talks | moderates, func(_ *stage, st *fsm.State) bool {
		r, _ := st.Rooms().Room("#ops")
		return r.Topic.Text == actText
	}},
	{"/invite dave", `"do":"invite",{to},"nick":"dave"`, ofRoom | talks, func(_ *stage, st *fsm.State) bool {
		_, invited := st.Rooms().Invitation(room.Participant{Place: "#ops", Who: testkey.ID("dave")})
		return invited
	}},
	{"/op carol", `"do":"op",{to},"nick":"carol"`, ofRoom | moderates, func(_ *stage, st *fsm.State) bool { return st.Runs("#ops", testkey.ID("carol")) }},
	{"/deop erin", `"do":"deop",{to},"nick":"erin"`, ofRoom | moderates, func(_ *stage, st *fsm.State) bool { return !st.Runs("#ops", testkey.ID("erin")) }},
	{"/mute erin {arg}", `"do":"mute",{to},"nick":"erin","reason":"{arg}"`, ofRoom | talks | moderates, isBarred("erin", ban.Mute, true)},
	{"/unmute frank", `"do":"unmute",{to},"nick":"frank"`, ofRoom | moderates, isBarred("frank", ban.Mute, false)},
	{"/kick frank {arg}", `"do":"kick",{to},"nick":"frank","reason":"{arg}"`, ofRoom | talks | moderates, func(_ *stage, st *fsm.State) bool {
		return !st.Rooms().In("#ops", testkey.ID("frank"))
	}},
	{"/ban erin {arg}", `"do":"ban",{to},"nick":"erin","reason":"{arg}"`, ofRoom | talks | moderates, isBarred("erin", ban.Out, true)},
	{"/unban grace", `"do":"unban",{to},"nick":"grace"`, ofRoom | moderates, isBarred("grace", ban.Out, false)},
	{"/away {arg}", `"do":"away","text":"{arg}"`, 0, func(_ *stage, st *fsm.State) bool { a, _ := st.Away(testkey.ID("alice")); return a.Text == actText }},
	{"/back", `"do":"back"`, 0, func(_ *stage, st *fsm.State) bool { _, away := st.Away(testkey.ID("alice")); return !away }},
	{"/nick {arg}", `"do":"nick","nick":"{arg}"`, 0, func(_ *stage, st *fsm.State) bool { return st.Lease().Name(actText).Owner == testkey.ID("alice") }},
	{"", `"do":"offer"`, 0, func(_ *stage, st *fsm.State) bool { _, is := st.Bots().Get(testkey.ID("alice")); return is }},
}

func opsMessage(st *fsm.State, at id.Event) history.Message {
	m, _ := st.History().Find("#ops", at)
	return m
}

func hasReaction(text string, want bool) func(*stage, *fsm.State) bool {
	return func(g *stage, st *fsm.State) bool {
		return slices.ContainsFunc(opsMessage(st, g.theirs).Reactions, func(r history.Reaction) bool { return r.Text == text }) == want
	}
}

func isBarred(name string, kind ban.Kind, want bool) func(*stage, *fsm.State) bool {
	return func(_ *stage, st *fsm.State) bool {
		_, is := st.Barred("#ops", kind, testkey.ID(name))
		return is == want
	}
}

// stage is a scene with all that acts need. alice and erin run #ops beside bob, frank is muted there, grace is banned,
// and dave is outside.
type stage struct {
	*fronttest.Scene
	older, mine, theirs id.Event
}

func newStage(s *fronttest.Scene) *stage {
	for _, name := range []string{"dave", "erin", "frank", "grace"} {
		s.Others[name], _ = s.Attach(name)
		if name != "dave" {
			s.Joins(name, "ops")
		}
	}
	s.As("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice"), On: true})
	s.As("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("erin"), On: true})
	s.As("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: testkey.ID("frank")})
	s.As("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("grace")})
	g := &stage{s, s.Says("alice", "ops", "older"), s.Says("alice", "ops", "mine"), s.Says("bob", "ops", "theirs")}
	s.As("alice", fsm.React{Place: "#ops", Of: g.theirs, Text: "seen", On: true})
	return g
}

// acts returns those with some traits that the way can make.
func (g *stage) acts(traits actTraits) []act {
	typed := strings.Contains(g.Way.Requests[fronttest.CanAct], "{typed}")
	return slices.DeleteFunc(slices.Clone(acts), func(a act) bool { return a.is&traits != traits || typed && a.typed == "" })
}

// perform makes an act and lets it settle. The output is then that of this act.
func (g *stage) perform(v *fronttest.Visit, a act, arg string) {
	v.Out.Clear()
	text := strings.NewReplacer("{typed}", a.typed, "{fields}", a.fields).Replace(v.Way.Requests[fronttest.CanAct])
	text = strings.NewReplacer("{older}", record.ID(g.older).String(), "{mine}", record.ID(g.mine).String(), "{theirs}", record.ID(g.theirs).String()).Replace(text)
	v.Input(v.Fill(text, arg) + "\n")
	g.Settle()
}

// isDone checks whether an act has had its effect.
func (g *stage) isDone(v *fronttest.Visit, a act, want bool) {
	g.Helper()
	g.World.N1.View(func(st *fsm.State) {
		if a.done(g, st) != want {
			g.Errorf("%s should be done: %v: %s", a.fields, want, v.Text())
		}
	})
}

// refuses checks that an act causes no event, and that the output has a reason.
func (g *stage) refuses(v *fronttest.Visit, a act, arg, reason string) {
	g.Helper()
	before := g.World.Events.Head()
	g.perform(v, a, arg)
	if events, _, _ := g.World.Events.Next(before, 10); len(events) > 0 {
		g.Errorf("%s has caused %+v", a.fields, events)
	}
	v.Shows(reason)
}

func actsHaveTheirEffect(s *fronttest.Scene) {
	g := newStage(s)
	v := s.Ready(s.Way, "ops")
	for _, a := range g.acts(0) {
		g.isDone(v, a, false)
		g.perform(v, a, actText)
		g.isDone(v, a, true)
		v.Hides(`"event":"refused"`, `"ignored"`)
	}
}

// stopsActs checks that a muted operator of the room shows it no text.
func (m measure) stopsActs(s *fronttest.Scene) {
	g := newStage(s)
	m.take(s)
	v := s.Ready(s.Way, "ops")
	for _, a := range g.acts(talks) {
		g.refuses(v, a, actText, m.reason)
	}
}

func onlyOperatorsModerate(s *fronttest.Scene) {
	g := newStage(s)
	s.As("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice")})
	v := s.Ready(s.Way, "ops")
	for _, a := range g.acts(moderates) {
		g.refuses(v, a, actText, `Only operators|"error":"not operator"`)
	}
}

func outsiderChangesNothing(s *fronttest.Scene) {
	g := newStage(s)
	s.As("alice", fsm.Part{Room: "#ops"})
	s.As("bob", fsm.SetPrivate{Room: "#ops", On: true})
	s.As("bob", fsm.SetTopic{Room: "#ops", Text: "classified"})
	v := s.Ready(s.Way, "ops")
	for _, a := range g.acts(ofRoom) {
		g.perform(v, a, actText) // a terminal is in another room
		g.isDone(v, a, false)
		v.Hides("classified", "theirs", "#ops is run")
		if !s.Way.Has(fronttest.FollowsKey) {
			v.Shows(`"error":"not in room"|403 alice #ops :No such channel`)
		}
	}
}

func messagesOfOthersStay(s *fronttest.Scene) {
	g := newStage(s)
	v := s.Ready(s.Way, "ops")
	g.refuses(v, act{typed: "/edit s/theirs/{arg}/", fields: `"do":"edit",{to},"of":"{theirs}","text":"{arg}"`}, actText, `No message of yours|"not author"`)
	s.As("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice")})
	g.refuses(v, act{typed: "/delete bob", fields: `"do":"delete",{to},"of":"{theirs}"`}, "", `Only operators|"not author"`)
}

func namesOfOthersAreRefused(s *fronttest.Scene) {
	g, v := &stage{Scene: s}, s.Ready(s.Way, "ops")
	for _, name := range []string{"carol", "CAROL", "caro1"} {
		g.refuses(v, act{typed: "/nick {arg}", fields: `"do":"nick","nick":"{arg}"`}, name, `(?i)carol.* belongs to another|looks like carol`)
	}
	works(v, "ops")
}

func operatorDoesNotRemoveThemselves(s *fronttest.Scene) {
	g := newStage(s)
	v := s.Ready(s.Way, "ops")
	for _, do := range []string{"kick", "ban", "mute"} {
		g.refuses(v, act{typed: "/" + do + " alice", fields: `"do":"` + do + `",{to},"nick":"alice"`}, "", "That is you")
	}
}

func openCodeIsNotPublished(s *fronttest.Scene) {
	g, code := newStage(s), keycode.New()
	s.As("bob", fsm.OpenCode{Proof: code.Proof("c")})
	v := s.Ready(s.Way, "ops")
	for _, a := range append(g.acts(0), act{typed: "/join #{arg}", fields: `"do":"join","room":"#{arg}"`}) {
		if strings.Contains(a.fields, "{arg}") {
			g.refuses(v, a, strings.ReplaceAll(code.String(), " ", "-"), "code of /key add")
		}
	}
}

func quitEndsTheSession(s *fronttest.Scene) {
	v := s.Ready(s.Way, "ops")
	v.Do(fronttest.CanQuit, "")
	v.HasEnded(0, "")
	if len(s.Sessions()) > 0 {
		s.Errorf("the sessions are %+v", s.Sessions())
	}
}

func actsAreLimited(s *fronttest.Scene) {
	g := newStage(s)
	v := s.Ready(s.Way, "ops")
	s.LimitRate()
	for n := range fronttest.RuleBurst {
		g.perform(v, act{typed: "/away {arg}", fields: `"do":"away","text":"{arg}"`}, fmt.Sprint("burst ", n))
	}
	for _, a := range g.acts(0) {
		g.perform(v, a, actText)
		g.isDone(v, a, false)
		s.Wait(fronttest.RulePause - time.Second)
		g.isDone(v, a, true)
	}
}

func TestBotModerates(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		newStage(s)
		p := s.Program()
		p.Done(fronttest.Req{Do: "topic", Room: "ops", Text: " two\nlines "})
		s.Equal("the topic", p.Gets("topic").Text, "two lines")
		p.Done(fronttest.Req{Do: "topic", Room: "#ops"})
		s.Equal("the removed topic", p.Gets("topic").Text, "")

		p.Done(fronttest.Req{Do: "mute", Room: "#ops", Owner: fronttest.OwnerOf("carol"), Reason: "loud", ForMS: 60_000})
		s.Equal("the bans", fronttest.Joined(slices.SortedFunc(slices.Values(p.Done(fronttest.Req{Do: "bans", Room: "#ops"}).Bans), func(a, b client.Ban) int { return strings.Compare(a.Nick, b.Nick) }),
			func(b client.Ban) string {
				return fmt.Sprintf("%s/%v/%s/%s/%d", b.Nick, b.Mute, b.ByNick, b.Reason, b.ForMS)
			}),
			"carol/true/alice/loud/60000 frank/true/bob//0 grace/false/bob//0")
		s.Operate(fsm.FreeName{Key: "grace"})
		p.Done(fronttest.Req{Do: "unban", Room: "#ops", Nick: "grace"})
		p.Done(fronttest.Req{Do: "invite", Room: "#ops", Nick: "dave"})
		p.Refused("exists", fronttest.Req{Do: "invite", Room: "#ops", Nick: "dave"})
		p.Done(fronttest.Req{Do: "kick", Room: "#ops", Nick: "dave"})
		p.Gets("uninvited")

		p.Refused("no such name", fronttest.Req{Do: "invite", Room: "#ops", Nick: "grace"})
		p.Refused("no such name", fronttest.Req{Do: "kick", Room: "#ops", Nick: "ghost"})
		p.Refused("no such name", fronttest.Req{Do: "ban", Room: "#ops", Owner: fronttest.OwnerOf("ghost")})
		for _, do := range []string{"kick", "op", "unban", "unmute"} {
			p.Refused("not there", fronttest.Req{Do: do, Room: "#ops", Nick: "dave"})
		}
		for _, do := range []string{"kick", "ban", "op"} {
			p.Refused("not allowed", fronttest.Req{Do: do, Room: "#lobby", Nick: "bob"})
		}
		p.Refused("bad request", fronttest.Req{Do: "kick", Room: "#ops"})
		p.Refused("bad request", fronttest.Req{Do: "kick", Room: "#ops", Nick: "bob", Owner: fronttest.OwnerOf("bob")})
		p.Refused("bad request", fronttest.Req{Do: "ban", Room: "#ops", Owner: "192.0.2.0/24"})
		p.Refused("bad request", fronttest.Req{Do: "ban", Room: "#ops", Nick: "bob", ForMS: -1})
		p.Refused("bad request", fronttest.Req{Do: "ban", Room: "#ops", Nick: "bob", ForMS: 1 << 62})
		p.Refused("too long", fronttest.Req{Do: "ban", Room: "#ops", Nick: "bob", Reason: strings.Repeat("x", ban.MaxReason+1)})
		p.Refused("too long", fronttest.Req{Do: "topic", Room: "#ops", Text: strings.Repeat("x", 301)})
		p.Done(fronttest.Req{Do: "join", Room: "#own"})
		p.Refused("last operator", fronttest.Req{Do: "deop", Room: "#own", Nick: "alice"})
	})
}

func TestRequestWithAnUnknownResultIsDoneOnce(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Way = fronttest.WayNamed("bot")
		g, p := newStage(s), s.Program()
		for _, a := range acts {
			s.World.LoseAnswer.Store(true)
			g.perform(p.Visit, a, actText)
			g.isDone(p.Visit, a, true)
			p.Shows(`"event":"done"`)
		}
		for _, r := range []fronttest.Req{
			{Do: "say", Text: "once"}, {Do: "command", Text: "/me too"}, {Do: "deop", Nick: actText}, {Do: "leave"}, {Do: "join"},
		} {
			r.Room = "#ops"
			s.World.LoseAnswer.Store(true)
			p.Done(r)
		}
		s.Has(" | fresh | theirs [fresh] | once | too")
		for _, text := range []string{"/react bob again", "/nick other"} {
			s.World.LoseAnswer.Store(true)
			p.Refused("unknown", fronttest.Req{Do: "command", Room: "#ops", Text: text})
		}
		s.Has(" | fresh | theirs [fresh] [again] | once | too")
	})
}

// The world panics if a command cannot be encoded or decoded.
func TestOddFieldsAreAnswered(t *testing.T) {
	long.SkipIfShort(t, "it makes every request with every odd field")
	fronttest.InScene(t, func(s *fronttest.Scene) {
		g := newStage(s)
		p := s.Program()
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
		for _, do := range slices.DeleteFunc(p.Hello.Requests, func(do string) bool { return do == "quit" || do == "leave" || do == "delete" }) {
			for i, v := range odd {
				for j, change := range changes {
					if len(v) > 1000 && j != 3 && (i+j+len(do))%4 != 0 { // long lines take most of the time
						continue
					}
					r := fronttest.Req{Do: do, ID: "odd", Room: "#ops", Of: fronttest.EventID(g.mine), Text: "x", Nick: "carol"}
					change(&r, v)
					line, _ := json.Marshal(r)
					p.Unchecked(string(line) + "\n")
					sent++
				}
			}
		}
		s.Settle()
		s.Equal("the answers", strings.Count(p.Stdout.String(), `"request":"odd"`), sent)
	})
}

func TestEachSlashCommandIsAnswered(t *testing.T) {
	long.SkipIfShort(t, "it runs every command in every kind of place")
	for name, in := range map[string]fronttest.Req{"room": {Room: "#ops"}, "conversation": {To: "bob"}, "user without a name": {ToOwner: "SHA256:gone"}, "no room": {}} {
		t.Run(name, func(t *testing.T) {
			fronttest.InScene(t, func(s *fronttest.Scene) {
				newStage(s)
				s.As("alice", fsm.Part{Room: "#lobby"})
				p := s.Program()
				for _, c := range chat.Commands() {
					for _, args := range []string{"", " 1", " carol", " #spare", " carol " + strings.Repeat("𝄞", 1_000)} {
						in.Do, in.Text = "command", "/"+c.Name+args
						p.Answer(p.Input, in)
						if len(p.Statuses()) > 0 {
							p = s.Program()
						} else if !s.IsIn("ops") {
							p.Done(fronttest.Req{Do: "join", Room: "#ops"})
						}
					}
				}
			})
		})
	}
}
