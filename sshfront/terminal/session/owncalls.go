package session

import (
	"context"
	"slices"

	"moniker/sshfront/terminal/resume"
)

// maxSavedCalls limits the calls that a terminal goes on following after it has moved to another node.
const maxSavedCalls = 16

// ownCalls holds the user's calls that a terminal follows, at most one in each place.
type ownCalls struct {
	watched  []watchedCall // oldest first
	restored []resume.Call // from another node; they are followed after the login
}

type watchedCall struct {
	resume.Call
	stop context.CancelFunc
}

// add stops following the earlier call of the same place, and returns the context for following the new call.
func (o *ownCalls) add(parent context.Context, call resume.Call) context.Context {
	o.stopFirst(func(w watchedCall) bool { return w.Place == call.Place })
	ctx, stop := context.WithCancel(parent)
	o.watched = append(o.watched, watchedCall{call, stop})
	return ctx
}

func (o *ownCalls) remove(call resume.Call) {
	o.stopFirst(func(w watchedCall) bool { return w.Call == call })
}

func (o *ownCalls) stopFirst(matches func(watchedCall) bool) {
	if i := slices.IndexFunc(o.watched, matches); i >= 0 {
		o.watched[i].stop()
		o.watched = slices.Delete(o.watched, i, i+1)
	}
}

// save returns the newest calls, for resume.State.Calls.
func (o *ownCalls) save() []resume.Call {
	calls := append([]resume.Call{}, o.restored...) // never nil, because null would not replace the client's list
	for _, w := range o.watched {
		calls = append(calls, w.Call)
	}
	return calls[max(0, len(calls)-maxSavedCalls):]
}

func (o *ownCalls) restore(saved []resume.Call) { o.restored = firstN(saved, maxSavedCalls) }

func (o *ownCalls) takeRestored() []resume.Call {
	calls := o.restored
	o.restored = nil
	return calls
}
