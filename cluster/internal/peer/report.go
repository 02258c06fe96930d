package peer

import (
	"context"
	"fmt"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
	"moniker/cluster/store"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
	"moniker/transport"
)

// Report is what a node says of itself. Nodes of release 0.1.0 send the short form, which ends after
// Leader, and refuse any other. They ignore the request's payload, so a node that understands the long
// form asks with wantLong.
type Report struct {
	Applied  id.Index
	Sessions uint64
	Term     uint64
	Leader   id.Node
	Release  string
	Level    uint64 // the newest feature level that the node knows
	Process  uint64 // the node's process; zero if it does not say
	Write    uint64 // microseconds that a write to its disk typically takes; zero if it is not known
	Wall     int64  // its clock, in milliseconds of Unix time; zero if it is not known
	Admits   bool   // it has the key of the CA
	HostKeys uint64 // the version of its SSH host keys
	CA       transport.CAVersion

	Configuration, LostConfiguration uint64 // see raftguard.Configuration.Report

	Archive    Archive
	Unscrubbed Unscrubbed
	Standing   string // the word for its incarnation.Standing; empty for releases up to 0.3.0

	Disk         store.Space // zero for releases up to 0.3.0
	ErasedBySize ErasedBySize
}

// ErasedBySize counts the messages that retention.bytes has erased in the cluster, as far as a node knows.
type ErasedBySize struct {
	Messages int64
	Last     id.Wall // when it has last erased some
}

// Code implements wire.Coded.
func (e *ErasedBySize) Code(x *wire.Coder) {
	wire.Int(x, &e.Messages)
	wire.Int(x, &e.Last)
}

// Unscrubbed says whether a node's files may have text that was erased.
type Unscrubbed struct {
	Since   int64 // in milliseconds of Unix time; zero if they have none
	Overdue bool  // for longer than erase.within
}

// Archive is the condition of a node's archive.
type Archive struct {
	Kept bool // the node has an archive; false below feature level 3
	archival.Coverage
	archival.Size
	Stored  id.Index // where the coverage ends after a crash; the entries after that one have no changes
	Queued  uint64   // how full its queue is, in percent
	Trouble string   // why it cannot be written, such as a full disk; empty if it can

	Sought     archival.Ranges // the part of its gaps and holes that the node's log does not have
	Unfillable archival.Ranges // the part that no member has; the node has copied what the others have left of it
	Waits      string          // why the rest is not filled; empty while it is
}

// Complete reports whether the archive has neither gaps nor holes.
func (a Archive) Complete() bool { return a.Kept && len(a.Lacks()) == 0 }

// Filling reports whether the archive has a gap that a member may still fill.
func (a Archive) Filling() bool { return len(a.Gaps.Without(a.Unfillable...)) > 0 }

// Seeking reports whether the archive has a gap or a hole that a member may still fill.
func (a Archive) Seeking() bool { return len(a.Lacks().Without(a.Unfillable...)) > 0 }

func (a *Archive) code(x *wire.Coder) {
	x.Bool(&a.Kept)
	a.Coverage.Code(x)
	wire.Int(x, &a.Messages)
	wire.Int(x, &a.FileBytes)
	wire.Int(x, &a.Unindexed)
	wire.Uint(x, &a.Stored)
	wire.Uint(x, &a.Queued)
	wire.String(x, &a.Trouble, maxTrouble)
	a.Sought.Code(x)
	wire.String(x, &a.Waits, maxTrouble)
}

const (
	wantLong    byte   = 1    // the payload of MsgReport
	maxWrite    uint64 = 60e6 // microseconds of a write that a node may report
	maxTrouble         = 512  // bytes
	maxStanding        = 32   // bytes
)

