package chat

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/render"
)

const (
	gridColumn       = 40               // cells of the left one of two columns
	downSlack        = 3 * renewalSlack // by which a renewal is overdue before its node does not count as up
	maxExactSessions = 2_000            // sessions up to which /cluster counts people; counting more takes too long
)

// nodeInfo is a node as the state knows it.
type nodeInfo struct {
	name    string
	voter   bool
	joining bool // it has not been up yet
	down    bool
	silent  id.Duration // for how long it has not been heard; zero if it is heard, or that is not known
	people  int
	atMost  bool // people counts some users twice
}

func (n nodeInfo) up() bool { return !n.joining && !n.down && n.silent == 0 }

func cluster(c Call) Outcome {
	var nodes []nodeInfo
	c.View(func(st *fsm.State) {
		people, exact := peopleByNode(st)
		for _, m := range st.Members().Members() {
			if m.Role == member.Removed {
				continue
			}
			n := infoOf(st, m)
			n.people, n.atMost = people[m.Incarnation], !exact
			if n.name == c.Self {
				n.silent = 0 // it answers this command
			}
			nodes = append(nodes, n)
		}
	})
	slices.SortFunc(nodes, func(a, b nodeInfo) int { return cmp.Compare(a.name, b.name) })
	return answer(c.staleNote() + grid(c.Width, append(nodeCells(nodes, c), quorumCell(nodes, c))))
}

func infoOf(st *fsm.State, m member.Member) nodeInfo {
	n := nodeInfo{name: m.Name, voter: m.Role == member.Voter, joining: m.Incarnation == 0}
	inc, ok := st.Lease().Incarnation(m.Incarnation)
	n.down = !n.joining && (!ok || inc.Ended)
	if ok {
		n.silent = silence(st, inc, downSlack)
	}
	return n
}

// peopleByNode counts the users of each incarnation. If there are too many sessions to tell
// users apart, it counts sessions, and exact is false.
func peopleByNode(st *fsm.State) (people map[id.Incarnation]int, exact bool) {
	people = map[id.Incarnation]int{}
	if _, sessions := st.Lease().Counts(); sessions > maxExactSessions {
		for _, inc := range st.Lease().Incarnations() {
			people[inc.ID] = st.Lease().Carried(inc.ID)
		}
		return people, false
	}
	type userOnNode struct {
		inc id.Incarnation
		who id.Identity
	}
	seen := map[userOnNode]bool{}
	for _, s := range st.Lease().Sessions() {
		if u := (userOnNode{s.ID.Incarnation, s.Identity}); !seen[u] && len(st.Lease().Connections([]id.Session{s.ID})) > 0 {
			seen[u] = true
			people[u.inc]++
		}
	}
	return people, true
}

// nodeCells returns the name and the state of each node.
func nodeCells(nodes []nodeInfo, c Call) (cells []string) {
	widest := 0
	for _, n := range nodes {
		widest = max(widest, displaywidth.String(n.name))
	}
	for _, n := range nodes {
		pad := strings.Repeat(" ", widest-displaywidth.String(n.name))
		cells = append(cells, n.name+pad+render.ColumnGap+strings.Join(n.facts(c), c.comma()))
	}
	return cells
}

func (n nodeInfo) facts(c Call) (facts []string) {
	add := func(is bool, fact string) {
		if is {
			facts = append(facts, fact)
		}
	}
	leads := n.name == c.Leader && !n.down
	add(n.joining, c.Lang.Text("not up yet"))
	add(n.down, c.Lang.Text("down"))
	add(leads, c.Lang.Text("leader"))
	add(n.up() && !leads, c.Lang.Text("up"))
	add(n.silent > 0, c.Lang.Text("last heard %s ago", texts.Lasted(n.silent)))
	add(!n.voter, c.Lang.Text("non-voter"))
	add(n.name == c.Self, c.Lang.Text("you are here"))
	add(n.up(), n.peopleText(c))
	return facts
}

func (n nodeInfo) peopleText(c Call) string {
	text := c.Lang.Text("%s people", texts.Count(n.people))
	if n.people == 1 {
		text = c.Lang.Text("1 person")
	}
	if n.atMost {
		return c.Lang.Text("at most %s", text)
	}
	return text
}

// quorumCell says how many voters are up and how many the cluster needs.
func quorumCell(nodes []nodeInfo, c Call) string {
	up, all := 0, 0
	for _, n := range nodes {
		if n.voter {
			all++
			if n.up() {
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

// grid returns cells in two columns if all of them fit, else in one.
func grid(width int, cells []string) string {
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
