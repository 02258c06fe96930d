package admin

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"
	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// statusJSON is the answer to `status`.
type statusJSON struct {
	Leader string           `json:"leader"`
	Term   uint64           `json:"term"`
	Quorum bool             `json:"quorum"`
	Time   int64            `json:"cluster_time_ms"`
	Nodes  []nodeStatusJSON `json:"nodes"`
	Level  uint64           `json:"feature_level"`
	Next   uint64           `json:"possible_feature_level"` // the newest that all nodes know
	Behind []string         `json:"held_back_by"`           // nodes that do not know the newest level that another one knows
	Slow   *slowJSON        `json:"slow"`                   // what makes the cluster slow; null if nothing does

	Degraded bool `json:"degraded"` // there is no quorum, or a voter does not serve or is behind, or its archive is incomplete or fails, or its disk is low

	Refuses bool `json:"refuses_messages,omitempty"` // the node that was asked does, because of full disks

	Waits   string      `json:"waits_for_leader,omitempty"` // why the node that was asked knows no leader
	Awaits  string      `json:"admits_no_users,omitempty"`  // why the node that was asked does not
	Cluster string      `json:"cluster_id,omitempty"`
	Caller  *callerJSON `json:"other_cluster_calls,omitempty"`     // a node of another cluster has dialled this one lately
	Taken   []takenJSON `json:"other_cluster_addresses,omitempty"` // members' addresses at which another cluster answers

	ErasedBySize erasedBySizeJSON `json:"erased_by_size,omitzero"`
}

type callerJSON struct {
	From    string `json:"from"`
	Cluster text   `json:"cluster_id"` // null if it is not known
}

type takenJSON struct {
	Node    string `json:"node"`
	Peer    string `json:"peer"`
	Cluster string `json:"cluster_id"`
}

type slowJSON struct {
	Node string `json:"node"`
	What string `json:"what"` // disk or link
	Took int64  `json:"ms"`
}

type nodeStatusJSON struct {
	Name      string  `json:"name"`
	ID        id.Node `json:"id"`
	Leader    bool    `json:"leader"`
	Voter     bool    `json:"voter"`
	Leaving   bool    `json:"leaving,omitempty"`
	Reachable bool    `json:"reachable"`
	Applied   *uint64 `json:"applied_index"`
	Sessions  *int    `json:"sessions"`
	SSH       string  `json:"ssh"`
	Peer      string  `json:"peer"`
	Release   text    `json:"release"`             // null if it is not known
	Knows     uint64  `json:"known_feature_level"` // the newest that it knows; 0 if it has never run
	Ahead     int64   `json:"clock_ahead_ms"`      // compared with the other nodes; 0 if it is not known
	Lag       int64   `json:"lag_ms"`              // 0 if it is not known
	Stale     bool    `json:"stale_configuration,omitempty"`

	NotServing string `json:"not_serving,omitempty"` // why a node that answers accepts no lines

	Disk *diskJSON `json:"disk,omitempty"` // left out if it is not known

	ErasedSince   stamp `json:"erased_text_since"` // null if its files have no erased text, or it does not answer
	ErasedOverdue bool  `json:"erased_text_overdue,omitempty"`

	Archive *archiveJSON `json:"archive,omitempty"` // left out if the node does not answer, and below feature level 3
}

type archiveJSON struct {
	Messages  int64       `json:"messages"`
	Bytes     int64       `json:"file_bytes"`
	Unindexed int64       `json:"unindexed"`
	Queued    uint64      `json:"queue_percent"`
	Complete  bool        `json:"complete"` // it has neither gaps nor holes
	Gaps      []rangeJSON `json:"gaps"`     // may lack erasures, so they hide older messages
	Lost      []rangeJSON `json:"lost"`     // their loss was accepted
	Waits     text        `json:"waits"`    // why the gaps are not filled; null while they are
	Trouble   text        `json:"trouble"`  // why it cannot be written; null if it can

	Holes      []rangeJSON `json:"holes"`      // lack damaged messages, and hide nothing
	Unfillable []rangeJSON `json:"unfillable"` // the part of the gaps and holes that no member has
}

func archiveAsJSON(a cluster.ArchiveReport) *archiveJSON {
	return &archiveJSON{
		Messages: a.Messages, Bytes: a.FileBytes, Unindexed: a.Unindexed, Queued: a.Queued, Complete: a.Complete(), Waits: text(a.Waits), Trouble: text(a.Trouble),
		Gaps: rangesAsJSON(a.Gaps), Lost: rangesAsJSON(a.Lost), Holes: rangesAsJSON(a.Holes), Unfillable: rangesAsJSON(a.Unfillable),
	}
}

