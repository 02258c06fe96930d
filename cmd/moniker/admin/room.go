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
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

// roomJSON describes a room in JSON output.
type roomJSON struct {
	Room           string     `json:"room"`
	Members        int        `json:"members"`
	Messages       int        `json:"messages"`
	Since          timestamp  `json:"since"`
	Private        bool       `json:"private"`
	ReadOnly       bool       `json:"read_only"` // only room operators can post
	SlowModeMillis *int64     `json:"slow_ms"`   // minimum interval between a user's messages; null if unlimited
	Topic          nullString `json:"topic"`
	Default        bool       `json:"default"` // new users join the room; false for the lobby

	RetentionMillis *int64 `json:"keeps_ms"` // retention period; 0 retains no messages, and null means that the cluster's period applies
	Closed          bool   `json:"closed"`   // the room exists only in the archive
	// Archived is the number of archived messages, including those of closed rooms with the same name. It is null if
	// the archive is missing or incomplete.
	Archived      *int64 `json:"archived"`
	ArchivedBytes *int64 `json:"archived_bytes"` // size of the archived messages, as counted for retention.bytes
}

// retentionPeriod returns the room's retention period in the encoding that room.Room uses.
func (r roomJSON) retentionPeriod() id.Duration {
	if r.RetentionMillis == nil {
		return 0
	}
	return cmp.Or(id.Duration(*r.RetentionMillis)*id.Millisecond, room.RetainNothing)
}

func (r *roomJSON) setArchiveUsage(u archival.Usage) {
	r.Archived, r.ArchivedBytes = &u.Messages, &u.Bytes
}

// archiveUsageByRoom returns the archive's message and byte counts, keyed by room name.
func (c *call) archiveUsageByRoom(ctx context.Context) (map[string]archival.Usage, error) {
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

const roomListHint = "To list all rooms: moniker admin room list"

func noSuchRoomError(name string) error {
	return cli.Failf(roomListHint, "there is no room %s.", name)
}

func (c *call) roomCommand() *cobra.Command {
	closed := false
	list := queryCommand("list", "list all rooms", func(cmd *cobra.Command, _ []string) error { return c.runRoomList(cmd, closed) })
	list.Flags().BoolVar(&closed, "closed", false, "list the closed rooms, whose messages only the archive has")
	return cli.Group("room", "inspect, configure, export and delete rooms",
		list, queryCommand("show ROOM", "show a room and its members, but no messages", c.runRoomShow),
		c.roomDefaultCommand(), c.roomRetentionCommand(), c.roomExportCommand(), c.roomDeleteCommand())
}

func (c *call) runRoomList(cmd *cobra.Command, closed bool) error {
	rooms := []roomJSON{}
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		for _, r := range s.Rooms().Rooms() {
			rooms = append(rooms, roomToJSON(s, r))
		}
	})
	if err != nil {
		return err
	}
	archived, err := c.archiveUsageByRoom(cmd.Context())
	switch {
	case closed && err != nil && c.sawOldData:
		return c.oldDataError(cmd.Context())
	case closed && err != nil:
		return cli.Failf(c.completeArchiveHint(cmd.Context()), "%s cannot list closed rooms (%s).", c.config.Self, err)
	}
	for i := 0; i < len(rooms) && err == nil; i++ {
		rooms[i].setArchiveUsage(archived[rooms[i].Room])
		delete(archived, rooms[i].Room)
	}
	if closed {
		rooms = rooms[:0]
		for i, name := range slices.Sorted(maps.Keys(archived)) {
			rooms = append(rooms, roomJSON{Room: name, Closed: true})
			rooms[i].setArchiveUsage(archived[name])
		}
	}
	hasDefault := slices.ContainsFunc(rooms, func(r roomJSON) bool { return r.Default })
	return c.showList(rooms, roomColumns(closed, err == nil, hasDefault))
}

