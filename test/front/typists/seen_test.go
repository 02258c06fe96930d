package typists

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/test/support/long"
)

const (
	maxPrinted  = 200             // max unread lines that are printed in response to one keystroke, per place and for the list of mentions
	maxReplayed = 100             // max unread lines per place replayed to an IRC client
	reportTime  = 5 * time.Second // time allowed for a client's confirmation and the next lease renewal
	readSeeds   = 4               // enough seeds for every coverageCase to occur
)

// TestReadMeansSeen simulates one user who connects and disconnects on up to three devices while other users post. A
// message counts as seen if it was on screen when the user pressed a key, or was printed in response to a keystroke.
// Leases end between the steps of logins, reconnects, switches and keys.
// The test compares the emulated screens with the cluster's read positions:
//
//   - A mention or a direct message is unread until it is seen.
//   - A message that is not addressed to the user is unread until a key is pressed on a device that has printed it,
//     or until a pipe has printed it. A key may also skip messages beyond the limit on printed lines, and messages
//     that the feed has lost.
//   - A seen message is marked read, unless advancing the read position would also mark an earlier message that must
//     stay unread.
//   - After a keystroke, the terminal lists again the unseen messages that have scrolled off the screen. A login and
//     /mentions list the unread messages addressed to the user, up to the limit on printed lines.
func TestReadMeansSeen(t *testing.T) {
	seeds, cases := 0, map[coverageCase]int{}
	forEachSeed(t, long.Size(1, readSeeds, 48), func(t *testing.T, seed uint64) {
		seeds++
		synctest.Test(t, func(t *testing.T) { newReadPositionSim(newSimulation(t, seed), cases).runScenario() })
	})
	for _, c := range []coverageCase{seenAtKey, seenInAnswer, seenAgain, seenOnIRC, leftUnread, becameRead, awaitedKey, metLapse} {
		t.Logf("%d messages %s", cases[c], c)
		if seeds >= readSeeds && cases[c] == 0 {
			t.Errorf("invalid run, because no messages %s", c)
		}
	}
}

// With this seed, the user lists almost 500 mentions, and then enters their room, whose recap cannot hold them all.
func TestListedMentionsBecomeReadDespiteFullRecap(t *testing.T) {
	long.Only(t, "it simulates a large backlog")
	synctest.Test(t, func(t *testing.T) { newReadPositionSim(newSimulation(t, 385), map[coverageCase]int{}).runScenario() })
}

// With this seed, a terminal lists mentions behind an unread message. Another device reads that message, and a gap in
// the feed then rebuilds the terminal's unread counts.
func TestListedMentionsBecomeReadDespiteFeedGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newReadPositionSim(newSimulation(t, 1799129352), map[coverageCase]int{}).runScenario()
	})
}

func TestMessagesThatScrollOffDumbTerminalAreListedAgain(t *testing.T) {
	for name, prepare := range map[string]func(*simTerminal){ // either makes each message take at least two rows
		"narrowed": func(p *simTerminal) {
			p.screen.resize(40, scrollHeight)
			p.resized <- struct{}{}
		},
		"with a draft": func(p *simTerminal) { p.keys <- []byte("draft") },
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newSimulation(t, 1)
			p := newSimTerminal(d, d.addActor("alice", plainSSH), dumbTerminal, scrollWidth, scrollHeight)
			p.start()
			d.spawn(func() {
				d.pause(1000, 1000)
				prepare(p)
				d.pause(1000, 1000)
				d.commit(d.roomOperator, fsm.Post{To: p.name, Text: "oldest"})
				for range scrollHeight / 2 {
					d.pause(500, 500)
					d.commit(d.roomOperator, fsm.Post{To: p.name, Text: strings.Repeat("word ", 10)})
				}
				d.pause(1000, 1000)
				p.keys <- []byte("x")
				d.pause(1000, 1000)
				if n := strings.Count(p.screen.takeNewOutput(), "oldest"); n != 2 {
					t.Errorf("%s: the oldest message is printed %d times, want 2:\n%s", name, n, p.screen)
				}
			})
			d.run()
		})
	}
}

// coverageCase is a situation that the test must cover. A run is valid only if each case occurs for at least one
// message. Except for awaitedKey, that message must be addressed to the user.
type coverageCase string

const (
	seenAtKey    coverageCase = "were on a screen at a key"
	seenInAnswer coverageCase = "were printed in answer to a key"
	seenAgain    coverageCase = "were listed again after they had scrolled away"
	seenOnIRC    coverageCase = "were seen on IRC"
	leftUnread   coverageCase = "stayed unread on an idle screen"
	becameRead   coverageCase = "had to become read, and did"
	metLapse     coverageCase = "were unread when a lease ended in the middle of a step"
	awaitedKey   coverageCase = "were not for the user, and stayed unread on an idle screen"
)

