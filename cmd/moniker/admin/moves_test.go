package admin

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/record"
)

func TestWatchAndNickHistoryShowMoveWithoutOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPopulatedCluster(t)
		watch := f.startWatch(f.commands(), sshfront.AdminRequest{}, "-o json")
		f.mustApply(inc2, fsm.Kick{Session: id.Session{Incarnation: inc2, Number: 0xc1}, By: record.ByMove})
		synctest.Wait()
		for _, out := range []string{watch.stop().out, f.run(terminal, "nick history alice").out, f.run(terminal, "nick history alice --json").out} {
			if !strings.Contains(out, "client moved") || strings.Contains(out, "operator") || strings.Contains(out, string(record.ByMove)) {
				t.Errorf("the move must have its own cause, and no actor:\n%s", out)
			}
		}
	})
}
