package compat

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/test/support/rig"
)

// TestOldClusterRaisesItselfWhenAllNodesRestart follows the manual's recipe for an older release.
func TestOldClusterRaisesItselfWhenAllNodesRestart(t *testing.T) {
	forEachOldRelease(t, func(t *testing.T, from release) {
		c := newOldCluster(t, from, "n1", "n2", "n3")
		clusterDriver{t, c.nodes[0]}.forceSnapshots(c.nodes)
		c.users.awaitProgress(t)
		stopAll(t, c.nodes)
		for _, n := range c.nodes {
			c.takeOver(t, n)
		}
		c.users.awaitProgress(t)
		c.check(t, c.nodes...)
		c.checkNewDefaultsAreLogged(t)

		startAll(t, program, c.nodes)
		c.checkManualRaise(t)
	})
}

// checkManualRaise runs `admin upgrade`, which must change no setting after the automatic raise.
func (c *oldCluster) checkManualRaise(t *testing.T) {
	t.Helper()
	if output := raise(t, c.nodes); strings.Contains(output, "default") {
		t.Errorf("`admin upgrade` names a default:\n%s", output)
	}
	for _, n := range c.nodes {
		c.checkSettings(t, n)
		c.checkAccessRules(t, n)
		c.checkMessages(t, n)
	}
}

// TestOldClusterRaisesItselfWhenNodesRestartInTurn replaces one node at a time, as in a rolling upgrade. The old nodes
// need not serve meanwhile, but no message that they acknowledge may be lost.
func TestOldClusterRaisesItselfWhenNodesRestartInTurn(t *testing.T) {
	forEachOldRelease(t, func(t *testing.T, from release) {
		c := newOldCluster(t, from, "n1", "n2", "n3")
		n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
		// A current node cannot reach those of 0.1.0. Without a majority, it knows their names only from a snapshot.
		clusterDriver{t, n1}.forceSnapshots(c.nodes)
		n1.Stop(t, syscall.SIGTERM)
		c.takeOver(t, n1)
		n1.awaitClosedFor(t, n2, n3)
		c.users.awaitProgress(t) // The old nodes are still a majority.
		n1.checkClosed(t)

		n2.Stop(t, syscall.SIGTERM)
		c.takeOver(t, n2)
		n1.awaitClosedFor(t, n3)
		n2.awaitClosedFor(t, n3)

		n3.Stop(t, syscall.SIGTERM)
		c.takeOver(t, n3)
		c.users.awaitProgress(t)
		c.check(t, c.nodes...)
	})
}

// The first release stores the names of nodes only in the state, which is empty without a snapshot or a majority.
func TestLoneNodeOnOldestDataNamesMembersByAddress(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	c := newOldCluster(t, releaseNamed("0.1.0"), "n1", "n2")
	n1, n2 := c.nodes[0], c.nodes[1]
	c.users.stop()
	stopAll(t, c.nodes)
	n1.launch(t, program)
	rig.Eventually(t, waitTimeout, "n1 names the address of n2", func() bool { return n1.Err.Has("Start this release on " + n2.Peer) })
	n1.checkClosed(t)
}

