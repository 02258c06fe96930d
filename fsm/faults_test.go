package fsm

import (
	"fmt"
	"slices"

	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// allFaults returns the faults to inject, each with the checks that must detect it.
func allFaults() []fault {
	return []fault{
		{name: "a look-alike is let through", invariant: oneOwner, apply: allowLookAlikeNicks, detectedBy: []string{oneOwner, byModel}},
		{name: "a name is taken from under its owner", invariant: oneOwner, seeds: []uint64{1, 2},
			apply: stealOwnedNicks, detectedBy: []string{oneOwner, byModel}},
		{name: "expiry without its condition", invariant: neverEarly, seeds: []uint64{6},
			apply: expireLeasesEarly, detectedBy: []string{neverEarly, byModel, byReplica}},
		{name: "expiry outside of Tick", invariant: neverEarly, apply: expireLeasesWithoutTick, detectedBy: []string{neverEarly, byModel}},
		{name: "grace is over at once", invariant: neverEarly, apply: skipGracePeriod, detectedBy: []string{neverEarly, byModel}},
		{name: "grace is measured from the sweep", invariant: neverLate, apply: startGracePeriodAtCleanup, detectedBy: []string{neverLate, byModel}},
		{name: "a late copy of a renewal renews", invariant: neverLate, seeds: []uint64{6, 62},
			apply: acceptDuplicateRenewals, detectedBy: []string{neverLate, byModel}},
		{name: "every leader extends again", invariant: neverLate, seeds: []uint64{10, 22},
			apply: extendLeasesOnEveryElection, detectedBy: []string{neverLate, byModel}},
		{name: "Tick is not run", invariant: neverLate, seeds: []uint64{1},
			apply: skipTicks, detectedBy: []string{neverLate, byModel}},
		{name: "the owner has to wait for her grace to end", invariant: ownerCanReclaim, seeds: []uint64{6},
			apply: refuseOwnerDuringGracePeriod, detectedBy: []string{ownerCanReclaim, byModel}},
		{name: "the owner comes back under another token", invariant: ownerCanReclaim, apply: regrantWithNewToken, detectedBy: []string{ownerCanReclaim, byModel}},
		{name: "a post without fencing", invariant: fenced, seeds: []uint64{51},
			apply: skipFencingForPosts, detectedBy: []string{fenced}},
		{name: "a token that repeats", invariant: fenced, seeds: []uint64{60},
			snapshot: rewindTokenCounterInSnapshot, detectedBy: []string{fenced, byModel}},
		{name: "the end of an incarnation is not final", invariant: fenced, seeds: []uint64{13, 15},
			apply: reviveEndedIncarnations, detectedBy: []string{fenced, byModel}},
		{name: "a leader of the past stamps", invariant: timeFromLog, apply: acceptStaleLeaderStamps, detectedBy: []string{timeFromLog, byModel}},
		{name: "time goes back", invariant: timeFromLog, apply: allowTimeToGoBackwards, detectedBy: []string{timeFromLog, byModel}},
		{name: "wall time decides", invariant: timeFromLog, apply: useWallClockAsClusterTime, detectedBy: []string{timeFromLog, byModel}},
		{name: "map order in a snapshot", invariant: oneState, snapshot: reorderSnapshotRows, detectedBy: []string{byRestore}},
		{name: "commands in another order", invariant: oneState, apply: reorderProposals, detectedBy: []string{byReplica}},
		{name: "history that evicts differently", invariant: oneState, apply: evictHistoryEarly, detectedBy: []string{byReplica, acked}},
		{name: "a restored index that is one too low", invariant: oneState, snapshot: rewindSnapshotIndex, detectedBy: []string{byRestore}},
		{name: "a restored index that is one too low, with its hashes", invariant: oneState, snapshot: rewindSnapshotIndexAndHash, detectedBy: []string{byReplica}},
		{name: "a snapshot that keeps half of a stream's answers", invariant: exactlyOnce, snapshot: omitCachedAnswersFromSnapshot, detectedBy: []string{byRestore}},
		{name: "acknowledged before it is applied", invariant: acked, seeds: []uint64{1, 33},
			apply: ackWithoutApplying, detectedBy: []string{acked, byModel}},
		{name: "history loses what is oldest", invariant: acked, apply: loseHistory, detectedBy: []string{acked}},
		{name: "a dedup ring that forgets", invariant: exactlyOnce, apply: loseAnswersForDuplicates, detectedBy: []string{exactlyOnce}},
		{name: "no dedup at all", invariant: exactlyOnce, apply: executeDuplicates, detectedBy: []string{exactlyOnce, byModel}},
		{name: "a gap is jumped over", invariant: exactlyOnce, apply: ignoreSequenceGaps, detectedBy: []string{exactlyOnce, byModel}},
		{name: "line ids are forgotten", invariant: exactlyOnce, seeds: []uint64{9},
			apply: ignoreIdempotencyKeys, detectedBy: []string{exactlyOnce}},
		{name: "events in another order", invariant: oneOrder, apply: reverseEvents, detectedBy: []string{oneOrder, byReplica}},
		{name: "a local echo", invariant: oneOrder, apply: reportWrongEventToAuthor, detectedBy: []string{oneOrder, byReplica}},
		{name: "whoever has a session sets what they like", invariant: fenced, seeds: []uint64{79},
			apply: skipFencingForPreferences, detectedBy: []string{fenced}},
		{name: "what people set is forgotten", invariant: acked, seeds: []uint64{1},
			apply: loseProfiles, detectedBy: []string{acked, byReplica}},
		{name: "a snapshot without those who are ignored", invariant: acked, seeds: []uint64{17},
			snapshot: omitIgnoreListsFromSnapshot, detectedBy: []string{acked, byReplica}},
		{name: "a snapshot in which nobody is away", invariant: oneState, seeds: []uint64{86},
			snapshot: omitAwayStatusFromSnapshot, detectedBy: []string{byReplica}},
		{name: "a session is idle beyond its end", invariant: oneState, seeds: []uint64{14},
			apply: neverClearIdle, detectedBy: []string{byInvariants, byReplica}},
		{name: "a code that works twice", invariant: exactlyOnce, seeds: []uint64{4},
			apply: reusePairingCodes, detectedBy: []string{exactlyOnce, byModel}},
		{name: "a removed key that still gets in", invariant: fenced, seeds: []uint64{221},
			apply: admitRemovedKeys, detectedBy: []string{fenced, byModel}},
		{name: "others put words into people's mouths", invariant: fenced, seeds: []uint64{282},
			apply: allowEditsByNonAuthors, detectedBy: []string{fenced, byReplica}},
		{name: "what was edited is as it was", invariant: acked, seeds: []uint64{9},
			apply: discardEdits, detectedBy: []string{acked, byReplica}},
		{name: "a snapshot without what people think of it", invariant: oneState, seeds: []uint64{30},
			snapshot: omitReactionsFromSnapshot, detectedBy: []string{byReplica}},
		{name: "a guest that keeps a name", invariant: neverLate, apply: retainDepartedGuestNicks, detectedBy: []string{neverLate, byModel, byInvariants}},
		{name: "a guest that is remembered", invariant: neverLate, apply: retainDepartedGuestRecords, detectedBy: []string{neverLate, byInvariants}},
		{name: "the banned are let in", invariant: fenced, seeds: []uint64{1},
			apply: admitBannedUsers, detectedBy: []string{fenced, byModel}},
		{name: "the uninvited come in", invariant: fenced, seeds: []uint64{12},
			apply: admitUninvitedUsers, detectedBy: []string{fenced}},
		{name: "a slow room is fast", invariant: fenced, seeds: []uint64{131},
			apply: ignoreSlowMode, detectedBy: []string{fenced}},
		{name: "rooms that look alike", invariant: oneOwner, seeds: []uint64{5},
			apply: allowLookAlikeRooms, detectedBy: []string{oneOwner}},
		{name: "a ban that ends early", invariant: neverEarly, apply: endBansEarly, detectedBy: []string{neverEarly}},
		{name: "the muted speak", invariant: fenced, seeds: []uint64{173},
			apply: ignoreMutes, detectedBy: []string{fenced}},
		{name: "limits are not kept", invariant: bounded, seeds: []uint64{62},
			apply: ignoreLimits, detectedBy: []string{bounded}},
		{name: "a rename skips the grace period", invariant: neverEarly, seeds: []uint64{3, 13},
			apply: freeNickAfterRename, detectedBy: []string{neverEarly, byModel}},
		{name: "a claim ends grace periods below the limit", invariant: neverEarly, seeds: []uint64{3, 13},
			apply: endGracePeriodsAtClaim, detectedBy: []string{neverEarly, byModel}},
		{name: "a team nickname expires", invariant: neverEarly, seeds: []uint64{41},
			apply: expireTeamNicks, detectedBy: []string{neverEarly, byModel}},
		{name: "a terminal cannot evict a session", invariant: ownerCanReclaim, seeds: []uint64{13, 41},
			apply: treatTerminalsAsPipes, detectedBy: []string{ownerCanReclaim, byModel}},
		{name: "an erased user retains nicknames", invariant: neverLate, seeds: []uint64{34},
			apply: eraseAnotherUser, detectedBy: []string{neverLate, byModel}},
		{name: "a tap with any topic", invariant: fenced, seeds: []uint64{20},
			apply: acceptTapsWithAnyTopic, detectedBy: []string{fenced}},
		{name: "a tap with an exposed topic", invariant: fenced, seeds: []uint64{116},
			apply: acceptTapsWithExposedTopics, detectedBy: []string{fenced}},
		{name: "a tap under another user's nickname", invariant: fenced, apply: tapUnderForeignNicks, detectedBy: []string{fenced}},
		{name: "a post without a session", invariant: fenced, apply: postOtherTextsWithoutSession, detectedBy: []string{fenced}},
		{name: "a tap posts each time", invariant: exactlyOnce, apply: repeatTaps, detectedBy: []string{exactlyOnce}},
	}
}

// isNthEntry reports whether the current log index is a multiple of n. Faults use it to trigger intermittently.
func (r *faultyReplica) isNthEntry(n uint64) bool { return uint64(r.index)%n == 0 }

// mapProposals returns a copy of the entry with f applied to each proposal.
func mapProposals(e Entry, f func(Proposal) Proposal) Entry {
	e.Proposals = slices.Clone(e.Proposals)
	for i, p := range e.Proposals {
		e.Proposals[i] = f(p)
	}
	return e
}

// applySkippingProposals applies an entry without the proposals for which f returns true. The skipped proposals get
// the answers that f returns.
func applySkippingProposals(r *faultyReplica, e Entry, f func(Proposal) (Answer, bool)) Outcome {
	left := e
	left.Proposals = slices.DeleteFunc(slices.Clone(e.Proposals), func(p Proposal) bool { _, skipped := f(p); return skipped })
	faked := map[int]Answer{}
	for i, p := range e.Proposals {
		if a, skipped := f(p); skipped {
			a.From, a.Number, a.Verdict = p.From, p.Number, stream.Next
			faked[i] = a
		}
	}
	out := r.applyCorrectly(left)
	all := make([]Answer, 0, len(e.Proposals))
	for i := range e.Proposals {
		if a, skipped := faked[i]; skipped {
			all = append(all, a)
			continue
		}
		all = append(all, out.Answers[len(all)-countEarlierSkippedProposals(faked, i)])
	}
	out.Answers = all
	return out
}

func countEarlierSkippedProposals(faked map[int]Answer, before int) (n int) {
	for i := range faked {
		if i < before {
			n++
		}
	}
	return n
}

// rewriteNodeLeases applies f to every node lease in the state, without emitting events.
func (r *faultyReplica) rewriteNodeLeases(f func(lease.Incarnation) lease.Incarnation) {
	bodies := encodeSections(r.s)
	at := int(table.Incarnations) - 1
	bodies[at] = rewriteIncarnationSection(bodies[at], f, 0)
	back, err := Restore(buildSnapshot(r.s.Level(), bodies, -1, nil))
	if err != nil {
		panic(err)
	}
	r.s = back
}

// rewriteIncarnationSection applies f to every incarnation in an encoded snapshot section, and returns the new
// section. A non-zero token argument replaces the section's newest fencing token.
func rewriteIncarnationSection(section []byte, f func(lease.Incarnation) lease.Incarnation, last id.Token) []byte {
	t := lease.New(0)
	t.Parts()[0].Code(wire.NewDecoder(section).Coder())
	if last == 0 {
		last = t.Last()
	}
	var e wire.Encoder
	e.Uint(uint64(last))
	e.Uint(uint64(len(t.Incarnations())))
	for _, i := range t.Incarnations() {
		i = f(i)
		i.Serialize(e.Coder())
	}
	return e.Bytes()
}

func unchangedIncarnation(i lease.Incarnation) lease.Incarnation { return i }

// The following faults violate the invariant that a nickname has at most one owner ("One owner").

func allowLookAlikeNicks(r *faultyReplica, e Entry) Outcome {
	resetSkeletons := func(n lease.Nick) lease.Nick {
		n.Skeletons = [2]string{n.Key, n.Key}
		return n
	}
	return r.applyCorrectly(mapProposals(e, func(p Proposal) Proposal {
		switch c := p.Command.(type) {
		case Attach:
			c.Nick = resetSkeletons(c.Nick)
			p.Command = c
		case Claim:
			c.Nick = resetSkeletons(c.Nick)
			p.Command = c
		case ReserveNick:
			c.Nick = resetSkeletons(c.Nick)
			p.Command = c
		}
		return p
	}))
}

// stealOwnedNicks is a fault that silently releases a nickname when another identity claims it.
func stealOwnedNicks(r *faultyReplica, e Entry) Outcome {
	for _, p := range e.Proposals {
		if c, ok := p.Command.(Attach); ok {
			if n := r.s.lease.Nick(c.Nick.Key); n.State != lease.Free && n.Owner != c.Identity {
				r.s.turn.Begin(r.index, r.s.meta.now, 0)
				r.s.lease.Expel(&r.s.turn, c.Nick.Key, turn.GraceOver, "")
			}
		}
	}
	return r.applyCorrectly(e)
}

// The following faults violate the invariant that leases and grace periods never expire before their deadline ("Never
// early").

// expireNodeLease ends a node lease after an entry has been applied, and adds the resulting events to the entry's
// outcome.
func (r *faultyReplica) expireNodeLease(out Outcome, inc id.Incarnation) Outcome {
	before := len(r.s.turn.Events)
	r.s.lease.End(&r.s.turn, inc, 10*id.Minute, turn.NodeExpired)
	t := &tx{State: r.s, Turn: &r.s.turn}
	t.propagateEvents(before)
	out.Events = r.s.turn.Events
	return out
}

func expireLeasesEarly(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	ticks := slices.ContainsFunc(e.Proposals, func(p Proposal) bool { return p.Command == Tick{} })
	for _, i := range r.s.lease.Incarnations() {
		if ticks && !i.Ended && i.Deadline.Sub(r.s.meta.now) < ttl/2 {
			out = r.expireNodeLease(out, i.ID)
		}
	}
	return out
}

func expireLeasesWithoutTick(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	for _, i := range r.s.lease.Incarnations() {
		if !i.Ended && i.Deadline <= r.s.meta.now {
			out = r.expireNodeLease(out, i.ID)
		}
	}
	return out
}

func skipGracePeriod(r *faultyReplica, e Entry) Outcome {
	set := func(v int64) {
		r.s.setting.Set(&turn.Turn{}, setting.Row{Name: setting.LeaseGrace, Value: v})
	}
	saved := r.s.setting.Get(setting.LeaseGrace)
	if slices.ContainsFunc(e.Proposals, func(p Proposal) bool { _, sets := p.Command.(SetSetting); return sets }) {
		return r.applyCorrectly(e)
	}
	set(0)
	defer set(saved)
	return r.applyCorrectly(e)
}

// The following faults violate the invariant that leases and grace periods expire on time ("Never late").

func startGracePeriodAtCleanup(r *faultyReplica, e Entry) Outcome {
	now := max(r.s.meta.now, e.Stamp.Now)
	if e.Stamp.Term == r.term && slices.ContainsFunc(e.Proposals, func(p Proposal) bool { return p.Command == Tick{} }) {
		r.rewriteNodeLeases(func(i lease.Incarnation) lease.Incarnation {
			if i.Ended {
				i.EndedAt = now
			}
			return i
		})
	}
	return r.applyCorrectly(e)
}

func acceptDuplicateRenewals(r *faultyReplica, e Entry) Outcome {
	r.rewriteNodeLeases(func(i lease.Incarnation) lease.Incarnation {
		i.Counter = 0
		return i
	})
	return r.applyCorrectly(e)
}

func extendLeasesOnEveryElection(r *faultyReplica, e Entry) Outcome {
	r.rewriteNodeLeases(func(i lease.Incarnation) lease.Incarnation {
		i.Extended = false
		return i
	})
	return r.applyCorrectly(e)
}

func skipTicks(r *faultyReplica, e Entry) Outcome {
	return applySkippingProposals(r, e, func(p Proposal) (Answer, bool) { return Answer{Code: OK}, p.Command == Tick{} })
}

// The following faults violate the invariant that a reconnecting owner reclaims their nickname immediately ("The
// owner returns at once").

func refuseOwnerDuringGracePeriod(r *faultyReplica, e Entry) Outcome {
	return applySkippingProposals(r, e, func(p Proposal) (Answer, bool) {
		c, ok := p.Command.(Attach)
		last, open := r.s.streams.Last(p.From)
		if !ok || len(e.Proposals) > 1 || !open || p.Number != last+1 {
			return Answer{}, false
		}
		n := r.s.lease.Nick(c.Nick.Key)
		return Answer{Code: Taken, Refusal: &Refusal{Conflict: n}}, n.State == lease.Grace && n.Owner == c.Identity
	})
}

// regrantWithNewToken is a fault that issues a new fencing token when an owner claims their nickname during its grace
// period.
func regrantWithNewToken(r *faultyReplica, e Entry) Outcome {
	for _, p := range e.Proposals {
		if c, ok := p.Command.(Attach); ok {
			if n := r.s.lease.Nick(c.Nick.Key); n.State == lease.Grace && n.Owner == c.Identity {
				r.s.turn.Begin(r.index, r.s.meta.now, 0)
				r.s.lease.Expel(&r.s.turn, c.Nick.Key, turn.GraceOver, "")
			}
		}
	}
	return r.applyCorrectly(e)
}

// The following faults violate the invariant that a command with a stale fencing token has no effect ("Fenced").

func skipFencingForPosts(r *faultyReplica, e Entry) Outcome {
	return r.applyCorrectly(mapProposals(e, func(p Proposal) Proposal {
		if c, ok := p.Command.(Post); ok {
			if row, exists := r.s.lease.Session(c.Session); exists {
				c.Token = r.s.lease.Nick(row.Nick).Token
				p.Command = c
			}
		}
		return p
	}))
}

// rewindTokenCounterInSnapshot is a fault that resets a snapshot's token counter to the largest token still in use,
// so that tokens can be issued twice.
func rewindTokenCounterInSnapshot(r *faultyReplica, bodies [][]byte) [][]byte {
	last := id.Token(1)
	for _, n := range r.s.lease.Nicks() {
		last = max(last, n.Token)
	}
	at := int(table.Incarnations) - 1
	bodies[at] = rewriteIncarnationSection(bodies[at], unchangedIncarnation, last)
	return bodies
}

func reviveEndedIncarnations(r *faultyReplica, e Entry) Outcome {
	for _, p := range e.Proposals {
		if i, known := r.s.lease.Incarnation(p.From); known && i.Ended {
			if m, _ := r.s.members.Member(i.Node); m.Incarnation == i.ID && m.Role != 3 {
				r.s.streams.Open(&turn.Turn{}, i.ID)
				r.rewriteNodeLeases(func(row lease.Incarnation) lease.Incarnation {
					if row.ID == i.ID {
						row.Ended, row.EndedAt, row.Grace, row.Cause = false, 0, 0, 0
					}
					return row
				})
			}
		}
	}
	return r.applyCorrectly(e)
}

func skipFencingForPreferences(r *faultyReplica, e Entry) Outcome {
	token := func(s id.Session, given id.Token) id.Token {
		if row, exists := r.s.lease.Session(s); exists {
			return r.s.lease.Nick(row.Nick).Token
		}
		return given
	}
	out := r.applyCorrectly(mapProposals(e, func(p Proposal) Proposal {
		switch c := p.Command.(type) {
		case SetOwn:
			c.Token = token(c.Session, c.Token)
			p.Command = c
		case SetIgnored:
			c.Token = token(c.Session, c.Token)
			p.Command = c
		}
		return p
	}))
	for i, p := range e.Proposals { // events report the token that was proposed
		at := out.Answers[i].Event
		if c, ok := p.Command.(SetOwn); ok && at.Index == r.index && out.Answers[i].Verdict == stream.Next {
			out.Events[at.Sub-1].Token = c.Token
		}
	}
	return out
}

// allowEditsByNonAuthors is a fault that lets users edit other users' messages.
func allowEditsByNonAuthors(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	for i, p := range e.Proposals {
		c, ok := p.Command.(Amend)
		if !ok || out.Answers[i].Code != NotAuthor || out.Answers[i].Verdict != stream.Next || c.Text == "" {
			continue
		}
		since := r.s.history.From(c.Place, c.Of)
		row, exists := r.s.lease.Session(c.Session)
		if len(since) == 0 || since[0].ID != c.Of || !exists {
			continue
		}
		m := since[0]
		m.Text, m.Edited = c.Text, true
		r.s.history.Replace(&r.s.turn, c.Place, m, generousHistoryLimits())
		out.Events = append(slices.Clone(out.Events), turn.Event{
			ID: id.Event{Index: r.index, Sub: uint32(len(out.Events) + 1)}, At: r.s.meta.now, Kind: turn.Amended, Token: c.Token,
			Session: c.Session, Identity: row.Identity, Place: c.Place, Of: c.Of, Text: c.Text,
		})
		out.Answers[i].Code, out.Answers[i].Event = OK, out.Events[len(out.Events)-1].ID
	}
	return out
}

// generousHistoryLimits returns limits that are never reached.
func generousHistoryLimits() history.Limits {
	return history.Limits{PlaceMessages: 99, PlaceBytes: 1 << 20, AllMessages: 1 << 20}
}

// The following faults violate the invariant that cluster time comes only from the log.

func acceptStaleLeaderStamps(r *faultyReplica, e Entry) Outcome {
	e.Stamp.Term = r.term
	return r.applyCorrectly(e)
}

func allowTimeToGoBackwards(r *faultyReplica, e Entry) Outcome {
	if e.Stamp.Term == r.term {
		r.s.meta.now = min(r.s.meta.now, max(0, e.Stamp.Now))
	}
	return r.applyCorrectly(e)
}

func useWallClockAsClusterTime(r *faultyReplica, e Entry) Outcome {
	e.Stamp.Now = max(e.Stamp.Now, id.Time(e.Stamp.Wall)*id.Time(10*id.Millisecond))
	return r.applyCorrectly(e)
}

// The following faults violate the invariant that replicas with the same log have the same state ("One log, one
// state").

// reorderSnapshotRows is a fault that writes the nicknames of a snapshot in reverse order.
func reorderSnapshotRows(r *faultyReplica, bodies [][]byte) [][]byte {
	var e wire.Encoder
	names := r.s.lease.Nicks()
	slices.Reverse(names)
	e.Uint(uint64(len(names)))
	for _, n := range names {
		n.Ownership.Serialize(e.Coder())
	}
	bodies[table.Nicks-1] = e.Bytes()
	return bodies
}

func reorderProposals(r *faultyReplica, e Entry) Outcome {
	e.Proposals = slices.Clone(e.Proposals)
	slices.SortStableFunc(e.Proposals, func(a, b Proposal) int { return -int(a.From>>60) + int(b.From>>60) })
	return r.applyCorrectly(e)
}

func evictHistoryEarly(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	if len(r.s.history.Last(room.Lobby, 9)) > 3 && r.isNthEntry(5) {
		r.s.history.Drop(&r.s.turn, room.Lobby)
	}
	return out
}

// rewindSnapshotIndex is a fault that writes a snapshot whose applied index is one too low.
func rewindSnapshotIndex(r *faultyReplica, bodies [][]byte) [][]byte {
	s := *r.s
	s.meta.applied--
	bodies[table.Meta-1] = encodeMetaSection(&s)
	return bodies
}

// rewindSnapshotIndexAndHash is a fault that decrements a snapshot's applied index and removes its newest hash, so
// that Raft would apply the last entry again.
func rewindSnapshotIndexAndHash(r *faultyReplica, bodies [][]byte) [][]byte {
	s := *r.s
	if len(s.meta.hashes) < 2 || s.history.Check(s.meta.applied-1) != nil || s.ownerLog.Check(s.meta.applied-1) != nil {
		return bodies
	}
	s.meta.applied--
	s.meta.hashes = s.meta.hashes[:len(s.meta.hashes)-1]
	bodies[table.Meta-1] = encodeMetaSection(&s)
	return bodies
}

func encodeMetaSection(s *State) []byte {
	var e wire.Encoder
	s.meta.serialize(e.Coder())
	return e.Bytes()
}

// The following faults violate the invariant "Exactly once".

func loseAnswersForDuplicates(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	for i, a := range out.Answers {
		if a.Verdict == stream.Repeat {
			out.Answers[i] = Answer{From: a.From, Number: a.Number, Verdict: a.Verdict}
		}
	}
	return out
}

// applyOutOfSequence renumbers the out-of-sequence proposals for which f returns true, so that they are executed
// instead of rejected.
func applyOutOfSequence(r *faultyReplica, e Entry, f func(n, last uint64) bool) Outcome {
	next := map[id.Incarnation]uint64{}
	out := r.applyCorrectly(mapProposals(e, func(p Proposal) Proposal {
		if p.Number == 0 {
			return p
		}
		if _, ok := next[p.From]; !ok {
			next[p.From], _ = r.s.streams.Last(p.From)
		}
		if f(p.Number, next[p.From]) || p.Number == next[p.From]+1 {
			next[p.From]++
			p.Number = next[p.From]
		}
		return p
	}))
	for i, p := range e.Proposals {
		out.Answers[i].Number = p.Number
	}
	return out
}

func executeDuplicates(r *faultyReplica, e Entry) Outcome {
	return applyOutOfSequence(r, e, func(n, last uint64) bool { return n <= last })
}

func ignoreSequenceGaps(r *faultyReplica, e Entry) Outcome {
	return applyOutOfSequence(r, e, func(n, last uint64) bool { return n > last })
}

func ignoreIdempotencyKeys(r *faultyReplica, e Entry) Outcome {
	return r.applyCorrectly(mapProposals(e, func(p Proposal) Proposal {
		if c, ok := p.Command.(Post); ok && c.IdempotencyKey != "" {
			c.IdempotencyKey = fmt.Sprint(r.index, ".", p.Number)
			p.Command = c
		}
		return p
	}))
}

// omitCachedAnswersFromSnapshot is a fault that leaves half of each stream's cached answers out of a snapshot.
func omitCachedAnswersFromSnapshot(r *faultyReplica, bodies [][]byte) [][]byte {
	var e wire.Encoder
	var all []stream.Stream
	for _, i := range r.s.lease.Incarnations() {
		if last, open := r.s.streams.Last(i.ID); open {
			s := stream.Stream{ID: i.ID, Last: last}
			for n := last/2 + 1; n <= last; n++ {
				a, _ := r.s.streams.Answer(i.ID, n)
				s.Ring = append(s.Ring, a)
			}
			all = append(all, s)
		}
	}
	e.Uint(uint64(len(all)))
	for _, s := range all {
		s.Serialize(e.Coder())
	}
	bodies[table.Streams-1] = e.Bytes()
	return bodies
}

// The following faults violate the invariant that all readers see events in the same order ("One order").

func reverseEvents(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	out.Events = slices.Clone(out.Events)
	slices.Reverse(out.Events)
	return out
}

// reportWrongEventToAuthor is a fault that answers every post with the ID of the entry's first event.
func reportWrongEventToAuthor(r *faultyReplica, e Entry) Outcome {
	out := r.applyCorrectly(e)
	for i, p := range e.Proposals {
		if _, ok := p.Command.(Post); ok && out.Answers[i].Code == OK && out.Answers[i].Event.Index == r.index {
			out.Answers[i].Event.Sub = 1
		}
	}
	return out
}

// The following fault violates the invariant "Everything is bounded".

func ignoreLimits(r *faultyReplica, e Entry) Outcome {
	if slices.ContainsFunc(e.Proposals, func(p Proposal) bool { _, sets := p.Command.(SetSetting); return sets }) {
		return r.applyCorrectly(e)
	}
	saved := r.s.setting.Rows()
	for _, n := range []setting.Name{setting.LimitNames, setting.LimitSessions, setting.LimitRooms, setting.LimitAllNames,
		setting.LimitTrail, setting.LimitNameTrail, setting.LimitRoomMessages,
		setting.LimitBans, setting.LimitRoomBans, setting.LimitInvitations, setting.LimitRoomOps, setting.LimitAllowed, setting.LimitIgnored} {
		r.s.setting.Set(&turn.Turn{}, setting.Row{Name: n, Value: 100_000})
	}
	out := r.applyCorrectly(e)
	r.s.setting = setting.New()
	r.s.setting.Raise(r.s.Level())
	for _, row := range saved {
		r.s.setting.Set(&turn.Turn{}, row)
	}
	return out
}
