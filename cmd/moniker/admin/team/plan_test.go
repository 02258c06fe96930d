package team

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/nick"
	"moniker/test/support/memlog"
)

// testKeys has one letter for each key of these tests. The key p stands for an authority and a principal.
const testKeys = "abcdep"

func testKey(letter rune) id.Fingerprint { return id.Fingerprint("SHA256:" + string(letter)) }

// testCluster is a real state machine that runs the steps of a scenario.
type testCluster struct {
	*memlog.Log
	t *testing.T
}

func newTestCluster(t *testing.T) testCluster {
	c := testCluster{memlog.New(time.Unix(1e9, 0)), t}
	c.Commit(0, fsm.Bootstrap{Cluster: "c1", Node: "SHA256:n1", Name: "n1", Peer: "n1:1", SSH: "n1:2", Level: fsm.Newest})
	c.Commit(0, fsm.Register{Node: "SHA256:n1", Incarnation: 1, Peer: "n1:1", SSH: "n1:2", Version: fsm.Newest})
	c.Commit(1, fsm.SetSetting{Name: setting.Allowlist}) // the first sync closes it
	return c
}

func (c testCluster) nick(typed string) nick.Nickname {
	name, err := nick.Parse(typed)
	if err != nil {
		c.t.Fatal(err)
	}
	return name
}

// step runs a command such as "ban a", or else a sync. It reports whether the state machine accepted the step.
func (c testCluster) step(line string) bool {
	c.Now++
	words := strings.Fields(line)
	if strings.Contains(line, ":") {
		c.sync(line)
		return true
	}
	key, last := testKey(rune(words[1][0])), words[len(words)-1]
	who, _ := c.State.Keys().Who(key)
	var command fsm.Command
	switch words[0] {
	case "login":
		command = fsm.Attach{Session: id.Session{Incarnation: 1, Number: uint64(c.Index)}, Identity: who, By: key, Nick: lease.Nick(c.nick(last))}
	case "operator":
		command = fsm.AddOperator{Identity: who}
	case "revoke":
		command = fsm.RevokeKey{Who: who, Key: key}
	case "free":
		command = fsm.DisownKey{Who: who, Key: key}
	case "disallow":
		command = fsm.DisallowKey{Key: key}
	case "ban":
		command = fsm.Ban{What: ban.Out, Subject: string(who)}
	case "forget":
		command = fsm.ForgetUser{Who: who}
	default:
		command = fsm.SetSetting{Name: setting.Name(words[0]), Value: int64(last[0] - '0')}
	}
	return c.Commit(1, command).Answers[0].Code == fsm.OK
}

// parseSync parses a sync such as "ann:ab ben: +ann --yes", in which ann has two keys and is confirmed.
func (c testCluster) parseSync(line string) (users []*User, caller Caller) {
	for i, word := range strings.Fields(line) {
		switch name, letters, isUser := strings.Cut(word, ":"); {
		case isUser:
			user := &User{Nick: c.nick(name)}
			for _, letter := range letters {
				key := pubkey.Key{Print: testKey(letter)}
				if letter == 'p' {
					key.Principal = "someone@example.org"
				}
				user.Keys = append(user.Keys, pubkey.NamedKey{Key: key, Nick: name, Line: i + 1})
			}
			users = append(users, user)
		case word == "--yes":
			caller.Yes = true
		default:
			caller.Confirmed = append(caller.Confirmed, word[1:])
		}
	}
	return users, caller
}

func (c testCluster) apply(changes []Change) {
	for _, change := range changes {
		for _, command := range change.Commands {
			if code := c.Commit(1, command).Answers[0].Code; code != fsm.OK {
				c.t.Fatalf("%#v was refused: %v", command, code)
			}
		}
	}
}

