package archiver

import (
	"context"
	"errors"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/peer"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// At this rate, comparing ten million short messages takes about 18 hours.
const (
	compareInterval = time.Minute
	compareBytes    = 4 << 20 // amount per comparison, measured by Batch.Cost
)

// compareLoop compares one range of the archive with the peers every minute, until ctx is done.
func (f *backfiller) compareLoop(ctx context.Context) {
	for base.Sleep(ctx, compareInterval); ctx.Err() == nil; base.Sleep(ctx, compareInterval) {
		f.compareNextRange(ctx)
	}
}

// compareNextRange compares the next range of the archive with each peer, because a row may have survived on only one
// of them. Nothing is sent to the peers, which run their own comparisons. A node without peers still reads the range,
// because reading verifies the rows' checksums.
//
// A peer whose archive lags by more than one comparison is left out until it catches up. It has old versions of the
// rows that have changed since, so its digest would differ each time. Backfill still asks it for known gaps and holes.
func (f *backfiller) compareNextRange(ctx context.Context) {
	f.beginRound()
	own := f.a.Report()
	if !own.Kept || f.a.isBackfilling() {
		return
	}
	v := versionRange{f.comparedThrough, archival.End(own.Through)}
	p, err := f.a.readPage(ctx, v, compareBytes)
	if err != nil {
		return // if the store is damaged, a repair has already been requested
	}
	f.comparedThrough = p.Reached
	if p.Reached == v.Through {
		f.comparedThrough = id.Event{}
	}
	if own.Trouble != "" {
		return // copied rows could not be stored
	}
	due := f.coveredAtCompare
	f.coveredAtCompare = own.Through
	var page digest
	page.add(p.Batch)
	for _, r := range f.pollPeers(ctx) {
		shared := versionRange{v.After, p.Reached}
		if r.Through < p.Reached.Index {
			shared.Through = archival.End(r.Through)
		}
		if r.Through >= due && r.hasNoExtraGaps(own) && shared.Through.After(shared.After) {
			f.repairFromPeer(ctx, r, shared, page)
		}
	}
}

// repairFromPeer copies a peer's rows in the range v if the peer's digest differs from the local one. page is the digest
// of a local page that includes v, and usually saves reading v again. Concurrent changes can also make the digests
// differ, in which case the copy has no effect.
func (f *backfiller) repairFromPeer(ctx context.Context, from peerReport, v versionRange, page digest) {
	callCtx, cancel := f.Timing.WithTimeout(ctx, pageTimeout)
	defer cancel()
	var theirs digest
	answer, err := f.Peers.Call(callCtx, from.node, peer.MsgDigest, peer.Encode(&v))
	if errors.Join(err, peer.Decode(answer, &theirs)) != nil || theirs == page {
		return
	}
	mine, err := f.a.computeDigest(ctx, v)
	if err != nil || theirs == *mine || f.copyVersionRange(ctx, &from, v) != nil {
		return
	}
	if now, err := f.a.computeDigest(ctx, v); err == nil && now.Count > mine.Count {
		f.a.env.Log.Warn("the archive lacked rows that another node has, and has copied them", "from", f.nodeName(from.node), "rows", now.Count-mine.Count)
	}
}
