package verdict

import (
	"fmt"
	"time"

	"moniker/test/chaos/record"
)

// nameReclaim is a login in which the last owner of a nickname claimed it again.
type nameReclaim struct {
	op    record.Op
	began time.Duration
}

// findNameReclaims returns the successful logins in which the last owner of a nickname claimed it again.
func findNameReclaims(run *record.Run) []nameReclaim {
	lastOwner := map[string]string{} // identity of the last owner, by nickname
	var all []nameReclaim
	for _, op := range run.Ops {
		if op.Kind != record.Claim || op.Outcome != record.OK {
			continue
		}
		if lastOwner[op.Name] == op.Identity && op.PreviousName == "" && op.Began > 0 {
			all = append(all, nameReclaim{op, op.Began})
		}
		lastOwner[op.Name] = op.Identity
	}
	return all
}

// checkOwnerReclaims checks that reconnecting owners get their nicknames back promptly.
func checkOwnerReclaims(run *record.Run) Finding {
	f := passingFinding("The owner returns at once", "every returning owner got the name back within "+reclaimMax.String())
	c := newClusterClock(run)
	var all []string
	var withoutFaults, duringFaults []time.Duration
	for _, r := range findNameReclaims(run) {
		took := r.op.Return - r.began
		if c.overlapsNodeFault(r.began, r.op.Return) {
			duringFaults = append(duringFaults, took)
			continue
		}
		withoutFaults = append(withoutFaults, took)
		if took > reclaimMax {
			all = append(all, fmt.Sprintf("client %d got its name %s back only %s after it began to reconnect, at %s",
				r.op.Client, r.op.Name, formatDuration(took), formatDuration(r.began)))
		}
	}
	for _, op := range run.Ops {
		if op.Kind == record.Claim && op.Outcome == record.Refused && op.Owner == op.Identity && op.Owner != "" {
			all = append(all, fmt.Sprintf("client %d was refused its own name %s, at %s", op.Client, op.Name, formatDuration(op.Return)))
		}
	}
	f.Numbers = formatPercentiles("from reconnecting to the name", withoutFaults) + "; " + formatPercentiles("during node faults", duringFaults)
	return withViolations(f, all)
}
