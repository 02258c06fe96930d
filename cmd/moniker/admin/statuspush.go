package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/frontadapter"
	"moniker/fsm"
	"moniker/sshfront/chat/pushstate"
	"moniker/sshfront/text/safe"
)

type pushFailureJSON struct {
	State pushstate.State `json:"state"` // "failing" or "limited"
	Cause string          `json:"cause"`
}

func pushFailureToJSON(r pushstate.Report) pushFailureJSON {
	return pushFailureJSON{State: r.State, Cause: r.Cause}
}

// pushFailure returns the report of a voter whose pushes fail or are limited. It returns the zero value for any other
// node. Non-voters do not count, because they never push a call.
func pushFailure(n cluster.NodeStatus) pushstate.Report {
	if r := frontadapter.PushReport(n.Push); n.Voter && r.State.IsTrouble() {
		return r
	}
	return pushstate.Report{}
}

// votersWithPushState returns the names of the voters in the given state, which is Failing or Limited.
func votersWithPushState(s cluster.Status, state pushstate.State) (names []string) {
	for _, n := range s.Nodes {
		if pushFailure(n).State == state {
			names = append(names, n.Name)
		}
	}
	return names
}

// formatPushFailures returns the cause for each voter whose pushes fail or are limited.
func formatPushFailures(s cluster.Status) (lines string) {
	for _, n := range s.Nodes {
		failure := pushFailure(n)
		cause := strings.TrimSuffix(safe.Line(failure.Cause), ".")
		switch failure.State {
		case pushstate.Failing:
			lines += fmt.Sprintf("Pushes fail on %s: %s.\n", n.Name, cause)
		case pushstate.Limited:
			lines += fmt.Sprintf("Pushes are limited on %s: %s.\n", n.Name, cause)
		}
	}
	return lines
}

// formatPusher returns lines that say which node stands in for the leader, and warn if phones may stay silent. It
// returns "" while the leader pushes without trouble.
func formatPusher(s cluster.Status) (lines string) {
	voters := map[string]pushstate.Report{}
	for _, n := range s.Nodes {
		if n.Voter && n.Serves() {
			voters[n.Name] = frontadapter.PushReport(n.Push)
		}
	}
	pusher, state := pushstate.Choose(s.Leader, voters)
	if pusher != s.Leader {
		lines = fmt.Sprintf("%s stands in for the leader, and sends the pushes.\n", pusher)
	}
	switch state {
	case pushstate.Failing:
		lines += "No phone rings, because the leader cannot push and no voter can stand in.\n"
	case pushstate.Limited:
		lines += "Phones may ring late or not at all.\n"
	}
	return lines
}

// closedTopic returns the topic for taps that a voter cannot use, or "". It returns "" at a feature level without taps, and
// while the voter's pushes fail or are limited, because opening the topic would then bring no button.
func closedTopic(s cluster.Status, n cluster.NodeStatus) string {
	if r := frontadapter.PushReport(n.Push); s.Level >= fsm.KindTap.Level() && n.Voter && !r.State.IsTrouble() {
		return r.ClosedTopic
	}
	return ""
}

// formatClosedTopics names the voters whose calls have no button, with the commands that open their topic for taps.
// Nodes with different tokens have different topics.
func formatClosedTopics(s cluster.Status) (lines string) {
	const form = `Calls that are pushed by %s have no button "I am coming". On the ntfy server, run:
  ntfy access moniker %s read-only
  ntfy access everyone %[2]s write-only
`
	nodes := map[string][]string{}
	for _, n := range s.Nodes {
		if topic := closedTopic(s, n); topic != "" {
			nodes[topic] = append(nodes[topic], n.Name)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(nodes)) {
		lines += fmt.Sprintf(form, strings.Join(nodes[topic], ", "), cli.QuoteArg(safe.Line(topic)))
	}
	if len(nodes) > 1 {
		lines += "The topics differ because the tokens do. Give all nodes the same --push-token.\n"
	}
	if len(nodes) > 0 {
		lines += "The button then appears within a minute. If it does not, the node's log has the cause, such as a proxy that buffers.\n"
	}
	return lines
}
