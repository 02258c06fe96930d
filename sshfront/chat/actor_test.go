package chat

import (
	"testing"

	"moniker/fsm"
	"moniker/sshfront/chat/texts"
)

func TestAnswerContinuesEndsOrRefusesChange(t *testing.T) {
	user := texts.User{View: newTestCluster(t).beginLine("#lobby").View}
	twoSteps := Change{NextStep: func() (Change, error) { return Change{}, nil }}
	skippable := Change{AfterRefusal: func(string) (Change, error) { return Change{}, nil }}
	for name, tc := range map[string]struct {
		change  Change
		answers []fsm.Code // the change must continue until the last answer
		done    bool
	}{
		"accepted":               {Change{}, []fsm.Code{fsm.OK}, true},
		"refused":                {Change{}, []fsm.Code{fsm.Exists}, false},
		"two steps":              {twoSteps, []fsm.Code{fsm.OK, fsm.OK}, true},
		"first step refused":     {twoSteps, []fsm.Code{fsm.Exists}, false},
		"step skipped":           {skippable, []fsm.Code{fsm.Exists, fsm.OK}, true},
		"step cannot be skipped": {skippable, []fsm.Code{fsm.NotOperator}, false},
	} {
		t.Run(name, func(t *testing.T) {
			change := tc.change
			for i, code := range tc.answers {
				step, ok := Advance(change, fsm.Answer{Code: code}, user)
				continues := ok && step.NextStep != nil
				if last := i == len(tc.answers)-1; continues == last || (last && ok != tc.done) {
					t.Fatalf("answer %d: ok is %v, continues is %v", i, ok, continues)
				}
				if continues {
					change, _ = step.NextStep()
				}
			}
		})
	}
}
