package cli

import (
	"context"
	"io"
)

// Progress writes progress lines to w if an operation takes longer than a second. The interval doubles each time, so
// that a long operation does not flood a log. The callback supplies each line and runs in a separate goroutine, which
// has exited when stop returns.
//
// Deprecated: Use ProgressContext.
func Progress(w io.Writer, far func() string) (stop func()) {
	return ProgressContext(context.Background(), w, far)
}
