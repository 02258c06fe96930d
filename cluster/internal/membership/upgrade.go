package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// oldDataCheckInterval is how often a node on older data checks whether all nodes know fsm.Oldest.
const oldDataCheckInterval = 200 * time.Millisecond

// Upgrade raises the feature level.
type Upgrade struct {
	View       *view.View
	Machine    *replica.Machine
	Read       func(context.Context) error                              // see leader.Reader
	SendUrgent func(context.Context, id.Incarnation, fsm.Command) error // see leader.Forwarder
}

// RaiseOldData raises a cluster that is below fsm.Oldest to that level, as soon as all nodes support it. It never goes
// higher, so that the previous release can still run. It returns when this node has the level, or when ctx ends.
func (u Upgrade) RaiseOldData(ctx context.Context, env *base.Env) {
	select {
	case <-env.Ready.Done(): // until then the state may lack entries that have raised the level
	case <-ctx.Done():
		return
	}
	was := u.View.Level()
	if was >= fsm.Oldest {
		return
	}
	for u.View.Level() < fsm.Oldest {
		if u.View.AnyNodeLacksLevel(fsm.Oldest) || u.RaiseLevel(ctx, fsm.Oldest, "") != nil {
			base.Sleep(ctx, oldDataCheckInterval)
		}
		if ctx.Err() != nil {
			return
		}
	}
	env.Log.Info("the data of an older release is converted", "was_feature_level", was, "feature_level", fsm.Oldest)
	u.logNewDefaults(env, was)
}

// logNewDefaults logs each setting that the raise from the level was has changed, because no operator has asked for it.
func (u Upgrade) logNewDefaults(env *base.Env, was uint64) {
	for _, d := range fsm.Query(u.Machine.View, func(s *fsm.State) []setting.Definition { return s.Settings().NewDefaults(was) }) {
		now, old := setting.Format(d.Unit, d.DefaultAt(fsm.Oldest)), setting.Format(d.Unit, d.DefaultAt(was))
		env.Log.Warn(fmt.Sprintf("the default of %s is now %s. To keep the old value: moniker admin setting set %[1]s %[3]s", d.Name, now, old))
	}
}

// RaiseLevel proposes the new feature level, and retries until this node has applied it. See cluster.Node.RaiseLevel.
//
// A replica halts on a command that it cannot decode. RaiseLevel therefore proposes the command only after a
// linearizable read has shown that all nodes support the level, and the leader checks again. The command is sent
// outside the node's stream, because a leader drops it while a node lacks the level, which would leave a gap in the
// stream's sequence numbers.
func (u Upgrade) RaiseLevel(ctx context.Context, level uint64, by id.Identity) error {
	sent := false
	for {
		changed := u.Machine.Changed()
		if err := u.Read(ctx); err != nil {
			if sent {
				return errors.Join(base.ErrUnknown, err)
			}
			return err
		}
		switch {
		case u.View.Level() >= level:
			return nil
		case u.View.AnyNodeLacksLevel(level) && sent:
			return base.ErrUnknown // a node of an older release has just started, and the command may be in flight
		case u.View.AnyNodeLacksLevel(level):
			return base.ErrHeldBack
		}
		sent = u.SendUrgent(ctx, 0, fsm.RaiseLevel{Level: level, By: by}) == nil || sent
		select {
		case <-changed:
		case <-time.After(base.ResendInterval):
		case <-ctx.Done():
		}
	}
}
