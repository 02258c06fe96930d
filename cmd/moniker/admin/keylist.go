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
	"moniker/sshfront/plain"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/render"
)

// keyList is the allowlist or the list of operators.
type keyList struct {
	entry  string // names an entry in an error; with %s
	limit  setting.Name
	len    func(*fsm.State) int
	ofKeys func(*fsm.State) bool // an entry is one key; otherwise it is a user, whom any of their keys names
	note   func(s *fsm.State, entry id.Identity) (note string, listed bool)
	add    func(entry id.Identity, note string) fsm.Command
	remove func(s *fsm.State, entry id.Identity) fsm.Command

	// warnings returns what the changes for the named keys do beyond these keys, or fail to do.
	warnings func(s *fsm.State, named map[id.Fingerprint]bool, changes []changeJSON) []string
}

// entryOf returns the entry that a key has, or would have.
func (l keyList) entryOf(s *fsm.State, key id.Fingerprint) id.Identity {
	if l.ofKeys(s) {
		return key.Own()
	}
	who, _ := s.Keys().Who(key)
	return who
}

// What a command does with an entry.
const (
	added     = "added"
	removed   = "removed"
	changed   = "changed" // its note
	unchanged = "unchanged"
)

// changeJSON describes the change for one key or entry of a list.
type changeJSON struct {
	Change   string         `json:"change"`
	Key      id.Fingerprint `json:"key"`
	Identity id.Identity    `json:"identity"` // of the user
	Nick     text           `json:"nick"`     // the latest name of this identity; null if it never logged in
	Note     text           `json:"note"`

	entry   id.Identity
	command fsm.Command
	shared  bool // an earlier key has the same entry, so this one needs no command
}

func (l keyList) newChange(s *fsm.State, change string, key id.Fingerprint, entry id.Identity, note string) changeJSON {
	ch := changeJSON{Change: change, Key: key, Identity: entry, Note: text(note), entry: entry, command: l.add(entry, note)}
	if change == removed {
		ch.command = l.remove(s, entry)
	}
	if l.ofKeys(s) {
		ch.Key = entry.First()
		ch.Identity, _ = s.Keys().Who(ch.Key)
	}
	p, _ := s.People().Get(ch.Identity)
	ch.Nick = text(p.Nick)
	return ch
}

// put returns the change by which a key is on the list with a note.
func (l keyList) put(s *fsm.State, key id.Fingerprint, note string) changeJSON {
	entry := l.entryOf(s, key)
	switch was, listed := l.note(s, entry); {
	case !listed:
		return l.newChange(s, added, key, entry, note)
	case was != note:
		return l.newChange(s, changed, key, entry, note)
	}
	return l.newChange(s, unchanged, key, entry, note)
}

// planAdd returns a change for each key, or why one of them cannot be made. The comments are the notes.
func (l keyList) planAdd(s *fsm.State, keys []pubkey.Key) (changes []changeJSON, err error) {
	first := map[id.Identity]changeJSON{}
	for _, k := range keys {
		key := k.In(s)
		who, valid := s.Keys().Who(key)
		if !valid && (who != key.Own() || l.ofKeys(s)) { // a removed first key still names its user
			return nil, refusal(fsm.Answer{Code: fsm.KeyDenied}, short(key))
		}
		ch, shared := first[l.entryOf(s, key)]
		if !shared {
			ch = l.put(s, key, k.Comment)
			first[ch.entry] = ch
		}
		ch.Key, ch.shared = key, shared
		changes = append(changes, ch)
	}
	return changes, l.fits(s, changes)
}

// planRemove returns the changes that take the users of some keys off the list, or an error if one is not on it.
func (l keyList) planRemove(s *fsm.State, keys []pubkey.Key) (changes []changeJSON, err error) {
	seen := map[id.Identity]bool{}
	for _, k := range keys {
		found := slices.Concat(l.removals(s, k.Print), l.removals(s, k.Certificate)) // 0.2.0 listed the fingerprint of a whole certificate
		if len(found) == 0 {
			return nil, refusal(fsm.Answer{Code: fsm.NotThere}, fmt.Sprintf(l.entry, short(k.Print)))
		}
		for _, ch := range found {
			ch.shared = seen[ch.entry]
			seen[ch.entry] = true
			if !ch.shared || !l.ofKeys(s) { // each key is shown once
				changes = append(changes, ch)
			}
		}
	}
	return changes, nil
}

// removals returns a change for each entry of a key's user.
func (l keyList) removals(s *fsm.State, key id.Fingerprint) (changes []changeJSON) {
	who, _ := s.Keys().Who(key)
	for _, other := range s.Keys().Prints(who) { // in a list of users too, a key may have an entry from before it was added
		if note, listed := l.note(s, other.Own()); listed {
			changes = append(changes, l.newChange(s, removed, key, other.Own(), note))
		}
	}
	return changes
}

