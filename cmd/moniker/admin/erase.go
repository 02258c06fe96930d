package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/export"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// countWithin bounds the time for countQuickly.
const countWithin = 3 * time.Second

// clearedJSON is the answer to `message delete`.
type clearedJSON struct {
	Nick     text        `json:"nick"`
	Identity id.Identity `json:"identity"`
	Deleted  int         `json:"deleted"`
}

func (c *call) messageCommand() *cobra.Command {
	only := ""
	cmd := cli.Command("delete WHO", "delete everything that a person said in open rooms", func(cmd *cobra.Command, args []string) error {
		return c.messageDelete(cmd, args[0], only)
	})
	cmd.Long = "Delete all messages of a person in open rooms, on every node. WHO is a name or a key\n" +
		"(SHA256:...). A name that is not in use means its last owner. Private conversations\n" +
		"and closed rooms stay as they are: see `person forget` and `room delete --closed`." + keyOfPerson
	cmd.Flags().StringVar(&only, "room", "", "only in this room")
	return cli.Group("message", "messages in rooms", takes(Person, cmd))
}

func (c *call) messageDelete(cmd *cobra.Command, typed, only string) error {
	ctx := cmd.Context()
	who, err := c.parseAuthor(cmd, typed)
	if err != nil {
		return err
	}
	if only != "" {
		if only, err = chat.Room(only); err != nil {
			return cli.Failf("", "%s", err)
		}
	}
	var all []id.Identity
	open := map[string]id.Event{} // the events that made the rooms
	found, err := who.resolve(ctx, c.change, func(s *fsm.State, is id.Identity) {
		all = export.Authors(s, is)
		for _, r := range s.Rooms().Rooms() {
			if only == "" || r.Name == only {
				open[r.Name] = r.Made
			}
		}
	})
	if err != nil {
		return err
	}
	out := clearedJSON{Nick: found.nick, Identity: id.Identity(found.subject)}
	var unread error
	for _, name := range slices.Sorted(maps.Keys(open)) {
		for _, author := range all {
			n, err := c.count(ctx, c.config.Archive, archival.Query{Spans: []archival.Span{{Place: name, After: open[name]}}}.From(author))
			unread = cmp.Or(unread, err)
			if n > 0 {
				if err := c.clear(ctx, fsm.Clear{Room: name, Who: author, By: c.Who}, n); err != nil {
					return err
				}
			}
			out.Deleted += n
		}
	}
	if unread != nil {
		return cli.Failf("Run the command again later, or on another node.", "%s deleted, but older ones may be left: %s.", render.Plural(out.Deleted, "message"), unread)
	}
	closed := archival.Query{Everywhere: true, Authors: all, Match: func(r *archival.Row) bool {
		made, is := open[r.Place]
		return slices.Contains(all, r.From) && room.Valid(r.Place) && (only == "" || r.Place == only) && !(is && r.ID.After(made))
	}}
	if rest := c.countQuickly(ctx, closed); rest.Messages > 0 {
		fmt.Fprintf(c.Stderr, "Closed rooms still have %s of theirs. To erase those: moniker admin person forget, or room delete --closed\n", rest.messages())
	} else if len(open) == 0 { // no error, because a room may close before a script gets to it
		fmt.Fprintf(c.Stderr, "There is no room %s.\n", only)
	}
	if c.json {
		return c.showJSON(out)
	}
	fmt.Fprintf(c.Stdout, "%s of %s deleted.\n", render.Plural(out.Deleted, "message"), found.fullName())
	return nil
}

// clear deletes the n messages of a person in a room. Without an archive that takes several commands.
func (c *call) clear(ctx context.Context, command fsm.Clear, n int) error {
	for {
		archived, left := false, 0
		c.node.View(func(s *fsm.State) { archived, left = s.HasArchive(), s.History().Said(command.Room, command.Who) })
		if archived {
			command.Counted = uint64(n)
		} else if left == 0 {
			return nil
		}
		if err := c.propose(ctx, command, "messages in "+command.Room); err != nil || archived {
			return err
		}
	}
}

// parseAuthor reads a name, a key, or the identity of a guest.
func (c *call) parseAuthor(cmd *cobra.Command, typed string) (who banArg, err error) {
	if id.Identity(typed).Guest() && len(typed) <= lease.MaxIdentity && typed == safe.Line(typed) {
		who.key.Print = id.Fingerprint(typed)
		return who, nil
	}
	if who, err = c.parseBanArg(cmd, typed, ban.Out); err == nil && who.network.IsValid() {
		err = cli.UsageErrorf(cmd, "%s is a network. Type a name or a key.", typed)
	}
	return who, err
}

