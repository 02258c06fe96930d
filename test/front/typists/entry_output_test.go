package typists

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	escapePattern  = regexp.MustCompile(strings.TrimPrefix(controlPattern.String(), "^"))
	enteredPattern = regexp.MustCompile(`(#\w+) on n\d|Back in (#\w+)`)
	earlierPattern = regexp.MustCompile(`(#\w+) has earlier messages: /history \d+`)
	skippedPattern = regexp.MustCompile(`^Skipped .* before the last \d+: /history (#\w+) \d+`)
	omittedPattern = regexp.MustCompile(`^-- (\d+) messages? for you not shown; /mentions`)
	taggedPattern  = regexp.MustCompile(`^\d\d:\d\d.?#`) // a message from outside the current room
)

// stepOutput holds the output of one client during one step of TestFirstEntryListsEarlierMentions.
type stepOutput struct {
	printed []*roomMessage // all messages, in the order of the output
	listed  []*roomMessage // the messages between the "for you" marker and its closing marker
	doubled []*roomMessage // the messages that occur twice in one list
	omitted int            // the number of mentions that the closing marker reports as not shown
	entered []string       // the rooms whose heading was printed
	recaps  map[string][]*roomMessage
	earlier map[string]int // counts the lines about earlier messages, by room
	skipped map[string]int // counts the lines about skipped unread messages, by room
}

// parseStepOutput splits the output of a client into recaps, lists and notices. messages is keyed by unique word.
func parseStepOutput(output string, messages map[string]*roomMessage) stepOutput {
	out := stepOutput{recaps: map[string][]*roomMessage{}, earlier: map[string]int{}, skipped: map[string]int{}}
	inList := false
	listStart := 0
	text := escapePattern.ReplaceAllString(output, "")
	for row := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		if m := messages[wordPattern.FindString(row)]; m != nil {
			out.printed = append(out.printed, m)
			if inList {
				if slices.Contains(out.listed[listStart:], m) {
					out.doubled = append(out.doubled, m)
				}
				out.listed = append(out.listed, m)
			} else if !taggedPattern.MatchString(row) {
				out.recaps[m.room.name] = append(out.recaps[m.room.name], m)
			}
		} else if strings.HasPrefix(row, "-- ") {
			inList = strings.HasPrefix(row, "-- for you")
			listStart = len(out.listed)
			if match := omittedPattern.FindStringSubmatch(row); match != nil {
				out.omitted, _ = strconv.Atoi(match[1]) // the pattern matches only digits
			}
		} else if match := enteredPattern.FindStringSubmatch(row); match != nil {
			out.entered = append(out.entered, match[1]+match[2])
		} else if match := earlierPattern.FindStringSubmatch(row); match != nil {
			out.earlier[match[1]]++
		} else if match := skippedPattern.FindStringSubmatch(row); match != nil {
			out.skipped[match[1]]++
		}
	}
	return out
}
