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
	"moniker/cmd/moniker/cli/accesstext"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
)

// statusJSON is the output of `status`.
type statusJSON struct {
	Leader          string           `json:"leader"`
	Term            uint64           `json:"term"`
	Quorum          bool             `json:"quorum"`
	Time            int64            `json:"cluster_time_ms"`
	Nodes           []nodeStatusJSON `json:"nodes"`
	Level           uint64           `json:"feature_level"`
	SupportedLevel  uint64           `json:"possible_feature_level"` // highest feature level that all nodes support
	UpgradeBlockers []string         `json:"held_back_by"`           // nodes that support a lower feature level than some other node
	Bottleneck      *bottleneckJSON  `json:"slow"`                   // the bottleneck if the cluster is slow; otherwise null

	// Degraded is true unless the nodes are healthy, and neither backups nor pushes fail.
	Degraded bool `json:"degraded"`
	// NodesHealthy is true if there is a quorum, logins are not suspended, the data is converted, and every voter
	// serves, is not behind, and has disk space and a complete archive that it can write.
	NodesHealthy bool `json:"nodes_healthy"`
	// SafeToStop is true if the nodes are healthy, and the chat would continue without any one of the other nodes.
	SafeToStop bool `json:"safe_to_stop"`

	RejectsMessages bool `json:"refuses_messages,omitempty"` // the queried node rejects new messages because disks are full
	LoginsSuspended bool `json:"logins_suspended,omitempty"` // the cluster admits nobody after a restore or recovery

	NoLeaderReason     string               `json:"waits_for_leader,omitempty"` // why the queried node has no leader
	NotAdmittingReason string               `json:"admits_no_users,omitempty"`  // why the queried node does not admit users yet
	Cluster            string               `json:"cluster_id,omitempty"`
	ForeignCaller      *foreignCallerJSON   `json:"other_cluster_calls,omitempty"`     // a node of another cluster that recently dialled this node
	ForeignAddresses   []foreignAddressJSON `json:"other_cluster_addresses,omitempty"` // members' addresses at which another cluster answers

	ErasedBySize erasedBySizeJSON `json:"erased_by_size,omitzero"`
}

type foreignCallerJSON struct {
	From    string     `json:"from"`
	Cluster nullString `json:"cluster_id"` // ID of the caller's cluster; null if unknown
}

type foreignAddressJSON struct {
	Node    string `json:"node"`
	Peer    string `json:"peer"`
	Cluster string `json:"cluster_id"`
}

type bottleneckJSON struct {
	Node     string `json:"node"`
	Resource string `json:"what"` // the slow resource, either "disk" or "link"
	Took     int64  `json:"ms"`
}

type nodeStatusJSON struct {
	Name             string     `json:"name"`
	ID               id.Node    `json:"id"`
	Leader           bool       `json:"leader"`
	Voter            bool       `json:"voter"`
	Leaving          bool       `json:"leaving,omitempty"`
	Reachable        bool       `json:"reachable"`
	Applied          *uint64    `json:"applied_index"`
	Sessions         *int       `json:"sessions"`
	SSH              string     `json:"ssh"`
	Peer             string     `json:"peer"`
	Release          nullString `json:"release"`             // the node's release version; null if unknown
	SupportedLevel   uint64     `json:"known_feature_level"` // highest feature level that the node supports; 0 if it has never run
	ClockAheadMillis int64      `json:"clock_ahead_ms"`      // clock offset from the other nodes; 0 if unknown
	Lag              int64      `json:"lag_ms"`              // replication lag in milliseconds; 0 if unknown
	Stale            bool       `json:"stale_configuration,omitempty"`

	NotServing string `json:"not_serving,omitempty"` // why a reachable node does not accept messages

	Disk      *diskJSON `json:"disk,omitempty"`            // the node's disk usage; omitted if unknown
	DiskStall int64     `json:"disk_stalled_ms,omitempty"` // how long the node's disk has been stalled

	ErasedSince   timestamp `json:"erased_text_since"` // time since which erased text may remain on disk; null if there is none or the node is unreachable
	ErasedOverdue bool      `json:"erased_text_overdue,omitempty"`

	Archive *archiveJSON `json:"archive,omitempty"` // omitted if the node is unreachable or has no archive yet

	BackupFailure backupFailureJSON `json:"backup_failure,omitzero"` // omitted unless the node's scheduled backups fail
	PushFailure   pushFailureJSON   `json:"push_failure,omitzero"`   // omitted unless the node is a voter whose pushes fail or are limited
	TapFailure    tapFailureJSON    `json:"tap_failure,omitzero"`    // omitted unless the node is a voter that cannot receive taps
}

