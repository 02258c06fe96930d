// Package archivetext describes an archive to operators.
package archivetext

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"moniker/cluster"
	"moniker/fsm/archival"
	"moniker/sshfront/fsmtime"
)

// Size returns a number of bytes as "1.2 MB" or "35.0 GB".
func Size(n int64) string {
	if n >= 1e9 {
		return fmt.Sprintf("%.1f GB", float64(n)/1e9)
	}
	return fmt.Sprintf("%.1f MB", float64(n)/1e6)
}

// Archive answers queries.
type Archive interface {
	Select(context.Context, archival.Query) (archival.Page, error)
}

// WaysOut names the commands for messages that no member has.
const WaysOut = "To take the messages from a backup: moniker admin archive fill --from FILE\n" +
	"To go on without them: moniker admin archive accept-loss"

// Condition returns the worst that holds for an archive that is not complete, as the predicate of a sentence.
func Condition(a cluster.ArchiveReport) string {
	switch {
	case len(a.Gaps.Within(a.Unfillable)) > 0:
		return "has a gap that no member can fill"
	case a.Filling() && a.Waits != "":
		return "has a gap that cannot be filled yet"
	case a.Filling():
		return "is being filled"
	case len(a.Unfillable) > 0:
		return "lacks damaged messages that no member has"
	}
	return "lacks damaged messages"
}

// maxListed is how many ranges get a text each. More are described as one.
const maxListed = 4

func list(ranges archival.Ranges, describe func(archival.Range) string) string {
	if len(ranges) > maxListed {
		return fmt.Sprintf("%s, in %d ranges", describe(archival.Range{After: ranges[0].After, Through: ranges[len(ranges)-1].Through}), len(ranges))
	}
	var all []string
	for _, r := range ranges {
		all = append(all, describe(r))
	}
	return strings.Join(slices.Compact(all), ", and ")
}

// Entries returns ranges as "entries 1 to 500".
func Entries(ranges archival.Ranges) string {
	return "entries " + list(ranges, func(r archival.Range) string { return fmt.Sprintf("%d to %d", r.After+1, r.Through) })
}

// When returns the times in which some entries lie, such as "from before 2 Jan 2026 15:04 UTC". Entries have no
// dates, so it takes those of the messages around them. a may be nil, and ranges must not be empty.
func When(ctx context.Context, a Archive, ranges archival.Ranges) string {
	return list(ranges, func(r archival.Range) string { return when(ctx, a, r) })
}

func when(ctx context.Context, a Archive, r archival.Range) string {
	answered := a != nil
	date := func(q archival.Query) string {
		if a == nil {
			return ""
		}
		q.Everywhere, q.Limit = true, 1
		p, err := a.Select(ctx, q)
		if len(p.Rows) == 0 {
			answered = answered && err == nil && p.Next.IsZero()
			return ""
		}
		return fsmtime.ToTime(p.Rows[0].Wall).UTC().Format("2 Jan 2006 15:04 UTC")
	}
	since, until := date(archival.Query{Before: archival.End(r.After)}), date(archival.Query{After: archival.End(r.Through), Forward: true})
	switch {
	case since != "" && since == until:
		return "from around " + since
	case since != "" && until != "":
		return "from between " + since + " and " + until
	case since != "":
		return "from after " + since
	case until != "":
		return "from before " + until
	case answered: // the archive has no message outside the range
		return "of any date (" + Entries(archival.Ranges{r}) + ")"
	}
	return "of the " + Entries(archival.Ranges{r})
}
