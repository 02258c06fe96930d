package sabotage

import (
	"time"

	"moniker/test/support/ledger"
)

// All returns all planted bugs.
func All() []Bug {
	return []Bug{
		{
			Name: "two-owners", Summary: "a name is granted to every client that claims it, even if another user owns it",
			Faults: "client-kill", Duration: 15 * time.Second, Invariants: []string{"One owner"},
			replacements: []replacement{{file: "fsm/lease/lease.go", old: "ok && r.Owner != who && (", new: "ok && r.Owner != who && n.Key == key+key && ("}},
		},
		{
			Name: "no-grace", Summary: "the grace period ends at once",
			Faults: "client-kill,client-cable", Duration: 25 * time.Second, Invariants: []string{"Never early"},
			replacements: []replacement{{file: "fsm/lease/claim.go", old: "opts.graceStart.Add(opts.periods.Grace)", new: "opts.graceStart"}},
		},
		{
			Name: "long-grace", Summary: "the grace period lasts a hundred times as long as configured",
			Faults: "client-kill,client-cable", Duration: 50 * time.Second, Invariants: []string{"Never late"},
			replacements: []replacement{{file: "fsm/lease/claim.go", old: "opts.graceStart.Add(opts.periods.Grace)", new: "opts.graceStart.Add(100 * opts.periods.Grace)"}},
		},
		{
			Name: "no-dedup", Summary: "a command that is sent twice takes effect twice",
			Faults: "lead,kill-leader", Duration: 40 * time.Second, Invariants: []string{"Exactly once", "No gap, no repeat"},
			replacements: []replacement{{file: "fsm/stream/stream.go", old: "\treturn Repeat, a\n", new: "\treturn Next, a\n"}},
		},
		{
			Name: "no-fencing", Summary: "a node whose lease has expired still posts under names that others own by now",
			Faults: "cut-leader,cut-halves", Duration: 120 * time.Second, LongFaults: true, TTL: 3 * time.Second,
			Grace: time.Second, Clients: 48, Invariants: []string{"Fenced", "One owner"},
			replacements: []replacement{
				{file: "fsm/lease/node.go", old: "\tif !ok || i.Ended {\n\t\treturn\n\t}\n\tfor", new: "\tif !ok || i.Ended {\n\t\treturn\n\t}\n" + keepSessions + "\tfor"},
				{file: "fsm/lease/claim.go", old: "\tr, _ := t.names.Get(s.Nick)\n\tn := r.Ownership\n\topts.skipGrace",
					new: "\tr, _ := t.names.Get(s.Nick)\n\tif r.Owner != s.Identity {\n\t\treturn id.Event{}\n\t}\n\tn := r.Ownership\n\topts.skipGrace"},
				{file: "fsm/sessions.go", old: ".Token != token {", new: ".Token < token {"},
				{file: "cluster/internal/incarnation/health.go", old: "\tcase h.age > lease+h.grace-h.grace/clockDriftDivisor:\n\t\treturn Lost\n", new: ""},
			},
		},
		{
			Name: "hasty", Summary: "nodes apply and acknowledge entries that they have stored but that are not committed",
			Faults: "cut-leader,kill-leader", Duration: 40 * time.Second, Invariants: []string{"Acknowledged is kept"},
			replacements: []replacement{
				{file: "cluster/internal/replica/machine.go", old: "\treturn m\n}\n", new: "\thasty = m\n\treturn m\n}\n" + applyStored},
				{file: "cluster/internal/replica/machine.go", old: "\t\tserversChanged = serversChanged || l.Type == raft.LogConfiguration\n", new: "\t\tserversChanged = serversChanged || l.Type == raft.LogConfiguration\n" + skipApplied},
				{file: "cluster/internal/replica/machine.go", old: "\n\t\"moniker/fsm\"\n", new: "\n\t\"moniker/cluster/store\"\n\t\"moniker/fsm\"\n"},
				{file: "cluster/store/watchdog.go", old: "return s.LogStore.StoreLog(l) })\n", new: "return Stored(s.LogStore, s.LogStore.StoreLog(l)) })\n"},
				{file: "cluster/store/watchdog.go", old: "return s.LogStore.StoreLogs(ls) })\n", new: "return Stored(s.LogStore, s.LogStore.StoreLogs(ls)) })\n"},
				{file: "cluster/store/watchdog.go", old: "\ntype guardedLog struct", new: "\nvar Stored func(raft.LogStore, error) error\n\ntype guardedLog struct"},
			},
		},
		{
			Name: "no-fsync", Summary: "nodes call fsync only every 3 s and acknowledge entries before",
			Faults: "power-all", Duration: 15 * time.Second, Invariants: []string{"Acknowledged is kept", "It comes back"},
			replacements: []replacement{
				{file: "cluster/store/file.go", old: "\t\tMsgpackUseNewTimeFormat: true,\n", new: "\t\tMsgpackUseNewTimeFormat: true, NoSync: true,\n"},
				{file: "cluster/store/store.go", old: "\ts = Store{Log: bolt,",
					new: "\tgo func() {\n\t\tfor range time.Tick(3 * time.Second) {\n\t\t\tbolt.withWriteLock(func() error { return bolt.bolt.Sync() })\n\t\t}\n\t}()\n\ts = Store{Log: bolt,"},
			},
		},
		archiveBug("drops-rows", "archives lose one message in eight", "DropsRows", "kill-one", ledger.Kept),
		archiveBug("empty-fill", "a node that fills another gives it no rows", "BackfillsWithoutRows", "archive-deleted", ledger.Kept),
		archiveBug("older-wins", "archives keep the first version of a message", "IgnoresRevisions", "kill-one", ledger.Erased),
		archiveBug("no-erasure", "archives ignore erasures", "IgnoresErasures", "kill-one", ledger.Erased),
		{
			Name: "dice", Summary: "replicas keep a random part of the history, and do not compare their states",
			Faults: "kill-one", Duration: 15 * time.Second, Invariants: []string{"One log, one state"},
			replacements: []replacement{
				{file: "fsm/apply.go", old: "ok && have.Hash != c.Hash {", new: "ok && false {"},
				{file: "cluster/node.go", old: "func() { n.divergence.Run(ctx, n.exitAndHandOver) },", new: ""},
				{file: "fsm/messages.go", old: "\tat := t.Emit(e)\n\tm := ",
					new: "\tat := t.Emit(e)\n\tfor n := range map[int]int{1: 1, 2: 2, 3: 3, 4: 4, 5: 5, 6: 6} { // in no order\n\t\tif n == 6 {\n\t\t\treturn at\n\t\t}\n\t\tbreak\n\t}\n\tm := "},
			},
		},
		{
			Name: "wall-clock", Summary: "leaders take cluster time from the wall clock",
			Faults: "clock", Duration: 60 * time.Second, Invariants: []string{"Never early", "Never late"},
			replacements: []replacement{
				{file: "cluster/internal/leader/clock.go", old: "min(elapsed, maxStep)", new: "elapsed"},
				{file: "cluster/internal/leader/batcher.go", old: "last: b.clock.Mono()}", new: "last: time.Duration(b.clock.Now().UnixNano())}"},
				{file: "cluster/internal/leader/batcher.go", old: "now := b.clusterTime.advance(b.clock.Mono(),",
					new: "now := b.clusterTime.advance(time.Duration(b.clock.Now().UnixNano()),"},
				{file: "cluster/internal/leader/batcher.go", old: "Now: b.clusterTime.advance(b.clock.Mono(),",
					new: "Now: b.clusterTime.advance(time.Duration(b.clock.Now().UnixNano()),"},
			},
		},
		{
			Name: "ghosts", Summary: "nodes do not report sessions whose connections have ended",
			Faults: "client-kill,client-cable", Duration: 30 * time.Second, Invariants: []string{"Everything is bounded", "Never late"},
			replacements: []replacement{
				{file: "cluster/internal/incarnation/seat.go", old: "if alreadyLeft || !proposed {", new: "if alreadyLeft || !proposed || how != fsm.ReleasedNick {"},
				{file: "cluster/internal/incarnation/renewer.go", old: "if r.straySweeps < 2 {", new: "if r.straySweeps > 0 {"},
			},
		},
	}
}

