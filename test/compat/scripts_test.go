package compat

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// script is the input that a program sends to a session with a pty.
type script struct {
	name      string
	setup     func(t *testing.T, n *node, user string) // nil for a first login
	steps     []string                                 // text to send, in which | is the line end, or one of the steps below
	roundTrip time.Duration
	hurried   bool // the script must answer the prompt within half a second, so no other case runs beside it

	meant []string // each line that may be delivered, as "PLACE TEXT"

	// A pty with neither size nor modes must deliver all of meant, even if the release does not. The promise holds for all
	// line ends, or only for line feeds.
	promised, promisedForLF bool

	// racesReceipt is set if the script types during a login that may hold its line. Scheduling then decides, in either
	// release, whether the line arrives before the client's receipt. A promise takes precedence.
	racesReceipt bool
}

// Steps that send nothing.
const (
	awaitPrompt  = "<prompt>"
	awaitRefusal = "<refusal>" // keeps a busy server from shortening the pause that follows
	pause        = "<pause>"   // one second
)

// slowLink is a round trip that leaves 400 ms until the server takes the link for stalled and holds what was typed.
const slowLink = 600 * time.Millisecond

func scripts() []script {
	lobby, ops, dm := []string{"#lobby one", "#lobby two"}, []string{"#ops one", "#ops two"}, []string{"@bob one", "#lobby two"}
	var manyLines string
	var many []string
	for i := range 30 {
		manyLines += fmt.Sprintf("line %d|", i)
		many = append(many, fmt.Sprintf("#lobby line %d", i))
	}
	early := func(steps ...string) []string { return steps }
	prompted := func(steps ...string) []string { return append([]string{awaitPrompt}, steps...) }
	return []script{
		{name: "30 lines", steps: early(manyLines), meant: many, promised: true},
		{name: "prompt, 30 lines", steps: prompted(manyLines, "/quit|"), meant: many},
		{name: "prompt, slow link", setup: joinOps, roundTrip: slowLink, hurried: true, steps: prompted("one|", pause, pause, "two|", "/quit|"), meant: ops},
		{name: "prompt, slow link, no pause", setup: joinOps, roundTrip: slowLink, hurried: true, steps: prompted("one|", "two|", "/quit|"), meant: ops},
		{name: "first login", steps: early("one|"), meant: lobby[:1], promised: true},
		{name: "close", setup: visitLobby, steps: early("one|two|"), meant: lobby, promised: true},
		{name: "quit", setup: visitLobby, steps: early("one|two|/quit|"), meant: lobby, promised: true},
		{name: "prompt", steps: prompted("one|", "two|", "/quit|"), meant: lobby, promised: true},
		{name: "two rooms", setup: joinOps, steps: early("one|/quit|"), meant: ops[:1], promised: true, racesReceipt: true},
		{name: "prompt, two rooms", setup: joinOps, steps: prompted("one|", "two|", "/quit|"), meant: ops, promised: true},
		{name: "other terminal", setup: keepTerminalOpen, steps: early("one|/quit|"), meant: lobby[:1], promised: true, racesReceipt: true},
		{name: "prompt, other terminal", setup: keepTerminalOpen, steps: prompted("one|", "/quit|"), meant: lobby[:1], promised: true},
		{name: "saved draft", setup: saveDraftInOps, steps: early("one|/quit|"), meant: ops[:1], promised: true, racesReceipt: true},
		{name: "prompt, saved draft", setup: saveDraftInOps, hurried: true, steps: prompted("one|", "/quit|"), meant: ops[:1]},
		{name: "join", setup: joinOps, steps: early("/join #dev|one|/quit|"), meant: []string{"#dev one"}, promised: true},
		{name: "prompt, join", steps: prompted("/join #ops|", "one|", "two|", "/quit|"), meant: ops, promised: true},
		{name: "msg", steps: early("/msg bob one|two|/quit|"), meant: dm, promised: true},
		{name: "prompt, msg", steps: prompted("/msg bob one|two|", "/quit|"), meant: dm, promised: true},
		{name: "prompt, msg, pause", steps: prompted("/msg bob one|", pause, pause, "two|", "/quit|"), meant: dm},
		{name: "refused join", steps: early("/join #closed|one|two|/quit|")},
		{name: "prompt, refused join", steps: prompted("/join #closed|one|two|", "/quit|")},
		{name: "prompt, refused join, pause", steps: prompted("/join #closed|", awaitRefusal, pause, "one|", "/quit|")},
		{name: "prompt, refused join, empty line", steps: prompted("/join #closed|", awaitRefusal, pause, "one||", "/quit|")},
		{name: "prompt, refused join, Ctrl-C", steps: prompted("/join #closed|", awaitRefusal, pause, "\x03", "one|", "/quit|"), meant: lobby[:1]},
		{name: "line break", steps: early("one\ntwo|"), meant: lobby, promisedForLF: true},
		{name: "prompt, line break", steps: prompted("one\ntwo|", "/quit|"), meant: lobby},
		{name: "no last line end", steps: early("one|two"), meant: lobby, promisedForLF: true},
	}
}

