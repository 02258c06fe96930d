package admin

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

// eventJSON is one event in the output of `watch` or `nick history`. Fields that do not apply to the event's kind are
// null.
type eventJSON struct {
	Time           timestamp  `json:"time"`
	Index          id.Index   `json:"index"` // Raft log index, shared by all events of one log entry
	Event          string     `json:"event"`
	Nick           nullString `json:"nick"`
	Old            nullString `json:"old"` // the previous nickname in a "renamed" event
	Token          nullString `json:"token"`
	Owner          nullString `json:"owner"`
	Node           nullString `json:"node"`
	Session        nullString `json:"session"`
	Setting        nullString `json:"setting"`
	Value          nullString `json:"value"` // depends on the event: the new value ("set"), the key ("key added", "key removed"), the note ("allowed") or the feature level ("upgraded")
	By             nullString `json:"by"`    // the key that made the change, unless the owner made it; also null if the change came through the local socket
	Cause          nullString `json:"why"`
	Room           nullString `json:"room"`    // room of a moderation event; null if it is cluster-wide
	Network        nullString `json:"network"` // the network in a "banned" or "unbanned" event
	DurationMillis *int64     `json:"for_ms"`  // duration of a ban or mute; null if permanent
	Reason         nullString `json:"reason"`
	Key            nullString `json:"key,omitempty"` // the key in an "allowed" or "not allowed" event
}

// causeCell returns the event's cause for a table. It explains the causes whose text in JSON is too short for a reader.
// JSON keeps those texts, because programs compare them.
func (e eventJSON) causeCell() nullString {
	switch string(e.Cause) {
	case record.Cause(turn.Quit):
		return "/quit or /release" // the state records the same cause for both
	case record.Cause(turn.ItsOwner):
		return "owner connected"
	}
	return e.Cause
}

// skippedEventsJSON is printed in place of events that the watch missed.
type skippedEventsJSON struct {
	Event  string `json:"event"`  // always "skipped"
	Events *int   `json:"events"` // number of missed events; null if unknown
}

// eventCategory classifies events for `watch`. The category determines which fields an event has and which nickname
// filters match it.
type eventCategory int

const (
	categoryHidden     eventCategory = iota
	categoryNick                     // a change to the nickname in Event.Key
	categoryUserKey                  // a change to the keys of the user in Event.Identity
	categoryModeration               // a change to who may join, post in or moderate a place
	categoryCluster
)

// eventKindInfo holds the name and category under which `watch` shows a kind of event. Scripts depend on the names.
type eventKindInfo struct {
	name     string
	category eventCategory
}

// lookupEventKind returns the name and category of an event kind, or the zero value if `watch` does not show that
// kind.
func lookupEventKind(k turn.Kind) eventKindInfo {
	return [256]eventKindInfo{
		turn.Granted:       {"claimed", categoryNick},
		turn.Attached:      {"attached", categoryNick},
		turn.Detached:      {"detached", categoryNick},
		turn.Graced:        {"grace", categoryNick},
		turn.Freed:         {"freed", categoryNick},
		turn.Renamed:       {"renamed", categoryNick},
		turn.Reserved:      {"reserved", categoryNick},
		turn.Registered:    {"registered", categoryNick},
		turn.NotRegistered: {"unregistered", categoryNick},

		turn.KeyAdded:   {"key added", categoryUserKey},
		turn.KeyRemoved: {"key removed", categoryUserKey},

		turn.Banned:              {"banned", categoryModeration},
		turn.Unbanned:            {"unbanned", categoryModeration},
		turn.Muted:               {"muted", categoryModeration},
		turn.Unmuted:             {"unmuted", categoryModeration},
		turn.Allowed:             {"allowed", categoryModeration},
		turn.NotAllowed:          {"not allowed", categoryModeration},
		turn.RoomOperatorAdded:   {"room given", categoryModeration},
		turn.RoomOperatorRemoved: {"room taken", categoryModeration},
		turn.RoomParted:          {"put out", categoryModeration},
		turn.Amended:             {"deleted", categoryModeration},
		turn.Cleared:             {"cleared", categoryModeration},
		turn.Forgotten:           {"forgotten", categoryModeration},
		turn.RoomDeleted:         {"room deleted", categoryModeration},
		turn.ClosedDeleted:       {"closed deleted", categoryModeration},
		turn.NickRefused:         {"refused", categoryModeration},
		turn.NickPermitted:       {"permitted", categoryModeration},

		turn.DefaultSet:     {"default on", categoryModeration},
		turn.DefaultCleared: {"default off", categoryModeration},

		turn.NodeUp:        {"up", categoryCluster},
		turn.NodeDown:      {"down", categoryCluster},
		turn.LeaderStarted: {"leads", categoryCluster},
		turn.SettingSet:    {"set", categoryCluster},
		turn.LevelRaised:   {"upgraded", categoryCluster},
	}[k]
}

