package archiver

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"moniker/cluster/internal/peer"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	pageBytes       = 512 << 10 // target size of a page of changes, measured by Batch.Cost
	erasuresPerPart = 2048      // max erasures in one peer message; a page has more only if they share its last version
)

// versionRange selects the rows and erasures with versions in (After, Through]. It is the payload of peer.MsgDigest.
type versionRange struct{ After, Through id.Event }

// Serialize implements wire.Serializable.
func (v *versionRange) Serialize(x *wire.Coder) {
	v.After.Serialize(x)
	v.Through.Serialize(x)
}

func toVersionRange(r archival.Range) versionRange {
	return versionRange{archival.End(r.After), archival.End(r.Through)}
}

// pageRequest is the payload of peer.MsgRows, which requests a page of archive changes. A page must include all
// changes that share a version, and one version can have any number of erasures. A large page is therefore sent in
// several parts.
type pageRequest struct {
	versionRange
	FromPlace string // the place at which the requested part starts; empty for the first part
}

// Serialize implements wire.Serializable.
func (r *pageRequest) Serialize(x *wire.Coder) {
	r.versionRange.Serialize(x)
	acceptsParts := true // no node reads the value, but every release expects its byte before the next field
	x.Bool(&acceptsParts)
	wire.String(x, &r.FromPlace, pageBytes)
}

// changesPage is the response to peer.MsgRows.
type changesPage struct {
	archival.Batch
	Reached id.Event
	Covered archival.Ranges // entries that the sender covered when it read the page
	// Newest is the last log entry that may have affected the page. If a row is absent because it was revised or
	// erased, that change happened at or before Newest.
	Newest id.Index

	Gaps, Holes archival.Ranges // the sender's gaps and holes when it read the page
	NextPlace   string          // the place whose erasures start the next part; empty in the last part
}

// Serialize implements wire.Serializable.
func (p *changesPage) Serialize(x *wire.Coder) {
	p.Batch.Serialize(x)
	p.Reached.Serialize(x)
	p.Covered.Serialize(x)
	wire.Uint(x, &p.Newest)
	p.Gaps.Serialize(x)
	p.Holes.Serialize(x)
	wire.String(x, &p.NextPlace, pageBytes)
}

// trimToPart reduces p to the part that starts with the erasures of fromPlace. Only the first part contains the rows.
func (p *changesPage) trimToPart(fromPlace string) {
	if fromPlace != "" {
		p.Rows = nil
	}
	all := slices.DeleteFunc(p.Erasures, func(e archival.Erasure) bool { return e.Place < fromPlace })
	slices.SortStableFunc(all, func(a, b archival.Erasure) int { return strings.Compare(a.Place, b.Place) })
	p.Erasures = all
	for i := erasuresPerPart; i < len(all); i++ {
		if all[i].Place != all[i-1].Place {
			p.Erasures, p.NextPlace = all[:i], all[i].Place
			return
		}
	}
}

// digest is an order-independent hash of a set of rows and erasures. It is the response to peer.MsgDigest.
type digest struct{ Count, Sum uint64 }

// Serialize implements wire.Serializable.
func (d *digest) Serialize(x *wire.Coder) {
	wire.Uint(x, &d.Count)
	wire.Fixed64(x, &d.Sum)
}

func (d *digest) add(b archival.Batch) {
	var e wire.Encoder
	addRecord := func(c wire.Serializable) {
		e.Reset()
		c.Serialize(e.Coder())
		hash := sha256.Sum256(e.Bytes())
		d.Count, d.Sum = d.Count+1, d.Sum+binary.BigEndian.Uint64(hash[:])
	}
	for i := range b.Rows {
		addRecord(&b.Rows[i])
	}
	for i := range b.Erasures {
		addRecord(&b.Erasures[i])
	}
}

// Serve registers the handlers for archive requests from other nodes.
func (a *Archiver) Serve(peers *peer.Peers) {
	peers.Handle(peer.MsgRows, func(ctx context.Context, _ id.Node, payload []byte) ([]byte, error) {
		var r pageRequest
		if err := a.decodeRequest(payload, &r); err != nil {
			return nil, err
		}
		p, err := a.readPage(ctx, r.versionRange, pageBytes)
		if err != nil {
			return nil, err
		}
		p.trimToPart(r.FromPlace)
		return peer.Encode(&p), nil
	})
	peers.Handle(peer.MsgDigest, func(ctx context.Context, _ id.Node, payload []byte) ([]byte, error) {
		var v versionRange
		if err := a.decodeRequest(payload, &v); err != nil {
			return nil, err
		}
		d, err := a.computeDigest(ctx, v)
		if err != nil {
			return nil, err
		}
		return peer.Encode(d), nil
	})
}

// decodeRequest decodes the request of a peer. It returns archival.ErrNone if this node has no archive yet.
func (a *Archiver) decodeRequest(payload []byte, request wire.Serializable) error {
	if !a.Report().Kept {
		return archival.ErrNone
	}
	return peer.Decode(payload, request)
}

// readPage reads rows and erasures in the range v until their cost reaches the given number of bytes. It does not
// wait for holes to be filled, because two nodes could end up waiting for each other.
func (a *Archiver) readPage(ctx context.Context, v versionRange, bytes int) (p changesPage, err error) {
	err = a.retryAcrossRepairs(ctx, a.isRepairedLocked, func() (err error) {
		c := a.Report().Coverage
		p = changesPage{Covered: c.Has(), Gaps: c.Gaps, Holes: c.Holes}
		p.Batch, p.Reached, err = a.store.Changes(ctx, v.After, v.Through, bytes)
		return err
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	p.Newest = a.coverage.Through
	return p, err
}

// computeDigest returns the digest of the version range v for a peer that is comparing archives. If the range holds
// more than twice the data of a normal comparison, computeDigest stops early, and the peer sees a digest mismatch.
func (a *Archiver) computeDigest(ctx context.Context, v versionRange) (*digest, error) {
	p, err := a.readPage(ctx, v, 2*compareBytes)
	d := new(digest)
	d.add(p.Batch)
	return d, err
}
