package session

import (
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/timeline"
	"moniker/sshfront/line"
	"moniker/sshfront/record"
	"moniker/sshfront/resume"
)

const (
	maxTied    = 2*queue.MaxLines + queue.MaxDrafts
	minExcerpt = 8 // cells of the picked message in the status row
	maxExcerpt = 48
)

// picker knows which message the line in the prompt is about: the one that the user has picked, or else
// which ones they had been shown when they began the line.
//
// A line can leave the prompt and come back as mere text: from the queue, from another place or from the
// history. So the picker ties the pick to that text. The tie of a message ends when it is sent. That of a
// command stays, because the command would act on another message if the user repeated it from the history.
type picker struct {
	host     *host.Host
	client   *Client
	screen   *screen.Screen
	timeline *timeline.Timeline

	target  chat.Target     // of the draft
	place   string          // of the pick
	message history.Message // the picked one, when it was last looked at
	ofText  bool            // the pick has come with the text of the draft, and leaves with it
	lost    bool            // the picked message is gone; the pick stays, so that the next line for it is refused
	tied    []resume.Tie    // the oldest first
	origins origins

	sum      uint32 // of the draft, while there is a pick
	start    start  // of the draft, while there is a pick or a tie
	replaced uint32 // Editor.Replaced, when it was last looked at

	sent  id.Event    // the last message that this terminal has sent
	blind chat.Target // what a client had shown before it was away; zero: it has caught up
	sees  time.Time   // when it has; zero while that is not known
}

// start is how a text begins.
type start byte

const (
	startsText start = iota
	startsCommand
	startsEdit
)

func startOf(text string) start {
	switch {
	case strings.HasPrefix(text, strings.TrimSpace(chat.EditPrefix)):
		return startsEdit
	case strings.HasPrefix(text, "/"):
		return startsCommand
	}
	return startsText
}

func sumOf(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) }

// typesBlind reports whether the keys that come now were pressed before the terminal showed what it had missed.
func (p *picker) typesBlind() bool {
	return !p.blind.Shown.IsZero() && (p.sees.IsZero() || time.Now().Before(p.sees))
}

// seen returns what the user can have seen, as a target without a pick.
func (p *picker) seen() chat.Target {
	if p.typesBlind() {
		return p.blind
	}
	if p.screen.Plain() { // a program does not look at a screen
		return chat.Target{Shown: p.timeline.Past()}
	}
	return p.timeline.Sight()
}

// blindUntilInformed is called before a client is shown what it has missed. The keys that it sends first were
// typed without seeing that. A quick reader reacts within a glance, so only half of it counts as blind.
func (p *picker) blindUntilInformed() (informed func()) {
	p.blind, p.sees = p.seen(), time.Time{}
	return func() { p.sees = time.Now().Add(p.host.Limits.Glance / 2) }
}

// beforeKeys fixes the target if the next keys begin a line.
func (p *picker) beforeKeys() {
	if p.screen.Editor.Blank() || p.target.Shown.IsZero() {
		p.begin()
	}
}

func (p *picker) begin() { p.setSeen(p.seen()) }

// setSeen sets all of the target but its pick.
func (p *picker) setSeen(t chat.Target) {
	t.Pick, t.Whole = p.target.Pick, p.target.Whole
	p.target = t
}

// afterKeys follows what keys have done to the draft.
func (p *picker) afterKeys() { p.followDraft(p.screen.Editor.Draft, true) }

