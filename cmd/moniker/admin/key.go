package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/render"
)

// keyJSON is a key of a person.
type keyJSON struct {
	Key      id.Fingerprint `json:"key"`
	First    bool           `json:"first"` // the person's identity is named after it
	Added    stamp          `json:"added"` // null for the first key
	Used     stamp          `json:"used"`  // the last login; null if the cluster does not know it
	Sessions int            `json:"sessions"`
}

// changedKeyJSON is the answer to `key add` and `key remove`.
type changedKeyJSON struct {
	Nick     text           `json:"nick"`
	Identity id.Identity    `json:"identity"`
	Key      id.Fingerprint `json:"key"`
	Ended    int            `json:"sessions_ended"`
}

const whoHasKeys = "\n\nNAME is a name or a key of the person. A name that is not in use means its last owner."

func (c *call) keyCommand() *cobra.Command {
	add := granting(takes(Keys, cli.Command("add NAME KEY", "give a person a new key, for example instead of a lost one", c.keyAdd)))
	add.Long = "Add a key to a person. Whoever logs in with it is that person, with the same names, rooms,\n" +
		"private messages and settings. If the key has been used before, the user that it was is\n" +
		"gone, with their name and rooms. The key of a person on the allowlist is listed too.\nTo lock out a lost key, remove it afterwards." + whoHasKeys + "\n" + keyForms
	remove := takes(Keys, cli.Command("remove NAME KEY", "lock out a key of a person who has another one", c.keyRemove))
	remove.Long = "Remove a key from a person. Its sessions end, and it cannot log in any more, unless the\n" +
		"person gets it again." + whoHasKeys + "\n" + keyForms
	return cli.Group("key", "the keys of a person", takes(Person, queryCommand("list NAME", "list the keys of a person", c.keyList)), add, remove)
}

// parsePerson parses a name, or a key, of a person.
func (c *call) parsePerson(cmd *cobra.Command, typed string) (banArg, error) {
	if key, is, err := c.personKey(cmd, typed); is {
		return banArg{key: key}, err
	}
	n, err := parseNick(typed)
	return banArg{name: n}, err
}

func (c *call) keyList(cmd *cobra.Command, args []string) error {
	who, err := c.parsePerson(cmd, args[0])
	if err != nil {
		return err
	}
	keys := []keyJSON{}
	var now stamp
	if _, err := who.resolve(cmd.Context(), c.read, func(s *fsm.State, user id.Identity) {
		now = stamp(s.Clock())
		for _, k := range s.Keys().Of(user) {
			keys = append(keys, copyKey(s, k))
		}
	}); err != nil {
		return err
	}
	return showList(c, keys, []column[keyJSON]{
		{title: "KEY", cell: func(k keyJSON) string { return string(k.Key) }},
		{title: "ADDED (UTC)", cell: func(k keyJSON) string {
			if k.First {
				return "first key"
			}
			return k.Added.clock(now)
		}},
		{title: "LAST LOGIN (UTC)", cell: func(k keyJSON) string { return k.Used.clock(now) }},
		{title: "SESSIONS", right: true, cell: func(k keyJSON) string { return render.Thousands(int64(k.Sessions)) }},
	})
}

func copyKey(s *fsm.State, k keyring.Key) keyJSON {
	return keyJSON{Key: k.Print, First: k.First(), Added: stamp(k.Wall), Used: stamp(k.Used), Sessions: sessionsBy(s, k.Who, k.Print)}
}

// sessionsBy returns how many sessions of an identity came by a key.
func sessionsBy(s *fsm.State, who id.Identity, key id.Fingerprint) (n int) {
	for _, sid := range s.Lease().Of(who) {
		if row, _ := s.Lease().Session(sid); row.Print() == key {
			n++
		}
	}
	return n
}

func (c *call) keyAdd(cmd *cobra.Command, args []string) error {
	was := 0 // sessions of the user that the key was before
	return c.changeKey(cmd, args, func(s *fsm.State, who id.Identity, key id.Fingerprint) fsm.Command {
		if own := key.Own(); own != who {
			was = len(s.Lease().Of(own))
		}
		return fsm.AssignKey{Who: who, Key: key, By: c.Who}
	}, func(who banTarget, key id.Fingerprint) (string, int) {
		return fmt.Sprintf("%s is a key of %s now.", short(key), who.fullName()), was
	})
}

