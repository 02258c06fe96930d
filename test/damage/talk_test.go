package damage

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/test/sim"
)

// needle is the word that searches look for.
const needle = "needle"

// person is the name of a user.
type person string

func (p person) identity() id.Identity {
	if p == "" {
		return ""
	}
	return id.Identity("SHA256:" + p)
}

// users talk and erase. The last person and the last room are erased and replaced now and then.
type users struct {
	*world
	people [4]person
	rooms  [3]string
	made   int // numbers names and texts
	node   *cluster.Node
	seats  map[person]*cluster.Seat // on node
}

func newUsers(w *world) *users {
	return &users{world: w, people: [4]person{"ann", "bob", "cat", "dan"}, rooms: [3]string{"#lobby", "#team", "#brief"}}
}

func (u *users) unique(prefix string) string {
	u.made++
	return fmt.Sprint(prefix, u.made)
}

func (u *users) text() string {
	switch text := u.unique("line"); u.rand.IntN(40) {
	case 0:
		return text + " " + strings.Repeat("語", 1400+u.rand.IntN(2000)) // needs overflow pages
	case 1, 2, 3, 4:
		return text + " " + needle
	default:
		return text + strings.Repeat(" word", u.rand.IntN(12))
	}
}

// talk does some acts, each in an entry of its own.
func (u *users) talk(acts int) {
	u.logf("%d acts of users", acts)
	deck := slices.Concat(
		slices.Repeat([]func(){func() { u.post(1) }}, 60),
		slices.Repeat([]func(){u.edit, u.react, u.delete}, 7),
		[]func(){u.forget, u.deleteRoom, u.clear},
	)
	u.post(1)
	for range acts {
		pick(u.rand, deck)()
	}
	u.catchUp()
}

// seat returns a session of a person, who is then in the place.
func (u *users) seat(p person, place string) *cluster.Seat {
	if first := u.c.Nodes[0].Node; u.node != first {
		u.node = first
		u.seats = map[person]*cluster.Seat{}
	}
	if u.seats[p] == nil || !u.seats[p].Holds().Attached {
		u.seats[p] = u.node.Open(p.identity(), "", func() {})
		if a, err := u.seats[p].Take(u.patience(), sim.Name(string(p))); err != nil || a.Code != fsm.OK {
			u.t.Fatalf("%s cannot log in: %v, %v", p, a.Code, err)
		}
	}
	outside := false
	u.node.View(func(s *fsm.State) { outside = strings.HasPrefix(place, "#") && !s.Rooms().In(place, p.identity()) })
	if outside {
		h := u.seats[p].Holds()
		u.propose("joins of rooms", fsm.Join{Session: h.Session, Token: h.Token, Room: place, Skeletons: [2]string{place, place}})
	}
	return u.seats[p]
}

// propose returns the event of a command, and whether it had an effect.
func (u *users) propose(kind string, cmd fsm.Command) (id.Event, bool) {
	a, err := u.c.Nodes[0].Propose(u.patience(), cmd)
	u.must(err)
	if a.Code != fsm.OK || a.Event.IsZero() {
		return id.Event{}, false
	}
	u.reached[kind]++
	return a.Event, true
}

// post sends some messages to one place at once.
func (u *users) post(lines int) {
	m := message{from: pick(u.rand, u.people[:]), place: pick(u.rand, u.rooms[:])}
	post := fsm.Post{Room: m.place}
	if to := pick(u.rand, u.people[:]); to != m.from && u.rand.IntN(3) == 0 {
		u.seat(to, "")
		m.to = to
		m.place = room.Conversation(m.from.identity(), to.identity())
		post = fsm.Post{To: string(to)}
	}
	seat := u.seat(m.from, m.place)
	texts, events := make([]string, lines), make([]id.Event, lines)
	var answered sync.WaitGroup
	for i := range lines {
		texts[i] = u.text()
		post.Text = texts[i]
		answered.Add(1)
		seat.Do(post.By, func(a fsm.Answer, err error) {
			defer answered.Done()
			events[i] = a.Event
			if err != nil || a.Code != fsm.OK {
				u.t.Errorf("a post failed: %v, %v", a.Code, err)
			}
		})
	}
	answered.Wait()
	for i, at := range events {
		said := m
		said.id = at
		u.revise(&said, at, revision{text: texts[i]})
		u.past.messages = append(u.past.messages, &said)
	}
}

