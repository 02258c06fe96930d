package session

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/reading"
	"moniker/sshfront/terminal/timeline"
	"moniker/sshfront/text/lang"
)

// minReportedAbsence is the shortest disconnection whose duration is shown to a user of "moniker chat".
const minReportedAbsence = time.Minute

// unreachedPlaceTitle is the placeholder name for a place that the user tried to switch to but has not entered.
var unreachedPlaceTitle = lang.New("another room or DM")

// navigator switches the user between places, and ensures that text typed for one place is never posted in another.
type navigator struct {
	*base
	drafts *draftManager
}

// enterInitialPlace puts a user who has just logged in into their initial room, or into the direct conversation of
// their newest saved draft.
func (n navigator) enterInitialPlace(before timeline.PreviousLogin) {
	first := n.initialRoom()
	if t := n.timeline; !t.LastShownEvent().IsZero() && t.Place != first { // The session had a nickname earlier and lost it.
		n.queue.LosePlace()
	}
	n.timeline.Location = timeline.RoomLocation(first)
	if place, partner := n.drafts.placeOfNewestSavedDraft(); partner != "" {
		n.timeline.Location = timeline.Location{Place: place, Room: first, With: partner}
	}
	n.timeline.ShowWelcome(before)
	n.timeline.RefreshAccess() // A room that is recreated after this has another join event than its drafts.
	n.followTimeline()
	n.drafts.restoreSaved()
}

// resumePlace returns a reconnected terminal to its previous place and shows what it missed. away is the length of
// the absence. fromLostNode is true if the terminal has failed over from another node.
func (n navigator) resumePlace(away time.Duration, fromLostNode bool) {
	open, same := n.checkCurrentPlace()
	if !open || !same {
		if !open {
			n.screen.ShowResponse(n.timeline.ExplainLostAccess(n.timeline.Place))
		}
		n.queue.LosePlace()
	}
	if open && !same { // The messages of the room must not continue those of an earlier room with its name.
		n.timeline.Place = ""
	}
	away = max(away, 1)
	if fromLostNode && away < minReportedAbsence {
		away = 0
	}
	n.afterOutputReceived(n.view.markInputStale())
	n.screen.Out.AddReadMarks(n.timeline.ReadPositions()) // The previous seat may not have reported these read positions.
	n.timeline.Resume(away, fromLostNode)
	if !open || !same {
		n.timeline.EnterPlace(n.initialRoom(), "", reading.Unasked, func() {})
		n.followTimeline()
	}
	n.drafts.deleteOwnSavedDrafts()
	if fromLostNode {
		// Look for this terminal's saved drafts again once the client has resent its last input, because a saved draft may
		// include that input.
		n.afterOutputReceived(n.drafts.deleteOwnSavedDrafts)
	}
}

// checkCurrentPlace reports whether the user may still read the current place, and whether that place is certainly
// the one that the terminal last showed. If the user joined the room after the last shown event, it may be a new room
// with the same name.
func (n navigator) checkCurrentPlace() (open, same bool) {
	place := n.timeline.Place
	n.host.View(func(st *fsm.State) {
		open = n.client.Reads(st, place)
		same = place == room.Lobby || !lookup.JoinEvent(st, place, n.client.Identity()).After(n.timeline.LastShownEvent())
	})
	return open, same
}

// initialRoom returns the room in which a login starts. This is the room of the newest saved draft, or else the room
// read most recently on any terminal. A program starts in the lobby if it is a member.
func (n navigator) initialRoom() string {
	who := n.client.Identity()
	first := room.Lobby
	newest := id.Event{}
	n.host.View(func(st *fsm.State) {
		if n.kind == clientkind.Pipe && st.Rooms().In(room.Lobby, who) {
			return
		}
		for _, d := range slices.Backward(st.Drafts().All(who)) {
			if n.kind != clientkind.Pipe && st.Rooms().In(d.Place, who) && st.DraftFits(d) {
				first = d.Place
				return
			}
		}
		for i, place := range st.Rooms().OfUser(who) {
			if at := st.Rooms().ReadAt(room.Participant{Place: place, Who: who}); i == 0 || at.After(newest) {
				first, newest = place, at
			}
		}
	})
	return first
}