// classifyEvent returns the category of an event. Leaving a room voluntarily and changing one's own message are not
// moderation, so those events are hidden.
func classifyEvent(e *turn.Event) eventCategory {
	if (e.Kind == turn.RoomParted && e.Cause != turn.Kicked && e.Cause != turn.WasBanned) || (e.Kind == turn.Amended && e.By == "") {
		return categoryHidden
	}
	return lookupEventKind(e.Kind).category
}

// appendEvent formats e as a line of JSON or a table row and appends it to out.
func (w *watcher) appendEvent(out []byte, e *turn.Event) []byte {
	j := w.eventToJSON(e)
	if w.json {
		line, err := json.Marshal(j)
		if err != nil {
			panic("admin: encoding an event: " + err.Error())
		}
		return append(append(out, line...), '\n')
	}
	name, details := j.Nick, j.causeCell()
	switch e.Kind {
	case turn.Renamed:
		details = "was " + j.Old
	case turn.SettingSet:
		name, details = j.Setting, "is "+j.Value
	case turn.KeyAdded, turn.KeyRemoved:
		details = nullString(shortKey(string(j.Value)))
	case turn.LeaderStarted:
		details = "new Raft leader"
	case turn.LevelRaised:
		details = "to feature level " + j.Value
	}
	if classifyEvent(e) == categoryModeration {
		name, details = cmp.Or(j.Nick, j.Network), nullString(moderationDetails(e))
	}
	key := cmp.Or(j.Key, j.Owner)
	if e.Kind == turn.SettingSet || e.Kind == turn.LevelRaised {
		key = j.By
	}
	row := watchRow{when: j.Time.time().Format(time.TimeOnly), event: j.Event, name: name, token: j.Token, key: key, node: j.Node, details: details}
	return append(out, w.layout.row(row)...)
}

func (w *watcher) eventToJSON(e *turn.Event) eventJSON {
	cause, by := record.CauseAndActor(e.Cause, e.By)
	j := eventJSON{Time: timestamp(e.Wall), Index: e.ID.Index, Event: lookupEventKind(e.Kind).name, Cause: nullString(cause)}
	if e.Kind == turn.SettingSet {
		j.Setting = nullString(e.Key)
		j.Value = nullString(e.Text)
		j.By = nullString(e.Identity)
		return j
	}
	if e.Kind == turn.LevelRaised {
		j.Value, j.By = nullString(e.Text), nullString(e.Identity)
		return j
	}
	if classifyEvent(e) == categoryModeration {
		w.setModerationFields(&j, e)
		return j
	}
	j.Nick = nullString(e.Nick)
	j.Old = nullString(e.Old)
	j.Owner = nullString(e.Identity)
	j.By = nullString(by)
	if e.Token != 0 {
		j.Token = nullString(e.Token.String())
	}
	if e.Kind == turn.KeyAdded || e.Kind == turn.KeyRemoved {
		j.Nick, j.Value = nullString(w.eventNick(e)), nullString(e.Key)
	}
	node := e.Node
	if node == "" {
		node = w.nodes[e.Session.Incarnation]
	}
	j.Node = nullString(w.nodeName(node))
	if e.Session.Number != 0 && j.Node != "" {
		j.Session = j.Node + nullString("-"+e.Session.Short())
	}
	return j
}

// trackIncarnations updates the map that records which node runs each incarnation. The map changes when an event
// reports that a node went up or down.
func (w *watcher) trackIncarnations(e *turn.Event) {
	switch e.Kind {
	case turn.NodeUp:
		w.nodes[e.Session.Incarnation] = e.Node
	case turn.NodeDown:
		delete(w.nodes, e.Session.Incarnation)
	}
}

// nodeName returns a node's name, or else the short form of its id.
func (w *watcher) nodeName(node id.Node) string {
	if node == "" {
		return ""
	}
	name, ok := w.names[node]
	if !ok {
		w.node.View(func(s *fsm.State) {
			if m, known := s.Members().Member(node); known {
				name, ok = m.Name, true
			}
		})
		if !ok {
			return shortKey(string(node))
		}
		w.names[node] = name
	}
	return name
}

// watchLayout holds the column widths of a table that is written row by row. A cell that is wider than its column
// shifts the rest of the row to the right.
type watchLayout struct {
	width   int // terminal width; 0 without a terminal
	columns []watchColumn
}

