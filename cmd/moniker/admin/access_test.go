package admin

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/text/nick"
	"moniker/test/support/long"
	"moniker/test/support/memlog"
)

// TestOnlyListedKeysAndOperatorsLogIn runs a random sequence of operations and checks the guarantees of
// docs/access.md after each step.
func TestOnlyListedKeysAndOperatorsLogIn(t *testing.T) {
	long.SkipIfShort(t, "it runs hundreds of commands")
	long.ReduceRandomCases()
	var keys []id.Fingerprint
	for comment := range strings.FieldsSeq("a b c d e f g") {
		keys = append(keys, keyFingerprint(comment))
	}
	rapid.Check(t, func(rt *rapid.T) {
		level := rapid.SampledFrom([]uint64{fsm.KeyListLevel - 1, fsm.Newest}).Draw(rt, "level")
		h := &accessModel{fakeCluster: newClusterAtLevel(t, level), keys: keys, file: map[id.Fingerprint]string{}}
		h.mustApply(inc1, fsm.SetSetting{Name: setting.LimitSessions, Value: 1000})
		if level < fsm.Newest {
			h.convertRandomOldData(rt)
		}
		rt.Repeat(map[string]func(*rapid.T){
			"": h.checkInvariants,
			"allow": h.randomCommandStep("allow add KEY", "allow add KEY KEY", "allow remove KEY", "allow sync -",
				"operator add KEY", "operator remove KEY", "ban add KEY", "ban remove KEY"),
			"key": h.randomCommandStep("key add NAME KEY", "key remove NAME KEY"),
			"nick": h.randomCommandStep("nick reserve NAME KEY", "nick release NAME", "nick rename NAME NAME", "nick register NAME",
				"nick unregister NAME", "person forget NAME --yes", "person forget KEY --yes"),
			"setting": h.randomCommandStep("setting set allowlist 1", "setting set allowlist 0", "setting set registration.auto 1",
				"setting set limit.keys 2", "setting set limit.allowed 4", "setting set limit.names 1"),
			"edit team":  h.syncEditedTeamFile,
			"write team": h.syncNewTeamFile,
			"login":      h.login,
			"chat":       h.runUserCommand,
			"time":       h.advanceRandomTime,
		})
	})
}

// accessModel is the state machine of the access property test. It uses only a few keys and nicknames, so that random
// commands often affect the same users.
type accessModel struct {
	*fakeCluster
	keys    []id.Fingerprint
	file    map[id.Fingerprint]string // nickname of each key in the last successfully synced team file
	checked id.Index                  // log index at which the invariants were last checked
}

func (m *accessModel) drawKey(t *rapid.T) id.Fingerprint {
	return rapid.SampledFrom(m.keys).Draw(t, "key")
}

func drawName(t *rapid.T) string {
	return rapid.SampledFrom([]string{"ann", "ben", "cat", "dan"}).Draw(t, "name")
}

func mustParseNick(t *rapid.T, name string) lease.Nick {
	n, err := nick.Parse(name)
	if err != nil {
		t.Fatal(err)
	}
	return lease.Nick(n)
}

// maybeInjectFailure randomly arranges for the next admin command to fail midway. It reports whether it injected a
// failure.
func (m *accessModel) maybeInjectFailure(t *rapid.T) bool {
	if rapid.IntRange(0, 3).Draw(t, "failure") < 3 {
		return false
	}
	m.failsFrom = m.Index + id.Index(rapid.IntRange(1, 8).Draw(t, "entries"))
	return true
}

func (m *accessModel) runAdmin(t *rapid.T, line, input string) callResult {
	got := m.runRequest(sshfront.AdminRequest{Args: strings.Fields(line), Stdin: strings.NewReader(input)})
	m.failsFrom, m.refusedKind = 0, 0
	t.Logf("admin %s\n%sexit %d\n%s%s", line, input, got.exit, got.out, got.err)
	return got
}

// randomCommandStep returns a step that runs one of the commands with random keys and nicknames.
func (m *accessModel) randomCommandStep(commands ...string) func(*rapid.T) {
	return func(t *rapid.T) {
		words, input := strings.Fields(rapid.SampledFrom(commands).Draw(t, "command")), ""
		for i, word := range words {
			switch word {
			case "KEY":
				words[i] = string(m.drawKey(t))
			case "NAME":
				words[i] = drawName(t)
			case "-":
				for range 3 {
					input += string(m.drawKey(t)) + "\n"
				}
			}
		}
		m.maybeInjectFailure(t)
		if m.runAdmin(t, strings.Join(words, " "), input).exit == 2 {
			t.Fatal("the command was not understood")
		}
	}
}

