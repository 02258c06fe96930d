package replica

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// An identity appears in several parts of a state, which are further apart than the
// compressor's window. Folding replaces each repeat by its distance from the identity
// before. A folded state is a series of parts. Each is followed by the distance back to
// the identity that comes next.
//
//	folded = { length bytes distance }    length, distance: uvarint
//
// After the last part the distance is ended. From feature level 2 on, a part that would be
// long is cut, so that it need not be held in memory: the distance is cut then, and the next
// part continues it. Release 0.1.0 cannot read that.
const (
	ended = 0
	cut   = 1
)

const (
	identityMark = "SHA256:"
	identityLen  = len(identityMark) + 43 // of the fingerprint of a key
	foldedPiece  = 64 << 10               // bytes that are held at a time
)

type identity [identityLen]byte

var errFolded = errors.New("the folded state is malformed")

// nextIdentity returns where the first identity in b begins. If there is none, whole is
// false, and an identity that continues after b cannot begin before at.
func nextIdentity(b []byte) (at int, whole bool) {
	at = bytes.Index(b, []byte(identityMark))
	if at < 0 {
		return max(0, len(b)-len(identityMark)+1), false
	}
	return at, at+identityLen <= len(b)
}

// folder folds the bytes that it is given.
type folder struct {
	w        *bufio.Writer
	cuts     bool               // long parts are cut
	last     map[identity]int64 // where in the state each identity began last
	part     []byte             // the part that is not finished
	searched int                // the identities in part[:searched] are in last
	begin    int64              // where in the state the part begins
}

func newFolder(w io.Writer, cuts bool) *folder {
	return &folder{w: bufio.NewWriterSize(w, foldedPiece), cuts: cuts, last: map[identity]int64{}}
}

func (f *folder) write(b []byte) error {
	all := append(f.part, b...)
	f.part = all
	for {
		next, whole := nextIdentity(f.part[f.searched:])
		f.searched += next
		if !whole {
			break
		}
		who, at := identity(f.part[f.searched:]), f.begin+int64(f.searched)
		before, repeated := f.last[who]
		f.last[who] = at
		if !repeated {
			f.searched += identityLen
			continue
		}
		if err := f.end(uint64(at - before)); err != nil {
			return err
		}
		f.part, f.begin = f.part[identityLen:], f.begin+int64(identityLen)
	}
	if f.cuts && f.searched >= foldedPiece {
		if err := f.end(cut); err != nil {
			return err
		}
	}
	if len(f.part) < len(all) { // else a part is long, and stays where it is
		f.part = append(all[:0], f.part...)
	}
	return nil
}

// end ends a part where the search is, and writes it.
func (f *folder) end(distance uint64) error {
	f.w.Write(binary.AppendUvarint(f.w.AvailableBuffer(), uint64(f.searched)))
	f.w.Write(f.part[:f.searched])
	_, err := f.w.Write(binary.AppendUvarint(f.w.AvailableBuffer(), distance)) // or an earlier error
	f.part = f.part[f.searched:]
	f.begin = f.begin + int64(f.searched)
	f.searched = 0
	return err
}

// close writes the last part.
func (f *folder) close() error {
	f.searched = len(f.part)
	return errors.Join(f.end(ended), f.w.Flush())
}

// unfolder returns the bytes that were folded.
type unfolder struct {
	in     *bufio.Reader
	out    []byte
	length int64              // how many bytes there were until now
	whose  map[int64]identity // the identities, by where in the state each began last
	inPart bool
	left   uint64 // bytes of the part
	err    error  // io.EOF after the end
}

func newUnfolder(r io.Reader) *unfolder {
	return &unfolder{in: bufio.NewReaderSize(r, foldedPiece), whose: map[int64]identity{}}
}

// next returns the next bytes, which are valid until the next call, or none at the end. It
// returns an error if no folder can have made the input.
func (u *unfolder) next() ([]byte, error) {
	u.out = u.out[:0]
	for len(u.out) < foldedPiece && u.err == nil {
		switch {
		case !u.inPart:
			u.left, u.err = u.uvarint()
			u.inPart = true
		case u.left > 0:
			u.err = u.copyPart()
		default:
			u.err = u.endPart()
			u.inPart = false
		}
	}
	if len(u.out) > 0 || u.err == io.EOF {
		return u.out, nil
	}
	return nil, u.err
}

// copyPart returns the next bytes of a part, and remembers the identities in them.
func (u *unfolder) copyPart() error {
	b, err := u.in.Peek(int(min(u.left, foldedPiece)))
	if err != nil {
		return cutShort(err)
	}
	for at := 0; ; at += identityLen {
		next, whole := nextIdentity(b[at:])
		at += next
		if !whole {
			if uint64(len(b)) < u.left {
				b = b[:at]
			}
			break
		}
		u.whose[u.length+int64(at)] = identity(b[at:])
	}
	u.out = append(u.out, b...)
	u.length, u.left = u.length+int64(len(b)), u.left-uint64(len(b))
	_, err = u.in.Discard(len(b))
	return err
}

// endPart reads what follows a part. It returns io.EOF at the end.
func (u *unfolder) endPart() error {
	distance, err := u.uvarint()
	if err != nil || distance == cut {
		return err
	}
	if distance == ended {
		if _, err := u.in.ReadByte(); err != nil {
			return err
		}
		return fmt.Errorf("%w: it goes on after its end", errFolded)
	}
	from := u.length - int64(distance)
	who, ok := u.whose[from]
	if !ok {
		return fmt.Errorf("%w: there is no identity %d bytes before", errFolded, distance)
	}
	delete(u.whose, from)
	u.whose[u.length] = who
	u.out = append(u.out, who[:]...)
	u.length += int64(identityLen)
	return nil
}

func (u *unfolder) uvarint() (uint64, error) {
	v, err := binary.ReadUvarint(u.in)
	return v, cutShort(err)
}

// cutShort returns an error that says so if err is the end of the input.
func cutShort(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return fmt.Errorf("it is cut short: %w", io.ErrUnexpectedEOF)
	}
	return err
}
