package compat

import (
	"math"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/ports"
	"moniker/test/support/raftpeer"
	"moniker/test/support/rig"
	"moniker/transport"
)

// A node is killed right after its vote, and starts again with either release. The current code writes only once for a
// vote, so a crash before that write leaves no vote. The tests of package store crash at each write of both releases.
func TestNodeVotesOnceInTermAcrossRollbackAndUpgrade(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released, base := buildPreviousRelease(t), t.TempDir()
	n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
	n1.startOpen(t, released)
	n2.join(t, released, n1)
	n3.join(t, released, n1)
	awaitAllVotersUp(t, n1)
	stopAll(t, []*node{n1, n2, n3})
	candidates := raftpeer.NewTransport(openPortAs(t, n2), waitTimeout)
	defer candidates.Close()
	grants := func(candidate string, term uint64) bool {
		request := &raft.RequestVoteRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte(candidate)},
			Term:      term, LastLogTerm: term - 1, LastLogIndex: math.MaxUint32,
		}
		var response raft.RequestVoteResponse
		rig.Eventually(t, waitTimeout, "n1 answers", func() bool {
			return candidates.RequestVote("", raft.ServerAddress(n1.Peer), request, &response) == nil
		})
		return response.Granted
	}

	const firstTerm = 1000
	for i, binary := range []string{program, program, released, program} {
		term := uint64(firstTerm + i)
		n1.launch(t, binary)
		if term > firstTerm && grants("b", term-1) {
			t.Errorf("start %d: n1 votes a second time in the term in which it was killed", i+1)
		}
		if !grants("a", term) {
			t.Fatalf("start %d: n1 does not vote in a new term", i+1)
		}
		n1.Stop(t, syscall.SIGKILL)
	}
}

// openPortAs returns a port with the credentials of a stopped node.
func openPortAs(t *testing.T, n *node) *transport.Port {
	t.Helper()
	dir, err := datadir.Open(n.Dir, datadir.Node)
	must(t, err)
	defer dir.Close()
	keys, err := dir.Keys()
	must(t, err)
	record, _, err := datadir.ReadRecord(n.Dir)
	must(t, err)
	port, err := transport.NewPort(transport.Config{Network: transport.TCP{}, Addr: ports.FreeAddr(t), Credentials: keys.Credentials(record.Cluster)})
	must(t, err)
	t.Cleanup(func() { port.Close() })
	return port
}
