package admin

import (
	"bytes"
	"context"
	"fmt"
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
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/memlog"
)

const (
	node1, node2, node3 = id.Node("SHA256:n1n1n1n1n1n1"), id.Node("SHA256:n2n2n2n2n2n2"), id.Node("SHA256:n3n3n3n3n3n3")
	inc1, inc2, inc3    = id.Incarnation(0x1f00000000000001), id.Incarnation(0x4f00000000000002), id.Incarnation(0x2f00000000000003)
	alice               = id.Identity("SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg")
	mallory             = id.Identity("SHA256:wKSXdhsXU3ntYzl8yYBUZVn6qEypyx7edzEXwxUItqw")
)

// newestLevelLine follows the tables of `status` and `node list`.
var newestLevelLine = fmt.Sprintln("feature level", fsm.Newest)

// fakeCluster implements Node, Cluster and Archive with a real state machine but without Raft or a network.
type fakeCluster struct {
	*memlog.Log
	t                *testing.T
	readErr          error
	proposeErr       error
	proposing        sync.Mutex
	failsFrom        id.Index // Propose fails once the log reaches this index; 0 means never
	unsentKind       fsm.Kind // Propose fails for commands of this kind
	hang             bool     // Propose blocks until its context ends
	status           cluster.Status
	self             id.Incarnation
	leadCalls        []id.Node // target node of each call to the Lead method
	leadErr          error
	awaitNoVoteCalls []id.Node // node passed to each call to AwaitNoVote
	voteStillCounts  bool      // makes AwaitNoVote fail
	raiseLevelCalls  []uint64  // level passed to each call to RaiseLevel
	raiseErr         error
	hostKeys         cluster.HostKeys
	newerKeys        *cluster.HostKeys // host keys that FetchHostKeys gets from the other nodes
	fetchErr         error
	rotateErr        error
	pushURL          string
	events           fakeFeed
	viewCalls        atomic.Int64
	age              atomic.Int64 // the time.Duration that Config.Age returns
	stopping         chan struct{}

	refusedKind fsm.Kind      // Propose answers commands of this kind with fsm.Full
	auditWorks  bool          // hang and proposeErr spare the commands of the audit log
	changes     []fsm.Command // the commands that Propose has committed, except those of the audit log
}

func (f *fakeCluster) View(fn func(*fsm.State)) {
	f.viewCalls.Add(1)
	fn(f.State)
}

func (f *fakeCluster) Read(context.Context) error { return f.readErr }

func (f *fakeCluster) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if !f.State.HasArchive() {
		return archival.Page{}, archival.ErrNone
	}
	return f.Archive.Select(ctx, q)
}

func (f *fakeCluster) Places(ctx context.Context) ([]archival.Usage, error) {
	if !f.State.HasArchive() {
		return nil, archival.ErrNone
	}
	return f.Archive.Places(ctx)
}

func (f *fakeCluster) Lead(_ context.Context, target id.Node) error {
	f.leadCalls = append(f.leadCalls, target)
	return f.leadErr
}

// AwaitNoVote fails immediately if voteStillCounts is set, instead of waiting for ctx.
func (f *fakeCluster) AwaitNoVote(_ context.Context, node id.Node) error {
	f.awaitNoVoteCalls = append(f.awaitNoVoteCalls, node)
	if f.voteStillCounts {
		return context.DeadlineExceeded
	}
	return nil
}

func (f *fakeCluster) HostKeys() cluster.HostKeys { return f.hostKeys }

func (f *fakeCluster) SetHostKeys(_ context.Context, keys cluster.HostKeys) ([]string, error) {
	if f.rotateErr != nil {
		return nil, f.rotateErr
	}
	f.hostKeys = keys
	return []string{"n3"}, nil
}

func (f *fakeCluster) RotateCA(context.Context) (string, []string, error) {
	return "SHA256:new", []string{"n3"}, f.rotateErr
}

func (f *fakeCluster) Status(context.Context) cluster.Status { return f.status }

func (f *fakeCluster) RaiseLevel(_ context.Context, level uint64, _ id.Identity) error {
	f.raiseLevelCalls = append(f.raiseLevelCalls, level)
	return f.raiseErr
}

