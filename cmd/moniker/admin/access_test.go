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
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/nick"
	"moniker/test/long"
	"moniker/test/memlog"
)

// TestOnlyListedKeysAndOperatorsLogIn checks the promises of docs/access.md after each step of a random history.
func TestOnlyListedKeysAndOperatorsLogIn(t *testing.T) {
	long.FewerRandomCases()
	var keys []id.Fingerprint
	for _, comment := range strings.Fields("a b c d e f g") {
		keys = append(keys, printOf(comment))
	}
	rapid.Check(t, func(rt *rapid.T) {
		h := &accessHistory{fake: empty(t), keys: keys, file: map[id.Fingerprint]string{}}
		h.ok(0, fsm.RaiseLevel{Level: rapid.SampledFrom([]uint64{3, fsm.Newest}).Draw(rt, "level")})
		h.ok(inc1, fsm.SetSetting{Name: setting.LimitSessions, Value: 1000})
		rt.Repeat(map[string]func(*rapid.T){
			"": h.check,
			"allow": h.oneOf("allow add KEY", "allow add KEY KEY", "allow remove KEY", "allow sync -",
				"operator add KEY", "operator remove KEY"),
			"key": h.oneOf("key add NAME KEY", "key remove NAME KEY"),
			"nick": h.oneOf("nick reserve NAME KEY", "nick release NAME", "nick rename NAME NAME", "nick register NAME",
				"nick unregister NAME", "person forget NAME --yes", "person forget KEY --yes"),
			"setting": h.oneOf("setting set allowlist 1", "setting set allowlist 0", "setting set registration.auto 1",
				"setting set limit.keys 2", "setting set limit.allowed 4", "setting set limit.names 1"),
			"edit team":  h.editTeam,
			"write team": h.writeTeam,
			"login":      h.login,
			"chat":       h.chat,
			"time":       h.passTime,
			"upgrade":    h.upgrade,
		})
	})
}

// accessHistory is a cluster with so few keys and names that random commands meet.
type accessHistory struct {
	*fake
	keys    []id.Fingerprint
	file    map[id.Fingerprint]string // the names of the keys at the last successful team sync
	checked id.Index                  // the last entry that check has seen
}

func (h *accessHistory) drawKey(t *rapid.T) id.Fingerprint {
	return rapid.SampledFrom(h.keys).Draw(t, "key")
}

func drawName(t *rapid.T) string {
	return rapid.SampledFrom([]string{"ann", "ben", "cat", "dan"}).Draw(t, "name")
}

func parsedNick(t *rapid.T, name string) lease.Nick {
	n, err := nick.Parse(name)
	if err != nil {
		t.Fatal(err)
	}
	return lease.Nick(n)
}

// drawFailure may make the next admin command fail midway, and reports whether it does so.
func (h *accessHistory) drawFailure(t *rapid.T) bool {
	if rapid.IntRange(0, 3).Draw(t, "failure") < 3 {
		return false
	}
	h.failsFrom = h.Index + id.Index(rapid.IntRange(1, 8).Draw(t, "entries"))
	return true
}

func (h *accessHistory) admin(t *rapid.T, line, input string) result {
	got := h.call(Request{Args: strings.Fields(line), Stdin: strings.NewReader(input)})
	h.failsFrom = 0
	t.Logf("admin %s\n%sexit %d\n%s%s", line, input, got.exit, got.out, got.err)
	return got
}

// oneOf returns a step that runs one of the commands with random keys and names.
func (h *accessHistory) oneOf(commands ...string) func(*rapid.T) {
	return func(t *rapid.T) {
		words, input := strings.Fields(rapid.SampledFrom(commands).Draw(t, "command")), ""
		for i, word := range words {
			switch word {
			case "KEY":
				words[i] = string(h.drawKey(t))
			case "NAME":
				words[i] = drawName(t)
			case "-":
				for range 3 {
					input += string(h.drawKey(t)) + "\n"
				}
			}
		}
		h.drawFailure(t)
		if h.admin(t, strings.Join(words, " "), input).exit == 2 {
			t.Fatal("the command was not understood")
		}
	}
}

// attachKey logs in as a node does. It also proposes a removed key, as a node may that is behind.
func attachKey(log *memlog.Log, key id.Fingerprint, name lease.Nick) (id.Identity, fsm.Code) {
	who, _ := log.State.Keys().Who(key)
	c := fsm.Attach{Session: id.Session{Incarnation: inc1, Number: uint64(log.Index)}, Identity: who, Nick: name}
	if key != who.First() {
		c.By = key
	}
	return who, log.Commit(inc1, c).Answers[0].Code
}

