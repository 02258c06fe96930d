package session

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/people"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/internal/timeline"
	"moniker/sshfront/lang"
	"moniker/sshfront/resume"
	"moniker/sshfront/safe"
)

const (
	maxEarlier = 8    // sessions of a terminal that are remembered, to tell them from the user's others
	maxReads   = 1000 // places of which it is known what was shown there
)

// resumeState lets moniker chat resume the session on another node: see package resume. The client
// can change what it brings, so that is bounded, cleaned and checked like anything typed.
type resumeState struct {
	*base
	drafts   *drafts
	login    *login
	runner   *runner
	keyboard *keyboard

	sent resume.State // as the client has it
}

// restore makes the session continue what another node has begun, if was is not empty.
func (r *resumeState) restore(was *resume.State) {
	who := *cmp.Or(was.Who, &resume.Who{})
	r.timeline.Earlier = slices.Clone(first(who.Sessions, maxEarlier))
	r.keyboard.stream = who.Stream
	if who.Stream == "" || len(who.Stream) > people.MaxLine/2 {
		r.keyboard.stream = rand.Text()[:people.MaxLine/2]
	}
	if t := was.Title; t != nil {
		r.screen.Title = screen.Title{Saved: t.Saved, Shown: min(max(0, t.Shown), maxReads)}
	}
	if was.Typed != nil {
		r.keyboard.taken = max(0, was.Typed.Taken)
		moves := func(l resume.Line) bool { return chat.Parse(safe.Text(l.Text)).Moves() }
		if i := slices.IndexFunc(was.Typed.Lines, moves); i >= 0 && who.Name == "" {
			r.restoreLines(&resume.Typed{Lines: was.Typed.Lines[i:]}) // what is typed next is for that place
		}
	}
	for _, d := range *cmp.Or(was.Drafts, new([]resume.Draft)) {
		p := queue.Draft{Place: safe.Line(d.Place), Joined: d.Joined}
		for _, text := range first(d.Lines, 2*queue.MaxLines) {
			p.Lines = append(p.Lines, safe.Text(text))
		}
		if len(p.Lines) > 0 {
			r.drafts.shelve(r.queue.Park(p)...)
		}
	}
	var name lease.Nick
	var err error
	r.host.View(func(st *fsm.State) { name, err = ops.NameFor(st, r.client.Identity(), who.Name) })
	if err != nil || was.Where == nil || was.Shown == nil || was.Typed == nil || was.Live == nil {
		return // the terminal had no name, so the login begins anew
	}
	gone := time.Duration(min(max(0, *cmp.Or(was.Gone, new(int64))), 1e9)) * time.Second
	r.life.enter(reattaching)
	r.login.absence = absence{name: name, since: time.Now().Add(-gone), resumed: true}

	w := was.Where
	r.timeline.Where = timeline.Where{Place: safe.Line(w.Place), Room: safe.Line(w.Room), With: safe.Line(w.With), Focus: w.Focus}
	r.round = safe.Line(w.Round)
	if s := was.Search; s != nil && len(s.Typed) <= search.MaxTyped {
		s.Typed = safe.Text(s.Typed)
		s.Place = safe.Line(s.Place)
		s.Hits = slices.Clone(first(s.Hits, search.MaxRecalled))
		r.timeline.Searched = (*search.Recall)(s)
	}
	if p := was.Printed; p != nil {
		p.Mentions = slices.Clone(first(p.Mentions, timeline.MaxMentions))
		r.timeline.Printed = timeline.Printed(*p)
	}
	r.timeline.SetPast(was.Shown.Past)
	r.timeline.Keyed = was.Shown.Keyed
	r.timeline.SetSight(chat.Target(was.Shown.Sight))
	for _, read := range first(was.Shown.Reads, maxReads) {
		r.timeline.Read = r.timeline.Read.With(read.Place, read.At)
	}
	if who.Identity != "" && who.Identity != r.client.Identity() { // the key has gone to another user meanwhile
		r.timeline.ForgetReads()
	}
	ed := r.screen.Editor
	if was.History != nil {
		ed.SetHistory(*was.History)
	}
	ed.GoOn(*was.Live)
	r.pick.restore(was.Typed.Pick)
	ed.SetPrompt(safe.Line(was.Live.Prompt)) // until there is a name
	r.restoreLines(was.Typed)
	r.queue.SetAhead(was.Typed.Ahead)
	r.drafts.away()
}

