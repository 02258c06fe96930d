package incarnation

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster/internal/fake"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

const (
	stepTime    = 100 * time.Millisecond
	renewalTime = 10 * time.Second / 3
)

// post says a line in the lobby.
func (n *testNode) post(s *Seat) id.Event {
	return n.do(s, fsm.Post{Room: room.Lobby, Text: "hello"}.By)
}

func (n *testNode) do(s *Seat, build func(id.Session, id.Token) fsm.Command) (at id.Event) {
	s.Do(build, func(a fsm.Answer, _ error) { at = a.Event })
	n.drain()
	return at
}

// crowd attaches a seat for each of some users.
func (n *testNode) crowd(t *testing.T, users int) (seats []*Seat) {
	for i := range users {
		s := n.seats.Open(id.Identity(fmt.Sprint("SHA256:user", i)), "", func() {})
		if live, err := s.assignSession(); !live || err != nil {
			t.Fatal(live, err)
		}
		if _, _, err := s.proposeName(fake.Nick(fmt.Sprint("user", i))); err != nil {
			t.Fatal(err)
		}
		seats = append(seats, s)
	}
	n.drain()
	return seats
}

// run lets the keeper work for a time while the leader applies its renewals. It returns how many
// there were in all, and at most in flight.
func (n *testNode) run(t *testing.T, d time.Duration) (all, inFlight int) {
	n.hasLeader = true
	for range d / stepTime {
		n.clock.Advance(stepTime)
		n.keeper.step(t.Context())
		all, inFlight = all+len(n.urgent), max(inFlight, len(n.urgent))
		for _, c := range n.urgent {
			n.Apply(0, c)
		}
		n.urgent = nil
	}
	return all, inFlight
}

func (n *testNode) readAt(s *Seat, place string) (at id.Event) {
	n.machine.View(func(st *fsm.State) { at = st.Rooms().ReadAt(room.Participant{Place: place, Who: s.who}) })
	return at
}

func TestPositionsOf5000SessionsArriveWithinARenewal(t *testing.T) {
	t.Parallel()
	n := servingNode(t)
	n.stream.Propose(n.keeper.incarnation, fsm.SetSetting{Name: setting.LimitAllSessions, Value: 10_000}, false, func(fsm.Answer, error) {})
	seats := n.crowd(t, 5000)
	n.run(t, stepTime) // the keeper has just found no positions
	at := n.post(seats[0])
	for _, s := range seats {
		s.Read(room.Lobby, at)
	}
	all, inFlight := n.run(t, renewalTime/2)
	for _, s := range seats {
		if got := n.readAt(s, room.Lobby); got != at {
			t.Fatalf("%s has read up to %v, want %v", s.who, got, at)
		}
	}
	if want := len(seats)/fsm.MaxReads + 1; all != want || inFlight > maxReadRenewals {
		t.Errorf("%d renewals were sent, want %d, and %d of them at once", all, want, inFlight)
	}
	if all, _ := n.run(t, 3*renewalTime+renewalTime/2); all != 3 {
		t.Errorf("without positions, %d renewals were sent in the time of 3", all)
	}
}

func TestPositionOutlivesALostRenewal(t *testing.T) {
	for _, hasLeader := range []bool{false, true} {
		n := servingNode(t)
		s := n.crowd(t, 1)[0]
		at := n.post(s)
		s.Read(room.Lobby, at)
		n.hasLeader = hasLeader
		n.clock.Advance(renewalTime)
		n.keeper.step(t.Context())
		n.urgent = nil
		n.run(t, renewalTime)
		if n.readAt(s, room.Lobby) != at {
			t.Errorf("the position is %v, want %v; there was a leader: %v", n.readAt(s, room.Lobby), at, hasLeader)
		}
	}
}

func TestPositionThatTheStateWouldRefuseIsNotSent(t *testing.T) {
	n := servingNode(t)
	s := n.crowd(t, 1)[0]
	s.Read("#elsewhere", n.post(s))
	s.Read(room.Lobby, id.Event{Index: 1 << 40})
	if all, _ := n.run(t, renewalTime/2); all != 0 || len(s.unreported) != 0 {
		t.Errorf("%d renewals were sent, and the seat keeps %v", all, s.unreported)
	}
}

func TestLeavingLosesNoneOfManyPositions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := servingNode(t)
		seats, marks := n.crowd(t, fsm.MaxReads+10), map[string]id.Event{}
		reader := seats[0]
		for _, s := range seats[1:] {
			place := room.Conversation(s.who, reader.who)
			marks[place] = n.do(s, fsm.Post{To: reader.Holds().Nick.Key, Text: "hello"}.By)
			reader.Read(place, marks[place])
		}
		go reader.Leave(t.Context(), fsm.SaidBye)
		synctest.Wait()
		n.run(t, renewalTime)
		synctest.Wait()
		n.drain()
		for place, at := range marks {
			if got := n.readAt(reader, place); got != at || reader.Holds().Attached {
				t.Fatalf("%s is read up to %v, want %v; the seat has %+v", place, got, at, reader.Holds())
			}
		}
	})
}

func TestPositionWakesOnlyTheOtherTerminalsOfItsUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, woken := servingNode(t), map[string]int{}
		open := func(label string, who id.Identity, name string) *Seat {
			s := n.seats.Open(who, "", func() { woken[label]++ })
			if a, err := takeNow(t, n, s, name); err != nil || a.Code != fsm.OK {
				t.Fatal(a, err)
			}
			return s
		}
		laptop, _, other := open("laptop", alice, "alice"), open("phone", alice, "alice"), open("other", mallory, "mallory")
		clear(woken)
		laptop.Read(room.Lobby, n.post(other))
		n.run(t, renewalTime)
		laptop.Read(room.Lobby, n.post(other))
		go laptop.Leave(t.Context(), fsm.SaidBye)
		synctest.Wait()
		n.drain()
		if len(woken) != 1 || woken["phone"] != 2 {
			t.Errorf("the wake-ups are %v", woken)
		}
	})
}