type archiveJSON struct {
	Messages           int64       `json:"messages"`
	Bytes              int64       `json:"file_bytes"`
	Unindexed          int64       `json:"unindexed"`
	Queued             uint64      `json:"queue_percent"`
	Complete           bool        `json:"complete"` // the archive has neither gaps nor holes
	Gaps               []rangeJSON `json:"gaps"`     // missing ranges of log entries; messages older than a gap are hidden, because a missing entry may have erased them
	Lost               []rangeJSON `json:"lost"`     // ranges whose loss an operator accepted
	BackfillWaitReason nullString  `json:"waits"`    // why backfilling is blocked; null if it is not
	WriteError         nullString  `json:"trouble"`  // the error that prevents writing the archive; null if none

	Holes      []rangeJSON `json:"holes"`      // ranges with damaged messages; unlike gaps, they do not hide older messages
	Unfillable []rangeJSON `json:"unfillable"` // the ranges within Gaps and Holes that no cluster member can supply
}

func archiveToJSON(a cluster.ArchiveReport) *archiveJSON {
	return &archiveJSON{
		Messages: a.Messages, Bytes: a.FileBytes, Unindexed: a.Unindexed, Queued: a.Queued, Complete: a.Complete(),
		BackfillWaitReason: nullString(a.Waits), WriteError: nullString(a.Trouble),
		Gaps: rangesToJSON(a.Gaps), Lost: rangesToJSON(a.Lost), Holes: rangesToJSON(a.Holes), Unfillable: rangesToJSON(a.Unfillable),
	}
}

// rangeJSON is a range of Raft log indexes.
type rangeJSON struct {
	After   id.Index `json:"after"`
	Through id.Index `json:"through"`
}

func rangesToJSON(ranges archival.Ranges) []rangeJSON {
	all := []rangeJSON{}
	for _, r := range ranges {
		all = append(all, rangeJSON(r))
	}
	return all
}

// statusCommand returns the `status` command. The command works without a quorum, because operators need it most
// during an outage.
func (c *call) statusCommand() *cobra.Command {
	check, strict := false, false
	cmd := queryCommand("status", "show the leader, the quorum and the state of each node", func(cmd *cobra.Command, _ []string) error {
		if err := c.authorize(); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), callTimeout)
		defer cancel()
		s := c.cluster.Status(ctx)
		if (check || strict) && !s.Quorum {
			return noQuorumError(s)
		}
		if c.stale {
			c.printStateAge()
		}
		suspended := c.hasCaughtUp() && c.loginsSuspended() // the entry that resumed logins may follow the node's snapshot
		if err := c.showStatus(ctx, s, suspended); err != nil || !strict {
			return err
		}
		return c.strictError(s, suspended)
	})
	cmd.Flags().BoolVar(&check, "check", false, "for monitoring: if there is no majority, report only that and exit with 3")
	cmd.Flags().BoolVar(&strict, "strict", false,
		"like --check, but also exit with 6 if logins are suspended, backups or pushes fail, or if a voter does not serve or is behind, its archive is incomplete or fails, or its disk is almost full")
	return cmd
}

func (c *call) showStatus(ctx context.Context, s cluster.Status, suspended bool) error {
	whyNot := whyNotToStop(s, suspended, fsm.Query(c.node.View, memberRoles))
	if c.json {
		return c.showJSON(statusToJSON(s, suspended, whyNot))
	}
	io.WriteString(c.Stdout, statusLine(s, c.Width, c.Color)+statusTable(s).Text(c.Width, c.Color)+formatDiskStalls(s)+
		formatElectionStatus(s)+formatBottleneck(s)+formatClockSkewWarnings(s)+erasedBySizeLine(s)+formatLowDiskWarnings(s)+
		formatBackupFailures(s)+formatPushFailures(s)+formatPusher(s)+formatTapFailures(s)+formatOverdueErasures(s)+
		c.formatArchiveGaps(ctx, s.Nodes...)+formatArchiveStatus(s)+c.formatAcceptedDataLoss(ctx,
		localArchiveFromStatus(s))+formatClusterWarningsAndID(s)+featureLevelLine(s, c.hasCaughtUp())+admissionLine(s))
	if suspended {
		fmt.Fprintln(c.Stdout, suspensionNotice)
	}
	io.WriteString(c.Stdout, safeToStopLine(s, whyNot))
	if gone := lostVotersBlockingQuorum(s); len(gone) > 0 {
		fmt.Fprintf(c.Stderr, "Without %s there is no majority. If they are lost permanently: moniker recover --help\n", strings.Join(gone, " and "))
	}
	return nil
}