func roomColumns(closed, archived, hasDefault bool) []column[roomJSON] {
	return []column[roomJSON]{
		{title: "ROOM", cell: func(r roomJSON) string { return r.Room }},
		{title: "MEMBERS", right: true, hidden: closed, cell: func(r roomJSON) string { return render.Thousands(int64(r.Members)) }},
		{title: "MESSAGES", right: true, hidden: closed, cell: func(r roomJSON) string { return render.Thousands(int64(r.Messages)) }},
		{title: "PRIVATE", hidden: closed, cell: func(r roomJSON) string { return yesNo(r.Private) }},
		{title: "SLOW", hidden: closed, cell: func(r roomJSON) string {
			if r.SlowModeMillis == nil {
				return "-"
			}
			return formatTimeLeft(*r.SlowModeMillis)
		}},
		{title: "ARCHIVED", right: true, hidden: !archived, cell: func(r roomJSON) string { return render.Thousands(*r.Archived) }},
		{title: "BYTES", right: true, hidden: !archived, cell: func(r roomJSON) string { return render.Thousands(*r.ArchivedBytes) }},
		{title: "DEFAULT", hidden: !hasDefault, cell: func(r roomJSON) string { return yesNo(r.Default) }},
		{title: "TOPIC", cut: true, hidden: closed, cell: func(r roomJSON) string { return r.Topic.orDash() }},
	}
}

func roomToJSON(s *fsm.State, r room.Room) roomJSON {
	r.Retention = min(r.Retention, s.Retention().Longest())
	j := roomJSON{
		Room: r.Name, Members: s.Rooms().Size(r.Name), Messages: len(s.History().Last(r.Name, math.MaxInt)), Default: r.Default,
		Since: timestamp(r.Wall), Private: r.Private, ReadOnly: r.ReadOnly, Topic: nullString(r.Topic.Text), RetentionMillis: record.KeepsOf(r),
	}
	if r.Slow > 0 {
		j.SlowModeMillis = new(r.Slow.Milliseconds())
	}
	return j
}

// roomDetailsJSON is the output of `room show`. It does not include messages.
type roomDetailsJSON struct {
	roomJSON
	Connected int              `json:"connected"` // members with an open session
	Newest    timestamp        `json:"newest"`    // time of the newest message; null if there is none
	Users     []roomMemberJSON `json:"people"`
	Invited   []roomMemberJSON `json:"invited"`
	Bans      []banJSON        `json:"bans"`
	Mutes     []banJSON        `json:"mutes"`
}

// roomMemberJSON is a member of a room, or an invited user.
type roomMemberJSON struct {
	Nick      nullString  `json:"nick"` // the user's latest nickname
	Identity  id.Identity `json:"identity"`
	Connected bool        `json:"connected"`
	Operator  bool        `json:"operator"`         // the member is a room operator
	Locked    bool        `json:"locked,omitempty"` // the user is locked out at present
	label     string      // see record.Reader
}

// membersPerLock is the number of room members copied each time the state lock is acquired.
const membersPerLock = 500

func (c *call) runRoomShow(cmd *cobra.Command, args []string) error {
	name, err := chat.ParseRoom(args[0])
	if err != nil {
		return cli.Failf("", "%s", err)
	}
	var found bool
	var r roomDetailsJSON
	var now timestamp
	err = c.readState(cmd.Context(), func(s *fsm.State) {
		now = timestamp(s.Clock())
		r, found = roomDetails(s, name)
	})
	switch {
	case err != nil:
		return err
	case !found:
		return noSuchRoomError(name)
	}
	if archived, err := c.archiveUsageByRoom(cmd.Context()); err == nil {
		r.setArchiveUsage(archived[name])
	}
	readers := chat.RoomReaders(c.node.View, name)
	r.Users = slices.Grow(r.Users, len(readers)) // preallocate to avoid growing the slice under the lock
	for batch := range slices.Chunk(readers, membersPerLock) {
		c.node.View(func(s *fsm.State) { r.addReaders(s, batch) })
	}
	slices.SortFunc(r.Users, func(a, b roomMemberJSON) int {
		return cmp.Or(cmp.Compare(a.Nick, b.Nick), cmp.Compare(a.Identity, b.Identity))
	})
	if c.json {
		return c.showJSON(r)
	}
	io.WriteString(c.Stdout, describeRoom(r, now, c.Width))
	return nil
}

// roomDetails returns the details of a room, except for its member list, and reports whether the room exists.
func roomDetails(s *fsm.State, name string) (roomDetailsJSON, bool) {
	row, ok := s.Rooms().Room(name)
	if !ok {
		return roomDetailsJSON{}, false
	}
	r := roomDetailsJSON{
		roomJSON: roomToJSON(s, row), Users: []roomMemberJSON{}, Invited: []roomMemberJSON{},
		Bans: bansInPlace(s, name, ban.Out), Mutes: bansInPlace(s, name, ban.Mute),
	}
	if messages := s.History().Last(name, 1); len(messages) > 0 {
		r.Newest = timestamp(messages[len(messages)-1].Wall)
	}
	return r, true
}

