package typists

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/test/support/long"
)

const (
	recapLength        = 20  // the least number of messages that a first entry prints, if the room has them
	recapContext       = 3   // the read messages that a recap prints before the unread ones
	searchedMessages   = 200 // how many messages before the recap are searched for mentions
	rememberedMentions = 50  // how many printed mentions a terminal remembers
	entrySeeds         = 10  // enough seeds for every case in entryCases to occur
)

// TestFirstEntryListsEarlierMentions simulates a new user who logs in, joins rooms and enters them, on terminals and
// with scripts. The rooms already have messages. Leases end in the middle of steps, nodes die, the user is kicked, and
// rooms are closed and created again. The test checks the output of every client after every step:
//
//   - A first entry lists the mentions and calls among the 200 messages before its recap, and none that is over 220
//     messages before the join. A first login also lists those of the default rooms that it joins. A list holds 200
//     mentions, and counts the others.
//   - A first entry prints the line about earlier messages exactly if the room has messages before the recap. A room
//     without earlier mentions counts as entered once the user has seen one of its mentions from another room.
//   - A mention from before the join is listed only once. checkNotRepeated has the exceptions.
//   - No client prints a message of a room that the user is not in, a deleted message, or a message of an ignored
//     user. A muted room lists nothing.
//   - A script gets neither the list nor the line.
//
// TestReadMeansSeen covers the mentions from after the join, which are listed until they are read.
func TestFirstEntryListsEarlierMentions(t *testing.T) {
	seeds, cases := 0, map[coverageCase]int{}
	forEachSeed(t, long.Size(1, entrySeeds, 200), func(t *testing.T, seed uint64) {
		seeds++
		synctest.Test(t, func(t *testing.T) { newEntrySim(newSimulation(t, seed), cases).runScenario() })
	})
	for _, c := range entryCases() {
		t.Logf("%d times, %s", cases[c], c)
		if seeds >= entrySeeds && cases[c] == 0 {
			t.Errorf("invalid run, because it never happened that %s", c)
		}
	}
}

const (
	listedAtLogin     coverageCase = "a login listed a mention of the room in which it started"
	listedFromDefault coverageCase = "a first login listed a mention of a default room"
	listedCall        coverageCase = "a call was listed"
	listedAtBound     coverageCase = "the oldest message within the bound was listed"
	skippedAtBound    coverageCase = "the newest mention beyond the bound was not listed"
	listedFromArchive coverageCase = "a mention was listed from the archive"
	listedAfterJoin   coverageCase = "a mention was listed after ssh HOST join"
	listedAfterGlance coverageCase = "a mention was listed after a newer one was seen from another room"
	listedAtLapse     coverageCase = "a mention was listed in a step in which the leases ended"
	notListedAgain    coverageCase = "a first entry omitted a mention that its terminal had listed"
	enteredAgain      coverageCase = "another terminal entered a room whose mentions were listed"
	failedOver        coverageCase = "moniker chat lost its node after it had listed a mention"
	skippedDeleted    coverageCase = "a deleted mention was not listed"
	skippedIgnored    coverageCase = "a mention by an ignored user was not listed"
	skippedMuted      coverageCase = "a mention in a muted room was not listed"
	skippedForScript  coverageCase = "a script was the first to enter a room with an earlier mention"
	refusedEntry      coverageCase = "the user was refused entry to a private room with a mention"
	kickedInEntry     coverageCase = "the user was kicked while an entry read the archive"
	enteredReopened   coverageCase = "the user entered a room that was closed and created again"
)

// boundarySizes are the numbers of messages at which the output of a first entry changes.
var boundarySizes = []int{0, 19, 20, 21, 219, 220, 221}

func enteredWithSize(n int) coverageCase {
	return coverageCase(fmt.Sprintf("a first entry found %d messages", n))
}

func entryCases() []coverageCase {
	all := []coverageCase{
		listedAtLogin, listedFromDefault, listedCall, listedAtBound, skippedAtBound, listedFromArchive, listedAfterJoin,
		listedAfterGlance, listedAtLapse, notListedAgain, enteredAgain, failedOver, skippedDeleted, skippedIgnored,
		skippedMuted, skippedForScript, refusedEntry, kickedInEntry, enteredReopened,
	}
	for _, n := range boundarySizes {
		all = append(all, enteredWithSize(n))
	}
	return all
}

