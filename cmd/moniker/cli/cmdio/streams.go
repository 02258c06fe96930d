package cmdio

import (
	"context"
	"errors"
	"io"
	"os"

	"golang.org/x/term"

	"moniker/cmd/moniker/cli"
)

// Streams are the standard streams of the process.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// IsTerminal reports whether a standard stream is a terminal.
func IsTerminal(stream any) bool {
	file, _ := stream.(*os.File)
	return file != nil && term.IsTerminal(int(file.Fd()))
}

// StdinPath is the file name that selects standard input.
const StdinPath = "-"

// Open opens the file at path, or standard input if path is StdinPath. Reads from standard input fail once ctx is
// done.
func Open(ctx context.Context, s Streams, path string) (io.ReadCloser, error) {
	if path != StdinPath {
		return os.Open(path)
	}
	if IsTerminal(s.In) {
		return nil, errors.New("it is a terminal. Name the file, or add < FILE")
	}
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(errors.New("interrupted")) })
	go func() { // reads from a pipe cannot be interrupted, so this goroutine may run until the process exits
		defer stop()
		_, err := io.Copy(w, s.In)
		w.CloseWithError(err)
	}()
	return r, nil
}

// InputName returns the display name of an input path, which is "standard input" for StdinPath.
func InputName(path string) string {
	if path == StdinPath {
		return "standard input"
	}
	return cli.Path(path)
}
