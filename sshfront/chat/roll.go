package chat

import (
	"maps"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/pushstate"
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

// Roll returns the roll of a call in the actor's room. If callID is zero, it takes the actor's newest call of the last
// hour, or else the room's newest call. If a person asks, a recent call of a person precedes newer calls of bots.
func (a Actor) Roll(callID id.Event) (Roll, error) {
	if err := a.checkMayAskForRoll(); err != nil {
		return Roll{}, err
	}
	call, err := a.findCall(callID)
	if err != nil {
		return Roll{}, err
	}
	return a.rollOf(call), nil
}

// rollOf computes the roll of a call in the actor's room. The actor must be allowed to ask for it.
func (a Actor) rollOf(call history.Message) Roll {
	named := a.roomsNamedIn(call.Text)
	found, incomplete := a.findAuthorsAfter(call.ID, slices.Concat([]string{a.Place}, named, a.conversationsSince(call.ID)))
	joinable := named
	if a.RoomProperties().Private {
		joinable = append(joinable, a.Place)
	}
	r := Roll{Room: a.Place, Call: call}
	pushes := a.PushState()
	if pushes.IsTrouble() {
		r.PushTrouble = pushes
	}
	a.visitCallable(a.expectedUsers(), call.From, func(st *fsm.State, who id.Identity) {
		nick := bestKnownNick(st, who)
		reacted := slices.ContainsFunc(call.Reactions, func(re history.Reaction) bool { return slices.Contains(re.Who, who) })
		joined := slices.ContainsFunc(joinable, func(name string) bool { return a.hasJoinedAfter(st, name, who, call.ID) })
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
			r.suggestsCall = r.suggestsCall || (a.Kind.IsTerminal() && a.wouldRing(st, pushes, who))
		case who != a.Who && !isAtTerminal(st, who):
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

// checkMayAskForRoll admits the users who may call the actor's room, because a roll lists its offline members. The
// interval between two calls does not matter.
func (a Actor) checkMayAskForRoll() error {
	if a.PartnerNick != "" {
		return newRefusal(fsm.NotThere, "A DM has no roll call. For a call in a room: /rollcall #ROOM")
	}
	if _, err := a.ResolveJoinedRoom(a.Place); err != nil {
		return err
	}
	var may fsm.Answer
	muted := false
	a.View(func(st *fsm.State) {
		may = st.MayCall(a.Place, a.Who)
		muted = st.CannotPost(a.Place, a.Who)
	})
	switch {
	case muted, may.Code != fsm.OK && may.Code != fsm.TooSoon:
		return newRefusal(fsm.NotAllowed, "The roll call is for those who may call %s, and you may not.", a.Place)
	case a.RoomProperties().Retention == room.RetainNothing:
		return &Refusal{Code: fsm.NotThere, Phrase: explainNoRoll(a.Place)}
	}
	return nil
}

func explainNoRoll(place string) *lang.Phrase {
	return lang.New("%s keeps no messages, so it has no roll call.", place)
}

// conversationsSince returns the actor's conversations that have a message after an event in memory. That keeps most
// rolls from reading the archive.
func (a Actor) conversationsSince(after id.Event) (found []string) {
	places := fsm.Query(a.View, func(st *fsm.State) []string { return st.Rooms().Reads(a.Who) })
	ViewInChunks(a.View, places, func(st *fsm.State, some []string) {
		for _, place := range some {
			if archival.IsPartner(a.Who, place) && len(st.History().After(place, after)) > 0 {
				found = append(found, place)
			}
		}
	})
	return found
}

// roomSignsAsMentions lets the search for mentions, which knows the word boundaries of each script, find room names.
var roomSignsAsMentions = strings.NewReplacer("#", "@", "＃", "@", "@", "#", "＠", "#")

// roomsNamedIn returns the rooms that a text names with their #. It treats a private room that the actor is not in like
// a room that does not exist.
func (a Actor) roomsNamedIn(text string) (named []string) {
	text = roomSignsAsMentions.Replace(text)
	candidates := addressedNames(text, maxRoomCandidates)
	known := map[string]bool{} // by name without the #
	a.View(func(st *fsm.State) {
		for _, n := range candidates {
			if r, exists := st.Rooms().Room("#" + n.Key); exists && (!r.Private || st.Rooms().In(r.Name, a.Who)) {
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

// findAuthorsAfter returns the users who have an undeleted message after an event in one of the places. The actor's own
// DMs do not count. If it could not read all those messages, it also returns the reason.
func (a Actor) findAuthorsAfter(after id.Event, places []string) (found authors, incomplete *lang.Phrase) {
	found = authors{coming: map[id.Identity]bool{}, wrote: map[id.Identity]bool{}}
	reader := a.readerWithIgnored()
	reader.OpenRooms = true
	cursor := reader.Open(chathistory.Query{
		Places: chathistory.FullHistorySpans(places...), After: after, Forward: true, Match: chathistory.IsNotDeleted,
		Filter: func(row *archival.Row) bool {
			switch {
			case row.From == a.Who && archival.IsPartner(a.Who, row.Place):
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
// user was in the actor's room already. The user's other rooms must not matter, because the actor may not know them.
func (a Actor) hasJoinedAfter(st *fsm.State, name string, who id.Identity, after id.Event) bool {
	joined := JoinEvent(st, name, who)
	if !joined.After(after) {
		return false
	}
	r, _ := st.Rooms().Room(name)
	return !r.Permanent() || (st.Rooms().In(a.Place, who) && JoinEvent(st, a.Place, who).Index < joined.Index)
}
