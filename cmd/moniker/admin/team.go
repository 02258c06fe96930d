package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"reflect"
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

// teamSyncedJSON is the answer to `team sync`.
type teamSyncedJSON struct {
	Changes []teamChangeJSON `json:"changes"`
	Users   int              `json:"users"` // in the file
	Keys    int              `json:"keys"`
	DryRun  bool             `json:"dry_run"`
}

type teamChangeJSON struct {
	Change team.Kind `json:"change"`
	Nick   text      `json:"nick"`
	Key    text      `json:"key"`
	Note   text      `json:"note"`
}

func (c *call) teamCommand() *cobra.Command {
	var dry bool
	sync := takes(Team, cli.Command("sync FILE", "let in exactly the names and keys of a file", func(cmd *cobra.Command, args []string) error {
		users, err := c.readTeam(cmd, args)
		if err != nil {
			return err
		}
		return c.teamSync(cmd.Context(), users, dry)
	}))
	sync.Long = `Let in exactly the users of a file, with its keys and under its names:

  alice ssh-ed25519 AAAA... laptop
  alice ssh-ed25519 AAAA... phone
  bob   ssh-ed25519 AAAA...

The command turns the allowlist on. A key that leaves the file is out at once.
A user whose keys are replaced keeps name, rooms and conversations. A name that
leaves the file loses access and an operator's rights, and keeps its messages.

Nothing is changed if a line is refused. The command asks before it gives an
account from outside the team to a new key, renames a user, lets a user back in,
or locks you out. Over SSH, give the file as < FILE.`
	sync.Flags().BoolVar(&dry, "dry-run", false, "only show the changes")
	sync.Flags().BoolVar(&c.yes, "yes", false, "do not ask, admit removed keys again, and remove all operators who are not in the file")
	return cli.Group("team", "a closed team, kept in one file", sync)
}

func (c *call) readTeam(cmd *cobra.Command, args []string) (users []*team.User, err error) {
	if err := c.checkWholeList(cmd, args); err != nil {
		return nil, err
	}
	err = c.readInput(cmd, func(r io.Reader) (err error) {
		_, users, err = readList(r, "standard input", team.Parse)
		return err
	})
	var keys []pubkey.Key
	for _, user := range users {
		for i, k := range user.Keys {
			user.Keys[i].Comment = cutTo(k.Comment, fsm.MaxNote)
			keys = append(keys, k.Key)
		}
	}
	c.warnOfCertificates(keys)
	return users, err
}

func (c *call) teamSync(ctx context.Context, users []*team.User, dry bool) error {
	if c.stale && !dry {
		return c.mayChange(ctx) // it refuses --stale
	}
	plan, err := c.planTeam(ctx, users)
	if err != nil {
		return err
	}
	c.warn(plan.Warnings)
	if dry {
		if len(plan.Questions) > 0 {
			fmt.Fprintln(c.Stderr, "This file needs your consent:\n"+strings.Join(plan.Questions, "\n"))
		}
		return c.showTeam(users, plan.Changes(), true)
	}
	if len(plan.Changes()) == 0 && len(c.unlistedSessions()) == 0 {
		return c.showTeam(users, nil, false)
	}
	c.act.input = describeChanges(plan.Changes())
	if err := c.confirmTeam(ctx, users, plan); err != nil {
		return err
	}
	if err := c.changeBlind(ctx); err != nil {
		return err
	}
	made, err := c.applyTeam(context.WithoutCancel(ctx), plan) // the caller's own connection may end on the way
	if err == nil {
		return c.showTeam(users, made, false)
	}
	if len(made) > 0 {
		_ = c.showTeamChanges(newTeamSynced(users, made, false)) // err matters more
	}
	return unfinished(err, "Only the changes that are shown are known to be made. Repeat the command to make the rest.")
}

func (c *call) planTeam(ctx context.Context, users []*team.User) (plan team.Plan, err error) {
	var refused error
	err = c.read(ctx, func(s *fsm.State) {
		if answer, newer := fsm.RefuseNewer(fsm.JoinTeam{}, s.Level()); newer {
			refused = refusal(answer, "")
			return
		}
		plan, refused = team.NewPlan(s, users, team.Caller{Who: c.Who, Key: c.Key, Yes: c.yes})
	})
	return plan, cmp.Or(err, nothingChanged(refused))
}

