package cmdio

import (
	"cmp"
	"context"
	"io"
	"sync/atomic"
)

// ContextReader is a reader that fails once its context is done. It counts the bytes read.
type ContextReader struct {
	io.Reader
	ctx  context.Context
	read atomic.Int64
}

// NewContextReader wraps r in a reader that fails once ctx is done.
func NewContextReader(ctx context.Context, r io.Reader) *ContextReader {
	return &ContextReader{Reader: r, ctx: ctx}
}

// Count returns the number of bytes read. It is safe to call during a Read.
func (c *ContextReader) Count() int64 { return c.read.Load() }

// Read implements io.Reader.
func (c *ContextReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := c.Reader.Read(p)
	c.read.Add(int64(n))
	return n, err
}

// CheckedWriter is a writer that counts the bytes written and records the first write error. It is useful with
// callers that ignore write errors, such as cobra.
type CheckedWriter struct {
	io.Writer
	Err     error
	written atomic.Int64
}

// Count returns the number of bytes written. It is safe to call during a Write.
func (c *CheckedWriter) Count() int64 { return c.written.Load() }

// Write implements io.Writer.
func (c *CheckedWriter) Write(p []byte) (int, error) {
	n, err := c.Writer.Write(p)
	c.written.Add(int64(n))
	c.Err = cmp.Or(c.Err, err)
	return n, err
}
