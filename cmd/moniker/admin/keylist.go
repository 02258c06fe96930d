package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/render"
)

// keyList abstracts over the allowlist and the operator list, so that both can share the add and remove commands.
type keyList struct {
	entryFormat string // describes an entry in error messages; %s is the key
	limit       setting.Name
	parse       func(cmd *cobra.Command, args []string) ([]pubkey.Key, error)
	len         func(*fsm.State) int
	perKey      bool // entries are single keys rather than users with all their keys
	note        func(s *fsm.State, entry id.Identity) (note string, listed bool)
	add         func(entry id.Identity, note string) fsm.Command
	remove      func(entry id.Identity) fsm.Command

	// warnings returns warnings about changes that affect keys other than those the operator named, or that do not
	// have the expected effect.
	warnings func(s *fsm.State, givenKeys map[id.Fingerprint]bool, changes []changeJSON) []string
}

// entryForKey returns the identity under which a key is or would be listed.
func (l keyList) entryForKey(s *fsm.State, key id.Fingerprint) id.Identity {
	if l.perKey {
		return key.Own()
	}
	who, _ := s.Keys().Who(key)
	return who
}

// These are the kinds of change that a command can make to a list entry.
const (
	changeAdded   = "added"
	changeRemoved = "removed"
	changeUpdated = "changed" // the entry's note was changed
	changeNone    = "unchanged"
)

// changeJSON describes the change for one key or entry of a list.
type changeJSON struct {
	Change   string         `json:"change"`
	Key      id.Fingerprint `json:"key"`
	Identity id.Identity    `json:"identity"` // identity of the key's user
	Nick     nullString     `json:"nick"`     // the user's latest nickname; null if the user never logged in
	Note     nullString     `json:"note"`

	entry   id.Identity
	command fsm.Command
	shared  bool // an earlier change covers the same entry, so this change is not proposed
}

func (l keyList) newChange(s *fsm.State, change string, key id.Fingerprint, entry id.Identity, note string) changeJSON {
	ch := changeJSON{Change: change, Key: key, Identity: entry, Note: nullString(note), entry: entry, command: l.add(entry, note)}
	if change == changeRemoved {
		ch.command = l.remove(entry)
	}
	if l.perKey {
		ch.Key = entry.First()
		ch.Identity, _ = s.Keys().Who(ch.Key)
	}
	p, _ := s.Users().Get(ch.Identity)
	ch.Nick = nullString(p.Nick)
	return ch
}

// planUpsert returns the change that adds a key to the list or updates its note.
func (l keyList) planUpsert(s *fsm.State, key id.Fingerprint, note string) changeJSON {
	entry := l.entryForKey(s, key)
	switch was, listed := l.note(s, entry); {
	case !listed:
		return l.newChange(s, changeAdded, key, entry, note)
	case was != note:
		return l.newChange(s, changeUpdated, key, entry, note)
	}
	return l.newChange(s, changeNone, key, entry, note)
}

// planAdd returns the changes that add the keys to the list, or an error if any key cannot be added. If note is
// empty, each key gets its default note.
func (l keyList) planAdd(s *fsm.State, keys []pubkey.Key, note string) (changes []changeJSON, err error) {
	first := map[id.Identity]changeJSON{}
	for _, k := range keys {
		key := k.In(s)
		who, valid := s.Keys().Who(key)
		if !valid && (who != key.Own() || l.perKey) { // a user's first key still identifies the user after that key is removed
			return nil, answerToError(fsm.Answer{Code: fsm.KeyDenied}, shortKey(key))
		}
		ch, shared := first[l.entryForKey(s, key)]
		if !shared {
			ch = l.planUpsert(s, key, cmp.Or(note, l.defaultNote(s, k)))
			first[ch.entry] = ch
		}
		ch.Key, ch.shared = key, shared
		changes = append(changes, ch)
	}
	return changes, l.checkLimit(s, changes)
}

