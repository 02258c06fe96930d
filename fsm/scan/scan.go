// Package scan reads large tables without making a sorted copy of their rows.
package scan

import (
	"iter"
	"slices"

	"moniker/fsm/table"
)

// All iterates over the rows of all shards, in no particular order.
func All[R any](shard func(int) iter.Seq[R]) iter.Seq[R] {
	return func(yield func(R) bool) {
		for i := range table.Shards {
			for r := range shard(i) {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// Check runs check on the rows of all shards. Whether check fails must not depend on the order of the rows. After a
// failure, Check runs it again on the sorted rows, so that every replica reports the same error.
func Check[R any](shard func(int) iter.Seq[R], sorted func() []R, check func(iter.Seq[R]) error) error {
	if check(All(shard)) == nil {
		return nil
	}
	return check(slices.Values(sorted()))
}
