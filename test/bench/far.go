package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

const (
	networkPause = 2 * time.Second
	noFault      = "without the fault"
)

// farBench is a benchmark of a distant client. The first node leads, and has a nearby user who reads the room. The
// client is given the two followers, and learns the leader from them.
type farBench struct {
	*bench
	*processGroup
	network   *farNetwork
	program   []string // the start of a client's command line
	sshConfig string
	followers []string // the addresses at which the client reaches the second and the third node
	dropping  string   // an address that drops all packets
	reader    *clientPool
	read      chan time.Duration // the timestamp of each line on the reader's screen
}

// clientStarter starts a client with a list of hosts, and returns when the client is ready.
type clientStarter func(hosts []string) (*farClient, error)

// fault starts a fault for a client that is connected to the given node, and returns the function that ends it.
type fault func(node int) (end func() error, err error)

func measureFarClients(b *bench) error {
	return b.withGroup(func(g *processGroup) error {
		f := &farBench{bench: b, processGroup: g, network: &farNetwork{open: map[net.Conn]int{}}, reader: newClientPool()}
		defer f.network.close()
		defer f.reader.disconnect()
		dropping, err := listenAndDrop()
		if err != nil {
			return err
		}
		defer dropping.Close()
		f.dropping = dropping.Addr().String()
		if err := f.setUp(); err != nil {
			return err
		}
		return errors.Join(f.measureClient("chat", f.startChat), f.measureClient("webhook", f.startWebhook))
	})
}

// setUp starts three nodes that advertise the addresses of their proxies, and logs the reader in.
func (f *farBench) setUp() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	f.program = []string{self, childArg, "client"}
	if f.clientProgram != "" {
		f.program = []string{f.clientProgram}
	}
	for i := range 3 {
		addr, err := f.network.addProxy(i, f.clientAddr(i))
		if err != nil {
			return err
		}
		f.advertised = append(f.advertised, addr)
	}
	f.followers = f.advertised[1:]
	f.sshConfig, err = writeSSHConfig(f.dir)
	if err := errors.Join(err, startMoniker(f.processGroup, 3, nil)); err != nil {
		return err
	}
	f.read = make(chan time.Duration, 1024) // more than a run sends, so that the reader never blocks
	f.reader.onTimestamp = func(_ int, sent time.Duration) { f.read <- sent }
	return f.reader.addListeners(f.clientAddrs(), 0, 1, 1)
}

