package sshfront

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/keycode"
	"moniker/sshfront/record"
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
		_, invited := st.Rooms().Invitation(room.Participant{Place: "#ops", Who: idOf("dave")})
		return invited
	}},
	{"/op carol", `"do":"op",{to},"nick":"carol"`, ofRoom | moderates, func(_ *stage, st *fsm.State) bool { return st.Runs("#ops", idOf("carol")) }},
	{"/deop erin", `"do":"deop",{to},"nick":"erin"`, ofRoom | moderates, func(_ *stage, st *fsm.State) bool { return !st.Runs("#ops", idOf("erin")) }},
	{"/mute erin {arg}", `"do":"mute",{to},"nick":"erin","reason":"{arg}"`, ofRoom | talks | moderates, isBarred("erin", ban.Mute, true)},
	{"/unmute frank", `"do":"unmute",{to},"nick":"frank"`, ofRoom | moderates, isBarred("frank", ban.Mute, false)},
	{"/kick frank {arg}", `"do":"kick",{to},"nick":"frank","reason":"{arg}"`, ofRoom | talks | moderates, func(_ *stage, st *fsm.State) bool {
		return !st.Rooms().In("#ops", idOf("frank"))
	}},
	{"/ban erin {arg}", `"do":"ban",{to},"nick":"erin","reason":"{arg}"`, ofRoom | talks | moderates, isBarred("erin", ban.Out, true)},
	{"/unban grace", `"do":"unban",{to},"nick":"grace"`, ofRoom | moderates, isBarred("grace", ban.Out, false)},
	{"/away {arg}", `"do":"away","text":"{arg}"`, 0, func(_ *stage, st *fsm.State) bool { a, _ := st.Away(idOf("alice")); return a.Text == actText }},
	{"/back", `"do":"back"`, 0, func(_ *stage, st *fsm.State) bool { _, away := st.Away(idOf("alice")); return !away }},
	{"/nick {arg}", `"do":"nick","nick":"{arg}"`, 0, func(_ *stage, st *fsm.State) bool { return st.Lease().Name(actText).Owner == idOf("alice") }},
	{"", `"do":"offer"`, 0, func(_ *stage, st *fsm.State) bool { _, is := st.Bots().Get(idOf("alice")); return is }},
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
	return func(_ *stage, st *fsm.State) bool { _, is := st.Barred("#ops", kind, idOf(name)); return is == want }
}

// stage is a scene with all that acts need. alice and erin run #ops beside bob, frank is muted there, grace is banned,
// and dave is outside.
type stage struct {
	*scene
	older, mine, theirs id.Event
}