// count returns how many messages of a query are not deleted. With an error there are at least so many.
func (c *call) count(ctx context.Context, a Archive, q archival.Query) (int, error) {
	return q.Count(func(q archival.Query) (archival.Page, error) {
		if err := ctx.Err(); err != nil {
			return archival.Page{}, err
		}
		return a.Select(ctx, q)
	}, func() (kept []archival.Log) {
		c.node.View(func(s *fsm.State) {
			if q.Everywhere {
				kept = s.Logs()
			}
			for _, span := range q.Spans {
				kept = append(kept, archival.Log{Place: span.Place, Messages: s.History().After(span.Place, span.After)})
			}
		})
		return kept
	})
}

// erasedJSON is the part of an answer that is about erased messages.
type erasedJSON struct {
	Messages   int   `json:"messages"`
	AtLeast    bool  `json:"at_least"`     // not all messages could be counted
	OffDisksBy stamp `json:"off_disks_by"` // on the nodes that run
}

// countQuickly counts the messages of queries within countWithin.
func (c *call) countQuickly(ctx context.Context, queries ...archival.Query) (sum erasedJSON) {
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	for _, q := range queries {
		n, err := c.count(ctx, c.config.Archive, q)
		sum.Messages += n
		sum.AtLeast = sum.AtLeast || err != nil
	}
	return sum
}

func (e erasedJSON) messages() string {
	if e.AtLeast {
		return "at least " + render.Plural(e.Messages, "message")
	}
	return render.Plural(e.Messages, "message")
}

// showErased answers after an erasure. e is a part of all.
func (c *call) showErased(all any, e *erasedJSON, done string) error {
	var within id.Duration
	c.node.View(func(s *fsm.State) {
		within = s.Settings().Span(setting.EraseWithin)
		e.OffDisksBy = stamp(s.Clock() + id.Wall(within))
	})
	if c.json {
		return c.showJSON(all)
	}
	fmt.Fprintf(c.Stdout, "%s\nThe text leaves the disks within %s, by %s UTC; on a node that is down, that long after its return.\nBackups that were made before keep it.\n",
		safe.Line(done), left(within.Milliseconds()), e.OffDisksBy.time().Format("2006-01-02 15:04"))
	return nil
}

// forgottenJSON is the answer to `person forget`.
type forgottenJSON struct {
	Nick     text        `json:"nick"`
	Identity id.Identity `json:"identity"`
	Names    int         `json:"names"`
	Keys     int         `json:"keys"`
	erasedJSON
}

func (c *call) personCommand() *cobra.Command {
	return cli.Group("person", "all that is stored about a person", c.personForgetCommand(), c.personExportCommand())
}

func (c *call) personForgetCommand() *cobra.Command {
	cmd := cli.Command("forget WHO", "erase a person, with their messages and private conversations", c.personForget)
	cmd.Long = "Erase a person on every node: their names, keys, settings, addresses, messages and reactions, and\n" +
		"their private conversations with both sides. Their sessions end, and their names are free. Bans,\n" +
		"mutes, the audit and backups stay. This cannot be undone. It asks first, or needs --yes.\n\n" +
		"WHO is a name, a key (SHA256:...), or the identity of a guest (guest:...). A name that is not in\n" +
		"use means its last owner, but not with --yes." + keyOfPerson
	return takes(Person, c.asking(cmd))
}

