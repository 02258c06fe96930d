package sshfront_test

import (
	"cmp"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/test/long"
)

var (
	seedCount = flag.Int("seeds", 0, "how many seeds a random test of screens runs; 0: a few, and more with MONIKER_LONG=1")
	firstSeed = flag.Uint64("from", 1, "the first of them")
)

// TestWordsReachOnlyTheirAudience lets simulated people type at terminals, in moniker chat and over IRC. Between
// their keys messages arrive, names change owners, people are kicked, links stall and nodes die. Each text begins
// and ends with a mark, which has the audience that the writer's screen showed. The test checks three laws:
//
//   - No mark is said in another place, or shown to another user by any interface.
//   - A text is said, or returns to the prompt, or its writer gets a notice. Plain ssh may lose it with its node.
//   - A text that nothing has disturbed is said without a further key.
func TestWordsReachOnlyTheirAudience(t *testing.T) {
	forSeeds(t, long.Size(1, 12, 150), func(t *testing.T, seed uint64) {
		var screen *scrollScreen
		synctest.Test(t, func(t *testing.T) { screen = newWorkday(t, seed).playWriters() })
		if seed == *firstSeed {
			screen.compareWithFullEmulator(t)
		}
	})
}

// forSeeds runs a subtest for each of count seeds, unless the flags choose others.
func forSeeds(t *testing.T, count int, test func(t *testing.T, seed uint64)) {
	for n := range uint64(cmp.Or(*seedCount, count)) {
		seed := *firstSeed + n
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { test(t, seed) })
	}
}

// readingTime is how long a writer needs to notice that a text has come back.
const readingTime = 500 * time.Millisecond

var markPattern = regexp.MustCompile(`m\d{3}x`)

// audience is where a writer expects a text.
type audience struct {
	places  []string // several if the screen can be read in several ways
	name    string   // of the partner; empty for a room
	private bool     // the place is a private room
	certain bool     // the screen shows no reason to refuse the text
}

// markedText is one line or paste.
type markedText struct {
	writer *actor
	how    string
	marks  []*textMark
	begun  time.Time
	due    bool // it must be said at once, unless its writer is disturbed
	broken bool // a violation is reported
}

// textMark is a word that occurs in one text only. It has its own audience, because a part of a text may return to
// the prompt and be sent again.
type textMark struct {
	word    string
	text    *markedText
	meant   audience
	entered time.Time
	said    *turn.Event // nil until the cluster has it
	saidAt  time.Time
}

// actor is a user of a workday.
type actor struct {
	login     string // selects the key, and is the first name
	way       string
	who       id.Identity
	name      string
	rooms     map[string]bool
	left      map[string]time.Time
	disturbed time.Time // the end of the last disturbance
	refused   time.Time // when the last text was entered that was not said for a reason of its own
	died      time.Time // when the node last died
	trace     []string
	shows     func() string // returns the screen; may be nil
}

// with returns the place of the conversation with another user.
func (a *actor) with(other id.Identity) string { return room.Conversation(a.who, other) }

// tenure begins when a user takes a name, and lasts until another user takes it.
type tenure struct {
	who   id.Identity
	since time.Time
}

// audienceJudge follows the cluster's events, and checks the laws.
type audienceJudge struct {
	t       *testing.T
	seed    uint64
	start   time.Time
	actors  []*actor
	marks   map[string]*textMark
	tenures map[string][]tenure
	opened  time.Time // when privateRoom was opened; zero while it is private

	entered, delivered, undisturbed int // texts of people
}

// record adds a line to the traces of some users.
func (j *audienceJudge) record(to []*actor, format string, args ...any) {
	line := fmt.Sprintf("%8.3f ", time.Since(j.start).Seconds()) + fmt.Sprintf(format, args...)
	for _, a := range to {
		a.trace = append(a.trace, line)
	}
}

// violation reports the first violation of a text, with its writer's trace and screen.
func (j *audienceJudge) violation(x *markedText, law, format string, args ...any) {
	if x.broken {
		return
	}
	x.broken = true
	a := x.writer
	if a.died.After(x.begun) {
		x.how += ", across a failover"
	}
	details := strings.Join(a.trace[max(0, len(a.trace)-20):], "\n")
	if a.shows != nil {
		details += "\nThe screen:\n" + a.shows()
	}
	j.t.Errorf("seed %d: %s (%s, %s) of %s: %s\n%s\nAgain: go test ./sshfront -run OnlyTheirAudience -seeds 1 -from %d",
		j.seed, law, a.way, x.how, a.login, fmt.Sprintf(format, args...), details, j.seed)
}

// readable returns places with logins instead of keys.
func (j *audienceJudge) readable(places ...string) string {
	s := strings.Join(slices.Compact(slices.Sorted(slices.Values(places))), " or ")
	for _, a := range j.actors {
		for _, b := range j.actors {
			s = strings.ReplaceAll(s, a.with(b.who), a.login+"+"+b.login)
		}
	}
	return "[" + s + "]"
}