func (h *accessHistory) login(t *rapid.T) {
	_, code := attachKey(h.Log, h.drawKey(t), parsedNick(t, drawName(t)))
	t.Logf("login: %v", code)
}

// chat proposes the command of a connected user.
func (h *accessHistory) chat(t *rapid.T) {
	sessions := h.State.Lease().Sessions()
	if len(sessions) == 0 {
		h.login(t)
		return
	}
	s := rapid.SampledFrom(sessions).Draw(t, "session")
	token, proof := h.State.Lease().Name(s.Nick).Token, keyring.Proof{1, byte(h.Index), byte(h.Index >> 8)}
	own := rapid.SampledFrom(h.State.Keys().Prints(s.Identity)).Draw(t, "own key")
	for _, c := range rapid.SampledFrom([][]fsm.Command{
		{fsm.OpenCode{Session: s.ID, Token: token, Proof: proof}, fsm.AddKey{Key: h.drawKey(t), Proof: proof}},
		{fsm.RemoveKey{Session: s.ID, Token: token, Key: own}},
		{fsm.Detach{Session: s.ID}},
		{fsm.Release{Session: s.ID}},
		{fsm.Claim{Session: s.ID, Nick: parsedNick(t, drawName(t))}},
		{fsm.ForgetSelf{Session: s.ID, Token: token}},
	}).Draw(t, "commands") {
		t.Logf("%T: %v", c, h.do(inc1, c).Code)
	}
}

func (h *accessHistory) passTime(t *rapid.T) {
	team := h.team()
	h.pass(rapid.SampledFrom([]time.Duration{time.Hour, 100 * 24 * time.Hour}).Draw(t, "duration"))
	h.ok(0, fsm.Renew{Incarnation: inc1, Counter: uint64(h.Index)})
	h.ok(0, fsm.Tick{})
	if after := h.team(); !maps.Equal(team, after) {
		t.Fatalf("time has changed the team from %v to %v", team, after)
	}
}

func (h *accessHistory) upgrade(t *rapid.T) {
	if h.State.Level() == fsm.Newest {
		h.editTeam(t)
		return
	}
	before := h.logins(t)
	h.ok(0, fsm.RaiseLevel{Level: fsm.Newest})
	if after := h.logins(t); !maps.Equal(before, after) {
		t.Fatalf("the upgrade has changed the logins from %v to %v", before, after)
	}
}

// editTeam adds or deletes some lines of the last file.
func (h *accessHistory) editTeam(t *rapid.T) { h.syncEdited(t, maps.Clone(h.file)) }

// writeTeam begins a new file.
func (h *accessHistory) writeTeam(t *rapid.T) { h.syncEdited(t, map[id.Fingerprint]string{}) }

func (h *accessHistory) syncEdited(t *rapid.T, file map[id.Fingerprint]string) {
	for range rapid.IntRange(1, 4).Draw(t, "edits") {
		if key := h.drawKey(t); file[key] != "" && len(file) > 1 {
			delete(file, key)
		} else {
			file[key] = drawName(t)
		}
	}
	line, input := "team sync -", ""
	for _, key := range rapid.Permutation(slices.Sorted(maps.Keys(file))).Draw(t, "order") {
		input += file[key] + " " + string(key) + "\n"
	}
	yes := rapid.Bool().Draw(t, "yes")
	if yes {
		line += " --yes"
	}

	before, team := h.fork(t), h.team()
	fails := h.drawFailure(t)
	got := h.admin(t, line, input)
	if !yes {
		h.checkNoAccountIsGiven(t, before.State, team, file)
	}
	if got.exit != 0 {
		if h.Index == before.Index {
			return
		}
		if !fails {
			t.Fatal("the sync has failed after it had proposed something")
		}
		h.check(t)
		if !rapid.Bool().Draw(t, "repeat") {
			return
		}
		if h.admin(t, line, input).exit != 0 {
			t.Fatal("the sync cannot be repeated after a failure")
		}
	}
	h.file = file
	if !yes { // a removed key stays out
		maps.DeleteFunc(h.file, func(key id.Fingerprint, _ string) bool {
			_, valid := before.State.Keys().Who(key)
			return !valid
		})
	}
	h.checkFileHolds(t, yes)
	for name, was := range team {
		if now, stays := h.team()[name]; stays && now != was {
			t.Fatalf("%s was %s and is %s", name, was, now)
		}
	}
	index := h.Index
	if h.admin(t, line, input).exit != 0 || h.Index != index {
		t.Fatal("the second run has failed or changed something")
	}
}