// followDraft begins a new line if the session has replaced the draft, and lets picks come and go with their
// texts. Steps through the history belong to the same line. An edit also comes back by undo and yank.
func (p *picker) followDraft(draft func() string, byKey bool) {
	n := p.screen.Editor.Replaced()
	if n == p.replaced && !p.target.Picked() && len(p.tied) == 0 {
		return
	}
	text := draft()
	replaced, now := n != p.replaced, startOf(text)
	p.replaced = n
	if replaced && !byKey {
		p.begin()
		p.origins.restore(p.timeline.Place, text, &p.target)
	}
	if p.ofText && (replaced || now < p.start) {
		p.park()
	}
	if replaced || (now == startsEdit && p.start != now && len(text) > len(chat.EditPrefix)) {
		if t, is := p.tieOf(p.timeline.Place, text); is && (t.Whole || !p.target.Picked()) {
			if !amends(text) {
				p.untie(text)
			}
			p.set(t.Pick, t.Whole, true)
			if m, there := p.find(t.Pick); there {
				p.message = m
				p.announce()
			}
		}
	}
	p.sum, p.start = sumOf(text), now
}

// amends reports whether a text is a command that acts on a pick and is no message.
func amends(text string) bool {
	l := chat.Parse(text)
	return l.Points() && !l.Plain()
}

func (p *picker) set(pick id.Event, whole, ofText bool) {
	p.target.Pick = pick
	p.target.Whole = whole
	p.ofText = ofText
	p.place = p.timeline.Place
	p.message = history.Message{}
	p.lost = false
}

func (p *picker) drop() { p.set(id.Event{}, false, false) }

// park ties the pick to the text that was in the prompt last, and drops it.
func (p *picker) park() {
	t := resume.Tie{Sum: p.sum, In: sumOf(p.place), Pick: p.target.Pick, Whole: p.target.Whole}
	if p.start == startsText || !slices.Contains(p.tied, t) {
		p.tie(t)
	}
	p.drop()
}

func (p *picker) tie(t resume.Tie) {
	if t.Sum != sumOf("") && !t.Pick.IsZero() {
		p.tied = append(slices.Clip(p.tied[max(0, len(p.tied)-maxTied+1):]), t)
	}
}

// tieOf returns the oldest pick that is tied to a text in a place. The tie of an edit holds in all places,
// so that the edit is refused in the others.
func (p *picker) tieOf(place, text string) (resume.Tie, bool) {
	if i := p.indexOf(place, text); i >= 0 {
		return p.tied[i], true
	}
	return resume.Tie{}, false
}

func (p *picker) indexOf(place, text string) int {
	sum, in := sumOf(text), sumOf(place)
	return slices.IndexFunc(p.tied, func(t resume.Tie) bool { return t.Sum == sum && (t.In == in || t.Whole) })
}

// untie makes a new list, because the state of moniker chat shares the old one.
func (p *picker) untie(text string) {
	if i := p.indexOf(p.timeline.Place, text); i >= 0 {
		p.tied = slices.Concat(p.tied[:i], p.tied[i+1:])
	}
}

// step picks the next older message if dir is -1, and the next newer one if it is 1. After the newest,
// nothing is picked. away reports that the keys were typed without a node, or have come with a new one.
func (p *picker) step(dir int, away bool) {
	p.afterKeys()
	if p.target.Whole { // the text in the prompt is of this message and no other
		return
	}
	seen := p.seen().Shown
	behind := fsm.Query(p.host.View, func(st *fsm.State) bool { return away && st.Applied() < seen.Index })
	if behind {
		p.set(id.Event{Index: math.MaxInt64}, false, false) // the last node has shown more, so the line is refused
		return
	}
	said, heard := p.readable()
	i, _ := slices.BinarySearchFunc(said, p.target.Pick, func(m history.Message, at id.Event) int { return m.ID.Compare(at) })
	switch {
	case !p.target.Picked():
		i = len(said)
	case dir > 0 && (i == len(said) || said[i].ID != p.target.Pick):
		i--
	}
	for i += dir; i >= 0 && i < len(said); i += dir {
		if m := said[i]; heard(m) && !m.ID.After(seen) {
			p.set(m.ID, false, false)
			p.message = m
			p.announce()
			return
		}
	}
	if dir > 0 {
		p.escape()
	}
}

// jump picks a message if it is in the place, unless the prompt has an edit. at may be zero.
func (p *picker) jump(at id.Event) {
	m, there := p.find(at)
	if !there || p.target.Whole {
		return
	}
	p.set(at, false, false)
	p.message = m
	p.announce()
}

