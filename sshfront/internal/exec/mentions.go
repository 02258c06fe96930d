package exec

import (
	"cmp"
	"math"
	"strings"
	"time"

	"moniker/fsm/room"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/lang"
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
	return (&reading{c: c, mentions: true}).run(math.MaxInt, true)
}

// mentionLine returns a message as one line, which begins with the id to continue after.
func mentionLine(e record.Event) string {
	at, text := logParts(e)
	text += strings.TrimSuffix(quoteLine(e.Quote), "\n")
	return e.ID.String() + " " + at + " " + cmp.Or(e.Room, "private") + " " + strings.ReplaceAll(text, "\n", " ⏎ ") + "\n"
}

// reportGaps reports each place whose history may have dropped messages for the user.
func (r *reading) reportGaps(gaps []host.Gap) error {
	for _, gap := range gaps {
		n := notice{Event: record.Skipped, After: r.after, Until: record.ID(gap.Oldest.ID)}
		if _, _, private := room.Partners(gap.Place); gap.Place == "" {
			n.says = lang.New("mentions and private messages may be missing, because the cluster no longer keeps older messages.")
		} else if private {
			n.says = lang.New("private messages may be missing, because the history has dropped older ones.")
		} else {
			n.Room, n.says = gap.Place, lang.New("mentions may be missing, because the history of %s has dropped older messages.", gap.Place)
		}
		if err := r.notify(n); err != nil {
			return err
		}
	}
	return nil
}
