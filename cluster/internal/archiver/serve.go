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
	pageBytes    = 512 << 10 // by Batch.Cost, of a page of changes
	partErasures = 2048      // a page has more only if they share its last version; a part fits a message between nodes
)

// versions asks for the rows and erasures after one version, up to and including another.
type versions struct{ After, Through id.Event }

// Code implements wire.Coded.
func (v *versions) Code(x *wire.Coder) {
	v.After.Code(x)
	v.Through.Code(x)
}

func versionsOf(r archival.Range) versions {
	return versions{archival.End(r.After), archival.End(r.Through)}
}

// hasMore reports whether a message has the fields that release 0.3.0 does not send.
func hasMore(x *wire.Coder) bool { return !x.Reading() || (*wire.Decoder)(x).Left() > 0 }

// pageRequest is the payload of peer.MsgRows. A page cannot end within a version, and one version can have any number of
// erasures, each of another place. So a page may come in parts.
type pageRequest struct {
	versions
	InParts   bool   // the caller understands page.NextPlace
	FromPlace string // empty for the first part
}

// Code implements wire.Coded.
func (r *pageRequest) Code(x *wire.Coder) {
	r.versions.Code(x)
	if hasMore(x) {
		x.Bool(&r.InParts)
		wire.String(x, &r.FromPlace, pageBytes)
	}
}

// page is the answer to peer.MsgRows.
type page struct {
	archival.Batch
	Reached id.Event
	Has     archival.Ranges // when the page was read
	// Newest is the last entry that may have changed the rows. A row that is missing from the page because it
	// has a later version, or was erased, is accounted for in the entries up to that one.
	Newest id.Index

	Gaps, Holes archival.Ranges // when the page was read
	NextPlace   string          // whose erasures begin the next part; empty in the last part
}

// Code implements wire.Coded.
func (p *page) Code(x *wire.Coder) {
	p.Batch.Code(x)
	p.Reached.Code(x)
	p.Has.Code(x)
	wire.Uint(x, &p.Newest)
	if hasMore(x) {
		p.Gaps.Code(x)
		p.Holes.Code(x)
		wire.String(x, &p.NextPlace, pageBytes)
	}
}

// cut leaves the part of a page that begins with the erasures of a place. The first part has the rows.
func (p *page) cut(from string) {
	if from != "" {
		p.Rows = nil
	}
	all := slices.DeleteFunc(p.Erasures, func(e archival.Erasure) bool { return e.Place < from })
	slices.SortStableFunc(all, func(a, b archival.Erasure) int { return strings.Compare(a.Place, b.Place) })
	p.Erasures = all
	for i := partErasures; i < len(all); i++ {
		if all[i].Place != all[i-1].Place {
			p.Erasures, p.NextPlace = all[:i], all[i].Place
			return
		}
	}
}

// digest stands for rows and erasures in any order. It is the answer to peer.MsgDigest.
type digest struct{ Count, Sum uint64 }

// Code implements wire.Coded.
func (d *digest) Code(x *wire.Coder) {
	wire.Uint(x, &d.Count)
	wire.Fixed64(x, &d.Sum)
}

func (d *digest) add(b archival.Batch) {
	var e wire.Encoder
	one := func(c wire.Coded) {
		e.Reset()
		c.Code(e.Coder())
		hash := sha256.Sum256(e.Bytes())
		d.Count, d.Sum = d.Count+1, d.Sum+binary.BigEndian.Uint64(hash[:])
	}
	for i := range b.Rows {
		one(&b.Rows[i])
	}
	for i := range b.Erasures {
		one(&b.Erasures[i])
	}
}

// Serve answers the questions of other nodes.
func (a *Archiver) Serve(peers *peer.Peers) {
	handle := func(kind peer.Kind, answer func(context.Context, pageRequest) (wire.Coded, error)) {
		peers.Handle(kind, func(ctx context.Context, _ id.Node, payload []byte) ([]byte, error) {
			var v pageRequest
			if err := peer.Decode(payload, &v); err != nil {
				return nil, err
			}
			if !a.Report().Kept {
				return nil, archival.ErrNone
			}
			m, err := answer(ctx, v)
			if err != nil {
				return nil, err
			}
			return peer.Encode(m), nil
		})
	}
	handle(peer.MsgRows, func(ctx context.Context, r pageRequest) (wire.Coded, error) {
		p, err := a.page(ctx, r.versions, pageBytes)
		if r.InParts {
			p.cut(r.FromPlace)
		}
		return &p, err
	})
	handle(peer.MsgDigest, func(ctx context.Context, r pageRequest) (wire.Coded, error) { return a.digest(ctx, r.versions) })
}

// page reads rows and erasures until they have a cost. It does not wait for holes to be filled, because two nodes would wait for each other.
func (a *Archiver) page(ctx context.Context, v versions, bytes int) (p page, err error) {
	err = a.acrossRepairs(ctx, a.repairedLocked, func() (err error) {
		c := a.Report().Coverage
		p = page{Has: c.Has(), Gaps: c.Gaps, Holes: c.Holes}
		p.Batch, p.Reached, err = a.store.Changes(ctx, v.After, v.Through, bytes)
		return err
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	p.Newest = a.coverage.Through
	return p, err
}

// digest stops far beyond what a comparison asks for. The result differs from the caller's then.
func (a *Archiver) digest(ctx context.Context, v versions) (*digest, error) {
	p, err := a.page(ctx, v, 2*compareBytes)
	d := new(digest)
	d.add(p.Batch)
	return d, err
}
