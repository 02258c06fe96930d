package chat

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/record"
	"moniker/test/support/long"
)

const privateRoom = "#hr"

var randomUsers = []string{"alice", "bob", "carol", "dave"}

// randomCluster applies commands that may be refused.
type randomCluster struct {
	*testCluster
	forCommand map[string]bool // the user's session belongs to an exec command
}

func (w randomCluster) try(user string, command func(id.Session, id.Token) fsm.Command) bool {
	return w.Commit(testIncarnation, command(w.sessions[user], w.tokens[user])).Answers[0].Code == fsm.OK
}

func (w randomCluster) hasSession(user string) bool {
	_, has := w.State.Lease().Session(w.sessions[user])
	return has
}

func (w randomCluster) tryLogin(user, nick string, purpose fsm.Purpose) {
	if w.hasSession(user) {
		return
	}
	s := id.Session{Incarnation: testIncarnation, Number: w.Numbers[testIncarnation] + 1}
	login := fsm.Attach{Session: s, Identity: testUser(user).ID, Nick: testNick(nick), For: purpose}
	w.sessions[user], w.tokens[user] = s, w.Commit(testIncarnation, login).Answers[0].Token
	w.forCommand[user] = purpose == fsm.ForCommand
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// newRandomCluster returns a cluster in which a private room has had a random history.
func newRandomCluster(t *testing.T, seed int) randomCluster {
	w := randomCluster{newTestCluster(t), map[string]bool{}}
	w.connect("dave", "dave")
	w.join(privateRoom, "alice", "bob")
	w.do("bob", fsm.Invite{Room: privateRoom, Who: testUser("carol").ID}.By)
	w.do("alice", fsm.SetPrivate{Room: privateRoom, On: true}.By)
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	for range r.IntN(80) {
		w.step(r)
	}
	return w
}

func (w randomCluster) step(r *rand.Rand) {
	user, other := oneOf(r, randomUsers...), testUser(oneOf(r, randomUsers...))
	who, duration := other.ID, oneOf(r, 0, id.Minute)
	switch r.IntN(10) {
	case 0:
		w.tryLogin(user, oneOf(r, user, other.Nick), oneOf(r, 0, fsm.ForCommand, fsm.ForBot, fsm.ForPipe))
	case 1:
		w.Commit(testIncarnation, oneOf[fsm.Command](r, fsm.Detach{Session: w.sessions[user]}, fsm.Release{Session: w.sessions[user]}))
	case 2:
		w.Now = w.Now.Add(6 * id.Minute)
		w.Commit(0, fsm.Renew{Incarnation: testIncarnation, Counter: uint64(w.Now)})
		w.Commit(0, fsm.Tick{})
	case 3, 4:
		w.Commit(testIncarnation, oneOf[fsm.Command](r,
			fsm.Ban{What: ban.Out, Subject: string(who), For: duration}, fsm.Ban{What: ban.Mute, Subject: string(who)},
			fsm.Unban{What: ban.Out, Subject: string(who)}, fsm.Allow{Identity: who}, fsm.Disallow{Identity: who},
			fsm.JoinTeam{Nick: testNick(other.Nick), Owner: who}, fsm.LeaveTeam{Who: who},
			fsm.SetSetting{Name: oneOf(r, setting.Allowlist, setting.Registered), Value: r.Int64N(2)},
		))
	default:
		w.try(user, oneOf(r,
			JoinCommand(privateRoom).By, fsm.Part{Room: privateRoom}.By, fsm.Invite{Room: privateRoom, Who: who}.By,
			fsm.RoomKick{Room: privateRoom, Who: who}.By, fsm.RoomOperator{Room: privateRoom, Who: who, On: true}.By,
			fsm.RoomBan{Room: privateRoom, What: oneOf(r, ban.Out, ban.Mute), Who: who, For: duration}.By,
			fsm.SetPrivate{Room: privateRoom, On: r.IntN(4) > 0}.By, fsm.SetIgnored{Who: who, On: true}.By,
		))
	}
}

// tryToEnter finds a user's status by logging in and joining. It returns "" if the state machine refuses.
func (w randomCluster) tryToEnter(user string) string {
	wasConnected := w.hasSession(user) && !w.forCommand[user]
	w.tryLogin(user, "new-"+user, 0)
	for _, nick := range randomUsers { // a team member cannot choose a nickname
		w.tryLogin(user, nick, 0)
	}
	_, err := w.actor(user).ResolveReadablePlace(privateRoom)
	switch {
	case !w.try(user, JoinCommand(privateRoom).By):
		return ""
	case err != nil:
		return record.ReaderInvited
	case wasConnected:
		return record.ReaderConnected
	}
	return record.ReaderOffline
}

// tryToEnterWithAccess lets a user into the cluster first.
func (w randomCluster) tryToEnterWithAccess(user string) string {
	w.Commit(testIncarnation, fsm.Unban{What: ban.Out, Subject: string(testUser(user).ID)})
	w.mustApply(testIncarnation, fsm.SetSetting{Name: setting.Allowlist})
	w.mustApply(testIncarnation, fsm.SetSetting{Name: setting.Registered})
	if w.tryToEnter(user) == "" {
		return ""
	}
	return record.ReaderLocked
}

func (w *testCluster) actor(user string) Actor {
	return Actor{View: func(f func(*fsm.State)) { f(w.State) }, Who: testUser(user).ID, Place: privateRoom}
}

func TestReadersAreExactlyTheUsersWhoCanReadOrJoin(t *testing.T) {
	seen := map[string]int{}
	for seed := range long.Size(100, 300, 3000) {
		w := newRandomCluster(t, seed)
		if r, _ := w.State.Rooms().Room(privateRoom); !r.Private {
			continue
		}
		all := RoomReaders(w.actor("alice").View, privateRoom)
		listed, labels := map[id.Identity]string{}, map[string]bool{}
		for _, r := range all {
			listed[r.Owner], labels[r.Label] = r.Status, true
		}
		if len(listed) != len(all) || len(labels) != len(all) {
			t.Fatalf("seed %d: a user or a label is listed twice: %v", seed, all)
		}
		for _, user := range randomUsers {
			shown, member := w.actor(user).PrivateRoomReaders(privateRoom), w.actor(user).IsMemberOf(privateRoom)
			if (member && !slices.Equal(shown, all)) || (!member && shown != nil) {
				t.Fatalf("seed %d: %s (member: %t) sees %v of %v", seed, user, member, shown, all)
			}
		}
		entered := map[string]string{}
		for _, user := range randomUsers {
			entered[user] = w.tryToEnter(user)
		}
		for _, user := range randomUsers {
			want := cmp.Or(entered[user], w.tryToEnterWithAccess(user))
			seen[want]++
			if got := listed[testUser(user).ID]; got != want {
				t.Fatalf("seed %d: %s is listed as %q, want %q", seed, user, got, want)
			}
		}
	}
	if len(seen) != 5 {
		t.Errorf("the seeds do not reach every status: %v", seen)
	}
}

func TestInviteesWithOneFormerNickAreToldApartAndResolved(t *testing.T) {
	w := newTestCluster(t)
	w.join(privateRoom, "alice")
	alice, bob, dave := w.actor("alice"), testUser("bob").ID, testUser("dave").ID
	wantLabels := func(want string) {
		t.Helper()
		all := RoomReaders(alice.View, privateRoom)
		if got := fmt.Sprint(all[1].Label, ", ", all[2].Label); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	w.do("alice", fsm.Invite{Room: privateRoom, Who: bob}.By)
	w.transferNick("bob", "dave")
	w.do("alice", fsm.Invite{Room: privateRoom, Who: dave}.By)
	wantLabels("bob (SHA256:bobbobbo), bob")
	w.mustApply(testIncarnation, fsm.Release{Session: w.sessions["dave"]})
	wantLabels("bob (SHA256:bobbobbo), bob (SHA256:davedave)")
	wantRefusal(t, errorOf(alice.ResolveMember("bob")), "SHA256:bobbobbo or SHA256:davedave")
	if got, err := alice.ResolveMember("SHA256:bobbobbo"); got.ID != bob {
		t.Errorf("the key resolves to %v, %v", got, err)
	}
}