// condition is the worst problem of a cluster. `status --strict` and the JSON of `status` both report it.
type condition int

// The conditions are listed from the worst to the best.
const (
	noQuorum condition = iota
	dataUnconverted
	loginsSuspended
	votersDegraded
	onlyServicesFail // the nodes are healthy, but backups or pushes fail
	allWell
)

func conditionOf(s cluster.Status, suspended bool) condition {
	switch {
	case !s.Quorum:
		return noQuorum
	case s.Level < fsm.Oldest:
		return dataUnconverted
	case suspended:
		return loginsSuspended
	case len(s.Degraded()) > 0:
		return votersDegraded
	case describeFailingServices(s) != "":
		return onlyServicesFail
	}
	return allWell
}

// strictError returns the error that `status --strict` reports, or nil if the cluster has no problem.
func (c *call) strictError(s cluster.Status, suspended bool) error {
	switch conditionOf(s, suspended) {
	case noQuorum:
		return noQuorumError(s)
	case dataUnconverted:
		return c.unconvertedError(s)
	case loginsSuspended:
		return degradedError(accesstext.Suspension, strings.Join(accesstext.Resume(adminCommand), "\n"))
	case votersDegraded:
		return degradedError(describeDegradedVoters(s), degradedVotersHint(s))
	case onlyServicesFail:
		return degradedError("only "+describeFailingServices(s), "All voters are healthy, so this need not delay a restart or an upgrade.")
	}
	return nil
}

func degradedError(problem, hint string) error {
	return &cli.Error{Exit: cli.Degraded, What: "the cluster is degraded: " + problem + ".", Do: hint}
}

// unconvertedError returns the error that `status --strict` reports while this node's state is below fsm.Oldest.
func (c *call) unconvertedError(s cluster.Status) error {
	problem := oldDataProblem
	if !c.hasCaughtUp() {
		problem = s.Self + " has not caught up since its start"
	}
	return degradedError(problem, strings.TrimSpace(admissionLine(s)))
}

// describeDegradedVoters returns the problem of each degraded voter, followed by the services that fail.
func describeDegradedVoters(s cluster.Status) string {
	var problems []string
	for _, n := range s.Degraded() {
		problems = append(problems, describeDegradedVoter(n))
	}
	if failing := describeFailingServices(s); failing != "" {
		problems = append(problems, failing)
	}
	return strings.Join(problems, ", ")
}

// describeDegradedVoter returns the worst problem of a degraded voter.
func describeDegradedVoter(n cluster.NodeStatus) string {
	switch {
	case !n.Reachable:
		return n.Name + " is unreachable"
	case n.DiskStall > 0:
		return "the disk of " + n.Name + " is stalled"
	case n.IsBehind():
		return n.Name + " is at least " + render.Ago(n.Lag) + " behind"
	case !n.Serves():
		return n.Name + " accepts no messages (" + n.State() + ")"
	case n.Disk.IsLow():
		return "the disk of " + n.Name + " is " + describeLowDisk(n.Disk)
	case n.Archive.Trouble != "":
		return n.Name + " cannot write its archive"
	}
	return "the archive of " + n.Name + " " + archivetext.DescribeProblem(*n.Archive)
}

// describeFailingServices returns the failures that degrade the cluster but leave its nodes healthy, or "".
func describeFailingServices(s cluster.Status) string {
	var failing []string
	for _, f := range []struct {
		what  string
		nodes []string
	}{
		{"backups fail", nodesWithFailingBackups(s)},
		{"pushes fail", votersWithPushState(s, pushstate.Failing)},
		{"pushes are limited", votersWithPushState(s, pushstate.Limited)},
	} {
		if len(f.nodes) > 0 {
			failing = append(failing, f.what+" on "+strings.Join(f.nodes, ", "))
		}
	}
	return strings.Join(failing, ", and ")
}

// degradedVotersHint returns the advice that `status --strict` prints if voters are degraded.
func degradedVotersHint(s cluster.Status) string {
	switch voters := s.Degraded(); {
	case s.RefusesMessages:
		return "New messages are refused. " + diskAdvice
	case slices.ContainsFunc(voters, func(n cluster.NodeStatus) bool { return n.Archive != nil && len(n.Archive.Unfillable) > 0 }):
		return "The chat continues. Keep the earlier backups.\n" + archivetext.MissingMessagesHint
	case slices.ContainsFunc(voters, func(n cluster.NodeStatus) bool { return !n.Serves() || !n.Disk.IsLow() }):
		return "The chat continues. Bring all voters back before you stop another node."
	}
	return diskAdvice
}

