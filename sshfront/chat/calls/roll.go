package calls

import (
	"maps"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/match"
)

// RollCommand is the name of the slash command and of the exec command that print a roll.
const RollCommand = "rollcall"

const (
	maxRollWork = 32 << 20 // limits the messages after a call that are read, in bytes as counted by Message.Cost

	// maxRoomCandidates limits the spellings in a call that are looked up as rooms. In Chinese, each letter after a #
	// adds one.
	maxRoomCandidates = 1024
)

// Roll says who has answered a call. It is computed from the open rooms and from the asker's rooms and conversations, so
// nothing is stored for it. A login or a read position is no answer, because unattended terminals cause both. A message,
// a reaction or a join is an answer only if its user was present, because cron jobs cause those. The message of a tap
// (fsm.IsComing) needs no presence, and does not show that its user has arrived. The roll disregards the asker's ignore
// list.
type Roll struct {
	Room              string
	Call              history.Message
	Answered, Missing []string // sorted nicknames
	Coming            []string // the part of Answered who have only said that they are coming

	Incomplete *lang.Phrase // why Missing may have users who have answered; nil if all messages were read

	PushTrouble pushstate.State // Failing or Limited; empty while pushes are not in trouble

	toPhone      []string // during PushTrouble, the missing users who are not at a terminal
	suggestsCall bool     // the asker is at a terminal, and /call would alert one of the missing users
}

// Text returns the lines that show the roll. The clock formats the time of the call.
func (r Roll) Text(l lang.Lang, clock func(id.Wall) string) string {
	answered, all := texts.FormatCount(len(r.Answered)), texts.FormatCount(len(r.Answered)+len(r.Missing))
	text := l.Text("%s of %s have answered %s's call of %s in %s.", answered, all, r.Call.Nick, clock(r.Call.Wall), r.Room)
	if trouble := explainPushTrouble(l, r.PushTrouble, r.toPhone); trouble != "" {
		text = trouble + "\n" + text
	}
	if len(r.Coming) > 0 {
		text += "\n" + l.Text("Coming: %s.", joinNames(l, r.Coming))
	}
	if len(r.Missing) > 0 {
		text += "\n" + l.Text("Missing: %s.", joinNames(l, r.Missing))
	}
	if r.Incomplete != nil {
		text += "\n" + r.Incomplete.In(l)
	}
	if r.suggestsCall {
		text += "\n" + l.Text("To ring one of them again: /call NAME TEXT")
	}
	return text
}

// Roll computes the roll of a call in the asker's room. Package rollcall checks that they may ask for it.
func (c Caller) Roll(call history.Message) Roll {
	named := c.roomsNamedIn(call.Text)
	found, incomplete := c.findAuthorsAfter(call.ID, slices.Concat([]string{c.Place}, named, c.conversationsSince(call.ID)))
	joinable := named
	if c.room().Private {
		joinable = append(joinable, c.Place)
	}
	r := Roll{Room: c.Place, Call: call}
	pushes := c.PushState()
	if pushes.IsTrouble() {
		r.PushTrouble = pushes
	}
	c.visitCallable(c.expectedUsers(), call.From, func(st *fsm.State, who id.Identity) {
		nick := bestKnownNick(st, who)
		reacted := slices.ContainsFunc(call.Reactions, func(re history.Reaction) bool { return slices.Contains(re.Who, who) })
		joined := slices.ContainsFunc(joinable, func(name string) bool { return c.hasJoinedAfter(st, name, who, call.ID) })
		if (found.wrote[who] || reacted || joined) && wasPresentSince(st, who, call) {
			r.Answered = append(r.Answered, nick)
			return
		}
		if found.coming[who] {
			r.Answered = append(r.Answered, nick)
			r.Coming = append(r.Coming, nick)
			return
		}
		r.Missing = append(r.Missing, nick)
		switch {
		case !pushes.IsTrouble():
			r.suggestsCall = r.suggestsCall || (c.Kind.IsTerminal() && c.wouldRing(st, pushes, who))
		case who != c.Who && !isAtTerminal(st, who):
			r.toPhone = append(r.toPhone, nick)
		}
	})
	slices.Sort(r.Answered)
	slices.Sort(r.Coming)
	slices.Sort(r.Missing)
	slices.Sort(r.toPhone)
	if len(r.Missing) > 0 {
		r.Incomplete = incomplete
	}
	return r
}

