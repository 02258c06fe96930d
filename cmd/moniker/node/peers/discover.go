package peers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/cluster"
	"moniker/transport"
)

const (
	minRetryInterval = 250 * time.Millisecond // initial delay between discovery attempts; the delay grows up to maxRetryInterval
	maxRetryInterval = 2 * time.Second
	probeTimeout     = 3 * time.Second
	inboundDialTTL   = 15 * time.Second // how long an incoming connection from a cluster member prevents bootstrapping; members redial every few seconds
)

// Normalize returns the addresses lowercased and sorted, so that nodes can compare their peer lists.
func Normalize(list []string) []string {
	sorted := make([]string, len(list))
	for i, addr := range list {
		sorted[i] = strings.ToLower(addr)
	}
	slices.Sort(sorted)
	return sorted
}

// Discoverer finds a cluster for the local node by probing a list of peers.
type Discoverer struct {
	Network     transport.Network
	Resolver    Resolver
	Listener    net.Listener // listens on the node's peer address; the Discoverer does not close it
	Key         transport.NodeKey
	Secret      transport.JoinToken
	Name        string
	Peers       []string      // the peer list, as returned by Normalize
	Peer        string        // the node's own entry in Peers; if empty, it is detected by probing
	QuietPeriod time.Duration // how long the node listens for an existing cluster before it bootstraps
	Confirmed   bool          // the operator confirmed that a single-entry list should bootstrap a new cluster

	Applicant   func(peer string) cluster.Applicant // builds the node's join request, given its own peer address
	OnWait      func(reason string)                 // called after each failed attempt
	FormatError func(error) string                  // returns the cause of a network error, without addresses
}

// Result is the outcome of Discover.
type Result struct {
	Peer   string          // the node's own entry in the peer list
	Via    string          // address of the peer that admitted the node
	Joined *cluster.Joined // nil if the node must bootstrap the cluster
}

// discovery holds the state of one call to Discover.
type discovery struct {
	Discoverer
	single singlePeerBootstrapChecker

	mu       sync.Mutex
	ownAddr  string // this node's entry in the peer list; unless configured, it is detected again on each attempt, because DNS may be temporarily wrong
	dialedBy string
	dialedAt time.Time
}

// Discover blocks until the node has joined a cluster or has determined that it must bootstrap one. It returns
// ctx.Err() if ctx is done first.
func (d Discoverer) Discover(ctx context.Context) (Result, error) {
	run := &discovery{Discoverer: d, single: singlePeerBootstrapChecker{Discoverer: d}, ownAddr: d.Peer}
	stop, ok := transport.Newcomer{Key: d.Key, Secret: d.Secret, Called: run.recordInboundDial, Describe: func() []byte {
		text, _ := json.Marshal(run.localNodeInfo()) // marshaling strings cannot fail
		return text
	}}.Answer(d.Listener)
	defer stop()
	if !ok {
		return Result{}, errors.New("this network cannot be used with --peers")
	}
	for began := time.Now(); ; {
		elapsed := time.Since(began)
		result, reason := run.attempt(ctx, elapsed)
		switch {
		case result.Joined != nil:
			return result, nil
		case ctx.Err() != nil:
			return result, ctx.Err()
		case reason != "":
			d.OnWait(reason)
		case elapsed >= d.QuietPeriod:
			return result, nil
		}
		select {
		case <-time.After(min(minRetryInterval+elapsed/20, maxRetryInterval)):
		case <-ctx.Done():
			return result, ctx.Err()
		}
	}
}

// FindMemberAddr returns the peer list entry of the local node, which is already a cluster member. It returns "" if
// the entry cannot be determined. It returns prevAddr whenever that address is still listed, because probing could be
// misled by stale DNS records.
func (d Discoverer) FindMemberAddr(ctx context.Context, prevAddr string) string {
	prevAddr = strings.ToLower(prevAddr)
	if slices.Contains(d.Peers, prevAddr) {
		return prevAddr
	}
	stop, _ := transport.Newcomer{Key: d.Key, Secret: d.Secret, Describe: func() []byte { return nil }}.Answer(d.Listener)
	defer stop()
	return findOwnAddr(d.Key.ID(), d.probe(ctx, d.Peers))
}

