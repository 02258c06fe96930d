package fsm

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/long"
)

// accessTwin is a second, simple implementation of who may log in at level 4, and of the team. It follows
// the commands that the state has accepted, and takes only the owners of keys from the state.
type accessTwin struct {
	listed    map[id.Fingerprint]bool
	operators map[id.Identity]bool
	team      map[id.Identity]string
	owners    map[id.Fingerprint]id.Identity // before the command; without removed keys
}

// drawnKeys returns the keys that chaos uses, in byte order.
func drawnKeys() []id.Fingerprint {
	return []id.Fingerprint{alice.First(), bob.First(), "SHA256:carol", "SHA256:dave", "SHA256:eve"}
}

func newAccessTwin(s *State) *accessTwin {
	w := &accessTwin{listed: map[id.Fingerprint]bool{}, operators: ruled(s).operators, team: map[id.Identity]string{}}
	for _, key := range listedKeys(s) {
		w.listed[key] = true
	}
	w.readOwners(s)
	return w
}

func (w *accessTwin) readOwners(s *State) {
	w.owners = map[id.Fingerprint]id.Identity{}
	for _, key := range drawnKeys() {
		if who, valid := s.Keys().Who(key); valid {
			w.owners[key] = who
		}
	}
}

// follow applies a command that has led to the state s.
func (w *accessTwin) follow(c Command, s *State) {
	owner := func(key id.Fingerprint) id.Identity {
		if who, valid := w.owners[key]; valid {
			return who
		}
		who, _ := s.Keys().Who(key)
		return who
	}
	switch c := c.(type) {
	case Allow:
		w.listed[c.Identity.First()] = true
	case Disallow:
		w.unlist(owner(c.Identity.First()))
	case DisallowKey:
		delete(w.listed, c.Key)
	case RevokeKey:
		delete(w.listed, c.Key)
	case RemoveKey:
		delete(w.listed, c.Key)
	case AssignKey:
		w.addKey(c.Who, c.Key)
	case AddKey:
		who, _ := s.Keys().Who(c.Key)
		w.addKey(who, c.Key)
	case AddOperator:
		w.operators[owner(c.Identity.First())] = true
	case RemoveOperator:
		delete(w.operators, owner(c.Identity.First()))
	case JoinTeam:
		w.team[owner(c.Owner.First())] = c.Nick.Key
	case LeaveTeam:
		w.dismiss(c.Who)
	case ForgetPerson:
		w.dismiss(owner(c.Who.First()))
	}
	w.readOwners(s)
}

func (w *accessTwin) addKey(who id.Identity, key id.Fingerprint) {
	for other, owner := range w.owners {
		if owner == who && w.listed[other] {
			w.listed[key] = true
		}
	}
	if key.Own() != who {
		delete(w.operators, key.Own())
	}
}

func (w *accessTwin) unlist(who id.Identity) {
	maps.DeleteFunc(w.listed, func(key id.Fingerprint, _ bool) bool { return w.owners[key] == who })
}

func (w *accessTwin) dismiss(who id.Identity) {
	w.unlist(who)
	delete(w.operators, who)
	delete(w.team, who)
}

// differs returns the first difference between a story's state and the twin.
func (w *accessTwin) differs(st *story) string {
	if got, want := listedKeys(st.s), slices.Sorted(maps.Keys(w.listed)); !slices.Equal(got, want) {
		return fmt.Sprintf("the list is %v, the twin's %v", got, want)
	}
	want := slices.DeleteFunc(drawnKeys(), func(key id.Fingerprint) bool { return !w.listed[key] && !w.operators[w.owners[key]] })
	if got := st.admitted(drawnKeys()...); !slices.Equal(got, want) {
		return fmt.Sprintf("%v can log in, at the twin %v", got, want)
	}
	names, team := st.s.Lease().Team(), map[id.Identity]string{}
	for _, n := range names {
		team[n.Owner] = n.Key
	}
	if len(names) != len(w.team) || !maps.Equal(team, w.team) {
		return fmt.Sprintf("the team is %v, the twin's %v", names, w.team)
	}
	return ""
}

// ofLevel4 draws a command about the team or a listed key.
func (c *chaos) ofLevel4() Command {
	switch c.pick(4, "of level 4") {
	case 0:
		return DisallowKey{c.who().First(), alice}
	case 1:
		return LeaveTeam{c.who(), alice}
	}
	return JoinTeam{c.nick(), c.who(), alice}
}

// ofAccess draws a command about keys, the allowlist, operators or names.
func (c *chaos) ofAccess() Command {
	s, who, key := c.session(newA), c.who(), c.who().First()
	all := []Command{
		Allow{Identity: who}, Allow{Identity: who}, Disallow{Identity: who}, AddOperator{Identity: who}, RemoveOperator{who},
		RemoveOperator{who}, c.attach(newA), c.attach(newA), c.ofKeys(s), c.ofKeys(s), c.ofKeys(s), ReserveName{c.nick(), who, ""},
		Release{Session: s}, Detach{Session: s}, Claim{s, c.nick()}, KeepName{s, c.token(s), false}, GiveUp{s, c.token(s), c.nick().Key},
		FreeName{Key: c.nick().Key}, SetKept{Key: c.nick().Key}, RenameName{c.nick().Key, c.nick(), ""},
		AssignKey{who, key, ""}, AssignKey{who, key, ""}, RevokeKey{who, key, ""}, RevokeKey{who, who.First(), ""},
		ForgetPerson{Who: who}, c.ofLevel4(), c.ofLevel4(), c.ofLevel4(),
	}
	all = slices.DeleteFunc(all, func(command Command) bool { return command.Kind().Level() > c.s.Level() })
	return all[c.pick(len(all), "of access")]
}

// Each log begins at an earlier level. The upgrade changes neither the list nor who can log in. After it, the
// twin and the observer check each command, and the keys that can log in are the listed ones and those of operators.
func TestAccessAgreesWithModelAfterAnUpgrade(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	logs := uint64(30)
	if long.Enabled() {
		logs = 90
	}
	accepted := map[Kind]bool{}
	for seed := range logs {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			st := storyAt(t, 1+seed%3)
			st.ok(newA, SetSetting{setting.LimitNames, 20, ""})
			st.ok(newA, SetSetting{setting.LimitSessions, 20, ""})
			st.admitOnly()
			c, eye := newChaos(seeded(seed), st), observe(st.s)
			for range 150 {
				st.watched(eye, st.proposal(newA, c.ofAccess()))
			}
			w := newAccessTwin(st.s)
			if d := w.differs(st); d != "" {
				t.Fatalf("before the upgrade: %s", d)
			}
			var command Command = RaiseLevel{Level: 4}
			for range 150 {
				if st.watched(eye, st.proposal(newA, command)).Answers[0].Code == OK {
					accepted[command.Kind()] = true
					w.follow(command, st.s)
					if d := w.differs(st); d != "" {
						t.Fatalf("after %#v: %s", command, d)
					}
				}
				if c.one(30) {
					st.pass(100 * id.Day)
					counter := uint64(st.index)
					st.watched(eye, propose(Renew{newA, counter, nil}), propose(Renew{newB, counter, nil}), propose(Tick{}))
				}
				command = c.ofAccess()
			}
		})
	}
	for _, k := range []Kind{KindDisallowKey, KindJoinTeam, KindLeaveTeam, KindAddKey, KindAssignKey, KindRemoveKey, KindRevokeKey} {
		if !accepted[k] {
			t.Errorf("no command of kind %d was accepted", k)
		}
	}
}
