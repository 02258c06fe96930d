package app

import (
	"context"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestContextIsCanceledOnPipeEOF(t *testing.T) {
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	fd, err := unix.Dup(int(read.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	read.Close()
	ctx, stop := cancelOnPipeEOF(context.Background(), fd)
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
	_, stop = cancelOnPipeEOF(context.Background(), fd)
	stop() // the stop function must return even though the pipe's write end is still open
}
