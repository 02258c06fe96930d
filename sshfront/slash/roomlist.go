package slash

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/render"
)

const (
	maxRoomsListed         = 50 // /rooms lists this many of the largest rooms
	narrowRoomsWidth       = 60 // on a narrower terminal, /rooms moves the unread column to the front
	maxConversationsListed = 10 // /rooms lists this many of the latest conversations
)

func listRooms(c Call) Outcome {
	all := c.Rooms()
	slices.SortStableFunc(all, func(a, b chat.ListedRoom) int { return cmp.Compare(b.Members, a.Members) })
	var shown []chat.ListedRoom
	for i, r := range all {
		if i < maxRoomsListed || r.Joined {
			shown = append(shown, r)
		}
	}
	text := roomTable(c, shown)
	if more := len(all) - len(shown); more > 0 {
		text += "\n" + c.Lang.Text("and %s more", texts.FormatCount(more))
	}
	if c.Drafts != nil {
		if places := c.Drafts(); len(places) > 0 {
			text += "\n" + c.wrapText(texts.DraftsIn(c.Lang, texts.JoinWithAnd(c.Lang, places)))
		}
	}
	return answer(c.staleStateWarning() + text)
}

func roomTable(c Call, list []chat.ListedRoom) string {
	keys := fsm.Query(c.View, func(st *fsm.State) []string { return numberedRooms(st, c.Who) })
	own, unread := c.Profile(), c.CountUnread(c.readPositionFunc(), nil)
	var rows [][]string
	for _, r := range list {
		you := "-"
		switch {
		case r.Properties.Name == c.Place:
			you = c.Lang.Text("here")
		case r.Joined:
			you = c.Lang.Text("in")
		case r.Invited:
			you = c.Lang.Text("invited")
		}
		if level := own.Notify(r.Properties.Name); level != profile.NotifyAll {
			you += c.listSeparator() + "/notify " + level.String()
		}
		if r.Private {
			you += c.listSeparator() + c.Lang.Text("private")
		}
		if r.ReadOnly {
			you += c.listSeparator() + c.Lang.Text("read-only")
		}
		key := ""
		if number := slices.Index(keys, r.Properties.Name) + 1; number > 0 {
			key = "Alt-" + texts.FormatCount(number)
		}
		rows = append(rows, []string{r.Properties.Name, you, texts.FormatCount(r.Members), texts.FormatCount(r.Connected), unread[r.Properties.Name].String(), key, r.Topic})
	}
	if c.Kind.IsTerminal() && c.Unanswered != nil {
		rows = append(rows, conversationRows(c)...)
	}
	columns := []render.Column{
		{Title: c.Lang.Text("ROOM")}, {Title: c.Lang.Text("YOU")}, {Title: c.Lang.Text("PEOPLE"), Right: true}, {Title: c.Lang.Text("CONNECTED"), Right: true},
		{Title: c.Lang.Text("UNREAD")}, {Title: c.Lang.Text("KEY")}, {Title: c.Lang.Text("TOPIC"), Cut: true},
	}
	order := []int{0, 1, 2, 3, 4, 5, 6}
	switch {
	case c.Width == 0: // programs have no shortcut keys and may rely on column positions
		order = []int{0, 1, 2, 3, 6, 4}
	case c.Width < narrowRoomsWidth: // a table that does not fit drops its last columns
		order = []int{0, 4, 5, 1, 2, 3, 6}
	}
	order = slices.DeleteFunc(order, func(i int) bool {
		return !slices.ContainsFunc(rows, func(row []string) bool { return row[i] != "" })
	})
	for i := range rows {
		rows[i] = selectByIndex(rows[i], order)
	}
	return c.formatTable(selectByIndex(columns, order), rows)
}

// conversationRows returns the rows of /rooms for the latest conversations, and for all that wait for an answer.
func conversationRows(c Call) (rows [][]string) {
	type conversation struct {
		place, with string
		last        id.Event
	}
	var all []conversation
	own := c.Profile()
	places := fsm.Query(c.View, func(st *fsm.State) []string { return listConversations(st, c.Who) })
	lookup.ViewInChunks(c.View, places, func(st *fsm.State, batch []string) {
		for _, place := range batch {
			other, _ := chat.Partner(place, c.Who)
			with, last := chat.PartnerNick(st, place, c.Who), st.History().Last(place, 1)
			if with != "" && len(last) > 0 && !own.Ignoring(other) {
				all = append(all, conversation{place, with, last[0].ID})
			}
		}
	})
	slices.SortFunc(all, func(a, b conversation) int { return b.last.Compare(a.last) })
	for i, dm := range all {
		you := c.Lang.Text("DM")
		if dm.place == c.Place {
			you = c.Lang.Text("here")
		}
		if count := c.Unanswered(dm.place); i < maxConversationsListed || count != "" {
			rows = append(rows, []string{"@" + dm.with, you, "", "", count, "", ""})
		}
	}
	return rows
}

// selectByIndex returns the elements at the given indexes, in that order.
func selectByIndex[T any](all []T, indexes []int) (selected []T) {
	for _, i := range indexes {
		selected = append(selected, all[i])
	}
	return selected
}
