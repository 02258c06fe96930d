package year

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"moniker/test/sim"
	"moniker/test/support/long"
)

var (
	years = flag.Int("years", 1, "how many years to simulate")
	seed  = flag.Uint64("seed", 1, "the seed of the first year; the others have the next ones")
	acts  = flag.Int("acts", 20, "how often users act in a week")
	logs  = flag.Bool("logs", false, "print what the nodes log")
)

func TestMain(m *testing.M) { sim.Main(m) }

func TestYearOfOperationPreservesInvariants(t *testing.T) {
	long.SkipIfShort(t, "it simulates weeks")
	for i := range *years {
		o := Options{Seed: *seed + uint64(i), ActionsPerWeek: *acts}
		if !long.Enabled() {
			o.Weeks = 5 // enough for nodes to fall behind, be replaced, run out of disk space and move
		}
		if *logs {
			o.Logger = func(node string) hclog.Logger {
				return hclog.New(&hclog.LoggerOptions{Name: node, Output: os.Stderr})
			}
		}
		t.Run(fmt.Sprintf("seed=%d", o.Seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { Run(t, o) })
		})
	}
}
