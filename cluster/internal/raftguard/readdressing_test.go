package raftguard

import (
	"testing"
	"testing/synctest"
)

// Raft processes a successful append after the call returns and before the next append starts. An address change must
// not begin in that window.
func TestAddressChangeWaitsUntilLastAppendIsProcessed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, succeed := newAddressChangeGuard(), func() error { return nil }
		if err := r.guardAppend("n2", "old", succeed); err != nil {
			t.Fatal(err)
		}
		begun := make(chan func(), 1)
		go func() { begun <- r.beginChange(t.Context(), "n2", "new") }()
		synctest.Wait()
		if len(begun) > 0 {
			t.Error("the move begins while raft may confirm the last append")
		}
		if r.guardAppend("n2", "old", succeed) == nil || r.guardAppend("n3", "other", succeed) != nil {
			t.Error("not exactly the appends to the old address are refused")
		}
		synctest.Wait()
		if len(begun) == 0 {
			t.Error("the move still waits")
		}
		(<-begun)()
		overtaken := func() error {
			r.beginChange(t.Context(), "n2", "newer")
			return nil
		}
		if r.guardAppend("n2", "new", overtaken) == nil {
			t.Error("an append that was in flight when a move began is confirmed")
		}
	})
}
