package socket

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront"
	"moniker/test/support/rig"
	"moniker/transport"
)

// promptingHandler asks a question if the client supports prompts, and prints the answer.
func promptingHandler(ctx context.Context, r sshfront.AdminRequest, _ func(string)) int {
	if r.Ask != nil {
		answer, _ := r.Ask(ctx, "sure?")
		fmt.Fprint(r.Stdout, answer)
	}
	return 0
}

func answerYes(_ context.Context, question string) string { return question + " yes" }

func TestOnlyClientWithTerminalIsPrompted(t *testing.T) {
	dir := t.TempDir()
	startServer(t, dir, Server{Run: promptingHandler})
	for want, call := range map[string]Call{"sure? yes": {Ask: answerYes}, "": {Width: 80}} {
		var out bytes.Buffer
		if exit, err := Do(t.Context(), dial(t, dir), call, Streams{Out: &out, Err: &out}); exit != 0 || err != nil || out.String() != want {
			t.Errorf("exit %d, %v, %q; want %q", exit, err, out.String(), want)
		}
	}
}

// dialFakeNode starts a fake node and connects to it. The node reads the first frame of each connection, and then
// calls handler.
func dialFakeNode(t *testing.T, handler func(net.Conn)) net.Conn {
	dir := rig.SocketDir(t)
	l, err := net.Listen("unix", filepath.Join(dir, datadir.SocketName))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			transport.WriteFrame(conn, kindHello, nil)
			transport.ReadFrame(conn, maxCallBytes, nil)
			handler(conn)
			conn.Close()
		}
	}()
	return dial(t, dir)
}

func TestNodeExitBeforeCallIsSentChangesNothing(t *testing.T) {
	conn := dialFakeNode(t, func(net.Conn) {})
	_, err := Do(t.Context(), conn, Call{Args: []string{"status"}, Ask: answerYes}, Streams{})
	if exit := cli.Print(io.Discard, err); exit != cli.NoLeader {
		t.Errorf("exit %d, %v", exit, err)
	}
}

// When a prompt is canceled, the client must report a definite failure rather than an unknown outcome, because a
// command changes nothing until its prompt is answered.
func TestPromptIsCanceledByNodeExitOrInterrupt(t *testing.T) {
	for _, want := range []int{cli.NoLeader, cli.Failed} {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		conn := dialFakeNode(t, func(conn net.Conn) {
			transport.WriteFrame(conn, kindTerminal, nil)
			transport.ReadFrame(conn, maxCallBytes, nil)
			transport.WriteFrame(conn, kindAsk, []byte("sure?"))
			if want == cli.Failed {
				io.Copy(io.Discard, conn)
			}
		})
		_, err := Do(ctx, conn, Call{Ask: func(ctx context.Context, _ string) string {
			if want == cli.Failed {
				interrupt()
			}
			<-ctx.Done()
			return ""
		}}, Streams{})
		if exit := cli.Print(io.Discard, err); exit != want {
			t.Errorf("exit %d, want %d: %v", exit, want, err)
		}
	}
}
