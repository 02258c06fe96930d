package cluster

import (
	"testing"
	"testing/synctest"

	"moniker/cluster/internal/archiver"
	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/incarnation"
	"moniker/cluster/internal/membership"
	"moniker/cluster/internal/outbox"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/fsm/member"
)

// Adding a member wakes the reconciler at once, so the leader does not wait for the next periodic check.
func TestNewMemberWakesTheReconciler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, checks := fake.Env("me", fake.NewClock()), make(chan struct{}, 9)
		m := replica.New(env)
		n := &Node{
			env:      env,
			peers:    new(peer.Peers),
			archiver: new(archiver.Archiver),
			renewer:  incarnation.NewRenewer(incarnation.NewSeats(env, m, outbox.New(env.Clock, nil, nil)), nil, nil, nil, incarnation.Hooks{}),
			reconciler: membership.NewReconciler(env, nil, m, nil, nil, membership.Hooks{EstablishedTerm: func() (uint64, bool) {
				checks <- struct{}{}
				return 0, false
			}}),
		}
		log := fake.NewLog(t, m, "me")
		log.Register("me", 1)
		m.Hooks.Applied = n.onApplied
		go n.reconciler.Run(t.Context())
		log.AddMember(1, "other", member.NonVoter)
		synctest.Wait()
		if len(checks) != 1 {
			t.Errorf("the reconciler has looked %d times", len(checks))
		}
	})
}
