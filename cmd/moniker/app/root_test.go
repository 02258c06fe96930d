package app

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestDirOptionIsFoundAnywhere(t *testing.T) {
	for _, c := range []struct{ line, dir, words string }{
		{"nick list", "", "nick list"},
		{"--dir x nick list", "x", "nick list"},
		{"nick list --dir=x --json", "x", "nick list --json"},
		{"setting set -- --dir x", "", "setting set -- --dir x"},
	} {
		dir, words, err := takeDir(strings.Fields(c.line))
		if err != nil || dir != c.dir || !slices.Equal(words, strings.Fields(c.words)) {
			t.Errorf("%s: %s %q %v", c.line, dir, words, err)
		}
	}
}

func TestContextEndsWithPipe(t *testing.T) {
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	fd, err := unix.Dup(int(read.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	read.Close()
	ctx, stop := untilEOF(context.Background(), fd)
	if ctx.Err() != nil {
		t.Error("it ended before its pipe")
	}
	write.Close()
	<-ctx.Done()
	stop()

	read, write, err = os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer write.Close()
	if fd, err = unix.Dup(int(read.Fd())); err != nil {
		t.Fatal(err)
	}
	read.Close()
	_, stop = untilEOF(context.Background(), fd)
	stop() // returns though the pipe stays open
}

func TestWithoutTerminalNoWidthAndNoColor(t *testing.T) {
	file, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	env := func(name string) string { return map[string]string{"TERM": "xterm"}[name] }
	for _, out := range []any{file, &strings.Builder{}} {
		if width, color := terminal(out, env); width != 0 || color {
			t.Errorf("%T: %d, %v", out, width, color)
		}
	}
}
