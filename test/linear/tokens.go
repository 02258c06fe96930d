package linear

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"moniker/fsm/id"
)

// grant is a fencing token with bounds on when it was granted. The grant happened between the sequence numbers
// grant.first and grant.last.
type grant struct {
	name        string
	identity    id.Identity
	token       id.Token
	first, last int64
	op          int // ID of the first operation that observed the token
}

// checkTokens checks that each fencing token belongs to one nickname and one identity, and that later grants have
// larger tokens across all nicknames. The ownership model checks that an owner keeps the same token.
func checkTokens(h *History) []Finding {
	grants, found := collectGrants(h)
	for _, op := range h.Ops {
		if op.Kind != Claim && op.Kind != Reattach {
			continue
		}
		for _, g := range grants {
			mine := op.Name == g.name && op.Identity == g.identity
			if mine && ((op.Outcome == OK && op.Token == g.token) || op.Outcome == Unknown) {
				g.first = min(g.first, op.Call)
			}
		}
	}
	slices.SortFunc(grants, func(a, b *grant) int { return cmp.Compare(a.token, b.token) })
	var newest *grant // among the grants with smaller tokens, the grant that was requested last
	for _, g := range grants {
		if newest != nil && g.last < newest.first && newest.first != math.MaxInt64 {
			found = append(found, Finding{Checker: "tokens", Message: fmt.Sprintf(
				"token %d was there (#%d) before anybody asked for token %d (#%d), which is smaller", g.token, g.op, newest.token, newest.op)})
		}
		if g.first != math.MaxInt64 && (newest == nil || g.first > newest.first) {
			newest = g
		}
	}
	return found
}

// collectGrants returns all tokens that a client saw, and an error for each token that belongs to two
// grants.
func collectGrants(h *History) (grants []*grant, found []Finding) {
	known := map[id.Token]*grant{}
	record := func(op Op, name string, identity id.Identity, token id.Token) {
		g := known[token]
		switch {
		case token == 0:
		case g == nil:
			g = &grant{name, identity, token, math.MaxInt64, op.Return, op.ID}
			known[token] = g
			grants = append(grants, g)
		case g.name != name || g.identity != identity:
			found = append(found, Finding{Checker: "tokens", Name: name, Message: fmt.Sprintf(
				"token %d is %s's for %s (#%d) and %s's for %s (#%d)", token, g.identity, g.name, g.op, identity, name, op.ID)})
		case op.Return < g.last:
			g.last, g.op = op.Return, op.ID
		}
	}
	for _, op := range h.Ops {
		if (op.Kind == Claim || op.Kind == Reattach) && op.Outcome == OK {
			record(op, op.Name, op.Identity, op.Token)
		}
		for _, s := range op.ObservedNicks {
			record(op, s.Name, s.Owner, s.Token)
		}
	}
	return grants, found
}
