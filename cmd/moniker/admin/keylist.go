package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/pubkey"
	"moniker/sshfront/render"
)

// maxInFlight is how many changes of a list are proposed at a time, so that they share entries.
const maxInFlight = 128

// keyList is the allowlist or the list of operators. Its entries are people, whom any of their keys names.
type keyList struct {
	entry  string // names an entry in an error; with %s
	limit  setting.Name
	len    func(*fsm.State) int
	note   func(*fsm.State, id.Identity) (note string, listed bool)
	add    func(who id.Identity, note string) fsm.Command
	remove func(who id.Identity) fsm.Command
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
	Identity id.Identity    `json:"identity"` // of the entry
	Nick     text           `json:"nick"`     // the latest name of this identity; null if it never logged in
	Note     text           `json:"note"`

	shared bool // an earlier key is of the same person, so this one needs no command
}

func newChange(s *fsm.State, change string, key id.Fingerprint, who id.Identity, note string) changeJSON {
	p, _ := s.People().Get(who)
	return changeJSON{Change: change, Key: key, Identity: who, Nick: text(p.Nick), Note: text(note)}
}

// put returns the change by which a person is on the list with a note.
func (l keyList) put(s *fsm.State, key id.Fingerprint, who id.Identity, note string) changeJSON {
	switch was, listed := l.note(s, who); {
	case !listed:
		return newChange(s, added, key, who, note)
	case was != note:
		return newChange(s, changed, key, who, note)
	}
	return newChange(s, unchanged, key, who, note)
}

// planAdd returns a change for each key, or why one of them cannot be made. The comments are the notes.
func (l keyList) planAdd(s *fsm.State, keys []pubkey.Key) (changes []changeJSON, err error) {
	first := map[id.Identity]changeJSON{}
	for _, k := range keys {
		key := k.In(s)
		who, admitted := s.Keys().Who(key)
		if !admitted && who != key.Own() {
			return nil, refusal(fsm.Answer{Code: fsm.KeyDenied}, short(key))
		}
		ch, shared := first[who]
		if !shared {
			ch = l.put(s, key, who, k.Comment)
			first[who] = ch
		}
		ch.Key, ch.shared = key, shared
		changes = append(changes, ch)
	}
	return changes, l.fits(s, changes)
}

// planRemove returns a change for each key, or an error if one is not on the list.
func (l keyList) planRemove(s *fsm.State, keys []pubkey.Key) (changes []changeJSON, err error) {
	seen := map[id.Identity]bool{}
	for _, k := range keys {
		before := len(changes)
		for _, key := range []id.Fingerprint{k.Print, k.Certificate} { // 0.2.0 listed the fingerprint of a whole certificate
			who, _ := s.Keys().Who(key)
			for _, entry := range slices.Compact([]id.Identity{who, key.Own()}) { // a key may have been listed before it was added to a person
				if note, listed := l.note(s, entry); listed && key != "" {
					ch := newChange(s, removed, key, entry, note)
					ch.shared, seen[entry] = seen[entry], true
					changes = append(changes, ch)
				}
			}
		}
		if len(changes) == before {
			return nil, refusal(fsm.Answer{Code: fsm.NotThere}, fmt.Sprintf(l.entry, short(k.Print)))
		}
	}
	return changes, nil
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
		note = oneLine(note)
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
	var refused *cli.Error
	if err := c.change(cmd.Context(), func(s *fsm.State) {
		var err error
		changes, err = plan(s, keys)
		errors.As(err, &refused)
	}); err != nil {
		return err
	}
	if refused != nil {
		if len(keys) > 1 {
			refused.Do = strings.TrimSpace("Nothing was changed. " + refused.Do)
		}
		return refused
	}
	if cmd.Flags().Lookup("note") == nil && len(args) > 1 && len(keys) == 1 && strings.Contains(keys[0].Comment, " ") {
		fmt.Fprintf(c.Stderr, "The arguments are one key, with the comment: %s\n", cutTo(keys[0].Comment, fsm.MaxNote))
	}
	made, err := c.apply(cmd.Context(), l, changes)
	if (len(keys) > 1 || c.piped(args) || c.Width > 0) && len(made) > 0 {
		return cmp.Or(err, c.showChanges(made))
	}
	return err
}

// apply makes changes, the removals first, and returns those that were made. It stops after a failure.
func (c *call) apply(ctx context.Context, l keyList, changes []changeJSON) (made []changeJSON, err error) {
	done := map[id.Identity]bool{}
	for _, kinds := range [][]string{{removed}, {added, changed}} {
		todo := slices.DeleteFunc(slices.Clone(changes), func(ch changeJSON) bool { return ch.shared || !slices.Contains(kinds, ch.Change) })
		for batch := range slices.Chunk(todo, maxInFlight) {
			if err == nil && ctx.Err() != nil {
				err = cli.Failf("", "the command was interrupted.")
			}
			if err != nil {
				break
			}
			for i, failure := range c.proposeAll(ctx, l, batch) {
				var e *cli.Error
				if failure == nil {
					done[batch[i].Identity] = true
				} else if err == nil || (errors.As(failure, &e) && e.Exit == cli.Unknown) {
					err = failure
				}
			}
		}
	}
	if err == nil {
		return changes, nil
	}
	var e *cli.Error
	if len(done) > 0 && errors.As(err, &e) {
		e.Do = "Only the changes that are shown are known to be made. Check the list before you repeat the command."
		if e.Exit == cli.NoLeader { // that status promises that nothing was changed
			e.Exit = cli.Failed
		}
	}
	return slices.DeleteFunc(slices.Clone(changes), func(ch changeJSON) bool { return !done[ch.Identity] }), err
}

// proposeAll proposes changes at the same time, and returns the result of each.
func (c *call) proposeAll(ctx context.Context, l keyList, changes []changeJSON) []error {
	results := make([]error, len(changes))
	var all sync.WaitGroup
	for i, ch := range changes {
		command := l.add(ch.Identity, string(ch.Note))
		if ch.Change == removed {
			command = l.remove(ch.Identity)
		}
		all.Go(func() { results[i] = c.propose(ctx, command, fmt.Sprintf(l.entry, short(ch.Key))) })
	}
	all.Wait()
	return results
}

func (c *call) showChanges(changes []changeJSON) error {
	return c.show(changes, func() render.Table {
		t := render.Table{Columns: []render.Column{{Title: "CHANGE"}, {Title: "KEY"}, {Title: "NAME"}, {Title: "NOTE", Cut: true}}}
		for _, ch := range changes {
			t.Rows = append(t.Rows, []string{ch.Change, string(ch.Key), ch.Nick.orDash(), ch.Note.orDash()})
		}
		return t
	})
}
