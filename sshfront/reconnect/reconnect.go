// Package reconnect finds a node for a client. All clients follow one rule: a node that does not answer never keeps a
// client from trying the others.
package reconnect

import (
	"math/rand/v2"
	"slices"
)

// ShuffleNodes returns a shuffled copy of nodes, so that the clients of a dead node spread over the other nodes. The
// node that the client has just lost comes last.
func ShuffleNodes(nodes []string, lost string) []string {
	nodes = slices.Clone(nodes)
	rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	if i := slices.Index(nodes, lost); i >= 0 {
		return slices.Concat(nodes[:i], nodes[i+1:], []string{lost})
	}
	return nodes
}
