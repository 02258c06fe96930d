package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront/text/render"
)

// memberJSON describes a cluster node in JSON output.
type memberJSON struct {
	Name          string     `json:"name"`
	ID            id.Node    `json:"id"`
	Role          string     `json:"role"`
	Version       uint64     `json:"version"` // highest feature level that the node supports
	SSH           nullString `json:"ssh"`
	Peer          string     `json:"peer"`
	Since         timestamp  `json:"since"`
	Release       nullString `json:"release"`    // the node's release version; null if unknown
	BlocksUpgrade bool       `json:"holds_back"` // this node supports a lower feature level than some other node
}

func (c *call) nodeCommand() *cobra.Command {
	var acceptLoss bool
	remove := c.withYesFlag(cli.Command("remove NAME", "remove a node permanently", func(cmd *cobra.Command, args []string) error {
		return c.runNodeRemove(cmd.Context(), args[0], acceptLoss)
	}))
	remove.Flags().BoolVar(&acceptLoss, "accept-loss", false, "remove it even if it may have messages that no other node has")
	remove.Long = "Remove a node from the cluster. This cannot be undone, so the command asks at a\n" +
		"terminal. If the node runs, its users lose their connections, and it ends with\n" +
		"exit status 5. Its data directory is of no use afterwards. The machine can\n" +
		"rejoin with an empty data directory, after `token secret permit NAME` or with a\n" +
		"new join token.\n\n" +
		"The command returns when the cluster can decide without the node. It refuses to\n" +
		"remove the leader, to leave too few voters up for a majority, or to lose\n" +
		"messages that only this node has. After exit status 4 the node's vote still\n" +
		"counts: keep it running, and repeat the command.\n\n" +
		"To take only its vote, use `node demote`. For maintenance, just stop the node."
	return cli.Group("node", "list and remove nodes, and change their roles",
		queryCommand("list", "list all nodes", c.runNodeList),
		cli.Command("promote NAME", "make a node a voter", c.runNodePromote),
		cli.Command("demote NAME", "make a node a non-voter", c.runNodeDemote),
		cli.Command("lead NAME", "make a node the leader", c.runNodeLead),
		remove)
}

func (c *call) runNodeList(cmd *cobra.Command, _ []string) error {
	nodes := []memberJSON{}
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		for _, m := range s.Members().Members() {
			if m.Role == member.Removed {
				continue
			}
			nodes = append(nodes, memberJSON{
				Name: m.Name, ID: m.ID, Role: roleName(m.Role), Version: m.Version, SSH: nullString(m.SSH), Peer: m.Peer, Since: timestamp(m.Wall),
			})
		}
	})
	if err != nil {
		return err
	}
	slices.SortFunc(nodes, func(a, b memberJSON) int { return cmp.Compare(a.Name, b.Name) })
	s := c.cluster.Status(cmd.Context())
	_, newest, _ := s.Levels()
	for i := range nodes {
		for _, n := range s.Nodes {
			if n.ID == nodes[i].ID {
				nodes[i].Release, nodes[i].BlocksUpgrade = nullString(n.Release), n.Knows < newest
			}
		}
	}
	if c.json {
		return c.showJSON(nodes)
	}
	t := newTable(nodes, []column[memberJSON]{
		{title: "NODE", cell: func(n memberJSON) string { return n.Name }},
		{title: "ROLE", cell: func(n memberJSON) string { return n.Role }},
		{title: "SSH", cell: func(n memberJSON) string { return n.SSH.orDash() }},
		{title: "PEER", cell: func(n memberJSON) string { return n.Peer }},
		{title: "LEVEL", right: true, cell: func(n memberJSON) string { return strconv.FormatUint(n.Version, 10) }},
		{title: "KEY", cell: func(n memberJSON) string { return shortKey(n.ID) }},
		{title: "RELEASE", cell: func(n memberJSON) string { return n.Release.orDash() }},
	})
	io.WriteString(c.Stdout, t.Text(c.Width, c.Color)+featureLevelLine(s, c.hasCaughtUp())+admissionLine(s))
	return nil
}

