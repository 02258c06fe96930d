package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"
	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/record"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// roomJSON is a room.
type roomJSON struct {
	Room     string `json:"room"`
	Members  int    `json:"members"`
	Messages int    `json:"messages"`
	Since    stamp  `json:"since"`
	Private  bool   `json:"private"`
	ReadOnly bool   `json:"read_only"` // only its operators write
	Slow     *int64 `json:"slow_ms"`   // least time between two messages of a user; null: no limit
	Topic    text   `json:"topic"`

	Keeps  *int64 `json:"keeps_ms"` // the age at which its messages expire; 0: it keeps nothing; null: no age of its own
	Closed bool   `json:"closed"`   // only the archive has it
	// What the archive has under its name, with closed rooms. null: there is no archive, or it is incomplete.
	Archived      *int64 `json:"archived"`
	ArchivedBytes *int64 `json:"archived_bytes"` // as retention.bytes counts them
}

// keeps returns the room's own age as room.Room has it.
func (r roomJSON) keeps() id.Duration {
	if r.Keeps == nil {
		return 0
	}
	return cmp.Or(id.Duration(*r.Keeps)*id.Millisecond, room.KeepsNothing)
}

func (r *roomJSON) count(u archival.Usage) { r.Archived, r.ArchivedBytes = &u.Messages, &u.Bytes }

// archivedRooms returns what the archive has of the names of rooms.
func (c *call) archivedRooms(ctx context.Context) (map[string]archival.Usage, error) {
	places, err := c.config.Archive.Places(ctx)
	if err != nil && !errors.Is(err, archival.ErrPurging) {
		return nil, err
	}
	rooms := map[string]archival.Usage{}
	for _, u := range places {
		if room.Valid(u.Place) {
			rooms[u.Place] = u
		}
	}
	return rooms, nil
}

func noSuchRoom(name string) error {
	return cli.Failf("To list all rooms: moniker admin room list", "there is no room %s.", name)
}

func (c *call) roomCommand() *cobra.Command {
	closed := false
	list := queryCommand("list", "list all rooms", func(cmd *cobra.Command, _ []string) error { return c.roomList(cmd, closed) })
	list.Flags().BoolVar(&closed, "closed", false, "list the closed rooms, whose messages only the archive has")
	return cli.Group("room", "chat rooms",
		list, queryCommand("show ROOM", "show a room and its members, but no messages", c.roomShow),
		c.roomKeepCommand(), c.roomExportCommand(), c.roomDeleteCommand())
}

func (c *call) roomList(cmd *cobra.Command, closed bool) error {
	rooms := []roomJSON{}
	err := c.read(cmd.Context(), func(s *fsm.State) {
		for _, r := range s.Rooms().Rooms() {
			rooms = append(rooms, copyRoom(s, r))
		}
	})
	if err != nil {
		return err
	}
	archived, err := c.archivedRooms(cmd.Context())
	switch {
	case closed && errors.Is(err, archival.ErrNone):
		return refusal(fsm.Answer{Code: fsm.NeedsLevel, Refusal: &fsm.Refusal{Limit: int64(fsm.KindExpire.Level())}}, "")
	case closed && err != nil:
		return cli.Failf(c.otherArchive(cmd.Context()), "%s cannot list closed rooms (%s).", c.config.Self, err)
	}
	for i := 0; i < len(rooms) && err == nil; i++ {
		rooms[i].count(archived[rooms[i].Room])
		delete(archived, rooms[i].Room)
	}
	if closed {
		rooms = rooms[:0]
		for i, name := range slices.Sorted(maps.Keys(archived)) {
			rooms = append(rooms, roomJSON{Room: name, Closed: true})
			rooms[i].count(archived[name])
		}
	}
	return showList(c, rooms, roomColumns(closed, err == nil))
}

