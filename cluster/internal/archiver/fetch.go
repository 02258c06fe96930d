package archiver

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"moniker/cluster/internal/peer"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// lastCompleteEntry returns the index of the last log entry whose events are all at or before the given position.
func lastCompleteEntry(at id.Event) id.Index {
	if at == archival.End(at.Index) || at.Index == 0 {
		return at.Index
	}
	return at.Index - 1
}

// copyEntries copies the rows and erasures of the given entries from a peer. It returns the peer's coverage,
// including any gaps and holes that the peer discovered during the copy.
func (f *backfiller) copyEntries(ctx context.Context, from peerReport, entries archival.Ranges) (archival.Coverage, error) {
	for _, v := range versionsToCopy(from.Coverage, entries) {
		if err := f.copyVersionRange(ctx, &from, v); err != nil {
			return from.Coverage, fmt.Errorf("copy from %s: %w", f.nodeName(from.node), err)
		}
	}
	return from.Coverage, nil
}

// versionsToCopy returns the versions under which a peer may have stored the changes of the given entries. A made-up
// version at the end of a later range that the peer lacks can stand for such a change, and other peers need not have
// that version. It comes first, because the entries count as covered as soon as they are copied.
func versionsToCopy(theirs archival.Coverage, entries archival.Ranges) (all []versionRange) {
	if len(entries) == 0 {
		return nil
	}
	for _, r := range slices.Concat(theirs.Gaps, theirs.Holes, theirs.Lost) {
		if r.Through > entries[0].After {
			all = append(all, versionRange{archival.MadeUpVersion(r.Through).Previous(), archival.End(r.Through)})
		}
	}
	for _, r := range entries {
		all = append(all, toVersionRange(r))
	}
	return all
}

// copyVersionRange copies the rows and erasures in the range v from a peer. It adds the gaps and holes that the pages
// report to *from. The local gaps shrink after every page, so an interrupted copy resumes where it stopped.
func (f *backfiller) copyVersionRange(ctx context.Context, from *peerReport, v versionRange) error {
	has := archival.Ranges{{After: v.After.Index, Through: maxIndex}} // the entries that the peer covered in every page so far
	for v.Through.After(v.After) {
		p, err := f.fetchPage(ctx, from.node, v)
		if err != nil {
			return err
		}
		v.After, has = p.Reached, has.Within(p.Covered)
		from.Gaps, from.Holes = from.Gaps.Union(p.Gaps), from.Holes.Union(p.Holes)
		if err := f.storeBatch(ctx, p.Batch, has.Within(archival.Ranges{{Through: lastCompleteEntry(p.Reached)}})); err != nil {
			return err
		}
	}
	return nil
}

// fetchPage fetches one page from a peer, reassembling it if it is sent in parts.
func (f *backfiller) fetchPage(ctx context.Context, node id.Node, v versionRange) (changesPage, error) {
	p, err := f.fetchPart(ctx, node, pageRequest{versionRange: v})
	v.Through = p.Reached
	for err == nil && p.NextPlace != "" {
		var part changesPage
		part, err = f.fetchPart(ctx, node, pageRequest{versionRange: v, FromPlace: p.NextPlace})
		if err == nil && part.Reached != p.Reached {
			err = errors.New("its page has changed")
		}
		p.Add(part.Batch)
		p.NextPlace, p.Covered = part.NextPlace, p.Covered.Within(part.Covered)
		p.Gaps, p.Holes = p.Gaps.Union(part.Gaps), p.Holes.Union(part.Holes)
	}
	return p, err
}

// fetchPart fetches one part of a page from a peer. Before returning, it waits until this node has applied every
// entry that added rows to the page or removed rows from it.
func (f *backfiller) fetchPart(ctx context.Context, node id.Node, request pageRequest) (p changesPage, err error) {
	ctx, cancel := f.Timing.WithTimeout(ctx, pageTimeout)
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