func (c *call) runNodePromote(cmd *cobra.Command, args []string) error {
	node, err := c.beginNodeChange(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	return c.propose(cmd.Context(), fsm.SetRole{Node: node, Role: member.Voter}, args[0])
}

// runNodeRemove removes a node from the cluster. It waits until Raft no longer counts the node's vote, because the
// operator may switch the node off as soon as the command returns. If the node was already removed but its vote still
// counts, the command skips the removal and just waits.
func (c *call) runNodeRemove(ctx context.Context, name string, acceptLoss bool) error {
	s := c.cluster.Status(ctx)
	if err := c.checkNotLeader(s, name); err != nil {
		return err
	}
	node, err := c.beginNodeChange(ctx, name)
	if err != nil {
		for _, n := range s.Nodes {
			if n.Leaving && (n.Name == name || string(n.ID) == name) {
				return c.awaitRemoval(ctx, n.ID, name)
			}
		}
		return err
	}
	if err := c.checkCanRemoveNode(s, node, name, acceptLoss); err != nil {
		return err
	}
	if c.wouldHoldLastArchive(s, node) && !acceptLoss { // this node's archive will be the last copy, so undetected damage in it would lose messages
		if _, err := c.config.Repairer.Check(ctx); err != nil {
			return cli.Failf(archiveStatusHint, "%s is not removed, because the archive of %s could not be checked: %s.", name, s.Self, err)
		}
		if err := c.checkCanRemoveNode(c.cluster.Status(ctx), node, name, acceptLoss); err != nil {
			return err
		}
	}
	err = c.confirmIfTerminal(ctx, nodeRemovalWarning(s, node, name), "Remove "+name+" permanently?", func() error {
		if now, err := c.beginNodeChange(ctx, name); err == nil && now != node {
			return cli.Failf("Nothing was changed. To remove the new node, repeat the command.", "%s was replaced in the meantime.", name)
		}
		return c.checkCanRemoveNode(c.cluster.Status(ctx), node, name, acceptLoss)
	})
	if err != nil {
		return err
	}
	if err := c.propose(ctx, fsm.RemoveMember{Node: node}, name); err != nil {
		return err
	}
	if err := c.awaitRemoval(ctx, node, name); err != nil {
		return err
	}
	if only := s.OnlyOn(node); len(only) > 0 { // some messages exist only on the node to be removed, which checkCanRemoveNode allows only with --accept-loss
		c.acceptLossAfterRemoval(ctx, only)
	}
	return nil
}

// wouldHoldLastArchive reports whether removing the given node would leave the local node with the only reachable
// archive.
func (c *call) wouldHoldLastArchive(s cluster.Status, removed id.Node) bool {
	others := slices.DeleteFunc(slices.Clone(s.Nodes), func(n cluster.NodeStatus) bool { return n.Archive == nil || n.Name == s.Self })
	return c.config.Repairer != nil && localArchiveFromStatus(s).Kept && len(others) == 1 && others[0].ID == removed
}

// checkCanRemoveNode returns an error if the node is the leader, is needed for a quorum, or is the only one with the
// CA key. Unless --accept-loss is set, it also fails if the node may have the only copy of some messages.
func (c *call) checkCanRemoveNode(s cluster.Status, node id.Node, name string, acceptLoss bool) error {
	err := cmp.Or(c.checkNotLeader(s, string(node)), checkQuorumRemains(s, node, "removing "+name), checkCAKeyRemains(s, node))
	if err != nil || acceptLoss || len(s.OnlyOn(node)) == 0 {
		return err
	}
	return cli.Failf("Keep it running, or start it, until the other nodes have copied them: moniker admin status\n"+
		"If its data directory is lost, first try a backup: moniker admin archive fill --from FILE\n"+
		"To give the rest up: moniker admin node remove --accept-loss "+name, "%s may have messages that no other running node has.", name)
}

// nodeRemovalWarning describes the consequences of removing a node.
func nodeRemovalWarning(s cluster.Status, node id.Node, name string) *cli.Error {
	state := name + " is unreachable."
	for _, n := range s.Nodes {
		if n.ID == node && n.Reachable {
			state = fmt.Sprintf("%s is up and has %s.", name, render.Plural(int(n.Sessions), "session"))
		}
	}
	if len(s.OnlyOn(node)) > 0 {
		state += " Messages that only it has are lost, and edited or erased text may return. " + damagedFilesWarning
	}
	s.Nodes = slices.DeleteFunc(slices.Clone(s.Nodes), func(n cluster.NodeStatus) bool { return n.ID == node })
	up, all := s.Voters()
	back := "It can rejoin only with an empty data directory, after `token secret permit " + name + "` or with a new join token."
	if len(s.Nodes) == 1 && s.Nodes[0].Archive != nil && s.Nodes[0].Name != s.Self {
		back += "\n" + s.Nodes[0].Name + " then has the only archive, so run this there first: moniker admin archive check"
	}
	return cli.Failf(back, "%s Without it, %d of %d voters are up.", state, up, all)
}

// awaitRemoval waits until Raft no longer counts the vote of a removed node, and then prints that the node can be
// switched off.
func (c *call) awaitRemoval(ctx context.Context, node id.Node, name string) error {
	err := c.awaitVoterRemoval(ctx, node, name)
	if err == nil {
		fmt.Fprintf(c.Stderr, "%s is removed. You may switch it off and delete its data directory.\n", name)
	}
	return err
}

func (c *call) runNodeDemote(cmd *cobra.Command, args []string) error {
	ctx, name := cmd.Context(), args[0]
	node, err := c.beginNodeChange(ctx, name)
	if err != nil {
		return err
	}
	if err := checkQuorumRemains(c.cluster.Status(ctx), node, "demoting "+name); err != nil {
		return err
	}
	if err := c.propose(ctx, fsm.SetRole{Node: node, Role: member.NonVoter}, name); err != nil {
		return err
	}
	return c.awaitVoterRemoval(ctx, node, name)
}

// awaitVoterRemoval waits until Raft no longer counts the node's vote.
func (c *call) awaitVoterRemoval(ctx context.Context, node id.Node, name string) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if c.cluster.AwaitNoVote(timeoutCtx, node) == nil {
		return nil
	}
	return &cli.Error{
		Exit: cli.Unknown, What: fmt.Sprintf("the cluster still counts the vote of %s after %s.", name, render.Ago(callTimeout)),
		Do: "Keep " + name + " running until its vote does not count any more: moniker admin status",
	}
}

