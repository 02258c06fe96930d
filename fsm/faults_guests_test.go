package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
)

// retainDepartedGuestNicks is a fault that reserves the nicknames of guests who have left.
func retainDepartedGuestNicks(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	for _, ev := range out.Events {
		if ev.Kind == turn.Freed && ev.Identity.Guest() && r.s.lease.Nick(ev.Key).State == lease.Free {
			r.s.users.RecordOnline(&r.s.turn, ev.Identity, ev.Nick)
			n := lease.Nick{Display: ev.Nick, Key: ev.Key, Skeletons: [2]string{ev.Key, ev.Key}}
			r.s.lease.Reserve(&r.s.turn, n, ev.Identity, lease.Keep{Reserved: id.Hour}, "")
		}
	}
	return out
}

// retainDepartedGuestRecords is a fault that retains the user records of guests who have left.
func retainDepartedGuestRecords(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	for _, ev := range out.Events {
		if ev.Kind == turn.Freed && ev.Identity.Guest() {
			r.s.users.RecordOnline(&r.s.turn, ev.Identity, ev.Nick)
		}
	}
	return out
}
