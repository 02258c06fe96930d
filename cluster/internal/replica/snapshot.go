package replica

import (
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
func WriteSnapshot(w io.Writer, im *fsm.Image) error {
	z, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(snapshotWindow))
	if err != nil {
		return err
	}
	f := newFolder(z, im.Level() > 1)
	if err := im.Write(f.write); err != nil {
		return errors.Join(err, z.Close())
	}
	return errors.Join(f.close(), z.Close())
}

// ReadSnapshot reads a snapshot that WriteSnapshot wrote.
func ReadSnapshot(r io.Reader) (*fsm.State, error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(snapshotWindow))
	if err != nil {
		return nil, fmt.Errorf("read the snapshot: %w", err)
	}
	defer z.Close()
	state, err := fsm.Read(newUnfolder(z).next)
	if err != nil {
		return nil, fmt.Errorf("read the snapshot: %w", err)
	}
	return state, nil
}

// writeChecked is WriteSnapshot, and reads the snapshot back while it is written. A state that breaks
// an invariant does so on all replicas, and only reading shows it. If raft deleted the log behind such
// snapshots, no node could start again.
func writeChecked(w io.Writer, im *fsm.Image) error {
	written, tee := io.Pipe()
	read := make(chan error)
	go func() {
		_, err := ReadSnapshot(written)
		_, _ = io.Copy(io.Discard, written) // the writer must not block; its error is reported below
		read <- err
	}()
	err := WriteSnapshot(io.MultiWriter(w, tee), im)
	tee.CloseWithError(err)
	if unreadable := <-read; err == nil && unreadable != nil {
		return fmt.Errorf("it could not be restored, so this node keeps its log. That is a bug in moniker: %w", unreadable)
	}
	return err
}

// snapshotWriter writes one snapshot for raft.
type snapshotWriter struct {
	image    *fsm.Image
	isEnding func() bool
	sync     func() error     // see Archive.Sync
	written  func(size int64) // called when the snapshot is complete
}

// Persist implements raft.FSMSnapshot.
func (s *snapshotWriter) Persist(sink raft.SnapshotSink) error {
	out := &snapshotFile{sink, s.isEnding, 0}
	err := s.sync()
	if err == nil {
		err = writeChecked(out, s.image)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write the snapshot: %w", err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	s.written(out.size)
	return nil
}

// Release implements raft.FSMSnapshot.
func (s *snapshotWriter) Release() {}

// snapshotFile counts the bytes of a snapshot. A node that stops does not wait until a large
// one is complete.
type snapshotFile struct {
	io.Writer
	isEnding func() bool
	size     int64
}

func (f *snapshotFile) Write(b []byte) (int, error) {
	if f.isEnding() {
		return 0, errors.New("this node stops")
	}
	n, err := f.Writer.Write(b)
	f.size += int64(n)
	return n, err
}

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
