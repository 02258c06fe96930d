package team

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
)

var (
	printedKeyAdd      = regexp.MustCompile(`moniker admin (key add \S+ SHA256:[\w+/]+)`)
	printedOperatorAdd = regexp.MustCompile(`(?m)moniker admin (operator add .*)$`)
	printedConsent     = regexp.MustCompile(`--confirm (\w+)`)
	printedDoubt       = regexp.MustCompile(`(\w+) is on hold, because`)
	printedRefusal     = regexp.MustCompile(`(?i)nothing was changed`)
	printedWord        = regexp.MustCompile(`(SHA256:[\w+/]+|\w+)`)
)

// findAll returns the distinct values of a pattern's first group.
func findAll(pattern *regexp.Regexp, text string) (found []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// hasWayBack reports whether the advice must lead back. It need not if a first key was misfiled, or if the operator has
// agreed to a wrong rename that the right file cannot undo. That file may have none of the account's keys, or it may
// give the new nickname to another colleague.
func (c *company) hasWayBack() bool {
	return !c.misfiled && !c.right.has(func(l line) bool {
		own, owner := c.accounts[l.nick], c.state().Lease().Row(l.nick).Owner
		hasKey := c.right.has(func(m line) bool { return m.nick == l.nick && c.owners[m.credential] == own })
		name, member := c.state().TeamNick(own)
		isRenamed := owner != own || member && name.Key != l.nick // a leaver who returns renamed keeps the old nickname too
		return isRenamed && (owner != "" && owner != own || !hasKey)
	})
}

// repair syncs the right file and follows the advice, until there is none. It then returns the operators' rights, with
// the commands that any sync has printed.
func (c *company) repair() {
	a := call{file: c.right}
	for syncs := 1; ; syncs++ {
		exit, out := c.sync(a, false)
		if exit == 0 {
			break
		}
		c.require(syncs < 5, "the advice does not end")
		a.confirmed, a.yes = append(a.confirmed, findAll(printedConsent, out)...), strings.Contains(out, "add --yes")
		if printedRefusal.MatchString(out) {
			continue // a key moves only after a sync has locked it out
		}
		for _, command := range findAll(printedKeyAdd, out) {
			c.addKey(command)
		}
	}
	for _, command := range findAll(printedOperatorAdd, c.advice) {
		c.run(call{line: command})
	}
}

// addKey runs a printed `key add`. The command is interrupted, and then repeated.
func (c *company) addKey(command string) {
	add := call{line: command}
	finished := c.planFaults(add)
	c.require(c.count("key add is interrupted", c.faults != nil), "the printed key add does nothing")
	c.run(add)
	c.faults = nil
	c.run(add)
	c.require(reflect.DeepEqual(c.look(), finished), "the repeated key add has not finished the interrupted one")
	k := c.known[slices.IndexFunc(c.known, func(k credential) bool { return strings.HasSuffix(command, string(k.print)) })]
	delete(c.out, k)
	if owner, _ := c.state().Keys().Who(k.print); c.count("key add moves or frees a key", owner != c.owners[k]) {
		delete(c.owners, k)
	}
}

// checkAllAreBack checks that each colleague logs in to their own account, with their rights, messages and phone.
func (c *company) checkAllAreBack() {
	now, s := c.look(), c.state()
	for _, l := range c.right {
		who := now.logins[l.credential]
		c.require(now.names[who] == l.nick && who == c.accounts[l.nick], "%v logs in to the account %q of %q", l, who, now.names[who])
		c.require(now.operators[who] == c.operators[l.nick], "%s has lost or gained operator rights", l.nick)
		if l.nick != "newcomer" {
			c.require(s.History().CountFrom("#lobby", who) == 1 && s.Rooms().In("#lobby", who), "%s has lost a message or a room", l.nick)
			c.require(s.Profiles().OfUser(who).PushTopic == "phone-of-"+l.nick, "the phone of %s is not subscribed", l.nick)
		}
	}
	l := pick(c.T, "visitor", c.right...)
	c.require(c.logsIn(l.credential, "new"), "%v does not log in over SSH", l)
}