// faultyArchives is the import path of the faulty archive stores that archiveBug uses.
const faultyArchives = "moniker/test/support/ledger/faulty"

// archiveBug returns a planted bug that wraps each node's archive in one of the deliberately broken stores from
// package faulty.
func archiveBug(name, summary, store, faults, invariant string) Bug {
	const file = "cmd/moniker/app/node.go"
	return Bug{Name: name, Summary: summary, Faults: faults, Duration: 15 * time.Second, Invariants: []string{invariant}, replacements: []replacement{
		{file: file, old: "package app\n", new: "package app\n\nimport \"" + faultyArchives + "\"\n"},
		{file: file, old: "Archive: messages,", new: "Archive: faulty." + store + "(messages),"},
	}}
}

// keepSessions is the source code of a planted bug. When a node's lease expires, the bug starts the grace periods of
// the node's nicknames but ends neither its sessions nor its incarnation. Exposing the bug requires short leases and
// partitions that outlast them. A simpler bug that only removed the fencing checks would be invisible. An isolated
// node applies the end of its incarnation before it can reach the leader again, and its old connections have timed
// out by then.
const keepSessions = `	if reason == turn.NodeExpired {
		for _, s := range t.sessions.Sorted() {
			if s.ID.Incarnation == inc {
				t.releaseClaim(tn, s, releaseOptions{periods: Keep{Grace: grace}, graceStart: tn.Now, reason: reason})
			}
		}
		i.Deadline = tn.Now.Add(id.Day)
		t.putIncarnation(tn, i)
		return
	}
`

// applyStored is the source code of a planted bug that applies each log entry as soon as it is stored, without
// waiting for it to be committed.
const applyStored = `
var hasty *Machine

func init() { store.Stored = hasten }

func hasten(log raft.LogStore, err error) error {
	if err != nil {
		return err
	}
	from := uint64(hasty.Summary().Applied) + 1
	first, _ := log.FirstIndex()
	last, err := log.LastIndex()
	for i := from; i <= last && first <= from; i++ {
		var l raft.Log
		if log.GetLog(i, &l) == nil && l.Type == raft.LogCommand {
			hasty.Apply(&l)
		}
	}
	return err
}
`

// skipApplied is injected source code that ignores committed entries that applyStored has already applied.
const skipApplied = `		if l.Type == raft.LogCommand && id.Index(l.Index) <= m.state.Applied() {
			results[i] = Result{l.Term}
			continue
		}
`
