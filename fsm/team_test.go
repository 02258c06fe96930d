package fsm

import (
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// colleague returns a connected user of the team.
func (st *story) colleague(name string) visitor {
	st.t.Helper()
	v := st.visitor(name, ForUser)
	st.ok(newA, JoinTeam{Nick: nick(name), Owner: v.who})
	return v
}

// after lets time pass, during which an incarnation stays live.
func (st *story) after(d id.Duration, inc id.Incarnation) {
	st.t.Helper()
	st.pass(d)
	st.renew(inc)
	st.tick()
}

func TestTeamNameExpiresOnlyAfterItsUserHasLeftTheTeam(t *testing.T) {
	for name, interrupt := range map[string]func(*story){
		"running":  func(*story) {},
		"snapshot": (*story).reload,
		"new epoch": func(st *story) {
			st.begin(newA)
			st.next[newA] = 0
		},
	} {
		t.Run(name, func(t *testing.T) {
			st := storyAt(t, 4)
			kept := id.Duration(st.s.Settings().Get(setting.RegistrationTTL))
			st.ok(newA, Detach{Session: st.colleague("alice").s})
			st.ok(newA, JoinTeam{Nick: nick("bob"), Owner: bob}) // he has never logged in
			interrupt(st)
			st.after(grace, newA)
			st.after(2*kept, newA)
			st.is("alice", lease.Reserved, alice)
			if due, _ := st.s.Due(); due <= st.now {
				t.Error("the leader would tick without end")
			}
			st.ok(newA, LeaveTeam{Who: alice})
			st.after(kept-1, newA)
			st.is("alice", lease.Reserved, alice)
			st.after(1, newA)
			st.is("alice", lease.Free, "")
			st.is("bob", lease.Reserved, bob)
		})
	}
}

func TestTeamNameStaysWithItsUser(t *testing.T) {
	st := storyAt(t, 4)
	st.ok(newA, SetSetting{setting.RegistrationAuto, 1, ""})
	v := st.colleague("alice")
	st.visitor("bob", ForUser).ok(OpenCode{Proof: keyring.Proof{1}})
	for _, c := range []Command{
		KeepName{v.s, v.token, false}, SetKept{Key: "alice"}, FreeName{Key: "alice"}, RenameName{Key: "alice", To: nick("al")},
		AddKey{alice.First(), keyring.Proof{1}}, AssignKey{Who: bob, Key: alice.First()},
	} {
		st.refused(newA, c, OfTeam)
	}
	st.refused(newA, JoinTeam{Nick: nick("alice"), Owner: bob}, Taken)
	st.refused(newA, JoinTeam{Nick: like("a1ice", "alice"), Owner: bob}, Taken)
	v.token = st.ok(newA, Claim{v.s, nick("lunch")}).Token
	v.refused(GiveUp{Key: "alice"}, OfTeam)
	st.ok(newA, Claim{v.s, nick("alice")})
	st.ok(newA, Release{Session: v.s})
	st.is("alice", lease.Reserved, alice)
}

func TestNewTeamNameReplacesTheOldOne(t *testing.T) {
	st := storyAt(t, 4)
	for _, name := range []string{"alice", "ali", "ali"} {
		st.ok(newA, JoinTeam{Nick: nick(name), Owner: alice})
	}
	st.told()
	st.is("alice", lease.Free, "")
	if got, _ := st.s.TeamName(alice); got != nick("ali") {
		t.Errorf("her name is %v", got)
	}
}

func TestSessionsFollowANewTeamName(t *testing.T) {
	st := storyAt(t, 4)
	v := st.colleague("alice")
	st.ok(newA, JoinTeam{Nick: nick("ali"), Owner: alice})
	st.is("alice", lease.Free, "")
	st.is("ali", lease.Held, alice)
	st.ok(newA, Detach{Session: v.s})
	st.ok(newA, JoinTeam{Nick: nick("al"), Owner: alice})
	st.is("ali", lease.Free, "")
}

func TestLeavingTheTeamEndsAccessAndKeepsTheAccount(t *testing.T) {
	st, _ := listedAlice(t, 4)
	v := st.colleague("alice")
	v.enters()
	v.ok(OpenCode{Proof: keyring.Proof{1}})
	st.ok(newA, AddOperator{Identity: alice})
	st.ok(newA, LeaveTeam{Who: alice})
	st.admits()
	st.refused(newA, AddKey{tablet, keyring.Proof{1}}, NoSuchCode)
	st.refused(newA, LeaveTeam{Who: alice}, NotThere)
	st.chessIsRunBy(alice)
	if keys := st.s.Keys().Of(alice); len(keys) != 2 {
		t.Errorf("her keys are %v", keys)
	}
}
