package incarnation

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/outbox"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
)

const alice, mallory = id.Identity("SHA256:alice"), id.Identity("SHA256:mallory")

// attachedSeat returns a node with one seat that has a name.
func attachedSeat(t *testing.T, who id.Identity, name string) (*testNode, *Seat) {
	t.Helper()
	n := servingNode(t)
	s := n.seats.Open(who, "", func() {})
	if a, err := takeNow(t, n, s, name); err != nil || a.Code != fsm.OK {
		t.Fatalf("%+v, %v", a, err)
	}
	return n, s
}

// takeNow takes a name inside a synctest bubble, and applies the commands for it.
func takeNow(t *testing.T, n *testNode, s *Seat, name string) (a fsm.Answer, err error) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		a, err = s.Take(t.Context(), fake.Nick(name))
	}()
	for {
		synctest.Wait()
		select {
		case <-done:
			return a, err
		default:
			n.drain()
		}
	}
}

// next ends the incarnation and registers the next.
func (s *testNode) next(t *testing.T) {
	t.Helper()
	s.Apply(0, fsm.Exit{Incarnation: s.keeper.incarnation})
	s.keeper.step(t.Context())
	s.Register("me", s.keeper.incarnation)
	s.keeper.step(t.Context())
}

// sent returns the commands that wait to be sent.
func (s *testNode) sent(t *testing.T) (cs []fsm.Command) {
	t.Helper()
	for _, b := range s.stream.NextBundle() {
		d := wire.NewDecoder(b)
		p := fsm.DecodeProposal(d)
		if d.Err() != nil {
			t.Fatal(d.Err())
		}
		cs = append(cs, p.Command)
	}
	s.stream.Rewind()
	return cs
}

func (s *testNode) status(name string) (st lease.Status) {
	s.machine.View(func(state *fsm.State) { st = state.Lease().Name(name) })
	return st
}

func TestSeatIsAttachedAgainUnderTheNextIncarnation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := attachedSeat(t, alice, "alice")
		before := s.Holds()
		n.next(t)
		n.drain()
		after := s.Holds()
		if !after.Attached || after.Token != before.Token || after.Session == before.Session {
			t.Errorf("she had %+v and has %+v", before, after)
		}
	})
}

// While alice's seat is not attached, she asks for a name that belongs to another user.
// She is refused and keeps her own name.
func TestRefusedNameDoesNotCostTheOldOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := attachedSeat(t, alice, "alice")
		other := n.seats.Open(mallory, "", func() {})
		if a, err := takeNow(t, n, other, "mallory"); err != nil || a.Code != fsm.OK {
			t.Fatalf("%+v, %v", a, err)
		}
		n.Apply(0, fsm.Exit{Incarnation: n.keeper.incarnation})
		var a fsm.Answer
		var err error
		done := make(chan struct{})
		go func() {
			defer close(done)
			a, err = s.Take(t.Context(), fake.Nick("mallory"))
		}()
		synctest.Wait()
		n.keeper.step(t.Context())
		n.Register("me", n.keeper.incarnation)
		n.stream.Open(n.keeper.incarnation) // before reattachAll, so that Take comes first
		n.machine.WakeWaiters()
		synctest.Wait()
		n.seats.reattachAll(n.keeper.incarnation)
		for range 5 {
			synctest.Wait()
			n.drain()
		}
		<-done
		if err != nil || a.Code != fsm.Taken {
			t.Errorf("she got %+v, %v", a, err)
		}
		if h := s.Holds(); !h.Attached || h.Nick.Key != "alice" {
			t.Errorf("she holds %+v", h)
		}
	})
}

