package fsm

import (
	"moniker/fsm/history"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/table"
	"moniker/fsm/table/tabletest"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Most faults in this file violate the invariant that an acknowledged change is never lost ("Acknowledged is kept").

// ackWithoutApplying is a fault that acknowledges an entry but discards its effects, as if the replica had crashed.
func ackWithoutApplying(r *faultyReplica, e Entry) Outcome {
	if !r.isNthEntry(7) {
		return r.applyCorrectly(e)
	}
	before, err := Restore(r.s.Image().Encode())
	if err != nil {
		panic(err)
	}
	out := r.applyCorrectly(e)
	r.s = before
	r.applyCorrectly(Entry{Stamp: e.Stamp})
	return out
}

func loseHistory(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	if all := r.s.history.Last(room.Lobby, 100); len(all) == 5 {
		r.s.history.Drop(&r.s.turn, room.Lobby)
		for _, m := range all[3:] {
			r.s.history.Append(&r.s.turn, room.Lobby, m, generousHistoryLimits())
		}
	}
	return out
}

// discardEdits is a fault that emits the event for an edit but retains the old text.
func discardEdits(r *faultyReplica, e Entry) Outcome {
	before := r.s.history.Last(room.Lobby, 100)
	out := r.applyCorrectly(e)
	for _, ev := range out.Events {
		for _, m := range before {
			if ev.Kind == turn.Amended && ev.Of == m.ID {
				r.s.history.Replace(&r.s.turn, room.Lobby, m, generousHistoryLimits())
			}
		}
	}
	return out
}

// omitReactionsFromSnapshot is a fault that writes messages to a snapshot without their reactions.
func omitReactionsFromSnapshot(r *faultyReplica, bodies [][]byte) [][]byte {
	bare := history.New()
	bare.Parts()[0].Code(wire.NewDecoder(bodies[table.Histories-1]).Coder())
	for _, m := range bare.Last(room.Lobby, 100) {
		m.Reactions = nil
		bare.Replace(&turn.Turn{}, room.Lobby, m, generousHistoryLimits())
	}
	bodies[table.Histories-1] = tabletest.Bytes(bare.Parts())
	return bodies
}

// loseProfiles is a fault that occasionally deletes a user's profile.
func loseProfiles(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	if rows := r.s.profiles.Rows(); len(rows) > 0 && r.isNthEntry(5) {
		r.s.profiles.Forget(&r.s.turn, rows[0].ID)
	}
	return out
}

func omitIgnoreListsFromSnapshot(r *faultyReplica, bodies [][]byte) [][]byte {
	t := profile.New()
	for _, row := range r.s.profiles.Rows() {
		for _, v := range row.Values {
			t.Set(&turn.Turn{}, row.ID, v)
		}
		for _, q := range row.Quiet { // the snapshot section for notification levels requires the profile row to exist
			t.SetNotify(&turn.Turn{}, row.ID, q.Room, q.Level)
		}
	}
	bodies[table.Profiles-1] = tabletest.Bytes(t.Parts()[:1])
	return bodies
}

func omitAwayStatusFromSnapshot(_ *faultyReplica, bodies [][]byte) [][]byte {
	bodies[table.Aways-1] = []byte{0}
	return bodies
}

// neverClearIdle is a fault that restores every idle status that an entry cleared.
func neverClearIdle(r *faultyReplica, e Entry) Outcome {
	before := r.s.presence.Idles()
	out := r.applyCorrectly(e)
	for _, i := range before {
		r.s.presence.SetIdle(&r.s.turn, i.Session, r.s.meta.now.Sub(i.At))
	}
	return out
}
