package failover

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

// Voters that see the same assessments choose a single candidate, and a majority would vote for that candidate.
func TestExactlyOneVoterCampaignsIfAnyCanWin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		voters := rapid.IntRange(2, 7).Draw(t, "voters")
		all := make([]leaderAssessment, voters-1) // all voters except the leader
		for i := range all {
			all[i] = leaderAssessment{
				voter: id.Node(fmt.Sprint("n", i)), suspects: rapid.IntRange(0, 4).Draw(t, "suspects") > 0,
				logTerm: rapid.Uint64Range(1, 2).Draw(t, "term"), logIndex: rapid.Uint64Range(1, 3).Draw(t, "index"),
				fitness: rapid.SampledFrom([]candidateFitness{unfit, slow, fit}).Draw(t, "fitness"),
			}
		}
		candidates, possible := 0, false
		for i, own := range all {
			votes := 0
			for _, o := range all {
				if o.suspects && (o.logTerm < own.logTerm || o.logTerm == own.logTerm && o.logIndex <= own.logIndex) {
					votes++
				}
			}
			wins := own.suspects && own.fitness != unfit && 2*votes > voters
			possible = possible || wins
			if own.suspects && shouldCampaign(own, slices.Delete(slices.Clone(all), i, i+1), voters) {
				candidates++
				if !wins {
					t.Fatalf("%s stands and cannot win: %+v", own.voter, all)
				}
			}
		}
		if candidates > 1 || possible && candidates == 0 {
			t.Fatalf("%d stand: %+v", candidates, all)
		}
	})
}

func TestVoterWithFastDiskIsPreferredCandidate(t *testing.T) {
	first, second := leaderAssessment{voter: "a", suspects: true, fitness: slow}, leaderAssessment{voter: "b", suspects: true, fitness: fit}
	if shouldCampaign(first, []leaderAssessment{second}, 3) || !shouldCampaign(second, []leaderAssessment{first}, 3) {
		t.Error("the slow one is preferred")
	}
}

func TestLeaderAssessmentWireFormatIsStable(t *testing.T) {
	sent, got := leaderAssessment{suspects: true, logTerm: 3, logIndex: 300, fitness: fit}, leaderAssessment{}
	const want = "\x01\x03\xac\x02\x02"
	if b := peer.Encode(&sent); string(b) != want {
		t.Errorf("it is sent as %q", b)
	}
	if err := peer.Decode([]byte(want+"added later"), &got); err != nil || got != sent {
		t.Errorf("it is read as %+v: %v", got, err)
	}
}
