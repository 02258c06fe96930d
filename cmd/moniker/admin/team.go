package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/admin/team"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/render"
)

func (c *call) teamCommand() *cobra.Command {
	var dry bool
	var confirmed []string
	sync := withOperand(Team, cli.Command("sync FILE", "admit exactly the nicknames and keys in a file", func(cmd *cobra.Command, args []string) error {
		users, err := c.readTeamFile(cmd, args)
		if err != nil {
			return err
		}
		return c.runTeamSync(cmd.Context(), users, confirmed, dry)
	}))
	sync.Long = `Admit exactly the users in a file, with the nicknames and keys that it lists.

The file has a nickname and a key on each line:

  alice ssh-ed25519 AAAA... laptop
  alice ssh-ed25519 AAAA... phone
  bob   ssh-ed25519 AAAA...
  carol cert-authority,principals="carol@example.org" ssh-ed25519 AAAA...

The last line admits that authority's certificates for that principal. A line
that can admit nobody, such as a DSA key, is skipped with a warning. The exit
status is then 1 if its user has no other line or loses a key.

Afterwards only the keys in the file log in, and only members are operators.
A key that is deleted while its user keeps another stays out, with its
certificates, unless you run "key add". That holds for as many of a user's last
deleted keys as the setting limit.keys says. The exit status is 1 while the file
lists such a key, so delete its line. A user who is deleted keeps their
messages. A user who is named without a usable key keeps their keys, except
after a restore or recovery.

An account continues unasked while its nickname and one working key stay. The
command asks about a return or a rename. Only --confirm or --yes replaces all
keys of an account. An account with an open question or a conflict gains
nothing, and the exit status is 1. All other changes are made, including every
removal. The JSON lists such accounts as in_doubt, and the keys that stay out as
stays_out.

Nothing is changed if the file cannot be parsed, if it has more keys than the
setting limit.allowed, or if you answer no. A sync that locks out most members,
or takes your own rights, needs your consent as a whole. Over SSH, give the file
as < FILE.`
	sync.Flags().BoolVar(&dry, "dry-run", false, "only show the changes")
	sync.Flags().StringSliceVar(&confirmed, "confirm", nil, "agree to the question about the account `NAME`; can be repeated")
	sync.Flags().BoolVar(&c.yes, "yes", false, "agree to every question; do not use it in a job")
	return cli.Group("team", "manage a closed team from one file", c.teamListCommand(), sync)
}

func (c *call) readTeamFile(cmd *cobra.Command, args []string) (users []*team.User, err error) {
	if err := c.requireStdinOperand(cmd, args); err != nil {
		return nil, err
	}
	err = c.readInput(cmd, func(r io.Reader) (err error) {
		_, users, err = readList(r, "standard input", team.Parse)
		return err
	})
	if err != nil {
		return nil, err
	}
	c.node.View(func(s *fsm.State) { err = team.CheckLength(s, users) })
	if err != nil {
		return nil, err
	}
	var keys []pubkey.Key
	for _, user := range users {
		for _, reason := range user.Skipped {
			c.warnOfSkippedLine(fmt.Sprintf("Line %d (%s)", reason.Line, user.Nick.Display), reason)
		}
		for i, k := range user.Keys {
			user.Keys[i].Comment = truncateBytes(k.Comment, fsm.MaxNote)
			keys = append(keys, k.Key)
		}
	}
	c.warnOfIgnoredFields(keys)
	return users, nil
}

func (c *call) runTeamSync(ctx context.Context, users []*team.User, confirmed []string, dry bool) error {
	if c.stale && !dry {
		return c.checkCanChange(ctx) // this call fails with the error that says --stale is not allowed
	}
	caller := team.Caller{Identity: c.Who, Key: c.Key, Yes: c.yes, Confirmed: confirmed}
	plan, err := c.planTeamSync(ctx, users, caller, nil)
	if err == nil && !dry && !c.yes {
		plan, err = c.obtainTeamConsent(ctx, users, caller, plan)
	}
	if err != nil {
		return err
	}
	c.printWarnings(plan.Warnings)
	if dry && !c.yes && plan.Lockout.NeedsConsent() {
		defer c.printWarnings([]string{"Without consent nothing would be changed, because " + describeLockout(plan.Lockout)})
	}
	result := teamResult{users: users, changes: plan.Changes(), doubts: plan.Doubts, leftOut: plan.LeftOut, staysOut: plan.StaysOut, dry: dry}
	if dry || (len(result.changes) == 0 && len(c.findSessionsNotOnAllowlist()) == 0) {
		return c.showTeamResult(result)
	}
	c.audit.input = summarizeTeamChanges(result.changes)
	if err := c.beginAuditedChange(ctx); err != nil {
		return err
	}
	// ignore cancellation, because the sync must finish even if it disconnects the operator who runs it
	result, err = c.applyTeamPlan(context.WithoutCancel(ctx), users, caller, plan)
	if err == nil {
		return c.showTeamResult(result)
	}
	if len(result.changes) > 0 {
		_ = c.showTeamChanges(result.toJSON()) // an output error is ignored, because the sync's own error is more important
	}
	cli.Print(c.Stderr, c.reportTeamDoubts(result))
	return partialFailureError(err, "Only the changes that are shown are known to be made. Repeat the command to make the rest.")
}

