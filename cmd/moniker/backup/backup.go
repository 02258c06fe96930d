// Package backup writes and reads the file of a backup. The file has the state of a cluster
// and its SSH host key, so it must be kept secret.
//
//	file    = "moniker backup\n" version piece [ section ] section checksum
//	section = { piece } 0
//	piece   = length bytes                            length: uvarint, from 1 to 65,536
//
// The first piece is the header, as JSON. The last section is a snapshot of the state. Version 2
// has the archive before it, and version 1 has none. The memory for a file does not grow with its archive.
// The checksum is the SHA-256 of everything before it. A reader knows a file that was cut
// short, because it has no end, and checks all of it before it trusts any.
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
	magic    = "moniker backup\n"
	version  = 1 // without an archive
	archived = 2 // the version with one
	maxPiece = 64 << 10
)

// Errors of Read. Their texts are the end of a sentence for the user.
var (
	ErrNoBackup = errors.New("it is not a backup of moniker")
	ErrCutShort = errors.New("it ends in the middle: the backup was interrupted, or a copy of the file was")
	ErrDamaged  = errors.New("it is damaged: its checksum does not fit")
)

// ErrUnreadable marks the error of Write for a backup that could not be restored.
var ErrUnreadable = errors.New("it failed the check of reading it back")

// NewerError is the error for a backup of a newer release.
type NewerError struct {
	Release string // empty if it is not known
}

func (e NewerError) Error() string {
	if e.Release == "" {
		return "it was made by a newer release"
	}
	return "it was made by a newer release, " + e.Release
}

// Header is what a backup has beside the state. Later releases may add fields.
type Header struct {
	Release string    `json:"release"`  // that wrote it
	Made    time.Time `json:"made"`     // by the clock of the node
	Node    string    `json:"node"`     // that wrote it
	HostKey []byte    `json:"host_key"` // the cluster's SSH host key, as PEM

	// NextHostKey is the key that clients learn during a rotation. Release 0.2.0 neither writes nor reads it.
	NextHostKey []byte `json:"next_host_key,omitempty"`
}

// Contents holds a backup without the rows of its archive.
type Contents struct {
	Header
	State    *fsm.State
	Coverage archival.Coverage // zero if it has no archive
	Messages int64             // in its archive; one that was changed during the backup may count twice
}

// Write writes a backup without an archive, and reads the same bytes back as Read does. That takes the memory of a
// second state. Only if Write returns nil is the backup whole, because w gets the checksum last.
func Write(w io.Writer, h Header, image *fsm.Image) error {
	return writeChecked(w, func(w io.Writer) error {
		return write(w, h, func(w io.Writer) error { return cluster.WriteSnapshot(w, image) })
	})
}

// WriteAll is Write with an archive. w gets nothing if from fails before its first batch.
func WriteAll(w io.Writer, h Header, from Source) error {
	var image *fsm.Image
	return writeChecked(w, func(w io.Writer) error {
		return write(w, h, func(w io.Writer) (err error) {
			image, err = writeArchive(w, from)
			return err
		}, func(w io.Writer) error { return cluster.WriteSnapshot(w, image) })
	})
}

func writeChecked(w io.Writer, write func(io.Writer) error) error {
	back, copied := io.Pipe()
	unreadable := make(chan error, 1)
	go func() {
		_, _, err := Read(back)
		io.Copy(io.Discard, back) // the writer must not wait
		unreadable <- err
	}()
	out := &heldBack{to: w}
	err := write(io.MultiWriter(out, copied))
	copied.Close()
	if why := <-unreadable; err == nil && why != nil {
		err = fmt.Errorf("%w: %w", ErrUnreadable, why)
	}
	if err == nil {
		_, err = w.Write(out.last)
	}
	return err
}

// heldBack passes on all bytes but the checksum at the end.
type heldBack struct {
	to   io.Writer
	last []byte
}

// Write implements io.Writer.
func (h *heldBack) Write(p []byte) (int, error) {
	h.last = append(h.last, p...)
	n := max(0, len(h.last)-sha256.Size)
	_, err := h.to.Write(h.last[:n])
	h.last = slices.Delete(h.last, 0, n)
	return len(p), err
}

