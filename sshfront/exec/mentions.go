package exec

import (
	"cmp"
	"strings"
	"time"

	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/record"
)

// noMajorityTimeout is how long mentions -f waits on a node without a majority. After that time the command exits, so
// that the calling script can try another node.
const noMajorityTimeout = 20 * time.Second

const mentionsHelp = `Shows the unread direct messages and mentions of all your rooms, and marks
nothing as read. With --after it shows those after ID, read or not. A line has
the ID, the time in UTC, the room or "private", the author and the text. It does
not make you appear connected.`

// printMentions prints the direct messages and mentions that are addressed to the user, across all places. It omits
// the user's own messages, so that a script never answers itself. With -f it does not follow edits.
func (c command) printMentions() int {
	return (&readCommand{c: c, mentions: true}).run(delivery.AllMessages, true)
}

// formatMentionLine formats a message as one line. The line begins with the message ID, which can be passed to
// --after.
func formatMentionLine(e record.Event) string {
	at, text := formatTimeAndText(e)
	text += strings.TrimSuffix(formatQuoteLine(e.Quote), "\n")
	return e.ID.String() + " " + at + " " + cmp.Or(e.Room, "private") + " " + strings.ReplaceAll(text, "\n", " ⏎ ") + "\n"
}
