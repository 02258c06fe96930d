package demo

import (
	"context"
	"slices"
	"sync"
	"time"

	"moniker/sshfront/text/nick"
)

const (
	ownersTimeout    = 5 * time.Second
	maxOwnerReadings = 5
)

// ownership has the fields of `admin nick list` and `admin nick history` that name an owner.
type ownership struct{ Nick, Owner, Token string }

// key returns the form of the nickname that is the same for alice and Alice.
func (o ownership) key() string {
	n, err := nick.Parse(o.Nick)
	if err != nil {
		return o.Nick
	}
	return n.Key
}

// listedNick is a row of `admin nick list`.
type listedNick struct {
	ownership
	State string
}

// ownerEvent is a row of `admin nick history`, which shows the owner log.
type ownerEvent struct {
	ownership
	Index      uint64
	Event, Why string
}

// ownerList is one node's answer to `admin nick list`.
type ownerList struct {
	node     string
	answered bool
	nicks    []listedNick
}

// hasSameOwners reports whether both lists have the same nicknames, owners and fencing tokens.
func (l ownerList) hasSameOwners(other ownerList) bool {
	return slices.EqualFunc(l.nicks, other.nicks, func(a, b listedNick) bool { return a.ownership == b.ownership })
}

// ownerSurvey is what the nodes have reported about the nicknames before and after a chaos run.
type ownerSurvey struct {
	before     ownerList
	startIndex uint64                  // the last log entry before the run
	after      []ownerList             // indexed like plan.Nodes
	changing   bool                    // the lists in after differ, but they also changed at each reading
	logs       map[string][]ownerEvent // by ownership.key; a log that could not be read is empty
}

// beginOwnerSurvey records the owners before a chaos run, as node i reports them.
func (c *controller) beginOwnerSurvey(ctx context.Context, i int) ownerSurvey {
	ctx, cancel := context.WithTimeout(ctx, ownersTimeout)
	defer cancel()
	s := ownerSurvey{before: ownerList{node: c.nodeName(i)}}
	var status clusterStatus
	if c.runAdminJSON(ctx, i, &status, "status") != nil {
		return s
	}
	for _, n := range status.Nodes {
		s.startIndex = max(s.startIndex, n.Applied)
	}
	s.before = c.listOwners(ctx, i)
	return s
}

// finishOwnerSurvey adds each node's owners to the survey, and the owner log of each nickname.
func (c *controller) finishOwnerSurvey(ctx context.Context, s *ownerSurvey) {
	s.after, s.changing = readUntilSettled(func() []ownerList { return c.listOwnersOnAllNodes(ctx) })
	i := firstAnswer(s.after)
	if i < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ownersTimeout)
	defer cancel()
	s.logs = map[string][]ownerEvent{}
	for _, n := range slices.Concat(s.before.nicks, s.after[i].nicks) {
		var log []ownerEvent
		if s.logs[n.key()] == nil && c.runAdminJSON(ctx, i, &log, "nick", "history", n.Nick) == nil {
			s.logs[n.key()] = log
		}
	}
}

// listOwners returns the owners in the state of node i, once that node has applied every committed entry.
func (c *controller) listOwners(ctx context.Context, i int) ownerList {
	l := ownerList{node: c.nodeName(i)}
	l.answered = c.runAdminJSON(ctx, i, &l.nicks, "nick", "list") == nil
	return l
}

func (c *controller) listOwnersOnAllNodes(ctx context.Context) []ownerList {
	ctx, cancel := context.WithTimeout(ctx, ownersTimeout)
	defer cancel()
	lists := make([]ownerList, len(c.plan.Nodes))
	var asking sync.WaitGroup
	for i := range lists {
		asking.Go(func() { lists[i] = c.listOwners(ctx, i) })
	}
	asking.Wait()
	return lists
}

// readUntilSettled calls read until the nodes agree, or until each node repeats its answer. One reading cannot prove a
// disagreement, because a user may claim a nickname between the answers of two nodes. changing is true if the lists
// never settled.
func readUntilSettled(read func() []ownerList) (lists []ownerList, changing bool) {
	for range maxOwnerReadings {
		previous := lists
		lists = read()
		if len(dissenters(lists)) == 0 || slices.EqualFunc(previous, lists, ownerList.hasSameOwners) {
			return lists, false
		}
	}
	return lists, true
}

// firstAnswer returns the index of the first node that has answered, or -1.
func firstAnswer(lists []ownerList) int {
	return slices.IndexFunc(lists, func(l ownerList) bool { return l.answered })
}

// dissenters returns the nodes whose answer differs from the first answer.
func dissenters(lists []ownerList) (nodes []string) {
	for _, l := range lists {
		if l.answered && !l.hasSameOwners(lists[firstAnswer(lists)]) {
			nodes = append(nodes, l.node)
		}
	}
	return nodes
}
