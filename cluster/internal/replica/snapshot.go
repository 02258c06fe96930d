package replica

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
	"github.com/klauspost/compress/zstd"

	"moniker/fsm"
)

// Raft stores a snapshot of the state and sends it to nodes that are far behind. Snapshots
// are folded and compressed, because the same identities appear in many places. Hashes are
// of the state, not of this form.

const snapshotWindow = 1 << 20 // in bytes; a larger window finds little more, because a folder removes distant repeats

// WriteSnapshot writes a snapshot of a state.
func WriteSnapshot(w io.Writer, im *fsm.Image) error { return writeSnapshot(w, im, noPause) }

func noPause() error { return nil }

// writeSnapshot calls pause before each piece, and ends with its error.
func writeSnapshot(w io.Writer, im *fsm.Image, pause func() error) error {
	z, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(snapshotWindow))
	if err != nil {
		return err
	}
	f := newFolder(z, im.Level() > 1)
	err = im.Write(func(piece []byte) error {
		if err := pause(); err != nil {
			return err
		}
		return f.write(piece)
	})
	if err != nil {
		return err // Close would write more, and this encoder has no goroutine to end
	}
	return errors.Join(f.close(), z.Close())
}

// ReadSnapshot reads a snapshot that WriteSnapshot wrote.
func ReadSnapshot(r io.Reader) (*fsm.State, error) { return readSnapshot(r, noPause) }

// readSnapshot calls pause before each piece, and ends with its error.
func readSnapshot(r io.Reader, pause func() error) (*fsm.State, error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(snapshotWindow))
	if err != nil {
		return nil, fmt.Errorf("read the snapshot: %w", err)
	}
	defer z.Close()
	pieces := newUnfolder(z)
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

// writeChecked writes a snapshot, reads it back, and returns its size. A state that breaks
// an invariant does so on all replicas, and only reading shows it. If raft deleted the log behind such
// snapshots, no node could start again. The two steps follow each other, so that they take only one core.
func writeChecked(w io.Writer, im *fsm.Image, pause func() error) (size int64, err error) {
	var written bytes.Buffer
	if err := writeSnapshot(io.MultiWriter(w, &written), im, pause); err != nil {
		return 0, err
	}
	size = int64(written.Len())
	_, err = readSnapshot(&written, pause)
	if err != nil && !errors.Is(err, errStops) {
		return 0, fmt.Errorf("it could not be restored, so this node keeps its log. That is a bug in moniker: %w", err)
	}
	return size, err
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
		size, err = writeChecked(sink, s.image, s.pause)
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
