package model

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"moniker/test/support/long"
)

// walkOptions holds the command-line flags that control the random walks.
type walkOptions struct {
	walks, depth *int
	seed         *uint64
}

var walkFlags = walkOptions{
	walks: flag.Int("walks", 0, "random walks to make; 0: as many as take a second"),
	depth: flag.Int("depth", 150, "moves in a walk"),
	seed:  flag.Uint64("seed", 1, "of the random walks"),
}

// searchStates is the maximum number of states that a search may visit to find an expected violation.
const searchStates = 400_000

// stateBudget returns the number of states to visit when no violation is expected.
func stateBudget() int {
	if long.Race {
		return 500
	}
	return long.Size(500, 2000, 10_000)
}

// TestWithoutRuleInvariantIsViolated checks that the rules of each scenario are needed. Without them, the search must
// find a violation, and with them it must find none. Use -v to print the shortest counterexample.
func TestWithoutRuleInvariantIsViolated(t *testing.T) {
	long.SkipIfShort(t, "it searches many states for each rule")
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, scenario := range Scenarios() {
		t.Run(JoinRuleNames(scenario.Rules), func(t *testing.T) {
			c := scenario.Config
			c.Disabled = NewRuleSet(scenario.Rules...)
			found := c.Search(searchStates)
			if found.Violation != scenario.Invariant {
				t.Fatalf("%d states: broken is %q, want %q\n%s", found.States, found.Violation, scenario.Invariant, c.FormatTrace(found.Moves))
			}
			for _, r := range scenario.Rules {
				t.Logf("without %v: %s", r, r.EffectIfDisabled())
			}
			t.Logf("%d moves, found among %d states\n%s", len(found.Moves), found.States, c.FormatTrace(found.Moves))
			invariant, _, _ := strings.Cut(scenario.Invariant, ":")
			line := fmt.Sprintf("%-34s %-26s %2d", JoinRuleNames(scenario.Rules), invariant, len(found.Moves))
			if !strings.Contains(string(doc), line) {
				t.Errorf("the table in doc.go has no line\n//\t%s", line)
			}
			checkInvariantsHold(t, scenario)
		})
	}
}

// checkInvariantsHold checks that the scenario's search finds no violation with all rules enabled. If the scenario
// has two rules, it also checks that disabling only one of them causes no violation.
func checkInvariantsHold(t *testing.T, scenario Scenario) {
	t.Helper()
	offs := []RuleSet{0}
	if len(scenario.Rules) > 1 {
		for _, r := range scenario.Rules {
			offs = append(offs, NewRuleSet(r))
		}
	}
	for _, off := range offs {
		c := scenario.Config
		c.Disabled = off
		if off == 0 {
			c.OnlyInvariant = ""
		}
		if found := c.Search(stateBudget()); found.Violation != "" {
			t.Errorf("an invariant is broken with rules off: %b\n%s", off, c.FormatTrace(found.Moves))
		}
	}
}

// TestInvariantsHoldOnRandomWalks runs random walks with all rules enabled and all kinds of faults.
func TestInvariantsHoldOnRandomWalks(t *testing.T) {
	walks := *walkFlags.walks
	if walks == 0 {
		walks = stateBudget()
	}
	const bundle = 10_000
	for name, c := range map[string]Config{"wide": AllFaultsConfig(), "flapping": FlappingLeaderConfig()} {
		t.Run(fmt.Sprintf("%s/seed=%d", name, *walkFlags.seed), func(t *testing.T) {
			seen := 0
			for done := 0; done < walks; done += bundle {
				seed := *walkFlags.seed + uint64(done/bundle)
				found := c.RandomWalk(seed, min(bundle, walks-done), *walkFlags.depth)
				seen += found.States
				if found.Violation != "" {
					t.Fatalf("seed %d:\n%s", seed, c.FormatTrace(found.Moves))
				}
			}
			t.Logf("%d walks of up to %d moves: %d states", walks, *walkFlags.depth, seen)
		})
	}
}

// TestRandomWalksDetectDisabledRules checks that random walks are able to find bugs. When any necessary protocol rule
// is disabled, a small number of walks must find an invariant violation.
func TestRandomWalksDetectDisabledRules(t *testing.T) {
	long.Only(t, "it makes many walks for each rule")
	for r := range numRules {
		if _, redundant := RedundantRules()[r]; redundant || r == DrainBeforeLeading { // the DrainBeforeLeading violation is too rare for a few walks
			continue
		}
		wide, flapping := AllFaultsConfig(), FlappingLeaderConfig()
		wide.Disabled, flapping.Disabled = NewRuleSet(r), NewRuleSet(r)
		if wide.RandomWalk(1, 2000, 150).Violation == "" && flapping.RandomWalk(1, 2000, 150).Violation == "" {
			t.Errorf("2000 walks do not miss %v", r)
		}
	}
}

// TestInvariantsHoldNearInitialState exhaustively checks the states within a few moves of the initial state.
func TestInvariantsHoldNearInitialState(t *testing.T) {
	c := AllFaultsConfig()
	c.Nodes, c.Names, c.DelayCommits = 2, 1, false
	c.MoveLimits = MoveLimits{elect: 2, stallRaft: 1, suspend: 1, crash: 1, hangUp: 1, connect: 1, postMessage: 1, changeSettings: 1}
	found := c.Search(10 * stateBudget())
	if found.Violation != "" {
		t.Fatal("\n" + c.FormatTrace(found.Moves))
	}
	t.Logf("%d states, all that are up to %d moves away", found.States, found.Depth)
}

// TestDisablingRedundantRuleCausesNoViolation disables each rule in RedundantRules in turn. If an invariant is
// violated, the disabled rule is not redundant and needs an entry in Scenarios.
func TestDisablingRedundantRuleCausesNoViolation(t *testing.T) {
	for r, reason := range RedundantRules() {
		t.Run(r.String(), func(t *testing.T) {
			c := AllFaultsConfig()
			c.Disabled = NewRuleSet(r)
			if found := c.RandomWalk(*walkFlags.seed, stateBudget()/5, *walkFlags.depth); found.Violation != "" {
				t.Errorf("it is missed:\n%s", c.FormatTrace(found.Moves))
			}
			t.Log(reason)
		})
	}
}

func TestEveryRuleHasScenarioOrIsRedundant(t *testing.T) {
	shown := map[Rule]bool{}
	broken := map[string]bool{}
	for _, scenario := range Scenarios() {
		broken[scenario.Invariant] = true
		if len(scenario.Rules) == 1 {
			shown[scenario.Rules[0]] = true
		}
	}
	for r := range numRules {
		if _, listed := RedundantRules()[r]; shown[r] == listed {
			t.Errorf("%v: shown %v, listed as not shown %v", r, shown[r], listed)
		}
	}
	for _, invariant := range invariants {
		if !broken[invariant] {
			t.Errorf("no corner shows that the checker can find: %s", invariant)
		}
	}
}

func TestRandomWalksAreDeterministic(t *testing.T) {
	c := AllFaultsConfig()
	c.Disabled = NewRuleSet(FirstSending)
	a, b := c.RandomWalk(7, 1000, 150), c.RandomWalk(7, 1000, 150)
	if a.Violation == "" || a.Violation != b.Violation || a.States != b.States || c.FormatTrace(a.Moves) != c.FormatTrace(b.Moves) {
		t.Errorf("one is %q after %d states, the other %q after %d", a.Violation, a.States, b.Violation, b.States)
	}
}