func (f *fakeCluster) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	isAudit := c.Kind() == fsm.KindBeginAuditEntry || c.Kind() == fsm.KindEndAuditEntry
	spared := isAudit && f.auditWorks
	if f.hang && !spared {
		<-ctx.Done()
		return fsm.Answer{}, cluster.ErrUnknown
	}
	if f.proposeErr != nil && !spared {
		return fsm.Answer{}, f.proposeErr
	}
	f.proposing.Lock()
	defer f.proposing.Unlock()
	if (f.failsFrom > 0 && f.Index >= f.failsFrom) || c.Kind() == f.unsentKind {
		return fsm.Answer{}, cluster.ErrUnsent
	}
	if c.Kind() == f.refusedKind {
		return fsm.Answer{Code: fsm.Full}, nil
	}
	if refusal, newer := fsm.RefuseNewer(c, f.State.Level()); newer {
		return refusal, nil
	}
	if !isAudit {
		f.changes = append(f.changes, c)
	}
	return f.apply(f.self, c), nil
}

// apply commits a command, publishes its events and returns the state machine's answer. If the command needs a
// sequence number, it is proposed on behalf of the given node incarnation.
func (f *fakeCluster) apply(from id.Incarnation, c fsm.Command) fsm.Answer {
	out := f.Commit(from, c)
	f.events.publish(out.Events)
	return out.Answers[0]
}

func (f *fakeCluster) mustApply(from id.Incarnation, c fsm.Command) {
	f.t.Helper()
	if a := f.apply(from, c); a.Code != fsm.OK {
		f.t.Fatalf("%T was refused with %d", c, a.Code)
	}
}

func (f *fakeCluster) advanceTime(d time.Duration) {
	f.Now = f.Now.Add(id.Duration(d.Microseconds()))
}

// newEmptyCluster returns an open cluster of n1 and n2 without users.
func newEmptyCluster(t *testing.T) *fakeCluster { return newClusterAtLevel(t, fsm.Newest) }

// newClusterAtLevel returns an open cluster of n1 and n2 without users that was created at the given feature level.
// Only tests of an upgrade or of older data need it.
func newClusterAtLevel(t *testing.T, level uint64) *fakeCluster {
	f := newDefaultCluster(t, level)
	if f.State.Settings().Get(setting.Allowlist) == 1 {
		f.mustApply(inc1, fsm.SetSetting{Name: setting.Allowlist, Value: 0})
	}
	return f
}

// newDefaultCluster returns a cluster of n1 and n2 without users in which no setting has been set. At the newest level
// it therefore admits nobody.
func newDefaultCluster(t *testing.T, level uint64) *fakeCluster {
	f := &fakeCluster{Log: memlog.New(time.Date(2026, 1, 6, 10, 31, 0, 0, time.UTC)), t: t, self: inc1}
	f.age.Store(int64(41 * time.Second))
	f.mustApply(0, fsm.Bootstrap{Cluster: "c1", Node: node1, Name: "n1", Peer: "127.0.0.1:7201", SSH: "127.0.0.1:2201", Level: level})
	f.mustApply(0, fsm.Register{Node: node1, Incarnation: inc1, Peer: "127.0.0.1:7201", SSH: "127.0.0.1:2201", Version: fsm.Newest})
	f.mustApply(inc1, fsm.MakeToken{ID: "t1", Role: member.Voter, TTL: id.Minute})
	f.mustApply(inc1, fsm.AddMember{Token: "t1", Node: node2, Name: "n2", Peer: "127.0.0.1:7202", SSH: "127.0.0.1:2202"})
	f.mustApply(0, fsm.Register{Node: node2, Incarnation: inc2, Peer: "127.0.0.1:7202", SSH: "127.0.0.1:2202", Version: fsm.Newest})
	f.status = cluster.Status{
		Self: "n1", Leader: "n3", Term: 5, Quorum: true, Time: id.Time(72 * id.Minute), Level: level,
		Nodes: []cluster.NodeStatus{
			{Name: "n1", ID: node1, Voter: true, Unheard: 6 * time.Second, Applied: 18224, Knows: fsm.Newest, SSH: "127.0.0.1:2201", Peer: "127.0.0.1:7201"},
			{Name: "n2", ID: node2, Voter: true, Reachable: true, Applied: 18231, Knows: fsm.Newest, Release: "v1.4.0",
				Sessions: 1, SSH: "127.0.0.1:2202", Peer: "127.0.0.1:7202"},
			{Name: "n3", ID: node3, Voter: true, Leader: true, Reachable: true, Applied: 18231, Knows: fsm.Newest,
				Release: "v1.4.0", SSH: "127.0.0.1:2203", Peer: "127.0.0.1:7203"},
		},
	}
	return f
}

