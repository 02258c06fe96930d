package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

// keyJSON is one of a user's login keys.
type keyJSON struct {
	Key      id.Fingerprint `json:"key"`
	First    bool           `json:"first"` // the user's identity is derived from this key
	Added    timestamp      `json:"added"` // when the key was added; null for the user's first key
	Used     timestamp      `json:"used"`  // time of the key's last login; null if unknown
	Sessions int            `json:"sessions"`
	Note     nullString     `json:"note,omitempty"` // the note on the allowlist; for certificates, the principal and the authority
}

// changedKeyJSON is the output of `key add` and `key remove`.
type changedKeyJSON struct {
	Nick          nullString     `json:"nick"`
	Identity      id.Identity    `json:"identity"`
	Key           id.Fingerprint `json:"key"`
	SessionsEnded int            `json:"sessions_ended"`
}

const userArgHelp = "\n\nNAME is a nickname or a key of the user. A nickname that is not in use means its\n" +
	"last owner."

func (c *call) keyCommand() *cobra.Command {
	add := markAsAccessGranting(withOperand(Keys, cli.Command("add NAME KEY", "give a user a new key, for example instead of a lost one", c.runKeyAdd)))
	add.Long = "Add a key to a user. The key logs in as that user, with the same nicknames,\n" +
		"rooms, direct messages and settings. If the key has been used before, its\n" +
		"previous user is deleted, with their nickname and rooms. The key of a user on\n" +
		"the allowlist is listed too. To lock out a lost key, remove it afterwards.\n\n" +
		"The command also brings back a removed key, and moves a key that is locked out\n" +
		"of another user, unless it is that user's first key. If nobody has the nickname\n" +
		"NAME now, it only frees such a key for the next `team sync`." + userArgHelp +
		" On a server with a team, name that owner by a key.\n" + keyFormatsHelp
	remove := withOperand(Keys, cli.Command("remove NAME KEY", "lock out a key of a user who has another one", c.runKeyRemove))
	remove.Long = "Remove a key from a user. Its sessions end, and it cannot log in any more,\n" +
		"even with a certificate, unless `key add` brings it back." + userArgHelp + "\n" + keyFormatsHelp
	return cli.Group("key", "list, add and remove a user's keys", withOperand(User, queryCommand("list NAME", "list the keys of a user", c.runKeyList)), add, remove)
}

// parseUserArg parses an argument that identifies a user by nickname or key.
func (c *call) parseUserArg(cmd *cobra.Command, arg string) (targetArg, error) {
	if key, isKey, err := c.parseUserKey(cmd, arg); isKey {
		return targetArg{key: key}, err
	}
	n, err := parseNick(arg)
	return targetArg{name: n}, err
}

func (c *call) runKeyList(cmd *cobra.Command, args []string) error {
	who, err := c.parseUserArg(cmd, args[0])
	if err != nil {
		return err
	}
	keys := []keyJSON{}
	var now timestamp
	var warnings []string
	if _, err := who.resolve(cmd.Context(), c.readState, func(s *fsm.State, user id.Identity) {
		now, warnings = timestamp(s.Clock()), retiredKeyWarnings(s, user)
		for _, k := range s.Keys().OfUser(user) {
			keys = append(keys, keyToJSON(s, k))
		}
	}); err != nil {
		return err
	}
	columns := []column[keyJSON]{
		{title: "KEY", cell: func(k keyJSON) string { return string(k.Key) }},
		{title: "ADDED (UTC)", cell: func(k keyJSON) string {
			if k.First {
				return "first key"
			}
			return k.Added.format(now)
		}},
		{title: "LAST LOGIN (UTC)", cell: func(k keyJSON) string { return k.Used.format(now) }},
		{title: "SESSIONS", right: true, cell: func(k keyJSON) string { return render.Thousands(int64(k.Sessions)) }},
	}
	if slices.ContainsFunc(keys, func(k keyJSON) bool { return k.Note != "" }) {
		columns = append(columns, column[keyJSON]{title: "NOTE", cell: func(k keyJSON) string { return k.Note.orDash() }})
	}
	defer c.printWarnings(warnings)
	return c.showList(keys, columns)
}

// retiredKeyWarnings names the removed keys of a user that may still log in with a certificate.
func retiredKeyWarnings(s *fsm.State, who id.Identity) (warnings []string) {
	if !slices.Contains(loginMethods(s, who), withCertificate) {
		return nil
	}
	for _, k := range s.Keys().RetiredOf(who) {
		warnings = append(warnings, "A sync has removed the key or principal "+string(k.Print)+". If it is a lost key, `key remove` locks out its certificates.")
	}
	return warnings
}

func keyToJSON(s *fsm.State, k keyring.Key) keyJSON {
	entry, _ := s.Listing(k.Print)
	return keyJSON{
		Key: k.Print, First: k.First(), Added: timestamp(k.Wall), Used: timestamp(k.Used),
		Sessions: countKeySessions(s, k.Who, k.Print), Note: nullString(entry.Note),
	}
}

