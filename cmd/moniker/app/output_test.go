package app

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cmd/moniker/folder"
	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

// stuck is an output that blocks until it is closed.
type stuck chan struct{}

func (s stuck) Write(p []byte) (int, error) {
	<-s
	return len(p), nil
}

// serving runs "moniker serve" as a new cluster of one node until the test ends. ended
// gets its exit status.
func serving(t *testing.T, s Streams) (dir string, stop func(), ended <-chan int) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "n1")
	ctx, stop := context.WithCancel(t.Context())
	exit, done := make(chan int, 1), make(chan struct{})
	args := []string{"serve", "--dir", dir, "--name", "n1", "--ssh", ports.FreeAddr(t), "--peer", ports.FreeAddr(t), "--init", "--init-wait=0"}
	go func() {
		defer close(done)
		exit <- Main(ctx, args, s)
	}()
	t.Cleanup(func() {
		stop()
		<-done
	})
	return dir, stop, exit
}

func TestNodeRunsWhileOutputIsBlocked(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	nobody := make(stuck)
	dir, stop, ended := serving(t, Streams{In: strings.NewReader(""), Out: nobody, Err: nobody})
	t.Cleanup(func() { close(nobody) })
	rig.Eventually(t, time.Minute, "the node elects itself", func() bool {
		exit, _, _ := command(t, "admin", "--dir", dir, "setting", "set", "guests", "0")
		return exit == 0
	})
	stop()
	select {
	case exit := <-ended:
		if exit != 0 {
			t.Errorf("exit status %d", exit)
		}
	case <-time.After(time.Minute):
		t.Error("it does not stop")
	}
}

func TestHangupReopensLog(t *testing.T) {
	long.SkipIfShort(t, "it waits for a real node")
	out := new(rig.Output)
	dir, _, _ := serving(t, Streams{In: strings.NewReader(""), Out: out, Err: io.Discard})
	out.Await(t, "n1 is ready")
	path := filepath.Join(dir, folder.LogFile)
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	rig.Eventually(t, time.Minute, "there is a new log", func() bool {
		data, _ := os.ReadFile(path)
		return strings.Contains(string(data), "reopened the log file")
	})
	if exit, _, errs := command(t, "admin", "--dir", dir, "status"); exit != 0 {
		t.Errorf("the node does not go on: exit status %d, %s", exit, errs)
	}
}

func TestOutputCountsLostLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader := make(chan string)
		o := newOutput(writerFunc(func(p []byte) (int, error) {
			reader <- string(p)
			return len(p), nil
		}), logStyle{})
		const lost = 3
		io.WriteString(o, "first\n")
		synctest.Wait() // it is being written
		for i := range outputQueue + lost {
			fmt.Fprintf(o, "line %d\n", i)
		}
		for i := range outputQueue + 1 {
			if got, want := <-reader, fmt.Sprintf("line %d\n", i-1); got != want && i > 0 {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
		// The number of lost lines is written although no other line follows.
		if got := <-reader; got != "(3 lines lost here: the output was blocked)\n" {
			t.Errorf("got %q", got)
		}
		if err := o.Close(nil); err != nil {
			t.Error(err)
		}
	})
}

func TestFullOutputStillTakesLastLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nobody, all := make(chan struct{}), new(bytes.Buffer)
		o := newOutput(writerFunc(func(p []byte) (int, error) {
			<-nobody
			return all.Write(p)
		}), logStyle{})
		for range 2 * outputQueue {
			io.WriteString(o, "line\n")
		}
		began := time.Now()
		if err := o.Close([]byte("the reason\n")); !errors.Is(err, errStuck) || time.Since(began) != closeWithin {
			t.Errorf("closed after %s with %v", time.Since(began), err)
		}
		io.WriteString(o, "too late\n")
		close(nobody)
		<-o.done
		if !strings.HasSuffix(all.String(), " lines lost here: the output was blocked)\nthe reason\n") {
			t.Errorf("it ends with %q", all.String()[all.Len()-100:])
		}
	})
}

func TestOutputContinuesAfterErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got bytes.Buffer
		takes := -1 // bytes until the disk is full; negative: no limit
		o := newOutput(writerFunc(func(p []byte) (int, error) {
			if takes >= 0 && len(p) > takes {
				n, _ := got.Write(p[:takes])
				return n, syscall.ENOSPC
			}
			return got.Write(p)
		}), logStyle{})
		for _, c := range []struct {
			takes int
			line  string
		}{{-1, "one\n"}, {2, "two\n"}, {0, "three\n"}, {-1, "four\n"}, {-1, "five\n"}} {
			takes = c.takes
			io.WriteString(o, c.line)
			synctest.Wait()
		}
		if err := o.Close(nil); err != nil {
			t.Error(err)
		}
		if want := "one\ntw\n(2 lines lost here: the output was blocked)\nfour\nfive\n"; got.String() != want {
			t.Errorf("got %q\nwant %q", got.String(), want)
		}
	})
}

// writerFunc is a Write method.
type writerFunc func(p []byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestLogFileIsRotated(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l, err := openLog(path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range 20 {
		if _, err := l.Write(make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{path, path + ".old"} {
		if info, err := os.Stat(name); err != nil || info.Size() > maxLog {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

func TestLogFileContinuesAfterFailedRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l, err := openLog(path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := os.MkdirAll(filepath.Join(path+".old", "x"), 0o700); err != nil { // a folder that blocks the new name of the log
		t.Fatal(err)
	}
	if _, err := l.Write(make([]byte, maxLog)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := io.WriteString(l, "lost\n"); err == nil {
			t.Error("a log without room takes a line")
		}
	}
	if err := os.RemoveAll(path + ".old"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(l, "kept\n"); err != nil {
		t.Error(err)
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != "kept\n" {
		t.Errorf("%v, and the log is %d bytes long", err, len(got))
	}
}

func TestLogFileReopensAfterRename(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l, err := openLog(path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	io.WriteString(l, "one\n")
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	io.WriteString(l, "two\n")
	l.Reopen()
	io.WriteString(l, "three\n")
	for name, want := range map[string]string{path + ".1": "one\ntwo\n", path: "three\n"} {
		if got, err := os.ReadFile(name); err != nil || string(got) != want {
			t.Errorf("%s: %v, %q", name, err, got)
		}
	}
}