// defaultNote returns the comment of a key. If a certificate stands for a principal, the entry keeps its note, because
// the comment describes only that day's key.
func (l keyList) defaultNote(s *fsm.State, k pubkey.Key) string {
	if key := k.In(s); key != k.Print && key != k.Certificate {
		note, _ := l.note(s, l.entryForKey(s, key))
		return note
	}
	return truncateBytes(k.Comment, fsm.MaxNote)
}

// planRemove returns the changes that remove the owners of the given keys from the list. It returns an error if any
// owner is not listed.
func (l keyList) planRemove(s *fsm.State, keys []pubkey.Key) (changes []changeJSON, err error) {
	seen := map[id.Identity]bool{}
	for _, k := range keys {
		// release 0.2.0 stored the fingerprint of the certificate rather than of its key
		found := slices.Concat(l.planUserRemoval(s, k.Print), l.planUserRemoval(s, k.Certificate))
		if len(found) == 0 {
			found = l.planUserRemoval(s, k.In(s))
		}
		if len(found) == 0 {
			return nil, answerToError(fsm.Answer{Code: fsm.NotThere}, fmt.Sprintf(l.entryFormat, shortKey(k.Print)))
		}
		for _, ch := range found {
			ch.shared = seen[ch.entry]
			seen[ch.entry] = true
			if !ch.shared || !l.perKey { // each key is shown once
				changes = append(changes, ch)
			}
		}
	}
	return changes, nil
}

// planUserRemoval returns a removal for each list entry that belongs to the key's user.
func (l keyList) planUserRemoval(s *fsm.State, key id.Fingerprint) (changes []changeJSON) {
	who, _ := s.Keys().Who(key)
	for _, other := range s.Keys().Prints(who) { // check all of the user's keys, because a key may have been listed on its own before it was added to this user
		if note, listed := l.note(s, other.Own()); listed {
			changes = append(changes, l.newChange(s, changeRemoved, key, other.Own(), note))
		}
	}
	return changes
}

// checkLimit returns an error if the changes add an entry and the list would then exceed its size limit.
func (l keyList) checkLimit(s *fsm.State, changes []changeJSON) error {
	more, limit := countChanges(changes, changeAdded), s.Settings().Get(l.limit)
	if n := int64(l.len(s) + more - countChanges(changes, changeRemoved)); more > 0 && n > limit {
		return cli.Failf("To allow more: moniker admin setting set "+string(l.limit)+" NUMBER",
			"the list would have %s entries, and the limit is %s.", render.Thousands(n), render.Thousands(limit))
	}
	return nil
}

// countChanges returns the number of entries that have the given kind of change.
func countChanges(changes []changeJSON, change string) (n int) {
	for _, ch := range changes {
		if ch.Change == change && !ch.shared {
			n++
		}
	}
	return n
}

// addKeysCommand returns the command that adds keys to a list. The command calls afterAdd on success.
func (c *call) addKeysCommand(l keyList, short, long string, afterAdd func()) *cobra.Command {
	var note string
	cmd := markAsAccessGranting(withOperand(Keys, cli.Command("add KEY", short, func(cmd *cobra.Command, args []string) error {
		keys, err := l.parse(cmd, args)
		if err != nil {
			return err
		}
		note = plain.SafeLine(note)
		if len(note) > fsm.MaxNote {
			return tooLongError("the note", fsm.MaxNote)
		}
		plan := func(s *fsm.State, keys []pubkey.Key) ([]changeJSON, error) { return l.planAdd(s, keys, note) }
		if err := c.updateKeyList(cmd, l, args, keys, plan); err != nil {
			return err
		}
		afterAdd()
		return nil
	})))
	cmd.Long = long + "\n\n" + keyFormatsHelp + multipleKeysHelp + "\n" +
		"If a key is on the list already, its note is changed. A key that cannot log in\n" +
		"is refused, and so is a line with a limit that moniker does not enforce, such as\n" +
		"from= or command=."
	cmd.Flags().StringVar(&note, "note", "", "note about the key (default: the comment of the .pub line)")
	cli.AllowEmpty(cmd.Flags(), "note")
	return cmd
}

