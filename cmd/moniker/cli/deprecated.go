package cli

import (
	"context"
	"io"
)

// Progress writes to w how far something is, if it takes longer than a second. It writes less
// and less often, so that a long one does not fill a log. far returns the text and is called
// by another goroutine. That has ended when stop returns.
//
// Deprecated: Use ProgressContext.
func Progress(w io.Writer, far func() string) (stop func()) {
	return ProgressContext(context.Background(), w, far)
}
