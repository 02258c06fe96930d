package exec

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"moniker/sshfront/lang"
	"moniker/sshfront/record"
	"moniker/sshfront/when"
)

var monthOrID = regexp.MustCompile(`^20[2-9]\d-1[0-2]$`)

// readID reads the value of --before or --after. An ID that is also a month, such as 2026-10, gets a hint.
func (c command) readID(into *record.ID, typed string) error {
	if monthOrID.MatchString(typed) {
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("%s is read as the ID of an event. %s", typed, c.timeHint()))
	}
	err := into.UnmarshalText([]byte(typed))
	if err == nil {
		return nil
	}
	if _, notTime := when.Parse(typed, c.Host.Now().UTC()); notTime == nil {
		return lang.New("%.40s is a time, and not the ID of an event. %s", typed, c.timeHint())
	}
	return lang.New("%v.", err)
}

// nowFor returns the present time in the zone of a value of --since or --until. Dates and times of day are in UTC, as
// the output is. A word such as today is the user's day.
func (c command) nowFor(typed string) time.Time {
	if strings.ContainsFunc(typed, unicode.IsDigit) {
		return c.Host.Now().UTC()
	}
	return c.Client.Now()
}

func (c command) timeHint() *lang.Phrase {
	switch c.entry.name {
	case "search":
		return lang.New("For a time, use before: or after:.")
	case "history":
		return lang.New("For a time, use --since or --until.")
	}
	return lang.New("For a time, use history --since.")
}

// joinTimes makes one argument of each time after --since or --until, because ssh drops the quotes
// of --since '2026-03-05 08:00'. It joins at most so many surplus words, so that it never takes the room.
func joinTimes(args []string, surplus int) (joined []string) {
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if name, first, inline := strings.Cut(arg, "="); (name == "--since" || name == "--until") && len(args) > 0 {
			if inline {
				args = append([]string{first}, args...)
			}
			n := when.Words(args[:min(len(args), 1+surplus)], time.UTC)
			arg, args = name+"="+strings.Join(args[:n], " "), args[n:]
			surplus -= n - 1
		}
		joined = append(joined, arg)
	}
	return joined
}
