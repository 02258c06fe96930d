package ledger

import (
	"errors"
	"fmt"
	"slices"
)

// maxViolations is the maximum number of violations that a Verdict lists per invariant.
const maxViolations = 20

// Verdict lists the invariant violations of a run, and counts how much the run has verified.
type Verdict struct {
	Violations map[string][]string // violation descriptions, keyed by invariant name

	AcknowledgedOps      map[Kind]int // number of acknowledged operations of each kind
	CompleteObservations int          // number of observations that claimed to be complete
	RequiredMessages     int          // number of messages that some observation had to include
	ForbiddenTexts       int          // number of erased texts that some observation had to omit
}

// RequireCoverage returns an error if the run verified too little to be meaningful. It requires the given number of
// retained posts, some erased texts, and one acknowledged operation of each given kind.
func (v Verdict) RequireCoverage(posts int, kinds ...Kind) error {
	var errs []error
	want := func(what string, got, least int) {
		if got < least {
			errs = append(errs, fmt.Errorf("only %d %s, at least %d are required", got, what, least))
		}
	}
	want("messages that an archive had to keep", v.RequiredMessages, posts)
	want("texts that an archive had to drop", v.ForbiddenTexts, len(kinds))
	for _, k := range kinds {
		want(fmt.Sprintf("acts of the kind %q", k), v.AcknowledgedOps[k], 1)
	}
	return errors.Join(errs...)
}

func (v Verdict) String() string {
	return fmt.Sprintf("%d whole looks, %d messages to keep, %d texts to drop; acts: %v", v.CompleteObservations,
		v.RequiredMessages, v.ForbiddenTexts, v.AcknowledgedOps)
}

func (v *Verdict) addViolation(invariant string, l *Observation, format string, args ...any) {
	if len(v.Violations[invariant]) < maxViolations {
		v.Violations[invariant] = append(v.Violations[invariant], fmt.Sprintf("%s on %s from %d to %d ", l.Interface, l.Node, l.From, l.To)+fmt.Sprintf(format, args...))
	}
}

// message tracks a post and the edits and removals that may have affected it.
type message struct {
	post            *Op
	versions        []*version // the post and its edits
	earliestRemoval int64      // no operation can have removed the message before this time
	required        bool       // some observation had to include the message
}

// version is one text of a message.
type version struct {
	*Op
	msg       *message
	removedBy *Op  // the first operation that definitely removed this text; may be nil
	forbidden bool // some observation had to omit this text
}

// Check verifies every observation against the recorded operations.
func (l *Ledger) Check() Verdict {
	v := Verdict{Violations: map[string][]string{}, AcknowledgedOps: map[Kind]int{}}
	for _, a := range l.Ops {
		if a.Outcome == Done {
			v.AcknowledgedOps[a.Kind]++
		}
	}
	messages, versions := l.buildMessageHistories()
	for i := range l.Looks {
		obs := &l.Looks[i]
		shown := v.checkObservedTexts(obs, versions)
		if obs.Complete {
			v.CompleteObservations++
		}
		for _, m := range messages {
			if obs.Place == "" || obs.Place == m.post.Place {
				v.checkMessage(obs, m, shown[m])
			}
		}
	}
	return v
}

// ErasedTexts returns the texts that acknowledged operations have removed.
func (l *Ledger) ErasedTexts() (texts []string) {
	_, versions := l.buildMessageHistories()
	for text, ver := range versions {
		if ver.removedBy != nil {
			texts = append(texts, text)
		}
	}
	slices.Sort(texts)
	return texts
}

// checkObservedTexts verifies that every text in an observation is allowed to be there, and returns the set of
// messages that the texts belong to.
func (v *Verdict) checkObservedTexts(l *Observation, versions map[string]*version) map[*message]bool {
	shown := map[*message]bool{}
	for _, text := range l.Texts {
		ver := versions[text]
		if ver == nil {
			v.addViolation(Kept, l, "shows %q, which was refused or never sent", text)
			continue
		}
		if shown[ver.msg] {
			v.addViolation(Kept, l, "shows the message %q twice", ver.msg.post.Text)
		}
		if l.Place != "" && l.Place != ver.msg.post.Place {
			v.addViolation(Kept, l, "shows %q in %s, and it was said in %s", text, l.Place, ver.msg.post.Place)
		}
		shown[ver.msg] = true
		if ver.mustBeAbsentFrom(l) {
			v.addViolation(Erased, l, "shows %q after %v", text, ver.removedBy)
			if ver.removedBy.Kind == Edit && l.Complete {
				v.addViolation(Kept, l, "lacks the newest text of %q, after %v", text, ver.removedBy)
			}
		}
	}
	return shown
}