var wordPattern = regexp.MustCompile(`w\d{4}z`)

// sentMessage is a message from another user, identified by a unique word.
type sentMessage struct {
	word    string
	place   string
	id      id.Event
	forUser bool
	posted  time.Time
	lost    bool      // the feed lost the message's event
	printed time.Time // when the message was first printed on any device; zero if it has not been printed
	seen    bool      // the user has seen the message on at least one device
}

// deviceView records the lines that one device has shown since its login.
type deviceView struct {
	label      string
	screenText func() string
	printed    map[*sentMessage]bool // the printed lines, except the output of /history and /search, which need not mark anything as read
	seen       map[*sentMessage]bool
	due        map[*sentMessage]time.Time // the time by which each line must be marked read; cleared if the device cannot confirm its output

	confirmsLate bool // the IRC bridge asks for a receipt at once only for messages that are addressed to the user
}

func newDeviceView(label string, shows func() string) *deviceView {
	return &deviceView{label, shows, map[*sentMessage]bool{}, map[*sentMessage]bool{}, map[*sentMessage]time.Time{}, false}
}

// readPositionChecker checks the invariants of TestReadMeansSeen.
type readPositionChecker struct {
	d        *simulation
	user     *actor
	lines    map[string]*sentMessage   // all messages, keyed by their unique word
	unread   map[string][]*sentMessage // the unread messages of each place, oldest first
	views    []*deviceView
	limit    int // a line may be skipped if at least this many lines follow it
	cases    map[coverageCase]int
	attended time.Time // when the user was last at any device
	broken   []string  // the format strings of the violations already reported
}

func (c *readPositionChecker) record(format string, args ...any) {
	c.d.appendTrace([]*actor{c.user}, format, args...)
}

// reportViolation reports the first violation of each invariant. The first report of a run also logs all steps, and
// the screens that printed the line.
func (c *readPositionChecker) reportViolation(l *sentMessage, format string, args ...any) {
	d := c.d
	if slices.Contains(c.broken, format) {
		return
	}
	c.broken = append(c.broken, format)
	d.t.Errorf("seed %d: %s in %s %s", d.seed, l.word, d.formatPlaces(l.place), fmt.Sprintf(format, args...))
	if len(c.broken) > 1 {
		return
	}
	c.record("the law is broken")
	details := strings.Join(c.user.trace, "\n")
	for _, s := range c.views {
		if s.printed[l] {
			details += "\nThe screen of " + s.label + ":\n" + s.screenText()
		}
	}
	d.t.Logf("The steps:\n%s\nAgain: go test ./test/front/typists -run ReadMeansSeen -seeds 1 -from %d", details, d.seed)
}

func (c *readPositionChecker) findMessagesInText(text string) (all []*sentMessage) {
	for _, word := range wordPattern.FindAllString(text, -1) {
		all = append(all, c.lines[word])
	}
	return all
}

// unreadForUser returns the unread mentions and direct messages.
func (c *readPositionChecker) unreadForUser() (all []*sentMessage) {
	for _, place := range slices.Sorted(maps.Keys(c.unread)) {
		all = append(all, filterAddressedToUser(c.unread[place])...)
	}
	return all
}

func filterAddressedToUser(lines []*sentMessage) []*sentMessage {
	return slices.DeleteFunc(slices.Clone(lines), func(l *sentMessage) bool { return !l.forUser })
}

// recordOutput records the output of a device, and returns its lines.
func (c *readPositionChecker) recordOutput(s *deviceView, output string, lookup bool) []*sentMessage {
	lines := c.findMessagesInText(output)
	for _, l := range lines {
		s.printed[l] = s.printed[l] || !lookup
		if l.printed.IsZero() {
			l.printed = time.Now()
		}
	}
	if len(lines) > 0 {
		c.record("  %s prints %s", s.label, summarizeMessages(lines))
	}
	return lines
}

// limitExpectedUnreadList stops requiring a terminal to list more than the oldest maxPrinted unseen messages. The
// terminal may leave the newer messages for /mentions to show.
func (c *readPositionChecker) limitExpectedUnreadList(s *deviceView) {
	waiting := c.unreadForUser()
	slices.SortFunc(waiting, func(a, b *sentMessage) int { return a.id.Compare(b.id) })
	for _, l := range waiting[min(len(waiting), maxPrinted):] {
		s.printed[l] = s.printed[l] && s.seen[l]
	}
}

