package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// MaxBatch is the largest number of commands in an entry.
const MaxBatch = 256

const (
	entryVersion = 1

	// minProposalBytes is the size of the shortest encoded proposal. It has one byte for the kind, 8 for the
	// incarnation, and at least one each for the number and for the length of the payload.
	minProposalBytes = 1 + 8 + 1 + 1
)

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
	return binary.BigEndian.AppendUint32(e.Bytes(), entryChecksum(e.Bytes()[start:]))
}

// entryChecksum returns the CRC-32C that follows the other bytes of an entry.
func entryChecksum(data []byte) uint32 {
	return crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))
}

// DecodeEntry reads an entry. It returns an error if the entry is damaged, malformed, or
// holds a command that this version does not know (UnknownKind).
func DecodeEntry(data []byte) (Entry, error) {
	if len(data) <= crc32.Size || len(data) > MaxEntry {
		return Entry{}, fmt.Errorf("fsm: an entry of %d bytes", len(data))
	}
	body, sum := data[:len(data)-crc32.Size], data[len(data)-crc32.Size:]
	if entryChecksum(body) != binary.BigEndian.Uint32(sum) {
		return Entry{}, ErrDamaged
	}
	d := wire.NewDecoder(body)
	if v := d.Byte(); v != entryVersion {
		return Entry{}, fmt.Errorf("fsm: an entry of version %d; this moniker reads version %d", v, entryVersion)
	}
	var e Entry
	e.Stamp.serialize(d.Coder())
	n := d.Count(MaxBatch, minProposalBytes)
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
