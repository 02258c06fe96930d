package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// mountHungShare mounts a FUSE file system that never answers, like a network share whose server is down.
func mountHungShare(t *testing.T, dir string) {
	t.Helper()
	fuse, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		rig.SkipUnavailable(t, "no FUSE: "+err.Error())
	}
	t.Cleanup(func() { fuse.Close() })
	if err := syscall.Mount("share", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", fuse.Fd())); err != nil {
		rig.SkipUnavailable(t, "only root can mount a share: "+err.Error())
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

func TestNodeStartsServesAndStopsWhileBackupShareHangs(t *testing.T) {
	long.Only(t, "each start waits for the share")
	d, share := prepareDemo(t), t.TempDir()
	mountHungShare(t, share)
	n := &rig.Node{
		Name: "n1", Dir: filepath.Join(d.base, "data"), SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t),
		Program: program, Timeout: waitTimeout, Env: d.env,
	}
	for _, flags := range [][]string{{"--init", "--backup-dir", filepath.Join(share, "chat")}, nil} { // the node remembers the option
		n.Start(t, flags...)
		n.RetryAdmin(t, "status", "--check")
		n.RetryAdmin(t, "backup", "--to", filepath.Join(d.base, "by-hand"))
		n.Stop(t, syscall.SIGTERM)
	}
}