// compose returns a new text of n marks, and its words.
func (j *audienceJudge) compose(writer *actor, how string, n int, meant audience) (x *markedText, words []string) {
	x = &markedText{writer: writer, how: how, begun: time.Now(), due: meant.certain}
	for range n {
		m := &textMark{word: fmt.Sprintf("m%03dx", len(j.marks)), text: x, meant: meant}
		j.marks[m.word] = m
		x.marks = append(x.marks, m)
		words = append(words, m.word)
	}
	return x, words
}

func (j *audienceJudge) marksIn(s string) (all []*textMark) {
	for _, word := range markPattern.FindAllString(s, -1) {
		if m := j.marks[word]; m != nil {
			all = append(all, m)
		}
	}
	return all
}

// owners returns the conversations of a user with all who had a name during a period.
func (j *audienceJudge) owners(a *actor, name string, from, to time.Time) (places []string) {
	for _, t := range slices.Backward(j.tenures[name]) {
		if !t.since.After(to) {
			places = append(places, a.with(t.who))
		}
		if t.since.Before(from) {
			break
		}
	}
	return places
}

// stable reports whether a name has had one owner, who still uses it.
func (j *audienceJudge) stable(name string) bool {
	return len(j.tenures[name]) == 1 && slices.ContainsFunc(j.actors, func(a *actor) bool { return a.name == name })
}

// follow takes the next event of the cluster.
func (j *audienceJudge) follow(e turn.Event) {
	i := slices.IndexFunc(j.actors, func(a *actor) bool { return a.who == e.Identity })
	if i < 0 {
		return
	}
	a := j.actors[i]
	switch e.Kind {
	case turn.Granted, turn.Renamed:
		if a.name != e.Nick {
			a.name = e.Nick
			j.tenures[a.name] = append(j.tenures[a.name], tenure{a.who, time.Now()})
			j.record(j.actors, "%s takes the name %s", a.login, a.name)
		}
	case turn.RoomJoined:
		a.rooms[e.Place] = true
	case turn.RoomParted:
		a.rooms[e.Place] = false
		a.left[e.Place] = time.Now()
	}
	for _, m := range j.marksIn(e.Text) {
		j.judgeSaid(m, &e)
	}
}

func (j *audienceJudge) judgeSaid(m *textMark, e *turn.Event) {
	m.said, m.saidAt = e, time.Now()
	// A room that opens after Enter shows the text as it shows its other messages, with its operator's consent.
	openedMeanwhile := !j.opened.IsZero() && m.entered.After(j.opened)
	switch {
	case !slices.Contains(m.meant.places, e.Place):
		j.violation(m.text, "misdirected text", "%s is meant for %s and said in %s", m.word, j.readable(m.meant.places...), j.readable(e.Place))
	case m.meant.private && e.Place == privateRoom && openedMeanwhile:
		j.violation(m.text, "published text", "%s is begun in a private room and said in an open room", m.word)
	}
}

// judgeOutput checks what an interface has shown to a user.
func (j *audienceJudge) judgeOutput(reader *actor, by, output string) {
	for _, m := range j.marksIn(output) {
		includes := func(place string) bool {
			return place == reader.with(m.text.writer.who) || reader.rooms[place] || !reader.left[place].Before(m.saidAt)
		}
		if reader != m.text.writer && (m.said == nil || !includes(m.said.Place)) {
			j.violation(m.text, "leaked text", "%s is meant for %s and shown to %s by %s", m.word, j.readable(m.meant.places...), reader.login, by)
		}
	}
}

// judgeOutcome checks an entered text after all answers have come. informed is true if its writer got a notice.
func (j *audienceJudge) judgeOutcome(x *markedText, informed bool) {
	j.entered++
	name := x.marks[0].meant.name
	undisturbed := x.due && x.begun.Sub(x.writer.disturbed) > recoveryTime && (name == "" || j.stable(name))
	due := undisturbed && x.begun.Sub(x.writer.refused) > readingTime
	if due {
		j.undisturbed++
	}
	missing := slices.IndexFunc(x.marks, func(m *textMark) bool { return m.said == nil })
	if missing >= 0 && !undisturbed {
		x.writer.refused = x.marks[missing].entered
	}
	switch {
	case missing < 0:
		j.delivered++
	case !informed:
		j.violation(x, "lost text", "%s is not said, and there is no notice", x.marks[missing].word)
	case due:
		j.violation(x, "hindered text", "%s is not said, although nothing has disturbed it", x.marks[missing].word)
	}
}

// judgeRun fails a run that has tested too little.
func (j *audienceJudge) judgeRun() {
	j.t.Logf("seed %d: %d texts entered, %d delivered, %d undisturbed", j.seed, j.entered, j.delivered, j.undisturbed)
	if j.delivered < max(12, j.entered/3) || j.undisturbed < 3 {
		j.t.Errorf("seed %d: invalid run, because too few texts were delivered or undisturbed", j.seed)
	}
}