// ExplainNoRoll says why a room that keeps no messages has no roll.
func ExplainNoRoll(place string) *lang.Phrase {
	return lang.New("%s keeps no messages, so it has no roll call.", place)
}

// conversationsSince returns the asker's conversations that have a message after an event in memory. That keeps most
// rolls from reading the archive.
func (c Caller) conversationsSince(after id.Event) (found []string) {
	places := fsm.Query(c.View, func(st *fsm.State) []string { return st.Rooms().Reads(c.Who) })
	lookup.ViewInChunks(c.View, places, func(st *fsm.State, some []string) {
		for _, place := range some {
			if archival.IsPartner(c.Who, place) && len(st.History().After(place, after)) > 0 {
				found = append(found, place)
			}
		}
	})
	return found
}

// roomSignsAsMentions lets the search for mentions, which knows the word boundaries of each script, find room names.
var roomSignsAsMentions = strings.NewReplacer("#", "@", "＃", "@", "@", "#", "＠", "#")

// roomsNamedIn returns the rooms that a text names with their #. It treats a private room that the asker is not in like
// a room that does not exist.
func (c Caller) roomsNamedIn(text string) (named []string) {
	text = roomSignsAsMentions.Replace(text)
	candidates := mention.AddressedNames(text, maxRoomCandidates)
	known := map[string]bool{} // by name without the #
	c.View(func(st *fsm.State) {
		for _, n := range candidates {
			if r, exists := st.Rooms().Room("#" + n.Key); exists && (!r.Private || st.Rooms().In(r.Name, c.Who)) {
				known[n.Key] = true
			}
		}
	})
	for _, name := range slices.Sorted(maps.Keys(known)) {
		search := match.MentionSearch{Nick: name, NeedsSign: true}
		if search.In(text, true, func(longer string) bool { return known[longer] }) {
			named = append(named, "#"+name)
		}
	}
	return named
}

// authors holds the users who have messages after a call. A user can be in both sets.
type authors struct {
	coming map[id.Identity]bool // have said that they are coming
	wrote  map[id.Identity]bool // have any other message
}

// findAuthorsAfter returns the users who have an undeleted message after an event in one of the places. The asker's own
// DMs do not count. If it could not read all those messages, it also returns the reason.
func (c Caller) findAuthorsAfter(after id.Event, places []string) (found authors, incomplete *lang.Phrase) {
	found = authors{coming: map[id.Identity]bool{}, wrote: map[id.Identity]bool{}}
	reader := chathistory.Reader{View: c.View, Archive: c.Archive, Who: c.Who, Ignored: true, OpenRooms: true}
	cursor := reader.Open(chathistory.Query{
		Places: chathistory.FullHistorySpans(places...), After: after, Forward: true, Match: chathistory.IsNotDeleted,
		Filter: func(row *archival.Row) bool {
			switch {
			case row.From == c.Who && archival.IsPartner(c.Who, row.Place):
			case fsm.IsComing(&row.Message):
				found.coming[row.From] = true
			default:
				found.wrote[row.From] = true
			}
			return false // the rows are not needed
		},
	})
	_, missing := cursor.Next(chathistory.Budget{Rows: 1, Work: maxRollWork})
	switch {
	case missing.Unavailable != nil:
		incomplete = lang.New("Some of them may have answered, because this node cannot read all its archive. Try another node.")
	case len(missing.Gaps) > 0:
		incomplete = lang.New("Some of them may have answered in messages that are no longer kept.")
	case !cursor.Done():
		incomplete = lang.New("Some of them may have answered later, because too many messages follow the call to read them all.")
	}
	return found, incomplete
}

// hasJoinedAfter reports whether a user is in a room, and has joined it after an event by their own act. The cluster
// itself puts a user who is in no room into the lobby and the default rooms. A join of those therefore counts only if the
// user was in the asker's room already. The user's other rooms must not matter, because the asker may not know them.
func (c Caller) hasJoinedAfter(st *fsm.State, name string, who id.Identity, after id.Event) bool {
	joined := lookup.JoinEvent(st, name, who)
	if !joined.After(after) {
		return false
	}
	r, _ := st.Rooms().Room(name)
	return !r.Permanent() || (st.Rooms().In(c.Place, who) && lookup.JoinEvent(st, c.Place, who).Index < joined.Index)
}
