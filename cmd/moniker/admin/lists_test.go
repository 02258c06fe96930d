package admin

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// Long lists are copied in batches, because the node cannot apply log entries while the state is locked.
func TestLongListsAreReadInBatches(t *testing.T) {
	f := newEmptyCluster(t)
	for n := range 2*membersPerLock + 1 {
		s := id.Session{Incarnation: inc1, Number: uint64(n + 1)}
		f.mustApply(inc1, fsm.Attach{Session: s, Identity: id.Identity(fmt.Sprint("SHA256:", n)), Nick: testNick(fmt.Sprint("n", n))})
	}
	const fixedLooks = 2 // the read barrier's check, and the read that follows it
	for line, parts := range map[string]int64{"nick list": lease.Groups, "session list": lease.Groups, "room show lobby": 1 + 2*3} {
		before := f.viewCalls.Load()
		if got := f.run(terminal, line+" --json"); got.exit != 0 || !strings.Contains(got.out, `"nick":"n1000"`) {
			t.Errorf("%s: exit %d, %.80s %s", line, got.exit, got.out, got.err)
		}
		if viewCalls := f.viewCalls.Load() - before; viewCalls != parts+fixedLooks {
			t.Errorf("%s: %d looks, want %d", line, viewCalls, parts+fixedLooks)
		}
	}
}
