package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/admin/team"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// allowedKeyJSON is a key that the allowlist admits.
type allowedKeyJSON struct {
	Identity id.Identity    `json:"identity"` // identity of the key's user
	Nick     nullString     `json:"nick"`     // the user's latest nickname; null if the user never logged in
	Note     nullString     `json:"note"`
	By       nullString     `json:"by"`
	Since    timestamp      `json:"since"`
	Key      id.Fingerprint `json:"key"`
}

func (c *call) allowCommand() *cobra.Command {
	list := keyList{
		entryFormat: "%s on the allowlist", limit: setting.LimitAllowed, parse: c.parseKeyOperand,
		len:    func(s *fsm.State) int { return s.Bans().AllowedLen() },
		perKey: true, warnings: allowlistChangeWarnings,
		note: func(s *fsm.State, who id.Identity) (string, bool) {
			a, listed := s.Bans().Allowance(who)
			return a.Note, listed
		},
		add:    func(who id.Identity, note string) fsm.Command { return fsm.Allow{Identity: who, Note: note, By: c.Who} },
		remove: func(entry id.Identity) fsm.Command { return fsm.DisallowKey{Key: entry.First(), By: c.Who} },
	}
	cmd := cli.Group("allow", "manage the allowlist of keys that may log in",
		c.addKeysCommand(list, "add keys to the allowlist", "Add keys to the allowlist.", c.warnIfAllowlistUnused),
		queryCommand("list", "list all keys on the allowlist", c.runAllowList),
		c.removeKeysCommand(list, "remove a key and its user's other keys from the allowlist",
			"Remove a key, and all other keys of its user, from the allowlist. Their sessions\n"+
				"end if the allowlist is on.", c.warnIfAllowlistUnused),
		c.allowSyncCommand(list))
	cmd.Long = "Manage the allowlist, the keys that may log in while the setting allowlist is 1,\n" +
		"as on a new server. Operators need no entry. For a team with nicknames and\n" +
		"several devices, `moniker admin team sync` maintains this list."
	return cmd
}

// allowlistChangeWarnings returns the warnings that `allow add` or `allow remove` prints. givenKeys holds the keys
// passed to the command, and s is the state before the changes.
func allowlistChangeWarnings(s *fsm.State, givenKeys map[id.Fingerprint]bool, changes []changeJSON) (warnings []string) {
	seen := map[id.Identity]bool{}
	hasTeam := team.Exists(s)
	for _, ch := range changes {
		who, _ := s.Keys().Who(ch.Key)
		if seen[who] {
			continue
		}
		seen[who] = true
		if ch.Change == changeRemoved {
			warnings = append(warnings, removalWarnings(s, who, givenKeys)...)
			continue
		}
		if _, member := s.TeamNick(who); hasTeam && !member {
			warnings = append(warnings, userLabel(s, who)+" is not in the team, so the next `team sync` locks this key out.")
		}
		for _, key := range implicitlyAllowedKeys(s, who, givenKeys) {
			warnings = append(warnings, fmt.Sprintf("%s can log in too, as a key of %s. To lock it out: moniker admin key remove NAME KEY", key, userLabel(s, who)))
		}
	}
	return warnings
}

func removalWarnings(s *fsm.State, who id.Identity, givenKeys map[id.Fingerprint]bool) (warnings []string) {
	for _, key := range s.ListedKeysOf(who) {
		if !givenKeys[key] {
			warnings = append(warnings, fmt.Sprintf("%s is removed too, as a key of %s.", key, userLabel(s, who)))
		}
	}
	if s.IsOperator(who) {
		warnings = append(warnings, userLabel(s, who)+" is an operator, and can still log in with every key.")
	}
	return append(warnings, teamFileReminder(s, who)...)
}