// commitLoginWithKey commits a login with the given key, even if the key was removed. A lagging node that has not yet
// applied the removal could propose such a login.
func commitLoginWithKey(log *memlog.Log, key id.Fingerprint, name lease.Nick) (id.Identity, fsm.Code) {
	who, _ := log.State.Keys().Who(key)
	c := fsm.Attach{Session: id.Session{Incarnation: inc1, Number: uint64(log.Index)}, Identity: who, Nick: name}
	if key != who.First() {
		c.By = key
	}
	return who, log.Commit(inc1, c).Answers[0].Code
}

func (m *accessModel) login(t *rapid.T) {
	_, code := commitLoginWithKey(m.Log, m.drawKey(t), mustParseNick(t, drawName(t)))
	t.Logf("login: %v", code)
}

// runUserCommand proposes a random command on behalf of a connected user.
func (m *accessModel) runUserCommand(t *rapid.T) {
	sessions := m.State.Lease().Sessions()
	if len(sessions) == 0 {
		m.login(t)
		return
	}
	s := rapid.SampledFrom(sessions).Draw(t, "session")
	token, proof := m.State.Lease().Nick(s.Nick).Token, keyring.Proof{1, byte(m.Index), byte(m.Index >> 8)}
	own := rapid.SampledFrom(m.State.Keys().Prints(s.Identity)).Draw(t, "own key")
	for _, c := range rapid.SampledFrom([][]fsm.Command{
		{fsm.OpenCode{Session: s.ID, Token: token, Proof: proof}, fsm.AddKey{Key: m.drawKey(t), Proof: proof}},
		{fsm.RemoveKey{Session: s.ID, Token: token, Key: own}},
		{fsm.Detach{Session: s.ID}},
		{fsm.Release{Session: s.ID}},
		{fsm.Claim{Session: s.ID, Nick: mustParseNick(t, drawName(t))}},
		{fsm.ForgetSelf{Session: s.ID, Token: token}},
	}).Draw(t, "commands") {
		t.Logf("%T: %v", c, m.apply(inc1, c).Code)
	}
}

func (m *accessModel) advanceRandomTime(t *rapid.T) {
	team := m.teamNickOwners()
	m.advanceTime(rapid.SampledFrom([]time.Duration{time.Hour, 100 * 24 * time.Hour}).Draw(t, "duration"))
	m.mustApply(0, fsm.Renew{Incarnation: inc1, Counter: uint64(m.Index)})
	m.mustApply(0, fsm.Tick{})
	if after := m.teamNickOwners(); !maps.Equal(team, after) {
		t.Fatalf("time has changed the team from %v to %v", team, after)
	}
}

// convertRandomOldData fills an allowlist of users, as in older data, and raises the level. The keys of a user who has
// several are then inherited.
func (m *accessModel) convertRandomOldData(t *rapid.T) {
	for range rapid.IntRange(0, 8).Draw(t, "old commands") {
		key := m.drawKey(t)
		who, _ := m.State.Keys().Who(key)
		commitLoginWithKey(m.Log, key, mustParseNick(t, drawName(t)))
		c := rapid.SampledFrom([]fsm.Command{
			fsm.Allow{Identity: who}, fsm.AssignKey{Who: who, Key: m.drawKey(t)}, fsm.RevokeKey{Who: who, Key: key},
		}).Draw(t, "old command")
		t.Logf("%T: %v", c, m.apply(inc1, c).Code)
	}
	m.mustApply(inc1, fsm.SetSetting{Name: setting.Allowlist, Value: rapid.Int64Range(0, 1).Draw(t, "allowlist")})
	before := m.keysThatCanLogIn(t)
	m.mustApply(0, fsm.RaiseLevel{Level: fsm.Newest})
	if after := m.keysThatCanLogIn(t); !maps.Equal(before, after) {
		t.Fatalf("the upgrade has changed the logins from %v to %v", before, after)
	}
}

