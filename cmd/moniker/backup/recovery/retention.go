package recovery

import (
	"fmt"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
)

// retentionCommands lists the admin commands that would set a state's retention periods again. The periods are
// cleared when a cluster starts from an old state, because they would otherwise erase the old messages that the
// operator wants back.
type retentionCommands []string

// listRetentionCommands returns the admin commands that set the retention periods of s. The commands for rooms come
// before the cluster-wide command. Once the cluster-wide period is set, a longer period for a room would be rejected.
func listRetentionCommands(s *fsm.State) (all retentionCommands) {
	format := func(age id.Duration) string {
		return strings.NewReplacer(" ", "", ",", "").Replace(amount.FormatSpan(fsmtime.ToDuration(age)))
	}
	for _, r := range s.Rooms().Rooms() {
		if r.Retention > 0 {
			all = append(all, "room keep "+cli.QuoteArg(r.Name)+" "+format(r.Retention))
		}
	}
	if age := s.Retention().Age; age > 0 {
		all = append(all, "setting set retention.age "+format(age))
	}
	return all
}

// captureAndClear saves the retention periods of s in the receiver, and then clears them in s.
func (c *retentionCommands) captureAndClear(s *fsm.State) {
	*c = listRetentionCommands(s)
	if len(*c) > 0 {
		s.ClearAges()
	}
}

// reapplyInstructions returns instructions for setting the retention periods again on the node in dir. It returns ""
// if none were cleared.
func (c retentionCommands) reapplyInstructions(dir string) string {
	if len(c) == 0 {
		return ""
	}
	var out strings.Builder
	out.WriteString("The new cluster has no retention periods, so that old messages do not expire at its start.\n" +
		"To set them again when it runs (each command shows what it erases):\n")
	for _, args := range c {
		fmt.Fprintf(&out, "  moniker admin --dir %s %s\n", cli.QuoteArg(dir), args)
	}
	return out.String()
}