// If the caller of Take stops waiting, its command is still under way. The next Take waits
// for the answer.
func TestSecondTakeWaitsForTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := servingNode(t)
		s := n.seats.Open(alice, "", func() {})
		ctx, cancel := contextWithCancel(t)
		gave := make(chan error, 1)
		go func() {
			_, err := s.Take(ctx, fake.Nick("alice"))
			gave <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-gave; !errors.Is(err, base.ErrUnknown) {
			t.Errorf("who gave up was told %v", err)
		}
		if a, err := takeNow(t, n, s, "alicia"); err != nil || a.Code != fsm.OK {
			t.Errorf("%+v, %v", a, err)
		}
		if h := s.Holds(); !h.Attached || h.Nick.Key != "alicia" {
			t.Errorf("she holds %+v", h)
		}
		if st := n.status("alice"); st.State != lease.Free {
			t.Errorf("the first name is %+v", st)
		}
	})
}

// The last command of a session that may be attached must be the one that ends it.
// Otherwise the session stays in the state for ever.
func TestDetachIsTheLastCommandOfASession(t *testing.T) {
	for range 200 {
		n := servingNode(t)
		s := n.seats.Open(alice, "", func() {})
		var wg sync.WaitGroup
		ctx, cancel := contextWithCancel(t)
		wg.Go(func() { _, _ = s.Take(ctx, fake.Nick("alice")) })
		wg.Go(func() {
			cancel()
			_, _ = s.Leave(ctx, fsm.LinkLost)
		})
		wg.Wait()
		n.drain()
		if st := n.status("alice"); len(st.Live) != 0 {
			t.Fatalf("a ghost: %+v", st)
		}
	}
}

func TestLeaveDuringReattachLeavesNoSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 200 {
			n, s := attachedSeat(t, alice, "alice")
			n.Apply(0, fsm.Exit{Incarnation: n.keeper.incarnation})
			n.keeper.step(t.Context())
			n.Register("me", n.keeper.incarnation)
			var wg sync.WaitGroup
			ctx, cancel := contextWithCancel(t)
			cancel()
			wg.Go(func() { n.keeper.step(t.Context()) })
			wg.Go(func() { _, _ = s.Leave(ctx, fsm.LinkLost) })
			wg.Wait()
			n.drain()
			if st := n.status("alice"); len(st.Live) != 0 {
				t.Fatalf("a ghost: %+v", st)
			}
		}
	})
}

func TestSessionNumbersAreNeverGivenTwice(t *testing.T) {
	n := servingNode(t)
	seen := map[id.Session]bool{}
	for range 3 {
		for range 5 {
			s := n.seats.Open(alice, "", func() {})
			if live, err := s.assignSession(); !live || err != nil {
				t.Fatal(live, err)
			}
			session := s.Holds().Session
			if seen[session] || session.Incarnation != n.keeper.incarnation {
				t.Errorf("%v, under %x", session, n.keeper.incarnation)
			}
			seen[session] = true
		}
		n.next(t)
	}
}

func TestEveryAttachIsFollowedByADetach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := attachedSeat(t, alice, "alice")
		ctx, cancel := contextWithCancel(t)
		cancel()
		at := n.post(s)
		s.Read("#lobby", at)
		s.Read("#lobby", id.Event{Index: 1})
		_, _ = s.Leave(ctx, fsm.LinkLost)
		cs := n.sent(t)
		d, ok := cs[0].(fsm.Detach)
		if len(cs) != 1 || !ok || len(d.Reads) != 1 || d.Reads[0].At != at {
			t.Fatalf("sent: %+v", cs)
		}
		if a, err := s.Leave(ctx, fsm.GaveUp); err != nil || a.Code != fsm.NoSession {
			t.Errorf("leaving again: %+v, %v", a, err)
		}
		if _, err := s.Take(t.Context(), fake.Nick("alice")); !errors.Is(err, base.ErrUnsent) {
			t.Errorf("taking after leaving: %v", err)
		}
		never := n.seats.Open(mallory, "", func() {})
		if a, err := never.Leave(t.Context(), fsm.GaveUp); err != nil || a.Code != fsm.NoSession {
			t.Errorf("leaving without ever sitting: %+v, %v", a, err)
		}
		if cs := n.sent(t); len(cs) != 1 {
			t.Errorf("sent: %+v", cs)
		}
	})
}

