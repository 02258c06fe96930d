package demo

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"moniker/sshfront"
	"moniker/test/support/cmdtest"
)

func TestDemoOpensItselfUnlessUserHasChosen(t *testing.T) {
	const unset = `{"value":"1","set_at":null}`
	for name, c := range map[string]struct {
		allowlist, keys string
		opens           bool
	}{
		"new or interrupted": {unset, "[]", true},
		"closed by a user":   {`{"value":"1","set_at":"2026-01-06T10:52:08Z"}`, "[]", false},
		"with listed keys":   {unset, "[{}]", false},
		"already open":       {`{"value":"0","set_at":null}`, "[]", false},
	} {
		var opened atomic.Bool
		d := &demo{Config: Config{Dir: t.TempDir()}}
		d.plan.Nodes = []nodeSpec{{Name: "n1"}}
		cmdtest.StartFakeNode(t, d.Dir, "n1", func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
			switch strings.Join(r.Args, " ") {
			case "setting get allowlist --json":
				io.WriteString(r.Stdout, c.allowlist)
			case "allow list --json":
				io.WriteString(r.Stdout, c.keys)
			case "setting set allowlist 0":
				opened.Store(true)
			}
			return 0
		})
		if err := d.openToAnyKey(t.Context(), 0); err != nil || opened.Load() != c.opens {
			t.Errorf("%s: opened is %v, and the error is %v", name, opened.Load(), err)
		}
	}
}
