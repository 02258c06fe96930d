package session

import (
	"context"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/turn"
	"moniker/sshfront/line"
)

// why is the reason for which a session ends.
type why byte

const (
	userQuits    why = iota + 1 // /quit
	givesUp                     // /release: the name is given up
	inputEnds                   // Ctrl-D, or the end of what is piped in
	linkLost                    // the connection or the channel is gone
	serverStops                 // Serve's context has ended
	noName                      // the user chose no free name in time
	noAnswer                    // the node could not ask the cluster for a name
	unsure                      // it asked, and the answer did not come in time
	sessionEnded                // in the log, by an operator or from another terminal
	nodeLost                    // the node has been cut off for longer than the name is kept
)

// surprises reports whether the user is connected and did not expect the end.
func (w why) surprises() bool { return w == serverStops || w == nodeLost || w == sessionEnded }

// String returns the reason as it stands in the log.
func (w why) String() string {
	return [...]string{
		userQuits: "/quit", givesUp: "/release", inputEnds: "end of input", linkLost: "connection gone", serverStops: "this node stops",
		noName: "no name chosen", noAnswer: "no answer from the cluster", unsure: "no answer in time", sessionEnded: "ended in the log", nodeLost: "cut off for too long",
	}[w]
}

// parting returns what becomes of the name.
func (w why) parting() fsm.Parting {
	switch w {
	case userQuits:
		return fsm.SaidBye
	case givesUp:
		return fsm.GaveUp
	}
	return fsm.LinkLost
}

// brokeOff is the exit status of a session at a terminal whose node stops. ssh itself gives it when
// a connection breaks, so that scripts which connect again then do so here, too.
const brokeOff = 255

const settleMost = time.Second // to write the last lines, and then to hear from the client

// ending is the end of a session, once it has begun.
type ending struct {
	why    why
	linger time.Time // until then the session waits for answers to what was typed
	unsent int       // the exit status because of input that was not sent, or may not have been
}

// until returns the end of linger. It is zero while the session goes on.
func (e *ending) until() time.Time {
	if e == nil {
		return time.Time{}
	}
	return e.linger
}

// waits reports whether the session has to wait for answers to what was typed.
func (e *ending) waits(s *Session) bool { return !e.linger.IsZero() && !s.input.idle() }

// finish begins the end of the session. The first reason stays, except that any other one
// replaces the end of input.
func (s *Session) finish(w why) {
	if s.over != nil && (s.over.why != inputEnds || w == inputEnds) {
		return
	}
	if w == inputEnds && s.login.naming {
		w = noName
	}
	s.over = &ending{why: w}
	if w == inputEnds && !s.held() {
		s.over.linger = time.Now().Add(lingerMost)
	}
}

// end leaves the cluster, tells the user what becomes of their name, and waits for the writer.
// It returns the exit status.
func (s *Session) end() int {
	defer s.host.audience.leave(&s.view.listener)
	if s.movesOn() {
		return s.handOver()
	}
	if s.over.why == inputEnds && s.me.Key == "" {
		if s.over.why = noName; !s.login.naming { // the login was not answered in time
			s.over.why = s.nameless(s.input.busy)
		}
	}
	if s.over.why != linkLost {
		s.catchUp(s.view.feed.Head())
	}
	if s.over.why == serverStops && s.me.Key != "" {
		r := s.reasons()
		s.screen.system(s.host.NodeName+" is stopping. "+r.nameKept()+r.otherNodes("Through another node"), true)
	}
	unsent := s.input.unsent()
	s.tellUnsent()
	s.screen.flush()
	s.out.start()
	s.noteLastRead()
	if (s.over.why == linkLost || s.over.why == serverStops) && !s.elsewhere() {
		s.keepDraft(unsent)
	}
	if s.me.Key != "" {
		s.log("left", "because", s.over.why.String())
		s.host.counts.ended.Add(1)
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.leaveLimit())
	_, err := s.seat.Leave(ctx, s.over.why.parting())
	cancel()
	if err != nil && s.over.why == givesUp && s.screen.plain() {
		s.screen.refuse(s.reasons().nameAfter(true, err))
		s.over.unsent = 4
	}
	s.bye(err)
	s.screen.finishPresenceLine()
	last := s.ed.AppendClear(s.host.buffers.take())
	last = append(last, s.screen.above...)
	if !s.term.Dumb() {
		last = append(last, line.End...)
	}
	status := max(s.over.status(), s.screen.failed)
	if s.over.why == serverStops && !s.screen.plain() {
		status = brokeOff
	}
	if s.carried != nil {
		last = s.lastFrames(last, status)
	}
	s.out.put(last, s.screen.aside, s.screen.marks)
	s.out.close()
	return status
}

