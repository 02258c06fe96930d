package stdio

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

// StdinPath is the name of standard input where a file is expected.
const StdinPath = "-"

// Open opens a file that an option names. A read of standard input ends with ctx.
func Open(ctx context.Context, s Streams, path string) (io.ReadCloser, error) {
	if path != StdinPath {
		return os.Open(path)
	}
	if IsTerminal(s.In) {
		return nil, errors.New("it is a terminal. Name the file, or add < FILE")
	}
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(errors.New("interrupted")) })
	go func() { // nothing can interrupt a read of a pipe, so this may end only with the process
		defer stop()
		_, err := io.Copy(w, s.In)
		w.CloseWithError(err)
	}()
	return r, nil
}

// InputName returns the name of such a file for display.
func InputName(path string) string {
	if path == StdinPath {
		return "standard input"
	}
	return cli.Path(path)
}
