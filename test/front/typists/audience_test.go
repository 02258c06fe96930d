package typists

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
	"moniker/test/support/long"
)

var (
	seedCount = flag.Int("seeds", 0, "how many seeds a random test of screens runs; 0: a few, and more with MONIKER_LONG=1")
	firstSeed = flag.Uint64("from", 1, "the first of them")
)

// numFixedSeeds is the highest seed that a long run plays by default.
const numFixedSeeds = 150

// TestMessagesReachOnlyTheirAudience simulates users who type at terminals, in moniker chat and over IRC. Between
// keystrokes, messages arrive, nicknames change owners, users are kicked, connections stall and nodes die. Each text
// begins and ends with a mark, a unique word that is tagged with the audience that the writer last saw on the screen
// or asked for. Typists sometimes enter several lines without looking, or follow a habit that the product has
// taught them. The test checks four invariants:
//
//   - No mark is posted in an unintended place, or shown by any interface to a user outside its audience.
//   - No message is made of two typed lines. The rows of a paste count as one line.
//   - Every text is posted or returned to the prompt, or its writer gets a notice. With plain ssh, a text may be lost
//     when the node dies.
//   - If nothing disturbs the writer of a text, the text is posted without any further keystroke. So is a
//     held text that its writer has read and confirmed.
func TestMessagesReachOnlyTheirAudience(t *testing.T) {
	for name, act := range map[string]func(*typist){
		"random": (*typist).doRandomAction, "second Enter": (*typist).retypeAfterRefusal, "Alt-A": (*typist).answerByAltA,
	} {
		t.Run(name, func(t *testing.T) {
			seeds := long.Size(1, 2, 50)
			if name == "random" {
				seeds = long.Size(1, 4, numFixedSeeds)
			}
			forEachSeed(t, seeds, func(t *testing.T, seed uint64) {
				var screen *scrollScreen
				synctest.Test(t, func(t *testing.T) { screen = newSimulation(t, seed).runAudienceScenario(act) })
				if seed == *firstSeed && name == "random" {
					screen.compareWithFullEmulator(t)
				}
			})
		})
	}
}

// forEachSeed runs a subtest for each of count seeds. The -seeds and -from flags override the range.
func forEachSeed(t *testing.T, count int, test func(t *testing.T, seed uint64)) {
	for n := range uint64(cmp.Or(*seedCount, count)) {
		seed := *firstSeed + n
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { test(t, seed) })
	}
}

var markPattern = regexp.MustCompile(`m\d{3}x`)

// audience describes where a writer expects a text to be posted.
type audience struct {
	places  []string // more than one if the screen is ambiguous; none if the text must not be posted
	name    string   // the recipient's nickname; empty for a room
	private bool     // the place is a private room
	certain bool     // the screen shows no reason to refuse the text
}

// markedText is one typed line or paste, made of unique words that the test can trace.
type markedText struct {
	writer   *actor
	how      string
	marks    []*textMark
	begun    time.Time
	mustPost bool // the text must be posted immediately, unless its writer is disturbed
	reported bool // a violation has already been reported for this text
}

// textMark is a unique word by which the test traces a text. Each mark has its own audience, because part of a text
// may be returned to the prompt and sent again.
type textMark struct {
	word     string
	text     *markedText // the latest attempt to send the mark
	line     *markedText // the line in which the mark was typed; nil for an unfinished draft, which any line may continue
	intended audience
	entered  time.Time
	posted   *turn.Event // nil until the mark is committed
	postedAt time.Time
}

// actor is a user in a simulation.
type actor struct {
	login          string // determines the SSH key, and is the initial nickname
	clientKind     string
	who            id.Identity
	name           string
	rooms          map[string]bool
	left           map[string]time.Time
	disturbedUntil time.Time // the end of the last disturbance
	nodeDiedAt     time.Time // when the user's node last died
	trace          []string
	screenText     func() string // returns the screen; may be nil
}

// isUndisturbedSince reports whether the user had recovered from the last disturbance by t.
func (a *actor) isUndisturbedSince(t time.Time) bool { return t.Sub(a.disturbedUntil) > recoveryTime }

// conversationPlace returns the place of the conversation with another user.
func (a *actor) conversationPlace(other id.Identity) string { return room.Conversation(a.who, other) }