// enterPlace switches to a room that the user has joined, or to the direct conversation with partner. It returns
// false if the user can no longer read the place.
func (n navigator) enterPlace(place, partner string, cause reading.Cause) bool {
	moves := place != n.timeline.Place
	entered := n.timeline.EnterPlace(place, partner, cause, func() {
		if moves {
			n.drafts.leavePlace()
		}
	})
	if !entered {
		return false
	}
	n.cycleStart = ""
	if moves {
		n.followTimeline()
	}
	return true
}

// followTimeline brings the selection and the drafts to the place that the timeline has entered.
func (n navigator) followTimeline() {
	n.selector.leavePlace()
	n.drafts.moveInaccessibleToHistory()
	n.queue.SetPlace(n.timeline.Place)
}

// enterRequestedPlace enters the place that a command asks for.
func (n navigator) enterRequestedPlace(command slash.Line, place, partner string) {
	left, cleared := n.timeline.Place, n.timeline.ClearedCount
	began := cmp.Or(n.cycleStart, left)
	if command.Picks() { // The command replaces the selection.
		n.queue.Prompt.Select(id.Event{})
	}
	if !n.enterPlace(place, partner, reading.Requested) {
		if text := n.timeline.ExplainLostAccess(place); text != "" && n.user.Events.Access.Live {
			n.screen.ShowRefusal(text)
		}
		n.queue.SwitchFailed()
		return
	}
	if command.Key == slash.ReplyKey && place != left && n.queue.Idle() && !n.queue.Prompt.IsOpen() {
		n.selector.origin = left
	}
	if strings.HasPrefix(command.Key, slash.BackKey) { // The user did not mean to visit that place.
		n.timeline.RestoreCounts(cleared)
	}
	followsMessages := command.Next() || command.Picks()
	if followsMessages && place != began {
		n.cycleStart = began
	}
	unnamedPart := command.Parts() && n.kind.IsTerminal() // A script knows where /part leads.
	n.queue.Switched(!followsMessages && !unnamedPart)
}

// handleFailedCommand is called when a command fails. If the command would have switched places, the lines after it
// are held, because they were typed for the other place.
func (n navigator) handleFailedCommand(command slash.Line) {
	switch {
	case !command.Moves():
	case command.Next() && n.kind != clientkind.Pipe: // Nothing is unread.
	case command.Parts() && n.pendingConfirmation != "":
		n.queue.SwitchPostponed()
	default:
		n.queue.SwitchFailed()
	}
}

// leaveInaccessiblePlace switches to another room after the user has lost access to the current place.
func (n navigator) leaveInaccessiblePlace() {
	place, access := n.timeline.Place, &n.user.Events.Access
	n.timeline.CatchUp() // A pending event may explain the loss of access.
	if !access.Live || access.Reads(place) {
		return
	}
	if len(access.Rooms) == 0 {
		n.joinLobby()
		return
	}
	n.screen.ShowResponse(n.timeline.ExplainLostAccess(place))
	n.queue.LosePlace()
	to := access.Rooms[0]
	if slices.Contains(access.Rooms, room.Lobby) {
		to = room.Lobby
	}
	n.enterPlace(to, "", reading.Unasked)
	n.queue.HoldUncertainLines()
	n.inbox.wakeUp() // Lines for other places may still wait.
}

// joinLobby joins the lobby after the user has left their only room from another client, so that this terminal has a
// place.
func (n navigator) joinLobby() {
	if n.mustHoldInput() {
		return
	}
	n.queue.StartRequest(slash.Line{}, false)
	n.user.Propose("", chat.JoinCommand(room.Lobby).By, func(a fsm.Answer, err error) {
		if propose.ShouldRetry(a, err) { // A later iteration of the loop retries.
			time.AfterFunc(propose.RetryInterval, func() { n.inbox.post(n.finishRequest) })
			return
		}
		n.inbox.post(func() {
			n.finishRequest()
			n.timeline.RefreshAccess()
			if a.Code != fsm.OK {
				n.screen.ShowRefusal(n.texts().Refused(a))
				n.lifecycle.finish(endByCluster)
			}
		})
	})
}
