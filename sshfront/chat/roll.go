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
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/match"
)

// RollCommand is the name of the slash command and of the exec command that print a roll.
const RollCommand = "rollcall"

const (
	ownCallAge  = id.Hour  // for this long, the asker's own call takes precedence over newer calls
	maxRollWork = 32 << 20 // limits the messages after a call that are read, in bytes as counted by Message.Cost

	// maxRoomCandidates limits the spellings in a call that are looked up as rooms. In Chinese, each letter after a #
	// adds one.
	maxRoomCandidates = 1024
)

// Roll says who has answered a call. It is computed from the asker's rooms and the open rooms, so nothing is stored for
// it. It does not use logins or read positions, because reconnect loops, cron jobs and direct messages change those
// while the user is absent. It disregards the asker's ignore list.
type Roll struct {
	Room              string
	Call              history.Message
	Answered, Missing []string // sorted nicknames

	Incomplete *lang.Phrase // why Missing may have users who have answered; nil if all messages were read

	suggestsCall bool // the asker is at a terminal, and /call would alert one of the missing users
}

// Text returns the lines that show the roll. The clock formats the time of the call.
func (r Roll) Text(l lang.Lang, clock func(id.Wall) string) string {
	answered, all := texts.FormatCount(len(r.Answered)), texts.FormatCount(len(r.Answered)+len(r.Missing))
	text := l.Text("%s of %s have answered %s's call of %s in %s.", answered, all, r.Call.Nick, clock(r.Call.Wall), r.Room)
	if len(r.Missing) > 0 {
		text += "\n" + l.Text("Missing: %s.", strings.Join(r.Missing, l.Text(", ")))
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
// hour, or else the room's newest call.
func (a Actor) Roll(callID id.Event) (Roll, error) {
	if err := a.checkMayAskForRoll(); err != nil {
		return Roll{}, err
	}
	call, err := a.findCall(callID)
	if err != nil {
		return Roll{}, err
	}
	named := a.roomsNamedIn(call.Text)
	wrote, incomplete := a.findAuthorsAfter(call.ID, append([]string{a.Place}, named...))
	joinable := named
	if a.RoomProperties().Private {
		joinable = append(joinable, a.Place)
	}
	r := Roll{Room: a.Place, Call: call}
	a.visitCallable(a.expectedUsers(), call.From, func(st *fsm.State, who id.Identity) {
		reacted := slices.ContainsFunc(call.Reactions, func(re history.Reaction) bool { return slices.Contains(re.Who, who) })
		joined := slices.ContainsFunc(joinable, func(name string) bool { return a.hasJoinedAfter(st, name, who, call.ID) })
		if wrote[who] || reacted || joined {
			r.Answered = append(r.Answered, bestKnownNick(st, who))
		} else {
			r.Missing = append(r.Missing, bestKnownNick(st, who))
			r.suggestsCall = r.suggestsCall || (a.Kind.IsTerminal() && a.wouldRing(st, who))
		}
	})
	slices.Sort(r.Answered)
	slices.Sort(r.Missing)
	if len(r.Missing) > 0 {
		r.Incomplete = incomplete
	}
	return r, nil
}

// wouldRing reports whether a call from the actor in a direct message would alert another user.
func (a Actor) wouldRing(st *fsm.State, who id.Identity) bool {
	return who != a.Who && st.MayCallUser().Code == fsm.OK && a.isAlertedByCall(st, room.Conversation(a.Who, who), who)
}

// checkMayAskForRoll admits the users who may call the actor's room, because a roll lists its offline members. The
// interval between two calls does not matter.
func (a Actor) checkMayAskForRoll() error {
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

func isCall(row *archival.Row) bool { return row.Call && !row.Deleted() }

// findCall returns the call that Roll describes for an ID.
func (a Actor) findCall(callID id.Event) (history.Message, error) {
	if callID.IsZero() {
		return a.findNewestCall()
	}
	switch rows, missing := a.readerWithIgnored().Get(chathistory.Ref{Place: a.Place, ID: callID}); {
	case missing.Unavailable != nil:
		return history.Message{}, &Refusal{Code: fsm.NotThere, Phrase: missing.ExplainUnavailable()}
	case len(rows) == 0, rows[0].Deleted():
		return history.Message{}, newRefusal(fsm.NotThere, "%s has no message with that ID.", a.Place)
	case !rows[0].Call:
		return history.Message{}, newRefusal(fsm.NotThere, "That message called nobody, so it has no roll call.")
	default:
		return rows[0].Message, nil
	}
}

func (a Actor) findNewestCall() (history.Message, error) {
	all := chathistory.Query{Places: chathistory.FullHistorySpans(a.Place), Match: isCall}
	own := all
	own.Since = fsm.Query(a.View, (*fsm.State).Clock) - id.Wall(ownCallAge) + 1
	own.Match = func(row *archival.Row) bool { return row.From == a.Who && isCall(row) }
	noCall := newRefusal(fsm.NotThere, "No call was found in %s.", a.Place).withHint("For a call in another room: /rollcall #ROOM")
	if called := a.RoomProperties().Called; called.ByPerson == 0 && called.ByBot == 0 { // saves reading the whole history
		return history.Message{}, noCall
	}
	for _, q := range []chathistory.Query{own, all} {
		switch rows, missing := a.readerWithIgnored().Open(q).Next(chathistory.Budget{Rows: 1}); {
		case len(rows) > 0:
			return rows[0].Message, nil
		case missing.Unavailable != nil:
			noCall = &Refusal{Code: fsm.NotThere, Phrase: missing.ExplainUnavailable()}
		}
	}
	return history.Message{}, noCall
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

// findAuthorsAfter returns the users who have an undeleted message after an event in one of the rooms. If it could not
// read all those messages, it also returns the reason.
func (a Actor) findAuthorsAfter(after id.Event, rooms []string) (authors map[id.Identity]bool, incomplete *lang.Phrase) {
	authors = map[id.Identity]bool{}
	reader := a.readerWithIgnored()
	reader.OpenRooms = true
	cursor := reader.Open(chathistory.Query{
		Places: chathistory.FullHistorySpans(rooms...), After: after, Forward: true, Match: chathistory.IsNotDeleted,
		Filter: func(row *archival.Row) bool {
			authors[row.From] = true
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
	return authors, incomplete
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