// syncEditedTeamFile randomly adds or deletes lines in the previous team file and syncs it.
func (m *accessModel) syncEditedTeamFile(t *rapid.T) { m.editAndSyncTeam(t, maps.Clone(m.file)) }

// syncNewTeamFile generates a random team file and syncs it.
func (m *accessModel) syncNewTeamFile(t *rapid.T) { m.editAndSyncTeam(t, map[id.Fingerprint]string{}) }

func (m *accessModel) editAndSyncTeam(t *rapid.T, file map[id.Fingerprint]string) {
	for range rapid.IntRange(1, 4).Draw(t, "edits") {
		if key := m.drawKey(t); file[key] != "" && len(file) > 1 {
			delete(file, key)
		} else {
			file[key] = drawName(t)
		}
	}
	line, input := "team sync - --json", ""
	for _, key := range rapid.Permutation(slices.Sorted(maps.Keys(file))).Draw(t, "order") {
		input += file[key] + " " + string(key) + "\n"
	}
	yes := rapid.Bool().Draw(t, "yes")
	if yes {
		line += " --yes"
	}
	confirmed := rapid.SampledFrom([]string{"nobody", drawName(t)}).Draw(t, "confirmed")
	line += " --confirm " + confirmed

	before, team := m.cloneLog(t), m.teamNickOwners()
	fails := m.maybeInjectFailure(t)
	if !fails && rapid.IntRange(0, 3).Draw(t, "refusal") == 3 {
		m.refusedKind = rapid.SampledFrom([]fsm.Kind{fsm.KindJoinTeam, fsm.KindAssignKey, fsm.KindAllow}).Draw(t, "kind")
	}
	got := m.runAdmin(t, line, input)
	if !yes {
		m.checkNoAccountTakeover(t, before.State, file, confirmed)
	}
	m.checkNoKeyMovedOrReturned(t, before.State)
	if strings.Contains(got.err, "nothing was changed, because this file would") {
		if yes || got.exit != 1 || m.Index != before.Index {
			t.Fatal("the sync was refused despite --yes, or has changed something")
		}
		return
	}
	if strings.Contains(got.err, "nothing was changed, because the file has") {
		if int64(len(file)) <= m.State.Settings().Get(setting.LimitAllowed) || got.exit != 1 || m.Index != before.Index {
			t.Fatal("the sync was refused within the limit, or has changed something")
		}
		return
	}
	if fails && got.exit != 0 {
		m.checkInvariants(t)
		if !rapid.Bool().Draw(t, "repeat") {
			return
		}
		hadDoubts := strings.Contains(got.err, "on hold") || strings.Contains(got.err, "was not changed")
		before = m.cloneLog(t)
		got = m.runAdmin(t, line, input)
		if strings.Contains(got.err, "nothing was changed, because this file would") && hadDoubts {
			return
		}
		if got.exit != 0 && !hadDoubts && !failsOnlyForRemovedKeys(got) {
			t.Fatal("the sync cannot be repeated after a failure")
		}
	}
	m.checkLeaversAndDoubts(t, before.State, file, got)
	if got.exit != 0 && !failsOnlyForRemovedKeys(got) {
		return
	}
	m.file = file
	forgotKey := false // the sync has removed so many keys that a listed one fell out of the last limit.keys
	for key := range file {
		if was, _ := before.State.Keys().Key(key); was.Removed { // a removed key stays out
			if _, known := m.State.Keys().Key(key); !known {
				m.checkRemovedKeysAreAtLimit(t, was.Who)
				forgotKey = true
			}
			delete(m.file, key)
		}
	}
	m.checkStateMatchesTeamFile(t)
	for name, was := range team {
		if now, stays := m.teamNickOwners()[name]; stays && now != was {
			t.Fatalf("%s was %s and is %s", name, was, now)
		}
	}
	if forgotKey {
		return
	}
	index := m.Index
	if m.runAdmin(t, line, input).exit != got.exit || m.Index != index {
		t.Fatal("the second run has another exit status, or has changed something")
	}
}

// checkRemovedKeysAreAtLimit checks that the state remembers as many removed keys of a user as it may.
func (m *accessModel) checkRemovedKeysAreAtLimit(t *rapid.T, who id.Identity) {
	var remembered int64
	for _, key := range m.keys {
		if k, _ := m.State.Keys().Key(key); k.Removed && k.Who == who {
			remembered++
		}
	}
	if remembered < m.State.Settings().Get(setting.LimitKeys) {
		t.Fatalf("a removed key of %s was forgotten, although only %d are remembered", who, remembered)
	}
}

