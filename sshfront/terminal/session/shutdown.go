package session

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/terminal/screen"
)

// Exit statuses, as listed in the user documentation.
const (
	exitRefused     = 1
	exitUnreachable = 3
	exitUnknown     = 4

	// exitBroken is the exit status for a terminal whose node is stopping. It equals the status that ssh returns for
	// a broken connection, so that scripts that reconnect after a broken connection also reconnect when a node stops.
	exitBroken = 255
)

// shutdown performs the final steps of a session after its loop has finished.
type shutdown struct {
	*base
	drafts   *draftManager
	runner   *lineRunner
	keyboard *keyboard
	status   *statusArea

	reason endReason
	exit   int // the exit status so far
}

// run detaches the session from the cluster, shows the status of the user's nickname, and waits for the output to be
// written. It returns the exit status.
func (s shutdown) run() int {
	s.reason = s.lifecycle.reason
	if s.kind == clientkind.Resumable && s.reason.isNodeFailure() {
		return s.endForFailover()
	}
	if s.reason == endInputClosed && !s.user.HasNick() && !(s.lifecycle.isClientAway() && s.queue.Idle()) {
		s.reason = endNoNick
		if !s.lifecycle.isAtLoginPrompt() { // the login was not answered in time
			s.reason = s.reportLoginUnanswered(s.queue.Busy())
		}
	}
	if s.reason != endLinkLost {
		s.timeline.CatchUp()
	}
	if s.reason == endServerStopping && s.user.HasNick() {
		s.screen.ShowSystem(s.screen.Text("%s is stopping. %s", s.host.NodeName, s.texts().NickKept())+s.otherNodesHint(s.screen.Text(" Through another node:")), true)
	}
	unsent := s.queue.Drafts()
	s.showDrafts()
	s.showUnsent()
	s.screen.Flush()
	s.screen.Out.StartWriter()
	s.reportFinalReadPositions()
	// When its window is closed, ssh may send EOF and still answer a ping before it exits.
	windowClosed := s.reason == endInputClosed && s.keyboard.ended && s.kind.IsTerminal()
	if s.reason == endLinkLost || s.reason == endServerStopping || windowClosed {
		s.drafts.saveToCluster(unsent)
	}
	s.detach()
	exit, trailer := s.exitStatus(), []byte(nil)
	if s.kind == clientkind.Resumable {
		trailer = resume.AppendJSON(nil, resume.End, resume.Ending{Status: exit})
	}
	s.screen.Close(trailer)
	return exit
}

// endForFailover ends the session on this node and instructs the client to resume on another. Output since the last
// loop iteration is discarded, because the next node produces it again.
func (s *shutdown) endForFailover() int {
	s.reportFinalReadPositions()
	s.screen.CloseWithoutFlush(resume.AppendJSON(nil, resume.End, resume.Ending{MoveOn: true}))
	_ = s.user.Close(fsm.LinkLost, "moves to another node: "+s.reason.String(), s.host.Limits.Goodbye)
	return 0
}

// showDrafts shows the drafts of other places, which the user may have forgotten.
func (s *shutdown) showDrafts() {
	for _, d := range s.queue.Stashed() {
		for _, u := range d.Lines {
			s.screen.ShowResponse(s.screen.Text("Not sent in %s: %s", s.placeTitle(d.Place), u.Text))
		}
	}
}

