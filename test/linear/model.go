package linear

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// nameState is the state of one nickname in the model. It is compared with ==.
type nameState struct {
	owner     id.Identity // empty if the nickname is free
	token     id.Token    // zero if the claim was unanswered, so that the token is unknown
	lastToken id.Token    // every later grant must have a larger token
	// holders contains the operations that attached the live sessions.
	holders  opSet
	earliest time.Duration // earliest time at which this state is possible
	// The following fields apply to a nickname that has an owner but no live session.
	graceFrom time.Duration // earliest start of the grace period, in virtual time
	graceBy   id.Time       // latest start of the grace period, in cluster time
}

// opSet is a sorted set of operation ids in a comparable form.
type opSet string

const opIDSize = 4 // bytes per id in an opSet

func (s opSet) ids() []int {
	var ids []int
	for i := 0; i < len(s); i += opIDSize {
		ids = append(ids, int(s[i])<<24|int(s[i+1])<<16|int(s[i+2])<<8|int(s[i+3]))
	}
	return ids
}

func newOpSet(ids []int) opSet {
	slices.Sort(ids)
	var b []byte
	for _, i := range ids {
		b = append(b, byte(i>>24), byte(i>>16), byte(i>>8), byte(i))
	}
	return opSet(b)
}

// effectKind is the way in which an operation affects one nickname.
type effectKind byte

const (
	effectClaim   effectKind = iota + 1 // a Claim or Reattach operation requests the nickname
	effectRelease                       // a Leave operation or a rename releases the nickname
	effectPost                          // a message is posted under the nickname
	effectRead                          // a read observes the nickname; every read observes all nicknames
)

// modelInput is the effect of an operation on one nickname.
type modelInput struct {
	op     Op
	effect effectKind
	seen   *ObservedNick
}

// ownershipModel is the porcupine model of nickname ownership for one history.
type ownershipModel struct {
	b       *lifetimeBounds
	ops     map[int]Op
	maxWork int // see maxSearchWork
}

// maxSearchWork limits porcupine's search for one nickname. It counts comparisons of states and not time, so that the
// result does not depend on the load of the machine. The limit takes about 20 s of processor time.
const maxSearchWork = 500_000_000

// stepWork is the cost of applying an operation to a state, in comparisons of states.
const stepWork = 20

func newOwnershipModel(h *History) *ownershipModel {
	m := &ownershipModel{b: newLifetimeBounds(h), ops: map[int]Op{}, maxWork: maxSearchWork}
	for _, op := range h.Ops {
		m.ops[op.ID] = op
	}
	return m
}

// checkOwnership checks the history of each nickname with porcupine.
func checkOwnership(h *History) (found []Finding) {
	m := newOwnershipModel(h)
	byNick := m.partition(h)
	for _, name := range slices.Sorted(maps.Keys(byNick)) {
		found = append(found, m.checkNick(name, byNick[name])...)
	}
	return found
}

// checkNick returns a finding if the operations on a nickname are not linearizable, or if the search gives up.
func (m *ownershipModel) checkNick(name string, ops []porcupine.Operation) []Finding {
	work := 0
	model := m.porcupineModel(name, &work)
	result, info := porcupine.CheckOperationsVerbose(model, ops, 0)
	if result == porcupine.Ok {
		return nil
	}
	f := Finding{
		Checker: "names", Name: name, Message: fmt.Sprintf("no order of the %d operations on %s keeps the invariants", len(ops), name),
		Visualize: func(path string) error { return porcupine.VisualizePath(model, info, path) },
	}
	if work > m.maxWork {
		f.Class, f.Message = Undecided, fmt.Sprintf("the search gave up on the %d operations on %s", len(ops), name)
	}
	return []Finding{f}
}

// partition groups the operations by the nicknames that they affect.
func (m *ownershipModel) partition(h *History) map[string][]porcupine.Operation {
	byNick := map[string][]porcupine.Operation{}
	add := func(name string, op Op, r effectKind, seen *ObservedNick) {
		end := op.Return
		if op.Outcome == Unknown {
			end, op.Done = m.b.effectDeadline(op)
		}
		byNick[name] = append(byNick[name], porcupine.Operation{
			ClientId: op.ClientID, Input: modelInput{op, r, seen}, Call: op.Call, Return: max(end, op.Call),
		})
	}
	for _, op := range h.Ops {
		switch op.Kind {
		case Claim, Reattach:
			switch {
			case op.Outcome == OK, op.Outcome == Unknown:
				add(op.Name, op, effectClaim, nil)
				for _, from := range op.PriorNicks {
					if from != op.Name {
						add(from, op, effectRelease, nil)
					}
				}
			case op.Code == fsm.Taken:
				add(op.Name, op, effectClaim, nil)
			}
		case Leave:
			for _, from := range op.PriorNicks {
				if op.Outcome == OK || op.Outcome == Unknown || op.Code == fsm.NoSession {
					add(from, op, effectRelease, nil)
				}
			}
		case Post:
			if op.Name != "" && (op.Outcome == OK || op.Code == fsm.NoSession || op.Code == fsm.Fenced) {
				add(op.Name, op, effectPost, nil)
			}
		case Read:
			for i := range op.ObservedNicks {
				if op.Outcome == OK {
					add(op.ObservedNicks[i].Name, op, effectRead, &op.ObservedNicks[i])
				}
			}
		}
	}
	return byNick
}

