package team

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/support/long"
)

var (
	seeds = flag.Uint64("seeds", 0, "the number of seeds")
	from  = flag.Uint64("from", 1, "the first seed")
)

func TestFileDecidesWhoIsWhoAndThereIsAWayBack(t *testing.T) {
	n := *seeds
	if n == 0 {
		n = long.Size[uint64](3, 20, 500)
	}
	var exempt uint64
	for seed := *from; seed < *from+n; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 6))
			c := newCompany(startNode(t), r)
			output := c.syncWrongFiles(r)
			if c.hasFirstKeyUnderWrongNick() {
				exempt++
				c.checkedSync(c.right)
				return
			}
			c.replaceRemovedKeysOfOthers()
			c.repair(output)
			c.checkAllAreBack()
		})
	}
	t.Logf("the second law covers %d of %d seeds", n-exempt, n)
	if n >= 20 && exempt > n/2 {
		t.Error("too few seeds have checked the second law")
	}
}

// syncWrongFiles syncs a few wrong files, and returns the output.
func (c *company) syncWrongFiles(r *rand.Rand) (output string) {
	for range 1 + r.IntN(3) {
		f := withSlips(r, c.right, 1+r.IntN(2))
		if r.IntN(5) == 0 {
			f = withSlips(r, c.old, r.IntN(2))
		}
		_, out := c.checkedSync(f)
		output += out
		if r.IntN(2) == 0 {
			confirmed := slices.DeleteFunc(findAll(printedConsent, out), func(string) bool { return r.IntN(4) == 0 })
			_, out = c.checkedSync(f, confirmed...)
			output += out
		}
		if r.IntN(2) == 0 {
			c.work()
		}
	}
	return output
}

// checkedSync syncs a file, and checks all that holds after every sync.
func (c *company) checkedSync(f file, confirmed ...string) (int, string) {
	c.learn(f)
	before := c.state().Lease().Team()
	hadLeft := map[id.Identity]bool{}
	for _, who := range c.accounts {
		_, member := c.state().TeamName(who)
		hadLeft[who] = !member
	}
	exit, out := c.sync(f, confirmed...)
	c.recordRemovals(f)
	for _, m := range slices.Concat(before, c.state().Lease().Team()) {
		for _, l := range f {
			if f.names(m.Display) && !slices.Contains(f, line{m.Display, l.credential}) && c.accountOf(l.credential) == m.Owner {
				c.Fatalf("first law: %v logs in as %s", l, m.Display)
			}
		}
	}
	for _, k := range c.known {
		who := c.accountOf(k)
		name, _ := c.state().TeamName(who)
		switch {
		case who == "":
		case hadLeft[who] && !slices.Contains(confirmed, name.Display):
			c.Fatalf("%s logs in to a leaver's account without consent", k.name)
		case !f.lists(k) && !slices.Contains(f, line{nick: name.Display}):
			c.Fatalf("%s has left the file, and logs in", k.name)
		case k == c.stolen, k.holder == victim && k.authority != "" && c.certifiedAccount(k, c.stolen) != "":
			c.Fatalf("the stolen key logs in through %s", k.name)
		}
	}
	return exit, out
}

// hasFirstKeyUnderWrongNick reports whether the first exception to the second law applies: a colleague's key has begun
// a second account for them, or their account has another colleague's nickname. It also applies if an account has a
// misspelled nickname and none of the right file's keys, because nothing in that file refers to it.
func (c *company) hasFirstKeyUnderWrongNick() bool {
	for _, l := range c.right {
		owner := c.state().Lease().Row(l.nick).Owner
		if owner != "" && !slices.Contains([]string{l.nick, ""}, c.founderOf(owner)) {
			return true
		}
		if own := c.accounts[l.nick]; own != "" && own != owner && !c.rightFileHasKeyOf(l.nick, own) {
			return true
		}
		_, isFirstKey := c.state().People().Get(l.print.Own())
		if isFirstKey && slices.ContainsFunc(c.accountsOf(l.nick), func(who id.Identity) bool { return who != l.print.Own() }) {
			return true
		}
	}
	return false
}

func (c *company) rightFileHasKeyOf(name string, who id.Identity) bool {
	return slices.ContainsFunc(c.right, func(l line) bool {
		owner, _ := c.state().Keys().Who(l.print)
		return l.nick == name && owner == who
	})
}