func roomColumns(closed, archived bool) []column[roomJSON] {
	return []column[roomJSON]{
		{title: "ROOM", cell: func(r roomJSON) string { return r.Room }},
		{title: "MEMBERS", right: true, hidden: closed, cell: func(r roomJSON) string { return render.Thousands(int64(r.Members)) }},
		{title: "MESSAGES", right: true, hidden: closed, cell: func(r roomJSON) string { return render.Thousands(int64(r.Messages)) }},
		{title: "PRIVATE", hidden: closed, cell: func(r roomJSON) string { return yesNo(r.Private) }},
		{title: "SLOW", hidden: closed, cell: func(r roomJSON) string {
			if r.Slow == nil {
				return "-"
			}
			return left(*r.Slow)
		}},
		{title: "ARCHIVED", right: true, hidden: !archived, cell: func(r roomJSON) string { return render.Thousands(*r.Archived) }},
		{title: "BYTES", right: true, hidden: !archived, cell: func(r roomJSON) string { return render.Thousands(*r.ArchivedBytes) }},
		{title: "TOPIC", cut: true, hidden: closed, cell: func(r roomJSON) string { return r.Topic.orDash() }},
	}
}

func copyRoom(s *fsm.State, r room.Room) roomJSON {
	r.Keeps = min(r.Keeps, s.Retention().Longest())
	j := roomJSON{
		Room: r.Name, Members: s.Rooms().Size(r.Name), Messages: len(s.History().Last(r.Name, math.MaxInt)),
		Since: stamp(r.Wall), Private: r.Private, ReadOnly: r.ReadOnly, Topic: text(r.Topic.Text), Keeps: record.KeepsOf(r),
	}
	if r.Slow > 0 {
		j.Slow = new(r.Slow.Milliseconds())
	}
	return j
}

// roomShownJSON is the answer to `room show`. It has no messages.
type roomShownJSON struct {
	roomJSON
	Connected int          `json:"connected"` // members with an open session
	Newest    stamp        `json:"newest"`    // time of the newest message; null if there is none
	People    []personJSON `json:"people"`
	Bans      []banJSON    `json:"bans"`
	Mutes     []banJSON    `json:"mutes"`
}

// personJSON is a member of a room.
type personJSON struct {
	Nick      text        `json:"nick"` // the latest name
	Identity  id.Identity `json:"identity"`
	Connected bool        `json:"connected"`
	Operator  bool        `json:"operator"` // of the room
	shown     string      // the name, with the key if another person has that name now
}

// membersPerLock is how many members of a room are copied under one lock of the state.
const membersPerLock = 500

func (c *call) roomShow(cmd *cobra.Command, args []string) error {
	name, err := chat.Room(args[0])
	if err != nil {
		return cli.Failf("", "%s", err)
	}
	var found bool
	var r roomShownJSON
	var now stamp
	var members []id.Identity
	err = c.read(cmd.Context(), func(s *fsm.State) {
		now, members = stamp(s.Clock()), s.Rooms().Crowd(name)
		r, found = copyRoomShown(s, name)
	})
	switch {
	case err != nil:
		return err
	case !found:
		return noSuchRoom(name)
	}
	if archived, err := c.archivedRooms(cmd.Context()); err == nil {
		r.count(archived[name])
	}
	r.People = slices.Grow(r.People, len(members)) // so that the list is not copied under the lock
	for some := range slices.Chunk(members, membersPerLock) {
		c.node.View(func(s *fsm.State) { r.addMembers(s, some) })
	}
	slices.SortFunc(r.People, func(a, b personJSON) int {
		return cmp.Or(cmp.Compare(a.Nick, b.Nick), cmp.Compare(a.Identity, b.Identity))
	})
	if c.json {
		return c.showJSON(r)
	}
	io.WriteString(c.Stdout, describeRoom(r, now, c.Width))
	return nil
}

