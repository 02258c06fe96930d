package push

import (
	"fmt"
	"slices"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

const tapText = "is coming"

// tap is a message that is an emote or has the text of a tap. The users of the tests send neither kind.
type tap struct {
	archival.Row
	stamped time.Time // by the leader
	seen    time.Time // when a node was found to have applied it
}

func (t *tap) String() string {
	return fmt.Sprintf("%s * %s %s, in %q", stamp(t.stamped), t.Nick, t.Text, t.Place)
}

// follows reports whether m is a call, and t is a later message in its place by its recipient.
func (t *tap) follows(m *mention) bool {
	return m.isCall && t.Place == m.place && t.ID.After(m.id) && t.Nick == m.to.nick && t.From == m.to.identity()
}

// taps returns the taps in the archives of all nodes, oldest first.
func (ns *nodes) taps() (taps []*tap) {
	var rows []archival.Row
	for _, n := range ns.cluster.Nodes {
		archive, err := n.ArchiveFile.Copy()
		ns.must(err)
		rows = append(rows, archive.Batch.Rows...)
	}
	slices.SortFunc(rows, func(a, b archival.Row) int { return a.ID.Compare(b.ID) })
	rows = slices.CompactFunc(rows, func(a, b archival.Row) bool { return a.ID == b.ID })
	for _, row := range rows {
		if row.Emote || row.Text == tapText {
			taps = append(taps, &tap{Row: row, stamped: time.UnixMicro(int64(row.Wall)), seen: ns.firstApplied(row.ID.Index)})
		}
	}
	return taps
}

// firstApplied returns when a node was first found to have applied a log entry.
func (ns *nodes) firstApplied(index id.Index) time.Time {
	first := time.Now()
	for _, replicas := range ns.replicas {
		if i := slices.IndexFunc(*replicas, func(c change[replica]) bool { return c.value.applied >= index }); i >= 0 {
			first = earliest(first, (*replicas)[i].at)
		}
	}
	return first
}
