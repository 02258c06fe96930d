package archiver

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"moniker/cluster/internal/peer"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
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

// page is the answer to peer.MsgRows.
type page struct {
	archival.Batch
	Reached id.Event
	Has     archival.Ranges // when the page was read
	// Newest is the last entry that may have changed the rows. A row that is missing from the page because it
	// has a later version, or was erased, is accounted for in the entries up to that one.
	Newest id.Index
}

// Code implements wire.Coded.
func (p *page) Code(x *wire.Coder) {
	p.Batch.Code(x)
	p.Reached.Code(x)
	p.Has.Code(x)
	wire.Uint(x, &p.Newest)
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
	handle := func(kind peer.Kind, answer func(context.Context, versions) (wire.Coded, error)) {
		peers.Handle(kind, func(ctx context.Context, _ id.Node, payload []byte) ([]byte, error) {
			var v versions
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
	handle(peer.MsgRows, func(ctx context.Context, v versions) (wire.Coded, error) { return a.page(ctx, v) })
	handle(peer.MsgDigest, func(ctx context.Context, v versions) (wire.Coded, error) { return a.digest(ctx, v) })
}

func (a *Archiver) page(ctx context.Context, v versions) (_ *page, err error) {
	a.mu.Lock()
	p, builds := &page{Has: a.writtenLocked().Has()}, a.builds
	a.mu.Unlock()
	if p.Batch, p.Reached, err = a.store.Changes(ctx, v.After, v.Through, pageBytes); a.noticed(err) != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	p.Newest = a.coverage.Through
	if builds != a.builds {
		return nil, errRebuilt
	}
	return p, nil
}

var errEnough = errors.New("enough was read")

// digest stops far beyond what a comparison asks for. The result differs from the caller's then.
func (a *Archiver) digest(ctx context.Context, v versions) (*digest, error) {
	d, cost := new(digest), 0
	err := a.changes(ctx, v.After, v.Through, func(b archival.Batch) error {
		d.add(b)
		if cost > 2*compareBytes {
			return errEnough
		}
		cost += b.Cost()
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return d, err
}
