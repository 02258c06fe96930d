package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"moniker/cmd/moniker/admin/team"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/sshfront"
	"moniker/sshfront/text/render"
)

// obtainTeamConsent asks a plan's questions at a terminal, and returns the plan to apply. Without an answer, the
// accounts stay in doubt, and so does an account that needs --confirm. It returns an error if the operator declines, or
// has not agreed to a lockout that needs consent.
func (c *call) obtainTeamConsent(ctx context.Context, users []*team.User, caller team.Caller, plan team.Plan) (team.Plan, error) {
	questions := questionsOf(plan.Doubts)
	if len(questions) == 0 && !plan.Lockout.NeedsConsent() {
		return plan, nil
	}
	if plan.Lockout.NeedsConsent() && slices.ContainsFunc(questions, needsName) { // a yes would take the old keys, and admit no new key
		return plan, c.refuseLockout(ctx, users, caller, plan)
	}
	var agreed team.Lockout
	err := c.ask(ctx, teamPrompt(plan), "Continue? [y/N] ", "y", "yes")
	switch {
	case err == nil:
		agreed = plan.Lockout
		plan, err = c.planTeamSync(ctx, users, caller, slices.DeleteFunc(questions, needsName))
	case errors.Is(err, errNoAnswer):
		if c.Width > 0 {
			fmt.Fprintln(c.Stdout) // the cursor is still after the question
		}
		plan, err = c.planTeamSync(ctx, users, caller, nil)
	case errors.Is(err, sshfront.ErrNoKeyboard):
		err = nil
	}
	if err == nil && plan.Lockout.NeedsConsent() && !plan.Lockout.IsCoveredBy(agreed) {
		return plan, c.refuseLockout(ctx, users, caller, plan)
	}
	return plan, err
}

// teamPrompt returns all that an answer of yes agrees to, and names the accounts that it does not admit.
func teamPrompt(plan team.Plan) *cli.Error {
	lines := describeDoubts(plan.Doubts)
	if plan.Lockout.NeedsConsent() {
		lines = append(lines, "An answer of yes agrees to all of this. Any other answer changes nothing.")
		return cli.Failf(strings.Join(lines, "\n"), "%s", describeLockout(plan.Lockout))
	}
	for _, change := range plan.Removals {
		if change.Kind == team.Left {
			lines = append(lines, "The file also removes "+change.Nick+".")
		}
	}
	for _, d := range plan.Doubts {
		if d.NeedsName {
			lines = append(lines, "Even after a yes, "+d.Nick+" stays out. If this is the same person, answer no and add: "+confirmOption(d))
		}
	}
	lines = append(lines, "Answer no to change nothing. After "+render.Ago(promptTimeout)+" without an answer, all other changes are made.")
	return cli.Failf(strings.Join(lines, "\n"), "this file needs your consent.")
}

// refuseLockout returns the error for a plan whose lockout has no consent. It shows all that --yes would agree to, but
// advises --confirm if the answers to the plan's questions are enough.
func (c *call) refuseLockout(ctx context.Context, users []*team.User, caller team.Caller, plan team.Plan) error {
	confirmed, err := c.planTeamSync(ctx, users, caller, questionsOf(plan.Doubts))
	if err != nil {
		return err
	}
	advice := confirmHint(plan.Doubts)
	if confirmed.Lockout.NeedsConsent() {
		advice = "To list the keys that log in now: moniker admin allow list"
		if fsm.Query(c.node.View, team.Exists) {
			advice = "To add a line to the present team, begin with: moniker admin team list --file"
		}
		advice += "\nIf this file is right, agree to all of this: add --yes"
	}
	lines := append(describeDoubts(plan.Doubts), advice)
	return cli.Failf(strings.Join(lines, "\n"), "nothing was changed, because %s", describeLockout(plan.Lockout))
}

func questionsOf(doubts []team.Doubt) []team.Doubt {
	return slices.DeleteFunc(slices.Clone(doubts), func(d team.Doubt) bool { return !d.Question })
}

func needsName(d team.Doubt) bool { return d.NeedsName }

func describeLockout(l team.Lockout) string {
	var effects []string
	if l.Caller {
		effects = append(effects, "take your own operator rights")
	}
	if len(l.Out) > 0 {
		effects = append(effects, fmt.Sprintf("lock out %d of %s: %s", len(l.Out), render.Plural(len(l.Out)+l.In, "user"), strings.Join(l.Out, ", ")))
	}
	return "this file would " + strings.Join(effects, ", and ") + "."
}

func describeDoubts(doubts []team.Doubt) (lines []string) {
	for _, d := range doubts {
		lines = append(lines, strings.TrimSpace(d.Nick+" is on hold, because "+d.Reason+".\n"+d.Advice))
	}
	return lines
}

// confirmHint returns the options that answer the questions among doubts, or "" if there are none. The node cannot
// print the whole command, because it knows neither the file nor the client's options.
func confirmHint(doubts []team.Doubt) string {
	var options []string
	for _, d := range questionsOf(doubts) {
		options = append(options, confirmOption(d))
	}
	if len(options) == 0 {
		return ""
	}
	return "To agree, repeat the command with: " + strings.Join(options, " ")
}

func confirmOption(d team.Doubt) string { return "--confirm " + cli.QuoteArg(d.Nick) }
