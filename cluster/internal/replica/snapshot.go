package replica

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"

	"moniker/fsm"
)

// Raft stores snapshots of the state and sends them to nodes that are far behind. Snapshots are deduplicated and
// compressed, because the same identities appear many times. Hashes are computed over the state, not over this
// encoding.

const snapshotWindow = 1 << 20 // zstd window in bytes; a larger window gains little, because deduplication removes distant repeats

// WriteSnapshot writes a snapshot of a state.
func WriteSnapshot(w io.Writer, im *fsm.Image) error { return writeSnapshot(w, im, noPause) }

func noPause() error { return nil }

// writeSnapshot writes a snapshot of im to w. It calls pause before each chunk, and aborts if pause returns an error.
func writeSnapshot(w io.Writer, im *fsm.Image, pause func() error) error {
	z, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(snapshotWindow))
	if err != nil {
		return err
	}
	f := newDedupEncoder(z)
	err = im.Write(func(piece []byte) error {
		if err := pause(); err != nil {
			return err
		}
		return f.write(piece)
	})
	if err != nil {
		return err // skip Close, which would write more data; this encoder has no goroutine to stop
	}
	return errors.Join(f.close(), z.Close())
}

// ReadSnapshot reads a snapshot that WriteSnapshot wrote.
func ReadSnapshot(r io.Reader) (*fsm.State, error) { return readSnapshot(r, noPause) }

// readSnapshot decodes a snapshot from r. It calls pause before each chunk, and aborts if pause returns an error.
func readSnapshot(r io.Reader, pause func() error) (*fsm.State, error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(snapshotWindow))
	if err != nil {
		return nil, fmt.Errorf("read the snapshot: %w", err)
	}
	defer z.Close()
	pieces := newDedupDecoder(z)
	state, err := fsm.Read(func() ([]byte, error) {
		if err := pause(); err != nil {
			return nil, err
		}
		return pieces.next()
	})
	if err != nil {
		return nil, fmt.Errorf("read the snapshot: %w", err)
	}
	return state, nil
}

// writeAndVerifySnapshot writes a snapshot, reads it back, and returns its size. Reading it back is necessary,
// because only reading detects a state that violates an invariant. All replicas would have the same invalid state, so
// if they truncated their logs after writing unreadable snapshots, no node could restart. Writing and reading run
// sequentially, so that they use only one core.
func writeAndVerifySnapshot(w io.Writer, im *fsm.Image, pause func() error) (size int64, err error) {
	var written chunkBuffer
	if err := writeSnapshot(io.MultiWriter(w, &written), im, pause); err != nil {
		return 0, err
	}
	_, err = readSnapshot(&written.chunks, pause)
	if err != nil && !errors.Is(err, errNodeStopping) {
		return 0, fmt.Errorf("it could not be restored, so this node keeps its log. That is a bug in moniker: %w", err)
	}
	return written.size, err
}

// chunkBuffer keeps a copy of each write. Unlike a bytes.Buffer, it does not copy its contents to grow, and it
// releases each chunk that has been read.
type chunkBuffer struct {
	chunks net.Buffers
	size   int64 // total bytes written
}

func (c *chunkBuffer) Write(b []byte) (int, error) {
	c.chunks = append(c.chunks, bytes.Clone(b))
	c.size += int64(len(b))
	return len(b), nil
}

// snapshotWriter writes one snapshot for raft.
type snapshotWriter struct {
	image   *fsm.Image
	pause   func() error     // see throttle.pause
	sync    func() error     // see Archive.Sync
	written func(size int64) // called when the snapshot is complete
}

// Persist implements raft.FSMSnapshot.
func (s *snapshotWriter) Persist(sink raft.SnapshotSink) error {
	var size int64
	err := s.sync()
	if err == nil {
		size, err = writeAndVerifySnapshot(sink, s.image, s.pause)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write the snapshot: %w", err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	s.written(size)
	return nil
}

// Release implements raft.FSMSnapshot.
func (s *snapshotWriter) Release() {}

// countingReader counts the bytes that were read.
type countingReader struct {
	io.Reader
	n int64
}

func (r *countingReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.n += int64(n)
	return n, err
}