// fits returns an error if the changes add an entry and leave more than the limit.
func (l keyList) fits(s *fsm.State, changes []changeJSON) error {
	more, limit := count(changes, added), s.Settings().Get(l.limit)
	if n := int64(l.len(s) + more - count(changes, removed)); more > 0 && n > limit {
		return cli.Failf("To allow more: moniker admin setting set "+string(l.limit)+" NUMBER",
			"the list would have %s entries, and the limit is %s.", render.Thousands(n), render.Thousands(limit))
	}
	return nil
}

// count returns how many entries get a kind of change.
func count(changes []changeJSON, change string) (n int) {
	for _, ch := range changes {
		if ch.Change == change && !ch.shared {
			n++
		}
	}
	return n
}

// addCommand returns the command that adds keys to a list. then is called when they are there.
func (c *call) addCommand(l keyList, short string, then func()) *cobra.Command {
	var note string
	cmd := granting(takes(Keys, cli.Command("add KEY", short, func(cmd *cobra.Command, args []string) error {
		keys, err := c.keys(cmd, args)
		if err != nil {
			return err
		}
		note = plain.SafeLine(note)
		if len(note) > fsm.MaxNote {
			return tooLong("the note", fsm.MaxNote)
		}
		for i, k := range keys {
			keys[i].Comment = cmp.Or(note, cutTo(k.Comment, fsm.MaxNote))
		}
		if err := c.changeList(cmd, l, args, keys, l.planAdd); err != nil {
			return err
		}
		then()
		return nil
	})))
	cmd.Long = keyForms + severalKeys + "\nIf a key is on the list already, its note is changed. A key that cannot log in is refused, and so\n" +
		"is a line with a limit that moniker does not enforce, such as from= or command=."
	cmd.Flags().StringVar(&note, "note", "", "a note about the key; without it, the comment of the .pub line")
	cli.AllowEmpty(cmd.Flags(), "note")
	return cmd
}

const severalKeys = "\n\nThere may be several keys. Nothing is changed if one of them is refused."

// removeCommand returns the command that removes keys from a list.
func (c *call) removeCommand(l keyList, short string) *cobra.Command {
	cmd := takes(Keys, cli.Command("remove KEY", short, func(cmd *cobra.Command, args []string) error {
		keys, err := c.keys(cmd, args)
		if err != nil {
			return err
		}
		return c.changeList(cmd, l, args, keys, l.planRemove)
	}))
	cmd.Long = keyForms + severalKeys
	return cmd
}

// changeList makes the changes that plan returns, and shows them. One key as an argument is shown only at
// a terminal, because scripts expect no output then.
func (c *call) changeList(cmd *cobra.Command, l keyList, args []string, keys []pubkey.Key, plan func(*fsm.State, []pubkey.Key) ([]changeJSON, error)) error {
	var changes []changeJSON
	var warnings []string
	var refused error
	if err := c.change(cmd.Context(), func(s *fsm.State) {
		changes, refused = plan(s, keys)
		named := map[id.Fingerprint]bool{}
		for _, k := range keys {
			named[k.In(s)] = true
		}
		warnings = l.warnings(s, named, changes)
	}); err != nil {
		return err
	}
	if refused != nil && len(keys) > 1 {
		return nothingChanged(refused)
	}
	if refused != nil {
		return refused
	}
	if cmd.Flags().Lookup("note") == nil && len(args) > 1 && len(keys) == 1 && strings.Contains(keys[0].Comment, " ") {
		fmt.Fprintf(c.Stderr, "The arguments are one key, with the comment: %s\n", cutTo(keys[0].Comment, fsm.MaxNote))
	}
	made, err := c.apply(cmd.Context(), l, changes)
	if (len(keys) > 1 || c.piped(args) || c.Width > 0) && len(made) > 0 {
		err = cmp.Or(err, c.showChanges(made))
	}
	if err == nil {
		c.warn(warnings)
	}
	return err
}

func (c *call) warn(warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(c.Stderr, warning)
	}
}

// apply makes changes, the removals first, and returns those that were made. It stops after a failure.
func (c *call) apply(ctx context.Context, l keyList, changes []changeJSON) ([]changeJSON, error) {
	ofKinds := func(kinds ...string) []changeJSON {
		return slices.DeleteFunc(slices.Clone(changes), func(ch changeJSON) bool { return ch.shared || !slices.Contains(kinds, ch.Change) })
	}
	propose := func(ch changeJSON) error { return c.propose(ctx, ch.command, fmt.Sprintf(l.entry, short(ch.Key))) }
	made, err := inBatches(ctx, propose, ofKinds(removed), ofKinds(added, changed))
	switch {
	case err == nil:
		return changes, nil
	case len(made) == 0:
		return nil, err
	}
	return made, unfinished(err, "Only the changes that are shown are known to be made. Check the list before you repeat the command.")
}

func (c *call) showChanges(changes []changeJSON) error {
	return showList(c, changes, []column[changeJSON]{
		{title: "CHANGE", cell: func(ch changeJSON) string { return ch.Change }},
		{title: "KEY", cell: func(ch changeJSON) string { return string(ch.Key) }},
		{title: "NAME", cell: func(ch changeJSON) string { return ch.Nick.orDash() }},
		{title: "NOTE", cut: true, cell: func(ch changeJSON) string { return ch.Note.orDash() }},
	})
}
