package admin

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/record"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// eventJSON is one event. Fields that a kind of event does not have are null.
type eventJSON struct {
	Time    stamp    `json:"time"`
	Index   id.Index `json:"index"` // of the log entry; all events of an entry have the same
	Event   string   `json:"event"`
	Nick    text     `json:"nick"`
	Old     text     `json:"old"` // the previous name, for "renamed"
	Token   text     `json:"token"`
	Owner   text     `json:"owner"`
	Node    text     `json:"node"`
	Session text     `json:"session"`
	Setting text     `json:"setting"`
	Value   text     `json:"value"` // of a setting; the key for "key added" and "key removed"; the note for "allowed"; the feature level for "upgraded"
	By      text     `json:"by"`    // the key that made the change, if it is not the owner's; null for a local user
	Why     text     `json:"why"`
	Room    text     `json:"room"`    // of a moderation event; null: the whole cluster
	Network text     `json:"network"` // for "banned" and "unbanned" of a network
	For     *int64   `json:"for_ms"`  // null: permanent
	Reason  text     `json:"reason"`
	Key     text     `json:"key,omitempty"` // for "allowed" and "not allowed", from feature level 4 on
}

// skippedJSON takes the place of events that were lost.
type skippedJSON struct {
	Event  string `json:"event"`  // "skipped"
	Events *int   `json:"events"` // null if the number is not known
}

// subject says what an event is about. It decides the fields of the event, and the names whose
// watch shows it.
type subject int

const (
	notShown     subject = iota
	ofName               // the name Key
	ofUser               // a key of Identity
	ofModeration         // who may be in a place, who may write there and who runs it
	ofCluster
)

// watched is how `watch` shows a kind of event. Scripts compare the names.
type watched struct {
	name    string
	subject subject
}

// watchedAs returns how `watch` shows a kind of event, or zero if it does not.
func watchedAs(k turn.Kind) watched {
	return [256]watched{
		turn.Granted:       {"claimed", ofName},
		turn.Attached:      {"attached", ofName},
		turn.Detached:      {"detached", ofName},
		turn.Graced:        {"grace", ofName},
		turn.Freed:         {"freed", ofName},
		turn.Renamed:       {"renamed", ofName},
		turn.Reserved:      {"reserved", ofName},
		turn.Registered:    {"registered", ofName},
		turn.NotRegistered: {"unregistered", ofName},

		turn.KeyAdded:   {"key added", ofUser},
		turn.KeyRemoved: {"key removed", ofUser},

		turn.Banned:        {"banned", ofModeration},
		turn.Unbanned:      {"unbanned", ofModeration},
		turn.Muted:         {"muted", ofModeration},
		turn.Unmuted:       {"unmuted", ofModeration},
		turn.Allowed:       {"allowed", ofModeration},
		turn.NotAllowed:    {"not allowed", ofModeration},
		turn.RoomGiven:     {"room given", ofModeration},
		turn.RoomTaken:     {"room taken", ofModeration},
		turn.RoomParted:    {"put out", ofModeration},
		turn.Amended:       {"deleted", ofModeration},
		turn.Cleared:       {"cleared", ofModeration},
		turn.Forgotten:     {"forgotten", ofModeration},
		turn.RoomDeleted:   {"room deleted", ofModeration},
		turn.ClosedDeleted: {"closed deleted", ofModeration},
		turn.NameRefused:   {"refused", ofModeration},
		turn.NamePermitted: {"permitted", ofModeration},

		turn.NodeUp:        {"up", ofCluster},
		turn.NodeDown:      {"down", ofCluster},
		turn.LeaderStarted: {"leads", ofCluster},
		turn.SettingSet:    {"set", ofCluster},
		turn.LevelRaised:   {"upgraded", ofCluster},
	}[k]
}

// subjectOf returns the subject of an event. A user who leaves a room or changes their own message
// is not moderated, so that is not shown.
func subjectOf(e *turn.Event) subject {
	if (e.Kind == turn.RoomParted && e.Why != turn.Kicked && e.Why != turn.Barred) || (e.Kind == turn.Amended && e.By == "") {
		return notShown
	}
	return watchedAs(e.Kind).subject
}

// appendEvent appends the line for an event.
func (w *watcher) appendEvent(out []byte, e *turn.Event) []byte {
	j := w.copyEvent(e)
	if w.json {
		line, err := json.Marshal(j)
		if err != nil {
			panic("admin: encoding an event: " + err.Error())
		}
		return append(append(out, line...), '\n')
	}
	name, why := j.Nick, j.Why
	switch e.Kind {
	case turn.Renamed:
		why = "was " + j.Old
	case turn.SettingSet:
		name, why = j.Setting, "is "+j.Value
	case turn.KeyAdded, turn.KeyRemoved:
		why = text(short(string(j.Value)))
	case turn.LevelRaised:
		why = "to feature level " + j.Value
	}
	if subjectOf(e) == ofModeration {
		name, why = cmp.Or(j.Nick, j.Network), text(moderationDetails(e))
	}
	key := cmp.Or(j.Key, j.Owner)
	if e.Kind == turn.SettingSet || e.Kind == turn.LevelRaised {
		key = j.By
	}
	row := watchRow{at: stamp(e.Wall), event: j.Event, name: name, token: j.Token, key: key, node: j.Node, why: why}
	return append(out, w.layout.row(row)...)
}

