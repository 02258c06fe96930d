package survey

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// The node knows two other members, and can reach neither. One of them has never run.
func TestStatusDoesNotGuessValuesForUnreachableNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, ports := fake.Ports(t, 1)
		clock := fake.NewClock()
		env, pace := fake.Env("me", clock), timing.New()
		m := replica.New(env)
		log, v := fake.NewLog(t, m, "me"), view.New("me", m, nil)
		log.Register("me", 1)
		for _, node := range []id.Node{"down", "new", "removed"} {
			log.AddMember(1, node, member.Voter)
		}
		log.Apply(1, fsm.RemoveMember{Node: "removed"})
		log.Now++
		log.Register("down", 2)
		clock.Advance(time.Minute)
		v.SetRaft(fake.Raft(t, "me", "me", "down"))
		peers, err := peer.New(env, v, pace, ports[0], raft.NewInmemStore())
		if err != nil {
			t.Fatal(err)
		}
		defer peers.Close()
		peers.Hooks.LocalReport = func() peer.Report { return peer.Report{Sessions: 3} }

		status := New(env, v, m, pace, peers, NewObserver(env, v, peers.Address)).Status(t.Context())
		var got []string
		for _, n := range status.Nodes {
			got = append(got, fmt.Sprint(n.Name, " ", n.Voter, n.Reachable, n.Sessions, n.Unheard))
		}
		if want := []string{"down true false 0 1m0s", "me true true 3 0s", "new false false 0 -1ns"}; !slices.Equal(got, want) || status.Quorum {
			t.Errorf("%q, want %q; quorum %v", got, want, status.Quorum)
		}
	})
}

func TestPersistentlyLaggingNodeIsLogged(t *testing.T) {
	s := &Survey{env: fake.Env("me", fake.NewClock())}
	log := fake.CaptureLog(s.env)
	var rounds map[id.Node]int
	for _, lag := range []time.Duration{60, 0, 5, 10, 15, 20, 25, 0, 0} {
		rounds = s.logLaggingNodes(rounds, []NodeStatus{{Name: "n3", ID: "c", Reachable: true, Lag: lag * time.Second}})
	}
	want := "[WARN]  n3 is behind: it answers, but lacks entries that other nodes have: for=15s\n[INFO]  n3 has caught up\n"
	if log.String() != want {
		t.Errorf("logged\n%s", log)
	}
}