// summarizeMessages lists the words of the given lines, with a ">" after each one that is addressed to the user.
func summarizeMessages(lines []*sentMessage) string {
	if len(lines) > 8 {
		return fmt.Sprintf("%s ... %s (%d, and %d for the user)", summarizeMessages(lines[:3]),
			summarizeMessages(lines[len(lines)-3:]), len(lines), len(filterAddressedToUser(lines)))
	}
	words := make([]string, len(lines))
	for i, l := range lines {
		words[i] = l.word
		if l.forUser {
			words[i] += ">"
		}
	}
	return strings.Join(words, " ")
}

// recordSeen records that the user has seen some lines.
func (c *readPositionChecker) recordSeen(s *deviceView, lines []*sentMessage, how coverageCase) {
	c.attended = time.Now()
	for _, l := range lines {
		switch waited := time.Since(l.printed) > reportTime; {
		case l.seen:
		case l.forUser:
			c.cases[how]++
			if waited {
				c.cases[leftUnread]++
			}
		case waited:
			c.cases[awaitedKey]++
		}
		l.seen, s.seen[l] = true, true
	}
}

// recordOrdinarySeen records that the user has seen the lines of a device that are not addressed to them, even those
// that have scrolled away.
func (c *readPositionChecker) recordOrdinarySeen(s *deviceView) {
	c.recordSeen(s, slices.DeleteFunc(slices.Collect(maps.Keys(s.printed)), func(l *sentMessage) bool { return l.forUser }), seenAtKey)
}

// expectRead records which messages of a place must be marked read after a keystroke. Unless the place is currently
// open, the read position is not expected to move past a line that was never printed.
func (c *readPositionChecker) expectRead(s *deviceView, place string, open bool) {
	for _, l := range c.unread[place] {
		switch {
		case !l.forUser && (open != s.printed[l] || s.confirmsLate):
		case !s.printed[l] || !s.seen[l]:
			return
		case s.due[l].IsZero():
			s.due[l] = time.Now().Add(reportTime)
		}
	}
}

// checkUnreadMessagesListed checks that the response to a keystroke lists the expected unread messages, up to the
// limit.
func (c *readPositionChecker) checkUnreadMessagesListed(s *deviceView, expected, answer []*sentMessage) {
	if len(filterAddressedToUser(answer)) >= maxPrinted {
		return
	}
	for _, l := range expected {
		if !l.seen {
			c.reportViolation(l, "is unread and out of sight, and %s does not list it", s.label)
		}
	}
}

// checkReadPositions checks that the cluster has marked no line as read too early or too late.
func (c *readPositionChecker) checkReadPositions() {
	for _, place := range slices.Sorted(maps.Keys(c.unread)) {
		var at id.Event
		c.d.cluster.N1.View(func(st *fsm.State) { at = st.Rooms().ReadAt(room.Participant{Place: place, Who: c.user.who}) })
		lines, n := c.unread[place], 0
		for ; n < len(lines) && !lines[n].id.After(at); n++ {
			c.checkMarkedRead(lines[n], len(lines)-n-1)
		}
		if n > 0 {
			c.record("  %s is read up to %s", c.d.formatPlaces(place), lines[n-1].word)
		}
		c.unread[place] = lines[n:]
		for _, s := range c.views {
			for _, l := range lines[n:] {
				if due, ok := s.due[l]; ok && time.Now().After(due) {
					c.reportViolation(l, "stays unread, although it was seen on %s", s.label)
				}
			}
		}
	}
}

// checkMarkedRead checks that it was correct to mark a line as read. later is the number of lines that follow it in
// its place.
func (c *readPositionChecker) checkMarkedRead(l *sentMessage, later int) {
	switch {
	case l.forUser && l.printed.IsZero():
		c.reportViolation(l, "is for the user and read, although no device has printed it")
	case l.forUser && !l.seen:
		c.reportViolation(l, "is for the user and read, although no key was pressed while a screen showed it")
	case l.printed.IsZero() && !l.lost && later < c.limit:
		c.reportViolation(l, "is skipped, although only %d lines follow it", later)
	case !l.seen && (l.posted.After(c.attended) || !l.lost && later < c.limit):
		c.reportViolation(l, "is read, although it arrived at an unattended terminal")
	case l.forUser && slices.ContainsFunc(c.views, func(s *deviceView) bool { return !s.due[l].IsZero() }):
		c.cases[becameRead]++
	}
}
