package team

import (
	"bytes"
	"maps"
	"slices"

	"pgregory.net/rapid"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/support/fake"
	"moniker/test/support/memlog"
)

// company is a team with a past, and the truth about who is who.
type company struct {
	*node
	first, second, right file
	accounts             map[string]id.Identity // each colleague's first account
	operators            map[string]bool
	known                []credential               // from all files so far
	owners               map[credential]id.Identity // the member as whom each key last logged in
	out                  map[credential]bool        // the keys that a sync has taken from a member who kept another
	halfJoined           map[credential]bool        // the first keys that an interrupted sync has listed, and given no nickname
	advice               string                     // the output of all syncs
	misfiled             bool                       // a key has begun an account under a wrong nickname, or a second account
	reached              map[string]int
}

// newCompany syncs two files. The right file is the third, and has new keys and a newcomer.
func newCompany(t *rapid.T, reached map[string]int) *company {
	c := &company{
		node: startNode(t, pick[uint64](t, "level", fsm.Newest, fsm.Oldest)), reached: reached, accounts: map[string]id.Identity{},
		owners: map[credential]id.Identity{}, out: map[credential]bool{}, halfJoined: map[credential]bool{}, operators: map[string]bool{},
	}
	names := []string{"ann", "bob", "cyd", "dee"}[:pick(t, "colleagues", 1, 2, 3, 3, 4, 4)]
	for _, name := range names {
		career := randomCareer(t, name)
		c.first = append(c.first, fileOf(career[0]...)...)
		c.second = append(c.second, fileOf(career[1]...)...)
		c.right = append(c.right, fileOf(career[2]...)...)
	}
	c.first = append(c.first, fileOf(randomCareer(t, "leaver")[0]...)...)
	c.right = append(c.right, fileOf(randomCareer(t, "newcomer")[2]...)...)
	c.run(call{file: c.first})
	c.learn(append(fileOf(plainKey("outsider", "laptop")), c.first...))
	c.recordKeys(c.first, c.look(), true)
	for i, name := range names {
		who, s := c.accounts[name], id.Session{Incarnation: 1, Number: uint64(1 + i)}
		token := c.log.Commit(1, fsm.Attach{Session: s, Identity: who, By: who.First(), Nick: fake.Name(name)}).Answers[0].Token
		c.log.Commit(1, fsm.Post{Room: "#lobby", Text: "hello"}.By(s, token))
		c.log.Commit(1, fsm.SetPush{Value: "on", Topic: "phone-of-" + name}.By(s, token))
		c.log.Commit(1, fsm.Detach{Session: s})
		c.operators[name] = oneIn(t, "operator", 2)
		if c.operators[name] {
			c.log.Commit(1, fsm.AddOperator{Identity: who})
		}
	}
	c.sync(call{file: c.second, confirmed: names}, false)
	return c
}

// randomCareer returns a colleague's credentials in three successive files.
func randomCareer(t *rapid.T, name string) [3][]credential {
	laptop, phone, certified, reissued := plainKey(name, "laptop"), plainKey(name, "phone"), pair(name, "ca"), pair(name, "new-ca")
	return pick(t, name, [][3][]credential{
		{{laptop}, {laptop}, {laptop, phone}},
		{{laptop}, {phone}, {phone}},
		{{laptop, phone}, {laptop, phone}, {laptop, phone}},
		{{laptop, phone}, {phone}, {phone, certified}},
		{{laptop}, {laptop, certified}, {certified}},
		{{laptop}, {certified}, {reissued}},
		{{certified}, {certified}, {reissued}},
		{{certified}, {certified, phone}, {certified, phone}},
	}...)
}

func (c *company) learn(f file) {
	for _, l := range f {
		if l.print != "" && !slices.Contains(c.known, l.credential) {
			c.known = append(c.known, l.credential)
		}
	}
}

// view shows who may log in. It ignores a suspension of all logins.
type view struct {
	logins    map[credential]id.Identity
	holders   map[credential]id.Identity // also of the keys that are locked out, but not removed
	removed   map[credential]bool
	names     map[id.Identity]string // of the members
	listed    map[id.Identity]string // the users on the allowlist, each with their identity as text
	operators map[id.Identity]bool
}

func (c *company) look() view {
	v := view{
		logins: map[credential]id.Identity{}, holders: map[credential]id.Identity{}, removed: map[credential]bool{},
		names: map[id.Identity]string{}, listed: map[id.Identity]string{}, operators: map[id.Identity]bool{},
	}
	for _, k := range c.known {
		who, valid := c.state().Keys().Who(k.print)
		if !valid {
			v.removed[k] = true
			continue
		}
		v.holders[k] = who
		if _, listed := c.state().Listing(k.print); listed {
			v.listed[who] = string(who)
		}
		if !c.state().UnlistedKey(k.print) {
			v.logins[k] = who
		}
	}
	for _, m := range c.state().Lease().Team() {
		v.names[m.Owner] = m.Display
	}
	for _, o := range c.state().Members().Operators() {
		v.operators[o.ID] = true
	}
	return v
}

// try runs a command on a copy of the state, and returns what it would achieve.
func (c *company) try(command call) view {
	var snapshot bytes.Buffer
	c.must(c.state().Image().Write(func(b []byte) error {
		_, err := snapshot.Write(b)
		return err
	}))
	copied, err := fsm.Read(func() ([]byte, error) { return snapshot.Next(snapshot.Len()), nil })
	c.must(err)
	defer func(log *memlog.Log) { c.log = log }(c.log)
	c.log = &memlog.Log{State: copied, Index: c.log.Index, Numbers: maps.Clone(c.log.Numbers), Now: c.log.Now, Start: c.log.Start}
	c.Log("on a copy:")
	c.run(command)
	return c.look()
}

// keysOf returns the keys that log in to an account.
func (c *company) keysOf(v view, who id.Identity) []credential {
	return slices.DeleteFunc(slices.Clone(c.known), func(k credential) bool { return v.logins[k] != who })
}

// step syncs a random file, sometimes after another event.
func (c *company) step() {
	switch index(c.T, "event", 8) {
	case 1, 2:
		c.state().SuspendLogins()
		c.log.Index = c.state().Applied()
	case 3:
		c.run(call{line: pick(c.T, "outsider", "operator add ", "allow add ") + string(fake.ID("outsider-laptop"))})
	case 4:
		c.checkListedFileChangesNoMember()
	}
	a := call{file: withSlips(c.T, pick(c.T, "file", c.right, c.right, c.right, c.second, c.first))}
	switch consent := pick(c.T, "consent", "", "", "--confirm", "--confirm", "--yes", "--yes", "y", "n", silence); consent {
	case "--yes":
		a.yes = true
	case "--confirm":
		_, out := c.run(call{line: "team sync - --dry-run", file: a.file})
		a.confirmed = slices.DeleteFunc(findAll(printedConsent, out), func(name string) bool { return oneIn(c.T, "doubts "+name, 4) })
	default:
		a.answer = consent
	}
	k, now := pick(c.T, "caller", c.second...).credential, c.look()
	if now.operators[now.logins[k]] && !c.state().LoginsSuspended() {
		a.key = k.print
	}
	c.sync(a, oneIn(c.T, "interrupted", 3))
}
