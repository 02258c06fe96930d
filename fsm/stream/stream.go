// Package stream ensures that commands are executed exactly once. Each incarnation numbers its commands from 1. The
// next command in sequence is executed, a retry gets the original result, and a command that skips a number is
// refused. This is the client session scheme from section 6.3 of the Raft thesis (Ongaro, 2014), with each node as a
// client.
package stream

import (
	"cmp"
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Window is the number of command results that a stream retains. A node never has more than Window commands in
// flight, so the result of any command that it retries is still available.
const Window = 1024

// Answer is the stored result of an executed command.
type Answer struct {
	Code  uint16
	Event id.Event
	Token id.Token
}

// Stream tracks the executed commands of one incarnation.
type Stream struct {
	ID   id.Incarnation
	Last uint64   // sequence number of the last executed command
	Ring []Answer // the most recent results, oldest first; append-only, because snapshot images share the slice
}

// Key returns the incarnation.
func (s Stream) Key() id.Incarnation { return s.ID }

// Serialize implements wire.Serializable.
func (s *Stream) Serialize(x *wire.Coder) {
	wire.Fixed64(x, &s.ID)
	wire.Uint(x, &s.Last)
	wire.List(x, &s.Ring, Window, func(x *wire.Coder, a *Answer) { a.serialize(x) })
}

func (a *Answer) serialize(x *wire.Coder) {
	wire.Uint(x, &a.Code)
	a.Event.Serialize(x)
	wire.Uint(x, &a.Token)
}

// Verdict says what to do with a numbered command.
type Verdict byte

// Verdicts.
const (
	Next   Verdict = iota + 1 // the command is next in sequence: execute it, then record the result with Table.Note
	Repeat                    // the command has already been executed
	Gap                       // an earlier command is missing: refuse this one
	Ended                     // the stream has ended: refuse the command
)

// Table holds the streams of live incarnations.
type Table struct {
	rows streamMap
}

type streamMap table.Map[id.Incarnation, Stream]

// New returns an empty table.
func New() *Table {
	return &Table{rows: table.NewMap[id.Incarnation, Stream](
		func(k id.Incarnation) uint32 { return uint32(k) }, cmp.Compare[id.Incarnation], nil)}
}

// Open starts the stream of an incarnation. Its first command has number 1.
func (t *Table) Open(tn *turn.Turn, inc id.Incarnation) {
	s := Stream{ID: inc}
	t.rows.Put(s)
	s.Serialize(tn.Journal.Put(table.Streams))
}

// Close ends the stream of an incarnation. Unapplied commands will never run.
func (t *Table) Close(tn *turn.Turn, inc id.Incarnation) {
	t.rows.Delete(inc)
	tn.Journal.Delete(table.Streams, "")
}

// Judge decides how to handle an incarnation's command with sequence number n. For a retry, it also returns the
// original result.
func (t *Table) Judge(inc id.Incarnation, n uint64) (Verdict, Answer) {
	s, ok := t.rows.Get(inc)
	switch {
	case !ok:
		return Ended, Answer{}
	case n == s.Last+1:
		return Next, Answer{}
	case n > s.Last:
		return Gap, Answer{}
	}
	a, _ := s.lookupAnswer(n)
	return Repeat, a
}

// Note records the result of an incarnation's next command and advances its sequence number.
func (t *Table) Note(tn *turn.Turn, inc id.Incarnation, a Answer) {
	s, _ := t.rows.Get(inc)
	s.Last++
	s.Ring = append(s.Ring, a)
	if len(s.Ring) > Window {
		s.Ring = s.Ring[len(s.Ring)-Window:]
	}
	t.rows.Put(s)
	x := tn.Journal.Put(table.Streams) // journal only the new result, not the whole ring
	wire.Fixed64(x, &s.ID)
	wire.Uint(x, &s.Last)
	a.serialize(x)
}

// Last returns the sequence number of an incarnation's last executed command, or false if its stream has ended.
func (t *Table) Last(inc id.Incarnation) (uint64, bool) {
	s, ok := t.rows.Get(inc)
	return s.Last, ok
}

// Answer returns the result of an incarnation's command n, or false if that result is not stored.
func (t *Table) Answer(inc id.Incarnation, n uint64) (Answer, bool) {
	s, _ := t.rows.Get(inc)
	return s.lookupAnswer(n)
}

func (s Stream) lookupAnswer(n uint64) (Answer, bool) {
	first := s.Last - uint64(len(s.Ring)) + 1
	if n < first || n > s.Last {
		return Answer{}, false
	}
	return s.Ring[n-first], true
}

// Parts returns the table's snapshot section.
func (t *Table) Parts() []table.Part { return []table.Part{table.RowsPart(table.Streams, t.rows, nil)} }

// Check returns an error for the first violated invariant, or nil. isLive must report whether an incarnation is live.
func (t *Table) Check(isLive func(id.Incarnation) bool) error {
	for _, s := range t.rows.Sorted() {
		if !isLive(s.ID) {
			return fmt.Errorf("stream: incarnation %x has ended and its stream has not", s.ID)
		}
		if want := min(s.Last, Window); uint64(len(s.Ring)) != want {
			return fmt.Errorf("stream: incarnation %x remembers %d answers of %d", s.ID, len(s.Ring), s.Last)
		}
	}
	return nil
}
