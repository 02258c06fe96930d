package team

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/test/support/long"
)

func TestRandomSyncsKeepLawsAndAdviceLeadsBack(t *testing.T) {
	long.ReduceRandomCases()
	reached := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			c := newCompany(t, reached)
			for range pick(t, "steps", 1, 2, 3, 4) {
				c.step()
			}
			c.must(c.state().Invariants())
			c.checkCertificates()
			c.count("cases", true)
			if c.count("the advice is followed", c.hasWayBack()) {
				c.repair()
				c.checkAllAreBack()
			}
		})
	})
	for _, situation := range slices.Sorted(maps.Keys(reached)) {
		t.Logf("%5d %s", reached[situation], situation)
		if reached[situation] == 0 && reached["cases"] >= 400 {
			t.Error("no case has reached that situation")
		}
	}
}

// count returns its condition, and counts how often it is true.
func (c *company) count(situation string, is bool) bool {
	c.reached[situation] += 0
	if is {
		c.reached[situation]++
	}
	return is
}

// sync runs a sync and checks all laws. It returns the exit status and the output.
func (c *company) sync(a call, interrupt bool) (exit int, out string) {
	c.learn(a.file)
	before, suspended := c.look(), c.state().LoginsSuspended()
	var finished view
	if interrupt {
		finished = c.planFaults(a)
	}
	var opened []view // each state in which a restored server admits users
	c.applied = func() {
		if suspended && !c.state().LoginsSuspended() {
			opened = append(opened, c.look())
		}
	}
	exit, out = c.run(a)
	after, interrupted := c.look(), c.count("a sync is interrupted", c.faults != nil)
	c.applied, c.faults = func() {}, nil
	c.advice += out
	for _, v := range opened {
		c.checkOnlyFileLogsIn(a.file, before, v)
	}
	if c.count("a restored server stays closed", c.state().LoginsSuspended()) {
		c.require(!c.logsIn(pick(c.T, "visitor", c.second...).credential, "new"), "a restored server admits a key")
	}
	if !interrupted && (printedRefusal.MatchString(out) || exit == 2) {
		c.checkRefusal(a, exit, out, before)
		return exit, out
	}
	if !interrupted {
		finished = after
	}
	c.checkConsent(a, strings.Contains(out, answered+"y"), before, after, finished)
	c.recordKeys(a.file, after, !interrupted)
	c.recordHalfJoined(before, after, interrupted)
	a.key = "" // the caller may have lost their rights
	if interrupted {
		c.require(exit != 0, "an interrupted sync exits with 0")
		if c.count("an interrupted sync is repeated", oneIn(c.T, "repeat", 2)) {
			c.sync(a, false)
			c.require(reflect.DeepEqual(c.look(), finished), "the repeated sync has not finished the interrupted one")
		}
		return exit, out
	}
	c.require(c.count("a restored server opens", opened != nil) == suspended, "logins stay suspended after an applied sync")
	excepted := c.count("a key logs in by an exception", c.checkOnlyFileLogsIn(a.file, before, after))
	c.require(!excepted || exit == 1, "a key logs in by an exception, and the sync exits with %d", exit)
	c.checkStatusReportsKeysThatStayOut(a.file, exit, after)
	if c.count("a sync is run twice", oneIn(c.T, "twice", 3)) {
		c.run(a)
		c.require(len(c.proposed) == 0, "a second identical sync has proposed %v", c.proposed)
	}
	return exit, out
}

// planFaults makes one or two of a command's proposals fail, and returns what the command would achieve otherwise.
func (c *company) planFaults(command call) view {
	finished := c.try(command)
	if len(c.proposed) > 0 {
		slices.Sort(c.proposed)
		c.faults = map[string]bool{}
		for range pick(c.T, "faults", 1, 1, 2) {
			c.faults[pick(c.T, "failing", c.proposed...)] = oneIn(c.T, "applied", 2)
		}
		c.Log("unanswered, and whether applied:", c.faults)
	}
	return finished
}

