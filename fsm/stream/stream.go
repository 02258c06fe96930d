// Package stream executes commands exactly once. Each incarnation numbers its commands
// from 1. The next one is executed, a repeat gets the answer of the first time, and a
// command after a gap is refused. (Raft thesis, Ongaro 2014, section 6.3; here the client
// is a node.)
package stream

import (
	"cmp"
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Window is the number of answers that a stream remembers. A node has at most this many
// unapplied commands, so every repeat can be answered.
const Window = 1024

// Answer is the remembered result of a command.
type Answer struct {
	Code  uint16
	Event id.Event
	Token id.Token
}

// Stream is the stream of one incarnation.
type Stream struct {
	ID   id.Incarnation
	Last uint64   // the newest executed number
	Ring []Answer // the answers up to Last, oldest first; append-only, because images share it
}

// Key returns the incarnation.
func (s Stream) Key() id.Incarnation { return s.ID }

// Code implements wire.Coded.
func (s *Stream) Code(x *wire.Coder) {
	wire.Fixed64(x, &s.ID)
	wire.Uint(x, &s.Last)
	wire.List(x, &s.Ring, Window, func(x *wire.Coder, a *Answer) { a.code(x) })
}

func (a *Answer) code(x *wire.Coder) {
	wire.Uint(x, &a.Code)
	a.Event.Code(x)
	wire.Uint(x, &a.Token)
}

// Verdict says what to do with a numbered command.
type Verdict byte

// Verdicts.
const (
	Next   Verdict = iota + 1 // it is the next one: execute it, then call Note
	Repeat                    // it was executed before
	Gap                       // an earlier one is missing: refuse it
	Ended                     // the stream has ended: refuse it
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
	s.Code(tn.Journal.Put(table.Streams))
}

// Close ends the stream of an incarnation. Unapplied commands will never run.
func (t *Table) Close(tn *turn.Turn, inc id.Incarnation) {
	t.rows.Delete(inc)
	tn.Journal.Delete(table.Streams, "")
}

// Judge returns the verdict on command n of an incarnation, and the answer if it is a
// repeat.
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
	a, _ := s.at(n)
	return Repeat, a
}

// Note records the answer of the next command of an incarnation.
func (t *Table) Note(tn *turn.Turn, inc id.Incarnation, a Answer) {
	s, _ := t.rows.Get(inc)
	s.Last++
	s.Ring = append(s.Ring, a)
	if len(s.Ring) > Window {
		s.Ring = s.Ring[len(s.Ring)-Window:]
	}
	t.rows.Put(s)
	x := tn.Journal.Put(table.Streams) // only the new answer, not the whole ring
	wire.Fixed64(x, &s.ID)
	wire.Uint(x, &s.Last)
	a.code(x)
}

// Last returns the newest executed number of an incarnation, or false if its stream has
// ended.
func (t *Table) Last(inc id.Incarnation) (uint64, bool) {
	s, ok := t.rows.Get(inc)
	return s.Last, ok
}

// Answer returns the answer of command n of an incarnation, or false if it is not
// remembered.
func (t *Table) Answer(inc id.Incarnation, n uint64) (Answer, bool) {
	s, _ := t.rows.Get(inc)
	return s.at(n)
}

func (s Stream) at(n uint64) (Answer, bool) {
	first := s.Last - uint64(len(s.Ring)) + 1
	if n < first || n > s.Last {
		return Answer{}, false
	}
	return s.Ring[n-first], true
}

// Parts returns the section of the table.
func (t *Table) Parts() []table.Part { return []table.Part{table.RowsPart(table.Streams, t.rows, nil)} }

// Check returns an error for the first invariant that is broken, or nil. live reports
// which incarnations are live.
func (t *Table) Check(live func(id.Incarnation) bool) error {
	for _, s := range t.rows.Sorted() {
		if !live(s.ID) {
			return fmt.Errorf("stream: incarnation %x has ended and its stream has not", s.ID)
		}
		if want := min(s.Last, Window); uint64(len(s.Ring)) != want {
			return fmt.Errorf("stream: incarnation %x remembers %d answers of %d", s.ID, len(s.Ring), s.Last)
		}
	}
	return nil
}