func visitLobby(t *testing.T, n *node, user string) { clusterDriver{t, n}.sendLines(user, "/quit") }

func joinOps(t *testing.T, n *node, user string) { clusterDriver{t, n}.sendLines(user, "/join #ops") }

func keepTerminalOpen(t *testing.T, n *node, user string) { openTerminalSession(t, n, user) }

func saveDraftInOps(t *testing.T, n *node, user string) {
	joinOps(t, n, user)
	s := openTerminalSession(t, n, user)
	s.typeText("unfinished")
	s.awaitOutput("> unfinished")
	s.close()
	awaitOffline(t, n, user)
}

// awaitOffline waits until a user has no session. A session saves its drafts before it ends.
func awaitOffline(t *testing.T, n *node, user string) {
	t.Helper()
	rig.Eventually(t, waitTimeout, user+" is offline", func() bool {
		return !strings.Contains(n.Admin(t, "session", "list", "-o", "json").Want(t, 0).Out, `"`+user+`"`)
	})
}

// TestScriptsWithPtyDeliverWhatPreviousReleaseDelivered runs each script with each client and line end against the
// previous release and the current code. The current code must deliver each message that the release delivers to the
// intended place, and no message that the script did not intend. With -v, the test logs all results.
func TestScriptsWithPtyDeliverWhatPreviousReleaseDelivered(t *testing.T) {
	requireReleaseBinaries(t)
	rig.RequireTools(t, "ssh", "expect")
	released, current := startScriptServer(t, "released", buildPreviousRelease(t)), startScriptServer(t, "current", program)

	lineEnds := []struct{ name, text string }{{"CR", "\r"}, {"LF", "\n"}, {"CRLF", "\r\n"}}
	cells := make([]string, len(scripts())*len(scriptClients())*len(lineEnds))
	var cases sync.WaitGroup
	slots := make(chan struct{}, 32) // The cases mostly wait, so more of them run at a time than t.Parallel allows.
	next := 0
	for _, s := range scripts() {
		for _, c := range scriptClients() {
			for _, end := range lineEnds {
				cell, user := &cells[next], fmt.Sprintf("u%03d", next)
				next++
				if !c.canRun(s) {
					continue
				}
				if s.hurried {
					cases.Wait()
				}
				slots <- struct{}{}
				cases.Go(func() {
					defer func() { <-slots }()
					t.Run(s.name+"/"+c.name+"/"+end.name, func(t *testing.T) {
						*cell = scriptRun{script: s, client: c, lineEnd: end.text, user: user}.compare(t, released, current)
					})
				})
				if s.hurried {
					cases.Wait()
				}
			}
		}
	}
	cases.Wait()
	logScriptMatrix(t, cells)
}

// startScriptServer starts a server with the user bob and his private room #closed.
func startScriptServer(t *testing.T, name, program string) *node {
	n := newNode(t, t.TempDir(), name)
	n.startOpen(t, program)
	d := clusterDriver{t, n}
	d.runLocalAdmin("setting set limit.address.unproven 1000")
	d.runLocalAdmin("setting set limit.handshakes 1000")
	d.runLocalAdmin("setting set rate.lines 600") // The lines after the burst take one second instead of ten.
	d.sendLines("bob", "/register", "/join #ops", "/join #dev", "/join #closed", "/private")
	return n
}

