package verdict

import (
	"fmt"
	"strings"

	"moniker/test/chaos/record"
)

// checkPrivacyAndAttribution checks that each direct message is shown only to its author and one recipient. It also
// checks that each post is shown under its author's nickname and in only one room. That room need not be the room the
// client intended, because the author may have just left the intended room from another terminal.
func checkPrivacyAndAttribution(w *messageIndex) Finding {
	f := passingFinding("Whose words", "every message was shown under its author's name, and private messages only to their recipients")
	var all []string
	readers := map[string]string{}
	rooms := map[string]string{}
	for _, l := range w.run.Lines {
		op := w.posts[l.Text]
		if op == nil {
			if l.Text != "" {
				all = append(all, fmt.Sprintf("%s was shown %q from %s, but no client in this run posted it",
					sessionID{l.Client, l.Session}, l.Text, l.From))
			}
			continue
		}
		reader := w.identities[l.Client]
		switch {
		case op.Kind == record.Post && !strings.EqualFold(l.From, op.Name):
			all = append(all, fmt.Sprintf("the message %s was shown under the name %s, but was posted as %s", l.Text, l.From, op.Name))
		case op.Kind == record.Post && rooms[l.Text] == "":
			rooms[l.Text] = l.Place
		case op.Kind == record.Post && l.Place != rooms[l.Text]:
			all = append(all, fmt.Sprintf("the message %s was shown in %s and in %s", l.Text, l.Place, rooms[l.Text]))
		case op.Kind == record.Direct && reader != op.Identity:
			if other := readers[l.Text]; other != "" && other != reader {
				all = append(all, fmt.Sprintf("the private message %s had one recipient, but %s and %s were shown it", l.Text, shortFingerprint(other), shortFingerprint(reader)))
			}
			readers[l.Text] = reader
		}
	}
	return withViolations(f, all)
}
