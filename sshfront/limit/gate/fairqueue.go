package gate

import "slices"

// fairQueue holds connections that wait for a slot. It serves their addresses round-robin, and the connections of one
// address in order. The zero value is an empty queue.
type fairQueue struct {
	order     []*addressState // addresses that have queued connections; the first is served next
	byAddress map[*addressState][]*Connection
}

func (q *fairQueue) push(c *Connection) {
	if q.byAddress == nil {
		q.byAddress = map[*addressState][]*Connection{}
	}
	if len(q.byAddress[c.from]) == 0 {
		q.order = append(q.order, c.from)
	}
	q.byAddress[c.from] = append(q.byAddress[c.from], c)
}

// pop removes and returns the next connection of an eligible address, or nil.
func (q *fairQueue) pop(isEligible func(*addressState) bool) *Connection {
	i := slices.IndexFunc(q.order, isEligible)
	if i < 0 {
		return nil
	}
	addr := q.order[i]
	q.order = slices.Delete(q.order, i, i+1)
	queued := q.byAddress[addr]
	if len(queued) == 1 {
		delete(q.byAddress, addr)
	} else {
		q.byAddress[addr] = queued[1:]
		q.order = append(q.order, addr)
	}
	return queued[0]
}

// remove removes c if it is queued.
func (q *fairQueue) remove(c *Connection) {
	queued := q.byAddress[c.from]
	switch i := slices.Index(queued, c); {
	case i < 0:
	case len(queued) == 1:
		delete(q.byAddress, c.from)
		q.order = slices.DeleteFunc(q.order, func(addr *addressState) bool { return addr == c.from })
	default:
		q.byAddress[c.from] = slices.Delete(queued, i, i+1)
	}
}