// porcupineModel returns the model for one search, which adds its cost to work. Once work exceeds the limit, the
// model refuses every operation, which ends the search.
func (m *ownershipModel) porcupineModel(name string, work *int) porcupine.Model {
	nm := porcupine.NondeterministicModel{
		Init: func() []any { return []any{nameState{}} },
		Step: func(state, input, _ any) []any {
			*work += stepWork
			if *work > m.maxWork {
				return nil
			}
			var next []any
			s := input.(modelInput)
			for _, h := range m.statesAfterExpiry(state.(nameState), s.op.Done) {
				for _, after := range m.apply(h, s) {
					after.earliest = max(after.earliest, s.op.At)
					if after.earliest <= s.op.Done {
						next = append(next, after)
					}
				}
			}
			return next
		},
		Equal: func(a, b any) bool {
			*work++
			return a == b
		},
		DescribeOperation: func(input, _ any) string { return input.(modelInput).op.summary() },
		DescribeState:     func(state any) string { return name + " " + m.describe(state.(nameState)) },
	}
	return nm.ToModel()
}

// statesAfterExpiry returns every state that a nickname in state h can be in at the given time if no client acts.
// These are h itself and the states that result when leases and grace periods expire.
func (m *ownershipModel) statesAfterExpiry(h nameState, until time.Duration) []nameState {
	all := []nameState{h}
	for i := 0; i < len(all); i++ {
		now := all[i]
		if now.owner == "" {
			continue
		}
		if now.holders == "" {
			if over := now.graceFrom + m.b.h.Grace; over <= until {
				all = append(all, nameState{lastToken: now.lastToken, earliest: max(now.earliest, over)})
			}
			continue
		}
		tried := map[id.Incarnation]bool{}
		for _, seat := range now.holders.ids() {
			op := m.ops[seat]
			if op.Inc != 0 && tried[op.Inc] {
				continue
			}
			tried[op.Inc] = true
			after, earliest := m.expireIncarnation(now, op)
			if earliest <= until && !slices.Contains(all, after) {
				all = append(all, after)
			}
		}
	}
	return all
}

// expireIncarnation models the lease expiry of the node incarnation that hosts op's session. It returns the
// nickname's resulting state and the earliest time at which the lease can expire.
func (m *ownershipModel) expireIncarnation(h nameState, op Op) (nameState, time.Duration) {
	var remaining []int
	earliest := time.Duration(0)
	for _, seat := range h.holders.ids() {
		if o := m.ops[seat]; seat == op.ID || (op.Inc != 0 && o.Inc == op.Inc) {
			earliest = max(earliest, m.b.earliestEnd(o))
			continue
		}
		remaining = append(remaining, seat)
	}
	h.holders = newOpSet(remaining)
	h.earliest = max(h.earliest, earliest)
	h.graceFrom, h.graceBy = max(h.graceFrom, earliest), math.MaxInt64
	return h, earliest
}

// apply returns the possible states after an operation, or none if its result is impossible.
func (m *ownershipModel) apply(h nameState, s modelInput) []nameState {
	if s.op.wasExecuted() && slices.ContainsFunc(h.holders.ids(), func(i int) bool {
		o := m.ops[i]
		return o.Node == s.op.Node && o.Process < s.op.Process
	}) {
		return nil // This state is impossible, because a restarted node's registration ends all sessions of its previous process.
	}
	switch s.effect {
	case effectClaim:
		return m.applyClaim(h, s.op)
	case effectRelease:
		return m.applyLeave(h, s.op)
	case effectPost:
		return m.applyPost(h, s.op)
	case effectRead:
		return m.applyRead(h, s.op, *s.seen)
	}
	return nil
}

func (m *ownershipModel) applyClaim(h nameState, op Op) []nameState {
	claimable := h.owner == "" || h.owner == op.Identity
	switch op.Outcome {
	case Unknown:
		if !claimable {
			return []nameState{h}
		}
		return []nameState{h, m.addHolder(h, op)}
	case Refused:
		if claimable {
			return nil
		}
		for _, seen := range op.ObservedNicks {
			if seen.Name == op.Name {
				return m.applyRead(h, op, seen)
			}
		}
		return []nameState{h}
	}
	if !claimable {
		return nil
	}
	was := h.owner
	h = m.addHolder(h, op)
	if was != "" && h.token != 0 {
		if op.Token != h.token {
			return nil
		}
		return []nameState{h}
	}
	return setToken(h, op.Token)
}

