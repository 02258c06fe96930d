package join

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// checkLeader returns an error if no leader is known. Failing fast lets a node that joins by secret try the next
// peer.
func (ad *admitter) checkLeader() error {
	if _, _, known := ad.view.Leader(); known {
		return nil
	}
	return fmt.Errorf("%s knows no leader. Start the other nodes. If a majority of them has lost its disks: moniker recover --help", ad.env.Name)
}

// buildSharedSecretJoinCommand returns the command that admits a node by the shared secret, or an error that explains
// why the node cannot join yet.
//
// The command may replace an old voter whose lease has expired and whose address the new node has. The old voter
// cannot help to commit the command, so the other voters must form a majority. The replacement does not lose the CA
// key, because this node holds the key. It loses no message either, because the join is refused while the old voter
// may have the only copy of a message.
func (ad *admitter) buildSharedSecretJoinCommand(ctx context.Context, node id.Node, a Applicant) (fsm.Command, error) {
	c := fsm.AdmitMember{Fingerprint: ad.secret.Fingerprint(), Node: node, Name: a.Name, Peer: a.Peer, SSH: a.SSH, Forget: ad.oldestRemovedMember()}
	var answer fsm.Answer
	var other member.Member
	var secret member.Secret
	var registered bool
	ad.machine.View(func(s *fsm.State) {
		answer, other = c.Check(s)
		secret, registered = s.Members().Secret()
	})
	switch code := answer.Code; {
	case code == fsm.NoSuchToken && !registered:
		return nil, fmt.Errorf("the cluster has not registered the secret yet. If that lasts, the log of %s shows why", ad.env.Name)
	case code == fsm.NoSuchToken && secret.Fingerprint == "":
		return nil, fmt.Errorf("an operator has revoked the cluster's secret. To register this one, on %s: moniker admin token secret set", ad.env.Name)
	case code == fsm.NoSuchToken:
		return nil, fmt.Errorf("the cluster has registered another secret. To register this one, on %s: moniker admin token secret set", ad.env.Name)
	case code == fsm.Unwanted:
		return nil, fmt.Errorf("an operator has removed %s. To let it return, on a node of the cluster: moniker admin token secret permit %[1]s", a.Name)
	case code == fsm.InUse:
		return nil, fmt.Errorf("%s is still in the cluster, and is replaced when its lease has ended", a.Name)
	case code == fsm.Exists && other.Name != a.Name:
		return nil, fmt.Errorf("the node at %s is called %s. To replace it: --name %[2]s", other.Peer, other.Name)
	case code == fsm.Exists:
		return nil, fmt.Errorf("a node is called %s and is at %s, not at %s. Choose another --name, or if that node is lost, on a node of the cluster: "+
			"moniker admin node remove %[1]s && moniker admin token secret permit %[1]s", a.Name, other.Peer, a.Peer)
	case code == fsm.OK && other.ID != "" && len(ad.cluster.Status(ctx).OnlyOn(other.ID)) > 0:
		return nil, fmt.Errorf("no node that answers has all messages, and the old data directory of %s may have the rest. Mount that data directory, or start the other nodes. "+
			"If it is lost, on a node of the cluster: moniker admin node remove --accept-loss %[1]s && moniker admin token secret permit %[1]s", a.Name)
	}
	return c, admissionError(answer, a.Name)
}

// oldestRemovedMember returns the earliest-joined member that has been removed and is no longer in raft's
// configuration. It returns "" if there is none.
func (ad *admitter) oldestRemovedMember() id.Node {
	removed := slices.DeleteFunc(slices.Clone(ad.view.Members()), func(m member.Member) bool {
		return m.Role != member.Removed || ad.view.IsServer(m.ID)
	})
	if len(removed) == 0 {
		return ""
	}
	return slices.MinFunc(removed, func(a, b member.Member) int { return cmp.Compare(a.Wall, b.Wall) }).ID
}
