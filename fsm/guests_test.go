package fsm

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

const (
	carol = id.Identity("guest:carol")
	dave  = id.Identity("guest:dave")
)

// newHarnessWithGuest returns a cluster in which the guest carol is logged in on n1. She has created a room and has a
// direct conversation with alice, who is on n2 and ignores her.
func newHarnessWithGuest(t *testing.T) (st *harness, guestSession id.Session, token id.Token) {
	st = newHarness(t).allowGuests()
	guestSession = sessionID(incA, 1)
	token = st.attach(guestSession, carol, nick("carol")).Token
	aliceToken := st.attach(sessionID(incB, 1), alice, nick("alice")).Token
	st.mustApply(incA, joinCommand(guestSession, token, "#visit"))
	st.mustApply(incA, Post{Session: guestSession, Token: token, Room: "#lobby", Text: "hello", IdempotencyKey: "l"})
	st.mustApply(incA, Post{Session: guestSession, Token: token, To: "alice", Text: "psst"})
	st.mustApply(incB, Post{Session: sessionID(incB, 1), Token: aliceToken, To: "carol", Text: "go"})
	st.mustApply(incA, SetOwn{guestSession, token, "bio", "on a visit"})
	st.mustApply(incA, SetAway{guestSession, token, true, "lunch"})
	st.mustApply(incB, SetIgnored{sessionID(incB, 1), aliceToken, carol, true})
	return st, guestSession, token
}

// wantGuestDataRemoved checks that all of the guest carol's data is gone, except for her message in the lobby.
func (st *harness) wantGuestDataRemoved() {
	st.t.Helper()
	st.wantNick("carol", lease.Free, "")
	if _, known := st.s.Users().Get(carol); known {
		st.t.Error("she is remembered")
	}
	if rooms, reads := st.s.Rooms().OfUser(carol), st.s.Rooms().Reads(carol); len(rooms)+len(reads) > 0 {
		st.t.Errorf("she is in %v and has read %v", rooms, reads)
	}
	if _, there := st.s.Rooms().Room("#visit"); there {
		st.t.Error("her room is there")
	}
	conversation := room.Conversation(carol, alice)
	if messages := st.s.History().Last(conversation, 9); len(messages) > 0 || !st.s.Rooms().ReadAt(room.Participant{Place: conversation, Who: alice}).IsZero() {
		st.t.Errorf("what was said in private is there: %v", messages)
	}
	if rows := st.s.Profiles().Rows(); len(rows) > 0 {
		st.t.Errorf("set is %+v", rows)
	}
	if _, away := st.s.Presence().Mark(carol); away {
		st.t.Error("she is away")
	}
	if messages := st.s.History().Last("#lobby", 9); len(messages) != 1 {
		st.t.Errorf("said in the lobby was %v", messages)
	}
}

// When a guest's only session ends for any reason, the same entry releases the nickname and removes the guest's data.
func TestGuestDataIsRemovedWhenSessionEnds(t *testing.T) {
	for how, end := range map[string]func(*harness, id.Session){
		"/quit":              func(st *harness, s id.Session) { st.mustApply(incA, Release{Session: s}) },
		"the connection":     func(st *harness, s id.Session) { st.mustApply(incA, Detach{Session: s}) },
		"an operator, kicks": func(st *harness, s id.Session) { st.mustApply(incB, Kick{s, alice}) },
		"an operator, frees": func(st *harness, s id.Session) { st.mustApply(incB, FreeNick{"carol", alice}) },
		"the node stops":     func(st *harness, s id.Session) { st.mustApply(0, Exit{incA}) },
		"the node begins anew": func(st *harness, s id.Session) {
			st.mustApply(0, Register{Node: nodeA, Incarnation: 7, Replaces: incA, Version: Newest})
		},
		"the node expires": func(st *harness, s id.Session) {
			st.advanceTime(ttl / 2)
			st.renew(incB)
			st.advanceTime(ttl / 2)
			st.mustApply(0, Tick{})
		},
	} {
		t.Run(how, func(t *testing.T) {
			st, guestSession, _ := newHarnessWithGuest(t)
			end(st, guestSession)
			st.wantGuestDataRemoved()
			var emitted []turn.Kind
			for _, e := range st.last.Events {
				if e.Identity == carol && (e.Kind == turn.Freed || e.Kind == turn.RoomParted) {
					emitted = append(emitted, e.Kind)
					if e.Nick != "carol" {
						t.Errorf("%d is told of %q", e.Kind, e.Nick)
					}
				}
			}
			if len(emitted) != 3 {
				t.Errorf("told is %v", emitted)
			}
			st.attach(sessionID(incB, 2), bob, nick("carol")) // the nickname is available immediately
			st.reloadFromSnapshot()
		})
	}
}