// noQuorumError returns the error that `status --check` reports without a quorum. It names the unreachable voters.
func noQuorumError(s cluster.Status) error {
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
		what += ". It has no contact with a leader"
	}
	return &cli.Error{Exit: cli.NoLeader, What: what + ".", Do: formatDiskStalls(s) + "Users can still read, and their new messages are queued. To see more: moniker admin status"}
}

// recoveryHintDelay is how long a quorum must be unreachable before `status` suggests disaster recovery.
const recoveryHintDelay = time.Minute

// lostVotersBlockingQuorum returns the voters that have been unreachable for at least recoveryHintDelay. It returns
// nil if the remaining voters can form a quorum.
func lostVotersBlockingQuorum(s cluster.Status) (gone []string) {
	for _, n := range s.Nodes {
		if n.Voter && !n.Reachable && n.Unheard >= recoveryHintDelay {
			gone = append(gone, n.Name)
		}
	}
	if _, all := s.Voters(); s.Quorum || all-len(gone) > all/2 {
		return nil
	}
	return gone
}

// statusToJSON returns the JSON of `status`. whyNot is the result of whyNotToStop.
func statusToJSON(s cluster.Status, suspended bool, whyNot string) statusJSON {
	possible, _, behind := s.Levels()
	worst := conditionOf(s, suspended)
	out := statusJSON{
		Leader: s.Leader, Term: s.Term, Quorum: s.Quorum,
		Time: id.Duration(s.Time).Milliseconds(), Nodes: []nodeStatusJSON{},
		Level: s.Level, SupportedLevel: possible, UpgradeBlockers: []string{}, Cluster: s.Cluster, NoLeaderReason: s.Waits, NotAdmittingReason: s.Awaits,
		Degraded: worst != allWell, NodesHealthy: worst >= onlyServicesFail, SafeToStop: whyNot == "",
		RejectsMessages: s.RefusesMessages, LoginsSuspended: suspended,
	}
	out.ErasedBySize = maxErasedBySize(s)
	if c := s.Others.Caller; c != nil {
		out.ForeignCaller = &foreignCallerJSON{c.Host, nullString(c.Cluster)}
	}
	for _, t := range s.Others.Taken {
		out.ForeignAddresses = append(out.ForeignAddresses, foreignAddressJSON{t.Node, t.Addr, t.Cluster})
	}
	if s.Slow != nil {
		out.Bottleneck = &bottleneckJSON{Node: s.Slow.Node, Resource: "disk", Took: s.Slow.Took.Milliseconds()}
		if s.Slow.Link {
			out.Bottleneck.Resource = "link"
		}
	}
	for _, n := range behind {
		out.UpgradeBlockers = append(out.UpgradeBlockers, n.Name)
	}
	for _, n := range s.Nodes {
		j := nodeStatusJSON{
			Name: n.Name, ID: n.ID, Leader: n.Leader, Voter: n.Voter, Leaving: n.Leaving, Reachable: n.Reachable, SSH: n.SSH, Peer: n.Peer,
			Release: nullString(n.Release), SupportedLevel: n.Knows, ClockAheadMillis: n.Ahead.Milliseconds(),
			Lag: n.Lag.Milliseconds(), Stale: n.Stale, NotServing: n.NotServing,
			Disk: diskToJSON(n.Disk), DiskStall: n.DiskStall.Milliseconds(),
			BackupFailure: backupFailureJSON{n.BackupFailure.Cause, n.BackupFailure.RetryIn.Milliseconds()},
			PushFailure:   pushFailureToJSON(pushFailure(n)),
			TapFailure:    tapFailure(s, n),
		}
		if !n.ErasedSince.IsZero() {
			j.ErasedSince, j.ErasedOverdue = timestamp(fsmtime.FromTime(n.ErasedSince)), n.ErasedOverdue
		}
		if n.Reachable || n.Applied > 0 {
			j.Applied = new(uint64(n.Applied))
		}
		if n.Reachable {
			j.Sessions = new(n.Sessions)
		}
		if a := n.Archive; a != nil {
			j.Archive = archiveToJSON(*a)
		}
		out.Nodes = append(out.Nodes, j)
	}
	return out
}