// watchRow holds the values that watch shows for one event or one present owner.
type watchRow struct {
	when, event                     string
	name, token, key, node, details nullString
}

// watchColumn is a column in the table that `admin watch` prints. Its width is fixed, because each row is printed
// before the later rows are known.
type watchColumn struct {
	title string
	cell  func(watchRow) string
	right bool // align the cells to the right
	width int  // cell width; a longer title widens the column
}

func newWatchLayout(width, token, node int) watchLayout {
	return watchLayout{width, []watchColumn{
		{title: "TIME (UTC)", cell: func(r watchRow) string { return r.when }},
		{title: "EVENT", width: len("attached"), cell: func(r watchRow) string { return r.event }},
		{title: "NAME", width: 8, cell: func(r watchRow) string { return r.name.orDash() }},
		{title: "TOKEN", width: token, right: true, cell: func(r watchRow) string { return r.token.orDash() }},
		{title: "OWNER", width: len("SHA256:") + 8, cell: func(r watchRow) string { return nullString(shortKey(r.key)).orDash() }},
		{title: "NODE", width: node, cell: func(r watchRow) string { return r.node.orDash() }},
		{title: "WHY", cell: func(r watchRow) string { return r.details.orDash() }},
	}}
}

func (l watchLayout) header() string {
	return l.formatLine(func(col watchColumn) string { return col.title })
}

func (l watchLayout) row(r watchRow) string {
	return l.formatLine(func(col watchColumn) string { return col.cell(r) })
}

// formatLine formats one line of the table. It drops the rightmost cells if they do not fit the terminal.
func (l watchLayout) formatLine(cellOf func(watchColumn) string) string {
	var out strings.Builder
	at, column := 0, 0 // "at" is the position where the text written so far ends, and "column" is the position where the current column starts
	for i, col := range l.columns {
		cell := safe.Line(cellOf(col))
		size := displaywidth.String(cell)
		width := max(col.width, len(col.title))
		start := column
		if col.right {
			start += max(width-size, 0)
		}
		if i > 0 {
			start = max(start, at+len(render.ColumnGap))
		}
		if i > 0 && l.width > 0 && start+size > l.width {
			break
		}
		out.WriteString(strings.Repeat(" ", start-at) + cell)
		at = start + size
		column += width + len(render.ColumnGap)
	}
	return out.String() + "\n"
}

// moderationDetails formats the place, duration, operator and reason of a moderation event.
func moderationDetails(e *turn.Event) string {
	var parts []string
	if e.Place != "" {
		parts = append(parts, "in "+e.Place)
	}
	if e.For > 0 {
		parts = append(parts, "for "+formatTimeLeft(e.For.Milliseconds()))
	}
	switch {
	case e.Cause == turn.Over:
		parts = append(parts, record.Cause(e.Cause))
	case e.Kind == turn.Forgotten && e.Cause == 0:
		parts = append(parts, "by /forget")
	case e.ByNick != "":
		parts = append(parts, "by "+e.ByNick)
	case e.Kind == turn.Amended:
		parts = append(parts, "by "+e.Old)
	case e.By != "" || e.Place == "":
		parts = append(parts, "by "+formatActor(nullString(e.By)))
	}
	if e.Text != "" && len(parts) > 0 {
		parts[len(parts)-1] += ":"
	}
	return strings.TrimSpace(strings.Join(parts, " ") + " " + e.Text)
}

// eventNick returns the nickname in an event. If the event has none, it returns the latest nickname of the event's
// user.
func (w *watcher) eventNick(e *turn.Event) string {
	name := e.Nick
	if name == "" && e.Identity != "" {
		w.node.View(func(s *fsm.State) {
			p, _ := s.Users().Get(e.Identity)
			name = p.Nick
		})
	}
	return name
}

func (w *watcher) setModerationFields(j *eventJSON, e *turn.Event) {
	j.Nick = nullString(w.eventNick(e))
	j.Owner = nullString(e.Identity)
	j.By = nullString(e.By)
	j.Room = nullString(e.Place)
	switch e.Kind {
	case turn.Banned, turn.Unbanned:
		if e.Identity == "" {
			j.Network = nullString(e.Key)
		}
	case turn.Allowed, turn.NotAllowed:
		j.Key, j.Value = nullString(e.Key), nullString(e.Text)
		return
	}
	j.Reason = nullString(e.Text)
	if e.For > 0 {
		j.DurationMillis = new(e.For.Milliseconds())
	}
}
