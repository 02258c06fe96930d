package outbox

import (
	"context"
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/stream"
	"moniker/transport"
)

// MaxQueued is the maximum number of pending commands on a node. Further commands are refused with ErrBusy.
const MaxQueued = 16 << 10

// Stream is this node's stream of numbered commands. The numbers begin at 1 for
// each incarnation. The node keeps a command until it has applied it. When commands may
// have been lost, it sends them again from the first unapplied one. Package fsm/stream has
// the rules by which the state machine executes each command once.
type Stream struct {
	mu           sync.Mutex
	inc          id.Incarnation    // zero while no incarnation is live, in which case nothing can be proposed
	next         uint64            // sequence number of the next command
	queue        []*pendingCommand // unapplied commands, in sequence order
	sent         uint64            // highest sequence number sent to a leader since the last rewind
	lastProgress time.Duration     // boot clock time at which the stream last applied a command, rewound, or became non-empty
	afterGap     bool              // a gap caused the last rewind, and no command was applied since
	wake         base.Signal
	clock        base.Clock
	level        func() uint64 // returns the cluster's feature level; must not block
	timing       *timing.Timing
	proposed     int64 // total number of commands proposed
	resent       int64 // total number of resends
}

type pendingCommand struct {
	number    uint64
	body      []byte
	firstSent time.Duration // when the command was first sent, on the boot clock; negative if it has not been sent
	done      func(fsm.Answer, error)
}

// New returns a stream that is closed. level returns the feature level of the state, and must not block.
func New(clock base.Clock, t *timing.Timing, level func() uint64) *Stream {
	return &Stream{wake: base.NewSignal(), clock: clock, timing: t, level: level}
}

// Open starts the stream of the new incarnation inc. The previous incarnation's stream must be closed. Open must be
// called inside a Machine.View callback in which inc is live. Otherwise inc could end before the stream opens, and
// the stream would never be closed.
func (s *Stream) Open(inc id.Incarnation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inc = inc
	s.next = 1
	s.sent = 0
	s.lastProgress = s.clock.Boot()
	s.afterGap = false
}

// Close ends the stream and fails all pending commands. Commands that were never sent fail with ErrUnsent, and
// commands that were sent fail with sentErr. sentErr should be ErrUnsent if this node has applied the entry that
// ended the incarnation inc, because no command of inc can be applied later. Otherwise sentErr should be ErrUnknown.
func (s *Stream) Close(inc id.Incarnation, sentErr error) {
	s.mu.Lock()
	if s.inc != inc {
		s.mu.Unlock()
		return
	}
	failed := s.queue
	s.inc, s.queue = 0, nil
	s.mu.Unlock()
	for _, p := range failed {
		if p.firstSent < 0 {
			p.done(fsm.Answer{}, base.ErrUnsent)
			continue
		}
		p.done(fsm.Answer{}, sentErr)
	}
}

// Propose adds c to the stream. done is called once, from either the calling goroutine or a goroutine of the node,
// and must not block. If force is set, c is accepted even if the queue is full, which is meant for commands such as
// Detach. Propose refuses a command that exceeds the size limit of its kind, because all replicas would fail to
// decode it and halt. It also refuses a command that needs a higher feature level than the cluster has.
func (s *Stream) Propose(inc id.Incarnation, c fsm.Command, force bool, done func(fsm.Answer, error)) {
	if !fsm.Readable(c) {
		done(fsm.Answer{Code: fsm.BadName}, nil)
		return
	}
	if refusal, newer := fsm.RefuseNewer(c, s.level()); newer {
		done(refusal, nil)
		return
	}
	if err := s.Add(inc, c, force, done); err != nil {
		done(fsm.Answer{}, err)
	}
}

// Add appends c to the stream without checking its size or feature level. If it fails, it returns the error instead
// of calling done, so it is safe to call while holding a lock that done takes.
func (s *Stream) Add(inc id.Incarnation, c fsm.Command, force bool, done func(fsm.Answer, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.inc == 0 || s.inc != inc:
		return base.ErrUnsent
	case len(s.queue) >= MaxQueued && !force:
		return base.ErrBusy
	}
	p := &pendingCommand{number: s.next, firstSent: -1, done: done}
	p.body = fsm.Proposal{From: s.inc, Number: p.number, Command: c}.Encode(nil)
	s.next++
	s.proposed++
	if len(s.queue) == 0 {
		s.lastProgress = s.clock.Boot()
	}
	s.queue = append(s.queue, p)
	s.wake.Notify()
	return nil
}

// NextBundle returns the next commands to send, in order. At most stream.Window commands are in flight, because the
// state machine retains only that many answers.
func (s *Stream) NextBundle() [][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 {
		return nil
	}
	first := s.queue[0].number
	start := max(s.sent+1, first)
	var bundle [][]byte
	size := 0
	for n := start; n < s.next && n < first+stream.Window; n++ {
		p := s.queue[n-first]
		size += len(p.body)
		if size > base.MaxBundleBytes && len(bundle) > 0 {
			break
		}
		if p.firstSent < 0 {
			p.firstSent = s.clock.Boot()
		} else {
			s.resent++
		}
		bundle = append(bundle, p.body)
		s.sent = n
	}
	return bundle
}

