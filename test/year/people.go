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

const garden = "#garden" // a room beside the lobby

// person is a user, who may be away for weeks.
type person struct {
	who       id.Identity
	names     []string // those that the person asks for, the favourite first; the last is nobody else's
	registers bool     // the names that the person gets
	away      int      // until this week
	last      *line    // the person's newest message; nil if there is none
}

// visit is one connection of a person.
type visit struct {
	*person
	seat *cluster.Seat
	at   *sim.Node
}

// grant is a name that a user was told to have.
type grant struct {
	who    id.Identity
	name   string
	answer fsm.Answer
}

// refusal is a name that a user was refused between two indexes.
type refusal struct {
	who      id.Identity
	name     string
	code     fsm.Code
	from, to id.Index
}

// meet adds a person to those who may come.
func (y *year) meet(registers bool) *person {
	i := len(y.people)
	own := fmt.Sprintf("own%d", i)
	p := &person{who: id.Identity(fmt.Sprintf("SHA256:%043d", i)), registers: registers}
	for range 2 { // other people want them too
		p.names = append(p.names, fmt.Sprintf("fine%d", y.rand.IntN(12)))
	}
	p.names = append(p.names, own)
	y.people = append(y.people, p)
	return p
}

// live lets users act n times.
func (y *year) live(n int) {
	for range n {
		switch k := y.rand.IntN(20); {
		case k < 4 || len(y.visits) == 0:
			y.come()
		case k < 6:
			y.leave(y.rand.IntN(len(y.visits)), y.rand.IntN(2) == 0)
		case k < 7:
			v := y.visits[y.rand.IntN(len(y.visits))]
			y.take(v, v.names[y.rand.IntN(len(v.names))])
		default:
			y.talk(y.visits[y.rand.IntN(len(y.visits))])
		}
		if y.archives != nil {
			y.archives.act()
		}
		time.Sleep(time.Duration(y.rand.IntN(400)) * time.Millisecond)
		y.listen()
	}
}

// come logs a random person in through a random node, under the first name that is not
// another's.
func (y *year) come() {
	p := y.people[y.rand.IntN(len(y.people))]
	at := y.node()
	if p.away > y.week || at == nil {
		return
	}
	v := y.connect(p, at)
	for _, name := range p.names[y.rand.IntN(len(p.names)):] {
		if !y.take(v, name) {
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
	y.leave(len(y.visits)-1, false)
}

// connect begins a visit, which has no name yet.
func (y *year) connect(p *person, at *sim.Node) *visit {
	v := &visit{person: p, seat: at.Open(p.who, "", func() {}), at: at}
	y.visits = append(y.visits, v)
	return v
}

// register registers the name of a visit, without waiting for the answer.
func (v *visit) register() {
	v.seat.Do(func(s id.Session, token id.Token) fsm.Command {
		return fsm.KeepName{Session: s, Token: token, Keep: true}
	}, func(fsm.Answer, error) {})
}

// take asks for a name, and reports whether the person has it.
func (y *year) take(v *visit, name string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	from := applied(v.at)
	a, err := v.seat.Take(ctx, sim.Name(name))
	to := applied(v.at)
	switch {
	case err != nil:
		y.did["a wish for a name had no answer"]++
		return false
	case a.Code == fsm.OK:
		y.grants = append(y.grants, grant{v.who, name, a})
		return true
	}
	y.did["a name was refused"]++
	y.refusals = append(y.refusals, refusal{v.who, name, a.Code, from, to})
	return false
}

// leave ends a visit. If the person does not quit, the connection was lost.
func (y *year) leave(i int, quit bool) {
	v := y.visits[i]
	y.visits = slices.Delete(y.visits, i, i+1)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	how := fsm.LinkLost
	if quit {
		how = fsm.GaveUp
	}
	_, _ = v.seat.Leave(ctx, how)
}

// talk posts a message, without waiting for the answer. Sometimes the person posts the last
// one again, as a client does that has lost its connection.
func (y *year) talk(v *visit) {
	y.said++
	l := &line{who: v.who, place: []string{"#lobby", garden}[y.rand.IntN(2)], id: fmt.Sprint(y.said), text: fmt.Sprintf("week %d, message %d", y.week, y.said)}
	if v.last != nil && y.rand.IntN(5) == 0 {
		l.place, l.id, l.text = v.last.place, v.last.id, v.last.text
	}
	v.last = l
	y.lines = append(y.lines, l)
	v.seat.Do(func(s id.Session, token id.Token) fsm.Command {
		return fsm.Post{Session: s, Token: token, Room: l.place, Text: l.text, Line: l.id}
	}, func(a fsm.Answer, err error) {
		y.mu.Lock()
		defer y.mu.Unlock()
		l.done, l.answer, l.err = true, a, err
	})
}
