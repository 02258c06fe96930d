package linear

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// nameState is the state of one name in the model. It is compared with ==.
type nameState struct {
	owner     id.Identity // empty if the name is free
	token     id.Token    // zero if the grant had no answer
	lastToken id.Token    // every later grant has a larger one
	// operations that attached the live sessions
	holders  opSet
	earliest time.Duration // this state cannot exist earlier
	// For a name that has an owner but no live session:
	graceFrom time.Duration // its grace period began at this time or later
	graceBy   id.Time       // and by this cluster time
}

// opSet is a sorted set of operation ids in a comparable form.
type opSet string

const width = 4 // bytes per id in an opSet

func (s opSet) ids() []int {
	var ids []int
	for i := 0; i < len(s); i += width {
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

// role is what an operation does to one of its names.
type role byte

const (
	taking  role = iota + 1 // Take and Again, for the claimed name
	leaving                 // Take, for the name that it leaves, and Leave
	posting                 // Post
	reading                 // Read
)

// step is the effect of an operation on one name. It is the input of the model.
type step struct {
	op   Op
	role role
	seen *Seen
}

// ownershipModel is the model of ownership for one history.
type ownershipModel struct {
	b   *bounds
	ops map[int]Op
}

// checkNames checks the history of every name with porcupine and returns those that no correct
// cluster can produce.
func checkNames(h *History, limit time.Duration) []Finding {
	m := &ownershipModel{b: newBounds(h), ops: map[int]Op{}}
	for _, op := range h.Ops {
		m.ops[op.ID] = op
	}
	var found []Finding
	for name, ops := range m.partition(h) {
		model := m.model(name)
		result, info := porcupine.CheckOperationsVerbose(model, ops, limit)
		if result == porcupine.Ok {
			continue
		}
		what := fmt.Sprintf("no order of the %d operations on %s keeps the laws", len(ops), name)
		if result == porcupine.Unknown {
			what = fmt.Sprintf("the %d operations on %s could not be checked within %v", len(ops), name, limit)
		}
		found = append(found, Finding{By: "names", What: what, Undecided: result == porcupine.Unknown, Draw: func(path string) error {
			return porcupine.VisualizePath(model, info, path)
		}, Name: name})
	}
	slices.SortFunc(found, func(a, b Finding) int { return cmp.Compare(a.Name, b.Name) })
	return found
}

// partition returns the operations on each name.
func (m *ownershipModel) partition(h *History) map[string][]porcupine.Operation {
	parted := map[string][]porcupine.Operation{}
	add := func(name string, op Op, r role, seen *Seen) {
		end := op.Return
		if op.Outcome == Unknown {
			end, op.Done = m.b.settledAt(op)
		}
		parted[name] = append(parted[name], porcupine.Operation{
			ClientId: op.Lane, Input: step{op, r, seen}, Call: op.Call, Return: max(end, op.Call),
		})
	}
	for _, op := range h.Ops {
		switch op.Kind {
		case Take, Again:
			switch {
			case op.Outcome == OK, op.Outcome == Unknown:
				add(op.Name, op, taking, nil)
				for _, from := range op.From {
					if from != op.Name {
						add(from, op, leaving, nil)
					}
				}
			case op.Code == fsm.Taken:
				add(op.Name, op, taking, nil)
			}
		case Leave:
			for _, from := range op.From {
				if op.Outcome == OK || op.Outcome == Unknown || op.Code == fsm.NoSession {
					add(from, op, leaving, nil)
				}
			}
		case Post:
			if op.Name != "" && (op.Outcome == OK || op.Code == fsm.NoSession || op.Code == fsm.Fenced) {
				add(op.Name, op, posting, nil)
			}
		case Read:
			for i := range op.Seen {
				if op.Outcome == OK {
					add(op.Seen[i].Name, op, reading, &op.Seen[i])
				}
			}
		}
	}
	return parted
}

func (m *ownershipModel) model(name string) porcupine.Model {
	nm := porcupine.NondeterministicModel{
		Init: func() []any { return []any{nameState{}} },
		Step: func(state, input, _ any) []any {
			var next []any
			s := input.(step)
			for _, h := range m.afterTime(state.(nameState), s.op.Done) {
				for _, after := range m.apply(h, s) {
					after.earliest = max(after.earliest, s.op.At)
					if after.earliest <= s.op.Done {
						next = append(next, after)
					}
				}
			}
			return next
		},
		DescribeOperation: func(input, _ any) string { return input.(step).op.brief() },
		DescribeState:     func(state any) string { return name + " " + m.describe(state.(nameState)) },
	}
	return nm.ToModel()
}

// afterTime returns the states that a name can reach until the given time without any operation:
// leases expire, then grace periods end.
func (m *ownershipModel) afterTime(h nameState, until time.Duration) []nameState {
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
			after, low := m.expire(now, op)
			if low <= until && !slices.Contains(all, after) {
				all = append(all, after)
			}
		}
	}
	return all
}

