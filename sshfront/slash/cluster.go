package slash

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/render"
)

const (
	gridColumn       = 40               // minimum width of the left column, in cells
	downSlack        = 3 * renewalSlack // how overdue a renewal may be before its node stops counting as up
	maxExactSessions = 2_000            // above this many sessions, counting distinct users for /cluster is too slow
)

// nodeInfo is the status of a node according to the replicated state.
type nodeInfo struct {
	name        string
	voter       bool
	joining     bool // the node has never been up
	down        bool
	silentFor   id.Duration // time since the last renewal; zero if the renewal is on time or unknown
	users       int
	approximate bool // the user count is an upper bound, because sessions were counted instead
}

func (n nodeInfo) isUp() bool { return !n.joining && !n.down && n.silentFor == 0 }

func runSlashCluster(c Call) Outcome {
	var nodes []nodeInfo
	c.View(func(st *fsm.State) {
		users, exact := countUsersByNode(st)
		for _, m := range st.Members().Members() {
			if m.Role == member.Removed {
				continue
			}
			n := newNodeInfo(st, m)
			n.users, n.approximate = users[m.Incarnation], !exact
			if n.name == c.Node {
				n.silentFor = 0 // this node is evidently up, because it is running the command
			}
			nodes = append(nodes, n)
		}
	})
	slices.SortFunc(nodes, func(a, b nodeInfo) int { return cmp.Compare(a.name, b.name) })
	return answer(c.staleStateWarning() + formatGrid(c.Width, append(formatNodeStatusCells(nodes, c), formatQuorumStatus(nodes, c))))
}

func newNodeInfo(st *fsm.State, m member.Member) nodeInfo {
	n := nodeInfo{name: m.Name, voter: m.Role == member.Voter, joining: m.Incarnation == 0}
	inc, ok := st.Lease().Incarnation(m.Incarnation)
	n.down = !n.joining && (!ok || inc.Ended)
	if ok {
		n.silentFor = overdueRenewalAge(st, inc, downSlack)
	}
	return n
}

// countUsersByNode counts the connected users of each node incarnation. If there are too many sessions to count
// distinct users quickly, it counts sessions instead, and exact is false.
func countUsersByNode(st *fsm.State) (users map[id.Incarnation]int, exact bool) {
	users = map[id.Incarnation]int{}
	if _, sessions := st.Lease().Counts(); sessions > maxExactSessions {
		for _, inc := range st.Lease().Incarnations() {
			users[inc.ID] = st.Lease().Carried(inc.ID)
		}
		return users, false
	}
	type userOnNode struct {
		inc id.Incarnation
		who id.Identity
	}
	seen := map[userOnNode]bool{}
	for _, s := range st.Lease().Sessions() {
		if u := (userOnNode{s.ID.Incarnation, s.Identity}); !seen[u] && len(st.Lease().Connections([]id.Session{s.ID})) > 0 {
			seen[u] = true
			users[u.inc]++
		}
	}
	return users, true
}

// formatNodeStatusCells returns the table cells in which /cluster shows the name and status of each node.
func formatNodeStatusCells(nodes []nodeInfo, c Call) (cells []string) {
	widest := 0
	for _, n := range nodes {
		widest = max(widest, displaywidth.String(n.name))
	}
	for _, n := range nodes {
		pad := strings.Repeat(" ", widest-displaywidth.String(n.name))
		cells = append(cells, n.name+pad+render.ColumnGap+strings.Join(n.statusLabels(c), c.listSeparator()))
	}
	return cells
}

func (n nodeInfo) statusLabels(c Call) (facts []string) {
	add := func(cond bool, fact string) {
		if cond {
			facts = append(facts, fact)
		}
	}
	leads := n.name == c.Leader && !n.down
	add(n.joining, c.Lang.Text("not up yet"))
	add(n.down, c.Lang.Text("down"))
	add(leads, c.Lang.Text("leader"))
	add(n.isUp() && !leads, c.Lang.Text("up"))
	add(n.silentFor > 0, c.Lang.Text("last heard %s ago", texts.RoundedDuration(n.silentFor)))
	add(!n.voter, c.Lang.Text("non-voter"))
	add(n.name == c.Node, c.Lang.Text("you are here"))
	add(n.isUp(), n.formatUserCount(c))
	return facts
}

func (n nodeInfo) formatUserCount(c Call) string {
	text := c.Lang.Text("%s users", texts.FormatCount(n.users))
	if n.users == 1 {
		text = c.Lang.Text("1 user")
	}
	if n.approximate {
		return c.Lang.Text("at most %s", text)
	}
	return text
}

// formatQuorumStatus returns a text that states how many voters are up and how many a quorum needs.
func formatQuorumStatus(nodes []nodeInfo, c Call) string {
	up, all := 0, 0
	for _, n := range nodes {
		if n.voter {
			all++
			if n.isUp() {
				up++
			}
		}
	}
	text := c.Lang.Text("%d of %d voters up, %d needed", up, all, all/2+1)
	if c.Trouble != "" { // this node cannot know which voters are up
		text = c.Lang.Text("%d voters, %d needed", all, all/2+1)
	}
	if c.Leader == "" {
		return c.Lang.Text("no leader; %s", text)
	}
	return text
}

// formatGrid lays out cells in two columns if they all fit in width, and otherwise in one column.
func formatGrid(width int, cells []string) string {
	left := gridColumn
	for i := 0; i < len(cells); i += 2 {
		left = max(left, displaywidth.String(cells[i])+len(render.ColumnGap))
	}
	fit := width >= 2*gridColumn
	for i := 1; i < len(cells); i += 2 {
		fit = fit && left+displaywidth.String(cells[i]) <= width
	}
	if !fit {
		return strings.Join(cells, "\n")
	}
	var rows []string
	for pair := range slices.Chunk(cells, 2) {
		row := pair[0]
		if len(pair) == 2 {
			row += strings.Repeat(" ", left-displaywidth.String(row)) + pair[1]
		}
		rows = append(rows, row)
	}
	return strings.Join(rows, "\n")
}