// entryChecker checks the invariants of TestFirstEntryListsEarlierMentions.
type entryChecker struct {
	d           *simulation
	user        *actor
	rooms       map[string]*entryRoom
	messages    map[string]*roomMessage // keyed by their unique word
	ignored     *actor                  // nil until the user ignores another user
	logins      []printing              // the logins at terminals
	archiveOnly bool                    // only the archive has the messages before the last recapLength
	cases       map[coverageCase]int
	step        entryStep
}

// entryStep describes the step whose output is being checked.
type entryStep struct {
	login      *entryClient // the client that logged in
	firstLogin bool         // that login is the user's first of any kind
	typist     *entryClient // the client that pressed keys
	lapsed     bool
	missed     int  // how many mentions the output should have listed, and did not
	kicked     bool // the user was kicked while an entry read the archive
}

func (c *entryChecker) record(format string, args ...any) {
	c.d.appendTrace([]*actor{c.user}, format, args...)
}

// reportViolation reports the first violation of a run, with all steps and the end of the client's screen.
func (c *entryChecker) reportViolation(v *entryClient, format string, args ...any) {
	d := c.d
	if d.t.Failed() {
		return
	}
	d.t.Errorf("seed %d: %s %s\nThe steps:\n%s\nThe screen:\n%s\nAgain: go test ./test/front/typists -run FirstEntry -seeds 1 -from %d",
		d.seed, v.label, fmt.Sprintf(format, args...), strings.Join(c.user.trace, "\n"), v.screen, d.seed)
}

func (c *entryChecker) countIf(happened bool, what coverageCase) {
	if happened {
		c.cases[what]++
	}
}

func (m *roomMessage) String() string {
	return fmt.Sprintf("%s (%d of %d in %s)", m.word, m.index+1, len(m.room.messages), m.room.name)
}

func (c *entryChecker) isHidden(m *roomMessage) bool { return m.deleted || m.author == c.ignored }

func (c *entryChecker) filterVisible(messages []*roomMessage) []*roomMessage {
	return slices.DeleteFunc(slices.Clone(messages), c.isHidden)
}

func lastMessages(messages []*roomMessage, n int) []*roomMessage {
	return messages[max(0, len(messages)-n):]
}

// checkStep checks what a client printed in the current step, and then adds that output to the model.
func (c *entryChecker) checkStep(v *entryClient, out stepOutput) {
	if len(out.printed)+len(out.entered) > 0 {
		c.record("  %s enters %v, prints %d messages and lists %d", v.label, out.entered, len(out.printed), len(out.listed))
	}
	for _, m := range out.printed {
		c.checkReadable(v, m)
	}
	for _, name := range slices.Sorted(maps.Keys(c.rooms)) {
		if v.isScript {
			c.checkScript(v, c.rooms[name], out)
		} else {
			c.checkRoom(v, c.rooms[name], out)
		}
	}
	c.recordStep(v, out)
}

func (c *entryChecker) checkReadable(v *entryClient, m *roomMessage) {
	r := m.room
	switch {
	case c.isHidden(m):
		c.reportViolation(v, "prints %s, which is deleted or by an ignored user", m)
	case r.isClosed || r.membership == nil:
		c.reportViolation(v, "prints %s, although the user is not in that room", m)
	}
}

func (c *entryChecker) checkScript(v *entryClient, r *entryRoom, out stepOutput) {
	if out.earlier[r.name] > 0 {
		c.reportViolation(v, "prints the line about earlier messages of %s", r.name)
	}
	for _, m := range out.printed {
		isListed := slices.Contains(out.listed, m) || !slices.Contains(out.recaps[r.name], m)
		if m.room == r && m.predatesJoin() && isListed {
			c.reportViolation(v, "lists %s, which is from before the join", m)
		}
	}
	if s := r.membership; s != nil && slices.Contains(out.entered, r.name) && len(s.entries) == 0 && !s.readByScript {
		c.countIf(slices.ContainsFunc(r.messages[:max(0, s.since-recapLength)], isForUser), skippedForScript)
	}
}

func isForUser(m *roomMessage) bool { return m.forUser }