// expire ends the incarnation of op's session. It also returns the earliest time at which that is
// possible.
func (m *ownershipModel) expire(h nameState, op Op) (nameState, time.Duration) {
	var stay []int
	low := time.Duration(0)
	for _, seat := range h.holders.ids() {
		if o := m.ops[seat]; seat == op.ID || (op.Inc != 0 && o.Inc == op.Inc) {
			low = max(low, m.b.earliestEnd(o))
			continue
		}
		stay = append(stay, seat)
	}
	h.holders = newOpSet(stay)
	h.earliest = max(h.earliest, low)
	h.graceFrom, h.graceBy = max(h.graceFrom, low), math.MaxInt64
	return h, low
}

// apply returns the possible states after an operation, or none if its result is impossible.
func (m *ownershipModel) apply(h nameState, s step) []nameState {
	if s.op.answered() && slices.ContainsFunc(h.holders.ids(), func(i int) bool {
		o := m.ops[i]
		return o.Node == s.op.Node && o.Process < s.op.Process
	}) {
		return nil // the previous process had ended when this one registered
	}
	switch s.role {
	case taking:
		return m.applyTake(h, s.op)
	case leaving:
		return m.applyLeave(h, s.op)
	case posting:
		return m.applyPost(h, s.op)
	case reading:
		return m.applyRead(h, s.op, *s.seen)
	}
	return nil
}

func (m *ownershipModel) applyTake(h nameState, op Op) []nameState {
	mine := h.owner == "" || h.owner == op.Who
	switch op.Outcome {
	case Unknown:
		if !mine {
			return []nameState{h}
		}
		return []nameState{h, m.addHolder(h, op)}
	case Refused:
		if mine {
			return nil
		}
		for _, seen := range op.Seen {
			if seen.Name == op.Name {
				return m.applyRead(h, op, seen)
			}
		}
		return []nameState{h}
	}
	if !mine {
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

// addHolder attaches op's session to a name that is free or owned by the same identity. It
// replaces an earlier session of the same seat.
func (m *ownershipModel) addHolder(h nameState, op Op) nameState {
	if h.owner == "" {
		h.token = 0
	}
	h.owner = op.Who
	stay := slices.DeleteFunc(h.holders.ids(), func(i int) bool { return m.ops[i].Seat == op.Seat })
	h.holders = newOpSet(append(stay, op.ID))
	h.graceFrom, h.graceBy = 0, 0
	return h
}

// setToken sets the token of a grant that had no answer.
func setToken(h nameState, token id.Token) []nameState {
	if token <= h.lastToken {
		return nil
	}
	h.token, h.lastToken = token, token
	return []nameState{h}
}

func (m *ownershipModel) applyLeave(h nameState, op Op) []nameState {
	rest := slices.DeleteFunc(h.holders.ids(), func(i int) bool { return m.ops[i].Seat == op.Seat })
	there := len(rest) < len(h.holders)/width
	after := h
	after.holders = newOpSet(rest)
	if len(rest) == 0 {
		if op.Quit {
			after = nameState{lastToken: h.lastToken, earliest: h.earliest}
		} else {
			after.graceFrom, after.graceBy = max(h.graceFrom, op.At), op.Clock
			if op.Outcome == Unknown {
				after.graceBy = math.MaxInt64
			}
		}
	}
	sure := op.Sure || (op.Kind == Leave && len(op.From) == 1)
	switch {
	case op.Outcome == Unknown && there:
		return []nameState{h, after}
	case op.Outcome == Unknown, op.Outcome == OK && !there && !sure, op.Outcome == Refused && !there:
		return []nameState{h}
	case op.Outcome == OK && there:
		return []nameState{after}
	}
	return nil
}

// applyPost checks a post. It must be accepted from a live session with the name's token, and only
// from such a session.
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
	if ids := h.holders.ids(); m.ops[ids[at]].Inc == 0 { // the post tells the session's incarnation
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

// applyRead checks the state that a client was shown.
func (m *ownershipModel) applyRead(h nameState, op Op, s Seen) []nameState {
	if s.State == lease.Free {
		if h.owner != "" {
			return nil
		}
		return []nameState{h}
	}
	live := len(h.holders) / width
	switch {
	case s.Owner != h.owner,
		(s.State == lease.Held) != (live > 0),
		s.Whole && len(s.Live) != live:
		return nil
	case s.State == lease.Grace && op.Kind == Read && h.graceBy != math.MaxInt64 && op.Clock > h.graceBy.Add(clusterDuration(m.b.h.Grace+expirySlack)):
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