func (c *call) keyRemove(cmd *cobra.Command, args []string) error {
	ended := 0
	return c.changeKey(cmd, args, func(s *fsm.State, who id.Identity, key id.Fingerprint) fsm.Command {
		ended = sessionsBy(s, who, key)
		return fsm.RevokeKey{Who: who, Key: key, By: c.Who}
	}, func(who banTarget, key id.Fingerprint) (string, int) {
		return fmt.Sprintf("%s is no longer a key of %s, and cannot log in.", short(key), who.fullName()), ended
	})
}

// changeKey proposes a command about a key of a person, and prints what done returns: a text, and
// how many sessions have ended.
func (c *call) changeKey(
	cmd *cobra.Command, args []string, command func(*fsm.State, id.Identity, id.Fingerprint) fsm.Command, done func(banTarget, id.Fingerprint) (string, int),
) error {
	if args[0] == "-" {
		return cli.UsageErrorf(cmd, "only KEY can be read from standard input.")
	}
	who, err := c.parsePerson(cmd, args[0])
	if err != nil {
		return err
	}
	typed, err := c.key(cmd, args[1:])
	if err != nil {
		return err
	}
	var proposal fsm.Command
	var key id.Fingerprint
	found, err := who.resolve(cmd.Context(), c.change, func(s *fsm.State, user id.Identity) {
		key = typed.In(s)
		proposal = command(s, user, key)
	})
	if err != nil {
		return err
	}
	answer, err := c.submit(cmd.Context(), proposal)
	if err != nil {
		return err
	}
	if err := c.keyRefusal(answer, found, key); err != nil {
		return err
	}
	warnings := fsm.Query(c.node.View, func(s *fsm.State) []string { return keyWarnings(s, id.Identity(found.subject)) })
	defer c.warn(warnings)
	text, ended := done(found, key)
	if c.json {
		return c.showJSON(changedKeyJSON{found.nick, id.Identity(found.subject), key, ended})
	}
	if ended > 0 {
		text += " " + render.Plural(ended, "session") + " ended."
	}
	fmt.Fprintln(c.Stdout, text)
	return nil
}

// keyWarnings returns the warnings for a user whose keys have changed.
func keyWarnings(s *fsm.State, who id.Identity) []string {
	warnings := teamWarning(s, who)
	if s.Unlisted(who) {
		warnings = append(warnings, nameOf(s, who)+" cannot log in, because none of their keys is on the allowlist. To add one: moniker admin allow add KEY")
	}
	return warnings
}

// keyRefusal is refusal for a command about a key of a person.
func (c *call) keyRefusal(a fsm.Answer, who banTarget, key id.Fingerprint) error {
	name := who.shortName()
	switch a.Code {
	case fsm.Exists:
		return cli.Failf("", "%s is a key of %s already.", short(key), name)
	case fsm.NotThere:
		return cli.Failf("To list their keys: moniker admin key list "+name, "%s is not a key of %s.", short(key), name)
	case fsm.LastKey:
		return cli.Failf("Add another one first: moniker admin key add "+name+" KEY", "%s is the only key of %s.", short(key), name)
	case fsm.NoSuchName:
		return cli.Failf("To give a name to the key: moniker admin nick reserve NAME KEY", "the cluster does not remember %s.", name)
	case fsm.Barred:
		return cli.Failf("To lift the ban: moniker admin ban remove "+string(key), "%s is banned.", short(key))
	case fsm.Taken:
		other := a.Refusal.Rival.Display
		return cli.Failf("If they are the same person: moniker admin nick unregister "+other,
			"%s is the key of %s, who has registered this name and would be gone.", short(key), other)
	case fsm.OfTeam:
		return cli.Failf("Use a new key.", "%s is the key of another user of the team.", short(key))
	case fsm.KeyTaken:
		return c.keyTaken(key)
	}
	return refusal(a, name)
}

// keyTaken says to whom a key belongs that cannot be given to another person.
func (c *call) keyTaken(key id.Fingerprint) error {
	var owner banTarget
	operator := false
	c.node.View(func(s *fsm.State) {
		owner = banArg{key: pubkey.Key{Print: key}}.find(s)
		_, operator = s.Members().Operator(key.Own())
	})
	if operator {
		return cli.Failf("To make it an ordinary key: moniker admin operator remove "+string(key), "%s is the key of an operator.", short(key))
	}
	return cli.Failf("Use a new key.", "%s is or was a key of %s, who has several.", short(key), owner.fullName())
}
