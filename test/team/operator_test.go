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
	for range maxSyncs {
		exit, out := c.checkedSync(f, confirmed...)
		earlier += out
		commands := slices.DeleteFunc(findAll(printedCommand, out), func(command string) bool { return !c.applies(command) })
		if exit == 0 && len(commands) == 0 {
			c.returnRights(earlier)
			return
		}
		f, confirmed = c.right, findAll(printedConsent, out)
		for _, m := range printedRename.FindAllStringSubmatch(out, -1) {
			if old, name := m[1], m[2]; !c.mayHave(name, c.state().Lease().Row(old).Owner) {
				f = append(slices.Clone(f), line{nick: old}) // as the question advises for another user
			}
		}
		for _, command := range commands {
			c.mustAdmin(command)
		}
	}
	c.Fatalf("the advice has not ended after %d syncs", maxSyncs)
}

// applies reports whether the condition in the advice for a command is true.
func (c *company) applies(command string) bool {
	if name, is := strings.CutPrefix(command, "nick release "); is {
		return !c.mayHave(name, c.state().Lease().Row(name).Owner)
	}
	return command == "upgrade" || strings.HasPrefix(command, "key add ")
}

func (c *company) returnRights(output string) {
	for _, command := range findAll(printedCommand, output) {
		if strings.HasPrefix(command, "operator add ") {
			c.mustAdmin(command)
		}
	}
}