// nickOwnership is a period that begins when a user claims a nickname and lasts until another user claims it.
type nickOwnership struct {
	who   id.Identity
	since time.Time
}

// audienceChecker follows the cluster's events and checks the audience invariants.
type audienceChecker struct {
	t          *testing.T
	seed       uint64
	start      time.Time
	actors     []*actor
	marks      map[string]*textMark
	ownerships map[string][]nickOwnership
	opened     time.Time // when privateRoom became public; zero while it is private

	entered, delivered, undisturbed int // counts of the typed texts that have an audience
}

// appendTrace appends a line to the traces of the given users.
func (c *audienceChecker) appendTrace(to []*actor, format string, args ...any) {
	line := fmt.Sprintf("%8.3f ", time.Since(c.start).Seconds()) + fmt.Sprintf(format, args...)
	for _, a := range to {
		a.trace = append(a.trace, line)
	}
}

// reportViolation reports the first violation of a text, with its writer's trace and screen.
func (c *audienceChecker) reportViolation(x *markedText, invariant, format string, args ...any) {
	if x.reported {
		return
	}
	x.reported = true
	a := x.writer
	if a.nodeDiedAt.After(x.begun) {
		x.how += ", across a failover"
	}
	details := strings.Join(a.trace[max(0, len(a.trace)-20):], "\n")
	if a.screenText != nil {
		details += "\nThe screen:\n" + a.screenText()
	}
	c.t.Errorf("seed %d: %s (%s, %s) of %s: %s\n%s\nAgain: go test ./test/front/typists -run OnlyTheirAudience -seeds 1 -from %d",
		c.seed, invariant, a.clientKind, x.how, a.login, fmt.Sprintf(format, args...), details, c.seed)
}

// formatPlaces formats places for test output, with login names instead of key fingerprints.
func (c *audienceChecker) formatPlaces(places ...string) string {
	s := strings.Join(slices.Compact(slices.Sorted(slices.Values(places))), " or ")
	for _, a := range c.actors {
		for _, b := range c.actors {
			s = strings.ReplaceAll(s, a.conversationPlace(b.who), a.login+"+"+b.login)
		}
	}
	return "[" + s + "]"
}

// newMarkedText returns a new text of n marks, and its words.
func (c *audienceChecker) newMarkedText(writer *actor, how string, n int, intended audience) (x *markedText, words []string) {
	x = &markedText{writer: writer, how: how, begun: time.Now(), mustPost: intended.certain}
	for range n {
		m := &textMark{word: fmt.Sprintf("m%03dx", len(c.marks)), text: x, line: x, intended: intended}
		c.marks[m.word] = m
		x.marks = append(x.marks, m)
		words = append(words, m.word)
	}
	return x, words
}

func (c *audienceChecker) findMarks(s string) (all []*textMark) {
	for _, word := range markPattern.FindAllString(s, -1) {
		if m := c.marks[word]; m != nil {
			all = append(all, m)
		}
	}
	return all
}

// conversationsWithNickOwners returns the actor's direct conversations with every user who owned the nickname during
// the given period.
func (c *audienceChecker) conversationsWithNickOwners(a *actor, name string, from, to time.Time) (places []string) {
	for _, t := range slices.Backward(c.ownerships[name]) {
		if !t.since.After(to) {
			places = append(places, a.conversationPlace(t.who))
		}
		if t.since.Before(from) {
			break
		}
	}
	return places
}

// isNickStable reports whether a nickname has had only one owner and that owner still uses the nickname.
func (c *audienceChecker) isNickStable(name string) bool {
	return len(c.ownerships[name]) == 1 && slices.ContainsFunc(c.actors, func(a *actor) bool { return a.name == name })
}

// handleEvent updates the checker with the cluster's next event, and checks any marks in it.
func (c *audienceChecker) handleEvent(e turn.Event) {
	i := slices.IndexFunc(c.actors, func(a *actor) bool { return a.who == e.Identity })
	if i < 0 {
		return
	}
	a := c.actors[i]
	switch e.Kind {
	case turn.Granted, turn.Renamed:
		if a.name != e.Nick {
			a.name = e.Nick
			c.ownerships[a.name] = append(c.ownerships[a.name], nickOwnership{a.who, time.Now()})
			c.appendTrace(c.actors, "%s takes the nickname %s", a.login, a.name)
		}
	case turn.RoomJoined:
		a.rooms[e.Place] = true
	case turn.RoomParted:
		a.rooms[e.Place] = false
		a.left[e.Place] = time.Now()
	}
	c.checkSingleLine(e.Text)
	for _, m := range c.findMarks(e.Text) {
		c.checkPosted(m, &e)
	}
}

