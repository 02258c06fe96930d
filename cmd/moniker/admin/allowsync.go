package admin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/sshfront/pubkey"
)

// syncedJSON is the answer to `allow sync`.
type syncedJSON struct {
	Changes   []changeJSON `json:"changes"`
	Unchanged int          `json:"unchanged"`
	DryRun    bool         `json:"dry_run"`
}

func (c *call) syncCommand(l keyList) *cobra.Command {
	var dry bool
	cmd := granting(takes(Keys, cli.Command("sync FILE", "make the list equal to a file of keys", func(cmd *cobra.Command, args []string) error {
		if err := c.checkWholeList(cmd, args); err != nil {
			return err
		}
		return c.allowSync(cmd, l, args, dry)
	})))
	cmd.Long = "Make the allowlist equal to a file, and show the difference: moniker admin allow sync < authorized_keys\n\n" +
		"The file has keys in any form that `allow add` takes. Their comments become the notes. Nothing is\n" +
		"changed if the file has no key, if one line is refused, or if the list would pass its limit.\n" +
		"A run that finds no difference is not in the audit."
	cmd.Flags().BoolVar(&dry, "dry-run", false, "only show the difference")
	return cmd
}

func (c *call) allowSync(cmd *cobra.Command, l keyList, args []string, dry bool) error {
	ctx := cmd.Context()
	if c.stale && !dry {
		return c.changeBlind(ctx) // it refuses --stale
	}
	keys, err := c.keys(cmd, args)
	if err != nil {
		return err
	}
	var answer syncedJSON
	var warnings []string
	var refused error
	if err := c.read(ctx, func(s *fsm.State) {
		answer, warnings = planSync(s, l, keys)
		refused = l.fits(s, answer.Changes)
		if answer.Unchanged+len(answer.Changes) == count(answer.Changes, removed) {
			refused = cli.Failf("Nothing was changed.", "every key of the file was removed from its person, and cannot log in.")
		}
	}); err != nil || refused != nil {
		return cmp.Or(err, refused)
	}
	answer.DryRun = dry
	if !dry && len(answer.Changes) > 0 {
		c.act.input = answer.summary() + ":"
		for _, ch := range answer.Changes {
			c.act.input += " " + map[string]string{removed: "-", added: "+", changed: "~"}[ch.Change] + short(ch.Key)
			if len(c.act.input) > audit.MaxCommand {
				break
			}
		}
		if err := c.changeBlind(ctx); err != nil {
			return err
		}
		answer.Changes, err = c.apply(ctx, l, answer.Changes)
	}
	if err != nil && len(answer.Changes) == 0 {
		return err
	}
	c.warn(warnings)
	c.warnIfAllowlistOff()
	return cmp.Or(err, c.showSynced(answer))
}

// planSync returns how the allowlist differs from keys, the removals first, and a warning for each
// key that logs in otherwise than the file suggests.
func planSync(s *fsm.State, l keyList, keys []pubkey.Key) (plan syncedJSON, warnings []string) {
	var entries []id.Identity // in the order of the file
	wanted, inFile := map[id.Identity]pubkey.Key{}, map[id.Fingerprint]bool{}
	for _, k := range keys {
		k.Print, inFile[k.Certificate] = k.In(s), true
		inFile[k.Print] = true
		who, admitted := s.Keys().Who(k.Print)
		if !admitted {
			warnings = append(warnings, fmt.Sprintf("%s is in the file, but was removed from %s and cannot log in.", k.Print, nameOf(s, who)))
			if _, listed := l.note(s, who); !listed || who != k.Print.Own() { // a first key still names the entry of its person
				continue
			}
		}
		entry := l.entryOf(s, k.Print)
		first, again := wanted[entry]
		if !again {
			entries, first = append(entries, entry), k
		}
		first.Comment = cmp.Or(first.Comment, k.Comment)
		wanted[entry] = first
	}
	plan.Changes = []changeJSON{}
	for _, a := range s.Bans().Allowances() {
		if _, stays := wanted[a.Who]; stays {
			continue
		}
		ch := l.newChange(s, removed, a.Who.First(), a.Who, a.Note)
		plan.Changes = append(plan.Changes, ch)
		warnings = append(warnings, teamWarning(s, ch.Identity)...)
		if s.IsOperator(ch.Identity) && !slices.ContainsFunc(s.Keys().Of(ch.Identity), func(k keyring.Key) bool { return inFile[k.Print] }) {
			warnings = append(warnings, fmt.Sprintf("%s is not in the file, but is an operator and can log in.", nameOf(s, ch.Identity)))
		}
	}
	for _, entry := range entries {
		was, _ := l.note(s, entry)
		ch := l.put(s, wanted[entry].Print, cmp.Or(cutTo(wanted[entry].Comment, fsm.MaxNote), was))
		if ch.Change == unchanged {
			plan.Unchanged++
		} else {
			plan.Changes = append(plan.Changes, ch)
		}
		for _, key := range alsoAdmitted(s, ch.Identity, inFile) {
			warnings = append(warnings, fmt.Sprintf("%s is not in the file, but can log in as a key of %s.", key, nameOf(s, ch.Identity)))
		}
	}
	slices.Sort(warnings)
	return plan, slices.Compact(warnings)
}

func (j syncedJSON) summary() string {
	return fmt.Sprintf("%d added, %d removed, %d changed, %d unchanged", count(j.Changes, added), count(j.Changes, removed), count(j.Changes, changed), j.Unchanged)
}

func (c *call) showSynced(j syncedJSON) error {
	if c.json {
		return c.showJSON(j)
	}
	if len(j.Changes) > 0 {
		c.showChanges(j.Changes)
	}
	end := "."
	if j.DryRun {
		end = ". This was a dry run, so nothing was changed."
	}
	fmt.Fprintln(c.Stdout, j.summary()+end)
	return nil
}
