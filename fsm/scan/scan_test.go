package scan

import (
	"fmt"
	"iter"
	"slices"
	"testing"

	"moniker/fsm/table"
)

func TestCheckReportsFirstInvalidRowInSortedOrder(t *testing.T) {
	shard := func(i int) iter.Seq[int] { return slices.Values([]int{table.Shards - i}) }
	sorted := func() []int { return slices.Sorted(All(shard)) }
	for _, invalid := range [][]int{{1}, {table.Shards}, {5, 9}} {
		err := Check(shard, sorted, func(rows iter.Seq[int]) error {
			for r := range rows {
				if slices.Contains(invalid, r) {
					return fmt.Errorf("%d", r)
				}
			}
			return nil
		})
		if fmt.Sprint(err) != fmt.Sprint(invalid[0]) {
			t.Errorf("with the invalid rows %v, Check returns %v", invalid, err)
		}
	}
}
