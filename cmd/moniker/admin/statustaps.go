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
	"moniker/sshfront/text/safe"
)

type tapFailureJSON struct {
	Cause       string `json:"cause"`
	ClosedTopic string `json:"closed_topic,omitempty"` // the ntfy topic to open; omitted unless access rules are the cause
}

// tapFailure returns why a voter cannot receive taps, or the zero value. It returns the zero value at a feature level
// without taps, and while the voter's pushes fail or are limited, because that trouble is then the likely cause.
func tapFailure(s cluster.Status, n cluster.NodeStatus) tapFailureJSON {
	if r := frontadapter.PushReport(n.Push); s.Level >= fsm.KindTap.Level() && n.Voter && !r.State.IsTrouble() {
		return tapFailureJSON{Cause: r.TapFailure, ClosedTopic: r.ClosedTopic}
	}
	return tapFailureJSON{}
}

// formatTapFailures names the voters that cannot receive taps, with the cause or with the commands that mend it.
func formatTapFailures(s cluster.Status) (lines string) {
	denied := map[string][]string{}
	for _, n := range s.Nodes {
		switch failure := tapFailure(s, n); {
		case failure.ClosedTopic != "":
			denied[failure.ClosedTopic] = append(denied[failure.ClosedTopic], n.Name)
		case failure.Cause != "":
			lines += fmt.Sprintf("%s cannot receive taps of the button \"I am coming\": %s.\n", n.Name, safe.Line(failure.Cause))
		}
	}
	return lines + formatClosedTopics(denied)
}

// formatClosedTopics returns the commands that open each topic, given the names of the nodes by topic. Nodes with
// different tokens have different topics.
func formatClosedTopics(nodes map[string][]string) (lines string) {
	const form = `Calls that are pushed by %s have no button "I am coming". On the ntfy server, run:
  ntfy access moniker %s read-only
  ntfy access everyone %[2]s write-only
`
	for _, topic := range slices.Sorted(maps.Keys(nodes)) {
		lines += fmt.Sprintf(form, strings.Join(nodes[topic], ", "), cli.QuoteArg(safe.Line(topic)))
	}
	if len(nodes) > 1 {
		lines += "The topics differ because the tokens do. Give all nodes the same --push-token.\n"
	}
	if len(nodes) > 0 {
		lines += "The button then appears within a minute.\n"
	}
	return lines
}
