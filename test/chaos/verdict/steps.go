package verdict

import "moniker/test/chaos/record"

// stepsByName returns the operations on each nickname, as steps of the model.
func stepsByName(run *record.Run, c clusterClock, all map[string][]*nameHold) map[string][]*step {
	by := map[string][]*step{}
	bySession := map[string]map[sessionID]*nameHold{}
	claims := map[int]*nameHold{}
	for name, list := range all {
		bySession[name] = map[sessionID]*nameHold{}
		for _, s := range list {
			claims[s.claim.ID] = s
		}
	}
	add := func(name string, t step) {
		t.start, t.end = t.op.Call, t.op.Return
		if t.end == 0 || t.op.Outcome == record.Unknown {
			t.end = forever
			if t.hold != nil {
				t.end = max(t.hold.endLatest, t.start)
			}
		}
		for _, s := range all[name] {
			if t.start <= s.endLatest && s.claim.Call <= t.end && s.earliestNickLossTime(t.start, minSessionLifetime(s)) <= t.end {
				t.possibleHolds = append(t.possibleHolds, s)
			}
		}
		by[name] = append(by[name], &t)
	}
	nearNodeFault := func(op record.Op) bool {
		return c.overlapsNodeFault(op.Call-run.TTL-run.KeepaliveTimeout, max(op.Return, op.Call))
	}
	for _, op := range sortedOps(run.Ops) {
		at := sessionID{op.Client, op.Session}
		switch op.Kind {
		case record.Claim:
			switch {
			case claims[op.ID] != nil:
				bySession[op.Name][at] = claims[op.ID]
				add(op.Name, step{kind: stepClaim, op: op, hold: claims[op.ID]})
			case op.Outcome == record.Refused && op.State != "limit":
				add(op.Name, step{kind: stepRefusal, op: op})
			}
		case record.Post:
			if s := bySession[op.Name][at]; s != nil && op.Outcome == record.OK {
				add(op.Name, step{kind: stepPost, op: op, hold: s})
			}
		case record.Quit:
			if s := bySession[op.Name][at]; s != nil {
				add(op.Name, step{kind: stepRelease, op: op, hold: s, mayActAsDrop: nearNodeFault(op)})
			}
		case record.Read:
			if op.Outcome == record.OK {
				add(op.Name, step{kind: stepRead, op: op})
			}
		}
	}
	return by
}
