package e2e

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

// demoOnSmallDisks starts a demo in which each node has a file system of its own.
func demoOnSmallDisks(t *testing.T, size string) *demo {
	t.Helper()
	rig.RequireTools(t, "ssh", "ssh-keygen", "cp")
	d := demoOfTest(t)
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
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
	return d
}

// randomLines returns lines that are almost as long as a message may be.
func randomLines(n int) string {
	var text strings.Builder
	line := make([]byte, 2900)
	for range n {
		rand.Read(line)
		text.WriteString(base64.StdEncoding.EncodeToString(line) + "\n")
	}
	return text.String()
}

func TestOperatorFreesThreeFullDisksByTheManual(t *testing.T) {
	if long.Race {
		t.Skip("with the race detector it takes minutes to fill the disks")
	}
	const exitDegraded, kept = 6, 100
	d := demoOnSmallDisks(t, "128m")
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
	send("alice", "team", strings.Repeat("worth keeping\n", kept)).Want(t, exitDone)
	send("bob", "logs", "too little to make room\n").Want(t, exitDone)
	d.admin(t, "status", "--strict").Want(t, exitDone)

	// The warning comes first, and then the refusal.
	var last rig.Result
	warned := false
	for last.Exit == exitDone {
		last = send("bob", "builds", randomLines(200))
		r := d.admin(t, "status", "--strict")
		warned = warned || (last.Exit == exitDone && r.Exit == exitDegraded && strings.Contains(r.Err, "almost full"))
	}
	last.Want(t, exitNoLeader, "disk is full")
	if !warned {
		t.Error("status --strict did not fail while messages were accepted")
	}
	d.admin(t, "n1", "status", "--strict").Want(t, exitDegraded, "New messages are refused", "A disk fills")
	t.Log(d.admin(t, "n1", "status").Out)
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
	inLane(t) // other tests run until retention has begun
	rig.Eventually(t, time.Minute+2*waitMax, "the disks have room", func() bool {
		r := operate(steps[len(steps)-1])
		return r.Exit == exitDone && !strings.Contains(r.Out, "refused")
	})
	carol.press("\r")
	carol.hears("carol", "is there room", waitMax)
	checkHistory()
}
