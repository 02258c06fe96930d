package ledger

import (
	"errors"
	"fmt"
	"slices"
)

// maxBreaches bounds the breaches of one law in a verdict.
const maxBreaches = 20

// Verdict is how a run has kept the laws, and how much it has shown.
type Verdict struct {
	Breaches map[string][]string // by law

	Done  map[Kind]int // acknowledged acts
	Whole int          // looks that claimed to have everything
	Kept  int          // messages that a look had to show
	Gone  int          // texts that a look had to leave out
}

// Enough returns an error if a run proves too little: it needs a number of posts, and one act of each kind.
func (v Verdict) Enough(posts int, kinds ...Kind) error {
	var errs []error
	want := func(what string, got, least int) {
		if got < least {
			errs = append(errs, fmt.Errorf("only %d %s, at least %d are required", got, what, least))
		}
	}
	want("messages that an archive had to keep", v.Kept, posts)
	want("texts that an archive had to drop", v.Gone, len(kinds))
	for _, k := range kinds {
		want(fmt.Sprintf("acts of the kind %q", k), v.Done[k], 1)
	}
	return errors.Join(errs...)
}

func (v Verdict) String() string {
	return fmt.Sprintf("%d whole looks, %d messages to keep, %d texts to drop; acts: %v", v.Whole, v.Kept, v.Gone, v.Done)
}

func (v *Verdict) report(law string, l *Look, format string, args ...any) {
	if len(v.Breaches[law]) < maxBreaches {
		v.Breaches[law] = append(v.Breaches[law], fmt.Sprintf("%s on %s from %d to %d ", l.Way, l.Node, l.From, l.To)+fmt.Sprintf(format, args...))
	}
}

// message is a post with all that may have happened to it.
type message struct {
	post     *Act
	versions []*version // the post and its edits
	mayEnd   int64      // no act can have removed it before
	required bool       // a look had to show it
}

// version is one text of a message.
type version struct {
	*Act
	of        *message
	ended     *Act // the first act that has removed this text for certain; may be nil
	forbidden bool // a look had to leave it out
}

// Judge checks every look against the acts.
func (l *Ledger) Judge() Verdict {
	v := Verdict{Breaches: map[string][]string{}, Done: map[Kind]int{}}
	for _, a := range l.Acts {
		if a.Outcome == Done {
			v.Done[a.Kind]++
		}
	}
	messages, versions := l.follow()
	for i := range l.Looks {
		look := &l.Looks[i]
		shown := v.checkShown(look, versions)
		if look.Whole {
			v.Whole++
		}
		for _, m := range messages {
			if look.Place == "" || look.Place == m.post.Place {
				v.checkMessage(look, m, shown[m])
			}
		}
	}
	return v
}

// ErasedTexts returns the texts that acknowledged acts have removed.
func (l *Ledger) ErasedTexts() (texts []string) {
	_, versions := l.follow()
	for text, ver := range versions {
		if ver.ended != nil {
			texts = append(texts, text)
		}
	}
	slices.Sort(texts)
	return texts
}

// checkShown checks the texts of a look, and returns their messages.
func (v *Verdict) checkShown(l *Look, versions map[string]*version) map[*message]bool {
	shown := map[*message]bool{}
	for _, text := range l.Texts {
		ver := versions[text]
		if ver == nil {
			v.report(Kept, l, "shows %q, which was refused or never sent", text)
			continue
		}
		if shown[ver.of] {
			v.report(Kept, l, "shows the message %q twice", ver.of.post.Text)
		}
		if l.Place != "" && l.Place != ver.of.post.Place {
			v.report(Kept, l, "shows %q in %s, and it was said in %s", text, l.Place, ver.of.post.Place)
		}
		shown[ver.of] = true
		if ver.goneFor(l) {
			v.report(Erased, l, "shows %q after %v", text, ver.ended)
			if ver.ended.Kind == Edit && l.Whole {
				v.report(Kept, l, "lacks the newest text of %q, after %v", text, ver.ended)
			}
		}
	}
	return shown
}

func (ver *version) goneFor(l *Look) bool {
	return ver.ended != nil && ver.ended.before(l.Span) && !l.lacks(ver.ended)
}

// checkMessage checks that a look has a message if it must, and counts what the look proves.
func (v *Verdict) checkMessage(l *Look, m *message, shown bool) {
	lost := false
	for _, ver := range m.versions {
		if !ver.forbidden && ver.goneFor(l) {
			ver.forbidden = true
			v.Gone++
		}
		lost = lost || l.lacks(ver.Act)
	}
	if !l.Whole || lost || !m.post.before(l.Span) || m.mayEnd <= l.To {
		return
	}
	if !m.required {
		m.required = true
		v.Kept++
	}
	if !shown {
		v.report(Kept, l, "lacks %v", m.post)
	}
}

// follow works out the life of each message. It returns the versions by their texts.
func (l *Ledger) follow() (messages []*message, versions map[string]*version) {
	versions = map[string]*version{}
	acts := slices.DeleteFunc(slices.Clone(l.Acts), func(a Act) bool { return a.Outcome == Refused })
	var removals []*Act
	for i := range acts {
		switch a := &acts[i]; {
		case a.Kind == Post:
			m := &message{post: a, mayEnd: Never}
			m.versions = []*version{{Act: a, of: m}}
			messages, versions[a.Text] = append(messages, m), m.versions[0]
		case a.Kind != Edit:
			removals = append(removals, a)
		}
	}
	for i := range acts {
		if a := &acts[i]; a.Kind == Edit && versions[a.Of] != nil {
			m := versions[a.Of].of
			versions[a.Text] = &version{Act: a, of: m}
			m.versions = append(m.versions, versions[a.Text])
		}
	}
	for _, look := range l.Looks {
		for _, text := range look.Texts {
			if ver := versions[text]; ver != nil && ver.Outcome == Unknown {
				ver.To = min(ver.To, max(ver.From, look.To))
			}
		}
	}
	for _, m := range messages {
		m.meet(removals)
	}
	return messages, versions
}

// meet notes which acts end the message and each of its texts.
func (m *message) meet(removals []*Act) {
	for _, a := range removals {
		may, must := a.removes(m.post)
		if may {
			m.mayEnd = min(m.mayEnd, a.From)
		}
		for _, ver := range m.versions {
			ver.endIf(must && a.Outcome == Done, a)
		}
	}
	for _, edit := range m.versions[1:] {
		for _, ver := range m.versions {
			ver.endIf(edit.To != Never && (ver.Kind == Post || ver.before(edit.Span)), edit.Act)
		}
	}
}

func (ver *version) endIf(ends bool, by *Act) {
	if ends && (ver.ended == nil || by.To < ver.ended.To) {
		ver.ended = by
	}
}

// removes reports whether an act that takes effect may remove a message, and whether it must.
func (a *Act) removes(post *Act) (may, must bool) {
	switch a.Kind {
	case Delete:
		return a.Of == post.Text, a.Of == post.Text
	case Clear:
		may = a.Place == post.Place && a.Who == post.Who
		return may && !a.before(post.Span), may && post.before(a.Span) && post.From > a.After
	case Forget:
		may = a.Who == post.Who || a.Who == post.Partner
	case DeleteRoom:
		may = a.Place == post.Place
	case Expire:
		may = (a.Place == "" || a.Place == post.Place) && post.From <= a.Through
		return may, may && post.To <= a.Through
	}
	return may && !a.before(post.Span), may && post.before(a.Span)
}