func TestGuestReclaimsNickOnlyIfStillFree(t *testing.T) {
	st, _, _ := newHarnessWithGuest(t)
	st.mustApply(0, Register{Node: nodeA, Incarnation: 7, Replaces: incA, Version: Newest})
	again := st.mustApply(7, Attach{Session: sessionID(7, 1), Identity: carol, Nick: nick("carol")})
	if got := st.wantNick("carol", lease.Held, carol); got.Token != again.Token {
		t.Errorf("carol is %+v", got)
	}
	st.mustApply(0, Register{Node: nodeA, Incarnation: 8, Replaces: 7, Version: Newest})
	st.attach(sessionID(incB, 2), bob, nick("carol"))
	st.wantRefused(8, Attach{Session: sessionID(8, 1), Identity: carol, Nick: nick("carol")}, Taken)
	st.wantUnknownUser(carol)
}

func (st *harness) wantUnknownUser(who id.Identity) {
	st.t.Helper()
	if _, known := st.s.Users().Get(who); known {
		st.t.Errorf("%s is remembered", who)
	}
}

func TestGuestStaysInRoomsAfterRename(t *testing.T) {
	st, guestSession, _ := newHarnessWithGuest(t)
	st.mustApply(incA, Claim{guestSession, nick("cara")})
	st.wantNick("carol", lease.Free, "")
	st.wantNick("cara", lease.Held, carol)
	if rooms := st.s.Rooms().OfUser(carol); len(rooms) != 2 {
		t.Errorf("she is in %v", rooms)
	}
}

func TestGuestLoginObeysSettingAndLimit(t *testing.T) {
	st := newHarness(t)
	st.wantRefused(incA, Attach{Session: sessionID(incA, 1), Identity: carol, Nick: nick("carol")}, NoGuests)
	st.setSetting(setting.Guests, 1)
	st.setSetting(setting.LimitGuests, 1)
	st.attach(sessionID(incA, 1), carol, nick("carol"))
	st.wantLimitExceeded(incA, Attach{Session: sessionID(incA, 2), Identity: dave, Nick: nick("dave")}, 1)
	st.setSetting(setting.LimitGuests, 2)
	st.wantRefused(incA, Attach{Session: sessionID(incA, 2), Identity: dave, Nick: nick("carol")}, Taken)
	st.wantRefused(incA, Attach{Session: sessionID(incA, 2), Identity: alice, By: carol.First(), Nick: nick("alice")}, NotByKey)
	st.wantRefused(incA, Attach{Session: sessionID(incA, 2), Identity: carol, By: alice.First(), Nick: nick("carol")}, NotByKey)
	st.setSetting(setting.Guests, 0) // guests who are already online are not disconnected
	st.wantNick("carol", lease.Held, carol)
	st.mustApply(incA, Detach{Session: sessionID(incA, 1)})
	st.wantRefused(incA, Attach{Session: sessionID(incA, 2), Identity: dave, Nick: nick("dave")}, NoGuests)
}

// Guests cannot register nicknames, add keys or become operators.
func TestGuestCannotUseFeaturesThatRequireKey(t *testing.T) {
	st, guestSession, token := newHarnessWithGuest(t)
	st.wantRefused(incA, KeepNick{guestSession, token, true}, NoKey)
	st.wantRefused(incA, OpenCode{guestSession, token, keyring.Proof{1}}, NoKey)
	st.wantRefused(incA, AddOperator{carol, "", ""}, NoKey)
	st.wantRefused(incA, SetKept{"carol", true, alice}, NoKey)
	st.wantRefused(incA, ReserveNick{nick("cara"), carol, alice}, NoKey)
	aliceToken := st.s.Lease().Nick("alice").Token
	st.mustApply(incB, OpenCode{sessionID(incB, 1), aliceToken, keyring.Proof{1}})
	st.wantRefused(incA, AddKey{carol.First(), keyring.Proof{1}}, NoKey)
	st.wantRefused(incB, SetIgnored{sessionID(incB, 1), aliceToken, dave, true}, NoSuchNick)
}

// With a session limit of one, a guest's second login evicts the guest's first session. Guests have no grace period,
// so the eviction releases the nickname before the second login claims it again.
func TestGuestNickIsReleasedWhenSessionIsEvicted(t *testing.T) {
	st := newHarness(t).allowGuests()
	st.setSetting(setting.LimitSessions, 1)
	obs := newObserver(st.s)
	for n := range 2 {
		out := st.applyObserved(obs, st.nextProposal(incA, Attach{Session: sessionID(incA, uint64(n+1)), Identity: carol, Nick: nick("carol")}))
		if a := out.Answers[0]; a.Code != OK || a.Token != st.s.Lease().Last() {
			t.Fatalf("session %d is answered %+v", n+1, a)
		}
	}
	st.wantEvents(turn.Detached, turn.Freed, turn.Granted)
}
