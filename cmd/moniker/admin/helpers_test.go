package admin

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/test/memlog"
)

const (
	node1, node2, node3 = id.Node("SHA256:n1n1n1n1n1n1"), id.Node("SHA256:n2n2n2n2n2n2"), id.Node("SHA256:n3n3n3n3n3n3")
	inc1, inc2, inc3    = id.Incarnation(0x1f00000000000001), id.Incarnation(0x4f00000000000002), id.Incarnation(0x2f00000000000003)
	alice               = id.Identity("SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg")
	mallory             = id.Identity("SHA256:wKSXdhsXU3ntYzl8yYBUZVn6qEypyx7edzEXwxUItqw")
)

// fake is a node with a real state machine and no cluster.
type fake struct {
	*memlog.Log
	t          *testing.T
	readErr    error
	proposeErr error
	proposing  sync.Mutex
	failsFrom  id.Index // Propose fails once this entry is there; 0: never
	hang       bool     // Propose waits for ctx
	status     cluster.Status
	self       id.Incarnation
	led        []id.Node // arguments of Lead
	leadErr    error
	awaited    []id.Node // arguments of AwaitNoVote
	votes      bool      // AwaitNoVote fails
	raised     []uint64  // arguments of RaiseLevel
	raiseErr   error
	hostKeys   cluster.HostKeys
	newerKeys  *cluster.HostKeys // on other nodes
	fetchErr   error
	rotateErr  error
	events     ring
	looks      atomic.Int64 // calls of View
	age        atomic.Int64 // a time.Duration
	stopping   chan struct{}
}

func (f *fake) View(look func(*fsm.State)) {
	f.looks.Add(1)
	look(f.State)
}

func (f *fake) Read(context.Context) error { return f.readErr }

func (f *fake) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if !f.State.HasArchive() {
		return archival.Page{}, archival.ErrNone
	}
	return f.Archive.Select(ctx, q)
}

func (f *fake) Places(ctx context.Context) ([]archival.Usage, error) {
	if !f.State.HasArchive() {
		return nil, archival.ErrNone
	}
	return f.Archive.Places(ctx)
}

func (f *fake) Lead(_ context.Context, target id.Node) error {
	f.led = append(f.led, target)
	return f.leadErr
}

// AwaitNoVote returns an error at once if votes is set, instead of waiting for ctx.
func (f *fake) AwaitNoVote(_ context.Context, node id.Node) error {
	f.awaited = append(f.awaited, node)
	if f.votes {
		return context.DeadlineExceeded
	}
	return nil
}

func (f *fake) HostKeys() cluster.HostKeys { return f.hostKeys }

func (f *fake) SetHostKeys(_ context.Context, keys cluster.HostKeys) ([]string, error) {
	f.hostKeys = keys
	return []string{"n3"}, nil
}

func (f *fake) RotateCA(context.Context) (string, []string, error) {
	return "SHA256:new", []string{"n3"}, f.rotateErr
}

func (f *fake) Status(context.Context) cluster.Status { return f.status }

func (f *fake) RaiseLevel(_ context.Context, level uint64, _ id.Identity) error {
	f.raised = append(f.raised, level)
	return f.raiseErr
}

func (f *fake) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	if f.hang {
		<-ctx.Done()
		return fsm.Answer{}, cluster.ErrUnknown
	}
	if f.proposeErr != nil {
		return fsm.Answer{}, f.proposeErr
	}
	f.proposing.Lock()
	defer f.proposing.Unlock()
	if f.failsFrom > 0 && f.Index >= f.failsFrom {
		return fsm.Answer{}, cluster.ErrUnsent
	}
	return f.do(f.self, c), nil
}

// do applies a command, in the stream of from if the command is numbered.
func (f *fake) do(from id.Incarnation, c fsm.Command) fsm.Answer {
	out := f.Commit(from, c)
	f.events.publish(out.Events)
	return out.Answers[0]
}

func (f *fake) ok(from id.Incarnation, c fsm.Command) {
	f.t.Helper()
	if a := f.do(from, c); a.Code != fsm.OK {
		f.t.Fatalf("%T was refused with %d", c, a.Code)
	}
}

func (f *fake) pass(d time.Duration) {
	f.Now = f.Now.Add(id.Duration(d.Microseconds()))
}

