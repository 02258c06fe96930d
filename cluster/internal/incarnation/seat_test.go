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

// newAttachedSeat returns a node and a seat that has claimed the given nickname.
func newAttachedSeat(t *testing.T, who id.Identity, name string) (*testNode, *Seat) {
	t.Helper()
	n := newServingNode(t)
	s := n.seats.Open(who, "", func() {})
	if a, err := claimAndApply(t, n, s, name); err != nil || a.Code != fsm.OK {
		t.Fatalf("Claim = %+v, %v, want OK", a, err)
	}
	return n, s
}

// claimAndApply claims a nickname and applies the resulting commands. It must run inside a synctest bubble.
func claimAndApply(t *testing.T, n *testNode, s *Seat, name string) (a fsm.Answer, err error) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		a, err = s.Claim(t.Context(), fake.Nick(name))
	}()
	for {
		synctest.Wait()
		select {
		case <-done:
			return a, err
		default:
			n.drainStream()
		}
	}
}

// startNextIncarnation ends the current incarnation and registers a new one.
func (s *testNode) startNextIncarnation(t *testing.T) {
	t.Helper()
	s.Apply(0, fsm.Exit{Incarnation: s.renewer.incarnation})
	s.renewer.registerOrRenew(t.Context())
	s.Register("me", s.renewer.incarnation)
	s.renewer.registerOrRenew(t.Context())
}

// pendingCommands returns the commands that are waiting to be sent.
func (s *testNode) pendingCommands(t *testing.T) (cs []fsm.Command) {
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

func (s *testNode) nickStatus(name string) (st lease.Status) {
	s.machine.View(func(state *fsm.State) { st = state.Lease().Nick(name) })
	return st
}

func TestSeatReattachesUnderNextIncarnation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := newAttachedSeat(t, alice, "alice")
		before := s.Holds()
		n.startNextIncarnation(t)
		n.drainStream()
		after := s.Holds()
		if !after.Attached || after.Token != before.Token || after.Session == before.Session {
			t.Errorf("she had %+v and has %+v", before, after)
		}
	})
}

// While alice's seat is detached, she claims a nickname that belongs to another user. The claim is refused, and she
// keeps her own nickname.
func TestRefusedClaimKeepsPreviousNickname(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := newAttachedSeat(t, alice, "alice")
		other := n.seats.Open(mallory, "", func() {})
		if a, err := claimAndApply(t, n, other, "mallory"); err != nil || a.Code != fsm.OK {
			t.Fatalf("Claim = %+v, %v, want OK", a, err)
		}
		n.Apply(0, fsm.Exit{Incarnation: n.renewer.incarnation})
		var a fsm.Answer
		var err error
		done := make(chan struct{})
		go func() {
			defer close(done)
			a, err = s.Claim(t.Context(), fake.Nick("mallory"))
		}()
		synctest.Wait()
		n.renewer.registerOrRenew(t.Context())
		n.Register("me", n.renewer.incarnation)
		n.stream.Open(n.renewer.incarnation) // open the stream before reattachAll runs, so that the new claim goes first
		n.machine.WakeWaiters()
		synctest.Wait()
		n.seats.reattachAll(n.renewer.incarnation)
		for range 5 {
			synctest.Wait()
			n.drainStream()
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

// If the caller of Claim stops waiting, the claim is still in flight. The next Claim waits until that claim is
// answered.
func TestSecondClaimWaitsForClaimInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newServingNode(t)
		s := n.seats.Open(alice, "", func() {})
		ctx, cancel := contextWithCancel(t)
		claimErr := make(chan error, 1)
		go func() {
			_, err := s.Claim(ctx, fake.Nick("alice"))
			claimErr <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-claimErr; !errors.Is(err, base.ErrUnknown) {
			t.Errorf("the caller that gave up got %v", err)
		}
		if a, err := claimAndApply(t, n, s, "alicia"); err != nil || a.Code != fsm.OK {
			t.Errorf("Claim = %+v, %v, want OK", a, err)
		}
		if h := s.Holds(); !h.Attached || h.Nick.Key != "alicia" {
			t.Errorf("she holds %+v", h)
		}
		if st := n.nickStatus("alice"); st.State != lease.Grace || st.Owner != alice {
			t.Errorf("the first name is %+v", st)
		}
	})
}

// A nickname claim races with the end of the session. The Detach command must come last, or the session would stay in
// the state forever.
func TestDetachIsTheLastCommandOfASession(t *testing.T) {
	for range 200 {
		n := newServingNode(t)
		s := n.seats.Open(alice, "", func() {})
		var wg sync.WaitGroup
		ctx, cancel := contextWithCancel(t)
		wg.Go(func() { _, _ = s.Claim(ctx, fake.Nick("alice")) })
		wg.Go(func() {
			cancel()
			_, _ = s.Leave(ctx, fsm.LinkLost)
		})
		wg.Wait()
		n.drainStream()
		if st := n.nickStatus("alice"); len(st.Live) != 0 {
			t.Fatalf("a ghost: %+v", st)
		}
	}
}

func TestDisconnectDuringReattachLeaksNoSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for range 200 {
			n, s := newAttachedSeat(t, alice, "alice")
			n.Apply(0, fsm.Exit{Incarnation: n.renewer.incarnation})
			n.renewer.registerOrRenew(t.Context())
			n.Register("me", n.renewer.incarnation)
			var wg sync.WaitGroup
			ctx, cancel := contextWithCancel(t)
			cancel()
			wg.Go(func() { n.renewer.registerOrRenew(t.Context()) })
			wg.Go(func() { _, _ = s.Leave(ctx, fsm.LinkLost) })
			wg.Wait()
			n.drainStream()
			if st := n.nickStatus("alice"); len(st.Live) != 0 {
				t.Fatalf("a ghost: %+v", st)
			}
		}
	})
}

func TestSessionNumbersAreNeverReused(t *testing.T) {
	n := newServingNode(t)
	seen := map[id.Session]bool{}
	for range 3 {
		for range 5 {
			s := n.seats.Open(alice, "", func() {})
			if live, err := s.assignSession(); !live || err != nil {
				t.Fatal(live, err)
			}
			session := s.Holds().Session
			if seen[session] || session.Incarnation != n.renewer.incarnation {
				t.Errorf("%v, under %x", session, n.renewer.incarnation)
			}
			seen[session] = true
		}
		n.startNextIncarnation(t)
	}
}

func TestEveryAttachIsFollowedByADetach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := newAttachedSeat(t, alice, "alice")
		ctx, cancel := contextWithCancel(t)
		cancel()
		at := n.post(s)
		s.Read("#lobby", at)
		s.Read("#lobby", id.Event{Index: 1})
		_, _ = s.Leave(ctx, fsm.LinkLost)
		cs := n.pendingCommands(t)
		d, ok := cs[0].(fsm.Detach)
		if len(cs) != 1 || !ok || len(d.Reads) != 1 || d.Reads[0].At != at {
			t.Fatalf("sent: %+v", cs)
		}
		if a, err := s.Leave(ctx, fsm.ReleasedNick); err != nil || a.Code != fsm.NoSession {
			t.Errorf("leaving again: %+v, %v", a, err)
		}
		if _, err := s.Claim(t.Context(), fake.Nick("alice")); !errors.Is(err, base.ErrUnsent) {
			t.Errorf("taking after leaving: %v", err)
		}
		never := n.seats.Open(mallory, "", func() {})
		if a, err := never.Leave(t.Context(), fsm.ReleasedNick); err != nil || a.Code != fsm.NoSession {
			t.Errorf("leaving without ever sitting: %+v, %v", a, err)
		}
		if cs := n.pendingCommands(t); len(cs) != 1 {
			t.Errorf("sent: %+v", cs)
		}
	})
}

func TestOrphanedSessionIsDetectedWhileOtherUsersAreLoggingIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := newAttachedSeat(t, alice, "alice")
		stray := id.Session{Incarnation: n.renewer.incarnation, Number: 1000}
		n.stream.Propose(n.renewer.incarnation, fsm.Attach{Session: stray, Identity: mallory, Nick: fake.Nick("mallory")}, false,
			func(fsm.Answer, error) {})
		n.drainStream()
		for range 5 { // connected users that have not claimed a nickname
			if live, err := n.seats.Open(alice, "", func() {}).assignSession(); !live || err != nil {
				t.Fatal(live, err)
			}
		}
		for range 3 {
			n.clock.Advance(sweepInterval)
			n.renewer.sweepStraySessions(n.renewer.readLease(), n.clock.Boot())
		}
		n.drainStream()
		if st := n.nickStatus("mallory"); st.State != lease.Grace {
			t.Errorf("the ghost's name is %+v", st)
		}
		if !s.Holds().Attached || n.nickStatus("alice").State != lease.Held {
			t.Error("one who is here was swept too")
		}
	})
}

