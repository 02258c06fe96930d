package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// A frame is a 4-byte big-endian length, a kind, and a payload; the length counts
// kind and payload.
const (
	frameHeader   = 5
	initialGrowth = 4096 // maximum memory allocated for a frame before its data arrives
)

// ErrFrameTooLong means that a frame exceeds the reader's limit. The stream is unusable afterwards.
var ErrFrameTooLong = errors.New("frame too long")

// WriteFrame writes one frame with a single call of Write. Frames of several writers therefore
// do not mix if Write is safe for concurrent use.
func WriteFrame(w io.Writer, kind byte, payload []byte) error {
	if uint64(len(payload)) >= math.MaxUint32 {
		return fmt.Errorf("write %d bytes: %w", len(payload), ErrFrameTooLong)
	}
	_, err := w.Write(appendFrame(make([]byte, 0, frameHeader+len(payload)), kind, payload))
	return err
}

// appendFrame appends a frame with the given parts as its payload. The caller must have
// checked their size.
func appendFrame(b []byte, kind byte, parts ...[]byte) []byte {
	n := 1
	for _, p := range parts {
		n += len(p)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(n))
	b = append(b, kind)
	for _, p := range parts {
		b = append(b, p...)
	}
	return b
}

// ReadFrame reads one frame with at most max bytes of payload. The payload is stored in buf if buf is large enough.
// Otherwise memory is allocated gradually as data arrives, so that a forged length cannot cause a large allocation.
// To reuse memory, pass the previous payload as buf.
//
// The error is io.EOF if the stream ends between frames, and io.ErrUnexpectedEOF within a
// frame.
func ReadFrame(r io.Reader, max int, buf []byte) (kind byte, payload []byte, err error) {
	if cap(buf) < frameHeader {
		buf = make([]byte, frameHeader, 512)
	}
	header := buf[:frameHeader]
	if _, err := io.ReadFull(r, header); err != nil {
		return 0, nil, err
	}
	length := binary.BigEndian.Uint32(header)
	kind = header[4]
	if length == 0 {
		return 0, nil, errors.New("invalid frame without a kind: the other side uses another protocol")
	}
	if uint64(length)-1 > uint64(max) {
		return 0, nil, fmt.Errorf("%w: %d bytes, the limit is %d", ErrFrameTooLong, length-1, max)
	}
	payload, err = readIntoGrowingBuffer(r, int(length-1), buf[:0])
	return kind, payload, err
}

// readIntoGrowingBuffer reads n bytes into buf. It at most doubles the buffer each time it is full.
func readIntoGrowingBuffer(r io.Reader, n int, buf []byte) ([]byte, error) {
	for len(buf) < n {
		if len(buf) == cap(buf) {
			bigger := make([]byte, len(buf), min(n, max(initialGrowth, 2*cap(buf))))
			copy(bigger, buf)
			buf = bigger
		}
		old := len(buf)
		buf = buf[:min(n, cap(buf))]
		if k, err := io.ReadFull(r, buf[old:]); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return buf[:old+k], err
		}
	}
	return buf, nil
}
