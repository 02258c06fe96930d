package raftguard

import (
	"testing"
	"testing/synctest"
)

// Raft confirms an append between its return and the next one.
func TestMoveBeginsOnlyWhenRaftConfirmsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, succeed := newReaddressing(), func() error { return nil }
		if err := r.append("n2", "old", succeed); err != nil {
			t.Fatal(err)
		}
		begun := make(chan func(), 1)
		go func() { begun <- r.begin(t.Context(), "n2", "new") }()
		synctest.Wait()
		if len(begun) > 0 {
			t.Error("the move begins while raft may confirm the last append")
		}
		if r.append("n2", "old", succeed) == nil || r.append("n3", "other", succeed) != nil {
			t.Error("not exactly the appends to the old address are refused")
		}
		synctest.Wait()
		if len(begun) == 0 {
			t.Error("the move still waits")
		}
		(<-begun)()
		overtaken := func() error {
			r.begin(t.Context(), "n2", "newer")
			return nil
		}
		if r.append("n2", "new", overtaken) == nil {
			t.Error("an append that was in flight when a move began is confirmed")
		}
	})
}
