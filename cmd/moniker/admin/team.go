package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/team"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/render"
)

// teamSyncJSON is the output of `team sync`.
type teamSyncJSON struct {
	Changes []teamChangeJSON `json:"changes"`
	Users   int              `json:"users"` // number of users in the team file
	Keys    int              `json:"keys"`
	DryRun  bool             `json:"dry_run"`
}

type teamChangeJSON struct {
	Change team.Kind  `json:"change"`
	Nick   nullString `json:"nick"`
	Key    nullString `json:"key"`
	Note   nullString `json:"note"`
}

func (c *call) teamCommand() *cobra.Command {
	var dry bool
	sync := withOperand(Team, cli.Command("sync FILE", "admit exactly the nicknames and keys in a file", func(cmd *cobra.Command, args []string) error {
		users, err := c.readTeamFile(cmd, args)
		if err != nil {
			return err
		}
		return c.runTeamSync(cmd.Context(), users, dry)
	}))
	sync.Long = `Admit exactly the users in a file, with the nicknames and keys that it lists.

The file has a nickname and a key on each line:

  alice ssh-ed25519 AAAA... laptop
  alice ssh-ed25519 AAAA... phone
  bob   ssh-ed25519 AAAA...

The command turns the allowlist on. A key that is removed from the file is
locked out at once. A user whose keys are replaced keeps their nickname, rooms
and DMs. A user who is removed from the file loses access and operator rights,
but their messages stay.

Nothing is changed if a line is refused. The command asks before it gives an
account from outside the team to a new key, renames a user, lets a user back in,
or locks you out. Over SSH, give the file as < FILE.`
	sync.Flags().BoolVar(&dry, "dry-run", false, "only show the changes")
	sync.Flags().BoolVar(&c.yes, "yes", false, "do not ask, admit removed keys again, and remove all operators who are not in the file")
	return cli.Group("team", "manage a closed team from one file", sync)
}

func (c *call) readTeamFile(cmd *cobra.Command, args []string) (users []*team.User, err error) {
	if err := c.requireStdinOperand(cmd, args); err != nil {
		return nil, err
	}
	err = c.readInput(cmd, func(r io.Reader) (err error) {
		_, users, err = readList(r, "standard input", team.Parse)
		return err
	})
	var keys []pubkey.Key
	for _, user := range users {
		for _, reason := range user.Skipped {
			c.warnOfSkippedLine(fmt.Sprintf("Line %d (%s)", reason.Line, user.Name.Display), reason)
		}
		for i, k := range user.Keys {
			user.Keys[i].Comment = truncateBytes(k.Comment, fsm.MaxNote)
			keys = append(keys, k.Key)
		}
	}
	c.warnOfCertificates(keys)
	return users, err
}

func (c *call) runTeamSync(ctx context.Context, users []*team.User, dry bool) error {
	if c.stale && !dry {
		return c.checkCanChange(ctx) // this call fails with the error that says --stale is not allowed
	}
	plan, err := c.planTeamSync(ctx, users)
	if err != nil {
		return err
	}
	c.printWarnings(plan.Warnings)
	if dry {
		if len(plan.Confirmations) > 0 {
			fmt.Fprintln(c.Stderr, "This file needs your consent:\n"+strings.Join(plan.Confirmations, "\n"))
		}
		return c.showTeamSyncResult(users, plan.Changes(), true)
	}
	if len(plan.Changes()) == 0 && len(c.findSessionsNotOnAllowlist()) == 0 {
		return c.showTeamSyncResult(users, nil, false)
	}
	c.audit.input = summarizeTeamChanges(plan.Changes())
	if err := c.confirmTeamPlan(ctx, users, plan); err != nil {
		return err
	}
	if err := c.beginChangeWithoutState(ctx); err != nil {
		return err
	}
	// ignore cancellation, because the sync must finish even if it disconnects the operator who runs it
	made, err := c.applyTeamPlan(context.WithoutCancel(ctx), plan)
	if err == nil {
		return c.showTeamSyncResult(users, made, false)
	}
	if len(made) > 0 {
		_ = c.showTeamChanges(newTeamSyncJSON(users, made, false)) // an output error is ignored, because the sync's own error is more important
	}
	return partialFailureError(err, "Only the changes that are shown are known to be made. Repeat the command to make the rest.")
}

func (c *call) planTeamSync(ctx context.Context, users []*team.User) (plan team.Plan, err error) {
	var refused error
	err = c.readState(ctx, func(s *fsm.State) {
		if answer, newer := fsm.RefuseNewer(fsm.JoinTeam{}, s.Level()); newer {
			refused = answerToError(answer, "")
			return
		}
		plan, refused = team.NewPlan(s, users, team.Caller{Identity: c.Who, Key: c.Key, Yes: c.yes})
	})
	return plan, cmp.Or(err, withNothingChangedHint(refused))
}