func (ver *version) mustBeAbsentFrom(l *Observation) bool {
	return ver.removedBy != nil && ver.removedBy.before(l.Span) && !l.mayHaveLost(ver.removedBy)
}

// checkMessage records a violation if the observation had to include m but did not. It also updates the
// RequiredMessages and ForbiddenTexts counters.
func (v *Verdict) checkMessage(l *Observation, m *message, shown bool) {
	lost := false
	for _, ver := range m.versions {
		if !ver.forbidden && ver.mustBeAbsentFrom(l) {
			ver.forbidden = true
			v.ForbiddenTexts++
		}
		lost = lost || l.mayHaveLost(ver.Op)
	}
	if !l.Complete || lost || !m.post.before(l.Span) || m.earliestRemoval <= l.To {
		return
	}
	if !m.required {
		m.required = true
		v.RequiredMessages++
	}
	if !shown {
		v.addViolation(Kept, l, "lacks %v", m.post)
	}
}

// buildMessageHistories works out the edits and removals of each posted message. It returns the messages, and all
// their versions keyed by text.
func (l *Ledger) buildMessageHistories() (messages []*message, versions map[string]*version) {
	versions = map[string]*version{}
	ops := slices.DeleteFunc(slices.Clone(l.Ops), func(a Op) bool { return a.Outcome == Refused })
	var removals []*Op
	for i := range ops {
		switch a := &ops[i]; {
		case a.Kind == Post:
			m := &message{post: a, earliestRemoval: Never}
			m.versions = []*version{{Op: a, msg: m}}
			messages, versions[a.Text] = append(messages, m), m.versions[0]
		case a.Kind != Edit:
			removals = append(removals, a)
		}
	}
	for i := range ops {
		if a := &ops[i]; a.Kind == Edit && versions[a.Of] != nil {
			m := versions[a.Of].msg
			versions[a.Text] = &version{Op: a, msg: m}
			m.versions = append(m.versions, versions[a.Text])
		}
	}
	for _, obs := range l.Looks {
		for _, text := range obs.Texts {
			if ver := versions[text]; ver != nil && ver.Outcome == Unknown {
				ver.To = min(ver.To, max(ver.From, obs.To))
			}
		}
	}
	for _, m := range messages {
		m.applyRemovals(removals)
	}
	return messages, versions
}

// applyRemovals records the earliest time at which m may have been removed, and which removal or edit ended each of
// its versions.
func (m *message) applyRemovals(removals []*Op) {
	for _, a := range removals {
		may, must := a.removes(m.post)
		if may {
			m.earliestRemoval = min(m.earliestRemoval, a.From)
		}
		for _, ver := range m.versions {
			ver.markRemovedIf(must && a.Outcome == Done, a)
		}
	}
	for _, edit := range m.versions[1:] {
		for _, ver := range m.versions {
			ver.markRemovedIf(edit.To != Never && (ver.Kind == Post || ver.before(edit.Span)), edit.Op)
		}
	}
}

func (ver *version) markRemovedIf(ends bool, by *Op) {
	if ends && (ver.removedBy == nil || by.To < ver.removedBy.To) {
		ver.removedBy = by
	}
}

// removes reports whether the operation removes the message created by post, assuming that the operation takes
// effect. may is true if the removal is possible, and must is true if it is certain.
func (o *Op) removes(post *Op) (may, must bool) {
	switch o.Kind {
	case Delete:
		return o.Of == post.Text, o.Of == post.Text
	case Clear:
		may = o.Place == post.Place && o.Who == post.Who
		return may && !o.before(post.Span), may && post.before(o.Span) && post.From > o.After
	case Forget:
		may = o.Who == post.Who || o.Who == post.Partner
	case DeleteRoom:
		may = o.Place == post.Place
	case Expire:
		may = (o.Place == "" || o.Place == post.Place) && post.From <= o.Through
		return may, may && post.To <= o.Through
	}
	return may && !o.before(post.Span), may && post.before(o.Span)
}
