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

// MaxQueued is how many commands may wait in a node. More are refused with ErrBusy.
const MaxQueued = 16 << 10

// Stream is this node's stream of numbered commands. The numbers begin at 1 for
// each incarnation. The node keeps a command until it has applied it. When commands may
// have been lost, it sends them again from the first unapplied one. Package fsm/stream has
// the rules by which the state machine executes each command once.
type Stream struct {
	mu       sync.Mutex
	inc      id.Incarnation // zero if none is live, so that nothing can be proposed
	next     uint64         // number of the next command
	queue    []*pending     // unapplied commands, in the order of their numbers
	sent     uint64         // newest number sent to a leader since the last rewind
	progress time.Duration  // boot clock of the last applied command, rewind, or command added to an empty queue
	afterGap bool           // a gap caused the last rewind, and no command was applied since
	wake     base.Signal
	clock    base.Clock
	level    func() uint64 // the feature level of the state; must not block
	timing   *timing.Timing
	proposed int64 // total
	resent   int64 // total
}

type pending struct {
	number uint64
	body   []byte
	first  time.Duration // boot clock when it was first sent; negative if it was not
	done   func(fsm.Answer, error)
}

// New returns a stream that is closed. level returns the feature level of the state, and must not block.
func New(clock base.Clock, t *timing.Timing, level func() uint64) *Stream {
	return &Stream{wake: base.NewSignal(), clock: clock, timing: t, level: level}
}

// Open begins the stream of a new incarnation. The stream of the last one must be closed.
// The caller must be inside a View that shows inc live, so that the goroutine that applies
// the end of inc finds the stream open and closes it.
func (s *Stream) Open(inc id.Incarnation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.openLocked(inc)
}

