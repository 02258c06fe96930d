package store

import (
	"errors"
	"io"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Origin describes the starting point of a new store: the index and term of its initial snapshot, and its only
// server.
type Origin struct {
	Index, Term uint64
	Server      string // the node's id
	Addr        string // the address at which other nodes reach the node
}

// Create creates the store of a single-server cluster, with an empty log and one snapshot. It calls write to produce
// the snapshot's content. dir must not contain a store. If Create fails, the files that it has written are unusable.
func Create(dir, owner string, o Origin, write func(io.Writer) error) (err error) {
	s, err := Open(dir, owner, true, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	// Raft must not give its next entry a lower term than the snapshot has.
	if err := errors.Join(s.Stable.SetUint64([]byte(termKey), o.Term), s.Stable.SetUint64([]byte(snapshotKey), o.Index)); err != nil {
		return explainError(s.path, err)
	}
	addr, encoder := raft.NewInmemTransport(raft.ServerAddress(o.Addr)) // the transport is only used to encode the address
	servers := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(o.Server), Address: addr}}}
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, o.Index, o.Term, servers, o.Index, encoder)
	if err != nil {
		return explainError(dir, err)
	}
	if err := write(sink); err != nil {
		return errors.Join(explainError(dir, err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return explainError(dir, err)
	}
	return nil
}