func (r *resumeState) restoreLines(was *resume.Typed) {
	back, lines := was.Back, first(was.Lines, 2*queue.MaxLines)
	taken := make([]string, len(lines)) // the drafts of keys
	for i, waited := range slices.Backward(lines) {
		if n := len(back) - 1; waited.Drafted && n >= 0 {
			taken[i], back = safe.Text(back[n]), back[:n]
		}
	}
	for _, text := range first(back, 2*queue.MaxLines) {
		r.queue.Return(safe.Text(text))
	}
	limit := r.host.TextLimit()
	for i, waited := range lines {
		if l, is := chat.ParseKey(waited.Key, taken[i]); is {
			r.queue.Push(l)
			continue
		}
		l := chat.Parse(safe.Text(waited.Text))
		l.ID = waited.ID[:min(len(waited.ID), people.MaxLine)]
		l.Target = chat.Target(*cmp.Or(waited.Target, &resume.Target{}))
		l.Form = fsm.Markdown
		if waited.Verbatim {
			l.Form = fsm.Verbatim
		}
		switch {
		case waited.Begun && !waited.Waits && !l.Moves(): // a move is repeated, because the lines after it are for its place
			r.login.absence.unsure = append(r.login.absence.unsure, l.Typed)
		case strings.TrimSpace(l.Typed) == "":
		case tooLong(lang.English, l, limit) != "":
			r.queue.Return(l.Typed)
		default:
			r.queue.Push(l)
		}
	}
}

func first[T any](all []T, n int) []T { return all[:min(len(all), n)] }

// frames returns what is drawn as frames, with what has changed of the state. It returns nothing
// if nothing was typed and nothing is drawn.
func (r *resumeState) frames(drawn []byte) []byte {
	now := r.state()
	changed, more := now.Since(r.sent)
	if len(drawn) == 0 && !more {
		return nil
	}
	r.sent = now
	out := make([]byte, 0, len(drawn)+512)
	if len(drawn) > 0 {
		out = resume.AppendFrame(out, resume.Output, drawn)
	}
	return resume.AppendJSON(out, resume.Fields, changed)
}

// state returns what another node needs to continue.
func (r *resumeState) state() resume.State {
	t, ed := r.timeline, r.screen.Editor
	if r.user.Named() && !slices.Contains(t.Earlier, r.id) {
		t.Earlier = append(slices.Clip(t.Earlier[max(0, len(t.Earlier)-maxEarlier+1):]), r.id)
	}
	who := resume.Who{Name: r.user.Name().Display, Stream: r.keyboard.stream, Sessions: t.Earlier, Identity: r.client.Identity()}
	if r.life.away() {
		who.Name = r.login.absence.name.Display
	}
	shown := resume.Shown{Past: t.Past(), Keyed: t.Keyed, Sight: resume.Target(t.Sight()), Reads: make([]resume.Read, 0, len(t.Read))}
	for _, m := range t.Read {
		shown.Reads = append(shown.Reads, resume.Read{Place: m.Place, At: m.At})
	}
	typed := r.typed()
	live := ed.Live()
	trouble := ""
	if r.outage.Level > 0 {
		trouble = r.host.NoMajority()
	}
	drafts := make([]resume.Draft, 0, len(r.queue.Parked()))
	for _, d := range r.queue.Parked() {
		drafts = append(drafts, resume.Draft(d))
	}
	st := resume.State{
		Who: &who, Where: &resume.Where{Place: t.Place, Room: t.Room, With: t.With, Focus: t.Focus, Round: r.round},
		Shown: &shown, Typed: &typed, Drafts: &drafts, Live: &live, Trouble: &trouble, History: r.sent.History,
	}
	st.Title = &resume.Title{Saved: r.screen.Title.Saved, Shown: r.screen.Title.Shown}
	st.Printed = new(resume.Printed(t.Printed))
	st.Search = (*resume.Search)(t.Searched)
	if r.sent.History == nil || r.sent.Typed.Taken != typed.Taken { // else it is the same
		h := ed.History()
		st.History = &h
	}
	return st
}

// typed returns the lines that are not done.
func (r *resumeState) typed() resume.Typed {
	typed := resume.Typed{Taken: r.keyboard.taken - r.keyboard.partial, Back: slices.Clone(r.queue.Returned()), Pick: r.pick.state(), Ahead: r.queue.Ahead()}
	for _, text := range r.login.absence.unsure {
		typed.Lines = append(typed.Lines, resume.Line{Text: text, Begun: true})
	}
	begun := r.runner.repeats.begun
	add := func(l chat.Line) {
		if l.Key != "" || l.Next() {
			typed.Lines = append(typed.Lines, resume.Line{Text: resume.KeyText, Key: cmp.Or(l.Key, chat.NextKey), Drafted: l.Draft != ""})
			if l.Draft != "" {
				typed.Back = append(typed.Back, l.Draft)
			}
			return
		}
		waits := resume.Line{ID: l.ID, Text: l.Typed, Begun: begun != "" && begun == l.ID, Verbatim: l.Form == fsm.Verbatim}
		waits.Target = (*resume.Target)(&l.Target)
		if !waits.Begun && l.Target.Picked() && l.Points() {
			waits.Begun, waits.Waits = true, true
		}
		typed.Lines = append(typed.Lines, waits)
	}
	if l := r.queue.InFlight(); l.Typed != "" {
		add(l)
	}
	for _, l := range r.queue.Waiting() {
		add(l)
	}
	return typed
}
