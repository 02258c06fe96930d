// Package backup writes and reads backup files. A backup contains a cluster's state and its SSH host key, so it must
// be kept secret.
//
//	file    = "moniker backup\n" version piece [ section ] section checksum
//	section = { piece } 0
//	piece   = length bytes                            length: uvarint, from 1 to 65,536
//
// The first piece is the header, as JSON. The last section is a snapshot of the state. In version 2, an archive
// section precedes the snapshot. Version 1 has no archive. The archive is streamed, so memory use does not grow with
// its size. The checksum is the SHA-256 of everything before it. A reader detects a truncated file by its missing
// end, and verifies the entire file before trusting any of it.
package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
)

const (
	magic                 = "moniker backup\n"
	versionWithoutArchive = 1
	versionWithArchive    = 2
	maxPiece              = 64 << 10
)

// Errors returned by Read. Each text is worded to complete a sentence that is shown to the user.
var (
	ErrNoBackup = errors.New("it is not a backup of moniker")
	ErrCutShort = errors.New("it ends in the middle: the backup was interrupted, or a copy of the file was")
	ErrDamaged  = errors.New("it is damaged: its checksum does not match")
)

// ErrUnreadable is wrapped in the error that Write returns if the backup fails read-back verification, which means
// that it could not be restored.
var ErrUnreadable = errors.New("it failed the check of reading it back")

// NewerError means that the backup was written by a newer release, in a format that this release cannot read.
type NewerError struct {
	Release string // moniker release that wrote the backup; empty if unknown
}

func (e NewerError) Error() string {
	if e.Release == "" {
		return "it was created by a newer release"
	}
	return "it was created by a newer release, " + e.Release
}

// Header holds a backup's metadata and SSH host keys. Later releases may add fields.
type Header struct {
	Release string    `json:"release"`  // moniker release that wrote the backup
	Made    time.Time `json:"made"`     // creation time, by the writing node's clock
	Node    string    `json:"node"`     // node that wrote the backup
	HostKey []byte    `json:"host_key"` // the cluster's SSH host key, as PEM

	// NextHostKey is the upcoming host key that is announced to clients during a rotation. A backup of release
	// 0.2.0 lacks it.
	NextHostKey []byte `json:"next_host_key,omitempty"`
}

// Contents holds everything in a backup except the archive rows.
type Contents struct {
	Header
	State    *fsm.State
	Coverage archival.Coverage // zero if the backup has no archive
	Messages int64             // number of archived messages; a message that changed during the backup may count twice
}

// Write writes a backup without an archive, and verifies it by passing the same bytes to Read. Verification needs
// memory for a second copy of the state. The checksum is written last, so the backup is complete only if Write
// returns nil.
func Write(w io.Writer, h Header, image *fsm.Image) error {
	return writeVerified(w, func(w io.Writer) error {
		return write(w, h, func(w io.Writer) error { return cluster.WriteSnapshot(w, image) })
	})
}

// WriteAll writes and verifies a backup that includes the archive. Nothing is written to w if source fails before its
// first batch.
func WriteAll(w io.Writer, h Header, source Source) error {
	var image *fsm.Image
	return writeVerified(w, func(w io.Writer) error {
		return write(w, h, func(w io.Writer) (err error) {
			image, err = writeArchive(w, source)
			return err
		}, func(w io.Writer) error { return cluster.WriteSnapshot(w, image) })
	})
}

// writeVerified calls the write callback to produce a backup. It sends the output both to w and to Read, which
// verifies it. It writes the final checksum to w only if Read accepts the backup.
func writeVerified(w io.Writer, write func(io.Writer) error) error {
	back, copied := io.Pipe()
	unreadable := make(chan error, 1)
	go func() {
		_, _, err := Read(back)
		io.Copy(io.Discard, back) // drain the pipe so that the writer does not block
		unreadable <- err
	}()
	out := &checksumDelayingWriter{to: w}
	err := write(io.MultiWriter(out, copied))
	copied.Close()
	if readErr := <-unreadable; err == nil && readErr != nil {
		err = fmt.Errorf("%w: %w", ErrUnreadable, readErr)
	}
	if err == nil {
		_, err = w.Write(out.last)
	}
	return err
}

// checksumDelayingWriter is a writer that forwards everything except the last sha256.Size bytes, which are the backup's
// checksum.
type checksumDelayingWriter struct {
	to   io.Writer
	last []byte
}

// Write implements io.Writer.
func (w *checksumDelayingWriter) Write(p []byte) (int, error) {
	w.last = append(w.last, p...)
	n := max(0, len(w.last)-sha256.Size)
	_, err := w.to.Write(w.last[:n])
	w.last = slices.Delete(w.last, 0, n)
	return len(p), err
}

// write writes a backup file with the given sections. The format version equals the number of sections.
func write(w io.Writer, h Header, sections ...func(io.Writer) error) error {
	sum := sha256.New()
	out := bufio.NewWriterSize(io.MultiWriter(w, sum), 32<<10)
	out.WriteString(magic) // write errors are sticky, and Flush returns them
	out.WriteByte(byte(len(sections)))
	header, err := json.Marshal(h)
	if err != nil {
		return err
	}
	if _, err := (pieceWriter{out}).Write(header); err != nil {
		return err
	}
	for _, section := range sections {
		if err := section(pieceWriter{out}); err != nil {
			return err
		}
		out.WriteByte(0)
	}
	if err := out.Flush(); err != nil {
		return err
	}
	_, err = w.Write(sum.Sum(nil))
	return err
}

// pieceWriter splits its input into length-prefixed pieces of at most maxPiece bytes.
type pieceWriter struct{ to *bufio.Writer }