// planTeamSync plans a sync from the latest state. agreed holds the questions that the operator has answered with yes.
// An answer does not count if its question has changed since.
func (c *call) planTeamSync(ctx context.Context, users []*team.User, caller team.Caller, agreed []team.Doubt) (plan team.Plan, err error) {
	err = c.readState(ctx, func(s *fsm.State) {
		plan = team.NewPlan(s, users, caller)
		if len(agreed) == 0 {
			return
		}
		for _, question := range agreed {
			if slices.Contains(plan.Doubts, question) {
				caller.Confirmed = append(caller.Confirmed, question.Nick)
			}
		}
		plan = team.NewPlan(s, users, caller)
	})
	return plan, err
}

// applyTeamPlan applies a plan's additions, and then the removals that the resulting state needs, even if additions
// were refused. It enforces the list only after both, so that an interrupted sync does not open a restored server to a
// removed key. Last, it ends the sessions whose keys are not on the allowlist.
//
// It stops at a command without an answer. The removals would otherwise lock out a member whose new key is still
// missing, and take rights that no repetition returns.
func (c *call) applyTeamPlan(ctx context.Context, users []*team.User, caller team.Caller, plan team.Plan) (teamResult, error) {
	r := teamResult{users: users, leftOut: plan.LeftOut, staysOut: plan.StaysOut}
	var err error
	for _, group := range [][]team.Change{plan.Nicks, plan.Additions} {
		// an account gains nothing more after a refusal
		group = slices.DeleteFunc(group, func(change team.Change) bool { return r.isInDoubt(change.Nick) })
		err = c.proposeTeamChanges(ctx, &r, group)
		if err != nil {
			break
		}
	}
	r.addDoubts(plan.Doubts...)
	if err != nil {
		return r, err
	}
	if err := c.awaitReadBarrier(ctx, statusHint); err != nil {
		return r, err
	}
	var removals []team.Change
	c.node.View(func(s *fsm.State) { removals = team.Removals(s, users, caller) })
	changesAfterRemovals := len(r.changes) + len(removals)
	err = c.proposeTeamChanges(ctx, &r, removals)
	if err == nil && len(r.changes) == changesAfterRemovals {
		err = c.proposeTeamChanges(ctx, &r, plan.Enforcement)
	} else {
		c.warnIfAllowlistUnused()
	}
	return r, cmp.Or(err, c.endSessions(ctx, c.findSessionsNotOnAllowlist()))
}

// proposeTeamChanges proposes changes and records their outcome in r. A refusal by the state machine puts only that
// account in doubt. An error means that the cluster takes no commands, and that changes may have been skipped.
func (c *call) proposeTeamChanges(ctx context.Context, r *teamResult, changes []team.Change) error {
	type proposal struct {
		team.Change
		refusal *cli.Error
	}
	var proposals []*proposal
	for _, change := range changes {
		proposals = append(proposals, &proposal{Change: change})
	}
	answered, err := proposeInBatches(ctx, func(p *proposal) error {
		for _, command := range p.Commands {
			answer, err := c.submit(ctx, command)
			if err != nil || answer.Code == fsm.NotThere { // another command has already made this removal
				return err
			}
			if errors.As(answerToError(answer, cmp.Or(shortKey(p.Key), p.Nick)), &p.refusal) {
				break
			}
		}
		return nil
	}, proposals)
	for _, p := range answered {
		if p.refusal == nil {
			r.changes = append(r.changes, p.Change)
			continue
		}
		reason := "a change was refused: " + strings.TrimSuffix(p.refusal.What, ".")
		r.addDoubts(team.Doubt{Nick: p.Nick, Reason: reason, Advice: strings.TrimSpace("Repeat the command. " + p.refusal.Do)})
	}
	return err
}

// summarizeTeamChanges formats changes as one line for the audit log.
func summarizeTeamChanges(changes []team.Change) string {
	var each []string
	for _, change := range changes {
		words := []string{change.Nick, string(change.Kind), shortKey(change.Key)}
		each = append(each, strings.TrimSpace(strings.Join(words, " ")))
	}
	return render.Plural(len(changes), "change") + ": " + strings.Join(each, ", ")
}

// teamFileReminder returns a reminder to update the team file if the user is a team member. It is for commands other
// than `team sync` that change a user's keys.
func teamFileReminder(s *fsm.State, who id.Identity) []string {
	name, ofTeam := s.TeamNick(who)
	if !ofTeam {
		return nil
	}
	return []string{name.Display + " is in the team. Change its file too, because the next `team sync` follows the file."}
}

// teamNickError returns the error for a command that would release or reassign a nickname that the team file manages.
func teamNickError(name string) error {
	return cli.Failf("Change the team's file, and run: moniker admin team sync FILE", "%s is a nickname of the team.", name)
}
