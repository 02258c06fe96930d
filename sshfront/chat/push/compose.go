package push

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/safe"
)

// These limits keep a push well below 4,096 bytes, from which ntfy turns a message into an attachment.
const (
	maxLines     = 5
	maxLineBytes = 500
)

// topicOf returns the topic that receives a user's pushes, or "" if the user gets none. Users who cannot log in keep
// their rooms, so the right to read a place is not enough.
func topicOf(st *fsm.State, who id.Identity) string {
	topic := st.Profiles().OfUser(who).PushTopic
	if topic == "" || !st.MayLogIn(who) || st.LoginsSuspended() {
		return ""
	}
	return topic
}

// ruleOf returns the rule for the nicknames that a user owns.
func ruleOf(view func(func(*fsm.State)), st *fsm.State, who id.Identity) mention.Rule {
	name := ""
	if owned := st.Lease().Owned(who); len(owned) > 0 {
		name = st.Lease().Row(owned[0]).Display
	}
	return mention.NewRule(view, st, who, name)
}

func readPosition(st *fsm.State, who id.Identity, place string) id.Event {
	return st.Rooms().ReadAt(room.Participant{Place: place, Who: who})
}

// compose returns the push for messages that the user may read. It returns false if none is still unread and addressed
// to the user, or if the user gets no pushes. It overwrites rows. partial means that more messages are due than rows has.
func compose(view func(func(*fsm.State)), who id.Identity, rows []archival.Row, partial bool) (n notification, needed bool) {
	rule := fsm.Query(view, func(st *fsm.State) mention.Rule { return ruleOf(view, st, who) })
	rows = slices.DeleteFunc(rows, func(row archival.Row) bool { return rule.Classify(row.Place, &row.Message) != mention.ForUser })
	var prefs profile.Row
	open := map[string]bool{}
	view(func(st *fsm.State) {
		n.topic = topicOf(st, who)
		prefs = st.Profiles().OfUser(who)
		rows = slices.DeleteFunc(rows, func(row archival.Row) bool { return !row.ID.After(readPosition(st, who, row.Place)) })
		for _, row := range rows {
			open[row.Place] = texts.IsOpenRoom(st, row.Place)
		}
	})
	if n.topic == "" || len(rows) == 0 {
		return n, false
	}
	n.isCall = rows[0].Call
	l := lang.Choose(prefs.Get(profile.Lang), nil)
	if prefs.PushTopicExposed {
		n.text = describeWithoutDetails(l, n.isCall) + "\n" + texts.ExposedPushTopicNotice(l, prefs)
		return n, true
	}
	lines, more := selectLines(rows, func(row archival.Row) string {
		return shorten(texts.Notification(l, row.Place, &row.Message, open[row.Place], prefs.Get(profile.Push) == profile.Text))
	})
	if partial || more {
		lines = append(lines, l.Text("More messages wait for you."))
	}
	n.text = strings.Join(lines, "\n")
	return n, true
}

func describeWithoutDetails(l lang.Lang, isCall bool) string {
	if isCall {
		return l.Text("You are called to the chat.")
	}
	return l.Text("A message waits for you.")
}

// selectLines returns up to maxLines different lines for the messages, and whether there are more. The newest message
// of each author in each place comes first, so that a storm of alerts does not crowd out a colleague. The other
// messages follow, newest first.
func selectLines(rows []archival.Row, format func(archival.Row) string) (lines []string, more bool) {
	slices.SortFunc(rows, func(a, b archival.Row) int { return b.ID.Compare(a.ID) })
	var newest, others []archival.Row
	seen := map[room.Participant]bool{}
	for _, row := range rows {
		source := room.Participant{Place: row.Place, Who: row.From}
		if seen[source] {
			others = append(others, row)
		} else {
			newest = append(newest, row)
		}
		seen[source] = true
	}
	for _, row := range append(newest, others...) {
		switch line := format(row); {
		case slices.Contains(lines, line):
		case len(lines) == maxLines:
			return lines, true
		default:
			lines = append(lines, line)
		}
	}
	return lines, false
}

// shorten makes text a single short line, so that it cannot imitate the line of another author.
func shorten(text string) string {
	text = safe.Line(text)
	if len(text) <= maxLineBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxLineBytes], "") + "..."
}
