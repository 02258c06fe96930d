package compat

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// Exit statuses from the previous release's manual.
const (
	exitRefused      = 1 // or the node is stopping
	exitNoQuorum     = 3
	exitUnknown      = 4
	exitDegraded     = 6
	exitNoConnection = 255
)

// job is an unattended script that uses the nodes in turn.
type job struct {
	t         *testing.T
	name      string
	nodes     []*node
	attempts  int
	successes atomic.Int64
}

// isRetryable reports whether the manual attributes a result to the node or the connection, and not to the request.
// Status 1 can mean either, and the manual refers to standard error for the reason.
func isRetryable(r rig.Result) bool {
	if r.Exit == exitRefused {
		return strings.Contains(r.Err, "Run this again, through any node.")
	}
	return r.Exit == exitNoQuorum || r.Exit == exitUnknown || r.Exit == exitNoConnection
}

func (j *job) nextNode() *node {
	j.attempts++
	return j.nodes[j.attempts%len(j.nodes)]
}

// ssh runs `ssh USER@NODE command < input` on one node after another while the result is retryable. It returns an error
// unless the last attempt succeeds.
func (j *job) ssh(user, command, input string) error {
	_, err := j.sshOutput(user, command, input)
	return err
}

// sshOutput runs a command with the same retries as ssh, and returns the standard output of the last attempt.
func (j *job) sshOutput(user, command, input string) (string, error) {
	var n *node
	var r rig.Result
	rig.WaitUntil(2*waitTimeout, func() bool { // The cluster may take waitTimeout to recover after a burst.
		n = j.nextNode()
		r = runSSH(j.t.Context(), n, user, func(s *ssh.Session) error {
			s.Stdin = strings.NewReader(input)
			return s.Run(command)
		})
		return !isRetryable(r) || j.t.Context().Err() != nil
	})
	if r.Exit != 0 {
		return "", fmt.Errorf("%s answers %q of %s with %s", n.Name, command, user, r)
	}
	return r.Out, nil
}

// runSSH runs a session on a new connection, which it closes when ctx is done. Like OpenSSH, it reports a failed
// connection as an exit status.
func runSSH(ctx context.Context, n *node, user string, run func(*ssh.Session) error) rig.Result {
	client, err := dial(n.SSH, user)
	if err != nil {
		return rig.Result{Exit: exitNoConnection, Err: err.Error()}
	}
	defer client.Close()
	defer context.AfterFunc(ctx, func() { client.Close() })()
	r, err := runSession(client, run)
	if err != nil {
		return rig.Result{Exit: exitNoConnection, Err: err.Error()}
	}
	return r
}

// runLocal runs a program, which it kills when ctx is done. It never fails the test, so any goroutine may call it.
func runLocal(ctx context.Context, line ...string) rig.Result {
	p, err := rig.Start(rig.Command(cleanEnv(), line...))
	if err != nil {
		return rig.Result{Exit: -1, Err: err.Error()}
	}
	defer context.AfterFunc(ctx, p.Kill)()
	<-p.Done()
	return rig.Result{Exit: p.ExitCode(), Out: p.Out.String(), Err: p.Err.String()}
}