// sync applies a plan, and checks the rules that hold for every sync.
func (c testCluster) sync(line string) Plan {
	users, caller := c.parseSync(line)
	before, plan := c.logins(), NewPlan(c.State, users, caller)
	members, couldLogIn := c.State.Lease().Team(), map[id.Identity]bool{}
	for _, name := range members {
		couldLogIn[name.Owner] = !c.State.Unlisted(name.Owner)
	}
	c.apply(slices.Concat(plan.Nicks, plan.Additions))
	if removals := Removals(c.State, users, caller); !reflect.DeepEqual(removals, plan.Removals) {
		c.t.Fatalf("%s: the removals are %v, and the forecast was %v", line, removals, plan.Removals)
	}
	c.apply(slices.Concat(plan.Removals, plan.Enforcement))
	var lockout Lockout
	for _, name := range members {
		if !c.State.Unlisted(name.Owner) {
			lockout.In++
		} else if couldLogIn[name.Owner] {
			lockout.Out = append(lockout.Out, name.Display)
		}
	}
	if len(members) > 0 && !reflect.DeepEqual(lockout, plan.Lockout) {
		c.t.Fatalf("%s: the lockout is %v, and the forecast was %v", line, lockout, plan.Lockout)
	}
	listedFor := map[id.Fingerprint][]string{}
	keyless := map[string]bool{}
	for _, user := range users {
		keyless[user.Nick.Display] = len(user.Keys) == 0
		for _, k := range user.Keys {
			listedFor[k.Print] = append(listedFor[k.Print], k.Nick)
		}
	}
	for letter, who := range c.logins() {
		names := listedFor[testKey(letter)]
		name, member := c.State.TeamNick(who)
		switch {
		case !member && c.State.IsOperator(who):
			c.t.Fatalf("%s: the key %c is an operator outside the team", line, letter)
		case before[letter] == who && keyless[name.Display] && len(names) == 0:
		case before[letter] == who && letter != 'p' && slices.Contains(names, name.Display):
		case len(names) != 1:
			c.t.Fatalf("%s: the key %c logs in", line, letter)
		case slices.ContainsFunc(plan.Doubts, func(d Doubt) bool { return d.Nick == names[0] }):
			if before[letter] != who {
				c.t.Fatalf("%s: %s is in doubt, and has gained the key %c", line, names[0], letter)
			}
		case name.Display != names[0]:
			c.t.Fatalf("%s: the key %c logs in as %q", line, letter, name.Display)
		}
	}
	return plan
}

// logins returns the identity of each key that can log in.
func (c testCluster) logins() map[rune]id.Identity {
	all := map[rune]id.Identity{}
	for _, letter := range testKeys {
		who, valid := c.State.Keys().Who(testKey(letter))
		if _, banned := c.State.ApplicableBan("", ban.Out, who); valid && !banned && !c.State.UnlistedKey(testKey(letter)) {
			all[letter] = who
		}
	}
	return all
}

// access describes who logs in, in the notation of a sync. Users outside the team are "-", and operators have a "*".
func (c testCluster) access() string {
	logins, keys := c.logins(), map[string]string{}
	for _, letter := range slices.Sorted(maps.Keys(logins)) {
		name, _ := c.State.TeamNick(logins[letter])
		label := cmp.Or(name.Display, "-")
		if c.State.IsOperator(logins[letter]) {
			label += "*"
		}
		keys[label] += string(letter)
	}
	var words []string
	for _, label := range slices.Sorted(maps.Keys(keys)) {
		words = append(words, label+":"+keys[label])
	}
	return strings.Join(words, " ")
}