// checkRoom checks the part of a terminal's output that concerns one room.
func (c *entryChecker) checkRoom(v *entryClient, r *entryRoom, out stepOutput) {
	s := r.membership
	if s == nil {
		return
	}
	entered := slices.Contains(out.entered, r.name)
	mayBeFirst := entered && !s.hasReportedEntry()
	var searchable []*roomMessage // the messages that the output may list
	switch {
	case mayBeFirst:
		before := messagesBefore(r, out.recaps[r.name])
		searchable = c.messagesWithinBound(r)
		if len(s.entries) == 0 && !s.readByScript && !v.visited[r] {
			c.checkFirstEntry(v, r, before, out)
		}
	case r.isDefault && c.step.login == v && !slices.ContainsFunc(c.logins, printing.isReported):
		searchable = lastMessages(c.filterVisible(r.messages), recapLength+searchedMessages)
		if c.step.firstLogin {
			c.cases[listedFromDefault] += c.checkListed(v, lastMessages(r.messages, recapLength+searchedMessages), out)
		}
	case entered:
		c.countIf(!v.visited[r] && slices.ContainsFunc(r.messages, func(m *roomMessage) bool { return len(m.listings) > 0 }), enteredAgain)
	}
	if out.earlier[r.name] > 0 && !mayBeFirst {
		c.reportViolation(v, "prints the line about earlier messages of %s without a first entry", r.name)
	}
	for i, m := range out.listed {
		switch {
		case m.room != r:
		case !m.forUser || s.muted:
			c.reportViolation(v, "lists %s, which is not for the user or is in a muted room", m)
		case slices.Contains(out.doubled, m), m.predatesJoin() && slices.Contains(out.listed[:i], m):
			c.reportViolation(v, "lists %s twice in one step", m)
		case m.predatesJoin():
			c.checkNotRepeated(v, m, mayBeFirst)
			if !slices.Contains(searchable, m) {
				c.reportViolation(v, "lists %s beyond the bound or without a first entry", m)
			}
		}
	}
}

// messagesWithinBound returns the messages from before the user's join that a first entry may list.
func (c *entryChecker) messagesWithinBound(r *entryRoom) []*roomMessage {
	return lastMessages(c.filterVisible(r.messages[:r.membership.since]), recapLength+searchedMessages)
}

// messagesBefore returns the messages of a room that precede its recap.
func messagesBefore(r *entryRoom, recap []*roomMessage) []*roomMessage {
	if len(recap) == 0 {
		return r.messages
	}
	return r.messages[:min(recap[0].index, len(r.messages))]
}

// checkFirstEntry checks the recap, the list and the last line of an entry that is certainly the first. Hidden messages
// may or may not count as earlier messages and towards the bounds, because a deleted message leaves a placeholder.
func (c *entryChecker) checkFirstEntry(v *entryClient, r *entryRoom, before []*roomMessage, out stepOutput) {
	s := r.membership
	unread := len(r.messages) - s.since - c.countReadFromAfar(r)
	for _, m := range c.filterVisible(lastMessages(r.messages, min(max(recapLength, unread+recapContext), maxPrinted))) {
		if !slices.Contains(out.recaps[r.name], m) {
			c.reportViolation(v, "omits %s from the recap of a first entry", m)
		}
	}
	earlier := len(c.filterVisible(before))
	lines := out.earlier[r.name]
	if len(r.messages)-s.since > maxPrinted { // the line about skipped messages takes the place of the other line
		lines += out.skipped[r.name]
	}
	glanced := slices.ContainsFunc(r.messages, wasPrintedToMember) // a first login also lists mentions from before the join
	hasEarlierMention := slices.ContainsFunc(lastMessages(c.filterVisible(before), searchedMessages), func(m *roomMessage) bool {
		return m.forUser && m.predatesJoin()
	})
	isLineDue := earlier > 0 && (!glanced || hasEarlierMention && !s.muted)
	if (isLineDue && lines == 0) || lines > min(len(before), 1) {
		c.reportViolation(v, "prints %d lines about earlier messages of %s, which has %d", lines, r.name, earlier)
	}
	searched := lastMessages(before, searchedMessages)
	listed := c.checkListed(v, searched, out) > 0

	c.countIf(earlier == len(before), enteredWithSize(len(r.messages)))
	c.countIf(r.isReopened, enteredReopened)
	c.countIf(listed && c.step.login == v, listedAtLogin)
	c.countIf(listed && s.byCommand, listedAfterJoin)
	c.countIf(listed && glanced, listedAfterGlance)
	c.countIf(len(searched) == searchedMessages && slices.Contains(out.listed, searched[0]), listedAtBound)
	if beyond := s.since - recapLength - searchedMessages - 1; beyond >= 0 && len(c.filterVisible(r.messages)) == len(r.messages) {
		c.countIf(listed && r.messages[beyond].forUser, skippedAtBound)
	}
}

