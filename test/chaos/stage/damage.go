package stage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

func damageFaults() []FaultKind {
	return []FaultKind{
		{Name: "damage-torn", Summary: "one node is killed and restarts with a log that is truncated or partly zeroed", MinDuration: time.Second,
			MaxDuration: 3 * time.Second, unavailable: requireNodes(3), inject: damageNode(truncateLog)},
		{Name: "damage-log", Summary: "one node is killed and restarts with a log that has corrupted bytes", MinDuration: time.Second,
			MaxDuration: 3 * time.Second, unavailable: requireNodes(3), inject: damageNode(corruptLog)},
		{Name: "damage-snapshot", Summary: "one node is killed and restarts with its newest snapshot truncated or corrupted", MinDuration: time.Second,
			MaxDuration: 3 * time.Second, unavailable: requireNodes(3), inject: damageNode(corruptSnapshot)},
		{Name: "damage-meta", Summary: "one node is killed and restarts with a key, certificate or node.json truncated, corrupted or missing",
			MinDuration: time.Second, MaxDuration: 3 * time.Second, unavailable: requireNodes(3), inject: damageNode(corruptConfigOrKeyFile)},
	}
}

var errNothingToDamage = errors.New("the file to damage does not exist or is empty")

// damageNode returns a function that injects a fault by killing a node and damaging its files. The repair restarts
// the node. If the node then reports the damage, the repair removes it from the cluster and adds it as a new node, as
// the error message advises. Only one node at a time is allowed to lose data.
func damageNode(damageFiles func(*node, *faultRand) (string, error)) func(context.Context, *Stage, *faultRand) (*ActiveFault, error) {
	return func(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
		if len(s.pendingRepairs()) > 0 || s.hasDamagedNode() {
			return nil, ErrBusy
		}
		nodes, err := s.lockNodes(d, damageLock, 1, nil)
		if err != nil {
			return nil, err
		}
		n := nodes[0]
		n.kill()
		description, err := damageFiles(n, d)
		if err != nil {
			err = errors.Join(err, n.start())
			s.unlockNode(n)
			return nil, err
		}
		b := &ActiveFault{Description: n.name + " was killed and its data damaged: " + description, Nodes: nodeNames(nodes), locked: nodes}
		b.repair = func(context.Context) error {
			if err := n.start(); err != nil {
				return err
			}
			n.expectExit()
			n.latestProcess().Wait(2 * time.Second)
			b.Description += s.describeWhetherNodeSurvived(n)
			s.scheduleRepair(n, "damage", n.name+" is brought back, with its data or as a new node", func(ctx context.Context) error { return s.restoreVoter(ctx, n) })
			return nil
		}
		return b, nil
	}
}

const damageLock = "damage"

// latestProcess returns the newest process, whether it still runs or not.
func (n *node) latestProcess() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.current
}

func (s *Stage) hasDamagedNode() bool {
	for _, n := range s.nodes {
		n.mu.Lock()
		h := n.lockedBy
		n.mu.Unlock()
		if h == damageLock {
			return true
		}
	}
	return false
}

// restoreVoter waits until a node with damaged files serves clients and votes again. The node keeps its old data if
// possible, and otherwise rejoins as a new node. No other node may be damaged in the meantime, because the cluster
// could lose its majority.
func (s *Stage) restoreVoter(ctx context.Context, n *node) error {
	if err := s.restoreNode(ctx, n); err != nil {
		return err
	}
	if err := poll(ctx, func(ctx context.Context) bool { return s.statusRowFromLeader(ctx, n).Voter }); err != nil {
		return fmt.Errorf("%s serves clients after its data was damaged, but is not a voter", n.name)
	}
	return nil
}

func (s *Stage) restoreNode(ctx context.Context, n *node) error {
	if n.runningProcess() != nil {
		attemptCtx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if err := n.awaitReady(attemptCtx); err != nil {
			return fmt.Errorf("%s runs after its data was damaged, but does not serve clients", n.name)
		}
		if n.runningProcess() != nil {
			return nil
		}
	}
	return s.rejoin(ctx, n)
}

