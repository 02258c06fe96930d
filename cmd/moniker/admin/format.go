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
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/nick"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/safe"
	"moniker/sshfront/text/when"
)

// showJSON writes v as one line of JSON.
func (c *call) showJSON(v any) error {
	e := json.NewEncoder(c.Stdout)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return cli.Failf("", "the output cannot be written: %s.", err)
	}
	return nil
}

// timestamp is a wall-clock time. The zero value is encoded as null in JSON.
type timestamp id.Wall

// MarshalJSON writes RFC 3339 in UTC.
func (s timestamp) MarshalJSON() ([]byte, error) {
	if s == 0 {
		return []byte("null"), nil
	}
	return json.Marshal(s.time().Format(time.RFC3339))
}

func (s timestamp) time() time.Time { return fsmtime.ToTime(id.Wall(s)).UTC() }

// format formats the time of day to the second. It adds the date if that is not today, and the year if that is not
// the current year.
func (s timestamp) format(now timestamp) string {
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

// nullString is a string that is encoded as null in JSON if it is empty.
type nullString string

// MarshalJSON writes null for an empty string.
func (s nullString) MarshalJSON() ([]byte, error) {
	if s == "" {
		return []byte("null"), nil
	}
	return json.Marshal(string(s))
}

func (s nullString) orDash() string {
	if s == "" {
		return "-"
	}
	return string(s)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// formatTimeLeft formats the milliseconds until a deadline.
func formatTimeLeft(ms int64) string { return render.Exact(time.Duration(ms) * time.Millisecond) }

// formatMillis formats a number of milliseconds as an approximate duration.
func formatMillis(ms int64) string { return render.Ago(time.Duration(ms) * time.Millisecond) }

// millisUntil returns the milliseconds of cluster time left until a deadline, or 0 if the deadline has passed.
func millisUntil(end, now id.Time) int64 { return max(end.Sub(now).Milliseconds(), 0) }

// formatDuration formats a duration of cluster time.
func formatDuration(d id.Duration) string { return formatMillis(d.Milliseconds()) }

// formatActor formats the operator who made a change, for a table cell. It returns the abbreviated key, or "a local
// user" if there is no key.
func formatActor(who nullString) string {
	if who == "" {
		return "a local user"
	}
	return shortKey(string(who))
}

// shortKey abbreviates a SHA256 fingerprint to 8 characters after the prefix. It returns other strings unchanged.
func shortKey[S ~string](full S) string {
	if strings.HasPrefix(string(full), "SHA256:") {
		return id.Short(full)
	}
	return string(full)
}

// padLabel pads s to the width of the label column in output that consists of label and value pairs.
func padLabel(s string) string {
	const cells = 8
	return s + strings.Repeat(" ", max(cells-displaywidth.String(s), 0)+len(render.ColumnGap))
}

// nodeName returns the name of the node that runs an incarnation. If the name is unknown, it returns an abbreviated
// ID.
func nodeName(s *fsm.State, inc id.Incarnation) string {
	i, _ := s.Lease().Incarnation(inc)
	return cmp.Or(s.NodeName(inc), shortKey(i.Node))
}

// sessionID formats a session ID in the form that operators type, such as n2-4f1c.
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

// parseNick parses a nickname. If the nickname is invalid, the error explains why.
func parseNick(arg string) (nick.Nickname, error) {
	n, err := nick.Parse(arg)
	if err != nil {
		return n, cli.Failf("", "%s", err)
	}
	return n, nil
}

// parseDurationFlag parses the value of a flag that takes a duration from 1 s to limit.
func parseDurationFlag(cmd *cobra.Command, flag, arg string, limit id.Duration) (id.Duration, error) {
	longest := setting.Format(setting.Span, int64(limit))
	duration, err := amount.Span(arg)
	d := fsmtime.FromDuration(duration)
	switch {
	case err != nil:
		return 0, &cli.Error{Exit: cli.Usage, What: err.Error() + ".", Do: flag + " is between 1s and " + longest + "."}
	case d < id.Second || d > limit:
		return 0, cli.UsageErrorf(cmd, "%s is between 1s and %s, not %s.", flag, longest, safe.Line(arg))
	}
	return d, nil
}

// parseTimeFlags parses the values of --since and --until, either of which may be empty. A time without a zone is
// read as UTC, to match the tables.
func parseTimeFlags(since, until string, now timestamp) (from, to id.Wall, err error) {
	from, to, err = when.Range(since, until, now.time())
	if err != nil {
		return 0, 0, &cli.Error{Exit: cli.Usage, What: err.Error(), Do: "Examples: " + timeExamples}
	}
	return from, to, nil
}

// disambiguateMinutes rewrites a duration such as "30m" with an explicit unit and writes a notice to w. The time
// parser rejects "30m" because it could mean months, but operators' scripts rely on it meaning minutes.
func disambiguateMinutes(w io.Writer, arg string) string {
	duration, err := amount.Span(strings.TrimSuffix(strings.TrimSpace(arg), " ago"))
	if err != nil || !amount.MayMeanMonths(arg) {
		return arg
	}
	exact := amount.FormatSpan(duration)
	fmt.Fprintf(w, "That time is %s ago. For months, write mo.\n", exact)
	return exact
}

const timeExamples = "30min, 7d, or in UTC: yesterday, 2026-01-31, 2026-01-31T08:00"

// formatExactDuration formats d without rounding, for output that echoes a duration given by the operator.
func formatExactDuration(d id.Duration) string { return amount.FormatSpan(fsmtime.ToDuration(d)) }
