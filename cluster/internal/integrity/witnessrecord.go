package integrity

import (
	"hash/crc32"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// A Witness stores one record, which is a list of pairs of a string and a number:
//
//	checksumLabel  the CRC-32 of the pairs that follow
//	a node's id    the newest entry that this node is known to have applied
//	...            one pair for each further node, sorted by id
//
// The checksum is a pair too, because older data has only the nodes' pairs and no version number. One reader thus
// accepts both forms. The checksum comes first, so that damage to another pair cannot hide it.

// checksumLabel marks the pair that holds the checksum. It cannot be a node's id, which is a key's fingerprint.
const checksumLabel = "crc32"

// encodeWitnessRecord returns the record of the nodes' applied indexes.
func encodeWitnessRecord(applied map[id.Node]id.Index) []byte {
	indexes := encodeIndexes(applied)
	var e wire.Encoder
	e.String(checksumLabel)
	e.Uint(uint64(crc32.ChecksumIEEE(indexes)))
	e.Raw(indexes)
	return e.Bytes()
}

// encodeIndexes returns the nodes' pairs.
func encodeIndexes(applied map[id.Node]id.Index) []byte {
	var e wire.Encoder
	for _, node := range slices.Sorted(maps.Keys(applied)) {
		e.String(string(node))
		e.Uint(uint64(applied[node]))
	}
	return e.Bytes()
}

// readWitnessRecord returns the stored applied indexes, and reports whether the record is intact. A missing record and a
// record without a checksum count as intact.
func readWitnessRecord(stable raft.StableStore) (applied map[id.Node]id.Index, intact bool) {
	applied = map[id.Node]id.Index{}
	var checksum uint64
	var hasChecksum bool
	err := peer.ReadPerNodeValues(stable, witnessKey, func(node id.Node, d *wire.Decoder) {
		if node == checksumLabel {
			checksum, hasChecksum = d.Uint(), true
		} else {
			applied[node] = id.Index(d.Uint())
		}
	})
	if err != nil {
		return applied, false
	}
	return applied, !hasChecksum || checksum == uint64(crc32.ChecksumIEEE(encodeIndexes(applied)))
}