// rangeJSON is entries of the log.
type rangeJSON struct {
	After   id.Index `json:"after"`
	Through id.Index `json:"through"`
}

func rangesAsJSON(ranges archival.Ranges) []rangeJSON {
	all := []rangeJSON{}
	for _, r := range ranges {
		all = append(all, rangeJSON(r))
	}
	return all
}

// statusCommand works without a majority, because operators need it most then.
func (c *call) statusCommand() *cobra.Command {
	check, strict := false, false
	cmd := queryCommand("status", "show the leader, the quorum and the state of each node", func(cmd *cobra.Command, _ []string) error {
		if err := c.permitted(); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), patience)
		defer cancel()
		s := c.cluster.Status(ctx)
		if (check || strict) && !s.Quorum {
			return noMajority(s)
		}
		if c.stale {
			c.tellAge()
		}
		if err := c.showStatus(ctx, s); err != nil || !strict {
			return err
		}
		return degraded(s)
	})
	cmd.Flags().BoolVar(&check, "check", false, "without a majority, say only that and exit with 3; for monitoring")
	cmd.Flags().BoolVar(&strict, "strict", false, "as --check, and exit with 6 if a voter does not serve or is behind, its archive is incomplete or fails, or its disk is almost full")
	return cmd
}

func (c *call) showStatus(ctx context.Context, s cluster.Status) error {
	if c.json {
		return c.showJSON(statusAsJSON(s))
	}
	io.WriteString(c.Stdout, statusLine(s, c.Width, c.Color)+statusTable(s).Text(c.Width, c.Color)+electionLines(s)+slowLine(s)+clockLines(s)+erasedBySizeLine(s)+diskLines(s)+
		erasedLines(s)+c.gapLines(ctx, s.Nodes...)+archiveLines(s)+c.lossLine(ctx, archiveOfSelf(s))+clusterLines(s)+levelLine(s))
	if s.Awaits != "" {
		fmt.Fprintf(c.Stdout, "%s admits no users yet: %s\n", s.Self, s.Awaits)
	}
	if gone := majorityGone(s); len(gone) > 0 {
		fmt.Fprintf(c.Stderr, "Without %s there is no majority. If they are lost for good: moniker recover --help\n", strings.Join(gone, " and "))
	}
	return nil
}

// degraded returns the error of --strict, or nil if all voters are well.
func degraded(s cluster.Status) error {
	var troubles []string
	for _, n := range s.Degraded() {
		switch {
		case !n.Reachable:
			troubles = append(troubles, n.Name+" is unreachable")
		case n.IsBehind():
			troubles = append(troubles, n.Name+" is at least "+render.Ago(n.Lag)+" behind")
		case !n.Serves():
			troubles = append(troubles, n.Name+" accepts no lines ("+n.State()+")")
		case n.Disk.IsLow():
			troubles = append(troubles, "the disk of "+n.Name+" is "+diskState(n.Disk))
		case n.Archive.Trouble != "":
			troubles = append(troubles, n.Name+" cannot write its archive")
		default:
			troubles = append(troubles, "the archive of "+n.Name+" "+archivetext.Condition(*n.Archive))
		}
	}
	if len(troubles) == 0 {
		return nil
	}
	return &cli.Error{Exit: cli.Degraded, What: "the cluster is degraded: " + strings.Join(troubles, ", ") + ".", Do: adviceWhileDegraded(s)}
}

// adviceWhileDegraded returns what --strict tells the operator to do.
func adviceWhileDegraded(s cluster.Status) string {
	switch voters := s.Degraded(); {
	case s.RefusesMessages:
		return "New messages are refused. " + diskAdvice
	case slices.ContainsFunc(voters, func(n cluster.NodeStatus) bool { return n.Archive != nil && len(n.Archive.Unfillable) > 0 }):
		return "The chat continues. Keep the earlier backups.\n" + archivetext.WaysOut
	case slices.ContainsFunc(voters, func(n cluster.NodeStatus) bool { return !n.Serves() || !n.Disk.IsLow() }):
		return "The chat continues. Bring all voters back before you stop another node."
	}
	return diskAdvice
}