// TestRaiseWaitsUntilLostMemberIsRemoved also checks what an operator can do meanwhile: they take a backup and add a
// replacement, but change nothing else.
func TestRaiseWaitsUntilLostMemberIsRemoved(t *testing.T) {
	forEachOldRelease(t, func(t *testing.T, from release) {
		c := newOldCluster(t, from, "n1", "n2", "n3")
		n1, n2, lost := c.nodes[0], c.nodes[1], c.nodes[2]
		stopAll(t, c.nodes)
		c.users.stop()
		c.takeOver(t, n1)
		c.takeOver(t, n2)
		n1.awaitClosedFor(t, lost)
		n2.awaitClosedFor(t, lost)

		backup := n2.takeBackup(t)
		if level := readBackup(t, backup).Level(); level != from.level {
			t.Errorf("the backup has feature level %d, want %d", level, from.level)
		}
		n1.Admin(t, "setting", "set", "allowlist", "0").Want(t, exitNoQuorum, lost.Name)
		n1.Admin(t, "ban", "remove", "mallory").Want(t, exitNoQuorum, lost.Name)
		n1.Admin(t, "upgrade").Want(t, exitRefused, lost.Name)
		replacement := newNode(t, t.TempDir(), "n4")
		c.takeOver(t, replacement, n1.JoinFlags(t, n1.RetryAdmin(t, "token", "create", "--non-voter"))...)
		for _, n := range []*node{replacement, n1, n2} {
			n.awaitClosedFor(t, lost)
		}

		n2.RetryAdmin(t, "node", "remove", lost.Name, "--yes")
		replacement.AwaitReady(t)
		c.check(t, n1, n2, replacement)
		restoreCluster(t, program, backup).RetryAdmin(t, "status", "--strict")
	})
}

// TestOldBackupIsRaisedAfterRestore restores the release's own backup. 0.1.0 has no backups, so the current binary takes
// one while it waits for the other nodes. The restored server is closed, so it admits no user until it is told to.
func TestOldBackupIsRaisedAfterRestore(t *testing.T) {
	forEachOldRelease(t, func(t *testing.T, from release) {
		c := newOldCluster(t, from, "n1", "n2", "n3")
		n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
		c.users.stop()
		if from.level == 1 {
			stopAll(t, c.nodes)
			n1.launch(t, program)
			n2.launch(t, program)
			n1.awaitClosedFor(t, n3)
		}
		backup := filepath.Join(t.TempDir(), "backup")
		must(t, os.WriteFile(backup, []byte(n1.RetryAdmin(t, "backup")), 0o600))
		stopAll(t, c.nodes)

		n := newRestoredNode(t, program, backup)
		c.takeOver(t, n)
		n.awaitServing(t)
		for _, user := range []string{"alice", "carol"} {
			sshExec(t, n.SSH, user, "who").Want(t, exitNoQuorum, "Logins are suspended")
		}
		n.resumeLogins(t)
		c.check(t, n)
	})
}

func TestOldDataDirectoryIsRaisedAfterRecover(t *testing.T) {
	forEachOldRelease(t, func(t *testing.T, from release) {
		c := newOldCluster(t, from, "n1", "n2", "n3")
		survivor := c.nodes[1]
		c.users.stop()
		awaitAllApplied(t, survivor)
		for _, n := range c.nodes {
			n.Stop(t, syscall.SIGKILL)
		}
		run(t, program, "recover", "--dir", survivor.Dir, "--yes").Want(t, 0)
		c.takeOver(t, survivor)
		survivor.awaitServing(t)
		survivor.resumeLogins(t)
		c.check(t, survivor)
	})
}

// TestOldReleaseRunsAgainBeforeRaise lets two current nodes elect a leader and append to the log, and then returns them
// to the old release. After the raise, the old release must refuse the data directory. 0.1.0 refuses it from the first
// start of the current binary, because of the format of node.json.
func TestOldReleaseRunsAgainBeforeRaise(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	forEachRelease(t, []release{releaseNamed("0.3.0"), releaseNamed("0.5.0")}, func(t *testing.T, from release) {
		c := newOldCluster(t, from, "n1", "n2", "n3")
		n1, n2, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
		stopAll(t, c.nodes)
		n1.launch(t, program)
		n2.launch(t, program)
		n1.awaitClosedFor(t, n3)
		n2.awaitClosedFor(t, n3)
		n1.RetryAdmin(t, "token", "create")
		stopAll(t, c.nodes)

		startAll(t, c.released, c.nodes)
		c.users.awaitProgress(t)
		for _, n := range c.nodes {
			c.checkAccessRules(t, n)
		}

		stopAll(t, c.nodes)
		for _, n := range c.nodes {
			c.takeOver(t, n)
		}
		c.check(t, c.nodes...)
		n1.launch(t, c.released)
		if exit, ended := n1.Wait(waitTimeout); !ended || exit != exitRefused {
			t.Errorf("the release does not refuse the raised data: exit status %d: %s", exit, n1.Err.String())
		}
	})
}

