package queue

import (
	"cmp"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/chat"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/safe"
)

// This file converts the queue to and from the state that "moniker chat" carries between nodes. That state has bare
// texts, and two lists for the rest of their values. The lists name their lines by checksums and in order,
// so that equal unsent texts keep their own values.

// The values of resume.Ahead.Reason.
const (
	whyMoved byte = iota
	whyStayed
	whyNotParted
	whyOpened
)

func checksum(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) }

// Save writes the unsent input into st, whose Typed field must be set. encode returns the wire form of an entered line.
func (q *Queue) Save(st *resume.State, encode func(slash.Line) resume.Line) {
	typed, p := st.Typed, &q.Prompt
	tie := func(place string, u Unsent) {
		if t := u.Target; t.Picked() {
			typed.Pick.Tied = append(typed.Pick.Tied, resume.Tie{In: checksum(place), Sum: checksum(u.Text), Pick: t.Pick, Prefilled: t.Prefilled})
		}
	}
	save := func(place string, lines []Unsent) []string {
		for _, u := range lines {
			tie(place, u)
			typed.Pick.Origins = append(typed.Pick.Origins, resume.Origin{
				In: checksum(place), Sum: checksum(u.Text), Shown: u.Target.Shown, PrivateRoom: u.Target.PrivateRoom,
				Held: u.Held || u.mayBeAstray(), Astray: u.mayBeAstray(),
			})
		}
		return Texts(lines)
	}
	st.Drafts = &[]resume.Draft{}
	for _, d := range q.Stashed() {
		*st.Drafts = append(*st.Drafts, resume.Draft{Place: d.Place, Joined: d.Joined, Lines: save(d.Place, d.Lines)})
	}
	lines, back := q.waiting, q.Returned()
	if q.request.line.Typed != "" {
		lines = slices.Concat([]Line{{Line: q.request.line}}, lines)
	}
	var ofShortcuts []Unsent
	for _, l := range lines {
		saved := encode(l.Line)
		i := slices.IndexFunc(back, func(u Unsent) bool { return u.Audience.behind == l.Audience.behind })
		if l.Key != "" && i >= 0 {
			saved.Drafted = true
			ofShortcuts = append(ofShortcuts, back[i])
			back = slices.Delete(back, i, i+1)
		}
		typed.Lines = append(typed.Lines, saved)
	}
	typed.Back = save(q.here, append(back, ofShortcuts...))
	history := p.editor.History()
	st.History = &history
	for i, entry := range p.editor.Entries() {
		if u, is := entry.Tag.(Unsent); is && !slices.Contains(history[i+1:], entry.Text) {
			tie(u.Audience.Place, u)
		}
	}
	target := p.Target()
	typed.Pick.Target = resume.Target(target)
	typed.Pick.OfText = target.Pick != p.selected
	typed.Returned = p.untouched
	typed.Held = p.untouched && p.line.Held
	typed.Astray = p.line.Audience.Astray
	typed.Ahead = q.saveSight()
}

func (q *Queue) saveSight() resume.Ahead {
	var draft change
	if a := q.Prompt.line.Audience; !q.Prompt.editor.Blank() {
		draft = a.unseen | q.placeDoubt(a)
	}
	unreceived := q.sight.unreceived()
	window := func(c change) resume.Window { return resume.Window{Open: unreceived&c != 0, Begun: draft&c != 0} }
	saved := resume.Ahead{
		Doubt: window(ofPlace), Next: q.sight.doubt != 0,
		Paste: resume.Window{Open: q.isInPaste(), Begun: draft&pasted != 0}, Address: q.paste.address, Surely: q.paste.isText,
		News: window(newSender | question), Reply: draft&recipient != 0,
	}
	switch (draft | unreceived | q.sight.doubt) & ofPlace {
	case stayed:
		saved.Reason = whyStayed
	case opened:
		saved.Reason = whyOpened
	}
	return saved
}

// savedValues holds the entries of a resume state that no restored line has used yet.
type savedValues resume.Pick

// take returns the values of texts in a place.
func (v *savedValues) take(place string, texts []string) (lines []Unsent) {
	for _, text := range texts {
		u := Unsent{Text: safe.Text(text), Audience: Audience{Place: place}}
		in, sum := checksum(place), checksum(text)
		if i := slices.IndexFunc(v.Tied, func(t resume.Tie) bool { return t.Sum == sum && (t.In == in || t.Prefilled) }); i >= 0 {
			u.Target.Pick, u.Target.Prefilled = v.Tied[i].Pick, v.Tied[i].Prefilled
			v.Tied = slices.Delete(v.Tied, i, i+1)
		}
		if i := slices.IndexFunc(v.Origins, func(o resume.Origin) bool { return o.In == in && o.Sum == sum }); i >= 0 {
			o := v.Origins[i]
			u.Target.Shown, u.Target.PrivateRoom = o.Shown, o.PrivateRoom
			u.Held, u.Audience.Astray = o.Held, o.Astray
			v.Origins = slices.Delete(v.Origins, i, i+1)
		}
		lines = append(lines, u)
	}
	return lines
}

