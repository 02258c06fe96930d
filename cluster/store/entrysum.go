package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"moniker/fsm"
)

// entrySum returns the checksum of all that raft relies on in an entry. It is stored, so it must not change between
// releases.
func entrySum(l *raft.Log) []byte {
	head := binary.BigEndian.AppendUint64(nil, l.Index)
	head = binary.BigEndian.AppendUint64(head, l.Term)
	head = append(head, byte(l.Type))
	sum := crc32.Update(crc32.ChecksumIEEE(head), crc32.IEEETable, l.Data)
	return binary.BigEndian.AppendUint32(nil, sum)
}

// withSums returns copies of entries with their checksums in Extensions, a field that raft stores but does not read.
func withSums(entries []*raft.Log) []*raft.Log {
	copies := make([]*raft.Log, len(entries))
	for i, l := range entries {
		copies[i] = new(*l)
		copies[i].Extensions = entrySum(l)
	}
	return copies
}

// readEntry reads an entry and checks it for damage. It does not wrap raft.ErrLogNotFound, because raft compares it
// with ==.
func readEntry(log raft.LogStore, index uint64, l *raft.Log) error {
	err := log.GetLog(index, l)
	if err == nil {
		err = checkEntry(l)
	}
	if err == nil && l.Index != index {
		err = fmt.Errorf("it has index %d", l.Index)
	}
	if err == nil || errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	return fmt.Errorf("entry %d: %w", index, err)
}

// checkEntry returns an error if an entry is damaged. Commands also have the leader's checksum, which detects damage
// between the leader and this node's disk. An unknown command from a newer release is not damage.
func checkEntry(l *raft.Log) error {
	hasSum := len(l.Extensions) > 0
	switch {
	case hasSum && !bytes.Equal(l.Extensions, entrySum(l)):
		return errors.New("its checksum is wrong")
	case l.Type == raft.LogCommand:
		if _, err := fsm.DecodeEntry(l.Data); !errors.As(err, new(fsm.UnknownKind)) {
			return err
		}
	case !hasSum && !dataFitsType(l):
		return fmt.Errorf("its data does not fit its type, %d", l.Type)
	}
	return nil
}

// dataFitsType checks an entry other than a command that release 0.7.0 or earlier has stored without a checksum.
func dataFitsType(l *raft.Log) bool {
	defer func() { _ = recover() }() // raft panics on a configuration that it cannot decode
	switch l.Type {
	case raft.LogConfiguration:
		raft.DecodeConfiguration(l.Data)
		return true
	case raft.LogNoop, raft.LogBarrier:
		_, err := fsm.DecodeEntry(l.Data)
		return err != nil // otherwise it is a command, which raft would skip
	}
	return false
}