// checkOnlyFileLogsIn checks that only members log in or are operators, each with their keys in the file. There are two
// exceptions, and it reports whether one applies. A member keeps another key if the file names them without a usable key.
// A newcomer in doubt keeps a key in the file that an interrupted sync has listed before it gave them their nickname.
func (c *company) checkOnlyFileLogsIn(f file, before, now view) (excepted bool) {
	for _, k := range c.known {
		who, logsIn := now.logins[k]
		name := now.names[who]
		isListed := func(l line) bool { // under the account's nickname, or one that waits for consent
			return l.credential == k && (l.nick == name || !slices.Contains(slices.Collect(maps.Values(now.names)), l.nick))
		}
		if !logsIn || (name != "" && f.has(isListed)) {
			continue
		}
		if c.halfJoined[k] && f.has(isListed) && before.logins[k] == who {
			excepted = true
			continue
		}
		isUsable := func(l line) bool {
			shared := f.has(func(other line) bool { return other.print == l.print && other.nick != l.nick })
			owner := c.owners[l.credential]
			return l.nick == name && l.print != "" && !shared && !before.removed[l.credential] && (owner == "" || owner == who)
		}
		isNamed := f.has(func(l line) bool { return l.nick == name })
		c.require(isNamed && !f.has(isUsable) && before.logins[k] == who, "%v logs in, and is not in the file", line{name, k})
		excepted = true
	}
	for who := range now.operators {
		c.require(now.names[who] != "", "%s is an operator, and no member", who)
	}
	return excepted
}

// checkStatusReportsKeysThatStayOut checks that a sync exits with 0 only if every key of its file logs in.
func (c *company) checkStatusReportsKeysThatStayOut(f file, exit int, after view) {
	c.count("a sync is applied with a removed key", f.has(func(l line) bool { return after.removed[l.credential] }))
	for _, l := range f {
		c.require(exit != 0 || l.print == "" || after.logins[l.credential] != "", "%v stays out, and the sync exits with 0", l)
	}
}

// checkConsent checks that no key returns or moves, and that nothing else which needs consent happens without it. A yes
// at the terminal is no consent for an account that passes to only new keys. The yes is for the finished sync, and an
// interrupted one may have listed only the new keys so far.
func (c *company) checkConsent(a call, typedYes bool, before, after, finished view) {
	c.count("a file lists a key that is out", a.file.has(func(l line) bool { return c.out[l.credential] }))
	for _, k := range c.known {
		who, owner := after.logins[k], c.owners[k]
		c.require(who == "" || (!c.out[k] && (owner == "" || owner == who)), "%v has returned or moved without `key add`", k)
	}
	for _, name := range c.passed(before, after) {
		hasOldKey := slices.ContainsFunc(c.known, func(k credential) bool {
			return finished.names[finished.logins[k]] == name && before.holders[k] == finished.logins[k]
		})
		agreed := c.count("an account passes on with an option", a.yes || slices.Contains(a.confirmed, name)) ||
			c.count("an account passes on with a typed yes", typedYes && hasOldKey)
		c.require(agreed, "the account of %s has passed on without consent", name)
	}
	lockedOut, drastic := c.lockout(a, before, after)
	c.require(!drastic || c.count("consent passes a drastic sync", a.yes || typedYes), "the sync has locked out %v, or its caller, without consent", lockedOut)
}

