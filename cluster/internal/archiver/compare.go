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

// A pass over ten million short messages takes about 18 hours.
const (
	compareEvery = time.Minute
	compareBytes = 4 << 20 // by Batch.Cost
)

// compareRegularly compares a part of the archive each minute, until ctx ends.
func (f *filler) compareRegularly(ctx context.Context) {
	for base.Pause(ctx, compareEvery); ctx.Err() == nil; base.Pause(ctx, compareEvery) {
		f.compare(ctx)
	}
}

// compare compares the next part of the archive with one other node, and takes that node's rows if they
// differ. The other node repairs itself in the same way. Reading also checks the rows' checksums, so a
// node that is alone reads as well.
func (f *filler) compare(ctx context.Context) {
	f.begin()
	own := f.a.Report()
	if !own.Kept || f.a.expectsRows() {
		return
	}
	var with report
	through := own.Through
	for _, r := range f.survey(ctx) {
		if r.knowsAsMuchAs(own) {
			with, through = r, min(own.Through, r.Through)
		}
	}
	v := versions{f.checked, archival.End(through)}
	p, err := f.a.page(ctx, v, compareBytes)
	if err != nil {
		return // the archiver has noticed it if that is damage
	}
	f.checked = p.Reached
	if p.Reached == v.Through {
		f.checked = id.Event{}
	}
	var mine digest
	mine.add(p.Batch)
	if with.Kept && p.Reached.After(v.After) {
		f.repair(ctx, with, versions{v.After, p.Reached}, mine)
	}
}

// repair takes the rows of another node if its digest is another. Rows that change meanwhile make digests
// differ too, and then the copy changes nothing.
func (f *filler) repair(ctx context.Context, from report, v versions, mine digest) {
	asking, cancel := f.Timing.Within(ctx, pageTime)
	defer cancel()
	var theirs digest
	answer, err := f.Peers.Call(asking, from.node, peer.MsgDigest, peer.Encode(&v))
	if errors.Join(err, peer.Decode(answer, &theirs)) != nil || theirs == mine || f.copy(ctx, &from, v) != nil {
		return
	}
	if now, err := f.a.digest(ctx, v); err == nil && now.Count > mine.Count {
		f.a.env.Log.Warn("the archive lacked rows that another node has, and has taken them", "from", f.name(from.node), "rows", now.Count-mine.Count)
	}
}