// statusLine returns the summary line above the node table. It drops the rightmost items if they do not fit the
// width.
func statusLine(s cluster.Status, width int, color bool) string {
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
		"quorum " + quorum + ", " + formatVoterCount(s),
		"cluster time " + formatDuration(id.Duration(s.Time)),
	}
	const between = "   "
	for n := len(items); ; n-- {
		line := strings.Join(items[:n], between)
		if width <= 0 || n == 1 || (displaywidth.Options{ControlSequences: true}).String(line) <= width {
			return line + "\n"
		}
	}
}

// formatVoterCount returns the number of reachable voters as text. The quorum and all errors count the same voters. The
// text says "up" only if all of them serve users, because scripts and operators wait for "3 of 3 voters up".
func formatVoterCount(s cluster.Status) string {
	reachable, all := s.Voters()
	if serving := s.VotersServing(); serving < reachable {
		return fmt.Sprintf("%d of %d voters reachable, %d serving", reachable, all, serving)
	}
	return fmt.Sprintf("%d of %d voters up", reachable, all)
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
		{title: "RELEASE", cell: func(n cluster.NodeStatus) string { return nullString(n.Release).orDash() }},
	})
}

// formatElectionStatus returns the status lines that explain why there is no leader and which nodes do not stand for
// election.
func formatElectionStatus(s cluster.Status) (lines string) {
	if s.Waits != "" {
		lines = fmt.Sprintf("%s waits for a leader: %s.\n", s.Self, s.Waits)
	}
	for _, n := range s.Nodes {
		if n.Stale {
			lines += fmt.Sprintf("%s has lost a membership change, so it does not stand for election.\n  %s.\n", n.Name, cluster.StaleConfigurationAdvice)
		}
	}
	return lines
}

// formatBottleneck returns a status line that explains why the cluster is slow, or "" if it is not.
func formatBottleneck(s cluster.Status) string {
	if s.Slow == nil {
		return ""
	}
	return fmt.Sprintf("Messages take long to be accepted, because %s.\n", s.Slow)
}

// formatClockSkewWarnings returns a line for each node whose clock is far from the others'.
func formatClockSkewWarnings(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		if n.ClockIsWrong() {
			direction := "ahead of"
			if n.Ahead < 0 {
				direction = "behind"
			}
			lines += fmt.Sprintf("The clock of %s is %s %s the other nodes' clocks.\n", n.Name, render.Ago(n.Ahead.Abs()), direction)
		}
	}
	return lines
}

// formatOverdueErasures returns a line for each node that has missed the deadline for removing erased text from its
// disk.
func formatOverdueErasures(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		if n.ErasedOverdue {
			lines += fmt.Sprintf("%s has had erased text on its disk since %s, which is longer than erase.within.\n",
				n.Name, n.ErasedSince.UTC().Format("2 Jan 2006 15:04 UTC"))
		}
	}
	return lines
}

// unindexedWarningThreshold is the number of unindexed rows at which searches become noticeably slower.
const unindexedWarningThreshold = 100_000

// formatArchiveStatus returns a line for each unhealthy archive, followed by a line with the size of the largest
// archive.
func formatArchiveStatus(s cluster.Status) (lines string) {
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
		case a.Backfilling(): // print nothing here, because formatArchiveGaps describes an archive that is backfilling
		case a.Queued >= 50:
			lines += fmt.Sprintf("%s does not keep up: its queue is %d%% full.\n", of, a.Queued)
		case a.Unindexed >= unindexedWarningThreshold:
			lines += fmt.Sprintf("%s has %s to index, so searches there are slower.\n", of, render.Plural(int(a.Unindexed), "message"))
		}
	}
	return lines + fmt.Sprintf("archive %s, %s\n", render.Plural(int(messages), "message"), archivetext.FormatSize(bytes))
}

// formatClusterWarningsAndID returns warnings about contact with other clusters, followed by this cluster's ID.
func formatClusterWarningsAndID(s cluster.Status) (lines string) {
	for _, w := range s.Others.Warnings(s.Self) {
		lines += "Warning: " + w.What + ".\n  " + strings.ReplaceAll(w.Do, "\n", "\n  ") + "\n"
	}
	if s.Cluster != "" {
		lines += "cluster id " + s.Cluster + "\n"
	}
	return lines
}

// nodeState formats a node's state. For an unreachable or lagging node, it appends the downtime or the lag.
func nodeState(n cluster.NodeStatus) string {
	switch {
	case !n.Reachable && n.Unheard >= 0:
		return n.State() + ", " + render.Ago(n.Unheard)
	case n.IsBehind() && !n.Leaving:
		return n.State() + ", " + render.Ago(n.Lag)
	}
	return n.State()
}