func (w *watcher) copyEvent(e *turn.Event) eventJSON {
	j := eventJSON{Time: stamp(e.Wall), Index: e.ID.Index, Event: watchedAs(e.Kind).name, Why: text(record.Cause(e.Why))}
	if e.Kind == turn.SettingSet {
		j.Setting = text(e.Key)
		j.Value = text(e.Text)
		j.By = text(e.Identity)
		return j
	}
	if e.Kind == turn.LevelRaised {
		j.Value, j.By = text(e.Text), text(e.Identity)
		return j
	}
	if subjectOf(e) == ofModeration {
		w.copyModeration(&j, e)
		return j
	}
	j.Nick = text(e.Nick)
	j.Old = text(e.Old)
	j.Owner = text(e.Identity)
	j.By = text(e.By)
	if e.Token != 0 {
		j.Token = text(e.Token.String())
	}
	if e.Kind == turn.KeyAdded || e.Kind == turn.KeyRemoved {
		j.Nick, j.Value = text(w.nickOf(e)), text(e.Key)
	}
	node := e.Node
	if node == "" {
		node = w.nodes[e.Session.Incarnation]
	}
	j.Node = text(w.nodeName(node))
	if e.Session.Number != 0 && j.Node != "" {
		j.Session = j.Node + text("-"+e.Session.Short())
	}
	return j
}

// followNodes keeps the nodes of the running incarnations up to date.
func (w *watcher) followNodes(e *turn.Event) {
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
			return short(string(node))
		}
		w.names[node] = name
	}
	return name
}

// layout has the column widths of a table that is written row by row. A cell that is wider
// than its column moves the rest of its row.
type layout struct {
	width   int // of the terminal; 0: there is none
	columns []watchColumn
}

// watchRow holds the values that watch shows for one event.
type watchRow struct {
	at                          stamp
	event                       string
	name, token, key, node, why text
}

// watchColumn is a column with a fixed width, because watch writes each row before it knows the next.
type watchColumn struct {
	title string
	cell  func(watchRow) string
	right bool // align the cells to the right
	width int  // of the cells; a longer title widens the column
}

func newLayout(width, token, node int) layout {
	return layout{width, []watchColumn{
		{title: "TIME (UTC)", cell: func(r watchRow) string { return r.at.time().Format("15:04:05") }},
		{title: "EVENT", width: len("attached"), cell: func(r watchRow) string { return r.event }},
		{title: "NAME", width: 8, cell: func(r watchRow) string { return r.name.orDash() }},
		{title: "TOKEN", width: token, right: true, cell: func(r watchRow) string { return r.token.orDash() }},
		{title: "KEY", width: len("SHA256:") + 8, cell: func(r watchRow) string { return text(short(r.key)).orDash() }},
		{title: "NODE", width: node, cell: func(r watchRow) string { return r.node.orDash() }},
		{title: "WHY", cell: func(r watchRow) string { return r.why.orDash() }},
	}}
}

func (s layout) header() string {
	return s.line(func(col watchColumn) string { return col.title })
}

func (s layout) row(r watchRow) string {
	return s.line(func(col watchColumn) string { return col.cell(r) })
}

// line returns a row. Cells that do not fit are left out from the right.
func (s layout) line(cellOf func(watchColumn) string) string {
	var out strings.Builder
	at, column := 0, 0 // end of the text so far, and begin of the column
	for i, col := range s.columns {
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
		if i > 0 && s.width > 0 && start+size > s.width {
			break
		}
		out.WriteString(strings.Repeat(" ", start-at) + cell)
		at = start + size
		column += width + len(render.ColumnGap)
	}
	return out.String() + "\n"
}

// moderationDetails returns the place, the duration, the operator and the reason.
func moderationDetails(e *turn.Event) string {
	var parts []string
	if e.Place != "" {
		parts = append(parts, "in "+e.Place)
	}
	if e.For > 0 {
		parts = append(parts, "for "+left(e.For.Milliseconds()))
	}
	switch {
	case e.Why == turn.Over:
		parts = append(parts, record.Cause(e.Why))
	case e.Kind == turn.Forgotten && e.Why == 0:
		parts = append(parts, "by /forget")
	case e.ByNick != "":
		parts = append(parts, "by "+e.ByNick)
	case e.Kind == turn.Amended:
		parts = append(parts, "by "+e.Old)
	case e.By != "" || e.Place == "":
		parts = append(parts, "by "+by(text(e.By)))
	}
	if e.Text != "" && len(parts) > 0 {
		parts[len(parts)-1] += ":"
	}
	return strings.TrimSpace(strings.Join(parts, " ") + " " + e.Text)
}

// nickOf returns the name in an event, or else the last name of its user.
func (w *watcher) nickOf(e *turn.Event) string {
	name := e.Nick
	if name == "" && e.Identity != "" {
		w.node.View(func(s *fsm.State) {
			p, _ := s.People().Get(e.Identity)
			name = p.Nick
		})
	}
	return name
}

func (w *watcher) copyModeration(j *eventJSON, e *turn.Event) {
	j.Nick = text(w.nickOf(e))
	j.Owner = text(e.Identity)
	j.By = text(e.By)
	j.Room = text(e.Place)
	switch e.Kind {
	case turn.Banned, turn.Unbanned:
		if e.Identity == "" {
			j.Network = text(e.Key)
		}
	case turn.Allowed, turn.NotAllowed:
		j.Key, j.Value = text(e.Key), text(e.Text)
		return
	}
	j.Reason = text(e.Text)
	if e.For > 0 {
		j.For = new(e.For.Milliseconds())
	}
}