// noMajority returns the error of --check. It names the voters that do not answer.
func noMajority(s cluster.Status) error {
	up, all := s.Voters()
	lacks := "majority"
	if up > all/2 {
		lacks = "leader"
	}
	what := fmt.Sprintf("no %s: %s reaches %d of %d voters", lacks, s.Self, up, all)
	var silent []string
	for _, n := range s.Nodes {
		if n.Voter && !n.Reachable {
			silent = append(silent, n.Name)
		}
	}
	if len(silent) > 0 {
		what += ", and not " + strings.Join(silent, ", ")
	}
	if up > all/2 {
		what += ". It is in touch with no leader"
	}
	return &cli.Error{Exit: cli.NoLeader, What: what + ".", Do: "Users read what is there, and what they type waits. To see more: moniker admin status"}
}

// goneAfter is how long a majority must be silent before status shows how to continue without it.
const goneAfter = time.Minute

// majorityGone returns the voters that have not answered for so long that they may be lost, if
// the others are no majority.
func majorityGone(s cluster.Status) (gone []string) {
	for _, n := range s.Nodes {
		if n.Voter && !n.Reachable && n.Unheard >= goneAfter {
			gone = append(gone, n.Name)
		}
	}
	if _, all := s.Voters(); s.Quorum || all-len(gone) > all/2 {
		return nil
	}
	return gone
}

func statusAsJSON(s cluster.Status) statusJSON {
	possible, _, behind := s.Levels()
	out := statusJSON{
		Leader: s.Leader, Term: s.Term, Quorum: s.Quorum,
		Time: id.Duration(s.Time).Milliseconds(), Nodes: []nodeStatusJSON{},
		Level: s.Level, Next: possible, Behind: []string{}, Cluster: s.Cluster, Waits: s.Waits, Awaits: s.Awaits,
		Degraded: !s.Quorum || len(s.Degraded()) > 0, Refuses: s.RefusesMessages,
	}
	out.ErasedBySize = erasedBySize(s)
	if c := s.Others.Caller; c != nil {
		out.Caller = &callerJSON{c.Host, text(c.Cluster)}
	}
	for _, t := range s.Others.Taken {
		out.Taken = append(out.Taken, takenJSON{t.Node, t.Addr, t.Cluster})
	}
	if s.Slow != nil {
		out.Slow = &slowJSON{Node: s.Slow.Node, What: "disk", Took: s.Slow.Took.Milliseconds()}
		if s.Slow.Link {
			out.Slow.What = "link"
		}
	}
	for _, n := range behind {
		out.Behind = append(out.Behind, n.Name)
	}
	for _, n := range s.Nodes {
		j := nodeStatusJSON{
			Name: n.Name, ID: n.ID, Leader: n.Leader, Voter: n.Voter, Leaving: n.Leaving, Reachable: n.Reachable, SSH: n.SSH, Peer: n.Peer,
			Release: text(n.Release), Knows: n.Knows, Ahead: n.Ahead.Milliseconds(), Lag: n.Lag.Milliseconds(), Stale: n.Stale, NotServing: n.NotServing,
			Disk: diskAsJSON(n.Disk),
		}
		if !n.ErasedSince.IsZero() {
			j.ErasedSince, j.ErasedOverdue = stamp(n.ErasedSince.UnixMicro()), n.ErasedOverdue
		}
		if n.Reachable || n.Applied > 0 {
			j.Applied = new(uint64(n.Applied))
		}
		if n.Reachable {
			j.Sessions = new(n.Sessions)
		}
		if a := n.Archive; a != nil {
			j.Archive = archiveAsJSON(*a)
		}
		out.Nodes = append(out.Nodes, j)
	}
	return out
}

// statusLine returns the line above the table. Items that do not fit are left out from the
// right.
func statusLine(s cluster.Status, width int, color bool) string {
	_, all := s.Voters()
	leader, quorum := s.Leader, "yes"
	if leader == "" {
		leader = "none"
	}
	if !s.Quorum {
		quorum = "no"
		if color {
			quorum = render.Bold("no")
		}
	}
	items := []string{
		"leader " + leader,
		fmt.Sprintf("term %d", s.Term),
		fmt.Sprintf("quorum %s, %d of %d voters up", quorum, s.VotersServing(), all),
		"cluster time " + formatSpan(id.Duration(s.Time)),
	}
	const between = "   "
	for n := len(items); ; n-- {
		line := strings.Join(items[:n], between)
		if width <= 0 || n == 1 || (displaywidth.Options{ControlSequences: true}).String(line) <= width {
			return line + "\n"
		}
	}
}