func failsOnlyForRemovedKeys(sync callResult) bool {
	return strings.Contains(sync.out, `"in_doubt":[]`) && strings.Contains(sync.err, "lists a removed key")
}

// checkLeaversAndDoubts checks a sync that has run to its end. No key outside the file logs in or has a session. An
// account in doubt has gained nothing, unless a proposal was refused midway.
func (m *accessModel) checkLeaversAndDoubts(t *rapid.T, before *fsm.State, file map[id.Fingerprint]string, got callResult) {
	var result teamSyncJSON
	if err := json.Unmarshal([]byte(got.out), &result); err != nil || got.exit != min(len(result.InDoubt)+len(result.StaysOut), 1) {
		t.Fatalf("exit %d does not match the accounts in doubt and the removed keys: %v", got.exit, err)
	}
	if m.State.Settings().Get(setting.Allowlist) != 1 {
		t.Fatal("the allowlist is off")
	}
	logins := m.keysThatCanLogIn(t)
	for _, s := range m.State.Lease().Sessions() {
		logins[s.Print()] = s.Identity
	}
	for key := range logins {
		if file[key] == "" {
			t.Fatalf("%s is not in the file, and has access", key)
		}
	}
	for _, d := range result.InDoubt {
		if strings.Contains(d.Reason, "was refused") {
			continue
		}
		if m.State.Lease().Row(d.Nick).Team && !before.Lease().Row(d.Nick).Team {
			t.Fatalf("%s is in doubt, and has joined", d.Nick)
		}
		for key, who := range logins {
			if was, valid := before.Keys().Who(key); file[key] == d.Nick && (was != who || !valid || before.UnlistedKey(key)) {
				t.Fatalf("%s is in doubt, and has gained %s", d.Nick, key)
			}
		}
	}
}

// checkNoKeyMovedOrReturned checks that a sync, even a failed one, has neither readmitted a removed key nor given a
// user's key to another user.
func (m *accessModel) checkNoKeyMovedOrReturned(t *rapid.T, before *fsm.State) {
	for _, key := range m.keys {
		was, known := before.Keys().Key(key)
		if now, kept := m.State.Keys().Key(key); known && kept && (now.Who != was.Who || was.Removed && !now.Removed) {
			t.Fatalf("the key was %+v, and is %+v", was, now)
		}
	}
}

// checkNoAccountTakeover checks that a sync without --yes, even a failed one, has added a key only to an account whose
// nickname is confirmed, or whose lines have a key that logged in to it before.
func (m *accessModel) checkNoAccountTakeover(t *rapid.T, before *fsm.State, file map[id.Fingerprint]string, confirmed string) {
	for _, key := range m.keys {
		was, _ := before.Keys().Who(key)
		now, _ := m.State.Keys().Who(key)
		stays := func(k keyring.Key) bool { return file[k.Print] == file[key] && !before.UnlistedKey(k.Print) }
		person, _ := before.Users().Get(now)
		keepsNick := before.Lease().Row(file[key]).Owner == now || person.Nick == file[key]
		if file[key] == "" || file[key] == confirmed || now == was || keepsNick && slices.ContainsFunc(before.Keys().OfUser(now), stays) {
			continue
		}
		// The keys of a new team member form one account, whose identity is derived from one of those keys.
		if _, existed := before.Users().Get(now); existed || file[now.First()] != file[key] {
			t.Fatalf("%s has gained the account %s, which was not %s of the team", key, now, file[key])
		}
	}
}

