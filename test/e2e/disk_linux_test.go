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
	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

// restartOnSmallDisks stops the demo, moves each node to a file system of its own, and starts the demo again.
func (d *demo) restartOnSmallDisks(t *testing.T, size string) {
	t.Helper()
	d.stop(t, syscall.SIGINT)
	for _, node := range nodes() {
		dir, old := d.path(node), filepath.Join(d.base, node)
		if err := errors.Join(os.Rename(dir, old), os.Mkdir(dir, 0o700)); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=0700,size="+size); err != nil {
			rig.Unavailable(t, "only root can mount a small file system: "+err.Error())
		}
		t.Cleanup(func() {
			if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
				t.Error(err)
			}
		})
		run(t, d.env, "", "cp", "-a", old+"/.", dir).Want(t, exitDone)
	}
	t.Cleanup(func() { // while the logs are still mounted
		d.stop(t, syscall.SIGINT)
		d.report(t)
	})
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
}

const otherFile = "other-file"

// fillDisks lets otherFile grow until each disk has some bytes more than its reserve. That is faster than messages.
// The archive's write-ahead log counts as free, because a checkpoint may empty it at any time.
func (d *demo) fillDisks(t *testing.T, beyondReserve int64) {
	t.Helper()
	for _, node := range nodes() {
		var disk syscall.Statfs_t
		if err := syscall.Statfs(d.path(node), &disk); err != nil {
			t.Fatal(err)
		}
		space := store.Space{Size: int64(disk.Blocks) * int64(disk.Bsize), Copies: store.Copies(d.path(node))}
		size := space.Size - space.Reserve() - beyondReserve
		used := run(t, d.env, "", "du", "-sB1", "--exclude", otherFile, "--exclude", "*-wal", d.path(node)).Out
		var bytes int64
		if _, err := fmt.Sscan(used, &bytes); err != nil {
			t.Fatal(err)
		}
		run(t, d.env, "", "fallocate", "-l", fmt.Sprint(size-bytes), d.path(node, otherFile)).Want(t, exitDone)
	}
}

func TestOperatorFreesThreeFullDisksByTheManual(t *testing.T) {
	if long.Race {
		t.Skip("the race detector makes megabytes of messages slow, and test/sim has the same refusals")
	}
	const exitDegraded, kept = 6, 100
	rig.RequireTools(t, "cp", "du", "fallocate")
	d := startDemo(t)
	d.change(t, "setting", "set", "rate.lines", "600000")
	d.change(t, "setting", "set", "limit.history.bytes", "4096") // so that history needs the archive
	send := func(who, room, text string) rig.Result {
		return d.pipe(t, who, who, "n1", text, "send", "--lines", room)
	}
	checkHistory := func() {
		t.Helper()
		for _, node := range nodes() {
			if r := d.pipe(t, "alice", "alice", node, "", "history", "team"); strings.Count(r.Out, "worth keeping") != kept {
				t.Fatalf("history on %s: %s", node, r)
			}
		}
	}
	for room, who := range map[string]string{"team": "alice", "logs": "bob", "builds": "bob"} {
		d.pipe(t, who, who, "n1", "", "join", room).Want(t, exitDone)
	}
	send("alice", "team", strings.Repeat("worth keeping\n", kept)).Want(t, exitDone)
	send("bob", "logs", "too little to make room\n").Want(t, exitDone)
	longLine := strings.Repeat("x", 3868) + "\n" // adds almost nothing to the search index, which is built at any time
	send("bob", "builds", strings.Repeat(longLine, 1400)).Want(t, exitDone)
	checkHistory()

	// A node that stops empties its write-ahead log. Erasing messages that are still there would gain nothing: see fillDisks.
	d.restartOnSmallDisks(t, "128m")
	checkHistory()
	d.admin(t, "status", "--strict").Want(t, exitDone)

	// The warning comes first, and then the refusal.
	awaitDegraded := func(text string) {
		t.Helper()
		rig.Eventually(t, waitMax, "status --strict fails with: "+text, func() bool {
			r := d.admin(t, "n1", "status", "--strict")
			return r.Exit == exitDegraded && strings.Contains(r.Err, text)
		})
	}
	d.fillDisks(t, 20e6)
	awaitDegraded("the disk of n1 is almost full")
	send("bob", "builds", "accepted\n").Want(t, exitDone)
	d.fillDisks(t, -1e6)
	awaitDegraded("New messages are refused")
	send("bob", "builds", "refused\n").Want(t, exitNoLeader, "disk is full")
	for _, line := range []string{"the disk is almost full", "new messages are refused"} {
		if log, _ := os.ReadFile(d.path("n1", "log")); !strings.Contains(string(log), line) {
			t.Errorf("the log lacks %q", line)
		}
	}

	// New users get names, and each of their messages gets the reason.
	checkHistory()
	carol := d.person(t, "carol", "n1")
	carol.say("is there room")
	carol.waitFor("disk is full", waitMax)
	addr, secretFile := ports.FreeAddr(t), filepath.Join(d.base, "secret")
	d.startNode(t, "Listening on", program, "webhook", "alerts@n1", "-F", d.keylessConfig(t), "-i", d.key(t, "alerts"),
		"--room", "ops", "--listen", addr, "--secret-file", secretFile)
	secret, _ := os.ReadFile(secretFile)
	if status := postJSON("http://"+addr+"/"+strings.TrimSpace(string(secret)), `{"text":"alert"}`); status != http.StatusServiceUnavailable {
		t.Errorf("the webhook answers %d", status)
	}

	// The operator chooses a size for these disks, and agrees to each erasure.
	typed := strings.NewReplacer("sudo moniker", program, "2GB", "1MB --yes", "delete logs", "delete logs --yes")
	operate := func(line string) rig.Result {
		return run(t, d.env, "", "sh", "-c", fmt.Sprintf("cd %s && MONIKER_DIR=%s %s", d.base, d.path("n1"), typed.Replace(line)))
	}
	steps := diskRunbook(t)
	for _, line := range steps[:len(steps)-1] {
		operate(line).Want(t, exitDone)
	}
	check := steps[len(steps)-1]
	rig.Eventually(t, time.Minute+2*waitMax, "erasing has made room", func() bool {
		r := operate(check)
		return strings.Count(r.Out, "almost full") == len(nodes()) && !strings.Contains(r.Out, "refused")
	})
	carol.press("\r")
	carol.hears("carol", "is there room", waitMax)
	checkHistory()

	for _, node := range nodes() {
		if err := os.Remove(d.path(node, otherFile)); err != nil {
			t.Fatal(err)
		}
	}
	rig.Eventually(t, waitMax, "the warning ends", func() bool { return operate(check).Exit == exitDone })
}
