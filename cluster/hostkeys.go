package cluster

import (
	"context"
	"slices"
)

// FetchHostKeys returns when this node's SSH host keys are as new as those of all nodes that answer,
// and a majority of the voters does. It returns ErrNoLeader if ctx ends first. The keys are not in the
// log, so Read does not bring them to a node that has missed a change.
func (n *Node) FetchHostKeys(ctx context.Context) error {
	for ctx.Err() == nil {
		status, have := n.Status(ctx), n.HostKeys().Version
		if slices.ContainsFunc(status.Nodes, func(s NodeStatus) bool { return s.HostKeys > have && !s.Leaving }) {
			if err := n.fetchSecrets(ctx); err != nil {
				return err
			}
		} else if status.Quorum {
			return nil
		}
		pause(ctx, secretsPause)
	}
	return ErrNoLeader
}