// noteLastRead notes as read what has reached a user who leaves. Only an answer of the client
// proves that. Typed text may have been under way for long, and a connection that breaks ends
// the input, too.
func (s *Session) noteLastRead() {
	if s.over.why != userQuits && s.over.why != givesUp && s.over.why != inputEnds {
		return
	}
	s.out.settle(settleMost)
	written := s.out.takeWritten() // before the question, because the answer proves no more
	answers := s.conn.Answers(settleMost)
	if answers {
		noteRead(s.seat, written)
	}
	if s.in == nil && (!answers || s.ch.Context.Err() != nil) { // the client may have closed one of several channels
		s.over.why = linkLost
	}
}

// leaveLimit returns how long to wait until the cluster has answered Leave.
func (s *Session) leaveLimit() time.Duration {
	switch s.over.why {
	case serverStops, linkLost, noAnswer, unsure, nodeLost:
		return s.host.Limits.Goodbye
	}
	if s.held() {
		return s.host.Limits.Goodbye
	}
	return s.host.Limits.Commit
}

// tellUnsent tells the user what was typed and will never be sent.
func (s *Session) tellUnsent() {
	stopped := s.over.why == serverStops && s.screen.plain()
	if s.over.why == linkLost || s.me.Key == "" && len(s.input.back) == 0 && !stopped {
		return
	}
	busy := s.input.busy && (s.me.Key != "" || !stopped) // else it is the login, and no command
	if busy && s.input.under == "" {
		s.screen.refuse("It is not known whether your last command was done.")
	}
	if s.input.under != "" {
		s.screen.refuse("It is not known whether this was sent: " + s.input.under)
	}
	for _, text := range slices.Concat(s.input.back, s.input.waiting()) {
		s.screen.refuse("Not sent: " + text)
		s.over.unsent = 1
	}
	if stopped && s.in != nil {
		s.screen.refuse("Your input was not read to its end, because " + s.host.NodeName + " is stopping. The rest was not sent.")
		s.over.unsent = 1
	}
	s.input.back, s.input.queue, s.input.note = nil, nil, ""
	s.status() // the loop, which did this in each turn, is over
	if draft := s.ed.Typed(); s.over.why.surprises() && draft != "" && !s.screen.plain() {
		s.screen.answer("Not sent: " + draft)
	}
	if busy {
		s.over.unsent = 4
	}
}

// bye tells the user what becomes of their name.
func (s *Session) bye(err error) {
	switch s.over.why {
	case noName:
		if !s.screen.plain() {
			s.screen.answer("You have chosen no name, so this session has ended.")
		}
	case userQuits, givesUp, inputEnds:
		if s.me.Key != "" && !s.screen.plain() {
			s.screen.answer("Bye. " + s.reasons().nameAfter(s.over.why == givesUp, err))
		}
	}
}

// status returns the exit status.
func (e *ending) status() int {
	switch e.why {
	case noName, sessionEnded:
		return 1
	case noAnswer, nodeLost:
		return 3
	case unsure:
		return 4
	}
	return e.unsent
}

// putOut ends the session and tells the user why, unless it ends already or why is "".
func (s *Session) putOut(why string) {
	if why == "" || s.over != nil {
		return
	}
	s.client.TurnedAway()
	if s.me.Key == "" {
		s.screen.refuse(why)
	} else {
		s.screen.system(why, true)
	}
	s.finish(sessionEnded)
}

// nameless tells a user without a name that the other nodes do not answer, and returns why the
// session ends. asked tells that a name or a code was sent, so that it may have been applied.
func (s *Session) nameless(asked bool) why {
	why, so := noAnswer, "it cannot give out names now."
	switch {
	case asked && s.login.naming:
		why, so = unsure, "nobody knows yet whether you have a name now."
	case asked:
		why, so = unsure, "nobody knows yet whether you are "+s.login.asked.Display+" now."
	}
	s.screen.refuse(s.host.NodeName + " has no answer from the other nodes, so " + so + s.reasons().otherNodes("Through another node"))
	return why
}

// ended ends the session because it has ended in the log, and tells the user why.
func (s *Session) ended(w turn.Why) {
	if why := s.client.Banned(); w == turn.Barred && why != "" {
		s.putOut(why)
		return
	}
	s.screen.system(s.reasons().sessionEnded(w), true)
	s.finish(sessionEnded)
}
