// Package archivetext describes an archive to operators.
package archivetext

import (
	"context"
	"fmt"
	"time"

	"moniker/fsm/archival"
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

// When returns the time in which some entries lie, such as "from before 2 Jan 2026 15:04 UTC". Entries have no
// dates, so it takes those of the messages around them. a may be nil, and ranges must not be empty.
func When(ctx context.Context, a Archive, ranges archival.Ranges) string {
	first, last := ranges[0].After, ranges[len(ranges)-1].Through
	date := func(q archival.Query) string {
		q.Everywhere, q.Limit = true, 1
		if a != nil {
			if p, _ := a.Select(ctx, q); len(p.Rows) > 0 { // the entries do without a date
				return time.UnixMicro(int64(p.Rows[0].Wall)).UTC().Format("2 Jan 2006 15:04 UTC")
			}
		}
		return ""
	}
	since, until := date(archival.Query{Before: archival.End(first)}), date(archival.Query{After: archival.End(last), Forward: true})
	switch {
	case since != "" && until != "":
		return "from between " + since + " and " + until
	case since != "":
		return "from after " + since
	case until != "":
		return "from before " + until
	}
	return fmt.Sprintf("of the entries %d to %d", first+1, last)
}
