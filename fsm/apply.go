package fsm

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/ownerlog"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// Outcome is the result of applying a log entry.
type Outcome struct {
	Answers []Answer // one per proposal, in order
	Events  []turn.Event

	// Overtaken lists the terminal sessions whose user advanced a read position from another session. Nodes need this
	// list because a change of read position emits no event. The list is not part of the rolling hash and may contain
	// duplicates.
	Overtaken []id.Session

	// Archive holds the rows and erasures that the entry adds to the archive. It is not part of the hash.
	Archive archival.Changes
}

// Diverged is the error of a replica whose state differs from the leader's.
type Diverged struct {
	Index       id.Index
	Have, Wants uint64
}

func (d Diverged) Error() string {
	return fmt.Sprintf("fsm: this replica has diverged from the leader: at entry %d its hash is %016x, the leader's %016x", d.Index, d.Have, d.Wants)
}

// tx is the context in which a command runs: the state, the current log entry and the proposing incarnation.
type tx struct {
	*State
	*turn.Turn
	from      id.Incarnation
	overtaken []id.Session     // collected for Outcome.Overtaken
	changes   archival.Changes // collected for Outcome.Archive
}

// Apply applies the log entry with the given Raft index and term. If the entry is damaged or unknown, or if the
// replica's state differs from the leader's, Apply changes nothing and returns an error. The replica must then stop.
// Apply panics if entries are applied twice or out of order.
func (s *State) Apply(index id.Index, term uint64, data []byte) (Outcome, error) {
	return s.apply(index, term, data, true)
}

// ApplyUnchecked applies an entry without comparing the replica's hash with the leader's. It is for callers that know
// of a divergence and choose to continue. The entry has the same effect as with Apply.
func (s *State) ApplyUnchecked(index id.Index, term uint64, data []byte) (Outcome, error) {
	return s.apply(index, term, data, false)
}

func (s *State) apply(index id.Index, term uint64, data []byte, check bool) (Outcome, error) {
	if index <= s.meta.applied {
		panic(fmt.Sprintf("fsm: entry %d applied after %d", index, s.meta.applied))
	}
	e, err := DecodeEntry(data)
	if err != nil {
		return Outcome{}, fmt.Errorf("entry %d: %w", index, err)
	}
	if err := s.checkDivergence(e.Check); check && err != nil {
		return Outcome{}, err
	}
	for _, p := range e.Proposals {
		if c, raises := p.Command.(RaiseLevel); raises && c.Level > Newest {
			return Outcome{}, TooNew{c.Level}
		}
	}
	s.meta.applied = index
	s.advanceClusterTime(e.Stamp, term)
	s.turn.Begin(index, s.meta.now, s.meta.wall)
	out := Outcome{Answers: make([]Answer, len(e.Proposals))}
	t := &tx{State: s, Turn: &s.turn}
	for i, p := range e.Proposals {
		out.Answers[i] = s.execute(t, p)
	}
	out.Events = s.turn.Events
	out.Overtaken = t.overtaken
	out.Archive = t.changes
	s.updateRollingHash(data, out)
	return out, nil
}

// advanceClusterTime sets cluster time from an entry's stamp. It ignores a stamp that was made in a different term or
// that would move time backwards. The entry's commands run in either case.
func (s *State) advanceClusterTime(st Stamp, term uint64) {
	if st.Term != term || st.Now < s.meta.now {
		return
	}
	s.meta.term = max(s.meta.term, term)
	s.meta.now = st.Now
	s.meta.wall = st.Wall
}

