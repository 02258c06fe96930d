// Package nicktext has the texts that tell an operator whether a nickname expires. `admin` and the status page share
// them.
package nicktext

import "moniker/fsm/lease"

// WhyItStays returns why a nickname keeps its owner when its current state ends, or "" if it is freed then.
func WhyItStays(n lease.Status) string {
	switch {
	case n.Team:
		return "team"
	case n.Registered && n.State != lease.Reserved:
		return "registered"
	case n.State == lease.Held:
		return "in use"
	}
	return ""
}

// Expires returns the cell of a column with the title "expires", for a result of WhyItStays and the formatted time
// until the nickname's state ends.
func Expires(whyItStays, timeLeft string) string {
	if whyItStays != "" {
		return "no (" + whyItStays + ")"
	}
	return "in " + timeLeft
}