// countKeySessions returns how many of a user's sessions logged in with the given key.
func countKeySessions(s *fsm.State, who id.Identity, key id.Fingerprint) (n int) {
	for _, sid := range s.Lease().SessionsOf(who) {
		if row, _ := s.Lease().Session(sid); row.Print() == key {
			n++
		}
	}
	return n
}

func (c *call) runKeyAdd(cmd *cobra.Command, args []string) error {
	who, typed, err := c.parseUserAndKey(cmd, args)
	if err != nil {
		return err
	}
	freed, hasUser, err := c.freeMisfiledKey(cmd.Context(), who, typed)
	if err != nil {
		return err
	}
	if freed.Print != "" && !hasUser {
		return c.showFreedKey(freed, args[0])
	}
	if err := fsm.Query(c.node.View, func(s *fsm.State) error { return lastOwnerError(s, who, typed.In(s)) }); err != nil {
		return err
	}
	return c.changeKey(cmd.Context(), who, typed, "%s is a key of %s now.", func(s *fsm.State, user id.Identity, key id.Fingerprint) (fsm.Command, int) {
		ended := 0 // the sessions that the key has under its previous identity
		if own := key.Own(); own != user {
			ended = len(s.Lease().SessionsOf(own))
		}
		return fsm.AssignKey{Who: user, Key: key, By: c.Who}, ended
	})
}

// freeMisfiledKey takes a key from another user than who, if it cannot log in and is not that user's first key. It
// returns the key's former row if it has done so. hasUser is false if who has no account, or is a nickname that nobody
// has now. Its last owner may be another person than the new member who brings the key.
func (c *call) freeMisfiledKey(ctx context.Context, who targetArg, typed pubkey.Key) (freed keyring.Key, hasUser bool, err error) {
	var row keyring.Key
	var owner string
	misfiled := false
	err = c.readForAuditedChange(ctx, func(s *fsm.State) {
		user := findKeyRecipient(s, who)
		_, hasUser = s.Users().Get(user)
		hasUser = hasUser && (who.key.Print != "" || s.Lease().Row(who.name.Key).Owner == user)
		row, misfiled = s.Keys().Key(typed.In(s))
		misfiled = misfiled && row.Who != user && !row.First() && (row.Removed || s.UnlistedKey(row.Print))
		owner = userLabel(s, row.Who)
	})
	if err != nil || !misfiled {
		return keyring.Key{}, hasUser, err
	}
	if err := c.propose(ctx, fsm.DisownKey{Who: row.Who, Key: row.Print, By: c.Who}, shortKey(row.Print)); err != nil {
		return keyring.Key{}, hasUser, err
	}
	// This is printed at once, because it stays true if the rest of the command fails.
	fmt.Fprintf(c.Stderr, "%s was taken from %s. It no longer counts as lost, so certificates for it can log in.\n", shortKey(row.Print), owner)
	return row, hasUser, nil
}

// findKeyRecipient returns the user whom NAME means in `key add`, or "". On a server with a team, a free nickname means
// no user. A member's nickname is never free, so the key is probably a new member's, who must not get the old account.
func findKeyRecipient(s *fsm.State, who targetArg) id.Identity {
	if who.key.Print == "" && len(s.Lease().Team()) > 0 {
		return s.Lease().Row(who.name.Key).Owner
	}
	return id.Identity(who.find(s).subject)
}

// lastOwnerError returns an error if who is a nickname whose last owner gets no key by that name, and otherwise nil.
func lastOwnerError(s *fsm.State, who targetArg, key id.Fingerprint) error {
	last := id.Identity(who.find(s).subject)
	if last == findKeyRecipient(s, who) {
		return nil
	}
	advice := fmt.Sprintf("For a new member, sync the team file.\nTo give the key to the last owner's account: moniker admin key add %s %s", last, key)
	return cli.Failf(advice, "no user has the nickname %s now.", who.name.Display)
}

// showFreedKey reports that a key was freed for a name without an account. The name may be a typing error.
func (c *call) showFreedKey(freed keyring.Key, name string) error {
	if c.json {
		return c.showJSON(changedKeyJSON{Identity: freed.Print.Own(), Key: freed.Print})
	}
	fmt.Fprintf(c.Stdout, "%s belongs to no user now, because %s has no account. The next team sync can give it to a new member.\n",
		shortKey(freed.Print), safe.Line(name))
	if freed.Removed {
		fmt.Fprintf(c.Stdout, "To lock it out again:\n  moniker admin key add %s %s\n  moniker admin key remove %[1]s %[2]s\n", freed.Who, freed.Print)
	}
	return nil
}

func (c *call) runKeyRemove(cmd *cobra.Command, args []string) error {
	who, typed, err := c.parseUserAndKey(cmd, args)
	if err != nil {
		return err
	}
	const done = "%s is no longer a key of %s, and cannot log in."
	return c.changeKey(cmd.Context(), who, typed, done, func(s *fsm.State, user id.Identity, key id.Fingerprint) (fsm.Command, int) {
		return fsm.RevokeKey{Who: user, Key: key, By: c.Who}, countKeySessions(s, user, key)
	})
}

