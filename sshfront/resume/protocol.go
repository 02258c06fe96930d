package resume

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"maps"
)

// Requests that only this client sends.
const (
	ReadyRequest  = "ready@moniker"  // of a connection; the answer is a Ready
	NodesRequest  = "nodes@moniker"  // of a connection; the answer is a Nodes
	StateRequest  = "state@moniker"  // of a channel, with a piece of the State in JSON
	ResumeRequest = "resume@moniker" // of a channel, in place of "shell"
)

const (
	// MostState is the size of a State in JSON, at most. A node takes so much from a connection at a
	// time.
	MostState = 1 << 20

	pieceSize = 16 << 10 // of a State in one request
	maxFrame  = 8 << 20
)

// Ready says whether a node can take a terminal.
type Ready struct {
	Node    string // its name
	Trouble string // why it cannot; "" if it can
}

// MaxNodes is how many addresses a Nodes has at most.
const MaxNodes = 32

// Nodes has the addresses at which the nodes of a cluster say that users reach them, as HOST:PORT.
type Nodes struct{ Addresses []string }

// Kind is what a frame has.
type Kind byte

// Kinds of frames.
const (
	Output Kind = 'o' // bytes for the terminal; they count once the next Fields have come
	Fields Kind = 's' // the fields of the State that have changed, in JSON
	End    Kind = 'e' // the session is over; an Ending in JSON
)

// Ending says how a session has ended.
type Ending struct {
	Status int  `json:"status"`  // exit status
	MoveOn bool `json:"move_on"` // the node cannot continue, and another one may
}

// AppendFrame appends a frame to dst.
func AppendFrame(dst []byte, k Kind, payload []byte) []byte {
	dst = append(dst, byte(k))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(payload)))
	return append(dst, payload...)
}

// AppendJSON appends a frame with v in JSON.
func AppendJSON(dst []byte, k Kind, v any) []byte {
	payload, err := json.Marshal(v)
	if err != nil {
		panic(err) // the types of this package can be marshalled
	}
	return AppendFrame(dst, k, payload)
}

type frame struct {
	kind    Kind
	payload []byte
}

func readFrame(r *bufio.Reader) (frame, error) {
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return frame{}, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > maxFrame {
		return frame{}, errors.New("a frame is too large")
	}
	f := frame{Kind(head[0]), make([]byte, size)}
	_, err := io.ReadFull(r, f.payload)
	return f, err
}

// held is a State as the client holds it: it reads few of the fields, and keeps them all.
type held map[string]json.RawMessage

// merge takes over the fields that have changed.
func (h held) merge(changed []byte) error {
	var fields held
	if err := json.Unmarshal(changed, &fields); err != nil {
		return err
	}
	maps.Copy(h, fields)
	return nil
}

// field decodes a field into v, which stays as it is if there is no such field.
func (h held) field(name string, v any) error {
	if h[name] == nil {
		return nil
	}
	return json.Unmarshal(h[name], v)
}

// Pause stands for the pause after Esc or Enter, which a node cannot see if it gets many keys at once. It would read Esc
// and A as Alt-A, and typed lines as a paste. No release takes this byte for a key.
const Pause = 0