func (s *scene) stage() *stage {
	for _, name := range []string{"dave", "erin", "frank", "grace"} {
		if s.others[name], _ = s.attach(name); name != "dave" {
			s.joins(name, "ops")
		}
	}
	s.as("bob", fsm.RoomOperator{Room: "#ops", Who: idOf("alice"), On: true})
	s.as("bob", fsm.RoomOperator{Room: "#ops", Who: idOf("erin"), On: true})
	s.as("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: idOf("frank")})
	s.as("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: idOf("grace")})
	g := &stage{s, s.says("alice", "ops", "older"), s.says("alice", "ops", "mine"), s.says("bob", "ops", "theirs")}
	s.as("alice", fsm.React{Place: "#ops", Of: g.theirs, Text: "seen", On: true})
	return g
}

// acts returns those with some traits that the way can make.
func (g *stage) acts(traits actTraits) []act {
	typed := strings.Contains(g.way.requests[canAct], "{typed}")
	return slices.DeleteFunc(slices.Clone(acts), func(a act) bool { return a.is&traits != traits || typed && a.typed == "" })
}

// perform makes an act and lets it settle. The output is then that of this act.
func (g *stage) perform(v *visit, a act, arg string) {
	v.out.Clear()
	text := strings.NewReplacer("{typed}", a.typed, "{fields}", a.fields).Replace(v.way.requests[canAct])
	text = strings.NewReplacer("{older}", record.ID(g.older).String(), "{mine}", record.ID(g.mine).String(), "{theirs}", record.ID(g.theirs).String()).Replace(text)
	v.input(v.fill(text, arg) + "\n")
	g.settle()
}

// isDone checks whether an act has had its effect.
func (g *stage) isDone(v *visit, a act, want bool) {
	g.Helper()
	g.w.n1.View(func(st *fsm.State) {
		if a.done(g, st) != want {
			g.Errorf("%s should be done: %v: %s", a.fields, want, v.text())
		}
	})
}

// refuses checks that an act causes no event, and that the output has a reason.
func (g *stage) refuses(v *visit, a act, arg, reason string) {
	g.Helper()
	before := g.w.feed.Head()
	g.perform(v, a, arg)
	if events, _, _ := g.w.feed.Next(before, 10); len(events) > 0 {
		g.Errorf("%s has caused %+v", a.fields, events)
	}
	v.shows(reason)
}

func actsHaveTheirEffect(s *scene) {
	g := s.stage()
	v := s.ready(s.way, "ops")
	for _, a := range g.acts(0) {
		g.isDone(v, a, false)
		g.perform(v, a, actText)
		g.isDone(v, a, true)
		v.hides(`"event":"refused"`, `"ignored"`)
	}
}

// stopsActs checks that a muted operator of the room shows it no text.
func (m measure) stopsActs(s *scene) {
	g := s.stage()
	m.take(s)
	v := s.ready(s.way, "ops")
	for _, a := range g.acts(talks) {
		g.refuses(v, a, actText, m.reason)
	}
}

func onlyOperatorsModerate(s *scene) {
	g := s.stage()
	s.as("bob", fsm.RoomOperator{Room: "#ops", Who: idOf("alice")})
	v := s.ready(s.way, "ops")
	for _, a := range g.acts(moderates) {
		g.refuses(v, a, actText, `Only operators|"error":"not operator"`)
	}
}

func outsiderChangesNothing(s *scene) {
	g := s.stage()
	s.as("alice", fsm.Part{Room: "#ops"})
	s.as("bob", fsm.SetPrivate{Room: "#ops", On: true})
	s.as("bob", fsm.SetTopic{Room: "#ops", Text: "classified"})
	v := s.ready(s.way, "ops")
	for _, a := range g.acts(ofRoom) {
		g.perform(v, a, actText) // a terminal is in another room
		g.isDone(v, a, false)
		if v.hides("classified", "theirs", "#ops is run"); !s.way.has(followsKey) {
			v.shows(`"error":"not in room"`)
		}
	}
}

func messagesOfOthersStay(s *scene) {
	g := s.stage()
	v := s.ready(s.way, "ops")
	g.refuses(v, act{typed: "/edit s/theirs/{arg}/", fields: `"do":"edit",{to},"of":"{theirs}","text":"{arg}"`}, actText, `No message of yours|"not author"`)
	s.as("bob", fsm.RoomOperator{Room: "#ops", Who: idOf("alice")})
	g.refuses(v, act{typed: "/delete bob", fields: `"do":"delete",{to},"of":"{theirs}"`}, "", `Only operators|"not author"`)
}

func namesOfOthersAreRefused(s *scene) {
	g, v := &stage{scene: s}, s.ready(s.way, "ops")
	for _, name := range []string{"carol", "CAROL", "caro1"} {
		g.refuses(v, act{typed: "/nick {arg}", fields: `"do":"nick","nick":"{arg}"`}, name, `(?i)carol.* belongs to another|looks like carol`)
	}
	v.works("ops")
}

func operatorDoesNotRemoveThemselves(s *scene) {
	g := s.stage()
	v := s.ready(s.way, "ops")
	for _, do := range []string{"kick", "ban", "mute"} {
		g.refuses(v, act{typed: "/" + do + " alice", fields: `"do":"` + do + `",{to},"nick":"alice"`}, "", "That is you")
	}
}

func openCodeIsNotPublished(s *scene) {
	g, code := s.stage(), keycode.New()
	s.as("bob", fsm.OpenCode{Proof: code.Proof("c")})
	v := s.ready(s.way, "ops")
	for _, a := range append(g.acts(0), act{typed: "/join #{arg}", fields: `"do":"join","room":"#{arg}"`}) {
		if strings.Contains(a.fields, "{arg}") {
			g.refuses(v, a, strings.ReplaceAll(code.String(), " ", "-"), "code of /key add")
		}
	}
}

func quitEndsTheSession(s *scene) {
	v := s.ready(s.way, "ops")
	v.do(canQuit, "")
	if v.hasEnded(0, ""); len(s.sessions()) > 0 {
		s.Errorf("the sessions are %+v", s.sessions())
	}
}

func actsAreLimited(s *scene) {
	g := s.stage()
	v := s.ready(s.way, "ops")
	s.limitRate()
	for n := range ruleBurst {
		g.perform(v, act{typed: "/away {arg}", fields: `"do":"away","text":"{arg}"`}, fmt.Sprint("burst ", n))
	}
	for _, a := range g.acts(0) {
		g.perform(v, a, actText)
		g.isDone(v, a, false)
		s.wait(rulePause - time.Second)
		g.isDone(v, a, true)
	}
}
