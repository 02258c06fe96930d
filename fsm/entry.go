package fsm

import (
	"errors"
	"fmt"
	"hash/crc32"

	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// MaxBatch is the largest number of commands in an entry.
const MaxBatch = 256

const entryVersion = 1

// ErrDamaged is the error for a log entry whose checksum does not match, which indicates disk or memory corruption.
// Entries carry a checksum because bbolt, which stores the Raft log, does not checksum its data.
const ErrDamaged wire.Error = "the checksum of a log entry does not fit its bytes"

// Stamp is the header that the leader adds to an entry. It holds the leader's term, time and state hash.
type Stamp struct {
	Term  uint64
	Now   id.Time
	Wall  id.Wall
	Check Check
}

func (s *Stamp) serialize(x *wire.Coder) {
	wire.Uint(x, &s.Term)
	wire.Int(x, &s.Now)
	wire.Int(x, &s.Wall)
	s.Check.serialize(x)
}

// Check is the rolling hash at a log index. A replica with a different hash at that index has diverged.
type Check struct {
	Index id.Index
	Hash  uint64
}

func (c *Check) serialize(x *wire.Coder) {
	wire.Uint(x, &c.Index)
	wire.Fixed64(x, &c.Hash)
}

// Entry is the content of a log entry: a leader's stamp and a batch of commands.
type Entry struct {
	Stamp
	Proposals []Proposal
}

// EncodeEntry appends the canonical encoding of an entry to dst. body holds the proposals as encoded by
// Proposal.Encode, and count is their number. A leader can therefore forward proposals that it has checked with
// DecodeProposal without encoding them again.
func EncodeEntry(dst []byte, s Stamp, count int, body []byte) []byte {
	start := len(dst)
	e := wire.NewEncoder(dst)
	e.Byte(entryVersion)
	s.serialize(e.Coder())
	e.Uint(uint64(count))
	e.Raw(body)
	sum := crc32.Checksum(e.Bytes()[start:], crc32.MakeTable(crc32.Castagnoli))
	e.Raw([]byte{byte(sum >> 24), byte(sum >> 16), byte(sum >> 8), byte(sum)})
	return e.Bytes()
}

// DecodeEntry reads an entry. It returns an error if the entry is damaged, malformed, or
// holds a command that this version does not know (UnknownKind).
func DecodeEntry(data []byte) (Entry, error) {
	if len(data) < 5 || len(data) > MaxEntry {
		return Entry{}, fmt.Errorf("fsm: an entry of %d bytes", len(data))
	}
	body, tail := data[:len(data)-4], data[len(data)-4:]
	sum := uint32(tail[0])<<24 | uint32(tail[1])<<16 | uint32(tail[2])<<8 | uint32(tail[3])
	if crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)) != sum {
		return Entry{}, ErrDamaged
	}
	d := wire.NewDecoder(body)
	if v := d.Byte(); v != entryVersion {
		return Entry{}, fmt.Errorf("fsm: an entry of version %d; this moniker reads version %d", v, entryVersion)
	}
	var e Entry
	e.Stamp.serialize(d.Coder())
	n := d.Count(MaxBatch, 11)
	e.Proposals = make([]Proposal, 0, n)
	for range n {
		p := DecodeProposal(d)
		if d.Err() != nil {
			break
		}
		e.Proposals = append(e.Proposals, p)
	}
	if err := d.Done(); err != nil {
		if unknown := UnknownKind(0); errors.As(err, &unknown) {
			return Entry{}, err
		}
		return Entry{}, fmt.Errorf("fsm: a malformed entry: %w", err)
	}
	return e, nil
}
