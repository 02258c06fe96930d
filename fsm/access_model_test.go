package fsm

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// accessModel is a simple reference implementation of login access and team membership from level 4. It applies the
// commands that the real state accepted. The only data that it reads from the real state is the owner of each key.
type accessModel struct {
	closed    bool
	listed    map[id.Fingerprint]bool
	operators map[id.Identity]bool
	team      map[id.Identity]string
	owners    map[id.Fingerprint]id.Identity // the owner of each key before the current command; excludes removed keys
}

// generatorKeys returns the keys that logGenerator uses, in byte order.
func generatorKeys() []id.Fingerprint {
	return []id.Fingerprint{alice.First(), bob.First(), "SHA256:carol", "SHA256:dave", "SHA256:eve"}
}

func newAccessModel(s *State) *accessModel {
	w := &accessModel{listed: map[id.Fingerprint]bool{}, operators: newRoomRecords(s).operators, team: map[id.Identity]string{}}
	for _, key := range allowlistedKeys(s) {
		w.listed[key] = true
	}
	w.closed = readAllowlist(s).enabled
	w.loadKeyOwners(s)
	return w
}

func (m *accessModel) loadKeyOwners(s *State) {
	m.owners = map[id.Fingerprint]id.Identity{}
	for _, key := range generatorKeys() {
		if who, valid := s.Keys().Who(key); valid {
			m.owners[key] = who
		}
	}
}

// applyCommand updates the model for an accepted command. s is the real state after that command.
func (m *accessModel) applyCommand(c Command, s *State) {
	owner := func(key id.Fingerprint) id.Identity {
		if who, valid := m.owners[key]; valid {
			return who
		}
		who, _ := s.Keys().Who(key)
		return who
	}
	switch c := c.(type) {
	case SetSetting:
		m.closed = c.Value == 1
	case Allow:
		m.listed[c.Identity.First()] = true
	case Disallow:
		m.removeUserFromAllowlist(owner(c.Identity.First()))
	case DisallowKey:
		delete(m.listed, c.Key)
	case RevokeKey:
		delete(m.listed, c.Key)
	case RemoveKey:
		delete(m.listed, c.Key)
	case AssignKey:
		m.addKey(c.Who, c.Key)
	case AddKey:
		who, _ := s.Keys().Who(c.Key)
		m.addKey(who, c.Key)
	case AddOperator:
		m.operators[owner(c.Identity.First())] = true
	case RemoveOperator:
		delete(m.operators, owner(c.Identity.First()))
	case JoinTeam:
		m.team[owner(c.Owner.First())] = c.Nick.Key
	case LeaveTeam:
		m.revokeAllAccess(c.Who)
	case ForgetUser:
		m.revokeAllAccess(owner(c.Who.First()))
	}
	m.loadKeyOwners(s)
}

func (m *accessModel) addKey(who id.Identity, key id.Fingerprint) {
	for other, owner := range m.owners {
		if owner == who && m.listed[other] {
			m.listed[key] = true
		}
	}
	if key.Own() != who {
		delete(m.operators, key.Own())
	}
}

func (m *accessModel) removeUserFromAllowlist(who id.Identity) {
	maps.DeleteFunc(m.listed, func(key id.Fingerprint, _ bool) bool { return m.owners[key] == who })
}

func (m *accessModel) revokeAllAccess(who id.Identity) {
	m.removeUserFromAllowlist(who)
	delete(m.operators, who)
	delete(m.team, who)
}

// diff describes the first difference between the real state and the model, or returns "" if they match.
func (m *accessModel) diff(st *harness) string {
	if got, want := allowlistedKeys(st.s), slices.Sorted(maps.Keys(m.listed)); !slices.Equal(got, want) {
		return fmt.Sprintf("the list is %v, the twin's %v", got, want)
	}
	want := slices.DeleteFunc(generatorKeys(), func(key id.Fingerprint) bool {
		owner, valid := m.owners[key]
		return !valid || m.closed && !m.listed[key] && !m.operators[owner]
	})
	if got := st.keysThatCanLogIn(generatorKeys()...); !slices.Equal(got, want) {
		return fmt.Sprintf("%v can log in, at the twin %v", got, want)
	}
	names, team := st.s.Lease().Team(), map[id.Identity]string{}
	for _, n := range names {
		team[n.Owner] = n.Key
	}
	if len(names) != len(m.team) || !maps.Equal(team, m.team) {
		return fmt.Sprintf("the team is %v, the twin's %v", names, m.team)
	}
	return ""
}