// newPopulatedCluster returns a fake cluster in which alice is connected to n2 and mallory's nickname is in its grace
// period.
func newPopulatedCluster(t *testing.T) *fakeCluster { return newEmptyCluster(t).populate() }

func (f *fakeCluster) populate() *fakeCluster {
	f.advanceTime(21*time.Minute + 7*time.Second - 50*time.Second)
	f.mustApply(0, fsm.Renew{Incarnation: inc2, Counter: 1})
	f.mustApply(inc1, fsm.Attach{Session: id.Session{Incarnation: inc1, Number: 1}, Identity: mallory, Nick: testNick("mallory")})
	f.mustApply(inc1, fsm.Detach{Session: id.Session{Incarnation: inc1, Number: 1}})
	f.advanceTime(48 * time.Second)
	f.mustApply(0, fsm.Renew{Incarnation: inc2, Counter: 2})
	f.advanceTime(2 * time.Second)
	f.mustApply(inc2, fsm.Attach{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Identity: alice, Nick: testNick("alice")})
	f.advanceTime(1200 * time.Millisecond)
	f.mustApply(0, fsm.Tick{})
	return f
}

// restartNode1 registers a new incarnation of n1. Tests need it after newPopulatedCluster, which lets the lease of n1
// expire.
func (f *fakeCluster) restartNode1() {
	f.self = inc3
	f.mustApply(0, fsm.Register{Node: node1, Incarnation: inc3, Replaces: inc1, Peer: "127.0.0.1:7201", SSH: "127.0.0.1:2201", Version: fsm.Newest})
}

func testNick(s string) lease.Nick { return lease.Nick{Display: s, Key: s, Skeletons: [2]string{s, s}} }

// callResult is the exit status and the output of a call.
type callResult struct {
	exit     int
	out, err string
}

// These are the usual widths of a call's terminal.
const (
	noTerminal     = 0
	narrowTerminal = 40
	terminal       = 80
)

func (f *fakeCluster) run(width int, line string) callResult {
	f.t.Helper()
	return f.runRequest(sshfront.AdminRequest{Args: strings.Fields(line), Width: width})
}

func (f *fakeCluster) runRequest(r sshfront.AdminRequest) callResult {
	f.t.Helper()
	var out, errs bytes.Buffer
	r.Stdout, r.Stderr = &out, &errs
	if r.Stdin == nil {
		r.Stdin = strings.NewReader(newKey) // default input for the tests that run every command
		if slices.Contains(r.Args, "team") {
			r.Stdin = strings.NewReader("tess " + generateKey("tess").line)
		}
	}
	return callResult{dispatchRequest(f.t.Context(), f.commands(), r), out.String(), errs.String()}
}

// dispatchRequest runs r and returns its exit status. A request without an identity runs as if it came through the
// local socket.
func dispatchRequest(ctx context.Context, c *Commands, r sshfront.AdminRequest) int {
	if r.Who == "" {
		return c.RunLocal(ctx, r, nil)
	}
	return c.Run(ctx, r)
}

func (f *fakeCluster) commands() *Commands { return New(f, f, f.config()) }

func (f *fakeCluster) config() Config {
	return Config{
		Self: "n1", Age: func() time.Duration { return time.Duration(f.age.Load()) }, Feed: &f.events, Archive: f, Stopping: f.stopping,
		PushURL: f.pushURL,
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

func expectExactOutput(t *testing.T, got callResult, exit int, out, errs string) {
	t.Helper()
	if got.exit != exit || got.out != out || got.err != errs {
		t.Errorf("got exit %d\n%s--- stderr\n%s\nwant exit %d\n%s--- stderr\n%s", got.exit, got.out, got.err, exit, out, errs)
	}
}