func (c *call) personForget(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	who, err := c.parseAuthor(cmd, args[0])
	if err != nil {
		return err
	}
	var out forgottenJSON
	var all []id.Identity
	var may fsm.Answer
	var emptied []string
	var ofOthers []archival.Query
	addresses := 0
	former := false
	known := false
	found, err := who.resolve(ctx, c.change, func(s *fsm.State, is id.Identity) {
		if who.key.Print != "" {
			is = who.key.In(s).Own() // a removed key may be another person's by now
		}
		all, may = s.MayForget(is)
		if may.Code == fsm.OK {
			out.Identity = all[0]
			out.Names = len(s.Lease().Owned(all[0]))
			addresses = len(s.Origins().Of(all[0]).Addresses())
			former = who.key.Print == "" && s.Lease().Name(who.name.Key).State == lease.Free
			_, known = s.People().Get(all[0])
			emptied = chat.EmptiedBy(s, all[0])
			ofOthers = chat.ErasedWith(s, all)
		}
	})
	switch {
	case err != nil:
		return err
	case may.Code == fsm.IsOperator:
		return cli.Failf("First: moniker admin operator remove "+found.subject, "%s is an operator. Operators cannot be erased.", found.shortName())
	case may.Code != fsm.OK:
		return refusal(may, args[0])
	case former && c.yes: // a repeated call would erase the owner before
		return cli.Failf("To erase its last owner: moniker admin person forget "+found.subject, "no user has the name %s now.", found.nick)
	}
	if !out.Identity.Guest() {
		out.Keys = len(all)
	}
	q := archival.Query{Everywhere: true}.From(all...)
	theirs := q.Match
	q.Match = func(r *archival.Row) bool {
		if found.nick == "" && theirs(r) { // only the archive knows the person
			found.nick = text(r.Nick)
		}
		return theirs(r)
	}
	out.erasedJSON = c.countQuickly(ctx, q)
	out.Nick = found.nick
	counts := strings.Join([]string{render.Plural(out.Names, "name"), render.Plural(out.Keys, "key"), out.messages(), strings.Replace(render.Plural(addresses, "address"), "sss", "sses", 1)}, ", ")
	warning := fmt.Sprintf("this erases %s: %s, and their private conversations. Backups keep them.", found.fullName(), counts)
	if len(emptied) > 0 {
		fmt.Fprintf(c.Stderr, "%s is the last member of %s. A room with an age of its own loses all messages when it closes, also those of others.\n",
			safe.Line(found.shortName()), safe.Line(strings.Join(emptied, ", ")))
	} else if !known && out.erasedJSON == (erasedJSON{}) {
		fmt.Fprintf(c.Stderr, "No user and no message of %s is stored. Check it for a typo, unless it was erased before.\n", safe.Line(found.fullName()))
	}
	if others := c.countQuickly(ctx, ofOthers...); others.Messages > 0 {
		fmt.Fprintf(c.Stderr, "Erasing %s also erases %s of other users.\n", safe.Line(found.shortName()), others.messages())
	}
	if err := c.confirmErasure(ctx, warning, found.shortName()); err != nil {
		return err
	}
	if err := c.propose(ctx, fsm.ForgetPerson{Who: out.Identity, By: c.Who}, found.shortName()); err != nil {
		return err
	}
	return c.showErased(&out, &out.erasedJSON, fmt.Sprintf("%s is erased, with %s.", found.fullName(), out.messages()))
}

// roomDeletedJSON is the answer to `room delete`.
type roomDeletedJSON struct {
	Room    string `json:"room"`
	Members int    `json:"members"` // who were put out
	erasedJSON
}

func (c *call) roomDeleteCommand() *cobra.Command {
	closed := false
	cmd := cli.Command("delete ROOM", "end a room, and erase its messages", func(cmd *cobra.Command, args []string) error {
		return c.roomDelete(cmd.Context(), args[0], closed)
	})
	cmd.Long = "End a room, and erase its messages on every node, with those of closed rooms that had its name.\n" +
		"Its members are told. The lobby is emptied, and stays. Backups keep the messages. This cannot be\n" +
		"undone. It asks first, or needs --yes."
	cmd.Flags().BoolVar(&closed, "closed", false, "erase only closed rooms of this name, and leave the one that is open")
	return c.asking(cmd)
}

func (c *call) roomDelete(ctx context.Context, typed string, closed bool) error {
	name, err := chat.Room(typed)
	if err != nil {
		return cli.Failf("", "%s", err)
	}
	command, out := fsm.DeleteRoom{Room: name, Closed: closed, By: c.Who}, roomDeletedJSON{Room: name}
	var r room.Room
	var open, newer bool
	var needs fsm.Answer
	if err := c.change(ctx, func(s *fsm.State) {
		needs, newer = fsm.RefuseNewer(command, s.Level())
		r, open = s.Rooms().Room(name)
		if !closed && name != room.Lobby {
			out.Members = s.Rooms().Size(name)
		}
	}); err != nil {
		return err
	}
	if newer {
		return refusal(needs, name)
	}
	rows := false // deleted messages leave rows, too
	q := archival.Query{Spans: []archival.Span{{Place: name}}, Match: func(*archival.Row) bool {
		rows = true
		return true
	}}
	if closed && open {
		q.Before = r.Made
	}
	if !closed || !open || !r.Made.IsZero() { // else the room is older than the archive
		out.erasedJSON = c.countQuickly(ctx, q)
	}
	var what string
	switch none := !rows && !out.AtLeast; {
	case none && closed:
		return cli.Failf("", "no messages are kept of a closed room %s.", name)
	case none && !open:
		return noSuchRoom(name)
	case closed || !open:
		what = out.messages() + " of closed rooms " + name
	case name == room.Lobby:
		what = out.messages() + " of " + name
	default:
		what = fmt.Sprintf("%s (%s), with %s", name, render.Plural(out.Members, "member"), out.messages())
	}
	command.Closed = closed || !open // a room that is made during the question stays
	if err := c.confirmErasure(ctx, "this erases "+what+". Backups keep them.", name); err != nil {
		return err
	}
	if err := c.propose(ctx, command, "closed room "+name); err != nil {
		return err
	}
	return c.showErased(&out, &out.erasedJSON, "Erased: "+what+".")
}
