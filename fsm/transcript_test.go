package fsm

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/test/support/golden"
)

// TestStories runs the scripts in testdata/stories against the state machine. Unindented lines are commands, and the
// indented lines below them are the expected results. .ci/run update regenerates the results.
//
// testdata/stories/README.txt describes the script language. Every script runs a second time with a snapshot restore
// after each entry, and must produce the same results. An observer checks the invariants in both runs.
func TestStories(t *testing.T) {
	files, err := filepath.Glob("testdata/stories/*.txt")
	if err != nil || len(files) < 10 {
		t.Fatalf("%d stories, %v", len(files), err)
	}
	for _, file := range files {
		if filepath.Base(file) == "README.txt" {
			continue
		}
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := runStory(t, string(want), false)
			if again := runStory(t, string(want), true); again != got {
				t.Fatalf("with a restore after each entry it comes to something else:\n%s", golden.Diff(got, again))
			}
			golden.Check(t, file, got)
		})
	}
}

// storyRunner interprets a script from testdata/stories.
type storyRunner struct {
	t              testing.TB
	s              *State
	observer       *observer
	restores       bool
	index          id.Index
	term           uint64
	now            id.Time
	nodes          map[string]id.Incarnation // the current incarnation of each node
	started        uint64
	next           map[id.Incarnation]uint64
	renewals       map[id.Incarnation]uint64
	seats          map[string]*terminal // terminals by name, such as "Alice on n1"
	last           Proposal
	current        *terminal             // the terminal that issues the current command
	formerSessions map[id.Session]string // the terminal name of each session that has been replaced
	shown          map[string]string     // the state of each nickname when it was last printed
}

type terminal struct {
	who     id.Identity
	session id.Session
	token   id.Token
}

func runStory(t *testing.T, text string, restores bool) string {
	w := &storyRunner{
		t: t, s: New(), restores: restores, term: 1, nodes: map[string]id.Incarnation{}, next: map[id.Incarnation]uint64{},
		renewals: map[id.Incarnation]uint64{}, seats: map[string]*terminal{}, formerSessions: map[id.Session]string{}, shown: map[string]string{},
	}
	w.observer = newObserver(w.s)
	var out strings.Builder
	for i, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		switch {
		case strings.HasPrefix(line, " "): // expected output, which is regenerated
		case line == "" || strings.HasPrefix(line, "#"):
			out.WriteString(line + "\n")
		default:
			out.WriteString(line + "\n")
			for _, result := range w.runLine(i+1, line) {
				out.WriteString("        " + result + "\n")
			}
		}
	}
	return out.String()
}

// runLine executes one script line, such as "3s Alice on n1 says hi" or "+1s Tick", and returns its output.
func (w *storyRunner) runLine(n int, line string) []string {
	if m := regexp.MustCompile(`^(\+?)([0-9][0-9a-z]*) +(.*)$`).FindStringSubmatch(line); m != nil {
		v, err := parseMicroseconds(m[2])
		if err != nil {
			w.t.Fatalf("line %d: %v", n, err)
		}
		w.now, line = id.Time(v), m[3]
		if m[1] == "+" {
			w.now = w.s.Time().Add(id.Duration(v))
		}
	}
	stamp := Stamp{Now: w.now, Wall: id.Wall(w.now)}
	if m := regexp.MustCompile(`^stamped by the leader of term ([0-9]+): (.*)$`).FindStringSubmatch(line); m != nil {
		fmt.Sscan(m[1], &stamp.Term)
		line = m[2]
	}
	var ps []Proposal
	for _, part := range strings.Split(line, " & ") {
		isQuery, lines := w.runQuery(part)
		if isQuery {
			return lines
		}
		more, ok := w.parseStatement(part)
		if !ok {
			w.t.Fatalf("line %d: nobody understands %q", n, part)
		}
		ps = append(ps, more...)
	}
	if stamp.Term == 0 {
		stamp.Term = w.term
	}
	return w.applyEntry(stamp, ps)
}

func (w *storyRunner) applyEntry(stamp Stamp, ps []Proposal) []string {
	w.index++
	var body []byte
	for _, p := range ps {
		body = p.Encode(body)
	}
	stamp.Check = w.s.Check()
	data := EncodeEntry(nil, stamp, len(ps), body)
	out, err := w.s.Apply(w.index, w.term, data)
	if err != nil {
		w.t.Fatal(err)
	}
	e, _ := DecodeEntry(data)
	if b := w.observer.checkEntry(w.index, w.term, e, out, w.s); b != nil {
		w.t.Fatal(b)
	}
	w.now = w.s.Time()
	if w.restores {
		w.s = cloneViaSnapshot(w.t.(*testing.T), w.s)
	}
	var lines []string
	for i, a := range out.Answers {
		lines = append(lines, w.formatAnswer(ps[i], a))
		w.recordToken(ps[i], a)
	}
	for _, ev := range out.Events {
		lines = append(lines, "* "+w.formatEvent(ev))
	}
	return append(lines, w.formatNickChanges()...)
}

// recordToken stores the fencing token from a successful claim in the terminal that made it.
func (w *storyRunner) recordToken(p Proposal, a Answer) {
	var moved id.Session
	switch c := p.Command.(type) {
	case Attach:
		moved = c.Session
	case Claim:
		moved = c.Session
	}
	for _, seat := range w.seats {
		if seat.session == moved && a.Code == OK && a.Verdict == stream.Next {
			seat.token = a.Token
		}
	}
}

