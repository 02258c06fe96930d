package exec

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"

	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/when"
)

var monthOrID = regexp.MustCompile(`^20[2-9]\d-1[0-2]$`)

// parseEventID parses the value of --before or --after. It prints a hint if the ID could also be a month, such as
// 2026-10.
func (c command) parseEventID(into *record.ID, typed string) error {
	if monthOrID.MatchString(typed) {
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("%s is read as the ID of an event. %s", typed, c.timeFilterHint()))
	}
	err := into.UnmarshalText([]byte(typed))
	if err == nil {
		return nil
	}
	if _, notTime := when.Parse(typed, c.Host.Now().UTC()); notTime == nil {
		return lang.New("%.40s is a time, and not the ID of an event. %s", typed, c.timeFilterHint())
	}
	return lang.New("%v.", err)
}

// referenceTime returns the current time for parsing a --since or --until value. Dates and times of day use UTC, like
// the output. Words such as "today" use the user's time zone.
func (c command) referenceTime(typed string) time.Time {
	if strings.ContainsFunc(typed, unicode.IsDigit) {
		return c.Host.Now().UTC()
	}
	return c.Client.Now()
}

func (c command) timeFilterHint() *lang.Phrase {
	switch c.spec.name {
	case "search":
		return lang.New("For a time, use before: or after:.")
	case "history":
		return lang.New("For a time, use --since or --until.")
	}
	return lang.New("For a time, use history --since.")
}

// joinTimeArgs merges the words of each --since or --until value into one argument, because ssh drops the quotes in
// --since '2026-03-05 08:00'. The surplus parameter limits how many extra words are merged, so that the room argument
// is never consumed.
func joinTimeArgs(args []string, surplus int) (joined []string) {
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