// addReaders appends a batch of users to r.Users or r.Invited, and updates r.Connected.
func (r *roomDetailsJSON) addReaders(s *fsm.State, batch []record.Reader) {
	operators := s.RoomOperators(r.Room)
	for _, reader := range batch {
		p, _ := s.Users().Get(reader.Owner)
		user := roomMemberJSON{
			Nick: nullString(p.Nick), Identity: reader.Owner, Connected: s.Lease().Present(reader.Owner),
			Operator: slices.Contains(operators, reader.Owner), Locked: reader.Status == record.ReaderLocked, label: reader.Label,
		}
		if !s.Rooms().In(r.Room, reader.Owner) {
			r.Invited = append(r.Invited, user)
			continue
		}
		r.Users = append(r.Users, user)
		if user.Connected {
			r.Connected++
		}
	}
}

func describeRoom(r roomDetailsJSON, now timestamp, width int) string {
	out := padLabel(r.Room) + fmt.Sprintf("%s, %s connected", render.Plural(r.Members, "member"), render.Thousands(int64(r.Connected)))
	if r.Private {
		out += "; private"
	}
	if r.Default {
		out += "; default room"
	}
	if r.ReadOnly {
		out += "; read-only"
	}
	if r.SlowModeMillis != nil {
		out += "; slow: " + formatTimeLeft(*r.SlowModeMillis) + " between two messages of a user"
	}
	if r.RetentionMillis != nil {
		out += "; " + describeRoomRetention(r.retentionPeriod())
	}
	out += "\n"
	if r.Topic != "" {
		out += padLabel("topic") + safe.Line(string(r.Topic)) + "\n"
	}
	out += padLabel("messages") + render.Thousands(int64(r.Messages)) + " stored"
	if r.Newest != 0 {
		out += ", newest at " + r.Newest.format(now) + " UTC"
	}
	out += "\n"
	if r.Archived != nil {
		out += padLabel("archive") + render.Plural(int(*r.Archived), "message") + ", " + render.Thousands(*r.ArchivedBytes) + " bytes\n"
	}
	if r.Since != 0 {
		out += padLabel("since") + r.Since.format(now) + " UTC\n"
	}
	for _, group := range roomNickGroups(r) {
		if len(group.names) > 0 {
			cells := width
			if width > 0 {
				cells = max(width-displaywidth.String(padLabel(group.title)), 1)
			}
			out += padLabel(group.title) + joinNamesToWidth(group.names, cells) + "\n"
		}
	}
	return out
}

// nickGroup is a titled list of nicknames, which `room show` prints as one line.
type nickGroup struct {
	title string
	names []string
}

func roomNickGroups(r roomDetailsJSON) []nickGroup {
	people := func(all []roomMemberJSON, match func(roomMemberJSON) bool) (names []string) {
		for _, p := range all {
			if match(p) {
				names = append(names, safe.Line(p.label))
			}
		}
		return names
	}
	return []nickGroup{
		{"mods", people(r.Users, func(p roomMemberJSON) bool { return p.Operator })},
		{"online", people(r.Users, func(p roomMemberJSON) bool { return p.Connected })},
		{"offline", people(r.Users, func(p roomMemberJSON) bool { return !p.Connected })},
		{"invited", people(r.Invited, func(roomMemberJSON) bool { return true })},
		{"locked", people(slices.Concat(r.Users, r.Invited), func(p roomMemberJSON) bool { return p.Locked })},
		{"banned", formatBans(r.Bans)},
		{"muted", formatBans(r.Mutes)},
	}
}

// formatBans formats each ban as its target followed by the remaining time.
func formatBans(all []banJSON) []string {
	names := make([]string, 0, len(all))
	for _, b := range all {
		names = append(names, safe.Line(b.targetName())+" ("+b.timeLeft()+")")
	}
	return names
}

// joinNamesToWidth joins as many names as fit in width terminal cells, but at least one. It summarizes the rest as
// "and N more". A width of 0 means no limit.
func joinNamesToWidth(names []string, width int) string {
	all := strings.Join(names, ", ")
	if width == 0 || len(names) <= 1 || displaywidth.String(all) <= width {
		return all
	}
	for n := min(len(names)-1, width); ; n-- { // a name takes at least one cell
		line := fmt.Sprintf("%s and %s more", strings.Join(names[:n], ", "), render.Thousands(int64(len(names)-n)))
		if n <= 1 || displaywidth.String(line) <= width {
			return line
		}
	}
}
