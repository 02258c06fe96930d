package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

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

// compareStates compares this node's state with that of the voters until ctx ends: every
// second, and at once after an entry whose check differs. It stores the newest hash that a
// majority has in machine.confirmed. It stops this node if a majority has another hash.
func (n *Node) compareStates(ctx context.Context) {
	look := time.NewTicker(compareEvery)
	defer look.Stop()
	unclear := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.machine.mismatch:
		case <-look.C:
		}
		mine := n.machine.summary().check
		if confirmed := n.machine.confirmed.Load(); mine.Index == 0 || confirmed != nil && *confirmed == mine {
			continue
		}
		hashes, voters := n.askHashes(ctx, mine)
		theirs, ok := majority(hashes, voters)
		switch {
		case ok && theirs == mine.Hash:
			n.machine.confirmed.Store(&mine)
			unclear = false
		case ok:
			n.retire() // which also hands leadership over
			n.halt(n.dataError(Diverged{Index: mine.Index, Have: mine.Hash, Wants: theirs},
				"Start this node again. If it stops again, its data is wrong. "))
			return
		case !unclear:
			unclear = n.logDifference(mine, hashes)
		}
	}
}

// majority returns the hash that more than half of the voters have. It needs at least two
// of them, because one replica alone proves nothing.
func majority(hashes map[id.Node]uint64, voters int) (hash uint64, ok bool) {
	count := map[uint64]int{}
	for _, h := range hashes {
		if count[h]++; count[h] >= max(2, voters/2+1) {
			return h, true
		}
	}
	return 0, false
}

// askHashes returns the hash of each voter at the entry of mine, and the number of voters.
// Voters that do not answer are missing from hashes.
func (n *Node) askHashes(ctx context.Context, mine fsm.Check) (hashes map[id.Node]uint64, voters int) {
	ctx, cancel := context.WithTimeout(ctx, n.pace.stretch(askTimeout))
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	hashes = map[id.Node]uint64{}
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		asking.Go(func() {
			hash, err := mine.Hash, error(nil)
			if node := id.Node(s.ID); node != n.config.Self {
				hash, err = n.askHash(ctx, node, mine.Index)
			}
			if err == nil {
				mu.Lock()
				hashes[id.Node(s.ID)] = hash
				mu.Unlock()
			}
		})
	}
	asking.Wait()
	return hashes, voters
}

// askHash asks another node for its rolling hash at an entry. Nodes of release 0.1.0 do
// not know this message and return an error.
func (n *Node) askHash(ctx context.Context, node id.Node, index id.Index) (uint64, error) {
	addr := n.address(node)
	if addr == "" {
		return 0, errUnknownServer
	}
	var e wire.Encoder
	e.Uint(uint64(index))
	answer, err := n.peers.get(node, addr, false).Call(ctx, msgHash, e.Bytes())
	if err != nil {
		return 0, err
	}
	n.peers.answered(node)
	d := wire.NewDecoder(answer)
	hash := d.Fixed64()
	if d.Err() != nil {
		return 0, d.Err()
	}
	n.witness.record(node, index) // a node answers only once it has applied the entry
	return hash, nil
}

// serveHash answers msgHash, once this node has applied the entry.
func (n *Node) serveHash(ctx context.Context, payload []byte) ([]byte, error) {
	d := wire.NewDecoder(payload)
	index := id.Index(d.Uint())
	if d.Err() != nil {
		return nil, d.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, n.pace.stretch(askTimeout))
	defer cancel()
	if err := n.machine.awaitIndex(ctx, index); err != nil {
		return nil, err
	}
	var check fsm.Check
	var ok bool
	n.View(func(s *fsm.State) { check, ok = s.CheckAt(index) })
	if !ok {
		return nil, errors.New("this node no longer has the hash at this entry")
	}
	var e wire.Encoder
	e.Fixed64(check.Hash)
	return e.Bytes(), nil
}

// logDifference logs which voters have another hash than this node, and reports whether
// there are any. It is for differences that no majority decides.
func (n *Node) logDifference(mine fsm.Check, hashes map[id.Node]uint64) bool {
	var differ []string
	for node, hash := range hashes {
		if hash != mine.Hash {
			differ = append(differ, n.nameOf(node))
		}
	}
	if len(differ) == 0 {
		return false
	}
	slices.Sort(differ)
	n.log.Error("the state of this node differs from that of others, and there are too few voters to tell which is right: remove one with 'moniker admin node remove' and let it join anew with an empty folder",
		"others", strings.Join(differ, ", "), "entry", mine.Index)
	return true
}