func firstN[T any](all []T, n int) []T { return all[:min(len(all), n)] }

// RestoreDrafts restores the drafts of other places, and returns those that do not fit. It removes the entries that
// it has used from st.
func (q *Queue) RestoreDrafts(st *resume.State) (evicted []Draft) {
	values := (*savedValues)(&cmp.Or(st.Typed, &resume.Typed{}).Pick)
	for _, d := range *cmp.Or(st.Drafts, &[]resume.Draft{}) {
		lines := values.take(d.Place, firstN(d.Lines, maxReturnedLines))
		evicted = append(evicted, q.Stash(Draft{Place: cmp.Or(safe.Line(d.Place), UnknownPlace), Joined: d.Joined, Lines: lines})...)
	}
	return evicted
}

// RestoreLines restores the entered and the returned lines. decode returns the line to run, or false if the line must
// return to the prompt. A blank line is dropped.
func (q *Queue) RestoreLines(saved *resume.Typed, decode func(resume.Line) (slash.Line, bool)) {
	lines := firstN(saved.Lines, maxReturnedLines)
	back := (*savedValues)(&saved.Pick).take(q.here, saved.Back)
	ofShortcuts := make([]Unsent, len(lines))
	for i, l := range slices.Backward(lines) {
		if n := len(back) - 1; l.Drafted && n >= 0 {
			ofShortcuts[i], back = back[n], back[:n]
		}
	}
	q.kept = append(q.kept, firstN(back, maxReturnedLines)...)
	q.closeDrafts()
	for i, wire := range lines {
		if u := ofShortcuts[i]; u.Text != "" {
			u.Audience = q.destination()
			q.kept = slices.Insert(q.kept, 0, u)
		}
		parsed, runs := decode(wire)
		l := Line{Line: parsed, Audience: q.destination()}
		switch {
		case strings.TrimSpace(l.Typed) == "":
		case runs:
			q.Push(l)
		default:
			q.keep(l.held())
		}
	}
}

// RestorePrompt restores the history, the line in the prompt and the doubt. It follows RestoreLines.
func (q *Queue) RestorePrompt(st *resume.State) {
	p, typed := &q.Prompt, st.Typed
	p.remember(q.savedHistory(st)...)
	p.editor.GoOn(*st.Live)
	p.line = Unsent{Text: p.editor.Draft(), Audience: q.destination(), Target: chat.Target(typed.Pick.Target), Held: typed.Held}
	p.line.Audience.Astray = typed.Astray
	p.untouched = typed.Returned
	if !typed.Pick.OfText {
		p.selected = typed.Pick.Pick
	}
	q.restoreSight(typed.Ahead)
}

// savedHistory returns the history of a resume state. Equal commands all get the selection of the newest.
func (q *Queue) savedHistory(st *resume.State) (history []Unsent) {
	places := map[uint32]string{checksum(q.here): q.here}
	for _, read := range st.Shown.Reads {
		places[checksum(read.Place)] = read.Place
	}
	ties := map[uint32]resume.Tie{}
	for _, t := range st.Typed.Pick.Tied {
		ties[t.Sum] = t
	}
	for _, text := range *cmp.Or(st.History, &[]string{}) {
		t := ties[checksum(text)]
		history = append(history, Unsent{Text: text, Audience: Audience{Place: places[t.In]}, Target: chat.Target{Pick: t.Pick, Prefilled: t.Prefilled}})
	}
	return history
}

func (q *Queue) restoreSight(saved resume.Ahead) {
	why := moved
	switch saved.Reason {
	case whyStayed, whyNotParted:
		why = stayed
	case whyOpened:
		why = opened
	}
	if saved.Next || saved.Doubt.Open { // The receipt is lost with its node.
		q.sight.doubt = why
	}
	q.sight.enteredAt = time.Now() // The client now repeats its last keys, whose pauses are unknown.
	if saved.News.Open {
		q.record(newSender)
	}
	q.paste = pasteGuard{address: safe.Line(saved.Address), isText: saved.Surely, prefixed: saved.Paste.Begun}
	if saved.Paste.Open {
		q.extendPaste()
	}
	begun := map[change]bool{why: saved.Doubt.Begun, newSender: saved.News.Begun, recipient: saved.Reply, pasted: saved.Paste.Begun}
	for c, is := range begun {
		if is {
			q.Prompt.line.Audience.unseen |= c
		}
	}
}