// randomLevel4Command returns a random DisallowKey, JoinTeam or LeaveTeam command.
func (g *logGenerator) randomLevel4Command() Command {
	switch g.intN(4, "of level 4") {
	case 0:
		return DisallowKey{g.randomIdentity().First(), alice}
	case 1:
		return LeaveTeam{g.randomIdentity(), alice}
	}
	return JoinTeam{g.randomNick(), g.randomIdentity(), alice}
}

// randomAccessCommand returns a random command that affects keys, the allowlist, operators, nicknames or push topics,
// or a tap.
func (g *logGenerator) randomAccessCommand() Command {
	if g.s.Level() >= 8 && g.oneIn(5) {
		return g.randomTapCommand(upgradedIncA)
	}
	s, who, key := g.randomSession(upgradedIncA), g.randomIdentity(), g.randomIdentity().First()
	all := []Command{
		Allow{Identity: who}, Allow{Identity: who}, Disallow{Identity: who}, AddOperator{Identity: who}, RemoveOperator{who},
		RemoveOperator{who}, g.randomAttach(upgradedIncA), g.randomAttach(upgradedIncA), g.randomKeyCommand(s),
		g.randomKeyCommand(s), g.randomKeyCommand(s), ReserveNick{g.randomNick(), who, ""},
		Release{Session: s}, Detach{Session: s}, Claim{s, g.randomNick()}, KeepNick{s, g.randomToken(s), false}, ReleaseUnusedNick{s, g.randomToken(s), g.randomNick().Key},
		FreeNick{Key: g.randomNick().Key}, SetKept{Key: g.randomNick().Key}, RenameNick{g.randomNick().Key, g.randomNick(), ""},
		AssignKey{who, key, ""}, AssignKey{who, key, ""}, RevokeKey{who, key, ""}, RevokeKey{who, who.First(), ""},
		ForgetUser{Who: who}, g.randomLevel4Command(), g.randomLevel4Command(), g.randomLevel4Command(),
		SetPush{s, g.randomToken(s), profile.On, fmt.Sprint("topic", g.s.Applied())},
	}
	all = slices.DeleteFunc(all, func(command Command) bool { return command.Kind().Level() > g.s.Level() })
	return all[g.intN(len(all), "of access")]
}

// Each random log starts below level 4, and is raised twice. No raise may change the allowlist or the set of keys that
// can log in. After the first raise, the model and the observer check every command. While the allowlist is on, only
// its keys and operators' keys may log in. Every fifth log begins with an allowlist that is off by default.
func TestLoginAccessMatchesReferenceModelAfterUpgrade(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	logs := uint64(30)
	if long.Enabled() {
		logs = 90
	}
	accepted := map[Kind]bool{}
	for seed := range logs {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			st := newHarnessAtLevel(t, 1+seed%3)
			st.mustApply(upgradedIncA, SetSetting{setting.LimitNames, 20, ""})
			st.mustApply(upgradedIncA, SetSetting{setting.LimitSessions, 20, ""})
			if seed%5 != 0 {
				st.enableAllowlistFor()
			}
			c, obs := newLogGenerator(seededSource(seed), st), newObserver(st.s)
			for range 150 {
				st.applyObserved(obs, st.nextProposal(upgradedIncA, c.randomAccessCommand()))
			}
			w := newAccessModel(st.s)
			if d := w.diff(st); d != "" {
				t.Fatalf("before the upgrade: %s", d)
			}
			var command Command = RaiseLevel{Level: []uint64{4, 4, 6, Newest}[seed%4]}
			for i := range 150 {
				if st.applyObserved(obs, st.nextProposal(upgradedIncA, command)).Answers[0].Code == OK {
					accepted[command.Kind()] = true
					w.applyCommand(command, st.s)
					if d := w.diff(st); d != "" {
						t.Fatalf("after %#v: %s", command, d)
					}
				}
				if c.oneIn(30) {
					st.advanceTime(100 * id.Day)
					counter := uint64(st.index)
					st.applyObserved(obs, sampleProposal(Renew{upgradedIncA, counter, nil}), sampleProposal(Renew{upgradedIncB, counter, nil}), sampleProposal(Tick{}))
				}
				switch {
				case i == 75:
					command = RaiseLevel{Level: Newest}
				case i > 75 && c.oneIn(30):
					command = SetSetting{setting.Allowlist, int64(c.intN(2, "closed")), ""}
				default:
					command = c.randomAccessCommand()
				}
			}
		})
	}
	for _, k := range []Kind{KindDisallowKey, KindJoinTeam, KindLeaveTeam, KindAddKey, KindAssignKey, KindRemoveKey, KindRevokeKey, KindSetPush, KindTap} {
		if !accepted[k] {
			t.Errorf("no command of kind %d was accepted", k)
		}
	}
}