// rejoin removes a node from the cluster and makes it join again with an empty data directory.
func (s *Stage) rejoin(ctx context.Context, n *node) error {
	if err := s.removeMember(ctx, n); err != nil {
		return err
	}
	if err := n.wipeData(); err != nil {
		return err
	}
	leader := s.leader()
	if leader == nil || leader == n {
		return errors.New("no leader can admit " + n.name)
	}
	if err := s.startJoiningNode(ctx, leader, n); err != nil {
		return err
	}
	n.expectExit() // the node exits if its join is refused, and the repair is then retried
	if err := n.awaitReady(ctx); err != nil || n.runningProcess() == nil {
		return fmt.Errorf("%s did not rejoin: %s", n.name, n.lastOutput(n.latestProcess()))
	}
	s.cfg.Logf("%s was removed and joined again as a new node", n.name)
	return nil
}

// removeMember removes a node from the cluster. It also succeeds if the node is no longer a member.
func (s *Stage) removeMember(ctx context.Context, n *node) error {
	_, err := s.runAdminOnAnyNode(ctx, n, "node", "remove", n.name)
	if err != nil && strings.Contains(err.Error(), "there is no node") {
		return nil
	}
	return err
}

// editFile replaces the content of a file by the result of edit.
func editFile(path string, edit func([]byte) []byte) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if len(data) == 0 {
		return errNothingToDamage
	}
	return os.WriteFile(path, edit(data), 0o600)
}

func truncateLog(n *node, d *faultRand) (description string, err error) {
	err = editFile(filepath.Join(n.dir, "raft.db"), func(b []byte) []byte {
		at := d.IntN(len(b))
		if d.IntN(4) == 0 {
			at = 0
		}
		at -= at % 512
		if d.IntN(2) == 0 {
			description = fmt.Sprintf("raft.db is truncated to %d of %d bytes", at, len(b))
			return b[:at]
		}
		end := min(at+(1+d.IntN(64))*512, len(b))
		clear(b[at:end])
		description = fmt.Sprintf("raft.db is zeroed from byte %d to %d", at, end)
		return b
	})
	return description, err
}

func corruptLog(n *node, d *faultRand) (description string, err error) {
	err = editFile(filepath.Join(n.dir, "raft.db"), func(b []byte) []byte {
		spots := 1 + d.IntN(20)
		for range spots {
			flipByte(b, d)
		}
		description = fmt.Sprintf("raft.db has %d corrupted bytes", spots)
		return b
	})
	return description, err
}

// flipByte changes a random byte, preferably one that is not zero.
func flipByte(b []byte, d *faultRand) {
	at := d.IntN(len(b))
	for range 200 {
		if b[at] != 0 {
			break
		}
		at = d.IntN(len(b))
	}
	b[at] ^= byte(1 + d.IntN(255))
}

func corruptSnapshot(n *node, d *faultRand) (string, error) {
	found, _ := fs.Glob(os.DirFS(n.dir), "snapshots/*-*-*/state.bin")
	if len(found) == 0 {
		return "", errNothingToDamage
	}
	// Directories are named TERM-INDEX-TIME, without leading zeros.
	indexOf := func(file string) int {
		index, _ := strconv.Atoi(strings.Split(filepath.Base(filepath.Dir(file)), "-")[1])
		return index
	}
	newest := slices.MaxFunc(found, func(a, b string) int { return indexOf(a) - indexOf(b) })
	if d.IntN(3) == 0 {
		newest = filepath.Join(filepath.Dir(newest), "meta.json")
	}
	return corruptFile(filepath.Join(n.dir, newest), d)
}

func corruptConfigOrKeyFile(n *node, d *faultRand) (string, error) {
	files := []string{"node.json", "node.crt", "node.key", "ca.crt", "ssh_host_key"}
	path := filepath.Join(n.dir, files[d.IntN(len(files))])
	if d.IntN(4) == 0 {
		return filepath.Base(path) + " is deleted", os.Remove(path)
	}
	return corruptFile(path, d)
}

func corruptFile(path string, d *faultRand) (description string, err error) {
	err = editFile(path, func(b []byte) []byte {
		if d.IntN(2) == 0 {
			at := d.IntN(len(b))
			description = fmt.Sprintf("%s is truncated to %d of %d bytes", filepath.Base(path), at, len(b))
			return b[:at]
		}
		flipByte(b, d)
		description = filepath.Base(path) + " has a corrupted byte"
		return b
	})
	return description, err
}