// Rewind sends all unapplied commands again. It is called when the leader changed, a
// connection was lost, a leader refused commands, or the state found a gap.
func (s *Stream) Rewind() {
	s.mu.Lock()
	s.sent, s.afterGap = 0, false
	s.lastProgress = s.clock.Boot()
	waiting := len(s.queue) > 0
	s.mu.Unlock()
	if waiting {
		s.wake.Notify()
	}
}

// rewindAfterGap is called when the state machine has refused a command because an earlier command is missing. One
// lost command causes all later commands to be refused, so only the first refusal triggers a rewind. Further refusals
// are ignored until a command is applied.
func (s *Stream) rewindAfterGap() {
	s.mu.Lock()
	alreadyRewound := s.afterGap
	s.mu.Unlock()
	if alreadyRewound {
		return
	}
	s.Rewind()
	s.mu.Lock()
	s.afterGap = true
	s.mu.Unlock()
}

// rewindIfStuck rewinds the stream if commands are pending and none has been applied for a second. The limit is
// longer in a slow cluster.
func (s *Stream) rewindIfStuck() {
	s.mu.Lock()
	stuck := len(s.queue) > 0 && s.clock.Boot()-s.lastProgress > s.timing.AdjustTimeout(base.ProgressTimeout)
	s.mu.Unlock()
	if stuck {
		s.Rewind()
	}
}

// OnApplied handles the local state machine's answer to a command of this stream. If the command has just been
// executed, OnApplied calls its callback and returns the time at which it was first sent. If the answer reports a
// gap, OnApplied rewinds the stream. Other answers are ignored.
func (s *Stream) OnApplied(a fsm.Answer) (first time.Duration, ok bool) {
	switch a.Verdict {
	case stream.Gap:
		s.rewindAfterGap()
		return 0, false
	case stream.Next:
	default:
		return 0, false
	}
	s.mu.Lock()
	if a.From != s.inc || len(s.queue) == 0 || s.queue[0].number != a.Number {
		s.mu.Unlock()
		return 0, false
	}
	p := s.popLocked()
	s.mu.Unlock()
	p.done(a, nil)
	s.wake.Notify()
	return p.firstSent, p.firstSent >= 0
}

// OnRestored completes the pending commands that a restored snapshot includes, using the answers stored in the
// snapshot. last is the highest command number in the snapshot. OnRestored must be called by the goroutine that
// applies entries, so that the answers do not change meanwhile.
func (s *Stream) OnRestored(last uint64, answer func(n uint64) (stream.Answer, bool)) {
	for {
		s.mu.Lock()
		if len(s.queue) == 0 || s.queue[0].number > last {
			s.mu.Unlock()
			return
		}
		p := s.popLocked()
		inc := s.inc
		s.mu.Unlock()
		r, ok := answer(p.number)
		if !ok {
			p.done(fsm.Answer{}, base.ErrUnknown)
			continue
		}
		p.done(fsm.Answer{
			From: inc, Number: p.number, Verdict: stream.Repeat,
			Code: fsm.Code(r.Code), Event: r.Event, Token: r.Token,
		}, nil)
	}
}

// popLocked removes the first command from the queue.
func (s *Stream) popLocked() *pendingCommand {
	p := s.queue[0]
	s.queue[0] = nil
	s.queue = s.queue[1:]
	s.lastProgress = s.clock.Boot()
	s.afterGap = false
	return p
}

// OldestSendTime returns the time at which the oldest unapplied command was first sent.
func (s *Stream) OldestSendTime() (time.Duration, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 || s.queue[0].firstSent < 0 {
		return 0, false
	}
	return s.queue[0].firstSent, true
}

// Incarnation returns the live incarnation, or zero.
func (s *Stream) Incarnation() id.Incarnation {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inc
}

// Counts returns the numbers of proposed commands, resends and pending commands.
func (s *Stream) Counts() (proposed, resent, pending int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.proposed, s.resent, int64(len(s.queue))
}

// Forwarder delivers commands to the leader. leader.Forwarder implements it.
type Forwarder interface {
	CanSend() bool
	SendBundle(ctx context.Context, bundle [][]byte) (*transport.Peer, error)
}

// Run sends the stream to the leader until ctx ends.
func (s *Stream) Run(ctx context.Context, to Forwarder) {
	ticker := time.NewTicker(base.IdleInterval)
	defer ticker.Stop()
	var last *transport.Peer
	var connects uint64
	for {
		var check <-chan time.Time
		if _, _, pending := s.Counts(); pending > 0 {
			check = ticker.C
		}
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		case <-check:
			s.rewindIfStuck()
		}
		if last != nil && last.Connects() != connects {
			s.Rewind() // messages on the old connection may be lost
			connects = last.Connects()
		}
		for to.CanSend() {
			bundle := s.NextBundle()
			if len(bundle) == 0 {
				break
			}
			link, err := to.SendBundle(ctx, bundle)
			if err != nil {
				s.Rewind()
				base.Sleep(ctx, base.RetryInterval) // avoid spinning if the next attempt also fails immediately
				break
			}
			if link != last && link != nil {
				last, connects = link, link.Connects()
			}
		}
	}
}
