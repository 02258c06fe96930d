package archiver

import (
	"context"
	"errors"
	"fmt"

	"moniker/cluster/internal/peer"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// wholeEntries returns the last entry of which no event is after a position.
func wholeEntries(at id.Event) id.Index {
	if at == archival.End(at.Index) || at.Index == 0 {
		return at.Index
	}
	return at.Index - 1
}

// copyEntries stores the rows and erasures that another node has of some entries. It returns that node's coverage, with
// the gaps and holes that it has found meanwhile.
func (f *filler) copyEntries(ctx context.Context, from report, entries archival.Ranges) (archival.Coverage, error) {
	for _, r := range entries {
		if err := f.copy(ctx, &from, versionsOf(r)); err != nil {
			return from.Coverage, fmt.Errorf("copy from %s: %w", f.name(from.node), err)
		}
	}
	return from.Coverage, nil
}

// copy stores the rows and erasures that another node has between two versions, and adds what its pages lack to its report.
// Each page closes as much of the gaps as that node has, so a copy that is interrupted continues where it was.
func (f *filler) copy(ctx context.Context, from *report, v versions) error {
	has := archival.Ranges{{After: v.After.Index, Through: everything}} // what the node had during all pages
	for v.Through.After(v.After) {
		p, err := f.fetch(ctx, from.node, v)
		if err != nil {
			return err
		}
		v.After, has = p.Reached, has.Within(p.Has)
		from.Gaps, from.Holes = from.Gaps.Union(p.Gaps), from.Holes.Union(p.Holes)
		if err := f.store(ctx, p.Batch, has.Within(archival.Ranges{{Through: wholeEntries(p.Reached)}})); err != nil {
			return err
		}
	}
	return nil
}

// fetch returns a page of another node, joined from its parts.
func (f *filler) fetch(ctx context.Context, node id.Node, v versions) (page, error) {
	p, err := f.fetchPart(ctx, node, pageRequest{versions: v, InParts: true})
	v.Through = p.Reached
	for err == nil && p.NextPlace != "" {
		var part page
		part, err = f.fetchPart(ctx, node, pageRequest{versions: v, InParts: true, FromPlace: p.NextPlace})
		if err == nil && part.Reached != p.Reached {
			err = errors.New("its page has changed")
		}
		p.Add(part.Batch)
		p.NextPlace, p.Has = part.NextPlace, p.Has.Within(part.Has)
		p.Gaps, p.Holes = p.Gaps.Union(part.Gaps), p.Holes.Union(part.Holes)
	}
	return p, err
}

// fetchPart returns the answer of another node, once this node has applied all that is in it or missing from it.
func (f *filler) fetchPart(ctx context.Context, node id.Node, request pageRequest) (p page, err error) {
	ctx, cancel := f.Timing.Within(ctx, pageTime)
	defer cancel()
	answer, err := f.Peers.Call(ctx, node, peer.MsgRows, peer.Encode(&request))
	if err == nil {
		err = peer.Decode(answer, &p)
	}
	if err == nil && !p.Reached.After(request.After) {
		err = errors.New("its page is empty")
	}
	if err == nil && f.a.machine.AwaitIndex(ctx, p.Newest) != nil {
		err = errors.New("this node has not applied the log as far")
	}
	return p, err
}