// wasPrintedToMember reports whether a client has printed the message during the user's current membership.
func wasPrintedToMember(m *roomMessage) bool {
	return slices.ContainsFunc(m.printed, func(p printing) bool { return p.membership == m.room.membership })
}

// countReadFromAfar returns how many messages after the join the user may have read before entering the room. A mention
// that is printed in another room becomes read only if the messages before it are read too.
func (c *entryChecker) countReadFromAfar(r *entryRoom) (read int) {
	for i, m := range r.messages[r.membership.since:] {
		switch {
		case wasPrintedToMember(m):
			read = i + 1
		case !c.isHidden(m):
			return read
		}
	}
	return read
}

// checkListed checks that the output lists the mentions among the searched messages, unless the user has already been
// shown them. It returns the number of listed mentions. A full list may omit as many as its closing marker reports.
func (c *entryChecker) checkListed(v *entryClient, searched []*roomMessage, out stepOutput) (listed int) {
	for _, m := range searched {
		s := m.room.membership
		switch {
		case !m.forUser:
		case m.deleted:
			c.cases[skippedDeleted]++
		case m.author == c.ignored:
			c.cases[skippedIgnored]++
		case s.muted:
			c.cases[skippedMuted]++
		case slices.Contains(out.listed, m):
			listed++
			c.countIf(m.isCall, listedCall)
			c.countIf(c.step.lapsed, listedAtLapse)
			c.countIf(c.archiveOnly && m.index < len(m.room.messages)-recapLength, listedFromArchive)
		case slices.ContainsFunc(m.listings, func(p printing) bool { return p.client == v }):
			c.cases[notListedAgain]++
		case !slices.ContainsFunc(m.printed, func(p printing) bool { return p.client == v || p.membership == s }):
			c.step.missed++
			if len(out.listed) < maxPrinted || c.step.missed > out.omitted {
				c.reportViolation(v, "does not list %s", m)
			}
		}
	}
	return listed
}

// checkNotRepeated checks that no earlier listing of a mention forbids the current one.
func (c *entryChecker) checkNotRepeated(v *entryClient, m *roomMessage, mayBeFirstEntry bool) {
	for _, p := range m.listings {
		var allowed bool
		if p.client == v {
			allowed = mayBeFirstEntry && v.mayHaveForgotten(m) && (p.fromAfar || p.membership != m.room.membership)
		} else {
			allowed = !p.isReported() || p.membership != m.room.membership || p.fromAfar && mayBeFirstEntry
		}
		if !allowed {
			c.reportViolation(v, "lists %s, which %s listed %v ago", m, p.client.label, time.Since(p.at))
		}
	}
}

// recordKey adds a key to the model. It confirms what the client has printed in its current room.
func (c *entryChecker) recordKey(v *entryClient) {
	c.step.typist = v
	r := c.rooms[v.screen.prompt().place]
	if r == nil || r.membership == nil {
		return
	}
	confirmByKey(v, r.membership.entries)
	for _, m := range r.messages {
		confirmByKey(v, m.listings)
	}
}

func (c *entryChecker) recordStep(v *entryClient, out stepOutput) {
	now := time.Now()
	awaitsKey := c.step.kicked || (v != c.step.login && v != c.step.typist)
	for _, m := range out.printed {
		m.printed = append(m.printed, printing{client: v, at: now, membership: m.room.membership})
		if m.forUser {
			v.mentions = append(v.mentions, m)
		}
		if v.isScript && m.room.membership != nil { // a script also reads a room by printing one of its mentions
			m.room.membership.readByScript = true
		}
	}
	for _, m := range out.listed {
		m.listings = append(m.listings, printing{v, now, m.room.membership, !slices.Contains(out.entered, m.room.name), awaitsKey})
	}
	for _, name := range out.entered {
		r := c.rooms[name]
		v.visited[r] = true
		switch s := r.membership; {
		case s == nil:
		case v.isScript:
			s.readByScript = true
		default:
			s.entries = append(s.entries, printing{client: v, at: now, awaitsKey: awaitsKey})
		}
	}
	if c.step.login == v && !v.isScript {
		c.logins = append(c.logins, printing{client: v, at: now})
	}
}