// confirmTeam asks the questions of a plan. It returns an error if the plan no longer holds after the answer.
func (c *call) confirmTeam(ctx context.Context, users []*team.User, plan team.Plan) error {
	if len(plan.Questions) == 0 || c.yes {
		c.warn(plan.Questions)
		return nil
	}
	warning := &cli.Error{Exit: cli.Failed, What: "this file needs your consent.", Do: strings.Join(plan.Questions, "\n")}
	if err := c.insist(ctx, warning, "Go on? [y/N] ", "y", "yes"); err != nil {
		return err
	}
	now, err := c.planTeam(ctx, users)
	if err == nil && !reflect.DeepEqual(now, plan) {
		return cli.Failf("Nothing was changed. Repeat the command.", "users or keys have changed while the question was open.")
	}
	return err
}

// applyTeam makes the changes of a plan, and returns those that were made. It then ends the sessions that began
// before the allowlist was on.
func (c *call) applyTeam(ctx context.Context, plan team.Plan) ([]team.Change, error) {
	made, err := inBatches(ctx, func(change team.Change) error {
		for _, command := range change.Commands {
			if err := c.propose(ctx, command, cmp.Or(short(change.Key), change.Nick)); err != nil {
				return err
			}
		}
		return nil
	}, plan.Names, plan.Additions, plan.Removals)
	if err != nil {
		return made, err
	}
	_, err = inBatches(ctx, func(session id.Session) error {
		_, err := c.submit(ctx, fsm.Kick{Session: session, By: c.Who}) // a refusal means that it has ended
		return err
	}, c.unlistedSessions())
	return made, err
}

// unlistedSessions returns the open sessions of the keys that the allowlist keeps out.
func (c *call) unlistedSessions() (all []id.Session) {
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

// describeChanges returns changes as the audit records them.
func describeChanges(changes []team.Change) string {
	var each []string
	for _, change := range changes {
		words := []string{change.Nick, string(change.Kind), short(change.Key)}
		each = append(each, strings.TrimSpace(strings.Join(words, " ")))
	}
	return render.Plural(len(changes), "change") + ": " + strings.Join(each, ", ")
}

func newTeamSynced(users []*team.User, changes []team.Change, dry bool) teamSyncedJSON {
	j := teamSyncedJSON{Changes: []teamChangeJSON{}, Users: len(users), DryRun: dry}
	for _, user := range users {
		j.Keys += len(user.Keys)
	}
	for _, change := range changes {
		j.Changes = append(j.Changes, teamChangeJSON{change.Kind, text(change.Nick), text(change.Key), text(change.Note)})
	}
	return j
}

// showTeam shows the answer to a run that has not failed.
func (c *call) showTeam(users []*team.User, changes []team.Change, dry bool) error {
	j := newTeamSynced(users, changes, dry)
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

func (c *call) showTeamChanges(j teamSyncedJSON) error {
	if len(j.Changes) == 0 && !c.json {
		return nil
	}
	return showTable(c, j, j.Changes, []column[teamChangeJSON]{
		{title: "CHANGE", cell: func(ch teamChangeJSON) string { return string(ch.Change) }},
		{title: "NAME", cell: func(ch teamChangeJSON) string { return ch.Nick.orDash() }},
		{title: "KEY", cell: func(ch teamChangeJSON) string { return text(short(ch.Key)).orDash() }},
		{title: "NOTE", cut: true, cell: func(ch teamChangeJSON) string { return ch.Note.orDash() }},
	})
}

// teamWarning returns a warning if a user, whose keys another command changes, is in the team.
func teamWarning(s *fsm.State, who id.Identity) []string {
	name, ofTeam := s.TeamName(who)
	if !ofTeam {
		return nil
	}
	return []string{name.Display + " is in the team. Change its file too, because the next `team sync` follows the file."}
}

// errOfTeam returns the error for a command that would take a name of the team from its owner.
func errOfTeam(name string) error {
	return cli.Failf("Change the team's file, and run: moniker admin team sync FILE", "%s is a name of the team.", name)
}