// implicitlyAllowedKeys returns the keys of an operator, which can log in without an allowlist entry. It omits
// the keys in givenKeys.
func implicitlyAllowedKeys(s *fsm.State, who id.Identity, givenKeys map[id.Fingerprint]bool) (keys []id.Fingerprint) {
	if !s.IsOperator(who) {
		return nil
	}
	for _, k := range s.Keys().OfUser(who) {
		if !givenKeys[k.Print] {
			keys = append(keys, k.Print)
		}
	}
	return keys
}

const allowlistOffHint = "The allowlist is off, so every key may log in. To turn it on: moniker admin setting set allowlist 1"

// warnIfAllowlistUnused writes a hint if the allowlist does not decide who logs in.
func (c *call) warnIfAllowlistUnused() {
	if fsm.QuerySetting(c.node.View, setting.Allowlist) == 0 {
		fmt.Fprintln(c.Stderr, allowlistOffHint)
	}
	c.warnIfSuspended()
}

func userLabel(s *fsm.State, who id.Identity) string {
	p, _ := s.Users().Get(who)
	return resolvedTarget{subject: string(who), nick: nullString(p.Nick)}.fullName()
}

func (c *call) runAllowList(cmd *cobra.Command, _ []string) error {
	all := []allowedKeyJSON{}
	var now timestamp
	var exceptions []string
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		now = timestamp(s.Clock())
		for _, a := range s.ListedKeys() {
			who, _ := s.Keys().Who(a.Who.First())
			p, _ := s.Users().Get(who)
			all = append(all, allowedKeyJSON{Key: a.Who.First(), Identity: who, Nick: nullString(p.Nick), Note: nullString(a.Note), By: nullString(a.By), Since: timestamp(a.Wall)})
		}
		exceptions = allowlistExceptions(s, all)
	})
	if err != nil {
		return err
	}
	if !c.json {
		defer c.printWarnings(exceptions)
	}
	return c.showList(all, []column[allowedKeyJSON]{
		{title: "KEY", cell: func(a allowedKeyJSON) string { return string(a.Key) }},
		{title: "NAME", cell: func(a allowedKeyJSON) string { return a.Nick.orDash() }},
		{title: "NOTE", cell: func(a allowedKeyJSON) string { return a.Note.orDash() }},
		{title: "SINCE (UTC)", cell: func(a allowedKeyJSON) string { return a.Since.format(now) }},
		{title: "BY", cell: func(a allowedKeyJSON) string { return formatActor(a.By) }},
	})
}

// allowlistExceptions returns a warning for each key that is on the allowlist but cannot log in, and for each key
// that is not on the allowlist but can log in.
func allowlistExceptions(s *fsm.State, listed []allowedKeyJSON) (lines []string) {
	if s.Settings().Get(setting.Allowlist) == 0 {
		return []string{allowlistOffHint}
	}
	for _, a := range listed {
		if _, banned := s.ApplicableBan("", ban.Out, a.Identity); banned {
			lines = append(lines, fmt.Sprintf("%s cannot log in, because its user is banned.", a.Key))
		} else if s.Unregistered(a.Identity) {
			lines = append(lines, fmt.Sprintf("%s cannot log in, because its user has no registered nickname.", a.Key))
		}
	}
	for _, o := range s.Members().Operators() {
		for _, k := range s.Keys().OfUser(o.ID) {
			if _, listed := s.Listing(k.Print); !listed {
				lines = append(lines, fmt.Sprintf("%s can log in too, as an operator's key.", k.Print))
			}
		}
	}
	if s.LoginsSuspended() {
		lines = append(lines, suspensionNotice)
	}
	return lines
}

// warnIfAllowlistEmpty writes a hint if the allowlist is on and has no entry.
func (c *call) warnIfAllowlistEmpty() {
	empty := fsm.Query(c.node.View, func(s *fsm.State) bool { return len(s.ListedKeys()) == 0 && s.Settings().Get(setting.Allowlist) == 1 })
	if empty {
		fmt.Fprint(c.Stderr, "The allowlist is on and empty, so only operators can log in.\n"+
			"  To add a key: moniker admin allow add KEY\n")
	}
}
