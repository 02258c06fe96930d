package session

import (
	"time"

	"moniker/fsm"
)

// phase is how far a session has come.
//
//	connecting ─▶ attached ─▶ suspended ─▶ reattaching ─▶ attached
//	    │  ▲         │                          │
//	    ▼  │         ▼                          ▼
//	naming, needsCode: the name was refused or lost, or the key was removed
//
// A terminal that moniker chat brings from another node begins in reattaching. Each phase can be
// followed by ending, and nothing follows that.
type phase byte

const (
	connecting  phase = iota // the cluster is asked for a name that the user did not have to type
	naming                   // the user is asked for another name
	needsCode                // the key was removed, so that only a code helps
	attached                 // the session has a name
	suspended                // the client is silent, so the session has left the cluster
	reattaching              // the client is back, and the cluster is asked for its name again
	ending                   // the session ends with this turn of the loop
)

// reason is why a session ends.
type reason byte

const (
	userQuits    reason = iota + 1 // /quit
	nameReleased                   // /release
	inputEnds                      // Ctrl-D, or the end of what is piped in
	linkLost                       // the connection or the channel is gone
	serverStops                    // Serve's context has ended
	noName                         // the user chose no free name in time
	noAnswer                       // the node could not ask the cluster for a name
	unsure                         // it asked, and the answer did not come in time
	sessionEnded                   // in the log, by an operator or from another terminal
	nodeLost                       // the node has been cut off for longer than the name is kept
)

// String returns the reason as the log shows it.
func (r reason) String() string {
	return [...]string{
		userQuits: "/quit", nameReleased: "/release", inputEnds: "end of input", linkLost: "connection gone", serverStops: "this node stops",
		noName: "no name chosen", noAnswer: "no answer from the cluster", unsure: "no answer in time", sessionEnded: "the cluster has ended the session", nodeLost: "cut off for too long",
	}[r]
}

// wanted reports whether the user asked for the end.
func (r reason) wanted() bool { return r == userQuits || r == nameReleased || r == inputEnds }

// ofNode reports whether the end is the node's fault, so that another node may do better.
func (r reason) ofNode() bool {
	return r == serverStops || r == noAnswer || r == unsure || r == nodeLost
}

// parting returns what becomes of the name.
func (r reason) parting() fsm.Parting {
	switch r {
	case userQuits:
		return fsm.SaidBye
	case nameReleased:
		return fsm.GaveUp
	}
	return fsm.LinkLost
}

// maxLinger is how long a session waits for the answer to each line after the end of its input.
const maxLinger = 5 * time.Second

// life is the phase of a session, and why it ends.
//
// The end of input is no phase, because a program can send all its lines before it has a name. The
// session goes through its phases until those lines are answered.
type life struct {
	phase  phase
	before phase     // the phase that ending has interrupted
	reason reason    // zero until the input has ended or the phase is ending
	linger time.Time // until then the session waits for answers after the end of input; may be zero
}

// enter moves to a phase. An ending session only records it.
func (l *life) enter(p phase) {
	if l.phase == ending {
		l.before = p
	} else {
		l.phase = p
	}
}

// reached returns the phase, or the one before it if that is ending.
func (l *life) reached() phase {
	if l.phase == ending {
		return l.before
	}
	return l.phase
}

// asks reports whether what the user enters is a name or a code.
func (l *life) asks() bool { return l.reached() == naming || l.reached() == needsCode }

// away reports whether the session has no name because its client was away.
func (l *life) away() bool { return l.reached() == suspended || l.reached() == reattaching }

// closing reports whether the session takes no more input.
func (l *life) closing() bool { return l.reason != 0 }

// finish ends the session with this turn of the loop. The first reason stays.
func (l *life) finish(r reason) {
	if l.phase != ending {
		*l = life{phase: ending, before: l.phase, reason: r}
	}
}

// endInput ends the session when its lines are answered, or at once if it cannot wait for them.
func (l *life) endInput(wait bool) {
	switch {
	case l.closing():
	case l.asks():
		l.finish(noName)
	case wait:
		l.reason, l.linger = inputEnds, time.Now().Add(maxLinger)
	default:
		l.reason = inputEnds
	}
}

// lingerFrom makes a session that waits for answers wait for one more from a time on.
func (l *life) lingerFrom(t time.Time) {
	if !l.linger.IsZero() {
		l.linger = t.Add(maxLinger)
	}
}