// execute runs a proposal, unless it is a duplicate, is out of order in its stream, or comes from an incarnation that
// has ended.
func (s *State) execute(t *tx, p Proposal) Answer {
	t.from = p.From
	firstEvent := len(t.Events)
	if p.Number == 0 {
		a := p.Command.run(t)
		t.propagateEvents(firstEvent)
		a.From, a.Verdict = p.From, stream.Next
		return a
	}
	verdict, known := s.streams.Judge(p.From, p.Number)
	a := Answer{From: p.From, Number: p.Number, Verdict: verdict, Code: Code(known.Code), Event: known.Event, Token: known.Token}
	switch verdict {
	case stream.Ended:
		a.Code = Stale
		return a
	case stream.Gap, stream.Repeat:
		t.markErasedOnRetry(known.Event)
		return a
	}
	s.lease.Heard(t.Turn, p.From, t.leaseTTL())
	r := p.Command.run(t)
	s.streams.Note(t.Turn, p.From, stream.Answer{Code: uint16(r.Code), Event: r.Event, Token: r.Token})
	t.propagateEvents(firstEvent)
	r.From = p.From
	r.Number = p.Number
	r.Verdict = stream.Next
	return r
}

// propagateEvents updates the other tables for the events that a command emitted, starting at index firstEvent. It
// closes the streams of ended incarnations. For users who left, it records the time and the @here mentions that
// reached them, clears their away and idle status, withdraws their bot commands and deletes guest records. It also
// appends ownership changes to the ownership log, and removes the log entries of erased users.
func (t *tx) propagateEvents(firstEvent int) {
	for _, e := range t.Events[firstEvent:] {
		switch e.Kind {
		case turn.NodeDown:
			t.streams.Close(t.Turn, e.Session.Incarnation)
		case turn.Detached:
			if e.Cause != turn.ForCommand && !e.Command {
				t.users.RecordOffline(t.Turn, e.Identity)
				t.rooms.KeepHeres(t.Turn, e.Identity, e.Began)
			}
			t.presence.ClearIdle(t.Turn, e.Session)
		case turn.Freed, turn.Reserved:
			if !t.hasActiveNick(e.Identity) {
				t.presence.ClearAway(t.Turn, e.Identity)
				t.bots.Withdraw(t.Turn, e.Identity)
			}
			t.deleteDepartedGuest(e.Identity)
		case turn.Forgotten:
			t.ownerLog.Forget(t.Turn, e.Identity)
		}
		if e.OfOwnership() {
			t.users.NicksChanged(e.Identity)
			m, _ := t.members.Member(e.Node)
			t.ownerLog.Add(t.Turn, e.Key, ownerlog.Entry{
				ID: e.ID, Kind: e.Kind, Cause: e.Cause, At: e.At, Wall: e.Wall, Token: e.Token,
				Identity: e.Identity, Session: e.Session, Node: m.Name, By: e.By, Nick: e.Nick,
			}, t.ownerLogLimits())
		}
	}
}

// checkDivergence returns Diverged if this replica's hash at c.Index differs from the leader's.
func (s *State) checkDivergence(c Check) error {
	if have, ok := s.CheckAt(c.Index); ok && have.Hash != c.Hash {
		return Diverged{Index: c.Index, Have: have.Hash, Wants: c.Hash}
	}
	return nil
}

// CheckAt returns the rolling hash as it was at the given log index. Only the hashes of the last 1024 applied entries
// are available.
func (s *State) CheckAt(index id.Index) (c Check, ok bool) {
	i, ok := slices.BinarySearchFunc(s.meta.hashes, index, func(c Check, index id.Index) int { return cmp.Compare(c.Index, index) })
	if !ok {
		return Check{}, false
	}
	return s.meta.hashes[i], true
}

// updateRollingHash adds the entry, its answers, its events and the rows it changed to the rolling
// hash.
func (s *State) updateRollingHash(data []byte, out Outcome) {
	e := &s.scratch
	e.Reset()
	for i := range out.Answers {
		out.Answers[i].encode(e.Coder())
	}
	for _, ev := range out.Events {
		ev.Encode(e)
	}
	h := sha256.New()
	h.Write(s.meta.hash[:])
	h.Write(data)
	h.Write(e.Bytes())
	h.Write(s.turn.Journal.Bytes())
	h.Sum(s.meta.hash[:0])
	s.meta.hashes = append(s.meta.hashes, Check{Index: s.meta.applied, Hash: binary.BigEndian.Uint64(s.meta.hash[:])})
	if len(s.meta.hashes) > maxRecentHashes {
		s.meta.hashes = s.meta.hashes[len(s.meta.hashes)-maxRecentHashes:]
	}
}
