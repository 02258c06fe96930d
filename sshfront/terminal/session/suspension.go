package session

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
)

// suspender handles a client that stops responding, for example because the laptop is closed or ssh is suspended. The
// session leaves its seat, so that other users see the user as gone, and stops writing. When the client is back, the
// session reclaims its nickname on a new seat. The terminal, the place and the draft are preserved.
type suspender struct {
	*base
	login  *loginFlow
	drafts *draftManager

	silent      bool      // the client is not responding
	lastHeard   time.Time // when the unresponsive client last responded
	promptPhase phase     // the login prompt that was interrupted, if the session had no nickname
	left        bool      // the session has finished leaving its old seat
}

// syncPhase suspends or resumes the session depending on whether the client responds. A nickname claim in flight
// completes first, because its answer applies to the seat that a suspension leaves.
func (s *suspender) syncPhase() {
	switch p := s.lifecycle.phase; {
	case s.silent && (s.lifecycle.isClosing() || s.login.claimsInFlight > 0):
	case s.silent && p == attached:
		s.suspend()
	case s.silent && s.lifecycle.isAtLoginPrompt() && !s.queue.Busy():
		s.promptPhase = p
		s.lifecycle.enterPhase(suspended)
		s.login.absence = reattachState{}
	case !s.silent && p == suspended:
		s.resumeSession()
	}
}

func (s *suspender) suspend() {
	s.login.absence = reattachState{name: s.user.Nick(), since: s.lastHeard}
	s.drafts.snapshotUnsent()
	s.drafts.saveToCluster(s.queue.Drafts()) // Save the drafts, because the user may log in elsewhere or the connection may never recover.
	if s.kind != clientkind.Pipe {
		s.queue.HoldWaiting() // The user may move to another terminal before these lines can be sent.
	}
	s.clearNick("the client is silent")
	s.lifecycle.enterPhase(suspended)
	s.outage, s.left = host.Outage{}, false
	seat := s.user.Seat()
	s.callAsync(func(ctx context.Context) func() {
		_, _ = seat.Leave(ctx, fsm.LinkLost) // If this fails, the session ends when the node's lease expires.
		return func() {
			s.left = true
			if s.lifecycle.phase == reattaching {
				s.reattach()
			}
		}
	})
}

// resumeSession reclaims the nickname after the client responds again. The claim waits until the old seat has been
// left, because the old session would otherwise be shown as another terminal.
func (s *suspender) resumeSession() {
	if s.login.absence.name.Key == "" {
		s.lifecycle.enterPhase(s.promptPhase)
		s.login.deadline = time.Now().Add(s.host.Limits.Login)
		return
	}
	s.lifecycle.enterPhase(reattaching)
	if s.left {
		s.reattach()
	}
}

// reattach reclaims the nickname on a new seat. While the node is cut off, reattach keeps retrying instead of ending
// the session, because the session holds the user's draft.
func (s *suspender) reattach() {
	away := &s.login.absence
	away.retry = time.Time{}
	if s.lifecycle.phase != reattaching {
		return
	}
	if s.queue.Busy() || s.host.CutOff() != "" {
		s.queue.StatusHint = s.screen.Text("%s cannot reach the others yet", s.host.NodeName)
		away.retry = time.Now().Add(reattachRetryDelay)
		return
	}
	s.queue.StatusHint = ""
	if s.login.checkAdmission() {
		s.user.Reopen()
		s.login.reclaimNick()
	}
}
