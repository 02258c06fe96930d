package timeline

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/text/lang"
)

const (
	busyPlaceThreshold = 5 // a place counts as busy if it has more than this many messages in the mention list

	rowsOfMarkers = 2 // the rules above and below the mention list
	rowsOfPrompt  = 2 // the status row and the prompt
)

// showRecapMentions lists the messages addressed to the user below a recap, and returns the messages that it printed.
// rowsBelow is the number of rows that will follow the list.
func (t *Timeline) showRecapMentions(r *recap, rowsBelow int) []displayMessage {
	printed := map[id.Event]*displayMessage{}
	for i := range r.lines {
		printed[r.lines[i].ID] = &r.lines[i]
	}
	var list, held []mention.Hit
	for _, hit := range r.forUser {
		switch line, private := printed[hit.ID], hit.To != ""; {
		case r.kind == arrivalResume && !hit.ID.After(r.resumeAfter): // The previous node has already printed the message.
			if hit.Place == t.Place || hit.ID.After(t.EventAtLastKey) {
				t.recordUnasked(&displayMessage{place: hit.Place, Message: hit.Message, forUser: true})
			}
		case line != nil && ((private && !hit.Call) || r.kind == arrivalResume || !t.screen.Kind.HasPrompt()): // Printing the message in the recap is enough.
		case line != nil && t.reading.WasSeenAhead(line.ref()): // The user has already seen the message twice.
		case line == nil && private && hit.Place == t.Place && !r.kind.isResume(): // The message did not fit in the recap.
			held = append(held, hit)
		default:
			list = append(list, hit)
		}
	}
	list = t.dropVisibleHits(list, printed, rowsBelow+min(len(held), 1)) // Held messages are counted in one row.
	list, rest := mention.SelectOldest(list, maxPrinted)
	rest = slices.DeleteFunc(append(rest, held...), func(h mention.Hit) bool {
		return printed[h.ID] != nil || t.reading.WasSeenAhead(chathistory.Ref{Place: h.Place, ID: h.ID})
	})
	return t.showMentionHits(list, rest, r.resumeAfter)
}

// dropVisibleHits removes the hits that a recap has printed and that stay on the screen after the remaining hits,
// rowsBelow more rows and the prompt have been added. The hits are sorted oldest first.
func (t *Timeline) dropVisibleHits(hits []mention.Hit, printed map[id.Event]*displayMessage, rowsBelow int) []mention.Hit {
	var onScreen, listed []mention.Hit
	for _, hit := range hits {
		if line := printed[hit.ID]; line != nil && t.screen.WillRowBeVisible(line.row, 0) {
			onScreen = append(onScreen, hit)
		} else {
			listed = append(listed, hit)
		}
	}
	if len(onScreen) == 0 || len(listed) >= maxPrinted { // A full list fills the screen.
		return hits
	}
	listRows := 0
	for _, hit := range listed {
		listRows += t.listedRows(hit)
	}
	for i, hit := range onScreen { // Each hit that has to be listed pushes the next ones up.
		added := listRows + rowsBelow + rowsOfPrompt
		if listRows > 0 {
			added += rowsOfMarkers
		}
		if t.screen.WillRowBeVisible(printed[hit.ID].row, added) {
			listed = append(listed, onScreen[:i]...)
			slices.SortFunc(listed, func(a, b mention.Hit) int { return a.ID.Compare(b.ID) })
			return listed
		}
		listRows += t.listedRows(hit)
	}
	return hits
}

// listedRows returns the maximum number of rows that a hit takes in the mention list.
func (t *Timeline) listedRows(hit mention.Hit) int {
	var m screen.Message
	t.fillMessage(&m, &displayMessage{place: hit.Place, Message: hit.Message, listed: true})
	return t.screen.MessageRows(&m)
}

// showMentionHits prints the mentions in its first argument and returns the printed messages. The mentions in its
// second argument are only counted, and those that are unread stay so. If ringAfter is not zero, messages newer than
// ringAfter may ring the bell.
func (t *Timeline) showMentionHits(list, rest []mention.Hit, ringAfter id.Event) (listed []displayMessage) {
	for _, hit := range list {
		listed = append(listed, displayMessage{place: hit.Place, Message: hit.Message, missed: !ringAfter.IsZero() && hit.ID.After(ringAfter)})
	}
	for _, hit := range rest {
		t.reading.KeepUnread(hit.Place, hit.ID)
	}
	t.showMentionList(listed, len(rest))
	return listed
}

// showMentionList prints a list of messages addressed to the user. more is the number of those that are not in the
// list. Messages from busy places come first, so that they do not scroll the others off the screen.
func (t *Timeline) showMentionList(list []displayMessage, more int) {
	if len(list) > 0 {
		t.screen.ShowMarker(t.screen.Text("for you"))
	}
	before := t.target
	count := map[string]int{}
	for i := range list {
		count[list[i].place]++
	}
	slices.SortStableFunc(list, func(a, b displayMessage) int {
		return cmp.Compare(max(count[b.place], busyPlaceThreshold), max(count[a.place], busyPlaceThreshold))
	})
	for i := range list {
		list[i].listed = true
		t.showMessage(&list[i])
	}
	t.restoreLastShown(before, list)
	switch {
	case more > 0:
		t.screen.ShowMarker(t.screen.Text("%s for you not shown; /mentions", lang.Count(more, "message")))
	case len(list) > 0:
		t.screen.ShowMarker(t.screen.Text("%s for you; /mentions", lang.Count(len(list), "message")))
	}
}
