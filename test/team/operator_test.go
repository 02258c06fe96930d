package team

import (
	"regexp"
	"slices"
	"strings"
)

var (
	printedCommand = regexp.MustCompile(`(?m)moniker admin (.*)$`)
	printedConsent = regexp.MustCompile(`--confirm (\w+)`)
	printedRename  = regexp.MustCompile(`the account of (\w+) would get the nickname (\w+)`)
	printedNewUser = regexp.MustCompile(`Do not agree if (\w+) already has an account`)
)

// findAll returns the distinct values of a pattern's first group, in their order.
func findAll(pattern *regexp.Regexp, text string) (found []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(found, m[1]) {
			found = append(found, m[1])
		}
	}
	return found
}

// repair syncs the right file and follows the advice, until there is none. earlier is the output of the wrong syncs,
// which has the commands that return operators' rights. The operator knows the truth, and never erases an account.
func (c *company) repair(earlier string) {
	const maxSyncs = 5
	f := c.right
	var confirmed []string
	otherUsers := map[string]string{} // for each nickname in doubt, the nickname of the account that it must not get
	for range maxSyncs {
		exit, out := c.checkedSync(f, confirmed...)
		earlier += out
		commands := slices.DeleteFunc(findAll(printedCommand, out), func(command string) bool { return !c.applies(command) })
		if exit == 0 && len(commands) == 0 {
			c.returnRights(earlier)
			return
		}
		confirmed = c.consentsFor(out)
		for _, m := range printedRename.FindAllStringSubmatch(out, -1) {
			if old, name := m[1], m[2]; !c.mayHave(name, c.state().Lease().Row(old).Owner) {
				otherUsers[name] = old
			}
		}
		f = slices.Clone(c.right)
		for _, name := range confirmed {
			if old := otherUsers[name]; old != "" {
				f = append(f, line{nick: old}) // as the questions advise for another user
			}
		}
		for _, command := range commands {
			c.mustAdmin(command)
		}
	}
	c.Fatalf("the advice has not ended after %d syncs", maxSyncs)
}

// consentsFor returns the nicknames that the output asks to confirm, but not those of colleagues who would get a second
// account.
func (c *company) consentsFor(out string) []string {
	newUsers := findAll(printedNewUser, out)
	return slices.DeleteFunc(findAll(printedConsent, out), func(name string) bool {
		return c.accounts[name] != "" && slices.Contains(newUsers, name)
	})
}

// applies reports whether the condition in the advice for a command is true.
func (c *company) applies(command string) bool {
	if name, is := strings.CutPrefix(command, "nick release "); is {
		return !c.mayHave(name, c.state().Lease().Row(name).Owner)
	}
	return strings.HasPrefix(command, "key add ")
}

func (c *company) returnRights(output string) {
	for _, command := range findAll(printedCommand, output) {
		if strings.HasPrefix(command, "operator add ") {
			c.mustAdmin(command)
		}
	}
}