// accountsOf returns a colleague's own account, or else the accounts that have a newcomer's nickname or first keys.
func (c *company) accountsOf(name string) (all []id.Identity) {
	if own := c.accounts[name]; own != "" {
		return []id.Identity{own}
	}
	for _, k := range c.known {
		if p, exists := c.state().People().Get(k.print.Own()); exists && (k.holder == name || p.Nick == name) {
			all = append(all, p.ID)
		}
	}
	return all
}

// replaceRemovedKeysOfOthers applies the second exception: a colleague creates a new key if theirs was removed from
// another account, and may be lost.
func (c *company) replaceRemovedKeysOfOthers() {
	for i, l := range c.right {
		owner, _ := c.state().Keys().Who(l.print)
		if c.mayBeLost[l.print] && !slices.Equal(c.accountsOf(l.nick), []id.Identity{owner}) {
			c.right[i].credential = plainKey(l.nick, fmt.Sprint("replacement", i))
		}
	}
}

// checkAllAreBack checks the second law. Authorities certify a key that earlier files have listed.
func (c *company) checkAllAreBack() {
	for _, l := range c.right {
		who := c.accountOf(l.credential)
		if l.authority != "" {
			who = c.certifiedAccount(l.credential, plainKey(l.nick, "laptop"))
		}
		if name, _ := c.state().TeamName(who); name.Display != l.nick || !c.mayHave(l.nick, who) {
			c.Errorf("second law: %v logs in to the account %q of %q", l, who, name.Display)
		}
		if is := c.state().IsOperator(who); is != slices.Contains(c.operators, l.nick) {
			c.Errorf("second law: %s is an operator: %v", l.nick, is)
		}
	}
	for name, who := range c.accounts {
		if c.state().History().Said("#lobby", who) != 1 || !c.state().Rooms().In("#lobby", who) {
			c.Errorf("second law: %s has lost a message or a room", name)
		}
	}
}

func TestKeyUnderOperatorsNickMovesByOneRoundOfAdvice(t *testing.T) {
	ann, bob := plainKey("ann", "laptop"), plainKey("bob", "laptop")
	n := startNode(t)
	n.sync(file{{"ann", ann}, {"ann", bob}})
	n.mustAdmin("operator add ann")
	_, advice := n.sync(fileOf(ann, bob))
	for _, command := range findAll(printedCommand, advice) {
		n.mustAdmin(command)
	}
	_, out := n.sync(fileOf(ann, bob), findAll(printedConsent, advice)...)
	if n.accountOf(bob) != bob.print.Own() || !n.state().IsOperator(n.accountOf(ann)) || !strings.Contains(out, "rights of ann do not move") {
		t.Error("bob has no account, or the rights of ann are lost or not named")
	}
}

func TestMoveToNewAccountWarnsToKeepLinesOfOldOwner(t *testing.T) {
	bob, fay := plainKey("bob", "laptop"), plainKey("fay", "phone")
	n := startNode(t)
	n.sync(file{{"bob", bob}, {"bob", fay}})
	f := file{{"fay", fay}, {nick: "bob"}}
	_, advice := n.sync(f)
	for _, want := range []string{"Do not agree if fay already has an account", "Keep the lines of bob until you have agreed"} {
		if !strings.Contains(advice, want) {
			t.Errorf("the advice lacks %q", want)
		}
	}
	n.sync(f, "fay")
	if n.accountOf(fay) != fay.print.Own() || n.accountOf(bob) != bob.print.Own() {
		t.Error("after the advice, fay or bob does not log in to their own account")
	}
}

func TestReplacementKeyIsAdmittedWhileStolenKeyIsStillListed(t *testing.T) {
	desk, stolen, replacement := plainKey("ann", "desk"), plainKey("ann", "stolen"), plainKey("ann", "replacement")
	n := startNode(t)
	n.sync(fileOf(desk, stolen))
	n.visit(desk, "ann", fsm.RemoveKey{Key: stolen.print}.By)
	for _, f := range []file{fileOf(desk, stolen, replacement), fileOf(stolen, replacement)} {
		exit, out := n.sync(f)
		if exit != 0 || n.accountOf(replacement) != desk.print.Own() || n.accountOf(stolen) != "" || !strings.Contains(out, "stays out") {
			t.Errorf("the sync must admit only the new key, and name the stolen one. It exits with %d:\n%s", exit, out)
		}
	}
}