// OpenWith opens the stream with a first command, which no other caller can overtake.
func (s *Stream) OpenWith(inc id.Incarnation, first fsm.Command, done func(fsm.Answer, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.openLocked(inc)
	_ = s.addLocked(inc, first, true, done) // an open stream takes a command that must be sent
}

func (s *Stream) openLocked(inc id.Incarnation) {
	s.inc = inc
	s.next = 1
	s.sent = 0
	s.progress = s.clock.Boot()
	s.afterGap = false
}

// Close ends the stream and completes all callers. Commands that were never sent get
// ErrUnsent. The others get the error sent: ErrUnsent if this node has applied the end of
// inc, because nothing can be applied after it, or ErrUnknown if it has not seen how inc
// ended.
func (s *Stream) Close(inc id.Incarnation, sent error) {
	s.mu.Lock()
	if s.inc != inc {
		s.mu.Unlock()
		return
	}
	failed := s.queue
	s.inc, s.queue = 0, nil
	s.mu.Unlock()
	for _, p := range failed {
		if p.first < 0 {
			p.done(fsm.Answer{}, base.ErrUnsent)
			continue
		}
		p.done(fsm.Answer{}, sent)
	}
}

// Propose adds c to the stream. done is called once, from this goroutine or one of the
// node, and must not block. must is for commands that end something, which are accepted
// even if the queue is full. Propose refuses a command that is larger than its kind may
// be, because replicas could not decode it and would all stop. It also refuses a command
// that is newer than the cluster's feature level.
func (s *Stream) Propose(inc id.Incarnation, c fsm.Command, must bool, done func(fsm.Answer, error)) {
	if !fsm.Readable(c) {
		done(fsm.Answer{Code: fsm.BadName}, nil)
		return
	}
	if refusal, newer := fsm.RefuseNewer(c, s.level()); newer {
		done(refusal, nil)
		return
	}
	if err := s.Add(inc, c, must, done); err != nil {
		done(fsm.Answer{}, err)
	}
}

// Add is Propose for callers that hold a lock. If it returns an error, it does not call
// done.
func (s *Stream) Add(inc id.Incarnation, c fsm.Command, must bool, done func(fsm.Answer, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addLocked(inc, c, must, done)
}

func (s *Stream) addLocked(inc id.Incarnation, c fsm.Command, must bool, done func(fsm.Answer, error)) error {
	switch {
	case s.inc == 0 || s.inc != inc:
		return base.ErrUnsent
	case len(s.queue) >= MaxQueued && !must:
		return base.ErrBusy
	}
	p := &pending{number: s.next, first: -1, done: done}
	p.body = fsm.Proposal{From: s.inc, Number: p.number, Command: c}.Encode(nil)
	s.next++
	s.proposed++
	if len(s.queue) == 0 {
		s.progress = s.clock.Boot()
	}
	s.queue = append(s.queue, p)
	s.wake.Poke()
	return nil
}

// NextBundle returns the next commands to send, in order. They stay within the window of
// answers that the state keeps.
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
		if size > base.BundleBytes && len(bundle) > 0 {
			break
		}
		if p.first < 0 {
			p.first = s.clock.Boot()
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
	s.progress = s.clock.Boot()
	waiting := len(s.queue) > 0
	s.mu.Unlock()
	if waiting {
		s.wake.Poke()
	}
}

// gap is called when the state has refused a command because one before it is missing. If
// one command is lost, all commands after it are refused. So gap rewinds for the first of
// them only, until a command is applied.
func (s *Stream) gap() {
	s.mu.Lock()
	again := s.afterGap
	s.mu.Unlock()
	if again {
		return
	}
	s.Rewind()
	s.mu.Lock()
	s.afterGap = true
	s.mu.Unlock()
}

// rewindIfStuck rewinds if commands wait and none was applied for a second, or for longer if the cluster is slow.
func (s *Stream) rewindIfStuck() {
	s.mu.Lock()
	stuck := len(s.queue) > 0 && s.clock.Boot()-s.progress > s.timing.Stretch(base.ProgressTimeout)
	s.mu.Unlock()
	if stuck {
		s.Rewind()
	}
}

// Applied handles an answer that this node's own state has given to a command of this
// stream. It completes the caller only if the command was executed now. It rewinds after a
// gap. It returns when the command was first sent.
func (s *Stream) Applied(a fsm.Answer) (first time.Duration, ok bool) {
	switch a.Verdict {
	case stream.Gap:
		s.gap()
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
	s.wake.Poke()
	return p.first, p.first >= 0
}

// Restored completes the commands up to last, which a restored snapshot includes,
// with the answers that the snapshot has. It must be called by the goroutine that applies
// entries, so that the answers do not change meanwhile.
func (s *Stream) Restored(last uint64, answer func(n uint64) (stream.Answer, bool)) {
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
func (s *Stream) popLocked() *pending {
	p := s.queue[0]
	s.queue[0] = nil
	s.queue = s.queue[1:]
	s.progress = s.clock.Boot()
	s.afterGap = false
	return p
}

// Oldest returns when the oldest unapplied command was first sent.
func (s *Stream) Oldest() (time.Duration, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.queue) == 0 || s.queue[0].first < 0 {
		return 0, false
	}
	return s.queue[0].first, true
}

// Incarnation returns the live incarnation, or zero.
func (s *Stream) Incarnation() id.Incarnation {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inc
}

// Counts returns how many commands were proposed, how often one was sent again, and how
// many are unapplied.
func (s *Stream) Counts() (proposed, resent, pending int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.proposed, s.resent, int64(len(s.queue))
}

// Forwarder brings commands to the leader. leader.Forwarder is one.
type Forwarder interface {
	CanSend() bool
	SendBundle(ctx context.Context, bundle [][]byte) (*transport.Peer, error)
}

// Run sends the stream to the leader until ctx ends.
func (s *Stream) Run(ctx context.Context, to Forwarder) {
	look := time.NewTicker(base.IdleInterval)
	defer look.Stop()
	var last *transport.Peer
	var connects uint64
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		case <-look.C:
			s.rewindIfStuck()
			if last != nil && last.Connects() != connects {
				s.Rewind() // messages on the old connection may be lost
				connects = last.Connects()
			}
		}
		for to.CanSend() {
			bundle := s.NextBundle()
			if len(bundle) == 0 {
				break
			}
			link, err := to.SendBundle(ctx, bundle)
			if err != nil {
				s.Rewind()
				base.Pause(ctx, base.RetryInterval) // the next try may fail at once as well
				break
			}
			if link != last && link != nil {
				last, connects = link, link.Connects()
			}
		}
	}
}
