package admin

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/render"
)

// allowedJSON is an entry of the allowlist.
type allowedJSON struct {
	Identity id.Identity `json:"identity"`
	Nick     text        `json:"nick"` // the latest name of this identity; null if it never logged in
	Note     text        `json:"note"`
	By       text        `json:"by"`
	Since    stamp       `json:"since"`
}

// syncedJSON is the answer to `allow sync`.
type syncedJSON struct {
	Changes   []changeJSON `json:"changes"`
	Unchanged int          `json:"unchanged"`
	DryRun    bool         `json:"dry_run"`
}

func (c *call) allowCommand() *cobra.Command {
	list := keyList{
		entry: "%s on the allowlist", limit: setting.LimitAllowed,
		len: func(s *fsm.State) int { return s.Bans().AllowedLen() },
		note: func(s *fsm.State, who id.Identity) (string, bool) {
			a, listed := s.Bans().Allowance(who)
			return a.Note, listed
		},
		add:    func(who id.Identity, note string) fsm.Command { return fsm.Allow{Identity: who, Note: note, By: c.Who} },
		remove: func(who id.Identity) fsm.Command { return fsm.Disallow{Identity: who, By: c.Who} },
	}
	cmd := cli.Group("allow", "the allowlist: keys that may log in",
		c.addCommand(list, "add a key", c.warnIfAllowlistOff),
		queryCommand("list", "list all keys on the allowlist", c.allowList),
		c.removeCommand(list, "remove a key; its sessions end if the list is in force"),
		c.syncCommand(list))
	cmd.Long = "The allowlist: keys that may log in while the setting allowlist is 1. Operators can\n" +
		"always log in. Open sessions stay when the list is turned on."
	return cmd
}

func (c *call) warnIfAllowlistOff() {
	inForce := false
	c.node.View(func(s *fsm.State) { inForce = s.Settings().Get(setting.Allowlist) == 1 })
	if !inForce {
		fmt.Fprintln(c.Stderr, "The allowlist is off, so every key may log in. To turn it on: moniker admin setting set allowlist 1")
	}
}

func (c *call) syncCommand(l keyList) *cobra.Command {
	var dry bool
	cmd := granting(takes(Keys, cli.Command("sync FILE", "make the list equal to a file of keys", func(cmd *cobra.Command, args []string) error {
		switch {
		case c.piped(args):
			return c.allowSync(cmd, l, args, dry)
		case len(args) == 0:
			return missing(cmd)
		case pubkey.Resembles(strings.Join(args, " ")): // a key that was meant for `add` would empty the list
			return cli.UsageErrorf(cmd, "this command takes a file with the whole list, and no key.")
		}
		return isFile(cmd, args[0])
	})))
	cmd.Long = "Make the allowlist equal to a file, and show the difference: moniker admin allow sync < authorized_keys\n\n" +
		"The file has keys in any form that `allow add` takes. Their comments become the notes. Nothing is\n" +
		"changed if the file has no key, if one line is refused, or if the list would pass its limit.\n" +
		"A person with several keys is one entry, and can log in with all of them. A run that finds no\n" +
		"difference is not in the audit."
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
	for _, w := range warnings {
		fmt.Fprintln(c.Stderr, w)
	}
	c.warnIfAllowlistOff()
	return cmp.Or(err, c.showSynced(answer))
}

// planSync returns how the allowlist differs from keys, the removals first, and a warning for each
// key that logs in otherwise than the file suggests.
func planSync(s *fsm.State, l keyList, keys []pubkey.Key) (plan syncedJSON, warnings []string) {
	var people []id.Identity // in the order of the file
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
		first, again := wanted[who]
		if !again {
			people, first = append(people, who), k
		}
		first.Comment = cmp.Or(first.Comment, k.Comment)
		wanted[who] = first
	}
	plan.Changes = []changeJSON{}
	for _, a := range s.Bans().Allowances() {
		if _, stays := wanted[a.Who]; stays {
			continue
		}
		plan.Changes = append(plan.Changes, newChange(s, removed, a.Who.First(), a.Who, a.Note))
		if _, operator := s.Members().Operator(a.Who); operator {
			warnings = append(warnings, fmt.Sprintf("%s is not in the file, but is an operator and can log in.", nameOf(s, a.Who)))
		}
	}
	for _, who := range people {
		was, _ := l.note(s, who)
		if ch := l.put(s, wanted[who].Print, who, cmp.Or(cutTo(wanted[who].Comment, fsm.MaxNote), was)); ch.Change == unchanged {
			plan.Unchanged++
		} else {
			plan.Changes = append(plan.Changes, ch)
		}
		for _, k := range s.Keys().Of(who) {
			if !inFile[k.Print] {
				warnings = append(warnings, fmt.Sprintf("%s is not in the file, but can log in as a key of %s.", k.Print, nameOf(s, who)))
			}
		}
	}
	return plan, warnings
}

func nameOf(s *fsm.State, who id.Identity) string {
	p, _ := s.People().Get(who)
	return banTarget{subject: string(who), nick: text(p.Nick)}.fullName()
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

func (c *call) allowList(cmd *cobra.Command, _ []string) error {
	all := []allowedJSON{}
	var now stamp
	err := c.read(cmd.Context(), func(s *fsm.State) {
		now = stamp(s.Clock())
		for _, a := range s.Bans().Allowances() {
			p, _ := s.People().Get(a.Who)
			all = append(all, allowedJSON{Identity: a.Who, Nick: text(p.Nick), Note: text(a.Note), By: text(a.By), Since: stamp(a.Wall)})
		}
	})
	if err != nil {
		return err
	}
	return c.show(all, func() render.Table {
		t := render.Table{Columns: []render.Column{{Title: "KEY"}, {Title: "NAME"}, {Title: "NOTE"}, {Title: "SINCE (UTC)"}, {Title: "BY"}}}
		for _, a := range all {
			t.Rows = append(t.Rows, []string{string(a.Identity), a.Nick.orDash(), a.Note.orDash(), a.Since.clock(now), by(a.By)})
		}
		return t
	})
}

// warnIfAllowlistEmpty writes a hint if the allowlist is on and has no entry.
func (c *call) warnIfAllowlistEmpty() {
	empty := false
	c.node.View(func(s *fsm.State) { empty = s.Bans().AllowedLen() == 0 && s.Settings().Get(setting.Allowlist) == 1 })
	if empty {
		fmt.Fprint(c.Stderr, "The allowlist is on and empty, so only operators can log in. Open sessions stay.\n"+
			"  To add a key: moniker admin allow add KEY\n")
	}
}
