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
	askEvery    = 250 * time.Millisecond // at first; it grows to askAtLeast
	askAtLeast  = 2 * time.Second
	probeWithin = 3 * time.Second
	callsLast   = 15 * time.Second // members dial every few seconds
)

// Sorted returns a list of addresses in the form in which nodes compare it.
func Sorted(list []string) []string {
	sorted := make([]string, len(list))
	for i, addr := range list {
		sorted[i] = strings.ToLower(addr)
	}
	slices.Sort(sorted)
	return sorted
}

// Seeker is a node that looks for its peers.
type Seeker struct {
	Network   transport.Network
	Resolver  Resolver
	Listener  net.Listener // at the node's address; it stays open
	Key       transport.NodeKey
	Secret    transport.JoinToken
	Name      string
	Peers     []string      // as Sorted returns them
	Peer      string        // the node's entry in Peers; empty: the one at which it answers
	Quiet     time.Duration // how long it listens for an existing cluster before it founds one
	Confirmed bool          // the operator has said that a list of one entry is meant for a new cluster

	Applicant func(peer string) cluster.Applicant // describes the node, if that is its address
	Waits     func(why string)                    // is called after each try that fails
	Reason    func(error) string                  // returns the cause of a network error, without addresses
}

// Found is the result of Seek.
type Found struct {
	Peer   string          // the node's entry in the list
	Via    string          // the peer that has admitted it
	Joined *cluster.Joined // nil if the node must found the cluster
}

// search is the state of one Seek.
type search struct {
	Seeker
	single singleEntry

	mu       sync.Mutex
	entry    string // Peer, or where the node has last found itself; names may resolve wrongly for a while
	caller   string
	calledAt time.Time
}

// Seek returns when the node has joined a cluster or must found one, or with the error of ctx.
func (s Seeker) Seek(ctx context.Context) (Found, error) {
	run := &search{Seeker: s, single: singleEntry{Seeker: s}, entry: s.Peer}
	stop, ok := transport.Newcomer{Key: s.Key, Secret: s.Secret, Called: run.called, Describe: func() []byte {
		text, _ := json.Marshal(run.describe()) // strings cannot fail
		return text
	}}.Answer(s.Listener)
	defer stop()
	if !ok {
		return Found{}, errors.New("this network cannot be used with --peers")
	}
	for began := time.Now(); ; {
		listened := time.Since(began)
		found, why := run.try(ctx, listened)
		switch {
		case found.Joined != nil:
			return found, nil
		case ctx.Err() != nil:
			return found, ctx.Err()
		case why != "":
			s.Waits(why)
		case listened >= s.Quiet:
			return found, nil
		}
		select {
		case <-time.After(min(askEvery+listened/20, askAtLeast)):
		case <-ctx.Done():
			return found, ctx.Err()
		}
	}
}

// Locate returns the entry of the list that is the address of a member, or nothing if that is not known. was
// is its address so far. The member keeps it while it is listed, because DNS may be out of date.
func (s Seeker) Locate(ctx context.Context, was string) string {
	was = strings.ToLower(was)
	if slices.Contains(s.Peers, was) {
		return was
	}
	stop, _ := transport.Newcomer{Key: s.Key, Secret: s.Secret, Describe: func() []byte { return nil }}.Answer(s.Listener)
	defer stop()
	return ownEntry(s.Key.ID(), s.probe(ctx, s.Peers))
}

// probe finds out which node answers at each address.
func (s Seeker) probe(ctx context.Context, addrs []string) []sighting {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	seen := make([]sighting, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() {
			node, cluster, err := transport.NodeAt(ctx, s.Network, addr, s.Key)
			seen[i] = sighting{addr: addr, node: node, cluster: cluster}
			if err != nil {
				seen[i] = sighting{addr: addr, trouble: s.explain(err)}
			}
		})
	}
	all.Wait()
	return seen
}

// try asks all peers once. If it returns no reason to wait and has not joined, the node must found the cluster.
func (s *search) try(ctx context.Context, listened time.Duration) (found Found, why string) {
	seen := s.probe(ctx, s.Peers)
	s.mu.Lock()
	s.entry = cmp.Or(s.Peer, ownEntry(s.Key.ID(), seen))
	found.Peer = s.entry
	s.mu.Unlock()
	if len(seen) == 1 {
		if why := s.single.obstacle(ctx, seen[0], listened); why != "" {
			return found, cmp.Or(s.describe().whyCalled(seen[0].addr), why)
		}
	}
	if found.Peer == "" {
		return found, notListed(seen)
	}
	for i := range seen { // one after the other, so that two clusters cannot both admit the node
		switch at := &seen[i]; {
		case at.node == "" || at.node == s.Key.ID() || at.addr == found.Peer:
		case at.cluster == "":
			at.empty, at.trouble = s.ask(ctx, *at)
		default:
			joined, err := cluster.Join(ctx, s.Network, at.addr, s.Secret, s.Key, s.Applicant(found.Peer))
			if err == nil {
				return Found{found.Peer, at.addr, &joined}, ""
			}
			at.trouble = s.explain(err)
		}
	}
	return found, obstacle(s.Key.ID(), s.describe(), seen)
}

func notListed(seen []sighting) string {
	var all []string
	for _, s := range seen {
		all = append(all, fmt.Sprintf("%s (%s)", s.addr, cmp.Or(s.trouble, "another node")))
	}
	return "waiting until this node answers at an address of --peers: " + strings.Join(all, ", ") + ". If it cannot reach itself, name its address with --advertise-peer"
}

// ask returns the description of an empty node, or why there is none.
func (s *search) ask(ctx context.Context, at sighting) (d description, trouble string) {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	answer, node, err := transport.Join(ctx, s.Network, at.addr, s.Secret, s.Key, nil)
	switch {
	case err != nil:
		return d, s.explain(err)
	case node != at.node || json.Unmarshal(answer, &d) != nil:
		return d, "it is starting"
	}
	return d, ""
}

func (s Seeker) explain(err error) string {
	var refused *transport.RefusedError
	switch {
	case errors.Is(err, transport.ErrTokenRefused), errors.Is(err, transport.ErrServerUnproven):
		return "it has another --secret, or none"
	case errors.As(err, &refused):
		return refused.Text
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer"
	}
	return s.Reason(err)
}

func (s *search) called(c transport.Caller) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.caller, s.calledAt = strings.TrimSpace("cluster "+c.Cluster)+" from "+c.Host, time.Now()
}

func (s *search) describe() description {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := description{Name: s.Name, Peer: s.entry, Peers: s.Peers}
	if time.Since(s.calledAt) < callsLast {
		d.Called = s.caller
	}
	return d
}