func TestStraySessionsAreDetachedBesideSeatsWithoutAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := attachedSeat(t, alice, "alice")
		ghost := id.Session{Incarnation: n.keeper.incarnation, Number: 1000}
		n.stream.Propose(n.keeper.incarnation, fsm.Attach{Session: ghost, Identity: mallory, Nick: fake.Nick("mallory")}, false,
			func(fsm.Answer, error) {})
		n.drain()
		for range 5 { // connected, without a name
			if live, err := n.seats.Open(alice, "", func() {}).assignSession(); !live || err != nil {
				t.Fatal(live, err)
			}
		}
		for range 3 * sweepEvery {
			n.keeper.sweepSessions(n.keeper.readLease())
		}
		n.drain()
		if st := n.status("mallory"); st.State != lease.Grace {
			t.Errorf("the ghost's name is %+v", st)
		}
		if !s.Holds().Attached || n.status("alice").State != lease.Held {
			t.Error("one who is here was swept too")
		}
	})
}

// On a node that is cut off, users disconnect, and their Detach waits for a leader. It is
// proposed once, however long that takes, and their sessions are not taken for strays.
func TestPendingDetachIsNotProposedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := servingNode(t)
		log := fake.Record(n.env)
		const people = 60
		var seats []*Seat
		for i := range people {
			s := n.seats.Open(id.Identity(fmt.Sprint("SHA256:", i)), "", func() {})
			if a, err := takeNow(t, n, s, fmt.Sprint("p", i)); err != nil || a.Code != fsm.OK {
				t.Fatalf("%+v, %v", a, err)
			}
			seats = append(seats, s)
		}
		gone, cancel := contextWithCancel(t)
		cancel()
		for _, s := range seats {
			_, _ = s.Leave(gone, fsm.LinkLost)
		}
		_, _ = seats[0].Leave(gone, fsm.GaveUp)
		for range 100 * sweepEvery {
			n.keeper.sweepSessions(n.keeper.readLease())
		}
		n.seats.detachStrays(n.keeper.incarnation)
		if _, _, pending := n.stream.Counts(); pending != people {
			t.Errorf("%d commands wait, for %d people", pending, people)
		}
		if log.Len() > 0 {
			t.Errorf("logged: %s", log)
		}
		n.drain()
		if left := n.keeper.readLease().carried; left != 0 || n.seats.endsPending() != 0 {
			t.Errorf("%d sessions are left, %d ends under way", left, n.seats.endsPending())
		}
	})
}

func TestStraySessionsAreDetachedOnceWithoutALeader(t *testing.T) {
	n := servingNode(t)
	log := fake.Record(n.env)
	for i := range 3 {
		ghost := id.Session{Incarnation: n.keeper.incarnation, Number: uint64(1000 + i)}
		n.stream.Propose(n.keeper.incarnation, fsm.Attach{Session: ghost, Identity: mallory, Nick: fake.Nick(fmt.Sprint("m", i))}, false, func(fsm.Answer, error) {})
	}
	n.drain()
	for range outbox.MaxQueued { // fills the queue
		n.stream.Propose(n.keeper.incarnation, fsm.RevokeToken{ID: "x"}, false, func(fsm.Answer, error) {})
	}
	n.seats.detachStrays(n.keeper.incarnation)
	if _, _, pending := n.stream.Counts(); pending != outbox.MaxQueued || n.seats.endsPending() != 0 || log.Len() > 0 {
		t.Errorf("%d commands wait, %d ends under way; logged: %s", pending, n.seats.endsPending(), log)
	}
	n.drain()
	for range 100 * sweepEvery {
		n.keeper.sweepSessions(n.keeper.readLease())
	}
	if got := strings.Count(log.String(), "\n"); got != 1 || !strings.Contains(log.String(), "detaching sessions that no user has: sessions=3") {
		t.Errorf("%d lines: %s", got, log)
	}
	if cs := n.sent(t); len(cs) != 3 {
		t.Errorf("sent: %+v", cs)
	}
	n.Apply(0, fsm.Exit{Incarnation: n.keeper.incarnation}) // the end of the incarnation completes unsent commands
	if left := n.seats.endsPending(); left != 0 {
		t.Errorf("%d ends are under way, and the incarnation has ended", left)
	}
}

func TestSeatLearnsThatItsSessionHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := servingNode(t)
		var seats []*Seat
		woken := 0
		for range 20 { // more than one user may have
			s := n.seats.Open(alice, "", func() { woken++ })
			if a, err := takeNow(t, n, s, "alice"); err != nil || a.Code != fsm.OK {
				t.Fatalf("%+v, %v", a, err)
			}
			seats = append(seats, s)
		}
		lost := 0
		for _, s := range seats {
			h := s.Holds()
			var there bool
			n.machine.View(func(st *fsm.State) { _, there = st.Lease().Session(h.Session) })
			if there != h.Attached {
				t.Errorf("the state has %v: %v, the seat believes %v", h.Session, there, h.Attached)
			}
			if !h.Attached {
				lost++
			}
		}
		if lost == 0 || woken < lost {
			t.Errorf("%d gave way, %d were woken", lost, woken)
		}
	})
}

// A restored snapshot has replaced the entry with the answer, but the state has the
// session.
func TestRestoredSnapshotUpdatesSeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := attachedSeat(t, alice, "alice")
		s.mu.Lock()
		had := s.holding
		s.holding.Attached, s.holding.Token = false, 0
		s.mu.Unlock()
		n.keeper.Restored()
		if h := s.Holds(); h != had {
			t.Errorf("she holds %+v, had %+v", h, had)
		}
		n.stream.Propose(had.Session.Incarnation, fsm.Detach{Session: had.Session}, false, func(fsm.Answer, error) {})
		n.drain()
		n.keeper.Restored()
		if h := s.Holds(); h.Attached || h.Refused == nil {
			t.Errorf("her session is gone and she holds %+v", h)
		}
	})
}

func TestPostFailsAfterItsSessionHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := attachedSeat(t, alice, "alice")
		var got []error
		post := func(session id.Session, token id.Token) fsm.Command {
			return fsm.Post{Session: session, Token: token, Room: "#lobby", Text: "x"}
		}
		s.Do(post, func(a fsm.Answer, err error) { got = append(got, err) })
		n.drain()
		n.Apply(0, fsm.Exit{Incarnation: n.keeper.incarnation})
		s.Do(post, func(a fsm.Answer, err error) { got = append(got, err) })
		if len(got) != 2 || got[0] != nil || !errors.Is(got[1], base.ErrUnsent) {
			t.Errorf("before and after the end: %v", got)
		}
	})
}

func TestEndOfAnIncarnationCompletesEachCallerOnce(t *testing.T) {
	n := servingNode(t)
	var told []error
	for range 3 {
		n.stream.Propose(n.keeper.incarnation, fsm.RevokeToken{ID: "x"}, false, func(_ fsm.Answer, err error) { told = append(told, err) })
	}
	n.stream.NextBundle()
	n.Apply(n.keeper.incarnation, fsm.RevokeToken{ID: "x"}) // the first of the three
	n.Apply(0, fsm.Exit{Incarnation: n.keeper.incarnation})
	n.keeper.step(t.Context())
	if len(told) != 3 || told[0] != nil || !errors.Is(told[1], base.ErrUnsent) || !errors.Is(told[2], base.ErrUnsent) {
		t.Errorf("told: %v", told)
	}
}

