package ops

import (
	"testing"

	"moniker/fsm"
	"moniker/sshfront/internal/texts"
)

func TestAnswerContinuesEndsOrRefusesChange(t *testing.T) {
	withArchive := texts.User{View: newTestCluster(t).beginLine("#lobby").View}
	noArchive := texts.User{View: newClusterWithoutArchive(t).beginLine("#lobby").View}
	twoSteps := Change{NextStep: func() (Change, error) { return Change{}, nil }}
	skippable := Change{AfterRefusal: func(string) (Change, error) { return Change{}, nil }}
	for name, tc := range map[string]struct {
		change  Change
		user    texts.User
		answers []fsm.Code // the change must continue until the last answer
		done    bool
	}{
		"accepted":                {Change{}, withArchive, []fsm.Code{fsm.OK}, true},
		"refused":                 {Change{}, withArchive, []fsm.Code{fsm.Exists}, false},
		"two steps":               {twoSteps, withArchive, []fsm.Code{fsm.OK, fsm.OK}, true},
		"first step refused":      {twoSteps, withArchive, []fsm.Code{fsm.Exists}, false},
		"step skipped":            {skippable, withArchive, []fsm.Code{fsm.Exists, fsm.OK}, true},
		"step cannot be skipped":  {skippable, withArchive, []fsm.Code{fsm.NotOperator}, false},
		"repeated to the end":     {Change{Repeat: true}, noArchive, []fsm.Code{fsm.OK, fsm.OK, fsm.NotThere}, true},
		"nothing to repeat":       {Change{Repeat: true}, noArchive, []fsm.Code{fsm.NotThere}, false},
		"repetition refused":      {Change{Repeat: true}, noArchive, []fsm.Code{fsm.OK, fsm.NotOperator}, false},
		"archive ends repetition": {Change{Repeat: true}, withArchive, []fsm.Code{fsm.OK}, true},
	} {
		t.Run(name, func(t *testing.T) {
			change := tc.change
			for i, code := range tc.answers {
				step, ok := Advance(change, fsm.Answer{Code: code}, tc.user)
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
