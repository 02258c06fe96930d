package failover

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

// Voters that see the same opinions choose one candidate, and a majority would vote for it.
func TestOneVoterStandsIfItCanWin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		voters := rapid.IntRange(2, 7).Draw(t, "voters")
		all := make([]opinion, voters-1) // without the leader
		for i := range all {
			all[i] = opinion{
				voter: id.Node(fmt.Sprint("n", i)), suspects: rapid.IntRange(0, 4).Draw(t, "suspects") > 0,
				logTerm: rapid.Uint64Range(1, 2).Draw(t, "term"), logIndex: rapid.Uint64Range(1, 3).Draw(t, "index"),
				fitness: rapid.SampledFrom([]fitness{unfit, slow, fit}).Draw(t, "fitness"),
			}
		}
		standing, possible := 0, false
		for i, own := range all {
			votes := 0
			for _, o := range all {
				if o.suspects && (o.logTerm < own.logTerm || o.logTerm == own.logTerm && o.logIndex <= own.logIndex) {
					votes++
				}
			}
			wins := own.suspects && own.fitness != unfit && 2*votes > voters
			possible = possible || wins
			if own.suspects && shouldStand(own, slices.Delete(slices.Clone(all), i, i+1), voters) {
				standing++
				if !wins {
					t.Fatalf("%s stands and cannot win: %+v", own.voter, all)
				}
			}
		}
		if standing > 1 || possible && standing == 0 {
			t.Fatalf("%d stand: %+v", standing, all)
		}
	})
}

func TestVoterWithASlowDiskLetsAnotherStand(t *testing.T) {
	first, second := opinion{voter: "a", suspects: true, fitness: slow}, opinion{voter: "b", suspects: true, fitness: fit}
	if shouldStand(first, []opinion{second}, 3) || !shouldStand(second, []opinion{first}, 3) {
		t.Error("the slow one is preferred")
	}
}

func TestOpinionKeepsItsBytes(t *testing.T) {
	sent, got := opinion{suspects: true, logTerm: 3, logIndex: 300, fitness: fit}, opinion{}
	const want = "\x01\x03\xac\x02\x02"
	if b := peer.Encode(&sent); string(b) != want {
		t.Errorf("it is sent as %q", b)
	}
	if err := peer.Decode([]byte(want+"added later"), &got); err != nil || got != sent {
		t.Errorf("it is read as %+v: %v", got, err)
	}
}