// checkQuorumRemains returns an error if too few of the other voters are up to form a quorum without the node. The
// error message begins with action, such as "removing n3".
func checkQuorumRemains(s cluster.Status, node id.Node, action string) error {
	var others cluster.Status
	var dead []string
	votes := false
	for _, n := range s.Nodes {
		switch {
		case n.ID == node:
			votes = n.Voter
			continue
		case n.DiskStall > 0:
			n.Reachable = false // it answers, but stores nothing
		case n.Voter && !n.Reachable && !n.Leaving:
			dead = append(dead, "moniker admin node remove "+n.Name)
		}
		others.Nodes = append(others.Nodes, n)
	}
	up, all := others.Voters()
	need := all/2 + 1
	if !votes || all == 0 || up >= need {
		return nil
	}
	hint := "Remove the dead nodes first: " + strings.Join(dead, ", ")
	if len(dead) == 0 {
		hint = cmp.Or(strings.TrimSpace(formatDiskStalls(others)), "Wait until the nodes that are leaving have left: moniker admin status")
	}
	return cli.Failf(hint, "%s leaves %d of %d voters up, and a majority is %d.", action, up, all, need)
}

// checkCAKeyRemains returns an error if the node is the only one with the CA key, which is needed to admit new nodes.
func checkCAKeyRemains(s cluster.Status, node id.Node) error {
	only := ""
	for _, n := range s.Nodes {
		if n.ID == node && n.Admits {
			only = n.Name
		} else if n.Admits {
			return nil
		}
	}
	if only == "" {
		return nil
	}
	return cli.Failf("Other voters get it within seconds. If there are none: moniker admin node promote NAME",
		"%s is the only node that is up and has the key with which new nodes are admitted.", only)
}

// checkNotLeader returns an error if the named node is the leader. The leader cannot be removed, because the other
// nodes would reject its connections before it has changed the Raft configuration. In a cluster of two voters, the
// remaining voter would still need the removed leader's vote and could never commit again. Demoting the leader is
// safe, because leadership is transferred first.
func (c *call) checkNotLeader(s cluster.Status, name string) error {
	for _, n := range s.Nodes {
		if !n.Leader || (n.Name != name && string(n.ID) != name) {
			continue
		}
		switch _, all := s.Voters(); {
		case len(s.Nodes) == 1:
			return cli.Failf("To replace it, add another node first: moniker admin token create", "%s is the only node of the cluster.", n.Name)
		case all == 1:
			return lastVoterError(n.Name)
		default:
			return cli.Failf("Make another node the leader first: moniker admin node lead NAME", "%s is the leader and cannot be removed.", n.Name)
		}
	}
	return nil
}

func lastVoterError(name string) error {
	return cli.Failf("Make another node a voter first: moniker admin node promote NAME", "%s is the last voter, and the cluster needs one.", name)
}

// beginNodeChange calls readForAuditedChange and returns the ID of the member with the given name or ID.
func (c *call) beginNodeChange(ctx context.Context, name string) (id.Node, error) {
	var found id.Node
	err := c.readForAuditedChange(ctx, func(s *fsm.State) {
		if m, ok := s.Members().Named(name); ok {
			found = m.ID
		} else if m, ok := s.Members().Member(id.Node(name)); ok && m.Role != member.Removed {
			found = m.ID
		}
	})
	if err == nil && found == "" {
		err = noSuchNodeError(name)
	}
	return found, err
}

func (c *call) runNodeLead(cmd *cobra.Command, args []string) error {
	ctx, name := cmd.Context(), args[0]
	node, err := c.beginNodeChange(ctx, name)
	if err != nil {
		return err
	}
	timeoutCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err = c.cluster.Lead(timeoutCtx, node)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrNotVoter):
		return cli.Failf("Make it a voter first: moniker admin node promote "+name, "%s is a non-voter, so it cannot lead.", name)
	case errors.Is(err, cluster.ErrTransferFailed):
		return cli.Failf("To see the leader: moniker admin status", "%s is down, cannot dial a majority, or did not take over in time.", name)
	case errors.Is(err, cluster.ErrNoLeader):
		return c.noLeaderError(ctx, statusHint)
	}
	return &cli.Error{
		Exit: cli.Unknown, What: fmt.Sprintf("no answer within %s: %s may or may not be the leader now.", render.Ago(callTimeout), name),
		Do: "To see the leader: moniker admin status",
	}
}