// Users disconnect from a partitioned node, so their Detach commands wait for a leader. Each Detach is proposed only
// once, however long the wait, and the sessions are not mistaken for strays.
func TestPendingDetachIsNotProposedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newServingNode(t)
		log := fake.CaptureLog(n.env)
		const people = 60
		var seats []*Seat
		for i := range people {
			s := n.seats.Open(id.Identity(fmt.Sprint("SHA256:", i)), "", func() {})
			if a, err := claimAndApply(t, n, s, fmt.Sprint("p", i)); err != nil || a.Code != fsm.OK {
				t.Fatalf("Claim = %+v, %v, want OK", a, err)
			}
			seats = append(seats, s)
		}
		gone, cancel := contextWithCancel(t)
		cancel()
		for _, s := range seats {
			_, _ = s.Leave(gone, fsm.LinkLost)
		}
		_, _ = seats[0].Leave(gone, fsm.ReleasedNick)
		for range 100 {
			n.clock.Advance(sweepInterval)
			n.renewer.sweepStraySessions(n.renewer.readLease(), n.clock.Boot())
		}
		n.seats.detachStraySessions(n.renewer.incarnation)
		if _, _, pending := n.stream.Counts(); pending != people {
			t.Errorf("%d commands wait, for %d users", pending, people)
		}
		if log.Len() > 0 {
			t.Errorf("logged: %s", log)
		}
		n.drainStream()
		if left := n.renewer.readLease().sessions; left != 0 || n.seats.countPendingDetaches() != 0 {
			t.Errorf("%d sessions are left, %d ends in progress", left, n.seats.countPendingDetaches())
		}
	})
}

func TestLeaderlessNodeProposesOnlyOneDetachPerStraySession(t *testing.T) {
	n := newServingNode(t)
	log := fake.CaptureLog(n.env)
	for i := range 3 {
		stray := id.Session{Incarnation: n.renewer.incarnation, Number: uint64(1000 + i)}
		n.stream.Propose(n.renewer.incarnation, fsm.Attach{Session: stray, Identity: mallory, Nick: fake.Nick(fmt.Sprint("m", i))}, false, func(fsm.Answer, error) {})
	}
	n.drainStream()
	for range outbox.MaxQueued { // fills the queue
		n.stream.Propose(n.renewer.incarnation, fsm.RevokeToken{ID: "x"}, false, func(fsm.Answer, error) {})
	}
	n.seats.detachStraySessions(n.renewer.incarnation)
	if _, _, pending := n.stream.Counts(); pending != outbox.MaxQueued || n.seats.countPendingDetaches() != 0 || log.Len() > 0 {
		t.Errorf("%d commands wait, %d ends in progress; logged: %s", pending, n.seats.countPendingDetaches(), log)
	}
	n.drainStream()
	for range 100 {
		n.clock.Advance(sweepInterval)
		n.renewer.sweepStraySessions(n.renewer.readLease(), n.clock.Boot())
	}
	if got := strings.Count(log.String(), "\n"); got != 1 || !strings.Contains(log.String(), "detaching sessions that no user has: sessions=3") {
		t.Errorf("%d lines: %s", got, log)
	}
	if cs := n.pendingCommands(t); len(cs) != 3 {
		t.Errorf("sent: %+v", cs)
	}
	n.Apply(0, fsm.Exit{Incarnation: n.renewer.incarnation}) // the end of the incarnation completes unsent commands
	if left := n.seats.countPendingDetaches(); left != 0 {
		t.Errorf("%d ends are in progress, and the incarnation has ended", left)
	}
}

func TestSeatIsDetachedWhenSessionIsEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newServingNode(t)
		var seats []*Seat
		woken := 0
		for range 20 { // exceeds the per-user session limit
			s := n.seats.Open(alice, "", func() { woken++ })
			if a, err := claimAndApply(t, n, s, "alice"); err != nil || a.Code != fsm.OK {
				t.Fatalf("Claim = %+v, %v, want OK", a, err)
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

// The seat missed the answer to its Attach because a snapshot replaced the entry. The seat recovers its session from
// the restored state.
func TestRestoredSnapshotUpdatesSeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := newAttachedSeat(t, alice, "alice")
		s.mu.Lock()
		had := s.holding
		s.holding.Attached, s.holding.Token = false, 0
		s.mu.Unlock()
		n.renewer.OnRestored()
		if h := s.Holds(); h != had {
			t.Errorf("she holds %+v, had %+v", h, had)
		}
		n.stream.Propose(had.Session.Incarnation, fsm.Detach{Session: had.Session}, false, func(fsm.Answer, error) {})
		n.drainStream()
		n.renewer.OnRestored()
		if h := s.Holds(); h.Attached || h.Refused == nil {
			t.Errorf("her session has ended and she holds %+v", h)
		}
	})
}

func TestPostFailsAfterItsSessionHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := newAttachedSeat(t, alice, "alice")
		var got []error
		post := func(session id.Session, token id.Token) fsm.Command {
			return fsm.Post{Session: session, Token: token, Room: "#lobby", Text: "x"}
		}
		s.Do(post, func(a fsm.Answer, err error) { got = append(got, err) })
		n.drainStream()
		n.Apply(0, fsm.Exit{Incarnation: n.renewer.incarnation})
		s.Do(post, func(a fsm.Answer, err error) { got = append(got, err) })
		if len(got) != 2 || got[0] != nil || !errors.Is(got[1], base.ErrUnsent) {
			t.Errorf("before and after the end: %v", got)
		}
	})
}

