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

// Acknowledged is kept.

// acknowledgeOnly answers, and crashes before the entry is applied.
func acknowledgeOnly(r *rogue, e Entry) Outcome {
	if !r.some(7) {
		return r.honestly(e)
	}
	before, err := Restore(r.s.Image().Encode())
	if err != nil {
		panic(err)
	}
	out := r.honestly(e)
	r.s = before
	r.honestly(Entry{Stamp: e.Stamp})
	return out
}

func loseHistory(r *rogue, e Entry) Outcome {
	out := r.honestly(e)
	if all := r.s.history.Last(room.Lobby, 100); len(all) == 5 {
		r.s.history.Drop(&r.s.turn, room.Lobby)
		for _, m := range all[3:] {
			r.s.history.Append(&r.s.turn, room.Lobby, m, loose())
		}
	}
	return out
}

// editNothing reports an edit but keeps the old text.
func editNothing(r *rogue, e Entry) Outcome {
	was := r.s.history.Last(room.Lobby, 100)
	out := r.honestly(e)
	for _, ev := range out.Events {
		for _, m := range was {
			if ev.Kind == turn.Amended && ev.Of == m.ID {
				r.s.history.Replace(&r.s.turn, room.Lobby, m, loose())
			}
		}
	}
	return out
}

// forgetReactions writes the messages of a snapshot without reactions.
func forgetReactions(r *rogue, bodies [][]byte) [][]byte {
	bare := history.New()
	bare.Parts()[0].Code(wire.NewDecoder(bodies[table.Histories-1]).Coder())
	for _, m := range bare.Last(room.Lobby, 100) {
		m.Reactions = nil
		bare.Replace(&turn.Turn{}, room.Lobby, m, loose())
	}
	bodies[table.Histories-1] = tabletest.Bytes(bare.Parts())
	return bodies
}

// forgetOwn loses a profile now and then.
func forgetOwn(r *rogue, e Entry) Outcome {
	out := r.honestly(e)
	if rows := r.s.profiles.Rows(); len(rows) > 0 && r.some(5) {
		r.s.profiles.Forget(&r.s.turn, rows[0].ID)
	}
	return out
}

func forgetIgnored(r *rogue, bodies [][]byte) [][]byte {
	t := profile.New()
	for _, row := range r.s.profiles.Rows() {
		for _, v := range row.Values {
			t.Set(&turn.Turn{}, row.ID, v)
		}
		for _, q := range row.Quiet { // their column needs the row
			t.SetNotify(&turn.Turn{}, row.ID, q.Room, q.Level)
		}
	}
	bodies[table.Profiles-1] = tabletest.Bytes(t.Parts()[:1])
	return bodies
}

func forgetAways(_ *rogue, bodies [][]byte) [][]byte {
	bodies[table.Aways-1] = []byte{0}
	return bodies
}

// idleForEver restores the idle marks of before the entry.
func idleForEver(r *rogue, e Entry) Outcome {
	was := r.s.presence.Idles()
	out := r.honestly(e)
	for _, i := range was {
		r.s.presence.SetIdle(&r.s.turn, i.Session, r.s.meta.now.Sub(i.At))
	}
	return out
}
