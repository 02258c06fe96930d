package monitor

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/cmd/moniker/page"
	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/render"
)

const (
	namesShown = 200              // on the status page
	rateOver   = 10 * time.Second // the time over which lines a second are counted
)

// PageNode is the node as the status page needs it.
type PageNode interface {
	View(func(*fsm.State))
	Status(context.Context) cluster.Status
	Counts() cluster.Counts
}

// StatusPage returns the function that gathers what the status page shows.
func StatusPage(n PageNode, now func() time.Duration) func() page.View {
	var lines rate
	return func() page.View {
		v := statusView(n.Status(context.Background())) // takes less than a second
		v.Lines = lines.next(now(), n.Counts().Messages)
		n.View(func(s *fsm.State) { v.NamesHidden = s.Settings().Get(setting.PageNames) == 0 })
		if !v.NamesHidden {
			v.Names, v.More = shownNames(n)
		}
		return v
	}
}

func statusView(s cluster.Status) page.View {
	v := page.View{Self: s.Self, Leader: s.Leader, Quorum: s.Quorum, Up: s.VotersServing()}
	_, v.Voters = s.Voters()
	sessions := 0
	for _, n := range s.Nodes {
		row := page.Node{Name: n.Name, State: n.State(), Up: n.Serves() && !n.IsBehind(), Voter: n.Voter, Sessions: "-", Applied: "-", Release: n.Release}
		if n.Reachable {
			sessions += n.Sessions
			row.Sessions, row.Applied = render.Thousands(int64(n.Sessions)), render.Thousands(int64(n.Applied))
		}
		row.Archive, row.ArchiveIsUnwell = archiveCell(n.Archive), n.ArchiveIsUnwell()
		v.Nodes = append(v.Nodes, row)
	}
	v.Sessions = render.Thousands(int64(sessions))
	return v
}

// archiveCell leaves out the reason for a failure, which may have a path.
func archiveCell(a *cluster.ArchiveReport) string {
	switch {
	case a == nil:
		return ""
	case a.Trouble != "":
		return "failing"
	case !a.Complete():
		return strings.TrimPrefix(archivetext.Condition(*a), "is ")
	case len(a.Lost) > 0:
		return render.Thousands(a.Messages) + ", after a loss"
	}
	return render.Thousands(a.Messages)
}

// shownNames returns names that are held or in grace. more says that there are others.
func shownNames(n PageNode) (names []page.Name, more bool) {
	for group := 0; group < lease.Groups && len(names) <= namesShown; group++ { // one more than is shown
		n.View(func(s *fsm.State) {
			for _, name := range s.Lease().NamesIn(group) {
				if name.State == lease.Held || name.State == lease.Grace {
					names = append(names, nameRow(s, name))
				}
			}
		})
	}
	slices.SortFunc(names, func(a, b page.Name) int { return cmp.Compare(a.Name, b.Name) })
	if len(names) > namesShown {
		return names[:namesShown], true
	}
	return names, false
}

func nameRow(s *fsm.State, n lease.Status) page.Name {
	row := page.Name{Name: n.Display, State: "held", Left: fsmtime.ToDuration(n.Until.Sub(s.Time())).Round(time.Second).String()}
	if n.State == lease.Grace {
		row.State = "in grace"
	}
	var on []string
	for _, sid := range n.Live {
		if node := s.NodeName(sid.Incarnation); node != "" && !slices.Contains(on, node) {
			on = append(on, node)
		}
	}
	slices.Sort(on)
	row.Nodes = strings.Join(on, ", ")
	return row
}

// rate measures how fast a counter grows. It needs two looks within rateOver.
type rate struct {
	at    []time.Duration
	count []int64
}

// next adds a look, and returns the growth a second over the last looks.
func (r *rate) next(now time.Duration, count int64) string {
	r.at, r.count = append(r.at, now), append(r.count, count)
	for len(r.at) > 1 && now-r.at[0] > rateOver {
		r.at, r.count = r.at[1:], r.count[1:]
	}
	if now == r.at[0] {
		return "..."
	}
	return strconv.FormatFloat(float64(count-r.count[0])/(now-r.at[0]).Seconds(), 'f', 1, 64)
}