// When an operator renames or bans a connected user, the seat has the new name and token,
// or none, and wakes its session.
func TestSeatLearnsOfRenameAndBan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := servingNode(t)
		woken := 0
		s := n.seats.Open(mallory, "", func() { woken++ })
		if a, err := takeNow(t, n, s, "mallory"); err != nil || a.Code != fsm.OK {
			t.Fatalf("%+v, %v", a, err)
		}
		before := s.Holds()
		woken = 0
		n.Apply(n.keeper.incarnation, fsm.RenameName{Key: "mallory", To: fake.Nick("mal")})
		synctest.Wait()
		now := s.Holds()
		if !now.Attached || now.Nick.Key != "mal" || now.Token <= before.Token || now.Session != before.Session || woken != 1 {
			t.Errorf("had %+v, has %+v, woken %d times", before, now, woken)
		}
		n.Apply(n.keeper.incarnation, fsm.Ban{What: ban.Out, Subject: string(mallory)})
		synctest.Wait()
		if h := s.Holds(); h.Attached || h.Refused == nil || woken != 2 {
			t.Errorf("is banned and holds %+v, woken %d times", h, woken)
		}
	})
}

// While the node has no lease, alice opens a terminal on another node. Her old terminal comes back,
// and her programs find no room.
func TestReattachedProgramEndsNoTerminal(t *testing.T) {
	for _, level := range []uint64{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			n := servingNode(t)
			const other = id.Incarnation(77)
			n.Apply(0, fsm.RaiseLevel{Level: level})
			var seats []*Seat
			for _, purpose := range []func(*Seat){func(*Seat) {}, (*Seat).ForCommand, (*Seat).ForBot} {
				s := n.seats.Open(alice, "", func() {})
				purpose(s)
				if a, err := takeNow(t, n, s, "alice"); err != nil || a.Code != fsm.OK {
					t.Fatalf("%+v, %v", a, err)
				}
				seats = append(seats, s)
			}
			n.Add(n.keeper.incarnation, "other", member.Voter)
			n.Register("other", other)
			n.Apply(0, fsm.Exit{Incarnation: n.keeper.incarnation})
			elsewhere := id.Session{Incarnation: other, Number: 1}
			n.Apply(other, fsm.SetSetting{Name: setting.LimitSessions, Value: 2}, fsm.Attach{Session: elsewhere, Identity: alice, Nick: fake.Nick("alice")})
			n.next(t)
			n.drain()
			n.machine.View(func(st *fsm.State) {
				if _, open := st.Lease().Session(elsewhere); !open || st.Level() != level {
					t.Errorf("level %d, want %d: the terminal on the other node is open: %v", st.Level(), level, open)
				}
			})
			if h := seats[0].Holds(); !h.Attached {
				t.Errorf("level %d: the terminal holds %+v", level, h)
			}
			for _, s := range seats[1:] {
				if h := s.Holds(); h.Attached || h.Refused == nil || h.Refused.Refusal.Setting != setting.LimitSessions {
					t.Errorf("level %d: a program holds %+v", level, h)
				}
			}
		})
	}
}

func TestSeatOfAnErasedUserIsNotAttachedAgain(t *testing.T) {
	for _, cutOff := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n, s := attachedSeat(t, alice, "alice")
			const other = id.Incarnation(77)
			n.Apply(0, fsm.RaiseLevel{Level: fsm.Newest})
			n.Add(n.keeper.incarnation, "other", member.Voter)
			n.Register("other", other)
			if cutOff {
				n.Apply(0, fsm.Exit{Incarnation: n.keeper.incarnation})
			}
			n.Apply(other, fsm.ForgetPerson{Who: alice})
			n.next(t)
			n.drain()
			h := s.Holds()
			n.machine.View(func(st *fsm.State) {
				if _, known := st.People().Get(alice); known || h.Refused == nil || !st.Forgotten(alice, h.Token) {
					t.Errorf("cut off: %v; she is known: %v, and holds %+v", cutOff, known, h)
				}
			})
		})
	}
}