// showUnsent shows what was typed and will never be sent.
func (s *shutdown) showUnsent() {
	q := s.queue
	named := s.user.HasNick()
	stopped := s.reason == endServerStopping && s.kind == clientkind.Pipe
	if s.reason == endLinkLost || (!named && !s.lifecycle.isClientAway() && len(q.Returned()) == 0 && !stopped) {
		return
	}
	busy := q.Busy() && (named || (!stopped && !s.lifecycle.isClientAway())) // A login in flight is not reported as a command.
	if q.InFlightMessage() != "" {
		s.screen.ShowRefusal(texts.MaybeSent(s.screen.Prefs.Lang, q.InFlightMessage()))
	} else if busy {
		s.screen.ShowRefusal(s.screen.Text("It is not known whether your last command was done."))
	}
	unsent := q.Drain()
	piped := (s.kind == clientkind.Terminal || s.kind == clientkind.Script) && s.keyboard.ended // An interactive user's Ctrl-D does not close the input.
	if draft := strings.TrimSpace(s.screen.Editor.Typed()); piped && draft != "" {
		unsent = slices.Insert(unsent, 0, draft)
		q.Prompt.Rewrite("")
	}
	for _, text := range unsent {
		s.screen.ShowRefusal(s.screen.Text("Not sent: %s", text))
		s.exit = exitRefused
	}
	if piped && len(unsent) > 0 {
		s.screen.ShowRefusal(s.screen.Text("To pipe text in, connect without a terminal (-T), or use: ssh HOST send ROOM"))
	}
	if stopped && !s.keyboard.ended {
		s.screen.ShowRefusal(s.screen.Text("Your input was not read to its end, because %s is stopping. The rest was not sent.", s.host.NodeName))
	}
	q.StatusHint = ""
	s.status.update()
	unexpected := s.reason == endServerStopping || s.reason == endNodeLost || s.reason == endByCluster
	if draft := s.screen.Editor.Typed(); unexpected && draft != "" && s.kind != clientkind.Pipe {
		s.screen.ShowResponse(s.screen.Text("Not sent: %s", draft))
	}
	if busy {
		s.exit = exitUnknown
	}
}

// reportFinalReadPositions marks the delivered messages as read when the user leaves or the node stops. Only a reply
// to a ping proves that messages were delivered. Input from the client is no proof, because it may have been sent
// long ago. EOF is no proof either, because a broken connection also causes EOF.
func (s *shutdown) reportFinalReadPositions() {
	if !s.reason.isUserInitiated() && (s.reason != endServerStopping || !s.user.HasNick()) {
		return
	}
	s.screen.Out.WaitDrained(drainTimeout)
	written := s.screen.Out.TakeWrittenReadMarks() // Take the marks first, because the reply confirms only output written before the ping.
	answers := s.conn.Answers(drainTimeout)
	if answers {
		reportReadPositions(s.user.Seat(), written)
	}
	// The EOF came from a lost connection, or from closing one channel of a shared connection.
	if s.reason.isUserInitiated() && s.keyboard.ended && (!answers || s.ctx.Err() != nil) {
		s.reason = endLinkLost
	}
}

// reportReadPositions reports to the node the read positions whose output the client has acknowledged.
func reportReadPositions(seat host.Seat, marks screen.Marks) {
	for _, m := range marks {
		seat.Read(m.Place, m.At)
	}
}

// detach ends the session in the cluster, releasing the nickname after /release, and shows whether the user still
// owns the nickname.
func (s *shutdown) detach() {
	u, released := s.texts(), s.reason == endNickReleased
	err := s.user.Close(s.reason.detachMode(), s.reason.String(), s.detachTimeout())
	switch {
	case s.kind == clientkind.Pipe && released && err != nil:
		s.screen.ShowRefusal(u.NickAfter(true, err))
		s.exit = exitUnknown
	case s.kind == clientkind.Pipe:
	case s.reason == endNoNick:
		s.screen.ShowResponse(s.screen.Text("You have chosen no nickname, so this session has ended."))
	case s.reason.isUserInitiated() && u.Nick.Key != "":
		s.screen.ShowResponse(strings.TrimSpace(s.screen.Text("Bye. %s", u.NickAfter(released, err))))
	}
}

// detachTimeout returns how long to wait for the cluster to confirm the end of the session.
func (s *shutdown) detachTimeout() time.Duration {
	if s.reason.isNodeFailure() || s.reason == endLinkLost || s.mustHoldInput() {
		return s.host.Limits.Goodbye
	}
	return s.host.Limits.Commit
}

func (s *shutdown) exitStatus() int {
	exit := s.exit
	switch s.reason {
	case endNoNick, endByCluster:
		exit = exitRefused
	case endClusterUnreachable, endNodeLost:
		exit = exitUnreachable
	case endOutcomeUnknown:
		exit = exitUnknown
	}
	switch {
	case s.kind != clientkind.Pipe && s.reason == endServerStopping:
		return exitBroken
	case s.kind == clientkind.Pipe && s.runner.outcomeUnknown:
		return exitUnknown
	case s.screen.HadRefusal(), s.kind == clientkind.Script && s.queue.HasDropped:
		return max(exit, exitRefused)
	}
	return exit
}
