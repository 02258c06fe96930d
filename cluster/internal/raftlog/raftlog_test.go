package raftlog

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/fake"
)

func TestOnlyRoutineRaftMessagesAreLoweredToDebugLevel(t *testing.T) {
	const debug, info, warn, grave = hclog.Debug, hclog.Info, hclog.Warn, hclog.Error
	refused := fmt.Errorf("cannot connect: %w", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
	peer := raft.ServerID("n2")
	for _, c := range []struct {
		from          hclog.Level
		text          string
		args          []any
		want, leaving hclog.Level
	}{
		{info, "entering candidate state", nil, debug, debug},
		{info, "snapshot complete up to", nil, info, info},
		{warn, "failed to contact", nil, debug, debug},
		{warn, "failed to contact quorum of nodes, stepping down", nil, warn, debug},
		{warn, "heartbeat timeout reached, starting election", []any{"last-leader-id", peer}, warn, debug},
		{warn, "heartbeat timeout reached, starting election", []any{"last-leader-id", raft.ServerID("")}, debug, debug},
		{grave, "failed to heartbeat to", []any{"error", io.EOF}, debug, debug},
		{grave, "failed to make requestVote RPC", []any{"error", refused}, debug, debug},
		{grave, "failed to appendEntries to", []any{"error", &net.OpError{Op: "write", Err: os.ErrDeadlineExceeded}}, warn, debug},
		{grave, "failed to appendEntries to", []any{"error", errors.New("its disk is full")}, warn, debug},
		{grave, "failed to install snapshot", []any{"peer", peer, "error", io.EOF}, debug, debug},
		{grave, "failed to install snapshot", []any{"error", io.EOF}, grave, grave},
		{warn, "failed to get previous log", []any{"error", raft.ErrLogNotFound}, debug, debug},
		{warn, "failed to get previous log", []any{"error", syscall.EIO}, warn, warn},
		{grave, "failed to commit logs", []any{"error", io.EOF}, grave, grave},
		{warn, "a line of a later version", nil, warn, warn},
	} {
		for leaving, want := range map[bool]hclog.Level{false: c.want, true: c.leaving} {
			l := base.LogLine{Level: c.from, Text: c.text, Args: c.args}
			rewriteLine(&l, leaving)
			if l.Level != want {
				t.Errorf("%s %v, leaving %t: %v, want %v", c.text, c.args, leaving, l.Level, want)
			}
		}
	}
}

// decodeError mimics msgpack's errors, which have a Cause method but no Unwrap.
type decodeError struct{ cause error }

func (e decodeError) Error() string { return "msgpack decode error: " + e.cause.Error() }
func (e decodeError) Cause() error  { return e.cause }

func TestTimeoutIsNotLoggedAsDecodeError(t *testing.T) {
	env := fake.Env("me", fake.NewClock())
	out := fake.CaptureLog(env)
	New(env, "raft").Error("failed to heartbeat to", "peer", "n2", "error", decodeError{os.ErrDeadlineExceeded})
	if want := "[WARN]  raft: failed to heartbeat to: peer=n2 error=\"i/o timeout\"\n"; out.String() != want {
		t.Errorf("logged %q, want %q", out, want)
	}
}

func TestConnectionsThatKeepBreakingAreLogged(t *testing.T) {
	clock := fake.NewClock()
	env := fake.Env("me", clock)
	out := fake.CaptureLog(env)
	l := New(env, "raft")
	for try := range 20 {
		ended := error(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})
		if try%10 < 4 {
			ended = io.EOF
		}
		l.Error("failed to appendEntries to", "peer", raft.ServerID("n2"), "error", ended)
		l.Error("failed to appendEntries to", "peer", raft.ServerID("n3"), "error", decodeError{syscall.ECONNRESET})
		clock.Advance(time.Second)
	}
	if want := "[WARN]  raft: failed to appendEntries to: peer=n3 error=\"connection reset by peer\"\n"; out.String() != want {
		t.Errorf("logged %q, want %q", out, want)
	}
}

func TestEachOutageIsLogged(t *testing.T) {
	env := fake.Env("me", fake.NewClock())
	out := fake.CaptureLog(env)
	l := New(env, "raft")
	for range 2 {
		l.Warn("failed to contact quorum of nodes, stepping down")
		l.Warn("heartbeat timeout reached, starting election", "last-leader-id", raft.ServerID("n2"))
	}
	if strings.Count(out.String(), "lost the") != 4 {
		t.Errorf("logged\n%s", out)
	}
}

func TestRepeatedLinesAreRateLimitedPerNode(t *testing.T) {
	clock := fake.NewClock()
	env := fake.Env("me", clock)
	out := fake.CaptureLog(env)
	l := New(env, "raft")
	for try := range 5 {
		l.Error("failed to commit logs", "try", try)
		l.With("k", "v").Warn("odd", "peer", raft.ServerID("n2"))
		l.Warn("odd", "peer", raft.ServerID("n3"))
	}
	clock.Advance(repeatAfter - 1)
	l.Error("failed to commit logs")
	clock.Advance(1)
	l.Error("failed to commit logs", "try", 7)
	clock.Advance(repeatAfter)
	l.Error("failed to commit logs")
	want := []string{
		"[ERROR] raft: failed to commit logs: try=0", "[WARN]  raft: odd: k=v peer=n2", "[WARN]  raft: odd: peer=n3",
		"[ERROR] raft: failed to commit logs: try=7 dropped=5", "[ERROR] raft: failed to commit logs", "",
	}
	if out.String() != strings.Join(want, "\n") {
		t.Errorf("logged:\n%s", out)
	}
}

func TestRepeatLimiterMemoryIsBounded(t *testing.T) {
	r := newRepeatLimiter(fake.NewClock())
	for i := range 10 * maxMessages {
		r.allow(&base.LogLine{Text: fmt.Sprint(i)})
	}
	if got := len(r.messages); got > maxMessages {
		t.Errorf("%d texts are remembered", got)
	}
}