const multipleKeysHelp = "\n\nThere may be several keys. Nothing is changed if one of them is refused."

// removeKeysCommand returns the command that removes keys from a list. The command calls warn even if a key is not on
// the list.
func (c *call) removeKeysCommand(l keyList, short, long string, warn func()) *cobra.Command {
	cmd := withOperand(Keys, cli.Command("remove KEY", short, func(cmd *cobra.Command, args []string) error {
		keys, err := l.parse(cmd, args)
		if err != nil {
			return err
		}
		err = c.updateKeyList(cmd, l, args, keys, l.planRemove)
		if c.audit.begun {
			warn()
		}
		return err
	}))
	cmd.Long = long + "\n\n" + keyFormatsHelp + multipleKeysHelp
	return cmd
}

// updateKeyList applies and prints the changes that the plan callback returns. If a single key was given as an
// argument and there is no terminal, it prints no changes, because scripts expect that form of the command to be
// silent.
func (c *call) updateKeyList(cmd *cobra.Command, l keyList, args []string, keys []pubkey.Key, plan func(*fsm.State, []pubkey.Key) ([]changeJSON, error)) error {
	var changes []changeJSON
	var warnings []string
	var refused error
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) {
		changes, refused = plan(s, keys)
		givenKeys := map[id.Fingerprint]bool{}
		for _, k := range keys {
			givenKeys[k.In(s)] = true
		}
		warnings = l.warnings(s, givenKeys, changes)
	}); err != nil {
		return err
	}
	if refused != nil && len(keys) > 1 {
		return withNothingChangedHint(refused)
	}
	if refused != nil {
		return refused
	}
	if cmd.Flags().Lookup("note") == nil && len(args) > 1 && len(keys) == 1 && strings.Contains(keys[0].Comment, " ") {
		fmt.Fprintf(c.Stderr, "The arguments are one key, with the comment: %s\n", truncateBytes(keys[0].Comment, fsm.MaxNote))
	}
	made, err := c.applyListChanges(cmd.Context(), l, changes)
	if (len(keys) > 1 || c.isStdinOperand(args) || c.Width > 0) && len(made) > 0 {
		err = cmp.Or(err, c.showChanges(made))
	}
	if err == nil {
		c.printWarnings(warnings)
	}
	return err
}

func (c *call) printWarnings(warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(c.Stderr, warning)
	}
}

// applyListChanges proposes the changes, removals first, and returns the changes that succeeded. It stops after a
// failure. In either case it ends the sessions that the allowlist excludes.
func (c *call) applyListChanges(ctx context.Context, l keyList, changes []changeJSON) ([]changeJSON, error) {
	ofKinds := func(kinds ...string) []changeJSON {
		return slices.DeleteFunc(slices.Clone(changes), func(ch changeJSON) bool { return ch.shared || !slices.Contains(kinds, ch.Change) })
	}
	propose := func(ch changeJSON) error {
		return c.propose(ctx, ch.command, fmt.Sprintf(l.entryFormat, shortKey(ch.Key)))
	}
	made, err := proposeInBatches(ctx, propose, ofKinds(changeRemoved), ofKinds(changeAdded, changeUpdated))
	endErr := c.endSessions(ctx, c.findSessionsNotOnAllowlist())
	switch {
	case err == nil:
		return changes, partialFailureError(endErr, "The list was changed, but sessions may still be open. To see them: moniker admin session list")
	case len(made) == 0:
		return nil, err
	}
	return made, partialFailureError(err, "Only the changes that are shown are known to be made. Check the list before you repeat the command.")
}

func (c *call) showChanges(changes []changeJSON) error {
	return c.showList(changes, []column[changeJSON]{
		{title: "CHANGE", cell: func(ch changeJSON) string { return ch.Change }},
		{title: "KEY", cell: func(ch changeJSON) string { return string(ch.Key) }},
		{title: "NAME", cell: func(ch changeJSON) string { return ch.Nick.orDash() }},
		{title: "NOTE", cut: true, cell: func(ch changeJSON) string { return ch.Note.orDash() }},
	})
}