// scenarios lists syncs with their past. In doubts, a question has a "?". text is part of a doubt or warning.
var scenarios = []struct {
	name, past, sync, access, doubts, text string
}{
	{name: "return", past: "ann:a cy:c eve:e; ann:a eve:e", sync: "ann:a cy:c dan:d", access: "ann:a dan:d", doubts: "cy?", text: "cy would return"},
	{name: "one of two confirmed", past: "ben:b cy:c; ann:a; operator d", sync: "ben:b cy:c +CY", access: "cy:c", doubts: "ben?"},
	{name: "mistyped consent", past: "cy:c; eve:e", sync: "cy:c +cx", doubts: "cy?", text: `"cx" is not a nickname in the file`},
	{name: "yes", past: "ann:ab cy:c; ann:a; operator d", sync: "ann:ab cy:c --yes", access: "ann:a cy:c", text: "admin key add ann SHA256:b"},
	{name: "locked out", past: "ben:b eve:e; login b ben; disallow b", sync: "ben:bc", doubts: "ben?", text: "ben would return"},
	{name: "locked out before the first login", past: "ben:b; disallow b", sync: "ben:b", doubts: "ben?"},
	{name: "one key replaced", past: "ann:ab; operator a", sync: "ann:bc", access: "ann*:bc"},
	{name: "all keys replaced", past: "ann:ab; operator a", sync: "ann:c", doubts: "ann?", text: "nick release ann"},
	{name: "all keys replaced, confirmed", past: "ann:ab; operator a", sync: "ann:c +ann", access: "ann*:c"},
	{name: "rename", past: "ben:bc eve:e; operator b", sync: "bob:bd", access: "ben*:b", doubts: "bob?", text: "would get the nickname bob"},
	{name: "rename beside a lost key", past: "ben:bc; revoke c", sync: "bob:bc +bob", access: "bob:b", text: "stays out"},
	{name: "key lost during a rename", past: "ben:bc; bob:b", sync: "bob:bc +bob", access: "bob:b", text: "stays out"},
	{name: "rename by a lost key", past: "ben:bc; revoke c", sync: "bob:c +bob", doubts: "bob", text: "only keys that were removed"},
	{name: "old file", past: "ann:a; ann:b +ann", sync: "ann:a", doubts: "ann", text: "admin key add"},
	{name: "old file confirmed", past: "ann:a; ann:b +ann; ann:a", sync: "ann:a --yes", doubts: "ann"},
	{name: "old file corrected", past: "ann:a; login a ann; ann:b +ann; ann:a", sync: "ann:b +ann", access: "ann:b"},
	{name: "key replaced in two steps", past: "ann:a; ann:b; ann:b +ann", sync: "ann:ab --yes", access: "ann:b", text: "stays out"},
	{name: "leaver's key under a member", past: "ann:a eve:e; operator e", sync: "ann:ae --yes", access: "ann:a", doubts: "ann", text: "belongs to eve"},
	{name: "member's key under another", past: "ann:a ben:bc", sync: "ann:ac ben:b --yes", access: "ann:a ben:b", doubts: "ann", text: "key add ann SHA256:c"},
	{name: "member's further nickname", past: "ann:a eve:e; login a zoe", sync: "zoe:c ann:ab", access: "ann:ab", doubts: "zoe", text: "nick release zoe"},
	{name: "leaver's further nickname", past: "eve:e; login e zoe; operator e", sync: "zoe:c --yes", doubts: "zoe", text: "nick release zoe"},
	{name: "wrong rename at a return", past: "bob:b; ann:a; bobx:b --yes", sync: "bob:c", doubts: "bob", text: "put one of its keys"},
	{name: "wrong rename at a return, undone", past: "bob:b; ann:a; bobx:b --yes; bob:c", sync: "bob:bc +bob", access: "bob:bc"},
	{name: "nickname reused in a rename", past: "ann:a", sync: "ann:b anna:a", doubts: "ann? anna", text: "nick release ann"},
	{name: "look-alike", past: "bill:b", sync: "bi1l:c", doubts: "bi1l", text: "looks like"},
	{name: "banned key", past: "ann:a; ban b", sync: "ann:b", doubts: "ann", text: "ban remove"},
	{name: "operator's last key", past: "ann:a; operator a; limit.keys 1", sync: "ann:b +ann", doubts: "ann", text: "limit.keys 2"},
	{name: "full allowlist", past: "limit.allowed 2", sync: "ann:a ben:bc dan:d", access: "ann:a dan:d", doubts: "ben", text: "limit.allowed 4"},
	{name: "first sync", past: "login a ann; login b ben; login e eve", sync: "ann:ac ben:d", access: "ann:ac", doubts: "ben?"},
	{name: "first sync with a rename", past: "login a ann", sync: "anna:ac", access: "-:a", doubts: "anna?"},
	{name: "stranger without a key", past: "ann:a eve:e; ann:a", sync: "ann:a ben: eve:", access: "ann:a", doubts: "ben eve"},
	{name: "member without a key", past: "ben:bc eve:e; operator b", sync: "ben: --yes", access: "ben*:bc", doubts: "ben", text: "no usable key"},
	{name: "keys are back", past: "ben:bc; login b ben; ben:", sync: "ben:b", access: "ben:b"},
	{name: "member's key copied", past: "ann:a ben:b eve:e", sync: "ben:ba ann:a", access: "ann:a ben:b", doubts: "ben", text: "another nickname"},
	{name: "new key twice", past: "ann:a eve:e", sync: "ann:ac cy:c --yes", access: "ann:a", doubts: "ann cy"},
	{name: "operator in doubt", past: "login e erin; operator e", sync: "erin:d", doubts: "erin?"},
	{name: "operator joins", past: "operator b", sync: "ann:ab", access: "ann*:ab"},
	{name: "two operators join as one", past: "operator a; operator b", sync: "ann:ab", access: "ann*:ab"},
	{name: "principal twice", past: "ann:ap", sync: "ann:ap ben:p --yes", access: "ann:a", doubts: "ann ben", text: "principal"},
	{name: "operator's principal twice", past: "ann:ap; operator a", sync: "ann:ap ben:p", access: "ann*:a", doubts: "ann ben"},
	{name: "only principal corrected", past: "ann:p; login p ann; ann:p ben:p", sync: "ann:p +ann", access: "ann:p"},
	{name: "misfiled", past: "ann:ap", sync: "ann:a ben:p --yes", access: "ann:a", doubts: "ben", text: "key add ben SHA256:p"},
	{name: "misfiled, and freed", past: "ann:ap; ann:a ben:p; free p", sync: "ann:a ben:p", access: "ann:a ben:p"},
	{name: "misfiled under a member without a key", past: "ann:ab", sync: "ann: ben:b", access: "ann:a", doubts: "ann ben"},
	{name: "misfiled while locked out, and corrected", past: "ann:ab; ann:c; ann: ben:b", sync: "ann:ab +ann", access: "ann:ab"},
	{name: "misfiled under an operator", past: "ann:ab; operator a", sync: "ann:a ben:b +ben", access: "ann*:a", doubts: "ben"},
	{name: "misfiled under a leaver", past: "ann:ap; cy:c", sync: "ann: ben:p +ben", doubts: "ann ben", text: "key add ben"},
	{name: "misfiled key alone under a member", past: "ann:ab ben:c", sync: "ann:a ben:b", access: "ann:a", doubts: "ben", text: "nick release ben"},
	{name: "keys swapped", past: "ann:ac ben:bd", sync: "ann:ad ben:bc --yes", access: "ann:a ben:b", doubts: "ann ben"},
	{name: "first keys swapped", past: "ann:a ben:b", sync: "ann:b ben:a --yes", doubts: "ann ben", text: "keeps its first key"},
	{name: "removed principal", past: "ann:ap; ann:a", sync: "ann:ap --yes", access: "ann:a", text: "was removed"},
}

