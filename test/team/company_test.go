package team

import (
	"math/rand/v2"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
)

const (
	victim = "dee" // has removed a stolen key
	leaver = "eve"
)

// company is a team with a past, and the truth about who is who.
type company struct {
	*node
	old, right file
	accounts   map[string]id.Identity // of the colleagues who have logged in before the first slip
	operators  []string
	stolen     credential
	known      []credential // from all files so far
	mayBeLost  map[id.Fingerprint]bool
}

// newCompany syncs two files. The right file is the third, and has new keys and two newcomers.
func newCompany(n *node, r *rand.Rand) *company {
	c := &company{node: n, accounts: map[string]id.Identity{}, mayBeLost: map[id.Fingerprint]bool{}, stolen: plainKey(victim, "stolen")}
	var current file
	for _, name := range []string{"ann", "bob", "cy", victim, leaver, "fay", "gus"} {
		first, second, third := randomCareer(r, name)
		switch name {
		case victim:
			first = slices.Insert(slices.Clone(first), r.IntN(2), c.stolen)
			if r.IntN(2) == 0 { // a forge lists the stolen key until its owner deletes it there too
				second = append(slices.Clone(second), c.stolen)
			}
		case leaver:
			second, third = nil, nil
		case "fay", "gus":
			first, second = nil, nil
		}
		c.old = append(c.old, fileOf(first...)...)
		current = append(current, fileOf(second...)...)
		c.right = append(c.right, fileOf(third...)...)
	}
	c.sync(c.old)
	for _, l := range c.old {
		if l.credential == c.stolen || c.accounts[l.nick] != "" {
			continue
		}
		c.accounts[l.nick] = c.accountOf(l.credential)
		c.visit(l.credential, l.nick, fsm.Post{Room: "#lobby", Text: "hello"}.By)
		if l.nick == victim {
			c.visit(l.credential, victim, fsm.RemoveKey{Key: c.stolen.print}.By)
		}
		if r.IntN(3) == 0 {
			c.mustAdmin("operator add " + string(l.print))
			c.operators = append(c.operators, l.nick)
		}
	}
	c.sync(current)
	for _, l := range current {
		if admitted := c.accountOf(l.credential) == c.accounts[l.nick]; admitted == (l.credential == c.stolen) {
			c.Fatalf("after the second file, %v logs in: %v", l, admitted)
		}
	}
	c.learn(slices.Concat(c.old, current, c.right))
	return c
}

// randomCareer returns a colleague's credentials in three successive files.
func randomCareer(r *rand.Rand, name string) (first, second, third []credential) {
	laptop, phone, certified, reissued := plainKey(name, "laptop"), plainKey(name, "phone"), pair(name, "ca"), pair(name, "new-ca")
	careers := [][3][]credential{
		{{laptop}, {laptop}, {laptop, phone}},
		{{laptop}, {phone}, {phone}},
		{{laptop, phone}, {laptop, phone}, {laptop, phone}},
		{{laptop}, {laptop, certified}, {certified}},
		{{laptop}, {certified}, {reissued}},
		{{certified}, {certified}, {certified}},
		{{certified}, {certified}, {reissued}},
		{{certified}, {certified, phone}, {certified, phone}},
	}
	career := careers[r.IntN(len(careers))]
	return career[0], career[1], career[2]
}

func (c *company) learn(f file) {
	for _, l := range f {
		if l.print != "" && !slices.Contains(c.known, l.credential) {
			c.known = append(c.known, l.credential)
		}
	}
}

// recordRemovals records the removed plain keys that a synced file does not list.
func (c *company) recordRemovals(synced file) {
	for _, k := range c.known {
		if _, valid := c.state().Keys().Who(k.print); !valid && k.authority == "" && !synced.lists(k) {
			c.mayBeLost[k.print] = true
		}
	}
}

// work lets the colleagues log in with every credential that works, to whichever account.
func (c *company) work() {
	for _, k := range c.known {
		if name, member := c.state().TeamName(c.accountOf(k)); member && k.holder != "" {
			c.visit(k, name.Display)
		}
	}
}

// founderOf returns the colleague who holds the first key of an account, or "" if it is a wrong pair.
func (c *company) founderOf(who id.Identity) string {
	return c.known[slices.IndexFunc(c.known, func(k credential) bool { return k.print == who.First() })].holder
}

// mayHave reports whether an account is a colleague's own, or could become a newcomer's own.
func (c *company) mayHave(name string, who id.Identity) bool {
	if own := c.accounts[name]; own != "" {
		return who == own
	}
	return who != "" && slices.Contains([]string{name, ""}, c.founderOf(who))
}
