package stage

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"moniker/test/support/long"
	"moniker/test/support/rig"
)

// TestPowerCutLosesUnsyncedData checks that a simulated power failure preserves synced data and loses unsynced data.
// If unsynced data survived, the fault could not expose a missing fsync.
func TestPowerCutLosesUnsyncedData(t *testing.T) {
	long.Only(t, "it mounts a file system, as root")
	dir := filepath.Join(t.TempDir(), "n1")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(enterPrivateMountNamespace(), makeDisk(dir)); err != nil {
		rig.SkipUnavailable(t, "power failures cannot be simulated: "+err.Error())
	}
	t.Cleanup(func() {
		if err := unmount(dir, true); err != nil {
			t.Error(err)
		}
	})
	kept, lost := filepath.Join(dir, "kept"), filepath.Join(dir, "lost")
	write := func(path, text string, sync bool) error {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer f.Close()
		if _, err := f.WriteString(text); err != nil || !sync {
			return err
		}
		return f.Sync()
	}
	for _, err := range []error{write(kept, "first", true), write(kept, "later", false), write(lost, "words", false), cutPower(dir)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := write(kept, "after", true); err == nil {
		t.Error("fsync succeeds after the power cut")
	}
	n := &node{dir: dir}
	if err := n.powerOn(t.Context()); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(kept); string(text) != "first" {
		t.Errorf("after the power cut, the synced data is %q, %v", text, err)
	}
	if text, err := os.ReadFile(lost); len(text) > 0 {
		t.Errorf("data without fsync survived the power cut: %q, %v", text, err)
	}
}

// enterPrivateMountNamespace moves this goroutine's thread to a mount namespace of its own, so that its mounts
// are invisible elsewhere and end with it.
func enterPrivateMountNamespace() error {
	runtime.LockOSThread() // never unlocked, because other goroutines must not run in the namespace
	if err := unix.Unshare(unix.CLONE_FS | unix.CLONE_NEWNS); err != nil {
		return err
	}
	return unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
}