func TestDoubtHoldsUpOnlyItsAccount(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			c := newTestCluster(t)
			for step := range strings.SplitSeq(s.past, "; ") {
				if !c.step(step) {
					t.Fatalf("%q was refused", step)
				}
			}
			for run := 1; run <= 3; run++ { // a job repeats the sync
				plan := c.sync(s.sync)
				var names []string
				for _, d := range plan.Doubts {
					if d.Question {
						d.Nick += "?"
					}
					names = append(names, d.Nick)
				}
				text := fmt.Sprint(plan.Doubts, plan.Warnings)
				if c.access() != s.access || strings.Join(names, " ") != s.doubts || !strings.Contains(text, s.text) {
					t.Fatalf("after run %d the access is %q, with %s", run, c.access(), text)
				}
				if run > 1 && len(plan.Changes()) > 0 {
					t.Fatalf("run %d has changes: %v", run, plan.Changes())
				}
			}
		})
	}
}

// FuzzPlan runs arbitrary steps under the checks of testCluster.sync. A step is one byte for its kind, and one byte
// for each key. For a sync, these bytes select the nickname of each key.
func FuzzPlan(f *testing.F) {
	f.Add([]byte("0001123" + "8000000" + "9100000" + "1102345" + "2660011" + "3001123" + "4012301"))
	names := []string{"ann", "ben", "bill", "bi1l"}
	commands := []string{"login", "operator", "revoke", "disallow", "ban", "forget", "limit.keys", "limit.allowed", "limit.names", "allowlist"}
	f.Fuzz(func(t *testing.T, data []byte) {
		const size = 1 + len(testKeys)
		c := newTestCluster(t)
		for b := range slices.Chunk(data[:min(len(data)/size, 30)*size], size) {
			kind, name := b[0]%16, names[b[0]/16%4]
			var line string
			switch {
			case kind >= 12:
				line = fmt.Sprint(commands[kind-6], " ", b[1]%5)
			case kind >= 6:
				line = fmt.Sprintf("%s %c %s", commands[kind-6], testKeys[b[1]%6], name)
			default:
				keys := map[string]string{name: ""}
				for i, letter := range testKeys {
					if n := int(b[1+i] % 8); n < len(names) {
						keys[names[n]] += string(letter)
					}
				}
				if kind == 5 && !strings.Contains(keys[name], "p") {
					keys[name] += "p"
				}
				if _, listed := keys["bill"]; listed {
					delete(keys, "bi1l") // Parse refuses look-alikes within a file
				}
				for _, user := range slices.Sorted(maps.Keys(keys)) {
					line += user + ":" + keys[user] + " "
				}
				line += []string{"", "--yes", "+" + name}[kind%3]
			}
			t.Log(line)
			c.step(line)
		}
	})
}
