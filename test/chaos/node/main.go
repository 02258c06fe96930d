// Command node is a moniker node for chaos runs. It runs the same code as `moniker serve`, but its
// wall clock and its connections to other nodes can be manipulated.
//
// The file named by MONIKER_CHAOS_CLOCK contains an offset for the wall clock, for example "-30s". The offset takes
// effect as soon as it is written. The file is needed because no tool can shift the wall clock of a Go process from
// outside. MONIKER_CHAOS_WAYS ("ADDR=ADDR,...") makes the node dial another address instead of the given one, so that
// a proxy can be placed between two nodes. MONIKER_CHAOS_ORDER names the file with hold requests for package relay,
// and MONIKER_CHAOS_ZONE names the zone file for package resolver.
//
// The node writes its number of goroutines to the file MONIKER_CHAOS_COUNT every second. With --autopsy it does not
// run as a node, but prints the state in its data directory.
//
// The node ends when its standard input is closed, so that it never outlives the run.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"io"
	"net"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/app"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/test/chaos/autopsy"
	"moniker/test/chaos/relay"
	"moniker/test/chaos/resolver"
	"moniker/transport"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	os.Exit(serve(ctx))
}

func serve(ctx context.Context) int {
	c := config.Config{Stdout: os.Stdout}
	token, at := "", uint64(0)
	flag.StringVar(&c.Dir, "dir", "", "the node's folder")
	flag.StringVar(&c.Name, "name", "", "its name")
	flag.StringVar(&c.SSH, "ssh", "", "HOST:PORT for people")
	flag.StringVar(&c.Peer, "peer", "", "HOST:PORT for other nodes")
	flag.StringVar(&c.AdvertisePeer, "advertise-peer", "", "HOST:PORT that other nodes dial")
	flag.BoolVar(&c.Init, "init", false, "make a new cluster")
	flag.StringVar(&c.Join, "join", "", "enter the cluster of the node at HOST:PORT")
	flag.StringVar(&token, "token", "", "@FILE with the join token")
	flag.Uint64Var(&at, "autopsy", 0, "do not run: read the folder, as it was at this index of the log, and print it")
	flag.Parse()
	if at > 0 {
		return printStoredState(c.Dir, at)
	}
	var err error
	if c.Token, err = config.NewTokenLoader(token, "", os.ReadFile); err != nil {
		return cli.Print(os.Stderr, err)
	}
	c.Clock = &skewedClock{Clock: cluster.SystemClock(), path: os.Getenv("MONIKER_CHAOS_CLOCK")}
	r := relay.New(os.Getenv("MONIKER_CHAOS_ORDER"), c.Name)
	go r.Watch(ctx)
	c.Network = redirectingNetwork{transport.TCP{}, parseRedirects(os.Getenv("MONIKER_CHAOS_WAYS")), r, os.Getenv("MONIKER_CHAOS_ZONE")}
	if path := os.Getenv("MONIKER_CHAOS_COUNT"); path != "" {
		go reportGoroutineCount(ctx, path)
	}
	if err := app.Serve(ctx, c); err != nil {
		return cli.Print(os.Stderr, err)
	}
	return cli.Done
}

// printStoredState prints the state in the data directory of a stopped node.
func printStoredState(dir string, at uint64) int {
	body, err := autopsy.ReadState(dir, at)
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(body)
	}
	if err != nil {
		return cli.Print(os.Stderr, err)
	}
	return cli.Done
}

// reportGoroutineCount writes the number of goroutines to a file every second.
func reportGoroutineCount(ctx context.Context, path string) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			os.WriteFile(path, strconv.AppendInt(nil, int64(runtime.NumGoroutine()), 10), 0o600)
		}
	}
}

const offsetReloadInterval = 20 * time.Millisecond

// skewedClock is the system clock with an offset for the wall clock.
type skewedClock struct {
	cluster.Clock
	path       string // file with the offset
	offset     atomic.Int64
	nextReload atomic.Int64 // monotonic time at which to read the file again
}

// Now returns the wall clock time plus the offset in the file.
func (c *skewedClock) Now() time.Time {
	if mono := int64(c.Mono()); c.path != "" && mono >= c.nextReload.Load() {
		c.nextReload.Store(mono + int64(offsetReloadInterval))
		data, _ := os.ReadFile(c.path)
		off, _ := time.ParseDuration(strings.TrimSpace(string(data))) // no file means no offset
		c.offset.Store(int64(off))
	}
	return c.Clock.Now().Add(time.Duration(c.offset.Load()))
}

// redirectingNetwork is a TCP network that can redirect a dial to a different address. Its connections pass through a
// relay, which can delay their data.
type redirectingNetwork struct {
	transport.TCP
	redirects map[string]string
	relay     *relay.Relay
	zoneFile  string // file with the host names
}

// Dial connects to addr. If a redirect is configured for addr, Dial connects to the redirect's target instead.
func (n redirectingNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	addr, err := resolver.Resolve(ctx, n.zoneFile, addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	conn, err := n.TCP.Dial(ctx, cmp.Or(n.redirects[addr], addr))
	if err != nil {
		return nil, err
	}
	return n.relay.Wrap(conn, addr), nil
}

func parseRedirects(text string) map[string]string {
	to := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		if from, at, ok := strings.Cut(pair, "="); ok {
			to[from] = at
		}
	}
	return to
}