func statusTable(s cluster.Status) render.Table {
	return newTable(s.Nodes, []column[cluster.NodeStatus]{
		{title: "NODE", cell: func(n cluster.NodeStatus) string { return n.Name }},
		{title: "VOTER", cell: func(n cluster.NodeStatus) string { return yesNo(n.Voter) }},
		{title: "STATE", cell: nodeState, bold: func(n cluster.NodeStatus) bool { return !n.Serves() || n.IsBehind() }},
		{title: "APPLIED", right: true, cell: func(n cluster.NodeStatus) string {
			if n.Reachable || n.Applied > 0 {
				return render.Thousands(int64(n.Applied))
			}
			return "-"
		}},
		{title: "SESSIONS", right: true, cell: func(n cluster.NodeStatus) string {
			if n.Reachable {
				return render.Thousands(int64(n.Sessions))
			}
			return "-"
		}},
		{title: "SSH", cell: func(n cluster.NodeStatus) string { return n.SSH }},
		{title: "RELEASE", cell: func(n cluster.NodeStatus) string { return text(n.Release).orDash() }},
	})
}

// electionLines returns why there is no leader, and which nodes do not stand for election.
func electionLines(s cluster.Status) (lines string) {
	if s.Waits != "" {
		lines = fmt.Sprintf("%s waits for a leader: %s.\n", s.Self, s.Waits)
	}
	for _, n := range s.Nodes {
		if n.Stale {
			lines += fmt.Sprintf("%s has lost a change of members, so it does not stand for election.\n  %s.\n", n.Name, cluster.StaleConfigurationAdvice)
		}
	}
	return lines
}

// slowLine returns a line about what makes the cluster slow, if it is.
func slowLine(s cluster.Status) string {
	if s.Slow == nil {
		return ""
	}
	return fmt.Sprintf("Lines take long to be accepted, because %s.\n", s.Slow)
}

// clockLines returns a line for each node whose clock is far from the others'.
func clockLines(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		if n.ClockIsWrong() {
			way := "ahead of"
			if n.Ahead < 0 {
				way = "behind"
			}
			lines += fmt.Sprintf("The clock of %s is %s %s the other nodes' clocks.\n", n.Name, render.Ago(n.Ahead.Abs()), way)
		}
	}
	return lines
}

// erasedLines returns a line for each node that is late with removing erased text.
func erasedLines(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		if n.ErasedOverdue {
			lines += fmt.Sprintf("%s has had erased text on its disk since %s, which is longer than erase.within.\n", n.Name, n.ErasedSince.UTC().Format("2 Jan 2006 15:04 UTC"))
		}
	}
	return lines
}

// manyUnindexed is the number of rows outside the index from which on searches are notably slower.
const manyUnindexed = 100_000

// archiveLines returns the size of the largest archive, and a line for each one that is not well.
func archiveLines(s cluster.Status) (lines string) {
	nodes := slices.DeleteFunc(slices.Clone(s.Nodes), func(n cluster.NodeStatus) bool { return n.Archive == nil })
	if len(nodes) == 0 {
		return ""
	}
	var messages, bytes int64
	for _, n := range nodes {
		messages, bytes = max(messages, n.Archive.Messages), max(bytes, n.Archive.FileBytes)
		switch a, of := n.Archive, "The archive of "+n.Name; {
		case a.Trouble != "":
			lines += fmt.Sprintf("%s cannot be written: %s.\n", of, safe.Line(a.Trouble))
		case a.Filling(): // gapLines has it
		case a.Queued >= 50:
			lines += fmt.Sprintf("%s does not keep up: its queue is %d%% full.\n", of, a.Queued)
		case a.Unindexed >= manyUnindexed:
			lines += fmt.Sprintf("%s has %s to index, so searches there are slower.\n", of, render.Plural(int(a.Unindexed), "message"))
		}
	}
	return lines + fmt.Sprintf("archive %s, %s\n", render.Plural(int(messages), "message"), archivetext.Size(bytes))
}

// clusterLines returns the warnings of other clusters, and the id of this one.
func clusterLines(s cluster.Status) (lines string) {
	for _, w := range s.Others.Warnings(s.Self) {
		lines += "Warning: " + w.What + ".\n  " + strings.ReplaceAll(w.Do, "\n", "\n  ") + "\n"
	}
	if s.Cluster != "" {
		lines += "cluster id " + s.Cluster + "\n"
	}
	return lines
}

// nodeState returns the state of a node, and how long it has lasted if that matters.
func nodeState(n cluster.NodeStatus) string {
	switch {
	case !n.Reachable && n.Unheard >= 0:
		return n.State() + ", " + render.Ago(n.Unheard)
	case n.IsBehind() && !n.Leaving:
		return n.State() + ", " + render.Ago(n.Lag)
	}
	return n.State()
}
