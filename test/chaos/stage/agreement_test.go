package stage

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

func TestRecoveryErrorIdentifiesNodeThatDidNotRecover(t *testing.T) {
	members := []string{"n1", "n2", "n3"}
	for want, change := range map[string]func(map[string]status){
		"<nil>":                                        func(map[string]status) {},
		"n2 does not answer":                           func(all map[string]status) { delete(all, "n2") },
		"n1 reaches no leader":                         func(all map[string]status) { all["n1"] = status{} },
		"n2 reaches no leader":                         func(all map[string]status) { all["n2"] = status{} },
		"n2 is not reachable for the leader":           func(all map[string]status) { all["n3"].Nodes[1].Reachable = false },
		"n2 is not a voter":                            func(all map[string]status) { all["n3"].Nodes[1].Voter = false },
		"n2 is not a member, n4 is still a member":     func(all map[string]status) { all["n3"].Nodes[1].Name = "n4" },
		"n1 has applied entry 5, another node entry 9": func(all map[string]status) { *all["n3"].Nodes[0].Applied = 5 },
	} {
		all := map[string]status{}
		for _, name := range members {
			st := status{Leader: "n3", Term: 2, Quorum: true}
			for _, row := range members {
				st.Nodes = append(st.Nodes, statusRow{Name: row, Voter: true, Reachable: true, Applied: new(uint64(9))})
			}
			all[name] = st
		}
		change(all)
		if index, err := agreedIndex(members, all); fmt.Sprint(err) != want || err == nil && index != 9 {
			t.Errorf("index %d and %v, not: %s", index, err, want)
		}
	}
}

func TestCanceledPollingReturnsErrorOfLastCompletedCheck(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	calls := 0
	_, err := pollAgreement(ctx, func(context.Context) (uint64, error) {
		calls++
		if calls == 1 {
			return 0, errors.New("n2 reaches no leader")
		}
		cancel()
		return 0, errors.New("n1 does not answer")
	})
	if fmt.Sprint(err) != "n2 reaches no leader" {
		t.Error(err)
	}
}
