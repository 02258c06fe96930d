package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/cluster/store"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// restartOnSmallDisks stops the demo, moves each node to a file system of its own, and starts the demo again.
func (d *demoCluster) restartOnSmallDisks(t *testing.T, size string) {
	t.Helper()
	d.stop(t, syscall.SIGINT)
	for _, node := range nodeNames() {
		dir, old := d.path(node), filepath.Join(d.base, node)
		if err := errors.Join(os.Rename(dir, old), os.Mkdir(dir, 0o700)); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=0700,size="+size); err != nil {
			rig.SkipUnavailable(t, "only root can mount a small file system: "+err.Error())
		}
		t.Cleanup(func() {
			if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
				t.Error(err)
			}
		})
		run(t, d.env, "", "cp", "-a", old+"/.", dir).Want(t, exitOK)
	}
	t.Cleanup(func() { // This cleanup runs before the file systems with the logs are unmounted.
		d.stop(t, syscall.SIGINT)
		d.checkLogs(t)
	})
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
}

const ballastFile = "other-file"

// fillDisks nearly fills each node's disk with a dummy file, which is faster than posting messages. It leaves free
// only the node's reserved space plus beyondReserve bytes. It counts the archive's write-ahead log as free space,
// because a checkpoint may empty that log at any time.
func (d *demoCluster) fillDisks(t *testing.T, beyondReserve int64) {
	t.Helper()
	for _, node := range nodeNames() {
		var disk syscall.Statfs_t
		if err := syscall.Statfs(d.path(node), &disk); err != nil {
			t.Fatal(err)
		}
		space := store.Space{Size: int64(disk.Blocks) * int64(disk.Bsize), Copies: store.Copies(d.path(node))}
		size := space.Size - space.Reserve() - beyondReserve
		used := run(t, d.env, "", "du", "-sB1", "--exclude", ballastFile, "--exclude", "*-wal", d.path(node)).Out
		var bytes int64
		if _, err := fmt.Sscan(used, &bytes); err != nil {
			t.Fatal(err)
		}
		run(t, d.env, "", "fallocate", "-l", fmt.Sprint(size-bytes), d.path(node, ballastFile)).Want(t, exitOK)
	}
}

func TestRunbookRecoversFromFullDisksOnAllNodes(t *testing.T) {
	if long.Race {
		t.Skip("the race detector makes megabytes of messages slow, and test/sim has the same refusals")
	}
	const kept = 100
	rig.RequireTools(t, "cp", "du", "fallocate")
	d := startDemo(t)
	d.mustAdmin(t, "setting", "set", "rate.lines", "600000")
	d.mustAdmin(t, "setting", "set", "limit.history.bytes", "4096") // Force history to be read from the archive.
	send := func(who, room, text string) rig.Result {
		return d.runSSH(t, who, who, "n1", text, "send", "--lines", room)
	}
	checkHistory := func() {
		t.Helper()
		for _, node := range nodeNames() {
			if r := d.runSSH(t, "alice", "alice", node, "", "history", "team"); strings.Count(r.Out, "worth keeping") != kept {
				t.Fatalf("history on %s: %s", node, r)
			}
		}
	}
	for room, who := range map[string]string{"team": "alice", "logs": "bob", "builds": "bob"} {
		d.runSSH(t, who, who, "n1", "", "join", room).Want(t, exitOK)
	}
	send("alice", "team", strings.Repeat("worth keeping\n", kept)).Want(t, exitOK)
	send("bob", "logs", "too little to make room\n").Want(t, exitOK)
	// Use text that adds almost nothing to the search index, so that building the index does not change the free
	// space.
	longLine := strings.Repeat("x", 3868) + "\n"
	send("bob", "builds", strings.Repeat(longLine, 1400)).Want(t, exitOK)
	checkHistory()

	// The restart empties each node's write-ahead log. Erasing messages that are still in that log would free
	// nothing, because fillDisks already counts the log as free space.
	d.restartOnSmallDisks(t, "128m")
	checkHistory()
	d.runAdmin(t, "status", "--strict").Want(t, exitOK)

	// As the disks fill up, the nodes first warn and then reject messages.
	awaitDegraded := func(text string) {
		t.Helper()
		rig.Eventually(t, waitTimeout, "status --strict fails with: "+text, func() bool {
			r := d.runAdmin(t, "n1", "status", "--strict")
			return r.Exit == exitDegraded && strings.Contains(r.Err, text)
		})
	}
	d.fillDisks(t, 20e6)
	awaitDegraded("the disk of n1 is almost full")
	send("bob", "builds", "accepted\n").Want(t, exitOK)
	d.fillDisks(t, -1e6)
	awaitDegraded("New messages are refused")
	send("bob", "builds", "refused\n").Want(t, exitNoLeader, "disk is full")
	for _, line := range []string{"the disk is almost full", "new messages are refused"} {
		if log, _ := os.ReadFile(d.path("n1", "log")); !strings.Contains(string(log), line) {
			t.Errorf("the log lacks %q", line)
		}
	}

	// New users can still claim nicknames. Their messages are rejected with the reason.
	checkHistory()
	carol := d.logIn(t, "carol", "n1")
	carol.sendLine("is there room")
	carol.waitFor("disk is full", waitTimeout)
	addr, secretFile := ports.FreeAddr(t), filepath.Join(d.base, "secret")
	d.launchAndAwaitOutput(t, "Listening on", program, "webhook", "alerts@n1", "-F", d.keylessConfig(t), "-i", d.keyPath(t, "alerts"),
		"--room", "lobby", "--listen", addr, "--secret-file", secretFile)
	secret, _ := os.ReadFile(secretFile)
	if status := postJSON("http://"+addr+"/"+strings.TrimSpace(string(secret)), `{"text":"alert"}`); status != http.StatusServiceUnavailable {
		t.Errorf("the webhook answers %d", status)
	}

	// Adapt the runbook's commands to these small disks, and confirm each erasure with --yes.
	typed := strings.NewReplacer("sudo moniker", program, "2GB", "1MB --yes", "delete logs", "delete logs --yes")
	operate := func(line string) rig.Result {
		return run(t, d.env, "", "sh", "-c", fmt.Sprintf("cd %s && MONIKER_DIR=%s %s", d.base, d.path("n1"), typed.Replace(line)))
	}
	steps := diskRunbook(t)
	check := steps[len(steps)-1]
	operate(check).Want(t, exitOK, "refused")
	for _, line := range steps[:len(steps)-1] {
		operate(line).Want(t, exitOK)
	}
	rig.Eventually(t, time.Minute+waitTimeout, "erasing has made room", func() bool {
		status, _, _ := strings.Cut(operate(check).Out, "Safe to stop") // that line repeats one of the warnings
		return strings.Count(status, "almost full") == len(nodeNames()) && !strings.Contains(status, "refused")
	})
	carol.confirmHeldLine()
	carol.waitForMessage("carol", "is there room", waitTimeout)
	checkHistory()

	for _, node := range nodeNames() {
		if err := os.Remove(d.path(node, ballastFile)); err != nil {
			t.Fatal(err)
		}
	}
	rig.Eventually(t, waitTimeout, "the warning ends", func() bool { return d.runAdmin(t, "n1", "status", "--strict").Exit == exitOK })
}