// checkStateMatchesTeamFile checks that the allowlist, nicknames and sessions match the team file after a successful
// sync.
func (m *accessModel) checkStateMatchesTeamFile(t *rapid.T) {
	log, listed, operators := m.cloneLog(t), m.allowlistedKeys(t), m.operatorKeys()
	names := map[id.Identity]string{}
	for _, key := range m.keys {
		name := m.file[key]
		if name == "" {
			if listed[key] != "" || operators[key] != "" {
				t.Fatalf("%s is not in the file, but is listed or an operator's", key)
			}
			continue
		}
		who, code := commitLoginWithKey(log, key, mustParseNick(t, name))
		if (code == fsm.OK) == m.isBanned(who) || who != m.teamNickOwners()[name] || who != listed[key] || names[who] != "" && names[who] != name {
			t.Fatalf("%s logs in as %s with the nickname %s: %v; the team is %v", key, who, name, code, m.teamNickOwners())
		}
		names[who] = name
	}
	if len(m.teamNickOwners()) != len(names) {
		t.Fatalf("the team is %v, and the file has %v", m.teamNickOwners(), names)
	}
	if _, code := commitLoginWithKey(log, mallory.First(), testNick("mallory")); code != fsm.NotAllowed {
		t.Fatalf("a stranger's login: %v", code)
	}
	for _, s := range m.State.Lease().Sessions() {
		if key := s.Print(); m.file[key] == "" {
			t.Fatalf("%s still has a session", key)
		}
	}
}

func (m *accessModel) checkInvariants(t *rapid.T) {
	if m.checked == m.Index {
		return
	}
	m.checked = m.Index
	if err := m.State.Invariants(); err != nil {
		t.Fatal(err)
	}
	want := m.operatorKeys()
	maps.Copy(want, m.allowlistedKeys(t))
	maps.DeleteFunc(want, func(_ id.Fingerprint, who id.Identity) bool { return m.isBanned(who) })
	if got := m.keysThatCanLogIn(t); !maps.Equal(got, want) {
		t.Fatalf("these keys log in:\n%v\nthe list and the operators have:\n%v", got, want)
	}
}

// cloneLog copies the log's state through a snapshot, so that logins can be tried without affecting the original.
func (m *accessModel) cloneLog(t *rapid.T) *memlog.Log {
	var pieces [][]byte
	err := m.State.Image().Write(func(piece []byte) error {
		pieces = append(pieces, slices.Clone(piece))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	state, err := fsm.Read(func() ([]byte, error) {
		if len(pieces) == 0 {
			return nil, nil
		}
		piece := pieces[0]
		pieces = pieces[1:]
		return piece, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return &memlog.Log{State: state, Index: m.Index, Numbers: maps.Clone(m.Numbers), Now: m.Now, Start: m.Start}
}

// keysThatCanLogIn returns the keys that can log in while the allowlist is enabled, mapped to their users.
func (m *accessModel) keysThatCanLogIn(t *rapid.T) map[id.Fingerprint]id.Identity {
	log, users := m.cloneLog(t), map[id.Fingerprint]id.Identity{}
	log.Commit(inc1, fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	log.Commit(inc1, fsm.SetSetting{Name: setting.LimitNames, Value: 100})
	for i, key := range m.keys {
		if who, code := commitLoginWithKey(log, key, testNick(fmt.Sprint("probe", i))); code == fsm.OK {
			users[key] = who
		}
	}
	return users
}

func (m *accessModel) isBanned(who id.Identity) bool {
	_, banned := m.State.ApplicableBan("", ban.Out, who)
	return banned
}

// teamNickOwners returns the owner of each team nickname.
func (m *accessModel) teamNickOwners() map[string]id.Identity {
	owners := map[string]id.Identity{}
	for _, name := range m.State.Lease().Team() {
		owners[name.Display] = name.Owner
	}
	return owners
}

// allowlistedKeys returns the keys that `allow list` prints, mapped to their users.
func (m *accessModel) allowlistedKeys(t *rapid.T) map[id.Fingerprint]id.Identity {
	var rows []struct {
		Key      id.Fingerprint
		Identity id.Identity
	}
	got := m.runArgs("allow", "list", "--json")
	if err := json.Unmarshal([]byte(got.out), &rows); err != nil {
		t.Fatalf("%v in %v", err, got)
	}
	users := map[id.Fingerprint]id.Identity{}
	for _, row := range rows {
		users[row.Key] = row.Identity
	}
	if len(users) != len(rows) {
		t.Fatalf("a key is listed twice: %v", rows)
	}
	return users
}

// operatorKeys returns the keys of all operators, mapped to their users.
func (m *accessModel) operatorKeys() map[id.Fingerprint]id.Identity {
	users := map[id.Fingerprint]id.Identity{}
	for _, key := range m.keys {
		if who, valid := m.State.Keys().Who(key); valid && m.State.IsOperator(who) {
			users[key] = who
		}
	}
	return users
}
