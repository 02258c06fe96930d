package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// Frame kinds used between Peer and Serve, with the contents of each frame. The values are part of the protocol and
// must not be renumbered.
const (
	kindCall   = 1 // call number (8 bytes), call kind, payload
	kindAnswer = 2 // call number, payload
	kindError  = 3 // call number, error text
	kindOneway = 4 // the message's kind, payload
	kindPing   = 5 // no payload
	kindPong   = 6 // no payload
)

const (
	callHeader   = 9
	maxErrorText = 1 << 10

	pingInterval   = time.Second     // the dialling side sends the pings
	silenceTimeout = 5 * time.Second // without any data for this long, the connection is closed
	dialTimeout    = 5 * time.Second
	backoffMin     = 50 * time.Millisecond
	backoffMax     = time.Second
)

var (
	// ErrConnLost means that the connection was lost before a call's response arrived. The remote node may or may not
	// have executed the call.
	ErrConnLost = errors.New("connection lost")
	// ErrUnreachable means that a message was definitely not sent.
	ErrUnreachable = errors.New("not sent")
	// ErrClosed is returned when a closed Peer is used.
	ErrClosed = errors.New("peer closed")
	// ErrTooLarge means that a message was not sent because it exceeds the size limit.
	ErrTooLarge = errors.New("message too large")
)

// RemoteError is an error that the handler on the other side returned.
type RemoteError struct{ Text string }

func (e *RemoteError) Error() string { return e.Text }

// Limits holds the limits for one connection. Fields that are zero use the defaults.
type Limits struct {
	Message int // bytes of payload in a call, an answer or a one-way message; default 1 MiB
	Calls   int // calls in flight; default 256
	Oneway  int // one-way messages queued for their handler; default 64
	Buffer  int // bytes queued for writing, though a single larger message is allowed; default 2 MiB
}

func (l Limits) withDefaults() Limits {
	set := func(v *int, to int) {
		if *v <= 0 {
			*v = to
		}
	}
	set(&l.Message, 1<<20)
	set(&l.Calls, 256)
	set(&l.Oneway, 64)
	set(&l.Buffer, 2<<20)
	return l
}

// maxFramePayload returns the maximum payload of a frame.
func (l Limits) maxFramePayload() int { return callHeader + l.Message }

func (l Limits) checkMessageSize(payload []byte) error {
	if len(payload) > l.Message {
		return fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLarge, len(payload), l.Message)
	}
	return nil
}

func encodeCallFrame(number uint64, kind byte, payload []byte) []byte {
	header := append(binary.BigEndian.AppendUint64(nil, number), kind)
	return appendFrame(make([]byte, 0, frameHeader+callHeader+len(payload)), kindCall, header, payload)
}

func encodeResponseFrame(kind byte, number uint64, payload []byte) []byte {
	header := binary.BigEndian.AppendUint64(nil, number)
	return appendFrame(make([]byte, 0, frameHeader+8+len(payload)), kind, header, payload)
}

func encodeOnewayFrame(kind byte, payload []byte) []byte {
	return appendFrame(make([]byte, 0, frameHeader+1+len(payload)), kindOneway, []byte{kind}, payload)
}

// splitCallNumber splits the call number off the start of a request or response.
func splitCallNumber(payload []byte) (uint64, []byte, error) {
	if len(payload) < 8 {
		return 0, nil, errors.New("invalid frame: no number")
	}
	return binary.BigEndian.Uint64(payload), payload[8:], nil
}

// splitMessageKind splits off the kind at the start of a message.
func splitMessageKind(payload []byte) (byte, []byte, error) {
	if len(payload) == 0 {
		return 0, nil, errors.New("invalid message: no kind")
	}
	return payload[0], payload[1:], nil
}