// readable returns the history of the place, and whether the user is shown a message of it.
func (p *picker) readable() (said []history.Message, heard func(history.Message) bool) {
	p.host.View(func(st *fsm.State) {
		if place := p.timeline.Place; p.client.Reads(st, place) {
			said = st.History().Last(place, math.MaxInt)
		}
		own := st.Profiles().Of(p.client.Identity())
		heard = func(m history.Message) bool { return !m.Deleted() && !own.Ignoring(m.From) }
	})
	return said, heard
}

// escape drops the pick. The text of an edit goes into the history, because it would change another message.
func (p *picker) escape() {
	ed := p.screen.Editor
	p.afterKeys()
	if !p.target.Picked() {
		return
	}
	if p.target.Whole {
		p.park()
		ed.SetHistory(append(ed.History(), ed.Draft()))
		ed.SetDraft("")
	}
	p.drop()
	p.announce()
}

// interrupt follows Ctrl-C, which drops the pick with the line.
func (p *picker) interrupt() {
	if p.target.Whole {
		p.park()
	}
	p.drop()
	p.begin()
}

// announce shows the pick on a terminal that has no status row.
func (p *picker) announce() {
	switch {
	case !p.screen.Dumb():
	case p.target.Picked():
		p.screen.System(p.status(math.MaxInt), false)
	default:
		p.screen.Answer(p.screen.Text("No message is picked."))
	}
}

// leave is called before a key takes the draft out of the prompt to go to another place.
func (p *picker) leave() {
	p.afterKeys()
	p.origins.add(p.timeline.Place, p.screen.Editor.Typed(), p.target)
	if p.sum != sumOf("") {
		p.park()
	}
}

// follow looks at the picked message, and ends the pick if the user is elsewhere.
func (p *picker) follow() {
	s := p.screen
	if p.target.Picked() && p.place != p.timeline.Place {
		p.park()
		s.Answer(s.Text("The message is not picked any more, because it is in another place."))
	}
	p.followDraft(s.Editor.Draft, false)
	if !p.target.Picked() || p.lost {
		return
	}
	quiet := p.ofText && p.message.ID != p.target.Pick // the user may only be passing the text in the history
	var there bool
	p.message, there = p.find(p.target.Pick)
	if there {
		return
	}
	p.lost = true
	if !quiet {
		s.Answer(s.Text("The message that you picked is not here any more."))
	}
}

// find returns a message of the place, if the user may see it.
func (p *picker) find(at id.Event) (history.Message, bool) {
	said, heard := p.readable()
	i, kept := slices.BinarySearchFunc(said, at, func(m history.Message, at id.Event) int { return m.ID.Compare(at) })
	if !kept || !heard(said[i]) {
		return history.Message{}, false
	}
	return said[i], true
}

// status returns the item of the status row, in some cells if it can, or "".
func (p *picker) status(cells int) string {
	s, m := p.screen, &p.message
	switch {
	case p.lost:
		return s.Text("the picked message is gone (Esc)")
	case m.Deleted():
		return ""
	}
	at, command := s.Clock(m.Wall), chat.Parse(s.Editor.Draft())
	item := func(text string) string {
		switch {
		case p.target.Whole:
			return s.Text("editing %s: %s (Esc)", at, text)
		case command.Plain():
			return s.Text("replying to %s %s: %s (Esc)", m.Nick, at, text)
		}
		return s.Text("picked %s %s: %s (Esc)", m.Nick, at, text)
	}
	return item(s.Excerpt(m.Text, min(max(cells-displaywidth.String(item("")), minExcerpt), maxExcerpt)))
}

// entered returns the target of an entered text. The next line begins.
func (p *picker) entered(text string) chat.Target {
	p.followDraft(func() string { return text }, true)
	defer p.begin()
	return p.target
}

