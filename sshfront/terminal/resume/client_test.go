package resume

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/terminal/line"
	"moniker/test/support/fake"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// startScriptedNode returns the address of a node that accepts one terminal, writes frames to it, and
// closes the session.
func startScriptedNode(t *testing.T, frames []byte) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { ln.Close(); <-done })
	go func() {
		defer close(done)
		nc, err := ln.Accept()
		ln.Close()
		if err != nil {
			return
		}
		defer nc.Close()
		conf := &ssh.ServerConfig{NoClientAuth: true}
		conf.AddHostKey(fake.Key("host"))
		_, channels, requests, err := ssh.NewServerConn(nc, conf)
		if err != nil {
			return
		}
		go func() { // exits when the connection ends
			for r := range requests {
				_ = r.Reply(true, ssh.Marshal(Ready{Node: "n"}))
			}
		}()
		for opened := range channels {
			ch, requests, err := opened.Accept()
			if err != nil {
				return
			}
			for r := range requests {
				_ = r.Reply(true, nil)
				if r.Type == ResumeRequest {
					_, _ = ch.Write(frames)
					ch.Close()
				}
			}
		}
	}()
	return ln.Addr().String()
}

func dialScriptedNode(_ context.Context, address string) (*ssh.Client, error) {
	return ssh.Dial("tcp", address, testkey.ClientConfig(""))
}

// A node dies after sending output but before sending the matching state. The next node writes that output again, and
// it must appear only once.
func TestFailoverDiscardsOutputReceivedAfterLastStateUpdate(t *testing.T) {
	output := func(dst []byte, text string) []byte { return AppendFrame(dst, Output, []byte(text)) }
	state := func(dst []byte) []byte { return AppendJSON(dst, Fields, State{Typed: &Typed{}}) }
	dies := startScriptedNode(t, output(state(output(nil, "first line")), "second line"))
	next := startScriptedNode(t, AppendJSON(state(output(nil, "second line")), End, Ending{}))
	ctx, cancel := context.WithTimeout(t.Context(), fake.Patience)
	defer cancel()
	var screen fake.Tape
	status, err := Run(ctx, Config{
		Nodes: []string{dies, next},
		Dial:  dialScriptedNode,
		Open: func(string) (Terminal, error) {
			return Terminal{Screen: &screen, Term: "xterm", Size: func() (int, int) { return 80, 24 }}, nil
		},
	})
	if status != 0 || err != nil {
		t.Fatalf("status %d: %v", status, err)
	}
	for _, text := range []string{"first line", "second line"} {
		if n := strings.Count(screen.String(), text); n != 1 {
			t.Errorf("%q is drawn %d times in %q", text, n, screen.String())
		}
	}
}

// The configured node dies. Each test case specifies what happens when the client redials that node and when it dials
// a node from Config.Learned.
func TestFailoverTriesDiscoveredNodesWithoutBlockingOnThem(t *testing.T) {
	long.SkipIfShort(t, "it waits between real attempts to connect")
	down, refusal := errors.New("down"), &RefusedError{errors.New("another host key")}
	for name, c := range map[string]struct {
		named   []error // results of redialling the configured node, with the last one repeating; nil means success
		learned error   // result of dialling the learned node; nil means success, context.Canceled means that it hangs
		status  int
	}{
		"the terminal continues at a learned node":                {[]error{down}, nil, 0},
		"also if the named node refuses":                          {[]error{refusal}, nil, 0},
		"a silent learned node does not hold up the named one":    {[]error{down, down, down, nil}, context.Canceled, 0},
		"a learned node that refuses does not end the search":     {[]error{down, down, down, nil}, refusal, 0},
		"a learned node that is down does not put off the ending": {[]error{refusal}, down, exitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			state := AppendJSON(nil, Fields, State{Typed: &Typed{}})
			dies, next := startScriptedNode(t, state), startScriptedNode(t, AppendJSON(nil, End, Ending{}))
			ctx, cancel := context.WithTimeout(t.Context(), fake.Patience)
			defer cancel()
			var dials atomic.Int64
			status, err := Run(ctx, Config{
				Nodes: []string{"named"}, Learned: func() []string { return []string{"learned"} },
				Dial: func(ctx context.Context, node string) (*ssh.Client, error) {
					address, err := next, c.learned
					if node == "named" {
						if n := int(dials.Add(1)); n == 1 {
							address, err = dies, nil
						} else {
							err = c.named[min(n-2, len(c.named)-1)]
						}
					}
					if errors.Is(err, context.Canceled) {
						<-ctx.Done()
					}
					if err != nil {
						return nil, err
					}
					return dialScriptedNode(ctx, address)
				},
				Open: func(string) (Terminal, error) {
					return Terminal{Screen: new(fake.Tape), Term: "xterm", Size: func() (int, int) { return 80, 24 }}, nil
				},
			})
			if status != c.status || (status != 0) != errors.Is(err, refusal) || ctx.Err() != nil {
				t.Errorf("status %d, want %d: %v, %v", status, c.status, err, ctx.Err())
			}
		})
	}
}