// measureClient measures the selected rows for one client program.
func (f *farBench) measureClient(name string, start clientStarter) error {
	if _, err := f.timeStart(start, f.followers); err != nil { // a first login also stores the host key and registers
		return fmt.Errorf("%s: %w", name, err)
	}
	for _, row := range []struct {
		what    string
		measure func(what string) error
	}{
		{"start, the first host drops packets", func(what string) error { return f.measureStart(what, start, f.dropping) }},
		{"start, the first host is frozen", func(what string) error { return f.measureStart(what, start, f.followers[0]) }},
		{"post, its node falls silent", func(what string) error { return f.measurePost(what, start, f.freeze) }},
		{"post, its node is killed", func(what string) error { return f.measurePost(what, start, f.kill) }},
		{"post, its network pauses for 2 s", func(what string) error { return f.measurePost(what, start, f.pause) }},
	} {
		what := name + ": " + row.what
		if !f.rows.MatchString(what) {
			continue
		}
		if _, err := f.runAdmin("node lead " + nodeName(0)); err != nil { // a loaded machine can cause an election
			return err
		}
		if err := row.measure(what); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
	return nil
}

// measureStart measures a start without a fault. It then freezes the first follower, lists the dark address in its
// place, and measures again.
func (f *farBench) measureStart(what string, start clientStarter, dark string) error {
	usual, err := f.timeStart(start, f.followers)
	if err != nil {
		return err
	}
	thaw, err := f.freeze(1)
	if err != nil {
		return err
	}
	took, err := f.timeStart(start, []string{dark, f.followers[1]})
	if err := errors.Join(err, thaw()); err != nil {
		return err
	}
	f.add(what, "ms", millis(took)).withBaseline(noFault, millis(usual))
	f.add(what+": difference", "ms", millis(took-usual))
	return nil
}

// timeStart returns how long a client takes until it is ready. It checks that the client can post, and stops it.
func (f *farBench) timeStart(start clientStarter, hosts []string) (time.Duration, error) {
	began := time.Now()
	c, err := start(hosts)
	if err != nil {
		return 0, err
	}
	defer c.stop()
	took := time.Since(began)
	_, err = f.timePost(c)
	return took, err
}

// measurePost measures a post without a fault, and one that is sent as the fault begins.
func (f *farBench) measurePost(what string, start clientStarter, begin fault) error {
	c, err := start(f.followers)
	if err != nil {
		return err
	}
	defer c.stop()
	before, node, err := f.network.awaitOnlyConnection()
	if err != nil {
		return err
	}
	usual, err := f.timePost(c)
	if err != nil {
		return err
	}
	took, err := f.timePostDuring(c, node, begin)
	if err != nil {
		return err
	}
	after, _, err := f.network.awaitOnlyConnection()
	if err != nil {
		return err
	}
	moves := 0.0
	if after != before {
		moves = 1
	}
	f.add(what, "ms", millis(took)).withBaseline(noFault, millis(usual))
	f.add(what+": in round trips", "", took.Seconds()/roundTrip.Seconds())
	f.add(what+": left its connection", "of 1", moves)
	return nil
}

// timePostDuring begins a fault, and returns the time of the next post. The reader sends a line meanwhile. It returns
// an error if either is lost or repeated.
func (f *farBench) timePostDuring(c *farClient, node int, begin fault) (time.Duration, error) {
	end, err := begin(node)
	if err != nil {
		return 0, err
	}
	incoming := fmt.Sprintf("meanwhile-%d", time.Since(f.reader.startedAt))
	_, typeErr := io.WriteString(f.reader.keyboards[0], incoming+"\r")
	took, err := f.timePost(c)
	if err := errors.Join(typeErr, err, end()); err != nil {
		return 0, err
	}
	// A thawed node still reads the post from its old connection. The next post reveals a second copy.
	if _, err := f.timePost(c); err != nil || !c.showsLines {
		return took, err
	}
	if err := c.AwaitOutput(incoming, defaultTimeout); err != nil {
		return 0, err
	}
	if copies := strings.Count(c.Out.String(), incoming); copies > 1 {
		return 0, fmt.Errorf("the client has shown a line %d times: %q", copies, c.Out.Tail())
	}
	return took, nil
}

// timePost returns the time until a post is on the reader's screen, and a webhook has also answered its sender. It
// returns an error if the post is lost, or if an earlier post appears again.
func (f *farBench) timePost(c *farClient) (time.Duration, error) {
	sent := time.Since(f.reader.startedAt)
	if err := c.send(messageSentAt(sent)); err != nil {
		return 0, fmt.Errorf("%w: %q", err, c.Err.Tail())
	}
	select {
	case read := <-f.read:
		if read != sent {
			return 0, fmt.Errorf("the post %q is repeated", messageSentAt(read))
		}
		return time.Since(f.reader.startedAt) - sent, nil
	case <-time.After(defaultTimeout):
		return 0, fmt.Errorf("a post is lost: %q", c.Out.Tail()+c.Err.Tail())
	}
}

// freeze stops a node's process. Its connections stay open, and its kernel accepts new ones.
func (f *farBench) freeze(node int) (end func() error, err error) {
	p := f.nodes[node].proc
	return func() error { return errors.Join(p.Signal(syscall.SIGCONT), f.awaitHealthy()) }, p.Signal(syscall.SIGSTOP)
}

func (f *farBench) kill(node int) (end func() error, err error) {
	p := f.nodes[node]
	p.stop(syscall.SIGKILL)
	p.args = []string{childArg, "moniker", "--dir", f.dataDir(node), "--advertise-ssh", f.advertised[node]} // the join token is spent
	return func() error { return errors.Join(p.start(), f.awaitHealthy()) }, nil
}

func (f *farBench) pause(int) (end func() error, err error) {
	f.network.pause(networkPause)
	return func() error { return nil }, nil
}

// awaitHealthy waits until each node admits a user.
func (f *farBench) awaitHealthy() error {
	c := newClientPool()
	defer c.disconnect()
	return c.addSpeakers(f.clientAddrs(), len(f.nodes), speakerName)
}
