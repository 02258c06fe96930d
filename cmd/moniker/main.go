package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"moniker/cmd/moniker/app"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/resources"
)

func main() { os.Exit(run(context.Background())) }

// run runs the program and returns its exit status.
func run(ctx context.Context) int {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // stop catching signals after the first one, so that a second Ctrl-C ends the process at once
	resources.TuneGC()
	return app.Main(ctx, os.Args[1:], cmdio.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
}
