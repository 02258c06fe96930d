package archiver

import (
	"context"
	"errors"
	"time"

	"moniker/cluster/internal/peer"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// A pass over ten million short messages takes about 18 hours.
const (
	compareEvery = time.Minute
	compareBytes = 4 << 20 // by Batch.Cost
)

// compare compares the next part of the archive with one other node, and takes that node's rows if they
// differ. The other node repairs itself in the same way. Reading also checks the rows' checksums, so a
// node that is alone reads as well. compare also fills lost ranges, if a node turns out to have them.
func (f *filler) compare(ctx context.Context) {
	own := f.a.Report()
	if !own.Complete() {
		return
	}
	f.builds = f.a.build()
	common, with := own.Has(), id.Node("")
	for _, r := range f.survey(ctx) {
		for _, found := range own.Lost.Within(r.Has()) {
			_ = f.copy(ctx, r.node, versionsOf(found)) // the next comparison tries again
		}
		if r.Complete() && with == "" {
			common, with = common.Within(r.Has()), r.node
		}
	}
	v, mine, last, err := f.next(ctx, common)
	if err != nil {
		return // the archiver has noticed it if that is damage
	}
	f.checked = v.Through
	if last {
		f.checked = id.Event{}
	}
	if with != "" && v.Through.After(v.After) {
		f.repair(ctx, with, v, mine)
	}
}

// next returns the part that follows the last one, and its digest here. last is set if it ends the pass.
func (f *filler) next(ctx context.Context, common archival.Ranges) (v versions, d digest, last bool, err error) {
	for i, r := range common {
		v = versionsOf(r)
		if !v.Through.After(f.checked) {
			continue
		}
		if f.checked.After(v.After) {
			v.After = f.checked
		}
		b, reached, err := f.a.store.Changes(ctx, v.After, v.Through, compareBytes)
		d.add(b)
		return versions{v.After, reached}, d, reached == v.Through && i == len(common)-1, f.a.noticed(err)
	}
	return versions{}, d, true, nil
}

// repair takes the rows of another node if its digest is another. Rows that change meanwhile make digests
// differ too, and then the copy changes nothing.
func (f *filler) repair(ctx context.Context, node id.Node, v versions, mine digest) {
	asking, cancel := f.Timing.Within(ctx, pageTime)
	defer cancel()
	var theirs digest
	answer, err := f.Peers.Call(asking, node, peer.MsgDigest, peer.Encode(&v))
	if errors.Join(err, peer.Decode(answer, &theirs)) != nil || theirs == mine || f.copy(ctx, node, v) != nil {
		return
	}
	if now, err := f.a.digest(ctx, v); err == nil && now.Count > mine.Count {
		f.a.env.Log.Warn("the archive lacked rows that another node has, and has taken them", "from", f.name(node), "rows", now.Count-mine.Count)
	}
}
