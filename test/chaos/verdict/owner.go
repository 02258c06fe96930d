package verdict

import (
	"fmt"
	"strings"
	"time"
)

// checkOneOwner checks that every nickname had one owner at a time.
func (o ownershipResults) checkOneOwner() Finding {
	return o.buildFinding("One owner", "every name had one owner at a time", ownerOnly)
}

// checkNoEarlyExpiry checks that no nickname expired before its lease and grace period had ended.
func (o ownershipResults) checkNoEarlyExpiry() Finding {
	return o.buildFinding("Never early", "no name was granted to another user before its lease and grace period had ended", noEarlyExpiry)
}

// checkNoLateExpiry checks that no nickname stayed owned after its lease and grace period had ended.
func (o ownershipResults) checkNoLateExpiry() Finding {
	return o.buildFinding("Never late", "no name was kept after its lease and grace period had ended", noLateExpiry)
}

func (o ownershipResults) buildFinding(invariant, successText string, r ruleSet) Finding {
	f := Finding{Law: invariant, Held: true, What: successText, Numbers: fmt.Sprintf("%d operations on %d names", o.operationCount(), len(o.names))}
	broken, undecided := o.nicksWithViolations(r), o.undecidedNames(r)
	switch {
	case len(broken) > 0:
		b := o.results[r][broken[0]]
		f.Held, f.Picture = false, b.picture
		f.What = fmt.Sprintf("%s: no correct order of operations explains %q between %s and %s (operation %d)",
			broken[0], b.failedStep, formatDuration(b.failedStep.start), formatDuration(b.failedStep.end), b.failedStep.op.ID)
		if len(broken) > 1 {
			f.What += fmt.Sprintf("; the same is true of %d other names", len(broken)-1)
		}
	case len(undecided) > 0:
		f.Held, f.Undecided = false, true
		f.What = "not decided within the time limit: " + strings.Join(undecided, ", ")
	}
	return f
}

func formatDuration(d time.Duration) string { return d.Round(time.Millisecond).String() }

func shortFingerprint(fingerprint string) string {
	fingerprint = strings.TrimPrefix(fingerprint, "SHA256:")
	return fingerprint[:min(len(fingerprint), 8)]
}
