package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"
	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
	"moniker/sshfront/when"
)

// showJSON writes v as one line of JSON.
func (c *call) showJSON(v any) error {
	e := json.NewEncoder(c.Stdout)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// stamp is a time of day. Zero is null in JSON.
type stamp id.Wall

// MarshalJSON writes RFC 3339 in UTC.
func (s stamp) MarshalJSON() ([]byte, error) {
	if s == 0 {
		return []byte("null"), nil
	}
	return json.Marshal(s.time().Format(time.RFC3339))
}

func (s stamp) time() time.Time { return fsmtime.ToTime(id.Wall(s)).UTC() }

// clock returns the time to the second, with the day and the year if they are not those of now.
func (s stamp) clock(now stamp) string {
	if s == 0 {
		return "-"
	}
	t := s.time()
	if t.Format(time.DateOnly) == now.time().Format(time.DateOnly) {
		return t.Format("15:04:05")
	}
	if t.Year() != now.time().Year() {
		return t.Format("2 Jan 2006 15:04:05")
	}
	return t.Format("2 Jan 15:04:05")
}

// text is a string. An empty one is null in JSON.
type text string

// MarshalJSON writes null for an empty string.
func (t text) MarshalJSON() ([]byte, error) {
	if t == "" {
		return []byte("null"), nil
	}
	return json.Marshal(string(t))
}

func (t text) orDash() string {
	if t == "" {
		return "-"
	}
	return string(t)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// left formats the milliseconds until a deadline.
func left(ms int64) string { return render.Exact(time.Duration(ms) * time.Millisecond) }

// ago formats a number of milliseconds.
func ago(ms int64) string { return render.Ago(time.Duration(ms) * time.Millisecond) }

// until returns the cluster time from now to end in milliseconds, at least 0.
func until(end, now id.Time) int64 { return max(end.Sub(now).Milliseconds(), 0) }

// formatSpan formats a duration of cluster time.
func formatSpan(d id.Duration) string { return ago(d.Milliseconds()) }

// by returns the key that made a change, for a table cell.
func by(who text) string {
	if who == "" {
		return "a local user"
	}
	return short(string(who))
}

// short cuts a fingerprint to 8 digits.
func short[S ~string](full S) string {
	if strings.HasPrefix(string(full), "SHA256:") {
		return id.Short(full)
	}
	return string(full)
}

// label returns the first column of an answer that is not a table.
func label(s string) string {
	const cells = 8
	return s + strings.Repeat(" ", max(cells-displaywidth.String(s), 0)+len(render.ColumnGap))
}

// nodeName returns the name of the node that runs an incarnation, or else its short id.
func nodeName(s *fsm.State, inc id.Incarnation) string {
	i, _ := s.Lease().Incarnation(inc)
	return cmp.Or(s.NodeName(inc), short(i.Node))
}

// sessionID returns a session's id as operators type it: n2-4f1c.
func sessionID(s *fsm.State, sid id.Session) string {
	return nodeName(s, sid.Incarnation) + "-" + sid.Short()
}

func roleName(r member.Role) string {
	switch r {
	case member.Voter:
		return "voter"
	case member.NonVoter:
		return "non-voter"
	}
	return "removed"
}

// parseNick parses a user name. The error says what is wrong with it.
func parseNick(typed string) (nick.Name, error) {
	n, err := nick.Parse(typed)
	if err != nil {
		return n, cli.Failf("", "%s", err)
	}
	return n, nil
}

// spanFlag parses the value of a flag that takes a duration from 1 s to limit.
func spanFlag(cmd *cobra.Command, flag, typed string, limit id.Duration) (id.Duration, error) {
	longest := setting.Format(setting.Span, int64(limit))
	span, err := amount.Span(typed)
	d := fsmtime.FromDuration(span)
	switch {
	case err != nil:
		return 0, &cli.Error{Exit: cli.Usage, What: err.Error() + ".", Do: flag + " is between 1s and " + longest + "."}
	case d < id.Second || d > limit:
		return 0, cli.UsageErrorf(cmd, "%s is between 1s and %s, not %s.", flag, longest, safe.Line(typed))
	}
	return d, nil
}

// timeFlags reads --since and --until, which may be empty. A time without a zone is in UTC, as those in the tables are.
func timeFlags(since, until string, now stamp) (from, to id.Wall, err error) {
	from, to, err = when.Range(since, until, now.time())
	if err != nil {
		return 0, 0, &cli.Error{Exit: cli.Usage, What: err.Error(), Do: "Examples: " + timeExamples}
	}
	return from, to, nil
}

// withMinutes writes out the unit of a span such as 30m, and reports that to notes. Package when refuses that
// form, because it may mean months, but operators' scripts rely on it.
func withMinutes(notes io.Writer, typed string) string {
	span, err := amount.Span(strings.TrimSuffix(strings.TrimSpace(typed), " ago"))
	if err != nil || !amount.MayMeanMonths(typed) {
		return typed
	}
	exact := amount.FormatSpan(span)
	fmt.Fprintf(notes, "That time is %s ago. For months, write mo.\n", exact)
	return exact
}

const timeExamples = "30min, 7d, or in UTC: yesterday, 2026-01-31, 2026-01-31T08:00"

// exactSpan formats a duration that was typed, for the answer that repeats it.
func exactSpan(d id.Duration) string { return amount.FormatSpan(fsmtime.ToDuration(d)) }