// confirmTeamPlan asks the operator to confirm the parts of a plan that need consent. It returns an error if the
// operator declines, or if the plan became outdated during the prompt.
func (c *call) confirmTeamPlan(ctx context.Context, users []*team.User, plan team.Plan) error {
	if len(plan.Confirmations) == 0 || c.yes {
		c.printWarnings(plan.Confirmations)
		return nil
	}
	warning := &cli.Error{Exit: cli.Failed, What: "this file needs your consent.", Do: strings.Join(plan.Confirmations, "\n")}
	return c.confirmSyncPlan(ctx, warning, plan, func() (any, error) { return c.planTeamSync(ctx, users) })
}

// applyTeamPlan applies a plan and returns the changes that succeeded. It also ends the sessions whose keys are not
// on the allowlist. Such sessions may have begun before the allowlist was enabled.
func (c *call) applyTeamPlan(ctx context.Context, plan team.Plan) ([]team.Change, error) {
	made, err := proposeInBatches(ctx, func(change team.Change) error {
		for _, command := range change.Commands {
			if err := c.propose(ctx, command, cmp.Or(shortKey(change.Key), change.Nick)); err != nil {
				return err
			}
		}
		return nil
	}, plan.Names, plan.Additions, plan.Removals)
	if err != nil {
		return made, err
	}
	_, err = proposeInBatches(ctx, func(session id.Session) error {
		_, err := c.submit(ctx, fsm.Kick{Session: session, By: c.Who}) // a rejection means that the session has already ended
		return err
	}, c.findSessionsNotOnAllowlist())
	return made, err
}

// findSessionsNotOnAllowlist returns the open sessions whose keys the allowlist does not admit.
func (c *call) findSessionsNotOnAllowlist() (all []id.Session) {
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) {
			for _, session := range s.Lease().SessionsIn(group) {
				if s.UnlistedKey(session.Print()) {
					all = append(all, session.ID)
				}
			}
		})
	}
	return all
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

func newTeamSyncJSON(users []*team.User, changes []team.Change, dry bool) teamSyncJSON {
	j := teamSyncJSON{Changes: []teamChangeJSON{}, Users: len(users), DryRun: dry}
	for _, user := range users {
		j.Keys += len(user.Keys)
	}
	for _, change := range changes {
		j.Changes = append(j.Changes, teamChangeJSON{change.Kind, nullString(change.Nick), nullString(change.Key), nullString(change.Note)})
	}
	return j
}

// showTeamSyncResult prints the changes and the summary of a successful sync or dry run.
func (c *call) showTeamSyncResult(users []*team.User, changes []team.Change, dry bool) error {
	j := newTeamSyncJSON(users, changes, dry)
	if err := c.showTeamChanges(j); err != nil || c.json {
		return err
	}
	size := render.Plural(j.Users, "user") + " with " + render.Plural(j.Keys, "key")
	switch {
	case dry:
		fmt.Fprintf(c.Stdout, "The file has %s. This was a dry run, so nothing was changed.\n", size)
	case slices.ContainsFunc(changes, func(change team.Change) bool { return change.Kind == team.AllowlistOn }):
		fmt.Fprintf(c.Stdout, "The team has %s.\nThe allowlist is on now, so only these keys and operators can log in.\n", size)
	case len(changes) == 0:
		fmt.Fprintf(c.Stdout, "The team has %s, as before.\n", size)
	default:
		fmt.Fprintf(c.Stdout, "The team has %s.\n", size)
	}
	return nil
}

func (c *call) showTeamChanges(j teamSyncJSON) error {
	if len(j.Changes) == 0 && !c.json {
		return nil
	}
	return showTable(c, j, j.Changes, []column[teamChangeJSON]{
		{title: "CHANGE", cell: func(ch teamChangeJSON) string { return string(ch.Change) }},
		{title: "NAME", cell: func(ch teamChangeJSON) string { return ch.Nick.orDash() }},
		{title: "KEY", cell: func(ch teamChangeJSON) string { return nullString(shortKey(ch.Key)).orDash() }},
		{title: "NOTE", cut: true, cell: func(ch teamChangeJSON) string { return ch.Note.orDash() }},
	})
}

// teamFileReminder returns a reminder to update the team file if the user is a team member. It is for commands other
// than `team sync` that change a user's keys.
func teamFileReminder(s *fsm.State, who id.Identity) []string {
	name, ofTeam := s.TeamName(who)
	if !ofTeam {
		return nil
	}
	return []string{name.Display + " is in the team. Change its file too, because the next `team sync` follows the file."}
}

// teamNickError returns the error for a command that would release or reassign a nickname that the team file manages.
func teamNickError(name string) error {
	return cli.Failf("Change the team's file, and run: moniker admin team sync FILE", "%s is a nickname of the team.", name)
}