// copyRoomShown returns a room without its members.
func copyRoomShown(s *fsm.State, name string) (roomShownJSON, bool) {
	row, ok := s.Rooms().Room(name)
	if !ok {
		return roomShownJSON{}, false
	}
	r := roomShownJSON{
		roomJSON: copyRoom(s, row), People: []personJSON{}, Bans: bansOf(s, name, ban.Out), Mutes: bansOf(s, name, ban.Mute),
	}
	if messages := s.History().Last(name, 1); len(messages) > 0 {
		r.Newest = stamp(messages[len(messages)-1].Wall)
	}
	return r, true
}

// addMembers adds some members of the room.
func (r *roomShownJSON) addMembers(s *fsm.State, some []id.Identity) {
	operators := s.RoomOperators(r.Room)
	for _, who := range some {
		p, _ := s.People().Get(who)
		connected := s.Lease().Present(who)
		if connected {
			r.Connected++
		}
		operator := slices.Contains(operators, who)
		r.People = append(r.People, personJSON{Nick: text(p.Nick), Identity: who, Connected: connected, Operator: operator, shown: chat.ToldApart(s, who, p.Nick)})
	}
}

func describeRoom(r roomShownJSON, now stamp, width int) string {
	out := label(r.Room) + fmt.Sprintf("%s, %s connected", render.Plural(r.Members, "member"), render.Thousands(int64(r.Connected)))
	if r.Private {
		out += "; private"
	}
	if r.ReadOnly {
		out += "; read-only"
	}
	if r.Slow != nil {
		out += "; slow: " + left(*r.Slow) + " between two messages of a user"
	}
	if r.Keeps != nil {
		out += "; " + describeKeeps(r.keeps())
	}
	out += "\n"
	if r.Topic != "" {
		out += label("topic") + safe.Line(string(r.Topic)) + "\n"
	}
	out += label("messages") + render.Thousands(int64(r.Messages)) + " stored"
	if r.Newest != 0 {
		out += ", newest at " + r.Newest.clock(now) + " UTC"
	}
	out += "\n"
	if r.Archived != nil {
		out += label("archive") + render.Plural(int(*r.Archived), "message") + ", " + render.Thousands(*r.ArchivedBytes) + " bytes\n"
	}
	if r.Since != 0 {
		out += label("since") + r.Since.clock(now) + " UTC\n"
	}
	for _, group := range groups(r) {
		if len(group.names) > 0 {
			cells := width
			if width > 0 {
				cells = max(width-displaywidth.String(label(group.title)), 1)
			}
			out += label(group.title) + fitNames(group.names, cells) + "\n"
		}
	}
	return out
}

// group is a line of `room show` with names.
type group struct {
	title string
	names []string
}

func groups(r roomShownJSON) []group {
	people := func(match func(personJSON) bool) (names []string) {
		for _, p := range r.People {
			if match(p) {
				names = append(names, safe.Line(p.name()))
			}
		}
		return names
	}
	return []group{
		{"run by", people(func(p personJSON) bool { return p.Operator })},
		{"here", people(func(p personJSON) bool { return p.Connected })},
		{"not here", people(func(p personJSON) bool { return !p.Connected })},
		{"banned", namesWithTime(r.Bans)},
		{"muted", namesWithTime(r.Mutes)},
	}
}

// namesWithTime returns the name and the remaining time of each ban.
func namesWithTime(all []banJSON) []string {
	names := make([]string, 0, len(all))
	for _, b := range all {
		names = append(names, safe.Line(b.who())+" ("+b.left()+")")
	}
	return names
}

func (p personJSON) name() string {
	if p.Nick == "" {
		return short(p.Identity)
	}
	return p.shown
}

// fitNames joins as many names as fit into width cells, but at least one, and says how many
// are left out. A width of 0 has no limit.
func fitNames(names []string, width int) string {
	all := strings.Join(names, ", ")
	if width == 0 || displaywidth.String(all) <= width {
		return all
	}
	for n := len(names) - 1; ; n-- {
		line := fmt.Sprintf("%s and %s more", strings.Join(names[:max(n, 1)], ", "), render.Thousands(int64(len(names)-max(n, 1))))
		if n <= 1 || displaywidth.String(line) <= width {
			return line
		}
	}
}
