package membership

import (
	"testing"

	"github.com/hashicorp/raft"

	"moniker/fsm/id"
	"moniker/fsm/member"
)

func server(id, addr string, s raft.ServerSuffrage) raft.Server {
	return raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(addr), Suffrage: s}
}

func TestPlanReconcilesRaftConfigurationWithMemberList(t *testing.T) {
	const V, N = raft.Voter, raft.Nonvoter
	m := func(node, addr string, r member.Role) member.Member {
		return member.Member{ID: id.Node(node), Peer: addr, Role: r}
	}
	a, as := m("a", "a:1", member.Voter), server("a", "a:1", V)
	for _, c := range []struct {
		name    string
		members []member.Member
		servers []raft.Server
		lags    string
		want    configChange
	}{
		{"nothing to do", []member.Member{a}, []raft.Server{as}, "", configChange{}},
		{"a voter comes in as a non-voter", []member.Member{a, m("b", "b:1", member.Voter)}, []raft.Server{as}, "", configChange{addNonVoter, "b", "b:1"}},
		{"a non-voter comes in", []member.Member{a, m("b", "b:1", member.NonVoter)}, []raft.Server{as}, "", configChange{addNonVoter, "b", "b:1"}},
		{"it is promoted", []member.Member{a, m("b", "b:1", member.Voter)}, []raft.Server{as, server("b", "b:1", N)}, "", configChange{promote, "b", "b:1"}},
		{"not while it lags", []member.Member{a, m("b", "b:1", member.Voter)}, []raft.Server{as, server("b", "b:1", N)}, "b", configChange{}},
		{"one that lags holds up nobody", []member.Member{a, m("b", "b:1", member.Voter), m("c", "c:1", member.NonVoter)},
			[]raft.Server{as, server("b", "b:1", N)}, "b", configChange{addNonVoter, "c", "c:1"}},
		{"a non-voter stays one", []member.Member{a, m("b", "b:1", member.NonVoter)}, []raft.Server{as, server("b", "b:1", N)}, "", configChange{}},
		{"demoted", []member.Member{a, m("b", "b:1", member.NonVoter)}, []raft.Server{as, server("b", "b:1", V)}, "", configChange{demote, "b", ""}},
		{"removed", []member.Member{a, m("b", "b:1", member.Removed)}, []raft.Server{as, server("b", "b:1", V)}, "", configChange{remove, "b", ""}},
		{"removed and gone", []member.Member{a, m("b", "b:1", member.Removed)}, []raft.Server{as}, "", configChange{}},
		{"moved", []member.Member{a, m("b", "b:2", member.Voter)}, []raft.Server{as, server("b", "b:1", V)}, "", configChange{updateAddress, "b", "b:2"}},
		{"a removed one goes before its heir comes", []member.Member{a, m("b", "x:1", member.Voter), m("c", "x:1", member.Removed)},
			[]raft.Server{as, server("c", "x:1", V)}, "", configChange{remove, "c", ""}},
		{"two with one address: the second waits", []member.Member{a, m("b", "x:1", member.Voter), m("c", "x:1", member.Voter)},
			[]raft.Server{as, server("c", "x:1", V)}, "", configChange{}},
		{"and holds up nobody", []member.Member{a, m("b", "a:1", member.Voter), m("c", "c:1", member.Voter)}, []raft.Server{as},
			"", configChange{addNonVoter, "c", "c:1"}},
		{"nor moves to where another is", []member.Member{a, m("b", "a:1", member.Voter)}, []raft.Server{as, server("b", "b:1", V)}, "", configChange{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := planNextChange(c.members, c.servers, func(n id.Node) bool { return string(n) != c.lags }, func(id.Node) bool { return true })
			if got != c.want {
				t.Errorf("%+v, want %+v", got, c.want)
			}
		})
	}
}

// Raft uses a new configuration as soon as it is appended. If a voter were removed while the remaining voters lack a
// quorum, the cluster could not commit anything.
func TestVoterNeededForQuorumIsNotRemovedOrDemoted(t *testing.T) {
	servers := []raft.Server{server("a", "a:1", raft.Voter), server("b", "b:1", raft.Voter), server("c", "c:1", raft.Voter), server("d", "d:1", raft.Nonvoter)}
	members := func(a, b, c, d member.Role) []member.Member {
		return []member.Member{{ID: "a", Peer: "a:1", Role: a}, {ID: "b", Peer: "b:1", Role: b}, {ID: "c", Peer: "c:1", Role: c}, {ID: "d", Peer: "d:1", Role: d}}
	}
	const V, N, R = member.Voter, member.NonVoter, member.Removed
	for _, c := range []struct {
		name    string
		members []member.Member
		needed  string
		want    configChange
	}{
		{"removed", members(R, V, V, N), "", configChange{remove, "a", ""}},
		{"removed and needed", members(R, V, V, N), "a", configChange{}},
		{"removed and needed, as a dead one is not", members(R, V, R, N), "a", configChange{remove, "c", ""}},
		{"demoted", members(N, V, V, N), "", configChange{demote, "a", ""}},
		{"demoted and needed", members(N, V, V, N), "a", configChange{}},
		{"a non-voter is never needed", members(V, V, V, R), "d", configChange{remove, "d", ""}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := planNextChange(c.members, servers, func(id.Node) bool { return true }, func(n id.Node) bool { return string(n) != c.needed })
			if got != c.want {
				t.Errorf("%+v, want %+v", got, c.want)
			}
		})
	}
}
