package slash

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/calls"
)

const (
	secretWord = "hunter2"
	openedText = "Not sent, because #crew was opened to everybody while you typed."
)

// openedRoom is a cluster in which #crew was private and is now open.
type openedRoom struct {
	*testCluster
	before chat.Target // the target of a line that alice began while the room was private
}

func newOpenedRoom(t *testing.T) openedRoom {
	w := newBusyRoom(t)
	w.connectBot("tea", "poll", calls.RollCommand)
	w.join("tea", "#crew")
	w.mustApplyAsUser("alice", fsm.SetPrivate{Room: "#crew", On: true}.By)
	before := chat.Target{PrivateRoom: chat.PrivateRoomJoinEvent(w.State, "#crew", identityOf("alice"))}
	w.mustApplyAsUser("alice", fsm.SetPrivate{Room: "#crew"}.By)
	return openedRoom{w, before}
}

// runBegunBefore runs a line that alice began while the room was private.
func (w openedRoom) runBegunBefore(l Line) Outcome {
	l.Target.PrivateRoom = w.before.PrivateRoom
	return l.Run(w.newCall("alice"))
}

// writesSecretToRoom reports whether an outcome proposes a command that names the room and has the secret word.
func writesSecretToRoom(out Outcome) bool {
	if out.Command == nil {
		return false
	}
	proposed := fmt.Sprintf("%#v", out.Command(id.Session{}, 0))
	return strings.Contains(proposed, secretWord) && strings.Contains(proposed, `"#crew"`)
}

// linesWithSecret returns lines of a command that end in the secret word. The command need not be in the table.
func linesWithSecret(cmd Command) (all []Line) {
	for _, room := range []string{"", "#crew "} {
		for _, args := range append([]string{"bio"}, sampleArguments...) {
			l := Parse("/" + cmd.Name + " " + room + args + " " + secretWord)
			l.command, l.known = cmd, true
			all = append(all, l)
		}
	}
	return all
}

// findLeaks returns the lines of a command that write the secret word to the room although it was opened meanwhile,
// or that a session would not hold after a failed switch.
func (w openedRoom) findLeaks(cmd Command) (leaks []string) {
	for _, l := range linesWithSecret(cmd) {
		skipsHold := writesSecretToRoom(l.Run(w.newCall("alice"))) && (!l.NeedsPlace() || l.Reads())
		if skipsHold || writesSecretToRoom(w.runBegunBefore(l)) {
			leaks = append(leaks, l.Typed)
		}
	}
	return leaks
}

func TestNoCommandWritesTextToRoomThatWasOpenedMeanwhile(t *testing.T) {
	w := newOpenedRoom(t)
	var writers []string
	for _, cmd := range Commands() {
		if leaks := w.findLeaks(cmd); len(leaks) > 0 {
			t.Errorf("/%s writes text without a check of the audience: %q", cmd.Name, leaks)
		}
		if slices.ContainsFunc(linesWithSecret(cmd), func(l Line) bool { return writesSecretToRoom(l.Run(w.newCall("alice"))) }) {
			writers = append(writers, cmd.Name)
		}
	}
	for _, name := range []string{"me", "edit", "react", "topic", "kick", "ban", "mute", calls.RollCommand} {
		if !slices.Contains(writers, name) {
			t.Errorf("/%s writes text with none of the sample arguments", name)
		}
	}
}

func TestNewCommandWithFreeTextIsCheckedByDefault(t *testing.T) {
	w := newOpenedRoom(t)
	run := func(c Call) Outcome { return Outcome{Command: fsm.SetTopic{Room: c.Place, Text: c.Args}.By} }
	for name, tc := range map[string]struct {
		cmd   Command
		leaks bool
	}{
		"free text":        {cmd: Command{FreeText: true}},
		"of a room":        {cmd: Command{FreeText: true, OfRoom: true}},
		"only words":       {cmd: Command{OfRoom: true}, leaks: true},
		"wrongly private":  {cmd: Command{FreeText: true, OfRoom: true, Private: true}, leaks: true},
		"wrongly of user":  {cmd: Command{FreeText: true, OfRoom: true, ofUser: true}, leaks: true},
		"wrongly no place": {cmd: Command{FreeText: true, NeedsPlace: hasNoRoomArg}, leaks: true},
	} {
		tc.cmd.Name, tc.cmd.Usage, tc.cmd.Run = "runbook", "TEXT", run
		if leaks := w.findLeaks(tc.cmd); (len(leaks) > 0) != tc.leaks {
			t.Errorf("%s: the leaking lines are %q", name, leaks)
		}
	}
}

func TestLineForOpenedRoomIsReturned(t *testing.T) {
	w := newOpenedRoom(t)
	reply := Parse("yes")
	reply.Target.Pick = w.State.History().Last("#crew", 1)[0].ID
	lines := []Line{reply}
	for typed := range strings.SplitSeq("hi|//etc|/me waves|/edit s/a/c/|/poll x|/poll@tea x|/topic #crew x|/kick #crew bob rude", "|") {
		lines = append(lines, Parse(typed))
	}
	for _, l := range lines {
		if out := w.runBegunBefore(l); !out.Refused || !out.AmbiguousAudience || out.Command != nil || out.Answer != openedText {
			t.Errorf("%s: the outcome is %+v", l.Typed, out)
		}
		if out := l.Run(w.newCall("alice")); out.Command == nil {
			t.Errorf("%s, begun after the opening: %q", l.Typed, out.Answer)
		}
	}
}

func TestOpenedRoomStopsNoLineThatWritesNoTextToIt(t *testing.T) {
	w := newOpenedRoom(t)
	const lines = "/msg bob hi|/reply hi|/away lunch|/set bio cook|/part #crew bye|/quit bye|/search one|/topic|/edit|/delete|/private|/join #new"
	for typed := range strings.SplitSeq(lines, "|") {
		if out := w.runBegunBefore(Parse(typed)); out.Refused {
			t.Errorf("%s: %s", typed, out.Answer)
		}
	}
}
