package socket

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"testing"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/transport"
)

// asks prints the answer to a question, if it can ask one.
func asks(ctx context.Context, r admin.Request, _ func(string)) int {
	if r.Ask != nil {
		answer, _ := r.Ask(ctx, "sure?")
		fmt.Fprint(r.Stdout, answer)
	}
	return 0
}

func repeats(_ context.Context, question string) string { return question + " yes" }

func TestOnlyClientAtTerminalIsAsked(t *testing.T) {
	dir := t.TempDir()
	serving(t, dir, Server{Run: asks})
	for want, call := range map[string]Call{"sure? yes": {Ask: repeats}, "": {Width: 80}} { // 0.2.0 sends the second
		var out bytes.Buffer
		if exit, err := Do(t.Context(), dial(t, dir), call, Streams{Out: &out, Err: &out}); exit != 0 || err != nil || out.String() != want {
			t.Errorf("exit %d, %v, %q; want %q", exit, err, out.String(), want)
		}
	}
}

// playNode answers each connection of a folder's socket with a function of its first frame.
func playNode(t *testing.T, answer func(conn net.Conn, kind byte, payload []byte)) net.Conn {
	dir := t.TempDir()
	l, err := net.Listen("unix", filepath.Join(dir, folder.SocketName))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			transport.WriteFrame(conn, kindHere, nil)
			kind, payload, _ := transport.ReadFrame(conn, maxCall, nil)
			answer(conn, kind, payload)
			conn.Close()
		}
	}()
	return dial(t, dir)
}

func TestNodeWithoutQuestionsGetsPlainCall(t *testing.T) {
	conn := playNode(t, func(conn net.Conn, kind byte, payload []byte) {
		if kind == kindCall && string(payload) == `{"args":["status"],"width":0,"color":false}` {
			transport.WriteFrame(conn, kindExit, []byte{7})
		}
	})
	if exit, err := Do(t.Context(), conn, Call{Args: []string{"status"}, Ask: repeats}, Streams{}); exit != 7 || err != nil {
		t.Errorf("exit %d, %v", exit, err)
	}
}

// Nothing is changed before the answer, so the result is known.
func TestQuestionEndsWithNodeOrInterrupt(t *testing.T) {
	for _, want := range []int{cli.NoLeader, cli.Failed} {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		conn := playNode(t, func(conn net.Conn, _ byte, _ []byte) {
			transport.WriteFrame(conn, kindTerminal, nil)
			transport.ReadFrame(conn, maxCall, nil)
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
