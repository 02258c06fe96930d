package monitor

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/cmd/moniker/cli/nicktext"
	"moniker/cmd/moniker/node/frontadapter"
	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
)

const (
	maxNicksShown = 200              // maximum number of nicknames on the status page
	rateWindow    = 10 * time.Second // window over which the message rate is averaged
)

// PageNode is the subset of a node's methods that the status page uses.
type PageNode interface {
	View(func(*fsm.State))
	Status(context.Context) cluster.Status
	Counts() cluster.Counts
}

// StatusPage returns the handler of a node's status page. now is a monotonic clock.
func StatusPage(n PageNode, now func() time.Duration) http.Handler {
	return pageHandler(statusPageViewFunc(n, now))
}

// statusPageViewFunc returns a function that collects the data for the status page.
func statusPageViewFunc(n PageNode, now func() time.Duration) func() pageView {
	var lines rateMeter
	return func() pageView {
		v := statusView(n.Status(context.Background())) // no timeout is needed, because Status returns within about a second
		v.Lines = lines.addSample(now(), n.Counts().Messages)
		n.View(func(s *fsm.State) {
			v.NamesHidden = s.Settings().Get(setting.PageNames) == 0
			v.LoginsSuspended = s.LoginsSuspended()
		})
		if !v.NamesHidden {
			v.Names, v.More = listActiveNicks(n)
		}
		return v
	}
}

func statusView(s cluster.Status) pageView {
	v := pageView{Self: s.Self, Leader: s.Leader, Quorum: s.Quorum, Up: s.VotersServing()}
	_, v.Voters = s.Voters()
	sessions := 0
	for _, n := range s.Nodes {
		row := pageNodeRow{Name: n.Name, State: n.State(), Up: n.Serves() && !n.IsBehind(), Voter: n.Voter, Sessions: "-", Applied: "-", Release: n.Release}
		if n.Reachable {
			sessions += n.Sessions
			row.Sessions, row.Applied = render.Thousands(int64(n.Sessions)), render.Thousands(int64(n.Applied))
		}
		row.Archive, row.ArchiveIsUnwell = formatArchiveStatus(n.Archive), n.ArchiveIsUnwell()
		if n.Voter {
			row.Push = frontadapter.PushReport(n.Push).State
		}
		v.Nodes = append(v.Nodes, row)
	}
	v.Sessions = render.Thousands(int64(sessions))
	return v
}

// formatArchiveStatus returns the text for the archive column of the status page. It omits the reason for a failure,
// which may contain a file path.
func formatArchiveStatus(a *cluster.ArchiveReport) string {
	switch {
	case a == nil:
		return ""
	case a.Trouble != "":
		return "failing"
	case !a.Complete():
		return strings.TrimPrefix(archivetext.DescribeProblem(*a), "is ")
	case len(a.Lost) > 0:
		return render.Thousands(a.Messages) + ", after a loss"
	}
	return render.Thousands(a.Messages)
}

// listActiveNicks returns up to maxNicksShown nicknames that are held or in their grace period. The second result
// reports whether the list was truncated.
func listActiveNicks(n PageNode) (names []pageNickRow, more bool) {
	for group := 0; group < lease.Groups && len(names) <= maxNicksShown; group++ { // collect more than the limit to detect truncation
		n.View(func(s *fsm.State) {
			for _, name := range s.Lease().NicksIn(group) {
				if name.State == lease.Held || name.State == lease.Grace {
					names = append(names, nickRow(s, name))
				}
			}
		})
	}
	slices.SortFunc(names, func(a, b pageNickRow) int { return cmp.Compare(a.Name, b.Name) })
	if len(names) > maxNicksShown {
		return names[:maxNicksShown], true
	}
	return names, false
}

func nickRow(s *fsm.State, n lease.Status) pageNickRow {
	left := fsmtime.ToDuration(n.Until.Sub(s.Time())).Round(time.Second)
	row := pageNickRow{Name: n.Display, State: "held", Left: nicktext.Expires(nicktext.WhyItStays(n), left.String())}
	if n.State == lease.Grace {
		row.State = "in grace"
	}
	var nodes []string
	for _, sid := range n.Live {
		if node := s.NodeName(sid.Incarnation); node != "" && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	row.Nodes = strings.Join(nodes, ", ")
	return row
}

// rateMeter measures how fast a counter grows. It can compute a rate only if it has at least two samples within
// rateWindow.
type rateMeter struct {
	at    []time.Duration
	count []int64
}

// addSample records the counter's value, and returns the formatted rate per second over rateWindow. It returns "..."
// if there are too few samples.
func (r *rateMeter) addSample(now time.Duration, count int64) string {
	r.at, r.count = append(r.at, now), append(r.count, count)
	for len(r.at) > 1 && now-r.at[0] > rateWindow {
		r.at, r.count = r.at[1:], r.count[1:]
	}
	if now == r.at[0] {
		return "..."
	}
	return strconv.FormatFloat(float64(count-r.count[0])/(now-r.at[0]).Seconds(), 'f', 1, 64)
}