func (c *call) parseUserAndKey(cmd *cobra.Command, args []string) (who targetArg, key pubkey.Key, err error) {
	if args[0] == "-" {
		return who, key, cli.UsageErrorf(cmd, "only KEY can be read from standard input.")
	}
	if who, err = c.parseUserArg(cmd, args[0]); err != nil {
		return who, key, err
	}
	key, err = c.parseSingleKeyOperand(cmd, args[1:])
	return who, key, err
}

// changeKey implements `key add` and `key remove`. newProposal returns the command, and the number of sessions that it
// ends. done is the format of the result, and takes the key and the user.
func (c *call) changeKey(
	ctx context.Context, who targetArg, typed pubkey.Key, done string,
	newProposal func(*fsm.State, id.Identity, id.Fingerprint) (fsm.Command, int),
) error {
	var proposal fsm.Command
	var key id.Fingerprint
	var ended int
	found, err := who.resolve(ctx, c.readForAuditedChange, func(s *fsm.State, user id.Identity) {
		key = typed.In(s)
		proposal, ended = newProposal(s, user, key)
	})
	if err != nil {
		return err
	}
	answer, err := c.submit(ctx, proposal)
	if err != nil {
		return err
	}
	if err := c.keyAnswerToError(answer, found, key); err != nil {
		return err
	}
	warnings := fsm.Query(c.node.View, func(s *fsm.State) []string { return keyWarnings(s, id.Identity(found.subject)) })
	defer c.printWarnings(warnings)
	if c.json {
		return c.showJSON(changedKeyJSON{found.nick, id.Identity(found.subject), key, ended})
	}
	text := fmt.Sprintf(done, shortKey(key), found.fullName())
	if ended > 0 {
		text += " " + render.Plural(ended, "session") + " ended."
	}
	fmt.Fprintln(c.Stdout, text)
	return nil
}

// keyWarnings returns the warnings for a user whose keys have changed.
func keyWarnings(s *fsm.State, who id.Identity) []string {
	warnings := teamFileReminder(s, who)
	if !s.Unlisted(who) {
		return warnings
	}
	advice := "To add one: moniker admin allow add KEY"
	if name, member := s.TeamNick(who); member {
		advice = "Sync the team file with: --confirm " + cli.QuoteArg(name.Display)
	}
	return append(warnings, userLabel(s, who)+" cannot log in, because none of their keys is on the allowlist. "+advice)
}

// keyAnswerToError converts the state machine's rejection of `key add` or `key remove` into an error. It returns nil
// if the command was accepted.
func (c *call) keyAnswerToError(a fsm.Answer, who resolvedTarget, key id.Fingerprint) error {
	name := who.shortName()
	switch a.Code {
	case fsm.Exists:
		return cli.Failf("", "%s is a key of %s already.", shortKey(key), name)
	case fsm.NotThere:
		row := fsm.Query(c.node.View, func(s *fsm.State) keyring.Key {
			row, _ := s.Keys().Key(key)
			return row
		})
		if row.IsRevoked() && row.Who == id.Identity(who.subject) { // the key is out already, for example after a sync
			return nil
		}
		return cli.Failf("To list their keys: moniker admin key list "+name, "%s is not a key of %s.", shortKey(key), name)
	case fsm.LastKey:
		return cli.Failf("Add another one first: moniker admin key add "+name+" KEY", "%s is the only key of %s.", shortKey(key), name)
	case fsm.NoSuchNick:
		return cli.Failf("To give a nickname to the key: moniker admin nick reserve NAME KEY", "the cluster does not remember %s.", name)
	case fsm.Banned:
		return cli.Failf("To lift the ban: moniker admin ban remove "+string(key), "%s is banned.", shortKey(key))
	case fsm.Taken:
		other := a.Refusal.Conflict.Display
		return cli.Failf("If they are the same user: moniker admin nick unregister "+other,
			"%s is the key of %s, who has registered this nickname and would be deleted.", shortKey(key), other)
	case fsm.OfTeam:
		return cli.Failf("Use a new key.", "%s is the key of another user of the team.", shortKey(key))
	case fsm.KeyTaken:
		return c.keyTakenError(key)
	}
	return answerToError(a, name)
}

// keyTakenError returns the error for a key that cannot be assigned because it belongs to another user.
func (c *call) keyTakenError(key id.Fingerprint) error {
	var owner resolvedTarget
	operator := false
	c.node.View(func(s *fsm.State) {
		owner = targetArg{key: pubkey.Key{Print: key}}.find(s)
		operator = s.IsOperator(key.Own())
	})
	if operator {
		return cli.Failf("To make it an ordinary key: moniker admin operator remove "+string(key), "%s is the key of an operator.", shortKey(key))
	}
	if key == id.Identity(owner.subject).First() {
		return cli.Failf("Use a new key.", "%s is the first key of %s, and cannot move.", shortKey(key), owner.fullName())
	}
	return cli.Failf("To move it, first lock it out, with `key remove` or `team sync`.", "%s logs in as %s.", shortKey(key), owner.fullName())
}
