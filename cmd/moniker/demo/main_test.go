package demo_test

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"moniker/cmd/moniker/app"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/demo"
)

// TestMain is in package demo_test, because it runs the whole program, and package app
// imports demo.
func TestMain(m *testing.M) {
	switch os.Getenv(demo.RoleVariable) {
	case "node":
		os.Exit(cli.Print(os.Stderr, demo.RunFakeNode(os.Args[1:])))
	case "demo":
		os.Exit(cli.Print(os.Stderr, demo.RunChildDemo(os.Args[1], os.Args[2])))
	case "moniker":
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		context.AfterFunc(ctx, stop)
		os.Exit(app.Main(ctx, os.Args[1:], cmdio.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
	}
	os.Exit(m.Run())
}
