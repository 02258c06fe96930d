package replica

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// A user's identity (key fingerprint) appears in several sections of an encoded state, too far apart for the
// compressor to notice. Deduplication (folding) replaces each repeated identity with a back reference, which is the
// distance to its previous occurrence. The output alternates between parts of literal bytes and back references.
//
//	folded = { length bytes distance }    length, distance: uvarint
//
// The last part is followed by distanceEnd. A long part is split so that it need not be held in memory. distanceSplit
// then means that the next part follows with no identity in between. Stored snapshots can have parts of any length.
const (
	distanceEnd   = 0
	distanceSplit = 1
)

const (
	identityPrefix  = "SHA256:"
	identityLen     = len(identityPrefix) + 43 // length of a key fingerprint
	dedupBufferSize = 64 << 10                 // bytes buffered at a time
)

type identity [identityLen]byte

var errMalformedDedup = errors.New("the folded state is malformed")

// findIdentityOffset returns the offset of the first complete identity in b. If there is none, found is false. b may
// still end with the beginning of an identity, so the offset is then the earliest position at which such a partial
// identity could start.
func findIdentityOffset(b []byte) (at int, found bool) {
	at = bytes.Index(b, []byte(identityPrefix))
	if at < 0 {
		return max(0, len(b)-len(identityPrefix)+1), false
	}
	return at, at+identityLen <= len(b)
}

// dedupEncoder replaces repeated identities in a byte stream with back references.
type dedupEncoder struct {
	w        *bufio.Writer
	last     map[identity]int64 // input offset of each identity's latest occurrence
	part     []byte             // the current part, which has not been written yet
	searched int                // number of bytes of the current part that have been scanned for identities
	begin    int64              // input offset of the current part
}

func newDedupEncoder(w io.Writer) *dedupEncoder {
	return &dedupEncoder{w: bufio.NewWriterSize(w, dedupBufferSize), last: map[identity]int64{}}
}

func (e *dedupEncoder) write(b []byte) error {
	all := append(e.part, b...)
	e.part = all
	for {
		next, found := findIdentityOffset(e.part[e.searched:])
		e.searched += next
		if !found {
			break
		}
		ident, at := identity(e.part[e.searched:]), e.begin+int64(e.searched)
		before, repeated := e.last[ident]
		e.last[ident] = at
		if !repeated {
			e.searched += identityLen
			continue
		}
		if err := e.flushPart(uint64(at - before)); err != nil {
			return err
		}
		e.part, e.begin = e.part[identityLen:], e.begin+int64(identityLen)
	}
	if e.searched >= dedupBufferSize {
		if err := e.flushPart(distanceSplit); err != nil {
			return err
		}
	}
	if len(e.part) < len(all) { // compact only if bytes were consumed, to avoid copying a long part
		e.part = append(all[:0], e.part...)
	}
	return nil
}

// flushPart writes the scanned bytes as one part, followed by distance.
func (e *dedupEncoder) flushPart(distance uint64) error {
	e.w.Write(binary.AppendUvarint(e.w.AvailableBuffer(), uint64(e.searched)))
	e.w.Write(e.part[:e.searched])
	_, err := e.w.Write(binary.AppendUvarint(e.w.AvailableBuffer(), distance)) // bufio.Writer also returns the errors of earlier writes here
	e.part = e.part[e.searched:]
	e.begin = e.begin + int64(e.searched)
	e.searched = 0
	return err
}

// close writes the last part.
func (e *dedupEncoder) close() error {
	e.searched = len(e.part)
	return errors.Join(e.flushPart(distanceEnd), e.w.Flush())
}

// dedupDecoder restores the original bytes from the output of a dedupEncoder.
type dedupDecoder struct {
	in         *bufio.Reader
	out        []byte
	length     int64               // number of bytes decoded so far
	identityAt map[int64]*identity // identities keyed by the output offset of their latest occurrence
	inPart     bool
	left       uint64 // bytes remaining in the current part
	err        error  // io.EOF after the end
}

func newDedupDecoder(r io.Reader) *dedupDecoder {
	return &dedupDecoder{in: bufio.NewReaderSize(r, dedupBufferSize), identityAt: map[int64]*identity{}}
}

// next returns the next chunk of decoded bytes, which is valid until the next call. It returns an empty chunk at the
// end of the input, and an error if the input is malformed.
func (u *dedupDecoder) next() ([]byte, error) {
	u.out = u.out[:0]
	for len(u.out) < dedupBufferSize && u.err == nil {
		switch {
		case !u.inPart:
			u.left, u.err = u.uvarint()
			u.inPart = true
		case u.left > 0:
			u.err = u.copyPart()
		default:
			u.err = u.readBackReference()
			u.inPart = false
		}
	}
	if len(u.out) > 0 || u.err == io.EOF {
		return u.out, nil
	}
	return nil, u.err
}

// copyPart appends the next bytes of the current part to u.out and records the identities in them.
func (u *dedupDecoder) copyPart() error {
	b, err := u.in.Peek(int(min(u.left, dedupBufferSize)))
	if err != nil {
		return wrapUnexpectedEOF(err)
	}
	for at := 0; ; at += identityLen {
		next, found := findIdentityOffset(b[at:])
		at += next
		if !found {
			if uint64(len(b)) < u.left {
				b = b[:at]
			}
			break
		}
		u.identityAt[u.length+int64(at)] = new(identity(b[at:]))
	}
	u.out = append(u.out, b...)
	u.length, u.left = u.length+int64(len(b)), u.left-uint64(len(b))
	_, err = u.in.Discard(len(b))
	return err
}

// readBackReference reads the distance that follows a part and outputs the identity that it refers to, if any. It
// returns io.EOF at the end of the input.
func (u *dedupDecoder) readBackReference() error {
	distance, err := u.uvarint()
	if err != nil || distance == distanceSplit {
		return err
	}
	if distance == distanceEnd {
		if _, err := u.in.ReadByte(); err != nil {
			return err
		}
		return fmt.Errorf("%w: it continues after its end", errMalformedDedup)
	}
	from := u.length - int64(distance)
	ident, ok := u.identityAt[from]
	if !ok {
		return fmt.Errorf("%w: there is no identity %d bytes before", errMalformedDedup, distance)
	}
	delete(u.identityAt, from)
	u.identityAt[u.length] = ident
	u.out = append(u.out, ident[:]...)
	u.length += int64(identityLen)
	return nil
}

func (u *dedupDecoder) uvarint() (uint64, error) {
	v, err := binary.ReadUvarint(u.in)
	return v, wrapUnexpectedEOF(err)
}

// wrapUnexpectedEOF turns an EOF into an error that says that the input is truncated. It returns other errors
// unchanged.
func wrapUnexpectedEOF(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return fmt.Errorf("it is cut short: %w", io.ErrUnexpectedEOF)
	}
	return err
}