// passed returns the members who log in to an account that has been used, but with a new nickname or only new keys.
func (c *company) passed(before, after view) (names []string) {
	used := slices.Collect(maps.Values(c.owners))
	for who, name := range after.names {
		keys := c.keysOf(after, who)
		keyStays := slices.ContainsFunc(keys, func(k credential) bool { return before.logins[k] == who })
		renamed := before.names[who] != name && before.names[who] != ""
		if slices.Contains(used, who) && (renamed || (len(keys) > 0 && !keyStays)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// recordKeys records whose each key is after a sync, and which keys the sync has put out.
func (c *company) recordKeys(f file, after view, finished bool) {
	for _, k := range c.known {
		if who, logsIn := after.logins[k]; logsIn && after.names[who] != "" {
			if c.owners[k] == "" && who.First() == k.print {
				c.misfiled = c.misfiled || after.names[who] != k.holder || c.accounts[k.holder] != ""
				c.accounts[k.holder] = who
			}
			c.owners[k] = who
		} else if who := c.owners[k]; who != "" && !logsIn && !slices.Contains(f, line{after.names[who], k}) {
			keepsAnother := f.has(func(l line) bool { return after.logins[l.credential] == who })
			c.out[k] = c.out[k] || after.removed[k] || (keepsAnother && finished)
		}
	}
}

// recordHalfJoined records each newcomer's first key that an interrupted sync has listed, while it logs in without a nickname.
func (c *company) recordHalfJoined(before, after view, interrupted bool) {
	for _, k := range c.known {
		who, logsIn := after.logins[k]
		isNew := interrupted && before.logins[k] == "" && c.owners[k] == "" && who.First() == k.print
		c.halfJoined[k] = logsIn && after.names[who] == "" && (isNew || c.halfJoined[k])
	}
}

// checkCertificates checks that no authority of an account admits a key that is out.
func (c *company) checkCertificates() {
	now := c.look()
	for _, k := range c.known {
		for _, p := range c.keysOf(now, c.owners[k]) {
			isTried := c.count("a key that is out is certified", c.out[k] && k.authority == "" && p.authority != "")
			c.require(!isTried || !c.logsIn(p, k.name), "%v logs in with a certificate", k)
		}
	}
}

// lockout returns the members whom a sync locks out. The sync is drastic if these are more than it leaves with a key,
// or if it takes its caller's rights. Without a team, the users on the allowlist count as members.
func (c *company) lockout(a call, before, after view) (lockedOut []string, drastic bool) {
	members, kept := before.names, 0
	if len(members) == 0 {
		members = before.listed
	}
	for who, name := range members {
		if len(c.keysOf(after, who)) > 0 {
			kept++
		} else if len(c.keysOf(before, who)) > 0 {
			lockedOut = append(lockedOut, name)
		}
	}
	slices.Sort(lockedOut)
	caller, _ := c.state().Keys().Who(a.key)
	takesRights := c.count("a sync takes its caller's rights", a.key != "" && !after.operators[caller])
	return lockedOut, c.count("a sync locks out a majority", len(lockedOut) > kept) || takesRights
}

// checkRefusal checks that a sync was refused for a reason, and that it has shown all that --yes would do.
func (c *company) checkRefusal(a call, exit int, out string, before view) {
	c.require(len(c.proposed) == 0 && exit != 0, "a refused sync exits with %d, and has proposed %v", exit, c.proposed)
	isCut := a.file.has(func(l line) bool { return l.text != "" && l.print == "" })
	hasKey := a.file.has(func(l line) bool { return l.print != "" })
	if c.count("a file is invalid", !hasKey || (isCut && exit == 2)) || c.count("the answer is no", strings.Contains(out, answered+"n")) {
		return
	}
	forced := c.try(call{file: a.file, yes: true})
	for _, name := range c.passed(before, forced) {
		if !slices.Contains(a.confirmed, name) {
			c.require(c.count("a refusal has a question", slices.Contains(findAll(printedDoubt, out), name)), "the refusal does not ask about %s", name)
			maps.DeleteFunc(forced.logins, func(_ credential, who id.Identity) bool { return forced.names[who] == name })
			maps.DeleteFunc(forced.operators, func(who id.Identity, _ bool) bool { return forced.names[who] == name })
		}
	}
	lockedOut, drastic := c.lockout(a, before, forced)
	c.require(c.count("a drastic sync is refused", drastic) && !a.yes && exit == 1, "a sync that locks out %v is refused with %d", lockedOut, exit)
	c.require(!strings.Contains(out, answered+"y"), "a sync has asked, and is refused after a yes")
	for _, name := range lockedOut {
		c.require(slices.Contains(findAll(printedWord, out), name), "the refusal does not name %s", name)
	}
}

func (c *company) checkListedFileChangesNoMember() {
	before := c.look()
	_, listed := c.run(call{line: "team list --file"})
	exit, _ := c.run(call{file: file{{nick: listed}}, yes: true}) // the whole text is passed as one line's beginning
	after := c.look()
	c.require(c.count("the listed file is synced", maps.Equal(before.names, after.names)), "the listed file changes the members")
	for who, name := range before.names {
		keys := c.keysOf(before, who)
		c.require(len(keys) == 0 || exit < 2, "the listed file is invalid")
		c.require(slices.Equal(keys, c.keysOf(after, who)) && before.operators[who] == after.operators[who], "the listed file changes %s", name)
	}
}
