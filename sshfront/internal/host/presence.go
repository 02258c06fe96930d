package host

import (
	"moniker/fsm"
	"moniker/fsm/turn"
)

// BeginsPresence reports whether a new session on a name is announced, because it was announced
// that its owner had left.
func BeginsPresence(view func(func(*fsm.State)), e *turn.Event) bool {
	return e.Why != turn.ForCommand && leftBefore(view, e) == turn.Quit
}

// EndsPresence reports whether a user has left, given that their name has no session any more.
// Otherwise they left long ago, have taken another name, or never had this one.
func EndsPresence(e *turn.Event) bool {
	if e.Identity.Guest() {
		return e.Why != turn.Nick && e.Why != turn.Moved
	}
	switch e.Why {
	case turn.Quit, turn.GraceOver:
		return true
	}
	return e.Why == turn.ByOperator && e.Kind == turn.Freed
}

// leftBefore returns why the owner of a name had left just before an event, or zero if they were
// there. Sessions for commands are not announced, so an owner who had only such ones was
// never there, and counts as one who has quit.
func leftBefore(view func(func(*fsm.State)), e *turn.Event) (why turn.Why) {
	view(func(st *fsm.State) {
		for _, was := range st.OwnerLog().Of(e.Key) {
			if !e.ID.After(was.ID) {
				return
			}
			switch {
			case was.Why == turn.ForCommand && was.Kind == turn.Granted:
				why = turn.Quit
			case was.Why == turn.ForCommand:
			case was.Kind == turn.Graced:
				why = was.Why
			default:
				why = 0
			}
		}
	})
	return why
}

// LeftEarlier reports whether the others know already that the owner of a name left: because the owner
// said so, or has only changed to another name. Other leaves are announced when the grace ends.
func LeftEarlier(view func(func(*fsm.State)), e *turn.Event) bool {
	if e.Why != turn.GraceOver {
		return false
	}
	why := leftBefore(view, e)
	return why == turn.Quit || why == turn.Nick
}
