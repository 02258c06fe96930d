package config

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/rig"
)

func TestSiblingOfMountPointIsUsedButNotCreated(t *testing.T) {
	c, sibling := newSiblingConfig(t)
	if err := syscall.Mount("tmpfs", c.Dir, "tmpfs", 0, "size=1m"); err != nil {
		rig.SkipUnavailable(t, "this user cannot mount: "+err.Error())
	}
	t.Cleanup(func() { must(t, syscall.Unmount(c.Dir, 0)) })
	if dir, err := c.SiblingBackupDir(datadir.Record{}); dir != "" || err == nil || !strings.Contains(err.Error(), "volume of its own") {
		t.Errorf("it backs up to %q: %v", dir, err)
	}
	must(t, os.Mkdir(sibling, 0o700))
	if dir, err := c.SiblingBackupDir(datadir.Record{}); dir != sibling {
		t.Errorf("with the operator's directory, it backs up to %q: %v", dir, err)
	}
}
