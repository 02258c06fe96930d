package year

import (
	"context"
	"fmt"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/sim"
)

const garden = "#garden" // a second room besides the lobby

// user is a simulated user, who may be away for weeks.
type user struct {
	who       id.Identity
	names     []string     // nicknames to claim, in order of preference; the last one is unique to this user
	registers bool         // whether the user registers granted nicknames
	awayUntil int          // the user does not log in before this week
	last      *postAttempt // the user's latest post; nil if there is none
}

// connection is one connection of a user to a node.
type connection struct {
	*user
	seat *cluster.Seat
	node *sim.Node
}

// grant records a successful nickname claim.
type grant struct {
	who    id.Identity
	name   string
	answer fsm.Answer
}

// refusal records a refused nickname claim, and the range of log indexes in which it was decided.
type refusal struct {
	who      id.Identity
	name     string
	code     fsm.Code
	from, to id.Index
}

// addUser adds a user to the pool of users who may log in.
func (y *simulation) addUser(registers bool) *user {
	i := len(y.users)
	own := fmt.Sprintf("own%d", i)
	p := &user{who: id.Identity(fmt.Sprintf("SHA256:%043d", i)), registers: registers}
	for range 2 { // other users compete for these nicknames
		p.names = append(p.names, fmt.Sprintf("fine%d", y.rand.IntN(12)))
	}
	p.names = append(p.names, own)
	y.users = append(y.users, p)
	return p
}

// runTraffic performs n random user actions.
func (y *simulation) runTraffic(n int) {
	for range n {
		switch k := y.rand.IntN(20); {
		case k < 4 || len(y.conns) == 0:
			y.loginRandomUser()
		case k < 6:
			y.disconnect(y.rand.IntN(len(y.conns)), y.rand.IntN(2) == 0)
		case k < 7:
			v := y.conns[y.rand.IntN(len(y.conns))]
			y.claimNick(v, v.names[y.rand.IntN(len(v.names))])
		default:
			y.postMessage(y.conns[y.rand.IntN(len(y.conns))])
		}
		y.archives.doRandomOp()
		time.Sleep(time.Duration(y.rand.IntN(400)) * time.Millisecond)
		y.collectEvents()
	}
}

// loginRandomUser logs a random user in on a random node. It tries the user's nicknames until a claim succeeds.
func (y *simulation) loginRandomUser() {
	p := y.users[y.rand.IntN(len(y.users))]
	at := y.randomServingNode()
	if p.awayUntil > y.week || at == nil {
		return
	}
	v := y.connect(p, at)
	for _, name := range p.names[y.rand.IntN(len(p.names)):] {
		if !y.claimNick(v, name) {
			continue
		}
		v.seat.Do(func(s id.Session, token id.Token) fsm.Command {
			return fsm.Join{Session: s, Token: token, Room: garden, Skeletons: [2]string{garden, garden}}
		}, func(fsm.Answer, error) {})
		if p.registers {
			v.register()
		}
		return
	}
	y.disconnect(len(y.conns)-1, false)
}

// connect opens a connection that has no nickname yet.
func (y *simulation) connect(p *user, at *sim.Node) *connection {
	v := &connection{user: p, seat: at.Open(p.who, "", func() {}), node: at}
	y.conns = append(y.conns, v)
	return v
}

// register registers the connection's nickname, without waiting for the response.
func (c *connection) register() {
	c.seat.Do(func(s id.Session, token id.Token) fsm.Command {
		return fsm.KeepNick{Session: s, Token: token, Keep: true}
	}, func(fsm.Answer, error) {})
}

// claimNick claims a nickname, and reports whether it was granted.
func (y *simulation) claimNick(v *connection, name string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	from := appliedIndex(v.node)
	a, err := v.seat.Claim(ctx, sim.Nick(name))
	to := appliedIndex(v.node)
	switch {
	case err != nil:
		y.scenarioCounts["a wish for a name had no answer"]++
		return false
	case a.Code == fsm.OK:
		y.grants = append(y.grants, grant{v.who, name, a})
		return true
	}
	y.scenarioCounts["a name was refused"]++
	y.refusals = append(y.refusals, refusal{v.who, name, a.Code, from, to})
	return false
}

// disconnect closes the ith connection. If quit is false, it simulates a lost connection.
func (y *simulation) disconnect(i int, quit bool) {
	v := y.conns[i]
	y.conns = slices.Delete(y.conns, i, i+1)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	how := fsm.LinkLost
	if quit {
		how = fsm.ReleasedNick
	}
	_, _ = v.seat.Leave(ctx, how)
}

// postMessage posts a message without waiting for the response. Sometimes it retries the user's previous message, as
// a client does after losing its connection.
func (y *simulation) postMessage(v *connection) {
	y.postCount++
	l := &postAttempt{who: v.who, place: []string{"#lobby", garden}[y.rand.IntN(2)], id: fmt.Sprint(y.postCount),
		text: fmt.Sprintf("week %d, message %d", y.week, y.postCount)}
	if v.last != nil && y.rand.IntN(5) == 0 {
		l.place, l.id, l.text = v.last.place, v.last.id, v.last.text
	}
	v.last = l
	y.posts = append(y.posts, l)
	v.seat.Do(func(s id.Session, token id.Token) fsm.Command {
		return fsm.Post{Session: s, Token: token, Room: l.place, Text: l.text, IdempotencyKey: l.id}
	}, func(a fsm.Answer, err error) {
		y.mu.Lock()
		defer y.mu.Unlock()
		l.done, l.answer, l.err = true, a, err
	})
}