// TestRaiseSurvivesKillAtAnyMoment kills a single server after the first change that it makes to its data directory. It
// then starts again from the release's data and kills the server after the second change, and so on, until the server
// has become ready before the kill. Each time, the next start must finish the raise.
func TestRaiseSurvivesKillAtAnyMoment(t *testing.T) {
	forEachOldRelease(t, func(t *testing.T, from release) {
		c := newOldCluster(t, from, "n1")
		n, original := c.nodes[0], filepath.Join(t.TempDir(), "n1.tar.gz")
		clusterDriver{t, n}.forceSnapshots(c.nodes)
		c.users.awaitProgress(t)
		c.users.stop()
		n.Stop(t, syscall.SIGTERM)
		packDataDir(t, n.Dir, original)
		posted := c.users.users[0].minCounts

		for changes, wasReady := 1, false; !wasReady && !t.Failed(); changes++ {
			t.Run(fmt.Sprint("change", changes), func(t *testing.T) {
				n.Wipe(t)
				unpackDataDir(t, original, n.Dir)
				c.users.users[0].minCounts = maps.Clone(posted) // The copy lacks what the last round has posted.
				wasReady = killAfterChanges(t, n, changes)
				c.takeOver(t, n)
				c.check(t, n)
			})
		}
	})
}

// killAfterChanges launches a node with the current binary, and kills it when its data directory has changed the given
// number of times, or when it is ready. It reports whether the node was ready.
func killAfterChanges(t *testing.T, n *node, changes int) (wasReady bool) {
	t.Helper()
	files := describeFiles(n.Dir)
	n.launch(t, program)
	if !rig.WaitUntilWithInterval(waitTimeout, 200*time.Microsecond, func() bool {
		if now := describeFiles(n.Dir); now != files {
			files = now
			changes--
		}
		wasReady = n.Out.Has(n.Name + " is ready")
		return changes <= 0 || wasReady
	}) {
		t.Fatalf("%s does not reach feature level %d", n.Name, fsm.Oldest)
	}
	n.Kill()
	return wasReady
}

// describeFiles returns the name, size and modification time of each stored file in a data directory. It leaves out a
// file that the node deletes meanwhile.
func describeFiles(dir string) string {
	var all strings.Builder
	filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || isRuntimeFile(d.Name()) {
			return nil
		}
		if info, err := d.Info(); err == nil {
			fmt.Fprintln(&all, path, info.Size(), info.ModTime())
		}
		return nil
	})
	return all.String()
}

// TestDraftsOfOldReleasesSurviveRaise restores drafts in the forms that the previous release no longer saves.
func TestDraftsOfOldReleasesSurviveRaise(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	forEachRelease(t, []release{releaseNamed("0.4.0"), releaseNamed("0.5.0")}, func(t *testing.T, from release) {
		released, n := buildRelease(t, from), newNode(t, t.TempDir(), "n1")
		n.start(t, released, "--init")
		n.RetryAdmin(t, "setting", "set", "limit.address.unproven", "100")
		var afterRaise []func()
		for i, c := range draftCases() {
			if c.failoverOnly {
				continue
			}
			u := newTypist(t, n, i)
			u.saveDraft(c, released, n)
			afterRaise = append(afterRaise, func() { u.subtest(t, c.name, func() { u.sendSavedDraft(c, n) }) })
		}
		n.Stop(t, syscall.SIGTERM)
		n.start(t, program)
		for _, check := range afterRaise {
			check()
		}
	})
}
