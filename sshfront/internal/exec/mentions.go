package exec

import (
	"cmp"
	"strings"
	"time"

	"moniker/sshfront/internal/host"
	"moniker/sshfront/record"
)

// maxCutOff is for how long mentions -f waits at a node without a majority. Then it ends, so that its
// script tries another node.
const maxCutOff = 20 * time.Second

const mentionsHelp = `Shows the unread private messages and mentions of all your rooms, and marks nothing as read. With --after it shows
those after ID, read or not. A line has the ID, the time in UTC, the room or "private", the author and the text.
It does not make you look connected.`

// mentions is tail for what is meant for the user in all places.
func (c command) mentions() int {
	return (&reading{c: c, mentions: true}).run(host.All, true)
}

// mentionLine returns a message as one line, which begins with the id to continue after.
func mentionLine(e record.Event) string {
	at, text := logParts(e)
	text += strings.TrimSuffix(quoteLine(e.Quote), "\n")
	return e.ID.String() + " " + at + " " + cmp.Or(e.Room, "private") + " " + strings.ReplaceAll(text, "\n", " ⏎ ") + "\n"
}
