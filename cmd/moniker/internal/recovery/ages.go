package recovery

import (
	"fmt"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
)

// ages holds the ages of a state, as the arguments of the admin commands that set them. A cluster that begins with
// an old state has no ages, because they would erase the messages that the operator wants back.
type ages []string

// agesOf lists the rooms first, because a room cannot be given a longer age than the cluster has.
func agesOf(s *fsm.State) (all ages) {
	format := func(age id.Duration) string {
		return strings.NewReplacer(" ", "", ",", "").Replace(amount.FormatSpan(fsmtime.ToDuration(age)))
	}
	for _, r := range s.Rooms().Rooms() {
		if r.Keeps > 0 {
			all = append(all, "room keep "+cli.QuoteArg(r.Name)+" "+format(r.Keeps))
		}
	}
	if age := s.Retention().Age; age > 0 {
		all = append(all, "setting set retention.age "+format(age))
	}
	return all
}

// takeFrom records the ages of a new epoch, and clears them there.
func (a *ages) takeFrom(s *fsm.State) {
	*a = agesOf(s)
	if len(*a) > 0 {
		s.ClearAges()
	}
}

// advice returns the lines that say how to set the ages again on the node in dir, if there are any.
func (a ages) advice(dir string) string {
	if len(a) == 0 {
		return ""
	}
	var out strings.Builder
	out.WriteString("The new cluster has no ages, so that old messages do not expire at its start. To set them again\n" +
		"when it runs (each command says what it erases):\n")
	for _, args := range a {
		fmt.Fprintf(&out, "  moniker admin --dir %s %s\n", cli.QuoteArg(dir), args)
	}
	return out.String()
}
