// Moniker is a chat server over SSH in which every name has exactly one owner, on all nodes
// and after every crash.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"moniker/cmd/moniker/app"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // so that a second Ctrl-C ends the process at once
	app.PaceCollector()
	os.Exit(app.Main(ctx, os.Args[1:], app.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}