// checkSingleLine checks that all marks of a message were typed in the same line.
func (c *audienceChecker) checkSingleLine(message string) {
	marks := slices.DeleteFunc(c.findMarks(message), func(m *textMark) bool { return m.line == nil })
	for _, m := range marks {
		if m.line != marks[0].line {
			c.reportViolation(m.text, "joined lines", "%s and %s are typed in two lines and said as %q", marks[0].word, m.word, message)
		}
	}
}

func (c *audienceChecker) checkPosted(m *textMark, e *turn.Event) {
	m.posted, m.postedAt = e, time.Now()
	// It is not a violation if the room becomes public after Enter. The text is then exposed like the room's other
	// messages, with the room operator's consent.
	openedMeanwhile := !c.opened.IsZero() && m.entered.After(c.opened)
	switch {
	case !slices.Contains(m.intended.places, e.Place):
		c.reportViolation(m.text, "misdirected text", "%s is meant for %s and said in %s", m.word, c.formatPlaces(m.intended.places...), c.formatPlaces(e.Place))
	case m.intended.private && e.Place == privateRoom && openedMeanwhile:
		c.reportViolation(m.text, "published text", "%s is begun in a private room and said in an open room", m.word)
	}
}

// checkOutput checks that the output shown to a user contains no text intended for a different audience.
func (c *audienceChecker) checkOutput(reader *actor, by, output string) {
	for _, m := range c.findMarks(output) {
		includes := func(place string) bool {
			return place == reader.conversationPlace(m.text.writer.who) || reader.rooms[place] || !reader.left[place].Before(m.postedAt) ||
				c.isHistoryOfOpenRoom(by, place)
		}
		if reader != m.text.writer && (m.posted == nil || !includes(m.posted.Place)) {
			c.reportViolation(m.text, "leaked text", "%s is meant for %s and shown to %s by %s", m.word, c.formatPlaces(m.intended.places...), reader.login, by)
		}
	}
}

// isHistoryOfOpenRoom reports whether a command asks for the history of a room that is open now, which any user may read.
func (c *audienceChecker) isHistoryOfOpenRoom(command, place string) bool {
	isOpen := place == "#dev" || (place == privateRoom && !c.opened.IsZero())
	return isOpen && strings.HasPrefix(command, "history ") && strings.HasSuffix(command, " "+place[1:])
}

// checkOutcome checks that an entered text was neither lost nor needlessly refused. It is called after all responses
// have arrived. informed is true if the writer got a notice.
func (c *audienceChecker) checkOutcome(x *markedText, informed bool) {
	if len(x.marks[0].intended.places) > 0 {
		c.entered++
	}
	name := x.marks[0].intended.name
	due := x.mustPost && x.writer.isUndisturbedSince(x.begun) && (name == "" || c.isNickStable(name))
	if due {
		c.undisturbed++
	}
	missing := slices.IndexFunc(x.marks, func(m *textMark) bool { return m.posted == nil })
	switch {
	case missing < 0:
		c.delivered++
	case !informed:
		c.reportViolation(x, "lost text", "%s is not said, and there is no notice", x.marks[missing].word)
	case due:
		c.reportViolation(x, "hindered text", "%s is not said, although nothing has disturbed it", x.marks[missing].word)
	}
}

// minUndisturbed is how many texts of a valid run must meet no fault.
const minUndisturbed = 3

// checkCoverage fails the test if too few texts were delivered or undisturbed for the run to be meaningful. It judges
// only the fixed seeds, because another seed can have too few by chance.
func (c *audienceChecker) checkCoverage() {
	c.t.Logf("seed %d: %d texts entered, %d delivered, %d undisturbed", c.seed, c.entered, c.delivered, c.undisturbed)
	if c.seed <= numFixedSeeds && (c.delivered < max(12, c.entered/3) || c.undisturbed < minUndisturbed) {
		c.t.Errorf("seed %d: invalid run, because too few texts were delivered or undisturbed", c.seed)
	}
}