// empty returns a cluster of n1 and n2 without users.
func empty(t *testing.T) *fake {
	f := &fake{Log: memlog.New(time.Date(2026, 1, 6, 10, 31, 0, 0, time.UTC)), t: t, self: inc1}
	f.age.Store(int64(41 * time.Second))
	f.ok(0, fsm.Found{Cluster: "c1", Node: node1, Name: "n1", Peer: "127.0.0.1:7201", SSH: "127.0.0.1:2201"})
	f.ok(0, fsm.Register{Node: node1, Incarnation: inc1, Peer: "127.0.0.1:7201", SSH: "127.0.0.1:2201", Version: fsm.Newest})
	f.ok(inc1, fsm.MakeToken{ID: "t1", Role: member.Voter, TTL: id.Minute})
	f.ok(inc1, fsm.AddMember{Token: "t1", Node: node2, Name: "n2", Peer: "127.0.0.1:7202", SSH: "127.0.0.1:2202"})
	f.ok(0, fsm.Register{Node: node2, Incarnation: inc2, Peer: "127.0.0.1:7202", SSH: "127.0.0.1:2202", Version: fsm.Newest})
	f.status = cluster.Status{
		Self: "n1", Leader: "n3", Term: 5, Quorum: true, Time: id.Time(72 * id.Minute), Level: 2,
		Nodes: []cluster.NodeStatus{
			{Name: "n1", ID: node1, Voter: true, Unheard: 6 * time.Second, Applied: 18224, Knows: 2, SSH: "127.0.0.1:2201", Peer: "127.0.0.1:7201"},
			{Name: "n2", ID: node2, Voter: true, Reachable: true, Applied: 18231, Knows: 2, Release: "v1.4.0", Sessions: 1, SSH: "127.0.0.1:2202", Peer: "127.0.0.1:7202"},
			{Name: "n3", ID: node3, Voter: true, Leader: true, Reachable: true, Applied: 18231, Knows: 2, Release: "v1.4.0", SSH: "127.0.0.1:2203", Peer: "127.0.0.1:7203"},
		},
	}
	return f
}

// peopled returns a cluster in which alice is on n2 and mallory's name is in its grace period.
func peopled(t *testing.T) *fake {
	f := empty(t)
	f.pass(21*time.Minute + 7*time.Second - 50*time.Second)
	f.ok(0, fsm.Renew{Incarnation: inc2, Counter: 1})
	f.ok(inc1, fsm.Attach{Session: id.Session{Incarnation: inc1, Number: 1}, Identity: mallory, Nick: nickOf("mallory")})
	f.ok(inc1, fsm.Detach{Session: id.Session{Incarnation: inc1, Number: 1}})
	f.pass(48 * time.Second)
	f.ok(0, fsm.Renew{Incarnation: inc2, Counter: 2})
	f.pass(2 * time.Second)
	f.ok(inc2, fsm.Attach{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Identity: alice, Nick: nickOf("alice")})
	f.pass(1200 * time.Millisecond)
	f.ok(0, fsm.Tick{})
	return f
}

// again restarts n1, whose lease has expired in peopled.
func (f *fake) again() {
	f.self = inc3
	f.ok(0, fsm.Register{Node: node1, Incarnation: inc3, Replaces: inc1, Peer: "127.0.0.1:7201", SSH: "127.0.0.1:2201", Version: fsm.Newest})
}

func nickOf(s string) lease.Nick { return lease.Nick{Display: s, Key: s, Skeletons: [2]string{s, s}} }

// result is the exit status and the output of a call.
type result struct {
	exit     int
	out, err string
}

func (f *fake) run(width int, line string) result {
	f.t.Helper()
	return f.call(Request{Args: strings.Fields(line), Width: width})
}

func (f *fake) call(r Request) result {
	f.t.Helper()
	var out, errs bytes.Buffer
	r.Stdout, r.Stderr = &out, &errs
	if r.Stdin == nil {
		r.Stdin = strings.NewReader(newKey) // for the tests that run every command
		if slices.Contains(r.Args, "team") {
			r.Stdin = strings.NewReader("tess " + generateKey("tess").line)
		}
	}
	return result{run(f.t.Context(), f.commands(), r), out.String(), errs.String()}
}

// run runs a call. One without an identity comes through the local socket.
func run(ctx context.Context, c *Commands, r Request) int {
	if r.Who == "" {
		return c.RunLocal(ctx, r, nil)
	}
	return c.Run(ctx, r)
}

func (f *fake) commands() *Commands { return New(f, f, f.config()) }

func (f *fake) config() Config {
	return Config{
		Self: "n1", Age: func() time.Duration { return time.Duration(f.age.Load()) }, Feed: &f.events, Archive: f, Stopping: f.stopping,
		FetchHostKeys: func(context.Context) error {
			if f.newerKeys != nil {
				f.hostKeys, f.newerKeys = *f.newerKeys, nil
			}
			return f.fetchErr
		},
		Backup: func(w io.Writer) error {
			_, err := io.WriteString(w, "a backup")
			return err
		},
	}
}

func golden(t *testing.T, got result, exit int, out, errs string) {
	t.Helper()
	if got.exit != exit || got.out != out || got.err != errs {
		t.Errorf("got exit %d\n%s--- stderr\n%s\nwant exit %d\n%s--- stderr\n%s", got.exit, got.out, got.err, exit, out, errs)
	}
}
