// Package memlog is the core of the fake cluster. It drives a real state machine and an in-memory archive from a log
// without Raft. It imports no layer above fsm, so the tests of all those layers can use it. Package
// test/support/fakecluster adds nodes, seats and a lagging replica.
package memlog

import (
	"fmt"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/support/memarchive"
)

// Log turns commands into entries and applies them. It is not safe for concurrent use.
type Log struct {
	State   *fsm.State
	Archive memarchive.Archive
	Index   id.Index                  // index of the last entry
	Numbers map[id.Incarnation]uint64 // the last sequence number of each incarnation
	Now     id.Time                   // cluster time, which only the test advances
	Start   time.Time                 // the wall clock at cluster time zero
}

// Entry is an encoded entry with one command.
type Entry struct {
	index id.Index
	data  []byte
}

// New returns an empty log whose wall clock begins at start.
func New(start time.Time) *Log {
	return &Log{State: fsm.New(), Numbers: map[id.Incarnation]uint64{}, Start: start}
}

// Wall returns the wall clock.
func (l *Log) Wall() time.Time { return l.Start.Add(time.Duration(l.Now) * time.Microsecond) }

// Commit appends a command and applies it at once.
func (l *Log) Commit(from id.Incarnation, c fsm.Command) fsm.Outcome {
	return l.Apply(l.Append(from, c))
}

// Append returns the next entry without applying it. If the command needs a sequence number, it gets the next number
// of the proposing incarnation.
func (l *Log) Append(from id.Incarnation, c fsm.Command) Entry {
	p := fsm.Proposal{From: from, Command: c}
	if c.Kind() > fsm.KindExit && c.Kind() != fsm.KindRaiseLevel {
		l.Numbers[from]++
		p.Number = l.Numbers[from]
	}
	l.Index++
	stamp := fsm.Stamp{Term: 1, Now: l.Now, Wall: id.Wall(l.Wall().UnixMicro()), Check: l.State.Check()}
	return Entry{l.Index, fsm.EncodeEntry(nil, stamp, 1, p.Encode(nil))}
}

// Apply applies an entry to the state and the archive.
func (l *Log) Apply(e Entry) fsm.Outcome {
	out := e.ApplyTo(l.State)
	l.Archive.Apply(e.index, out.Archive)
	return out
}

// ApplyTo applies the entry to st. It panics on error instead of failing the test, because it may be called from any
// goroutine.
func (e Entry) ApplyTo(st *fsm.State) fsm.Outcome {
	out, err := st.Apply(e.index, 1, e.data)
	if err != nil {
		panic(fmt.Errorf("entry %d: %w", e.index, err))
	}
	return out
}