func TestRefusedClientPrintsAllUnsentText(t *testing.T) {
	state := AppendJSON(nil, Fields, State{
		Typed:  &Typed{Lines: []Line{{Text: "in flight"}, {Key: "a", Drafted: true}}, Back: []string{"returned"}},
		Drafts: &[]Draft{{Place: "#ops", Lines: []string{"parked"}}},
		Live:   &line.Live{Width: 80, Height: 24, Draft: "be", Cursor: 2},
	})
	want := "It is not known whether this was sent: in flight\r\nNot sent: returned\r\nNot sent: parked\r\n" +
		"Not sent: begun\r\nNot sent: left behind\r\nNot sent: two\r\nrows\r\n"
	for _, term := range []string{"xterm", "dumb"} {
		dies, keys, refusal := startScriptedNode(t, state), make(chan []byte), &RefusedError{errors.New("no")}
		var screen fake.Tape
		var dials atomic.Int64
		status, err := Run(t.Context(), Config{
			Nodes: []string{dies},
			Dial: func(ctx context.Context, address string) (*ssh.Client, error) {
				if dials.Add(1) == 1 {
					return dialScriptedNode(ctx, address)
				}
				keys <- []byte("gun\rleft behind\x1b2two\x1b\rrows")
				return nil, refusal
			},
			Open: func(string) (Terminal, error) {
				return Terminal{Keys: keys, Screen: &screen, Term: term, Size: func() (int, int) { return 80, 24 }}, nil
			},
		})
		if status != exitFailed || !errors.Is(err, refusal) || !strings.HasSuffix(screen.String(), want+line.End) {
			t.Errorf("%s: status %d, %v, and the screen has %q", term, status, err, screen.String())
		}
	}
}

func TestDiscoveredNodeErrorsAreShownExceptNetworkErrors(t *testing.T) {
	long.SkipIfShort(t, "it waits between real attempts to connect")
	t.Parallel()
	dies := startScriptedNode(t, AppendJSON(nil, Fields, State{Typed: &Typed{}, Live: &line.Live{Width: 200, Height: 24}}))
	errs := map[string]error{"n2": &RefusedError{errors.New("another host key")}, "n3": ErrKey, "n4": notReadyError("no majority"),
		"n5": DisconnectError("full"), "far": errors.New("down")}
	ctx, cancel := context.WithCancel(t.Context())
	var screen fake.Tape
	done := make(chan struct{})
	defer func() { cancel(); <-done }()
	go func() {
		defer close(done)
		_, _ = Run(ctx, Config{
			Nodes: []string{dies}, Learned: func() []string { return []string{"n2", "n3", "n4", "n5", "far"} },
			Dial: func(ctx context.Context, address string) (*ssh.Client, error) {
				if err := errs[address]; err != nil {
					return nil, err
				}
				return dialScriptedNode(ctx, address)
			},
			Open: func(string) (Terminal, error) {
				return Terminal{Screen: &screen, Term: "xterm", Size: func() (int, int) { return 200, 24 }}, nil
			},
		})
	}()
	shown, _ := screen.Await(func(text string) bool { return strings.Contains(text, "n2: ") })
	for node, err := range errs {
		if strings.Contains(shown, node+": "+err.Error()) != (node != "far") {
			t.Errorf("the error of %s, in %q", node, shown)
		}
	}
}

// recordDialsAfterNodeLoss simulates the loss of nodes[0] while all nodes are down, and returns the addresses that
// the client dials.
func recordDialsAfterNodeLoss(t *testing.T, nodes, learned []string) (dialled <-chan string) {
	ctx, cancel := context.WithCancel(t.Context())
	dials := make(chan string, 100)
	c := &client{ctx: ctx, events: make(chan func()), Config: Config{
		Nodes: nodes, Learned: func() []string { return learned },
		Dial: func(_ context.Context, node string) (*ssh.Client, error) {
			dials <- node
			return nil, errors.New("down")
		},
	}}
	t.Cleanup(func() { cancel(); c.running.Wait() })
	c.beginNodeSearch(nodes[0], false)
	(<-c.events)() // the first node has failed
	return dials
}

func TestFailoverSpreadsClientsAcrossRemainingNodes(t *testing.T) {
	first := map[string]int{}
	for range 100 {
		first[<-recordDialsAfterNodeLoss(t, []string{"n1", "n2", "n3"}, nil)]++
	}
	if first["n1"] > 0 || first["n2"] == 0 || first["n3"] == 0 {
		t.Errorf("tried first: %v", first)
	}
}

func TestDiscoveredNodeIsTriedImmediatelyAfterConfiguredNodeFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		dialled := recordDialsAfterNodeLoss(t, []string{"named"}, []string{"learned"})
		if got := <-dialled + " " + <-dialled; got != "named learned" || time.Since(began) > 0 {
			t.Errorf("%s, after %v", got, time.Since(began))
		}
	})
}

func TestKeepalivesAreInfrequentUnlessInputIsPending(t *testing.T) {
	conn, err := dialScriptedNode(t.Context(), startScriptedNode(t, nil))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for typed, want := range map[string]int{"": 2, "a": 2 * keepaliveTicks} {
		c := &client{ctx: t.Context(), events: make(chan func()), link: &nodeSession{node: &node{conn: conn}}, unacked: []byte(typed)}
		questions := 0
		for range 2 * keepaliveTicks {
			c.tick()
			if c.link.keepalivePending {
				questions++
				(<-c.events)() // handle the keepalive reply
			}
		}
		if questions != want {
			t.Errorf("%d questions while %q waits, want %d", questions, typed, want)
		}
	}
}

func TestNodeThatIsLostBeforeFirstPromptIsReported(t *testing.T) {
	long.SkipIfShort(t, "the notice comes after a second")
	t.Parallel()
	dies := startScriptedNode(t, nil)
	ctx, cancel := context.WithCancel(t.Context())
	var screen fake.Tape
	done := make(chan struct{})
	defer func() { cancel(); <-done }()
	go func() {
		defer close(done)
		_, _ = Run(ctx, Config{Nodes: []string{dies}, Dial: dialScriptedNode, Open: func(string) (Terminal, error) {
			return Terminal{Screen: &screen, Term: "xterm", Size: func() (int, int) { return 200, 24 }}, nil
		}})
	}()
	if shown, ok := screen.Await(func(text string) bool { return strings.Contains(text, "reconnecting: "+dies) }); !ok {
		t.Errorf("the screen has %q", shown)
	}
}
