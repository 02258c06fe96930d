package stdio

import (
	"context"
	"io"
	"sync/atomic"
)

// ContextReader is a file that is read until ctx ends. It counts the bytes.
type ContextReader struct {
	io.Reader
	ctx  context.Context
	read atomic.Int64
}

// NewContextReader returns a reader of r that fails after ctx ends.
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

// CheckedWriter keeps the error of a write, because cobra ignores it.
type CheckedWriter struct {
	io.Writer
	Err error
}

// Write implements io.Writer.
func (c *CheckedWriter) Write(p []byte) (int, error) {
	n, err := c.Writer.Write(p)
	if err != nil {
		c.Err = err
	}
	return n, err
}