// compare runs the script on both servers and checks the result of the current one. It returns the cell of the matrix.
func (r scriptRun) compare(t *testing.T, released, current *node) (cell string) {
	runOn := func(n *node, awaitDelivery func(*testing.T)) (delivered []string, output string) {
		t.Run(n.Name, func(t *testing.T) {
			r := r
			r.awaitDelivery = func() { awaitDelivery(t) }
			if r.setup != nil {
				r.setup(t, n, r.user)
			}
			output = r.client.run(t, r, delayedAddr(t, n.SSH, r.roundTrip))
			delivered = messagesBy(t, n, r.user)
		})
		return delivered, output
	}
	var byRelease []string
	var releaseRun sync.WaitGroup
	releaseRun.Go(func() { byRelease, _ = runOn(released, func(*testing.T) {}) })
	got, output := runOn(current, func(t *testing.T) {
		releaseRun.Wait()
		rig.WaitUntil(waitTimeout/6, func() bool { return r.check(messagesBy(t, current, r.user), byRelease) == nil })
	})
	releaseRun.Wait()

	if err := r.check(got, byRelease); err != nil {
		t.Error(err)
	}
	if !r.intends(byRelease...) {
		t.Logf("the release delivers the unintended %q", byRelease)
	}
	cell = r.grade(byRelease) + r.grade(got)
	if t.Failed() {
		t.Logf("the script has read:\n%s", lastScreen(output))
		cell += "!"
	}
	return cell
}

// check compares the messages that the current code has delivered with the script and with the release's messages.
func (r scriptRun) check(got, byRelease []string) error {
	lineFeeds := r.lineEnd == "\n"
	promised := r.client.bare && (r.promised || r.promisedForLF && lineFeeds)
	if !r.intends(got...) || promised && !slices.Equal(got, r.meant) {
		return fmt.Errorf("delivered %q, but the script means %q", got, r.meant)
	}
	want := slices.DeleteFunc(slices.Clone(byRelease), func(m string) bool { return !r.intends(m) })
	if !r.racesReceipt && !isSubsequence(want, got) {
		return fmt.Errorf("delivered %q, but the release delivers %q", got, byRelease)
	}
	return nil
}

// intends reports whether the messages consist of whole lines of the script, in order and in their intended places.
func (s script) intends(messages ...string) bool {
	return isSubsequence(splitMessages(messages), s.meant)
}

// splitMessages returns each line of the messages as "PLACE TEXT".
func splitMessages(messages []string) (lines []string) {
	for _, m := range messages {
		place, text, _ := strings.Cut(m, " ")
		for line := range strings.SplitSeq(text, "\n") {
			lines = append(lines, place+" "+line)
		}
	}
	return lines
}

func isSubsequence(part, all []string) bool {
	for _, s := range all {
		if len(part) > 0 && part[0] == s {
			part = part[1:]
		}
	}
	return len(part) == 0
}

const grades = "Y all lines, M all with line breaks, p a part, - nothing, X glued or misplaced, ! failed"

// grade returns one of the grades.
func (s script) grade(messages []string) string {
	switch {
	case len(messages) == 0:
		return "-"
	case !s.intends(messages...):
		return "X"
	case len(messages) == len(s.meant):
		return "Y"
	case len(splitMessages(messages)) == len(s.meant):
		return "M"
	}
	return "p"
}

func logScriptMatrix(t *testing.T, cells []string) {
	const width = 5
	matrix := fmt.Sprintf("%-33s", "")
	for _, c := range scriptClients() {
		matrix += fmt.Sprintf("| %-*s", 3*width, c.name)
	}
	for _, s := range scripts() {
		matrix += fmt.Sprintf("\n%-33s", s.name)
		for range scriptClients() {
			matrix += fmt.Sprintf("| %-*s%-*s%-*s", width, cells[0], width, cells[1], width, cells[2])
			cells = cells[3:]
		}
	}
	t.Logf("\nA client has cells for CR, LF and CRLF. A cell grades the release, then the current code.\n%s\n%s", grades, matrix)
}

// messagesBy returns all messages that a user has sent, as "PLACE TEXT" and the oldest first. A reply ends with
// " (reply to ID)".
func messagesBy(t *testing.T, n *node, user string) (messages []string) {
	t.Helper()
	for line := range strings.Lines(sshExec(t, n.SSH, user, "export").Want(t, 0).Out) {
		var m struct {
			Room, To, Text string
			ReplyTo        string `json:"reply_to"`
		}
		must(t, json.Unmarshal([]byte(line), &m))
		if m.ReplyTo != "" {
			m.Text += " (reply to " + m.ReplyTo + ")"
		}
		if m.Text != "" {
			messages = append(messages, cmp.Or(m.Room, "@"+m.To)+" "+m.Text)
		}
	}
	return messages
}