// Write implements io.Writer.
func (p pieceWriter) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		piece := b[n:min(len(b), n+maxPiece)]
		p.to.Write(binary.AppendUvarint(nil, uint64(len(piece))))
		_, err = p.to.Write(piece)
		n += len(piece)
	}
	return n, err
}

// Read reads and verifies an entire backup, which may be compressed with gzip or zstd. If the file is truncated or
// damaged, the error describes the problem. If the file is not a backup, the error names its format where possible.
func Read(r io.Reader) (Header, *fsm.State, error) {
	c, err := ReadAll(r, nil)
	return c.Header, c.State, err
}

// ReadAll reads and verifies an entire backup and passes its archive in batches to put, which may be nil. The batches
// can be trusted only if ReadAll returns nil. An error from put is returned unchanged.
func ReadAll(r io.Reader, put func(archival.Batch) error) (c Contents, err error) {
	file, done, err := decompress(r)
	if err != nil {
		return Contents{}, err
	}
	defer done()
	var notice secrecyWarningDetector
	in := &sectionReader{in: bufio.NewReaderSize(io.TeeReader(file, &notice), maxPiece), sum: sha256.New()}
	prefix, err := in.in.Peek(len(magic) + 1)
	switch n := len(prefix); {
	case ignoreEOF(err) != nil:
		return Contents{}, err
	case n == 0 || !bytes.HasPrefix(prefix, []byte(magic[:min(n, len(magic))])):
		prefix, _ = in.in.Peek(maxPiece)
		return Contents{}, notBackupError(prefix)
	case err != nil:
		return Contents{}, eofAsTruncation(err)
	case prefix[len(magic)] > versionWithArchive:
		return Contents{}, NewerError{}
	}
	hasArchive := prefix[len(magic)] == versionWithArchive
	in.sum.Write(prefix)
	in.in.Discard(len(prefix))
	c.Header, err = in.readHeader()
	if hasArchive {
		if err == nil {
			err = c.readArchive(in, put)
		}
		if failed, is := err.(putCallbackError); is {
			return Contents{}, failed.error
		}
		in.nextSection()
	}
	if err == nil {
		c.State, err = cluster.ReadSnapshot(in)
	}
	// Check for a truncated or corrupt file first, because such damage would also explain any decoding error.
	if damage := in.verifyEnd(); damage != nil {
		return Contents{}, notice.refineError(damage)
	}
	if errors.As(err, new(fsm.TooNew)) {
		return Contents{}, NewerError{c.Release}
	}
	if err != nil {
		return Contents{}, fmt.Errorf("it cannot be read: %w", err)
	}
	return c, nil
}

// sectionReader reads the pieces of a section as one stream.
type sectionReader struct {
	in   *bufio.Reader
	sum  hash.Hash
	left uint64 // unread bytes in the current piece
	err  error  // first error; io.EOF after the last piece of a section
}

// ReadByte implements io.ByteReader. It is only used to read the length prefix of a piece.
func (r *sectionReader) ReadByte() (byte, error) {
	b, err := r.in.ReadByte()
	if err != nil {
		r.err = eofAsTruncation(err)
		return 0, err
	}
	r.sum.Write([]byte{b})
	return b, nil
}

// ensurePiece advances to the next piece if the current piece has been fully read.
func (r *sectionReader) ensurePiece() error {
	if r.left > 0 || r.err != nil {
		return r.err
	}
	left, err := binary.ReadUvarint(r)
	switch {
	case r.err != nil:
	case err != nil || left > maxPiece:
		r.err = ErrDamaged
	case left == 0:
		r.err = io.EOF
	}
	r.left = left
	return r.err
}

// Read implements io.Reader.
func (r *sectionReader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if err := r.ensurePiece(); err != nil {
		return 0, err
	}
	n, err := r.in.Read(p[:min(uint64(len(p)), r.left)])
	r.sum.Write(p[:n])
	r.left -= uint64(n)
	if err != nil {
		r.err = eofAsTruncation(err)
	}
	return n, r.err
}

// nextSection skips the rest of a section.
func (r *sectionReader) nextSection() {
	if _, err := io.Copy(io.Discard, r); err == nil {
		r.err = nil
	}
}

// readHeader decodes the header from the first piece.
func (r *sectionReader) readHeader() (h Header, err error) {
	if err := r.ensurePiece(); err != nil {
		return h, err
	}
	data := make([]byte, r.left)
	if _, err := io.ReadFull(r, data); err != nil {
		return h, err
	}
	return h, json.Unmarshal(data, &h)
}

// verifyEnd reads the rest of the file. It returns an error if the file is truncated, has a wrong checksum or has
// trailing data.
func (r *sectionReader) verifyEnd() error {
	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	var sum [sha256.Size]byte
	if _, err := io.ReadFull(r.in, sum[:]); err != nil {
		return eofAsTruncation(err)
	}
	if string(sum[:]) != string(r.sum.Sum(nil)) {
		return ErrDamaged
	}
	more, err := io.ReadAll(io.LimitReader(r.in, maxPiece))
	if len(more) > 0 {
		return trailingDataError(more)
	}
	return err
}

// eofAsTruncation maps io.EOF and io.ErrUnexpectedEOF to ErrCutShort. It returns other errors unchanged.
func eofAsTruncation(err error) error {
	if ignoreEOF(err) == nil {
		return ErrCutShort
	}
	return err
}

// ignoreEOF maps io.EOF and io.ErrUnexpectedEOF to nil. It returns other errors unchanged.
func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// Spool is a temporary file for an uploaded backup. Close deletes it.
type Spool interface {
	io.ReadWriteSeeker
	io.Closer
}
