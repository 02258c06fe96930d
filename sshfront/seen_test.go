package sshfront_test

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
	"moniker/test/long"
)

const (
	maxPrinted  = 200             // unread lines of a place, or messages for the user, that one key prints
	maxReplayed = 100             // unread lines of a place that an IRC client gets
	reportTime  = 5 * time.Second // for a client's confirmation and the next renewal
	usualSeeds  = 12
)

// TestReadMeansSeen lets one user come and go at up to three devices, while other users write. A message is seen
// if it was on a screen at which the user pressed a key, or was printed in answer to a key. The test compares
// the emulated screens with the cluster's read positions:
//
//   - A mention or a private message is unread until it is seen.
//   - Any other line is unread until it is printed, unless it is beyond the limit or the feed has lost it.
//   - A seen message becomes read, unless the position of its place would break one of these laws.
//   - A key lists what has scrolled away, and a login and /mentions list all unread messages for the user, up to the limit.
func TestReadMeansSeen(t *testing.T) {
	seeds, cases := 0, map[readCase]int{}
	forSeeds(t, long.Size(1, usualSeeds, 150), func(t *testing.T, seed uint64) {
		seeds++
		synctest.Test(t, func(t *testing.T) { newReadingDay(newWorkday(t, seed), cases).play() })
	})
	for _, c := range []readCase{seenAtKey, seenInAnswer, seenAgain, seenOnIRC, leftUnread, becameRead} {
		t.Logf("%d messages %s", cases[c], c)
		if seeds >= usualSeeds && cases[c] == 0 {
			t.Errorf("invalid run, because no messages %s", c)
		}
	}
}

// readCase is something that must happen to messages for the user in a valid run.
type readCase string

const (
	seenAtKey    readCase = "were on a screen at a key"
	seenInAnswer readCase = "were printed in answer to a key"
	seenAgain    readCase = "were listed again after they had scrolled away"
	seenOnIRC    readCase = "were seen on IRC"
	leftUnread   readCase = "stayed unread on an idle screen"
	becameRead   readCase = "had to become read, and did"
)

var wordPattern = regexp.MustCompile(`w\d{4}z`)

// sentLine is a message of another user, which has a word of its own.
type sentLine struct {
	word    string
	place   string
	id      id.Event
	forUser bool
	lost    bool      // by the feed
	printed time.Time // first, on any device; zero if it was not
	seen    bool      // on any device
}

// sight records the lines that one device has shown since its login.
type sight struct {
	label   string
	shows   func() string
	printed map[*sentLine]bool // without the answers of /history and /search, which need not read anything
	seen    map[*sentLine]bool
	due     map[*sentLine]time.Time // when it must be read; cleared if the device cannot confirm it
}

func newSight(label string, shows func() string) *sight {
	return &sight{label, shows, map[*sentLine]bool{}, map[*sentLine]bool{}, map[*sentLine]time.Time{}}
}

// readJudge checks the laws of TestReadMeansSeen.
type readJudge struct {
	d      *workday
	user   *actor
	lines  map[string]*sentLine   // by word
	unread map[string][]*sentLine // by place, oldest first
	sights []*sight
	limit  int // a line may be skipped if so many follow it
	cases  map[readCase]int
	broken []string // the formats of the reported violations
}

func (j *readJudge) record(format string, args ...any) { j.d.record([]*actor{j.user}, format, args...) }

// violation reports the first violation of each law. The first of a run has all steps, and the screens that have
// printed the line.
func (j *readJudge) violation(l *sentLine, format string, args ...any) {
	d := j.d
	if slices.Contains(j.broken, format) {
		return
	}
	j.broken = append(j.broken, format)
	d.t.Errorf("seed %d: %s in %s %s", d.seed, l.word, d.readable(l.place), fmt.Sprintf(format, args...))
	if len(j.broken) > 1 {
		return
	}
	j.record("the law is broken")
	details := strings.Join(j.user.trace, "\n")
	for _, s := range j.sights {
		if s.printed[l] {
			details += "\nThe screen of " + s.label + ":\n" + s.shows()
		}
	}
	d.t.Logf("The steps:\n%s\nAgain: go test ./sshfront -run ReadMeansSeen -seeds 1 -from %d", details, d.seed)
}

func (j *readJudge) linesIn(text string) (all []*sentLine) {
	for _, word := range wordPattern.FindAllString(text, -1) {
		all = append(all, j.lines[word])
	}
	return all
}