// taken ends the pick if a line that uses it has left the prompt.
func (p *picker) taken(l chat.Line) {
	p.origins.add(p.timeline.Place, l.Typed, l.Target)
	command := amends(l.Typed)
	if command { // it means what it has meant last
		p.untie(l.Typed)
	}
	if !l.Target.Picked() || !l.Points() {
		return
	}
	if !p.lost || command { // else the user is told again when the line is refused
		p.tie(resume.Tie{Sum: sumOf(l.Typed), In: sumOf(p.place), Pick: l.Target.Pick, Whole: l.Target.Whole})
	}
	p.drop()
}

// done forgets the pick of a message that is sent.
func (p *picker) done(l chat.Line) {
	p.origins.remove(p.timeline.Place, l.Typed)
	if l.Target.Picked() && !amends(l.Typed) {
		p.untie(l.Typed)
	}
}

// refused follows the refusal of a line. If the message is gone, the user knows that now. Otherwise the
// next attempt needs the pick again. comesBack reports that the text brings it.
func (p *picker) refused(l chat.Line, comesBack bool) {
	p.origins.remove(p.timeline.Place, l.Typed) // the user decides anew
	if !l.Target.Picked() || !l.Points() {
		return
	}
	switch _, there := p.find(l.Target.Pick); {
	case !there:
		p.done(l)
	case !comesBack && !l.Target.Whole && !p.target.Picked() && p.screen.Editor.Blank():
		p.done(l)
		p.set(l.Target.Pick, false, false)
	}
}

// edits ties a message to the command that edits it, and returns the command for the prompt.
func (p *picker) edits(out chat.Outcome) string {
	text := line.Sanitize(out.Draft)
	p.untie(text)
	p.tie(resume.Tie{Sum: sumOf(text), In: sumOf(p.timeline.Place), Pick: out.Pick, Whole: true})
	return text
}

// state returns what another node needs.
func (p *picker) state() resume.Pick {
	return resume.Pick{Target: resume.Target(p.target), OfText: p.ofText, Sent: p.sent, Tied: p.tied, Origins: p.origins}
}

// restore continues from the state of another node. The draft is in the prompt already.
func (p *picker) restore(was resume.Pick) {
	p.set(was.Pick, was.Whole, was.OfText)
	p.setSeen(chat.Target(was.Target))
	p.sent = was.Sent
	p.origins = slices.Clone(first(was.Origins, maxTied))
	p.tied = slices.Clone(first(was.Tied, maxTied))
	ed := p.screen.Editor
	p.replaced = ed.Replaced()
	p.sum = sumOf(ed.Draft())
	p.start = startOf(ed.Draft())
}

// The cluster keeps a draft as text. A line with a pick begins with one of these signs, which cannot be
// typed, and the id of the message. A node of 0.2.0 shows the id, so the line is no command there.
const (
	keptPick = "\x01"
	keptEdit = "\x02"
)

// toKeep returns a line of a draft as the cluster keeps it.
func (p *picker) toKeep(place, text string) string {
	t, is := p.tieOf(place, text)
	if p.target.Picked() && place == p.place && sumOf(text) == p.sum {
		t, is = resume.Tie{Pick: p.target.Pick, Whole: p.target.Whole}, true
	}
	switch {
	case !is:
		return text
	case t.Whole:
		return keptEdit + record.ID(t.Pick).String() + " " + text
	}
	return keptPick + record.ID(t.Pick).String() + " " + text
}

// fromKept returns the text of a line that the cluster has kept, and its pick, which may be zero.
func fromKept(place, kept string) (string, resume.Tie) {
	var pick record.ID
	head, text, _ := strings.Cut(kept, " ")
	if bare := strings.TrimLeft(head, keptPick+keptEdit); bare == head || pick.UnmarshalText([]byte(bare)) != nil {
		return kept, resume.Tie{}
	}
	return text, resume.Tie{Sum: sumOf(text), In: sumOf(place), Pick: id.Event(pick), Whole: strings.HasPrefix(head, keptEdit)}
}