func TestPendingCommandsCompleteOnceWhenIncarnationEnds(t *testing.T) {
	n := newServingNode(t)
	var errs []error
	for range 3 {
		n.stream.Propose(n.renewer.incarnation, fsm.RevokeToken{ID: "x"}, false, func(_ fsm.Answer, err error) { errs = append(errs, err) })
	}
	n.stream.NextBundle()
	n.Apply(n.renewer.incarnation, fsm.RevokeToken{ID: "x"}) // apply only the first of the three commands
	n.Apply(0, fsm.Exit{Incarnation: n.renewer.incarnation})
	n.renewer.registerOrRenew(t.Context())
	if len(errs) != 3 || errs[0] != nil || !errors.Is(errs[1], base.ErrUnsent) || !errors.Is(errs[2], base.ErrUnsent) {
		t.Errorf("reported: %v", errs)
	}
}

// When an operator renames a connected user, the seat gets the new nickname and fencing token. When an operator bans
// the user, the seat is detached. Both changes wake the seat.
func TestSeatIsUpdatedWhenOperatorRenamesOrBansUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newServingNode(t)
		woken := 0
		s := n.seats.Open(mallory, "", func() { woken++ })
		if a, err := claimAndApply(t, n, s, "mallory"); err != nil || a.Code != fsm.OK {
			t.Fatalf("Claim = %+v, %v, want OK", a, err)
		}
		before := s.Holds()
		woken = 0
		n.Apply(n.renewer.incarnation, fsm.RenameNick{Key: "mallory", To: fake.Nick("mal")})
		synctest.Wait()
		now := s.Holds()
		if !now.Attached || now.Nick.Key != "mal" || now.Token <= before.Token || now.Session != before.Session || woken != 1 {
			t.Errorf("had %+v, has %+v, woken %d times", before, now, woken)
		}
		n.Apply(n.renewer.incarnation, fsm.Ban{What: ban.Out, Subject: string(mallory)})
		synctest.Wait()
		if h := s.Holds(); h.Attached || h.Refused == nil || woken != 2 {
			t.Errorf("is banned and holds %+v, woken %d times", h, woken)
		}
	})
}

// While the node has no lease, alice opens a terminal on another node. Her old terminal is reattached, but her bot
// and exec command are refused because of the session limit.
func TestReattachedBotOrExecSessionDoesNotEvictTerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newServingNode(t)
		const other = id.Incarnation(77)
		var seats []*Seat
		for _, purpose := range []func(*Seat){func(*Seat) {}, (*Seat).ForCommand, (*Seat).ForBot} {
			s := n.seats.Open(alice, "", func() {})
			purpose(s)
			if a, err := claimAndApply(t, n, s, "alice"); err != nil || a.Code != fsm.OK {
				t.Fatalf("Claim = %+v, %v, want OK", a, err)
			}
			seats = append(seats, s)
		}
		n.AddMember(n.renewer.incarnation, "other", member.Voter)
		n.Register("other", other)
		n.Apply(0, fsm.Exit{Incarnation: n.renewer.incarnation})
		elsewhere := id.Session{Incarnation: other, Number: 1}
		n.Apply(other, fsm.SetSetting{Name: setting.LimitSessions, Value: 2}, fsm.Attach{Session: elsewhere, Identity: alice, Nick: fake.Nick("alice")})
		n.startNextIncarnation(t)
		n.drainStream()
		n.machine.View(func(st *fsm.State) {
			if _, open := st.Lease().Session(elsewhere); !open {
				t.Error("the terminal on the other node was evicted")
			}
		})
		if h := seats[0].Holds(); !h.Attached {
			t.Errorf("the terminal holds %+v", h)
		}
		for _, s := range seats[1:] {
			if h := s.Holds(); h.Attached || h.Refused == nil || h.Refused.Refusal.Setting != setting.LimitSessions {
				t.Errorf("a program holds %+v", h)
			}
		}
	})
}

func TestSeatOfErasedUserIsNotReattached(t *testing.T) {
	for _, cutOff := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n, s := newAttachedSeat(t, alice, "alice")
			const other = id.Incarnation(77)
			n.AddMember(n.renewer.incarnation, "other", member.Voter)
			n.Register("other", other)
			if cutOff {
				n.Apply(0, fsm.Exit{Incarnation: n.renewer.incarnation})
			}
			n.Apply(other, fsm.ForgetUser{Who: alice})
			n.startNextIncarnation(t)
			n.drainStream()
			h := s.Holds()
			n.machine.View(func(st *fsm.State) {
				if _, known := st.Users().Get(alice); known || h.Refused == nil || !st.Forgotten(alice, h.Token) {
					t.Errorf("cut off: %v; she is known: %v, and holds %+v", cutOff, known, h)
				}
			})
		})
	}
}
