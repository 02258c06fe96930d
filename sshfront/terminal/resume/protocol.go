package resume

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"maps"
)

// These are the SSH requests that only moniker chat sends.
const (
	ReadyRequest  = "ready@moniker"  // global request that asks whether the node can serve a terminal; see the Ready type
	NodesRequest  = "nodes@moniker"  // global request that asks for the addresses of all nodes; see the Nodes type
	StateRequest  = "state@moniker"  // channel request that carries a chunk of the State as JSON
	ResumeRequest = "resume@moniker" // channel request that replaces "shell"
)

// AccountRequest is a global request that succeeds if the client has logged in through a certificate authority. The
// reply is the identity of the account, which stays the same when the certificate and its key are renewed. A
// negative reply may have an English text that says why the certificate was refused.
const AccountRequest = "account@moniker"

const (
	// MaxStateBytes is the maximum size of a JSON-encoded State. It is also the maximum amount of state that a node
	// buffers per connection.
	MaxStateBytes = 1 << 20

	stateChunkSize = 16 << 10 // max bytes of State per request
	maxFrame       = 8 << 20
)

// Ready is the reply to ReadyRequest. It says whether the node can serve a terminal.
type Ready struct {
	Node    string // the node's name
	Trouble string // why the node cannot serve a terminal; "" if it can
	Motd    []byte `ssh:"rest"` // a marshalled Motd, or empty
}

// Motd is the message of the day, which may name a spare server. A node sends it only if it cannot serve a terminal and
// admits the client.
type Motd struct {
	Nick string // the author's nickname; may be empty
	Text string
}

// MaxNodes is the maximum number of addresses in a Nodes reply.
const MaxNodes = 32

// Nodes is the reply to NodesRequest. It lists the advertised SSH addresses of the cluster's nodes, as HOST:PORT.
type Nodes struct{ Addresses []string }

// Kind is the type of a frame.
type Kind byte

// Kinds of frames.
const (
	Output Kind = 'o' // bytes for the terminal, which are written once the next Fields frame arrives
	Fields Kind = 's' // the fields of the State that have changed, in JSON
	End    Kind = 'e' // the session has ended; the payload is a JSON-encoded Ending
)

// Ending says how a session has ended.
type Ending struct {
	Status int  `json:"status"`  // exit status
	MoveOn bool `json:"move_on"` // the node cannot continue, and the client should try another node
}

// AppendFrame appends a frame to dst.
func AppendFrame(dst []byte, k Kind, payload []byte) []byte {
	dst = append(dst, byte(k))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(payload)))
	return append(dst, payload...)
}

// AppendJSON appends a frame whose payload is the JSON encoding of v.
func AppendJSON(dst []byte, k Kind, v any) []byte {
	payload, err := json.Marshal(v)
	if err != nil {
		panic(err) // marshalling this package's types cannot fail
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

// rawState is the client's copy of a State as raw JSON fields. The client decodes only a few fields but preserves all
// of them.
type rawState map[string]json.RawMessage

// merge overwrites the state's fields with those in a JSON update.
func (s rawState) merge(changed []byte) error {
	var fields rawState
	if err := json.Unmarshal(changed, &fields); err != nil {
		return err
	}
	maps.Copy(s, fields)
	return nil
}

// decodeField decodes the named field into v. It leaves v unchanged if the field is absent.
func (s rawState) decodeField(name string, v any) error {
	if s[name] == nil {
		return nil
	}
	return json.Unmarshal(s[name], v)
}

// Pause is a byte that the client inserts into the input to mark a pause after Esc or Enter. A node that receives
// many keys at once cannot see their timing. Without this byte, the node would mistake Esc followed by A for Alt-A,
// and typed lines for a paste. No release interprets this byte as a key.
const Pause = 0
