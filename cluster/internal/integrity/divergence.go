package integrity

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// compareEvery is how often a node compares its state with that of the others.
const compareEvery = time.Second

// Diverged is the error with which a node stops when its state differs from the state of a majority of the voters.
type Diverged struct {
	Index       id.Index
	Have, Wants uint64 // the rolling hashes of this node and of the majority
}

func (d Diverged) Error() string {
	return fmt.Sprintf("this replica has diverged from the majority: at entry %d its hash is %016x, theirs is %016x", d.Index, d.Have, d.Wants)
}

// DivergenceChecker compares the hash of this node's state with the voters' hashes.
type DivergenceChecker struct {
	env       *base.Env
	view      *view.View
	machine   *replica.Machine
	timing    *timing.Timing
	peers     *peer.Peers
	witness   *Witness
	confirmed atomic.Pointer[fsm.Check]
}

// NewDivergenceChecker returns a DivergenceChecker and registers it as the handler of peer.MsgHash.
func NewDivergenceChecker(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, w *Witness) *DivergenceChecker {
	c := &DivergenceChecker{env: env, view: v, machine: m, timing: t, peers: peers, witness: w}
	peers.Handle(peer.MsgHash, c.serveHash)
	return c
}

// ConfirmedHash returns the latest state hash that a majority of voters has confirmed, or nil if there is none.
func (c *DivergenceChecker) ConfirmedHash() *fsm.Check { return c.confirmed.Load() }

// Run compares this node's state hash with the voters' hashes until ctx ends. It compares once a second, and
// immediately after applying an entry that carries a hash different from this node's. If a majority has a different
// hash, Run calls handOver to transfer leadership and then stops this node.
func (c *DivergenceChecker) Run(ctx context.Context, handOver func()) {
	ticker := time.NewTicker(compareEvery)
	defer ticker.Stop()
	mismatchLogged := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.machine.HashMismatch():
		case <-ticker.C:
		}
		local := c.machine.Summary().Check
		if confirmed := c.confirmed.Load(); local.Index == 0 || (confirmed != nil && *confirmed == local) {
			continue
		}
		hashes, voters := c.fetchVoterHashes(ctx, local)
		theirs, ok := majorityHash(hashes, voters)
		switch {
		case ok && theirs == local.Hash:
			c.confirmed.Store(&local)
			mismatchLogged = false
		case ok:
			handOver()
			c.env.Halt(newRejoinRequiredError(c.env, Diverged{Index: local.Index, Have: local.Hash, Wants: theirs},
				"Start this node again. If it stops again, its data is wrong. "))
			return
		case !mismatchLogged:
			mismatchLogged = c.logHashMismatch(local, hashes)
		}
	}
}

// majorityHash returns the hash that more than half of the voters share. At least two voters must agree, because a
// single replica proves nothing.
func majorityHash(hashes map[id.Node]uint64, voters int) (hash uint64, ok bool) {
	count := map[uint64]int{}
	for _, h := range hashes {
		count[h]++
		if count[h] >= max(2, voters/2+1) {
			return h, true
		}
	}
	return 0, false
}

// fetchVoterHashes returns each voter's hash at local.Index, and the number of voters. Voters that do not respond are
// omitted from the map.
func (c *DivergenceChecker) fetchVoterHashes(ctx context.Context, local fsm.Check) (hashes map[id.Node]uint64, voters int) {
	ctx, cancel := c.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	all := c.view.Voters()
	hashes = map[id.Node]uint64{}
	for i, hash := range base.ParallelMap(all, func(node id.Node) *uint64 {
		if node == c.env.Self {
			return &local.Hash
		}
		if hash, err := c.fetchHash(ctx, node, local.Index); err == nil {
			return &hash
		}
		return nil
	}) {
		if hash != nil {
			hashes[all[i]] = *hash
		}
	}
	return hashes, len(all)
}

// fetchHash asks another node for its rolling hash at an entry.
func (c *DivergenceChecker) fetchHash(ctx context.Context, node id.Node, index id.Index) (uint64, error) {
	var e wire.Encoder
	e.Uint(uint64(index))
	answer, err := c.peers.Call(ctx, node, peer.MsgHash, e.Bytes())
	if err != nil {
		return 0, err
	}
	d := wire.NewDecoder(answer)
	hash := d.Fixed64()
	if d.Err() != nil {
		return 0, d.Err()
	}
	c.witness.Record(node, index) // a node answers only once it has applied the entry
	return hash, nil
}

// serveHash answers peer.MsgHash, once this node has applied the entry.
func (c *DivergenceChecker) serveHash(ctx context.Context, _ id.Node, payload []byte) ([]byte, error) {
	d := wire.NewDecoder(payload)
	index := id.Index(d.Uint())
	if d.Err() != nil {
		return nil, d.Err()
	}
	ctx, cancel := c.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	if err := c.machine.AwaitIndex(ctx, index); err != nil {
		return nil, err
	}
	var check fsm.Check
	var ok bool
	c.machine.View(func(s *fsm.State) { check, ok = s.CheckAt(index) })
	if !ok {
		return nil, errors.New("this node no longer has the hash at this entry")
	}
	var e wire.Encoder
	e.Fixed64(check.Hash)
	return e.Bytes(), nil
}

// logHashMismatch logs the voters whose hash differs from this node's, and reports whether there are any. It is used
// when no hash has a majority.
func (c *DivergenceChecker) logHashMismatch(local fsm.Check, hashes map[id.Node]uint64) bool {
	var differ []string
	for node, hash := range hashes {
		if hash != local.Hash {
			differ = append(differ, c.view.NameOf(node))
		}
	}
	if len(differ) == 0 {
		return false
	}
	slices.Sort(differ)
	c.env.Log.Error("the state of this node differs from that of others, and there are too few voters to decide which is right: remove one with 'moniker admin node remove' and let it rejoin with an empty data directory",
		"others", strings.Join(differ, ", "), "entry", local.Index)
	return true
}