// write writes a file. Its version is the number of its sections.
func write(w io.Writer, h Header, sections ...func(io.Writer) error) error {
	sum := sha256.New()
	out := bufio.NewWriterSize(io.MultiWriter(w, sum), 32<<10)
	out.WriteString(magic) // an error stays until Flush
	out.WriteByte(byte(len(sections)))
	header, err := json.Marshal(h)
	if err != nil {
		return err
	}
	if _, err := (pieces{out}).Write(header); err != nil {
		return err
	}
	for _, section := range sections {
		if err := section(pieces{out}); err != nil {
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

// pieces writes pieces to a file.
type pieces struct{ to *bufio.Writer }

// Write implements io.Writer.
func (p pieces) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		piece := b[n:min(len(b), n+maxPiece)]
		p.to.Write(binary.AppendUvarint(nil, uint64(len(piece))))
		_, err = p.to.Write(piece)
		n += len(piece)
	}
	return n, err
}

// Read reads a backup to its end. It may be compressed with gzip or zstd. Read returns an error that
// says what is wrong if the file is not whole, or what it is if it is something else.
func Read(r io.Reader) (Header, *fsm.State, error) {
	c, err := ReadAll(r, nil)
	return c.Header, c.State, err
}

// ReadAll is Read, and passes the archive to put, which may be nil. What put has got can be trusted only
// if ReadAll returns nil. An error of put is returned as it is.
func ReadAll(r io.Reader, put func(archival.Batch) error) (c Contents, err error) {
	file, done, err := decompress(r)
	if err != nil {
		return Contents{}, err
	}
	defer done()
	var notice noticeFinder
	in := &reader{in: bufio.NewReaderSize(io.TeeReader(file, &notice), maxPiece), sum: sha256.New()}
	begin, err := in.in.Peek(len(magic) + 1)
	switch n := len(begin); {
	case notEOF(err) != nil:
		return Contents{}, err
	case n == 0 || !bytes.HasPrefix(begin, []byte(magic[:min(n, len(magic))])):
		begin, _ = in.in.Peek(maxPiece)
		return Contents{}, identify(begin)
	case err != nil:
		return Contents{}, cutShort(err)
	case begin[len(magic)] > archived:
		return Contents{}, NewerError{}
	}
	hasArchive := begin[len(magic)] == archived
	in.sum.Write(begin)
	in.in.Discard(len(begin))
	c.Header, err = in.header()
	if hasArchive {
		if err == nil {
			err = c.readArchive(in, put)
		}
		if failed, is := err.(putError); is {
			return Contents{}, failed.error
		}
		in.nextSection()
	}
	if err == nil {
		c.State, err = cluster.ReadSnapshot(in)
	}
	// What is wrong with the file explains every other error, so it is checked first.
	if damage := in.end(); damage != nil {
		return Contents{}, notice.explain(damage)
	}
	if errors.As(err, new(fsm.TooNew)) {
		return Contents{}, NewerError{c.Release}
	}
	if err != nil {
		return Contents{}, fmt.Errorf("it cannot be read: %w", err)
	}
	return c, nil
}

// reader reads the pieces of a section as one stream.
type reader struct {
	in   *bufio.Reader
	sum  hash.Hash
	left uint64 // of the current piece
	err  error  // the first one; io.EOF after the last piece of a section
}

// ReadByte implements io.ByteReader for the lengths of pieces.
func (r *reader) ReadByte() (byte, error) {
	b, err := r.in.ReadByte()
	if err != nil {
		r.err = cutShort(err)
		return 0, err
	}
	r.sum.Write([]byte{b})
	return b, nil
}

// next begins the next piece if the current one is read.
func (r *reader) next() error {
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
func (r *reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if err := r.next(); err != nil {
		return 0, err
	}
	n, err := r.in.Read(p[:min(uint64(len(p)), r.left)])
	r.sum.Write(p[:n])
	r.left -= uint64(n)
	if err != nil {
		r.err = cutShort(err)
	}
	return n, r.err
}

// nextSection skips the rest of a section.
func (r *reader) nextSection() {
	if _, err := io.Copy(io.Discard, r); err == nil {
		r.err = nil
	}
}

// header reads the first piece.
func (r *reader) header() (h Header, err error) {
	if err := r.next(); err != nil {
		return h, err
	}
	data := make([]byte, r.left)
	if _, err := io.ReadFull(r, data); err != nil {
		return h, err
	}
	return h, json.Unmarshal(data, &h)
}

// end reads the rest and returns an error unless the file is whole.
func (r *reader) end() error {
	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	var sum [sha256.Size]byte
	if _, err := io.ReadFull(r.in, sum[:]); err != nil {
		return cutShort(err)
	}
	if string(sum[:]) != string(r.sum.Sum(nil)) {
		return ErrDamaged
	}
	more, err := io.ReadAll(io.LimitReader(r.in, maxPiece))
	if len(more) > 0 {
		return trailing(more)
	}
	return err
}

// cutShort returns ErrCutShort for the end of the file, and err otherwise.
func cutShort(err error) error {
	if notEOF(err) == nil {
		return ErrCutShort
	}
	return err
}

// notEOF returns nil for the end of the file, and err otherwise.
func notEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}
