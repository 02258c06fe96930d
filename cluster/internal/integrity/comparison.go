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

// Diverged is the error of a node that has stopped because its state differs from that of
// a majority of voters.
type Diverged struct {
	Index       id.Index
	Have, Wants uint64 // the rolling hashes of this node and of the majority
}

func (d Diverged) Error() string {
	return fmt.Sprintf("this replica has diverged from the majority: at entry %d its hash is %016x, theirs is %016x", d.Index, d.Have, d.Wants)
}

// Comparer compares this node's state with that of the voters.
type Comparer struct {
	env       *base.Env
	view      *view.View
	machine   *replica.Machine
	timing    *timing.Timing
	peers     *peer.Peers
	witness   *Witness
	confirmed atomic.Pointer[fsm.Check]
}

// NewComparer returns a Comparer, which answers peer.MsgHash.
func NewComparer(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, w *Witness) *Comparer {
	c := &Comparer{env: env, view: v, machine: m, timing: t, peers: peers, witness: w}
	peers.Handle(peer.MsgHash, c.serveHash)
	return c
}

// Confirmed returns the newest hash that a majority of voters has, or nil.
func (c *Comparer) Confirmed() *fsm.Check { return c.confirmed.Load() }

// Run compares this node's state with that of the voters until ctx ends: every
// second, and at once after an entry whose check differs. If a majority has another hash, it calls
// retire, which hands leadership over, and stops this node.
func (c *Comparer) Run(ctx context.Context, retire func()) {
	look := time.NewTicker(compareEvery)
	defer look.Stop()
	unclear := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.machine.Mismatch():
		case <-look.C:
		}
		mine := c.machine.Summary().Check
		if confirmed := c.confirmed.Load(); mine.Index == 0 || (confirmed != nil && *confirmed == mine) {
			continue
		}
		hashes, voters := c.askHashes(ctx, mine)
		theirs, ok := majority(hashes, voters)
		switch {
		case ok && theirs == mine.Hash:
			c.confirmed.Store(&mine)
			unclear = false
		case ok:
			retire()
			c.env.Halt(dataError(c.env, Diverged{Index: mine.Index, Have: mine.Hash, Wants: theirs},
				"Start this node again. If it stops again, its data is wrong. "))
			return
		case !unclear:
			unclear = c.logDifference(mine, hashes)
		}
	}
}

// majority returns the hash that more than half of the voters have. It needs at least two
// of them, because one replica alone proves nothing.
func majority(hashes map[id.Node]uint64, voters int) (hash uint64, ok bool) {
	count := map[uint64]int{}
	for _, h := range hashes {
		count[h]++
		if count[h] >= max(2, voters/2+1) {
			return h, true
		}
	}
	return 0, false
}

// askHashes returns the hash of each voter at the entry of mine, and the number of voters.
// Voters that do not answer are missing from hashes.
func (c *Comparer) askHashes(ctx context.Context, mine fsm.Check) (hashes map[id.Node]uint64, voters int) {
	ctx, cancel := c.timing.Within(ctx, base.AskTimeout)
	defer cancel()
	all := c.view.Voters()
	hashes = map[id.Node]uint64{}
	for i, hash := range base.Each(all, func(node id.Node) *uint64 {
		if node == c.env.Self {
			return &mine.Hash
		}
		if hash, err := c.askHash(ctx, node, mine.Index); err == nil {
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

// askHash asks another node for its rolling hash at an entry. Nodes of release 0.1.0 do
// not know this message and return an error.
func (c *Comparer) askHash(ctx context.Context, node id.Node, index id.Index) (uint64, error) {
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
func (c *Comparer) serveHash(ctx context.Context, _ id.Node, payload []byte) ([]byte, error) {
	d := wire.NewDecoder(payload)
	index := id.Index(d.Uint())
	if d.Err() != nil {
		return nil, d.Err()
	}
	ctx, cancel := c.timing.Within(ctx, base.AskTimeout)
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

// logDifference logs which voters have another hash than this node, and reports whether
// there are any. It is for differences that no majority decides.
func (c *Comparer) logDifference(mine fsm.Check, hashes map[id.Node]uint64) bool {
	var differ []string
	for node, hash := range hashes {
		if hash != mine.Hash {
			differ = append(differ, c.view.NameOf(node))
		}
	}
	if len(differ) == 0 {
		return false
	}
	slices.Sort(differ)
	c.env.Log.Error("the state of this node differs from that of others, and there are too few voters to tell which is right: remove one with 'moniker admin node remove' and let it join anew with an empty folder",
		"others", strings.Join(differ, ", "), "entry", mine.Index)
	return true
}
