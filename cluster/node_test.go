package cluster

import (
	"testing"
	"testing/synctest"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/incarnation"
	"moniker/cluster/internal/membership"
	"moniker/cluster/internal/outbox"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/fsm/member"
)

// The leader must not wait for the reconciler's next look.
func TestNewMemberWakesTheReconciler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, looks := fake.Env("me", fake.NewClock()), make(chan struct{}, 9)
		m := replica.New(env)
		n := &Node{
			env:    env,
			peers:  new(peer.Peers),
			keeper: incarnation.NewKeeper(incarnation.NewSeats(env, m, outbox.New(env.Clock, nil, nil)), nil, nil, nil, incarnation.Hooks{}),
			reconciler: membership.NewReconciler(env, nil, m, nil, nil, membership.Hooks{OpenTerm: func() (uint64, bool) {
				looks <- struct{}{}
				return 0, false
			}}),
		}
		log := fake.NewLog(t, m, "me")
		log.Register("me", 1)
		m.Hooks.Applied = n.applied
		go n.reconciler.Run(t.Context())
		log.Add(1, "other", member.NonVoter)
		synctest.Wait()
		if len(looks) != 1 {
			t.Errorf("the reconciler has looked %d times", len(looks))
		}
	})
}
