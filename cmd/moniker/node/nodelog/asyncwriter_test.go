package nodelog

import (
	"bytes"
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
)

func TestAsyncWriterCountsDroppedLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader := make(chan string)
		o := NewAsyncWriter(writerFunc(func(p []byte) (int, error) {
			reader <- string(p)
			return len(p), nil
		}), Style{})
		const lost = 3
		io.WriteString(o, "first\n")
		synctest.Wait() // the writer goroutine is blocked on the first line
		for i := range maxQueuedLines + lost {
			fmt.Fprintf(o, "line %d\n", i)
		}
		for i := range maxQueuedLines + 1 {
			if got, want := <-reader, fmt.Sprintf("line %d\n", i-1); got != want && i > 0 {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
		// The notice about lost lines must be written even though no further line is logged.
		if got := <-reader; got != "(3 lines lost here: the output was blocked)\n" {
			t.Errorf("the next line is %q, want a report of 3 lost lines", got)
		}
		if err := o.Close(nil); err != nil {
			t.Error(err)
		}
	})
}

func TestFinalLogLineIsQueuedOnCloseEvenIfQueueIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unblock, all := make(chan struct{}), new(bytes.Buffer)
		o := NewAsyncWriter(writerFunc(func(p []byte) (int, error) {
			<-unblock
			return all.Write(p)
		}), Style{})
		for range 2 * maxQueuedLines {
			io.WriteString(o, "line\n")
		}
		began := time.Now()
		if err := o.Close([]byte("the reason\n")); !errors.Is(err, errOutputBlocked) || time.Since(began) != closeTimeout {
			t.Errorf("closed after %s with %v", time.Since(began), err)
		}
		io.WriteString(o, "too late\n")
		close(unblock)
		<-o.done
		if !strings.HasSuffix(all.String(), " lines lost here: the output was blocked)\nthe reason\n") {
			t.Errorf("it ends with %q", all.String()[all.Len()-100:])
		}
	})
}

func TestAsyncWriterContinuesAfterWriteErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got bytes.Buffer
		bytesLeft := -1 // bytes until the disk is full; a negative value means no limit
		o := NewAsyncWriter(writerFunc(func(p []byte) (int, error) {
			if bytesLeft >= 0 && len(p) > bytesLeft {
				n, _ := got.Write(p[:bytesLeft])
				return n, syscall.ENOSPC
			}
			return got.Write(p)
		}), Style{})
		for _, c := range []struct {
			takes int
			line  string
		}{{-1, "one\n"}, {2, "two\n"}, {0, "three\n"}, {-1, "four\n"}, {-1, "five\n"}} {
			bytesLeft = c.takes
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

// writerFunc adapts a function to io.Writer.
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
		if info, err := os.Stat(name); err != nil || info.Size() > maxLogSize {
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
	if err := os.MkdirAll(filepath.Join(path+".old", "x"), 0o700); err != nil { // a non-empty directory at log.old makes the rotation fail
		t.Fatal(err)
	}
	if _, err := l.Write(make([]byte, maxLogSize)); err != nil {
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
