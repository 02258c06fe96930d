package socket

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront"
	"moniker/test/support/rig"
	"moniker/transport"
)

// startServer runs s on the socket in dir until the test ends.
func startServer(t *testing.T, dir string, s Server) {
	t.Helper()
	f, err := datadir.Open(dir, datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	l, err := Listen(f)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var server sync.WaitGroup
	server.Go(func() {
		if err := s.Serve(ctx, l); err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	t.Cleanup(func() {
		cancel()
		server.Wait()
		f.Close()
	})
}

func dial(t *testing.T, dir string) net.Conn {
	t.Helper()
	conn, err := Any(dir)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// echoHandler prints the fields of the request. For the command "cat", it copies standard input to standard output
// instead.
func echoHandler(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
	if len(r.Args) > 0 && r.Args[0] == "cat" {
		io.Copy(r.Stdout, r.Stdin)
		return 0
	}
	fmt.Fprintf(r.Stdout, "%q %d %v %q", r.Args, r.Width, r.Color, r.Who)
	io.WriteString(r.Stderr, "hint")
	return 4
}

func TestCallReturnsOutputAndExitStatus(t *testing.T) {
	dir := t.TempDir()
	startServer(t, dir, Server{Run: echoHandler})
	var out, errs bytes.Buffer
	exit, err := Do(t.Context(), dial(t, dir), Call{Args: []string{"nick", "a b"}, Width: 72, Color: true}, Streams{Out: &out, Err: &errs})
	if err != nil || exit != 4 {
		t.Fatalf("exit %d, %v", exit, err)
	}
	if got, want := out.String(), `["nick" "a b"] 72 true ""`; got != want || errs.String() != "hint" {
		t.Errorf("got %s and %s", got, errs.String())
	}
}

func TestRequestIdentifiesCallingOSUser(t *testing.T) {
	dir := t.TempDir()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	got := make(chan sshfront.AdminRequest, 1)
	startServer(t, dir, Server{Run: func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int { got <- r; return 0 }})
	if _, err := Do(t.Context(), dial(t, dir), Call{}, Streams{Out: io.Discard, Err: io.Discard}); err != nil {
		t.Fatal(err)
	}
	if r := <-got; r.UID != uint32(os.Getuid()) || r.User != me.Username {
		t.Errorf("user %d, %s; want %+v", r.UID, r.User, me)
	}
}

func TestInputIsReadOnlyOnDemand(t *testing.T) {
	dir := t.TempDir()
	startServer(t, dir, Server{Run: echoHandler})
	text := strings.Repeat("0123456789", 20_000)
	in := strings.NewReader(text)
	var out bytes.Buffer
	if _, err := Do(t.Context(), dial(t, dir), Call{Args: []string{"x"}}, Streams{In: in, Out: &out, Err: &out}); err != nil {
		t.Fatal(err)
	}
	if in.Len() != len(text) {
		t.Errorf("%d bytes were taken by a call that reads none", len(text)-in.Len())
	}
	out.Reset()
	if _, err := Do(t.Context(), dial(t, dir), Call{Args: []string{"cat"}}, Streams{In: in, Out: &out, Err: &out}); err != nil {
		t.Fatal(err)
	}
	if out.String() != text {
		t.Errorf("%d bytes came back of %d", out.Len(), len(text))
	}
}

// emfileListener is a listener whose first Accept fails for lack of file descriptors.
type emfileListener struct {
	net.Listener
	failed bool
}

func (l *emfileListener) Accept() (net.Conn, error) {
	if !l.failed {
		l.failed = true
		return nil, &net.OpError{Op: "accept", Net: "unix", Err: syscall.EMFILE}
	}
	return l.Listener.Accept()
}

func TestServerSurvivesLackOfFileDescriptors(t *testing.T) {
	l, err := net.Listen("unix", filepath.Join(rig.SocketDir(t), "s"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Server{Run: echoHandler}.Serve(ctx, &emfileListener{Listener: l}) }()
	conn, err := net.Dial("unix", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if exit, err := Do(t.Context(), conn, Call{}, Streams{Out: io.Discard, Err: io.Discard}); err != nil || exit != 4 {
		t.Errorf("exit status %d, %v", exit, err)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestSocketIsPrivate(t *testing.T) {
	dir := rig.SocketDir(t)
	startServer(t, dir, Server{Run: echoHandler})
	info, err := os.Stat(filepath.Join(dir, datadir.SocketName))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("mode is %v, %v", info.Mode(), err)
	}
}

func TestLongSocketPathFallsBackToTempDir(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("long", 40))
	startServer(t, dir, Server{Run: echoHandler})
	recorded, err := os.ReadFile(filepath.Join(dir, datadir.SocketFile))
	if err != nil {
		t.Fatal(err)
	}
	path := strings.TrimSpace(string(recorded))
	if len(path) > maxPath || strings.HasPrefix(path, dir) {
		t.Errorf("the socket is at %s", path)
	}
	if info, err := os.Stat(filepath.Dir(path)); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("its directory: %v, %v", info, err)
	}
	var out bytes.Buffer
	if exit, err := Do(t.Context(), dial(t, dir), Call{}, Streams{Out: &out, Err: &out}); err != nil || exit != 4 {
		t.Errorf("exit %d, %v", exit, err)
	}
}

func TestCloseRemovesTempSocketDir(t *testing.T) {
	f, err := datadir.Open(filepath.Join(t.TempDir(), strings.Repeat("long", 40)), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	l, err := Listen(f)
	if err != nil {
		t.Fatal(err)
	}
	tempDir := filepath.Dir(l.Addr().String())
	l.Close()
	if _, err := os.Stat(tempDir); !os.IsNotExist(err) {
		t.Errorf("%s is left behind", tempDir)
	}
}

// slowCloseListener is a listener whose Close blocks until finishClose is closed.
type slowCloseListener struct {
	closing     chan struct{}
	finishClose chan struct{}
}

func (s *slowCloseListener) Accept() (net.Conn, error) { <-s.closing; return nil, net.ErrClosed }
func (s *slowCloseListener) Addr() net.Addr            { return &net.UnixAddr{} }
func (s *slowCloseListener) Close() error              { close(s.closing); <-s.finishClose; return nil }

// serveOverPipe serves one call over an unbuffered pipe, so that the call's writes block while the client is not
// reading. It returns the client's end, and a channel that is closed when the call has finished. Its goroutine exits
// before the test ends.
func serveOverPipe(t *testing.T, ctx context.Context, slotsFull bool) (here net.Conn, answered <-chan struct{}) {
	t.Helper()
	here, there := net.Pipe()
	t.Cleanup(func() { here.Close() })
	done := make(chan struct{})
	go func() {
		defer close(done)
		Server{Run: func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
			io.WriteString(r.Stdout, "one\n")
			io.WriteString(r.Stdout, "two\n")
			return 3
		}}.serveConn(ctx, clientConn{Conn: there, ctx: ctx, slotsFull: func() bool { return slotsFull }})
	}()
	if kind, _, err := transport.ReadFrame(here, 0, nil); err != nil || kind != kindHello {
		t.Fatalf("kind %d, %v", kind, err)
	}
	return here, done
}

func TestStalledClientStaysConnectedBelowCallLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, _ := serveOverPipe(t, t.Context(), false)
		out := slowWriter{pause: 20 * stallTimeout}
		exit, err := Do(t.Context(), conn, Call{}, Streams{Out: &out, Err: io.Discard})
		if err != nil || exit != 3 || out.String() != "one\ntwo\n" {
			t.Errorf("exit status %d, %v, %q", exit, err, out.String())
		}
	})
}

// slowWriter sleeps before each write.
type slowWriter struct {
	bytes.Buffer
	pause time.Duration
}

func (w *slowWriter) Write(p []byte) (int, error) {
	time.Sleep(w.pause)
	return w.Buffer.Write(p)
}

func TestStalledClientIsDisconnectedAtCallLimit(t *testing.T) {
	for name, c := range map[string]struct {
		slotsFull, ends bool
		within          time.Duration
	}{
		"to others who need its slot":  {slotsFull: true, within: stallTimeout},
		"to the end of the server":     {ends: true, within: shutdownWriteTimeout},
		"to the end in a crowded time": {slotsFull: true, ends: true, within: shutdownWriteTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				conn, answered := serveOverPipe(t, ctx, c.slotsFull)
				call, err := encodeCall(Call{})
				if err != nil {
					t.Fatal(err)
				}
				if err := transport.WriteFrame(conn, kindCall, call); err != nil {
					t.Fatal(err)
				}
				synctest.Wait() // the server is blocked writing the response
				began := time.Now()
				if c.ends {
					cancel()
				}
				<-answered
				if took := time.Since(began); took != c.within {
					t.Errorf("it took %s, want %s", took, c.within)
				}
			})
		})
	}
}

func TestServeWaitsForListenerClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &slowCloseListener{make(chan struct{}), make(chan struct{})}
		ctx, cancel := context.WithCancel(t.Context())
		returned := false
		go func() {
			if err := (Server{}).Serve(ctx, l); err != nil {
				t.Errorf("serve: %v", err)
			}
			returned = true
		}()
		cancel()
		synctest.Wait()
		if returned {
			t.Error("it returned before")
		}
		close(l.finishClose)
		synctest.Wait()
		if !returned {
			t.Error("it has not returned")
		}
	})
}

func TestAwaitReadyBlocksUntilNodeIsReady(t *testing.T) {
	dir := t.TempDir()
	ready := make(chan struct{})
	startServer(t, dir, Server{Run: echoHandler, Ready: ready})
	conn := dial(t, dir)
	done := make(chan error, 1)
	go func() { done <- AwaitReady(t.Context(), conn) }()
	select {
	case err := <-done:
		t.Fatalf("ready before it is: %v", err)
	default:
	}
	close(ready)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

func TestClosedConnectionCancelsCall(t *testing.T) {
	dir := t.TempDir()
	began, ended := make(chan struct{}), make(chan struct{})
	startServer(t, dir, Server{Run: func(ctx context.Context, _ sshfront.AdminRequest, _ func(string)) int {
		close(began)
		<-ctx.Done()
		close(ended)
		return 0
	}})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	conn := dial(t, dir)
	go func() {
		_, err := Do(ctx, conn, Call{}, Streams{Out: io.Discard, Err: io.Discard})
		done <- err
	}()
	<-began
	cancel()
	<-ended
	var stopped *cli.Error
	if err := <-done; !asCLIError(err, &stopped) || stopped.Exit != cli.Unknown {
		t.Errorf("got %v", err)
	}
}

func asCLIError(err error, into **cli.Error) bool {
	e, ok := err.(*cli.Error)
	*into = e
	return ok
}

func TestDialingDemoDirFindsRunningNode(t *testing.T) {
	dir := t.TempDir()
	for _, n := range []string{"n1", "n2", "n10", "notes"} {
		sub := filepath.Join(dir, n)
		if err := os.MkdirAll(sub, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(sub, datadir.RecordFile), []byte("{}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, err := Any(dir)
	checkNotRunningError(t, err, "none of the 3 nodes in "+dir+" is running.")
	_, err = Any(filepath.Join(dir, "n2"))
	checkNotRunningError(t, err, "the node of "+dir+"/n2 is not running.")
	_, err = Any(filepath.Join(dir, "absent"))
	checkNotRunningError(t, err, "there is no directory "+dir+"/absent.")
	_, err = Any(t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "is not the data directory of a node or a demo.") {
		t.Errorf("got %v", err)
	}
	startServer(t, filepath.Join(dir, "n10"), Server{Run: echoHandler})
	dial(t, dir).Close()
}

func TestUnreadableDataDirIsReported(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Chmod(dir, 0o700) })
	if os.Geteuid() == 0 { // root may read everything, so the process acts as the user "nobody"
		if err := syscall.Seteuid(65534); err != nil {
			t.Fatal(err)
		}
		defer syscall.Seteuid(0)
	}
	for _, path := range []string{dir, filepath.Join(dir, "n1")} {
		var e *cli.Error
		if _, err := Any(path); !asCLIError(err, &e) || e.Exit != cli.Failed || e.What != "cannot read "+path+": permission denied." {
			t.Errorf("got %v", err)
		}
	}
}

func checkNotRunningError(t *testing.T, err error, what string) {
	t.Helper()
	var e *cli.Error
	if !asCLIError(err, &e) || e.Exit != cli.NoLeader || e.What != what {
		t.Errorf("got %v, want %s", err, what)
	}
}

func TestDialOnCopiedDataDirDoesNotReachOriginalNode(t *testing.T) {
	f, err := datadir.Open(rig.SocketDir(t), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	l, err := Listen(f)
	if err != nil {
		t.Fatal(err)
	}
	reached := make(chan bool)
	go func() {
		conn, err := l.Accept()
		if err == nil {
			conn.Close()
		}
		reached <- err == nil
	}()
	other := t.TempDir()
	if err := os.WriteFile(filepath.Join(other, datadir.SocketFile), []byte(f.Path(datadir.SocketName)+"\n"), 0o600); err != nil {
		t.Error(err)
	}
	Dial(other)
	l.Close()
	if <-reached {
		t.Error("the copy leads to the original")
	}
}