// waiting returns the unread messages for the user.
func (j *readJudge) waiting() (all []*sentLine) {
	for _, place := range slices.Sorted(maps.Keys(j.unread)) {
		all = append(all, onlyForUser(j.unread[place])...)
	}
	return all
}

func onlyForUser(lines []*sentLine) []*sentLine {
	return slices.DeleteFunc(slices.Clone(lines), func(l *sentLine) bool { return !l.forUser })
}

// print records the output of a device, and returns its lines.
func (j *readJudge) print(s *sight, output string, lookup bool) []*sentLine {
	lines := j.linesIn(output)
	for _, l := range lines {
		s.printed[l] = s.printed[l] || !lookup
		if l.printed.IsZero() {
			l.printed = time.Now()
		}
	}
	if len(lines) > 0 {
		j.record("  %s prints %s", s.label, summaryOf(lines))
	}
	return lines
}

// applyLimit excuses a terminal from the unseen messages beyond the oldest maxPrinted, which may wait for /mentions.
func (j *readJudge) applyLimit(s *sight) {
	waiting := j.waiting()
	slices.SortFunc(waiting, func(a, b *sentLine) int { return a.id.Compare(b.id) })
	for _, l := range waiting[min(len(waiting), maxPrinted):] {
		s.printed[l] = s.printed[l] && s.seen[l]
	}
}

// summaryOf lists the words of some lines, with a > behind those for the user.
func summaryOf(lines []*sentLine) string {
	if len(lines) > 8 {
		return fmt.Sprintf("%s ... %s (%d, and %d for the user)", summaryOf(lines[:3]), summaryOf(lines[len(lines)-3:]), len(lines), len(onlyForUser(lines)))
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

// see records that the user has seen some lines.
func (j *readJudge) see(s *sight, lines []*sentLine, how readCase) {
	for _, l := range onlyForUser(lines) {
		if !l.seen {
			j.cases[how]++
			if time.Since(l.printed) > reportTime {
				j.cases[leftUnread]++
			}
		}
		l.seen, s.seen[l] = true, true
	}
}

// expect records which messages of a place must become read after a key. Lines that were not printed hold the
// position back, unless the place is open.
func (j *readJudge) expect(s *sight, place string, open bool) {
	for _, l := range j.unread[place] {
		switch {
		case !l.forUser && (open || s.printed[l]):
		case !s.printed[l] || !s.seen[l]:
			return
		case s.due[l].IsZero():
			s.due[l] = time.Now().Add(reportTime)
		}
	}
}

// judgeList checks that the answer to a key has the owed messages that are still unread, up to the limit.
func (j *readJudge) judgeList(s *sight, owed, answer []*sentLine) {
	if len(onlyForUser(answer)) >= maxPrinted {
		return
	}
	for _, l := range owed {
		if !l.seen {
			j.violation(l, "is unread and out of sight, and %s does not list it", s.label)
		}
	}
}

// judgePositions checks what the cluster has newly marked as read, and what it has not.
func (j *readJudge) judgePositions() {
	for _, place := range slices.Sorted(maps.Keys(j.unread)) {
		var at id.Event
		j.d.world.N1.View(func(st *fsm.State) { at = st.Rooms().ReadAt(room.Participant{Place: place, Who: j.user.who}) })
		lines, n := j.unread[place], 0
		for ; n < len(lines) && !lines[n].id.After(at); n++ {
			j.judgeRead(lines[n], len(lines)-n-1)
		}
		if n > 0 {
			j.record("  %s is read up to %s", j.d.readable(place), lines[n-1].word)
		}
		j.unread[place] = lines[n:]
		for _, s := range j.sights {
			for _, l := range lines[n:] {
				if due, ok := s.due[l]; ok && time.Now().After(due) {
					j.violation(l, "stays unread, although it was seen on %s", s.label)
				}
			}
		}
	}
}

// judgeRead checks a line that has become read, and has some later lines in its place.
func (j *readJudge) judgeRead(l *sentLine, later int) {
	switch {
	case l.forUser && l.printed.IsZero():
		j.violation(l, "is for the user and read, although no device has printed it")
	case l.forUser && !l.seen:
		j.violation(l, "is for the user and read, although no key was pressed while a screen showed it")
	case l.printed.IsZero() && !l.lost && later < j.limit:
		j.violation(l, "is skipped, although only %d lines follow it", later)
	case slices.ContainsFunc(j.sights, func(s *sight) bool { return !s.due[l].IsZero() }):
		j.cases[becameRead]++
	}
}
