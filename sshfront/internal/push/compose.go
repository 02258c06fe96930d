package push

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/safe"
)

// These limits keep a push well below 4,096 bytes, from which ntfy turns a message into an attachment.
const (
	maxLines     = 5
	maxLineBytes = 500
)

// topicOf returns the topic that receives a user's pushes, or "" if the user gets none. Users who cannot log in keep
// their rooms, so the right to read a place is not enough.
func topicOf(st *fsm.State, who id.Identity) string {
	topic := st.Profiles().Of(who).PushTopic
	if topic == "" {
		return ""
	}
	if _, banned := st.Barred("", ban.Out, who); banned || st.Unlisted(who) || st.Unregistered(who) {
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
		prefs = st.Profiles().Of(who)
		rows = slices.DeleteFunc(rows, func(row archival.Row) bool { return !row.ID.After(readPosition(st, who, row.Place)) })
		for _, row := range rows {
			open[row.Place] = texts.IsOpenRoom(st, row.Place)
		}
	})
	l := lang.Choose(prefs.Get(profile.Lang), nil)
	withText := prefs.Get(profile.Push) == profile.Text
	var lines []string
	for _, row := range selectNewest(rows) {
		lines = append(lines, shorten(texts.Notification(l, row.Place, &row.Message, open[row.Place], withText)))
	}
	if partial || len(lines) < len(rows) {
		lines = append(lines, l.Text("More messages wait for you."))
	}
	n.text = strings.Join(lines, "\n")
	return n, n.topic != "" && len(rows) > 0
}

// selectNewest returns the newest message of each author in each place, so that a storm of alerts does not crowd out a
// colleague. It returns at most maxLines messages, newest first.
func selectNewest(rows []archival.Row) (selected []archival.Row) {
	slices.SortFunc(rows, func(a, b archival.Row) int { return b.ID.Compare(a.ID) })
	for _, row := range rows {
		isSameSource := func(other archival.Row) bool { return other.From == row.From && other.Place == row.Place }
		if len(selected) < maxLines && !slices.ContainsFunc(selected, isSameSource) {
			selected = append(selected, row)
		}
	}
	return selected
}

// shorten makes text a single short line, so that it cannot imitate the line of another author.
func shorten(text string) string {
	text = safe.Line(text)
	if len(text) <= maxLineBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxLineBytes], "") + "..."
}
