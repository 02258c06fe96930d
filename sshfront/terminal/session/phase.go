package session

import (
	"time"

	"moniker/fsm"
)

// phase is the stage of a session's lifecycle.
//
//	connecting ─▶ attached ─▶ suspended ─▶ reattaching ─▶ attached
//	    │  ▲         │                          │
//	    ▼  │         ▼                          ▼
//	choosingNick, needsCode: the nickname was refused or lost, or the key was removed
//
// A session that "moniker chat" resumes from another node starts in the reattaching phase. Any phase can be followed
// by the ending phase, which is final.
type phase byte

const (
	connecting   phase = iota // the session is claiming a nickname without prompting the user
	choosingNick              // the user is prompted for another nickname
	needsCode                 // the key was removed, and only a code from /key add can restore it
	attached                  // the session holds a nickname
	suspended                 // the client is unresponsive, so the session has detached from the cluster
	reattaching               // the client is back, and the session is reclaiming its nickname
	ending                    // the session ends in this iteration of the loop
)

// endReason is the reason why a session ends.
type endReason byte

const (
	endQuit               endReason = iota + 1 // the user typed /quit
	endNickReleased                            // the user released the nickname with /release
	endInputClosed                             // the user pressed Ctrl-D, or piped input reached EOF
	endLinkLost                                // the connection or the channel is gone
	endServerStopping                          // Serve's context has ended
	endNoNick                                  // the user did not choose a free nickname in time
	endClusterUnreachable                      // the node could not send the nickname claim, or the client must log in again
	endOutcomeUnknown                          // a request was sent, but its result did not arrive in time
	endByCluster                               // an operator or another terminal ended the session through a committed command
	endNodeLost                                // the node has been cut off for so long that the nickname may have expired
)

// String returns the reason as the log shows it.
func (r endReason) String() string {
	return [...]string{
		endQuit: "/quit", endNickReleased: "/release", endInputClosed: "end of input", endLinkLost: "connection gone", endServerStopping: "this node stops",
		endNoNick: "no name chosen", endClusterUnreachable: "no answer from the cluster", endOutcomeUnknown: "no answer in time",
		endByCluster: "the cluster has ended the session", endNodeLost: "cut off for too long",
	}[r]
}

// isUserInitiated reports whether the user asked to end the session.
func (r endReason) isUserInitiated() bool {
	return r == endQuit || r == endNickReleased || r == endInputClosed
}

// isNodeFailure reports whether the session ends because of a problem with this node, so that another node may be
// able to serve it.
func (r endReason) isNodeFailure() bool {
	return r == endServerStopping || r == endClusterUnreachable || r == endOutcomeUnknown || r == endNodeLost
}

// detachMode returns how the session detaches, which determines whether its nickname is released or left to expire.
func (r endReason) detachMode() fsm.EndReason {
	switch r {
	case endQuit:
		return fsm.SaidBye
	case endNickReleased:
		return fsm.ReleasedNick
	}
	return fsm.LinkLost
}

// maxLinger is how long a session whose input has ended waits for the cluster to answer each remaining line.
const maxLinger = 5 * time.Second

// lifecycle holds the phase of a session and the reason why it ends.
//
// The end of input is not a phase, because a program can send all its lines before it has a nickname. The session
// continues through its phases until those lines are answered.
type lifecycle struct {
	phase         phase
	previousPhase phase     // the phase that preceded the ending phase
	reason        endReason // why the session ends; zero until the input has ended or the ending phase has begun
	lingerUntil   time.Time // deadline for outstanding results after the end of input; may be zero
}

// enterPhase moves to phase p. If the session is already ending, p is only recorded as its last active phase.
func (l *lifecycle) enterPhase(p phase) {
	if l.phase == ending {
		l.previousPhase = p
	} else {
		l.phase = p
	}
}

// lastActivePhase returns the current phase or, if the session is ending, the phase before that.
func (l *lifecycle) lastActivePhase() phase {
	if l.phase == ending {
		return l.previousPhase
	}
	return l.phase
}

// isAtLoginPrompt reports whether the user is being prompted for a nickname or a code.
func (l *lifecycle) isAtLoginPrompt() bool {
	return l.lastActivePhase() == choosingNick || l.lastActivePhase() == needsCode
}

// isClientAway reports whether the session is suspended or reattaching, and therefore holds no nickname.
func (l *lifecycle) isClientAway() bool {
	return l.lastActivePhase() == suspended || l.lastActivePhase() == reattaching
}

// isClosing reports whether the session has stopped accepting input.
func (l *lifecycle) isClosing() bool { return l.reason != 0 }

// finish ends the session in the current loop iteration. If it is called more than once, the first reason wins.
func (l *lifecycle) finish(r endReason) {
	if l.phase != ending {
		*l = lifecycle{phase: ending, previousPhase: l.phase, reason: r}
	}
}

// endInput records the end of input. If wait is true, the session ends once its queued lines are answered. Otherwise
// it ends immediately.
func (l *lifecycle) endInput(wait bool) {
	switch {
	case l.isClosing():
	case l.isAtLoginPrompt():
		l.finish(endNoNick)
	case wait:
		l.reason, l.lingerUntil = endInputClosed, time.Now().Add(maxLinger)
	default:
		l.reason = endInputClosed
	}
}

// extendLinger moves the deadline for outstanding results to maxLinger after t, if such a deadline is set.
func (l *lifecycle) extendLinger(t time.Time) {
	if !l.lingerUntil.IsZero() {
		l.lingerUntil = t.Add(maxLinger)
	}
}
