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
	stepTime        = 100 * time.Millisecond
	renewalInterval = 10 * time.Second / 3
)

// post posts a message in the lobby and returns its event id.
func (n *testNode) post(s *Seat) id.Event {
	return n.proposeAndApply(s, fsm.Post{Room: room.Lobby, Text: "hello"}.By)
}

func (n *testNode) proposeAndApply(s *Seat, build func(id.Session, id.Token) fsm.Command) (at id.Event) {
	s.Do(build, func(a fsm.Answer, _ error) { at = a.Event })
	n.drainStream()
	return at
}

// attachUsers attaches the given number of users and returns their seats.
func (n *testNode) attachUsers(t *testing.T, users int) (seats []*Seat) {
	for i := range users {
		s := n.seats.Open(id.Identity(fmt.Sprint("SHA256:user", i)), "", func() {})
		if live, err := s.assignSession(); !live || err != nil {
			t.Fatal(live, err)
		}
		if _, _, err := s.proposeClaim(fake.Nick(fmt.Sprint("user", i))); err != nil {
			t.Fatal(err)
		}
		seats = append(seats, s)
	}
	n.drainStream()
	return seats
}

// runRenewer runs the Renewer for d of fake time and applies its renewals. It returns the total number of renewals
// and the maximum that were in flight at once.
func (n *testNode) runRenewer(t *testing.T, d time.Duration) (all, inFlight int) {
	n.hasLeader = true
	for range d / stepTime {
		n.clock.Advance(stepTime)
		n.renewer.registerOrRenew(t.Context())
		all, inFlight = all+len(n.urgent), max(inFlight, len(n.urgent))
		for _, c := range n.urgent {
			n.Apply(0, c)
		}
		n.urgent = nil
	}
	return all, inFlight
}

func (n *testNode) readPosition(s *Seat, place string) (at id.Event) {
	n.machine.View(func(st *fsm.State) { at = st.Rooms().ReadAt(room.Participant{Place: place, Who: s.identity}) })
	return at
}

func TestReadPositionsOf5000SessionsArriveWithinOneRenewalInterval(t *testing.T) {
	t.Parallel()
	n := newServingNode(t)
	n.stream.Propose(n.renewer.incarnation, fsm.SetSetting{Name: setting.LimitAllSessions, Value: 10_000}, false, func(fsm.Answer, error) {})
	seats := n.attachUsers(t, 5000)
	n.runRenewer(t, stepTime) // worst case: the Renewer has just collected positions and found none
	at := n.post(seats[0])
	for _, s := range seats {
		s.Read(room.Lobby, at)
	}
	all, inFlight := n.runRenewer(t, renewalInterval/2)
	for _, s := range seats {
		if got := n.readPosition(s, room.Lobby); got != at {
			t.Fatalf("%s has read up to %v, want %v", s.identity, got, at)
		}
	}
	if want := len(seats)/fsm.MaxReads + 1; all != want || inFlight > maxReadRenewals {
		t.Errorf("%d renewals were sent, want %d, and %d of them at once", all, want, inFlight)
	}
	if all, _ := n.runRenewer(t, 3*renewalInterval+renewalInterval/2); all != 3 {
		t.Errorf("without positions, %d renewals were sent in the time of 3", all)
	}
}

func TestReadPositionIsResentAfterLostRenewal(t *testing.T) {
	for _, hasLeader := range []bool{false, true} {
		n := newServingNode(t)
		s := n.attachUsers(t, 1)[0]
		at := n.post(s)
		s.Read(room.Lobby, at)
		n.hasLeader = hasLeader
		n.clock.Advance(renewalInterval)
		n.renewer.registerOrRenew(t.Context())
		n.urgent = nil
		n.runRenewer(t, renewalInterval)
		if n.readPosition(s, room.Lobby) != at {
			t.Errorf("the position is %v, want %v; there was a leader: %v", n.readPosition(s, room.Lobby), at, hasLeader)
		}
	}
}

func TestInvalidReadPositionIsNotSent(t *testing.T) {
	n := newServingNode(t)
	s := n.attachUsers(t, 1)[0]
	s.Read("#elsewhere", n.post(s))
	s.Read(room.Lobby, id.Event{Index: 1 << 40})
	if all, _ := n.runRenewer(t, renewalInterval/2); all != 0 || len(s.unreported) != 0 {
		t.Errorf("%d renewals were sent, and the seat keeps %v", all, s.unreported)
	}
}

func TestDisconnectSavesReadPositionsThatNeedSeveralCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newServingNode(t)
		seats, marks := n.attachUsers(t, fsm.MaxReads+10), map[string]id.Event{}
		reader := seats[0]
		for _, s := range seats[1:] {
			place := room.Conversation(s.identity, reader.identity)
			marks[place] = n.proposeAndApply(s, fsm.Post{To: reader.Holds().Nick.Key, Text: "hello"}.By)
			reader.Read(place, marks[place])
		}
		go reader.Leave(t.Context(), fsm.SaidBye)
		synctest.Wait()
		n.runRenewer(t, renewalInterval)
		synctest.Wait()
		n.drainStream()
		for place, at := range marks {
			if got := n.readPosition(reader, place); got != at || reader.Holds().Attached {
				t.Fatalf("%s is read up to %v, want %v; the seat has %+v", place, got, at, reader.Holds())
			}
		}
	})
}

func TestReadPositionWakesOnlyOtherSessionsOfSameUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, woken := newServingNode(t), map[string]int{}
		open := func(label string, who id.Identity, name string) *Seat {
			s := n.seats.Open(who, "", func() { woken[label]++ })
			if a, err := claimAndApply(t, n, s, name); err != nil || a.Code != fsm.OK {
				t.Fatal(a, err)
			}
			return s
		}
		laptop, _, other := open("laptop", alice, "alice"), open("phone", alice, "alice"), open("other", mallory, "mallory")
		clear(woken)
		laptop.Read(room.Lobby, n.post(other))
		n.runRenewer(t, renewalInterval)
		laptop.Read(room.Lobby, n.post(other))
		go laptop.Leave(t.Context(), fsm.SaidBye)
		synctest.Wait()
		n.drainStream()
		if len(woken) != 1 || woken["phone"] != 2 {
			t.Errorf("the wake-ups are %v", woken)
		}
	})
}

func TestLongLeaseDoesNotDelayReadPositions(t *testing.T) {
	t.Parallel()
	n := newServingNode(t)
	n.stream.Propose(n.renewer.incarnation, fsm.SetSetting{Name: setting.LeaseTTL, Value: int64(100 * id.Second)}, false, func(fsm.Answer, error) {})
	s := n.attachUsers(t, 1)[0]
	n.runRenewer(t, stepTime)
	at := n.post(s)
	s.Read(room.Lobby, at)
	n.runRenewer(t, 2*time.Second)
	if got := n.readPosition(s, room.Lobby); got != at {
		t.Errorf("the position is %v, want %v", got, at)
	}
}
