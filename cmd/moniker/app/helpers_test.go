package app

import (
	"bytes"
	"context"
	"regexp"
	"strings"
	"sync"
	"testing"

	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/test/support/long"
	"moniker/test/support/rig"
)

// startNode runs a node until stop is called. stop returns the node's error.
func startNode(t *testing.T, c config.Config) (out *rig.Output, stop func() error) {
	t.Helper()
	long.SkipIfShort(t, "it waits for a real node")
	ctx, cancel := context.WithCancel(t.Context())
	out = new(rig.Output)
	c.Stdout = out
	done := make(chan error, 1)
	go func() { done <- serve(ctx, c) }()
	var once sync.Once
	var err error
	stop = func() error {
		once.Do(func() {
			cancel()
			err = <-done
		})
		return err
	}
	t.Cleanup(func() { stop() })
	return out, stop
}

// runMoniker runs a command line as main does.
func runMoniker(t *testing.T, args ...string) (exit int, out, errs string) {
	t.Helper()
	var o, e bytes.Buffer
	exit = Main(t.Context(), args, cmdio.Streams{In: strings.NewReader(""), Out: &o, Err: &e})
	return exit, o.String(), testEnvWarning.ReplaceAllString(e.String(), "")
}

// testEnvWarning matches the warning that serve prints about MONIKER_CI and MONIKER_LONG, which only select tests.
var testEnvWarning = regexp.MustCompile(`.*MONIKER_(CI|LONG) is no option.*\n`)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