// checkNoAccountIsGiven checks a sync without --yes, also one that has failed.
func (h *accessHistory) checkNoAccountIsGiven(t *rapid.T, before *fsm.State, team map[string]id.Identity, file map[id.Fingerprint]string) {
	for _, key := range h.keys {
		was, wasValid := before.Keys().Who(key)
		now, valid := h.State.Keys().Who(key)
		if now == was && valid && !wasValid && h.logins(t)[key] != "" {
			t.Fatalf("the removed key %s is admitted again", key)
		}
		if file[key] == "" || now == was || now == team[file[key]] {
			continue
		}
		// The keys of a new colleague become one account, which is named after one of them.
		if _, existed := before.People().Get(now); existed || file[now.First()] != file[key] {
			t.Fatalf("%s has gained the account %s, which was not %s of the team", key, now, file[key])
		}
	}
}

// checkFileHolds checks the state after a successful sync.
func (h *accessHistory) checkFileHolds(t *rapid.T, yes bool) {
	log, listed, operators := h.fork(t), h.listed(t), h.operatorKeys()
	names := map[id.Identity]string{}
	for _, key := range h.keys {
		name := h.file[key]
		if name == "" {
			if listed[key] != "" || yes && operators[key] != "" {
				t.Fatalf("%s is not in the file, but is listed or an operator's", key)
			}
			continue
		}
		who, code := attachKey(log, key, parsedNick(t, name))
		if code != fsm.OK || who != h.team()[name] || who != listed[key] || names[who] != "" && names[who] != name {
			t.Fatalf("%s logs in as %s with the name %s: %v; the team is %v", key, who, name, code, h.team())
		}
		names[who] = name
	}
	if len(h.team()) != len(names) {
		t.Fatalf("the team is %v, and the file has %v", h.team(), names)
	}
	if _, code := attachKey(log, mallory.First(), nickOf("mallory")); code != fsm.NotAllowed {
		t.Fatalf("a stranger's login: %v", code)
	}
	for _, s := range h.State.Lease().Sessions() {
		if key := s.Print(); h.file[key] == "" && operators[key] == "" {
			t.Fatalf("%s still has a session", key)
		}
	}
}

func (h *accessHistory) check(t *rapid.T) {
	if h.checked == h.Index {
		return
	}
	h.checked = h.Index
	if err := h.State.Invariants(); err != nil {
		t.Fatal(err)
	}
	want := h.operatorKeys()
	maps.Copy(want, h.listed(t))
	if got := h.logins(t); !maps.Equal(got, want) {
		t.Fatalf("these keys log in:\n%v\nthe list and the operators have:\n%v", got, want)
	}
}

// fork returns a copy of the log, by way of a snapshot, on which logins can be tried.
func (h *accessHistory) fork(t *rapid.T) *memlog.Log {
	var pieces [][]byte
	err := h.State.Image().Write(func(piece []byte) error {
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
	return &memlog.Log{State: state, Index: h.Index, Numbers: maps.Clone(h.Numbers), Now: h.Now, Start: h.Start}
}

// logins returns the keys that get a session while the allowlist is on, with their users.
func (h *accessHistory) logins(t *rapid.T) map[id.Fingerprint]id.Identity {
	log, users := h.fork(t), map[id.Fingerprint]id.Identity{}
	log.Commit(inc1, fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	log.Commit(inc1, fsm.SetSetting{Name: setting.LimitNames, Value: 100})
	for i, key := range h.keys {
		if who, code := attachKey(log, key, nickOf(fmt.Sprint("probe", i))); code == fsm.OK {
			users[key] = who
		}
	}
	return users
}

// team returns the owners of the team's names.
func (h *accessHistory) team() map[string]id.Identity {
	owners := map[string]id.Identity{}
	for _, name := range h.State.Lease().Team() {
		owners[name.Display] = name.Owner
	}
	return owners
}

// listed returns the keys that allow list shows, with their users.
func (h *accessHistory) listed(t *rapid.T) map[id.Fingerprint]id.Identity {
	var rows []struct {
		Key      id.Fingerprint
		Identity id.Identity
	}
	got := h.with("allow", "list", "--json")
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

// operatorKeys returns the keys of the operators, with their users.
func (h *accessHistory) operatorKeys() map[id.Fingerprint]id.Identity {
	users := map[id.Fingerprint]id.Identity{}
	for _, key := range h.keys {
		if who, valid := h.State.Keys().Who(key); valid && h.State.IsOperator(who) {
			users[key] = who
		}
	}
	return users
}