// addHolder attaches op's session to a nickname that is free or owned by the same identity. It replaces an earlier
// session of the same seat.
func (m *ownershipModel) addHolder(h nameState, op Op) nameState {
	if h.owner == "" {
		h.token = 0
	}
	h.owner = op.Identity
	remaining := slices.DeleteFunc(h.holders.ids(), func(i int) bool { return m.ops[i].Seat == op.Seat })
	h.holders = newOpSet(append(remaining, op.ID))
	h.graceFrom, h.graceBy = 0, 0
	return h
}

// setToken returns the model state with a newly observed fencing token recorded. It returns an empty slice, which
// means that the history is illegal, unless the token is larger than all earlier tokens.
func setToken(h nameState, token id.Token) []nameState {
	if token <= h.lastToken {
		return nil
	}
	h.token, h.lastToken = token, token
	return []nameState{h}
}

func (m *ownershipModel) applyLeave(h nameState, op Op) []nameState {
	rest := slices.DeleteFunc(h.holders.ids(), func(i int) bool { return m.ops[i].Seat == op.Seat })
	wasHolder := len(rest) < len(h.holders)/opIDSize
	after := h
	after.holders = newOpSet(rest)
	if len(rest) == 0 {
		if op.Quit {
			after = nameState{lastToken: h.lastToken, earliest: h.earliest}
		} else {
			after.graceFrom, after.graceBy = max(h.graceFrom, op.At), op.ClusterTime
			if op.Outcome == Unknown {
				after.graceBy = math.MaxInt64
			}
		}
	}
	sure := op.PriorNickCertain || (op.Kind == Leave && len(op.PriorNicks) == 1)
	switch {
	case op.Outcome == Unknown && wasHolder:
		return []nameState{h, after}
	case op.Outcome == Unknown, op.Outcome == OK && !wasHolder && !sure, op.Outcome == Refused && !wasHolder:
		return []nameState{h}
	case op.Outcome == OK && wasHolder:
		return []nameState{after}
	}
	return nil
}

// applyPost checks that a post was accepted if and only if it came from a live session with the nickname's fencing
// token.
func (m *ownershipModel) applyPost(h nameState, op Op) []nameState {
	at := slices.IndexFunc(h.holders.ids(), func(i int) bool {
		o := m.ops[i]
		return o.Seat == op.Seat && (o.Inc == 0 || o.Inc == op.Inc)
	})
	if op.Outcome == Refused {
		if at >= 0 && (op.Code == fsm.NoSession || h.token == op.Token) {
			return nil
		}
		return []nameState{h}
	}
	if at < 0 {
		return nil
	}
	if ids := h.holders.ids(); m.ops[ids[at]].Inc == 0 { // the post reveals the session's incarnation
		ids[at] = op.ID
		h.holders = newOpSet(ids)
	}
	if h.token == 0 {
		return setToken(h, op.Token)
	}
	if h.token != op.Token {
		return nil
	}
	return []nameState{h}
}

// applyRead checks that the nickname state that a client observed matches the model state h.
func (m *ownershipModel) applyRead(h nameState, op Op, s ObservedNick) []nameState {
	if s.State == lease.Free {
		if h.owner != "" {
			return nil
		}
		return []nameState{h}
	}
	live := len(h.holders) / opIDSize
	switch {
	case s.Owner != h.owner,
		(s.State == lease.Held) != (live > 0),
		s.LiveComplete && len(s.LiveSessions) != live:
		return nil
	case s.State == lease.Grace && op.Kind == Read && h.graceBy != math.MaxInt64 && op.ClusterTime > h.graceBy.Add(clusterDuration(m.b.h.Grace+expirySlack)):
		return nil
	}
	if h.token == 0 {
		return setToken(h, s.Token)
	}
	if h.token != s.Token {
		return nil
	}
	return []nameState{h}
}

func (m *ownershipModel) describe(h nameState) string {
	if h.owner == "" {
		return fmt.Sprintf("is free (last token %d)", h.lastToken)
	}
	var on []string
	for _, i := range h.holders.ids() {
		on = append(on, fmt.Sprintf("seat %d by #%d", m.ops[i].Seat, i))
	}
	if len(on) == 0 {
		return fmt.Sprintf("is in grace for %s under %d, from %.3fs at the earliest", h.owner, h.token, h.graceFrom.Seconds())
	}
	return fmt.Sprintf("is held by %s under %d: %s", h.owner, h.token, strings.Join(on, ", "))
}