// code codes the short form, and the groups of fields after it as long as more returns true.
func (r *Report) code(x *wire.Coder, more func() bool) {
	wire.Uint(x, &r.Applied)
	wire.Uint(x, &r.Sessions)
	wire.Uint(x, &r.Term)
	wire.String(x, &r.Leader, MaxFingerprint)
	if more() {
		wire.String(x, &r.Release, MaxRelease)
		wire.Uint(x, &r.Level)
	}
	if more() {
		wire.Uint(x, &r.Process)
	}
	if more() {
		wire.Uint(x, &r.Write)
		wire.Int(x, &r.Wall)
	}
	if more() {
		x.Bool(&r.Admits)
		wire.Uint(x, &r.HostKeys)
	}
	if more() {
		CodeCA(x, &r.CA)
	}
	if more() {
		wire.Uint(x, &r.Configuration)
		wire.Uint(x, &r.LostConfiguration)
	}
	if more() {
		r.Archive.code(x)
	}
	if more() {
		wire.Int(x, &r.Unscrubbed.Since)
		x.Bool(&r.Unscrubbed.Overdue)
	}
	if more() {
		wire.String(x, &r.Standing, maxStanding)
	}
	if more() {
		r.Archive.CodeHoles(x)
		r.Archive.Unfillable.Code(x)
		r.ErasedBySize.Code(x)
	}
	if more() {
		wire.Int(x, &r.Disk.Size)
		wire.Int(x, &r.Disk.Free)
		wire.Int(x, &r.Disk.Copies)
	}
}

func (r Report) encode(long bool) []byte {
	var e wire.Encoder
	r.Release = r.Release[:min(len(r.Release), MaxRelease)]
	r.Archive.Trouble = r.Archive.Trouble[:min(len(r.Archive.Trouble), maxTrouble)]
	r.Archive.Waits = r.Archive.Waits[:min(len(r.Archive.Waits), maxTrouble)]
	r.code(e.Coder(), func() bool { return long })
	return e.Bytes()
}

// decodeReport ignores fields that a later release has added at the end.
func decodeReport(b []byte) (Report, error) {
	d, r := wire.NewDecoder(b), Report{Level: 1}
	r.code(d.Coder(), func() bool { return d.Left() > 0 })
	return r, d.Err()
}

// measure returns what a report shows of its node's speed and clock. now is this node's wall clock
// when it arrived.
func (r Report) measure(roundTrip time.Duration, now time.Time) timing.Answer {
	return timing.Answer{
		RoundTrip: roundTrip, Write: time.Duration(min(r.Write, maxWrite)) * time.Microsecond, ReportsWrite: r.Process != 0,
		Ahead: time.UnixMilli(r.Wall).Sub(now.Add(-roundTrip / 2)), ReportsClock: r.Wall != 0,
	}
}

func (p *Peers) serveReport(_ context.Context, _ id.Node, payload []byte) ([]byte, error) {
	return p.Hooks.Own().encode(len(payload) > 0), nil
}

// Report returns the report of a node, which may be this one.
func (p *Peers) Report(ctx context.Context, node id.Node) (Report, error) {
	if node == p.env.Self {
		return p.Hooks.Own(), nil
	}
	asked := time.Now()
	answer, err := p.Call(ctx, node, MsgReport, []byte{wantLong})
	if err != nil {
		p.recordSilence(node, err)
		return Report{}, err
	}
	roundTrip := time.Since(asked)
	r, err := decodeReport(answer)
	if err != nil {
		return Report{}, fmt.Errorf("the report of %s: %w", node, err)
	}
	p.timing.Answered(node, r.measure(roundTrip, p.env.Clock.Now()))
	p.Hooks.Heard(node, r)
	return r, nil
}

// Reports asks all nodes at the same time. The report of a node that did not answer is nil.
func (p *Peers) Reports(ctx context.Context, nodes []id.Node) []*Report {
	return base.Each(nodes, func(node id.Node) *Report {
		if r, err := p.Report(ctx, node); err == nil {
			return &r
		}
		return nil
	})
}

// AwaitApplied asks a node again and again until it has applied the entry at index. It
// reports false if ctx ends first.
func (p *Peers) AwaitApplied(ctx context.Context, node id.Node, index id.Index) bool {
	return base.Retry(ctx, func() bool {
		r, err := p.Report(ctx, node)
		return err == nil && r.Applied >= index
	})
}

// ProcessAt returns the process that has the key of a node and answers at an address, or zero if none
// does. It uses a connection of its own, because those to the node may be to another address.
func (p *Peers) ProcessAt(ctx context.Context, node id.Node, addr string) uint64 {
	link := transport.NewPeer(func(ctx context.Context) (*transport.Conn, error) { return p.DialAt(ctx, Proto, addr, node) })
	defer link.Close()
	answer, err := link.Call(ctx, byte(MsgReport), []byte{wantLong})
	if err != nil {
		return 0
	}
	r, err := decodeReport(answer)
	if err != nil {
		return 0
	}
	return r.Process
}