// probe finds out which node answers at each address.
func (d Discoverer) probe(ctx context.Context, addrs []string) []probeResult {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	probes := make([]probeResult, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() {
			node, cluster, err := transport.NodeAt(ctx, d.Network, addr, d.Key)
			probes[i] = probeResult{addr: addr, node: node, cluster: cluster}
			if err != nil {
				probes[i] = probeResult{addr: addr, errText: d.describeError(err)}
			}
		})
	}
	all.Wait()
	return probes
}

// attempt probes all peers once and tries to join any cluster that it finds. If the node must keep waiting, attempt
// returns the reason. If the node has not joined and the reason is empty, the node should bootstrap a new cluster.
func (s *discovery) attempt(ctx context.Context, elapsed time.Duration) (result Result, reason string) {
	probes := s.probe(ctx, s.Peers)
	s.mu.Lock()
	s.ownAddr = cmp.Or(s.Peer, findOwnAddr(s.Key.ID(), probes))
	result.Peer = s.ownAddr
	s.mu.Unlock()
	if len(probes) == 1 {
		if reason := s.single.bootstrapBlocker(ctx, probes[0], elapsed); reason != "" {
			return result, cmp.Or(s.localNodeInfo().dialedByClusterReason(probes[0].addr), reason)
		}
	}
	if result.Peer == "" {
		return result, notListedReason(probes)
	}
	for i := range probes { // try the peers one at a time, so that two clusters cannot both admit the node
		switch at := &probes[i]; {
		case at.node == "" || at.node == s.Key.ID() || at.addr == result.Peer:
		case at.cluster == "":
			at.info, at.errText = s.fetchNodeInfo(ctx, *at)
		default:
			joined, err := cluster.Join(ctx, s.Network, at.addr, s.Secret, s.Key, s.Applicant(result.Peer))
			if err == nil {
				return Result{result.Peer, at.addr, &joined}, ""
			}
			at.errText = s.describeError(err)
		}
	}
	return result, bootstrapBlocker(s.Key.ID(), s.localNodeInfo(), probes)
}

func notListedReason(probes []probeResult) string {
	var all []string
	for _, s := range probes {
		all = append(all, fmt.Sprintf("%s (%s)", s.addr, cmp.Or(s.errText, "another node")))
	}
	return "waiting until this node answers at an address of --peers: " + strings.Join(all, ", ") + ". If it cannot reach itself, name its address with --advertise-peer"
}

// fetchNodeInfo requests the nodeInfo of an uninitialized peer. On failure, it returns an error message.
func (s *discovery) fetchNodeInfo(ctx context.Context, at probeResult) (d nodeInfo, errText string) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	answer, node, err := transport.Join(ctx, s.Network, at.addr, s.Secret, s.Key, nil)
	switch {
	case err != nil:
		return d, s.describeError(err)
	case node != at.node || json.Unmarshal(answer, &d) != nil:
		return d, "it is starting"
	}
	return d, ""
}

func (d Discoverer) describeError(err error) string {
	var refused *transport.RefusedError
	switch {
	case errors.Is(err, transport.ErrTokenRefused), errors.Is(err, transport.ErrServerUnproven):
		return "it has another --secret, or none"
	case errors.As(err, &refused):
		return refused.Text
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer"
	}
	return d.FormatError(err)
}

func (s *discovery) recordInboundDial(c transport.Caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dialedBy, s.dialedAt = "cluster "+c.Cluster+" from "+c.Host, time.Now()
}

func (s *discovery) localNodeInfo() nodeInfo {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := nodeInfo{Name: s.Name, Peer: s.ownAddr, Peers: s.Peers}
	if time.Since(s.dialedAt) < inboundDialTTL {
		d.DialedBy = s.dialedBy
	}
	return d
}
