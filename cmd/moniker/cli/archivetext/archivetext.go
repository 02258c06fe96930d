// Package archivetext formats the state of the message archive for display to operators.
package archivetext

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"moniker/cluster"
	"moniker/fsm/archival"
	"moniker/sshfront/text/fsmtime"
)

// FormatSize formats a byte count, for example as "1.2 MB" or "35.0 GB".
func FormatSize(n int64) string {
	if n >= 1e9 {
		return fmt.Sprintf("%.1f GB", float64(n)/1e9)
	}
	return fmt.Sprintf("%.1f MB", float64(n)/1e6)
}

// Archive is the query interface of the message archive.
type Archive interface {
	Select(context.Context, archival.Query) (archival.Page, error)
}

// MissingMessagesHint lists the commands that an operator can run when messages are missing from every member's
// archive.
const MissingMessagesHint = "To take the messages from a backup: moniker admin archive fill --from FILE\n" +
	"To continue without them: moniker admin archive accept-loss"

// DescribeProblem describes the most severe problem of an incomplete archive. The result is a verb phrase, such as
// "has a gap that no member can fill".
func DescribeProblem(a cluster.ArchiveReport) string {
	switch {
	case len(a.Gaps.Within(a.Unfillable)) > 0:
		return "has a gap that no node can fill"
	case a.Backfilling() && a.Waits != "":
		return "has a gap that cannot be filled yet"
	case a.Backfilling():
		return "is backfilling"
	case len(a.Unfillable) > 0:
		return "lacks damaged messages that no node has"
	}
	return "lacks damaged messages"
}

// maxListed is the maximum number of ranges that are listed individually. A longer list is summarized as a single
// range.
const maxListed = 4

func joinRanges(ranges archival.Ranges, describe func(archival.Range) string) string {
	if len(ranges) > maxListed {
		return fmt.Sprintf("%s, in %d ranges", describe(archival.Range{After: ranges[0].After, Through: ranges[len(ranges)-1].Through}), len(ranges))
	}
	var all []string
	for _, r := range ranges {
		all = append(all, describe(r))
	}
	return strings.Join(slices.Compact(all), ", and ")
}

// FormatEntries formats ranges of log entries, for example as "entries 1 to 500".
func FormatEntries(ranges archival.Ranges) string {
	return "entries " + joinRanges(ranges, func(r archival.Range) string { return fmt.Sprintf("%d to %d", r.After+1, r.Through) })
}

// FormatPeriods describes the time periods that ranges of log entries cover, such as "from before 2 Jan 2026 15:04
// UTC". A range carries no dates, so FormatPeriods uses the dates of the adjacent messages. The archive may be nil,
// and ranges must not be empty.
func FormatPeriods(ctx context.Context, a Archive, ranges archival.Ranges) string {
	return joinRanges(ranges, func(r archival.Range) string { return formatPeriod(ctx, a, r) })
}

func formatPeriod(ctx context.Context, a Archive, r archival.Range) string {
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
		return "of any date (" + FormatEntries(archival.Ranges{r}) + ")"
	}
	return "of the " + FormatEntries(archival.Ranges{r})
}