// runQuery executes a read-only script line such as "names?". It returns false if the line is not a query.
func (w *storyRunner) runQuery(line string) (bool, []string) {
	switch m := strings.Fields(line); {
	case line == "time?":
		return true, []string{fmt.Sprintf("%s since the cluster was born, in term %d", w.formatDuration(id.Duration(w.s.Time())), w.s.Term())}
	case line == "names?":
		var all []string
		for _, n := range w.s.Lease().Nicks() {
			all = append(all, w.formatNick(n))
		}
		return true, append(all, fmt.Sprintf("%d names", len(all)))
	case len(m) == 3 && m[0] == "keys" && m[1] == "of":
		var all []string
		for _, k := range w.s.Keys().OfUser(id.Identity("SHA256:" + strings.TrimSuffix(m[2], "?"))) {
			all = append(all, strings.TrimPrefix(string(k.Print), "SHA256:"))
		}
		return true, all
	case line == "nodes?":
		var all []string
		for _, i := range w.s.Lease().Incarnations() {
			if !i.Ended {
				all = append(all, fmt.Sprintf("%s is live until %s", w.formatIncarnation(i.ID), w.formatDuration(id.Duration(i.Deadline))))
			}
		}
		return true, all
	case len(m) == 2 && m[0] == "history":
		var all []string
		for _, msg := range w.s.History().Last(strings.TrimSuffix(m[1], "?"), 100) {
			all = append(all, fmt.Sprintf("<%s> %s", msg.Nick, msg.Text))
		}
		return true, append(all, fmt.Sprintf("%d messages", len(all)))
	}
	return false, nil
}

// formatNickChanges describes the nicknames whose state has changed since the last call.
func (w *storyRunner) formatNickChanges() []string {
	var all []string
	now := map[string]string{}
	for _, n := range w.s.Lease().Nicks() {
		now[n.Nick.Key] = w.formatNick(n)
		if w.shown[n.Nick.Key] != now[n.Nick.Key] {
			all = append(all, "-> "+now[n.Nick.Key])
		}
	}
	for key := range w.shown {
		if now[key] == "" {
			all = append(all, "-> "+key+" is free")
		}
	}
	w.shown = now
	slices.Sort(all)
	return all
}

func (w *storyRunner) formatNick(n lease.Status) string {
	registered := ""
	if n.Registered {
		registered = ", registered"
	}
	switch n.State {
	case lease.Held:
		var on []string
		for _, s := range n.Live {
			on = append(on, w.formatSession(s))
		}
		return fmt.Sprintf("%s is held by %s, token %d%s: %s", n.Display, formatIdentity(n.Owner), n.Token, registered, strings.Join(on, ", "))
	case lease.Grace:
		return fmt.Sprintf("%s is in grace for %s until %s, token %d%s", n.Display, formatIdentity(n.Owner),
			w.formatDuration(id.Duration(n.Until)), n.Token, registered)
	}
	return fmt.Sprintf("%s is reserved for %s until %s", n.Display, formatIdentity(n.Owner), w.formatDuration(id.Duration(n.Until)))
}

func (w *storyRunner) formatDuration(d id.Duration) string {
	return setting.Format(setting.Span, int64(d))
}

func formatIdentity(who id.Identity) string {
	if who == "" {
		return "nobody"
	}
	return strings.TrimPrefix(string(who), "SHA256:")
}

// formatSession returns the name that the script uses for a session.
func (w *storyRunner) formatSession(s id.Session) string {
	for _, name := range w.terminalNames() {
		if w.seats[name].session == s {
			return name
		}
	}
	return w.formerSessions[s] + " (before)"
}

func (w *storyRunner) terminalNames() []string {
	var all []string
	for name := range w.seats {
		all = append(all, name)
	}
	slices.Sort(all)
	return all
}

// formatIncarnation returns the name of an incarnation: n1, or n1#2 after a restart.
func (w *storyRunner) formatIncarnation(inc id.Incarnation) string {
	i := uint64(inc)
	name := fmt.Sprint("n", i>>8)
	if i&0xff > 1 {
		name += fmt.Sprint("#", i&0xff)
	}
	return name
}

func nodeID(name string) id.Node { return id.Node("SHA256:" + name) }

func (w *storyRunner) formatAnswer(p Proposal, a Answer) string {
	text := a.Code.String()
	switch {
	case a.Verdict == stream.Gap:
		text = "not executed: one before it is missing"
	case a.Verdict == stream.Repeat && a.Code == 0:
		text = "not executed again, and what it was answered is forgotten"
	case a.Code != OK:
		text = "refused: " + text
	}
	if a.Verdict == stream.Repeat && a.Code != 0 {
		text = "not executed again; it was answered: " + text
	}
	if a.Code == OK && a.Token > 0 {
		text += fmt.Sprintf(", token %d", a.Token)
	}
	if r := a.Refusal; r != nil {
		switch a.Code {
		case Taken:
			text += " (" + w.formatNick(r.Conflict) + ")"
		case BadValue:
			text += " (" + r.Reason + ")"
		default:
			text += fmt.Sprintf(" (%d)", r.Limit)
		}
	}
	return text
}
