package incarnation

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/setting"
)

func TestOnlyNewClusterDefaultsToUnlimitedArchiveSize(t *testing.T) {
	for name, c := range map[string]struct {
		before []fsm.Command // commands applied by an earlier incarnation that crashed
		want   int64
	}{
		"new":         {nil, 0},
		"with a size": {[]fsm.Command{fsm.SetSetting{Name: setting.RetentionBytes, Value: 1e9}}, 1e9},
		"upgraded":    {[]fsm.Command{fsm.BeginAct{Command: "upgrade"}}, 4e9},
	} {
		n := newTestNode(t)
		n.Register("me", inc)
		n.Apply(inc, c.before...)
		n.Register("me", inc+1)
		n.renewer.onIncarnationLive(inc + 1)
		if c.want == 0 && n.env.Ready.IsSet() {
			t.Errorf("%s: the node is ready before the size is lifted", name)
		}
		n.drainStream()
		n.machine.View(func(s *fsm.State) {
			if got := s.Retention().Bytes; got != c.want || !n.env.Ready.IsSet() {
				t.Errorf("%s: the size is %d; ready: %v", name, got, n.env.Ready.IsSet())
			}
		})
	}
}