func (u *users) revise(m *message, at id.Event, r revision) {
	m.revisions = append(m.revisions, r)
	m.entries = []id.Index{at.Index}
	u.supersede(m, rank(len(m.revisions)))
}

// supersede records a new truth. A node that lacks the old row cannot know that it is no longer needed.
func (u *users) supersede(m *message, truth rank) {
	m.truth = truth
	m.owed = truth
	for _, d := range u.disks {
		d.proofless = d.proofless || d.destroyed[m]
	}
}

func (u *users) recent() *message {
	return pick(u.rand, u.past.messages[max(0, len(u.past.messages)-40):])
}

func (u *users) edit() {
	m, text := u.recent(), u.text()
	if !m.alive() {
		return
	}
	h := u.seat(m.from, m.place).Holds()
	if at, ok := u.propose("edits", fsm.Amend{Place: m.place, Of: m.id, Text: text}.By(h.Session, h.Token)); ok {
		u.revise(m, at, revision{text, m.newest().reactions})
	}
}

// react adds a reaction of the first person, who is never forgotten.
func (u *users) react() {
	m := u.recent()
	if !m.alive() {
		return
	}
	h := u.seat(u.people[0], m.place).Holds()
	if at, ok := u.propose("reactions", fsm.React{Place: m.place, Of: m.id, Text: u.unique("r"), On: true}.By(h.Session, h.Token)); ok {
		u.revise(m, at, revision{m.newest().text, m.newest().reactions + 1})
	}
}

func (u *users) delete() {
	m := pick(u.rand, u.past.messages)
	if !m.alive() {
		return
	}
	h := u.seat(m.from, m.place).Holds()
	cmd := fsm.DeleteMessage{Place: m.place, Of: m.id, From: m.from.identity(), Nick: string(m.from), To: m.to.identity(), ToNick: string(m.to)}
	if at, ok := u.propose("deletions", cmd.By(h.Session, h.Token)); ok {
		u.revise(m, at, revision{})
	}
}

func (u *users) forget() {
	who := u.people[3].identity()
	u.people[3] = person(u.unique("user"))
	u.erase("forgotten people", fsm.ForgetPerson{Who: who}, archival.Erasure{Who: who})
}

func (u *users) deleteRoom() {
	name := u.rooms[2]
	u.rooms[2] = u.unique("#room")
	u.erase("deleted rooms", fsm.DeleteRoom{Room: name}, archival.Erasure{Place: name})
}

func (u *users) clear() {
	e := archival.Erasure{Place: u.rooms[1], Who: u.people[2].identity()}
	u.node.View(func(s *fsm.State) {
		r, _ := s.Rooms().Room(e.Place)
		e.After = r.Made
	})
	u.erase("cleared authors", fsm.Clear{Room: e.Place, Who: e.Who}, e)
}

func (u *users) erase(kind string, cmd fsm.Command, e archival.Erasure) {
	at, ok := u.propose(kind, cmd)
	if !ok {
		return
	}
	e.Version = at
	e.Through = at
	for _, d := range u.disks {
		d.proofless = d.proofless || slices.ContainsFunc(d.destroyedErasures, e.Includes)
	}
	u.past.erasures = append(slices.DeleteFunc(u.past.erasures, e.Includes), e)
	for _, m := range u.past.messages {
		if m.coveredBy(e) {
			m.forgotten = m.forgotten || e.OfPerson()
			u.supersede(m, erased)
		}
	}
}
