package session

import (
	"cmp"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/timeline"
	"moniker/sshfront/lang"
)

// longAway is after what time without a node a user of moniker chat is shown how long it was.
const longAway = time.Minute

// missedPlace is the title of a place that the user has asked for and not reached.
var missedPlace = lang.New("another place")

// places moves the user from place to place, so that nothing typed for one is said in another.
type places struct {
	*base
	drafts *drafts
}

// welcome begins in the first room, or in the conversation of a draft, for a user who has just logged in.
func (p places) welcome(before timeline.Visit) {
	first := p.firstRoom()
	if t := p.timeline; !t.Past().IsZero() && t.Place != first { // the session has had a name, and lost it
		p.queue.SetAside(t.Title())
	}
	p.timeline.Where = timeline.InRoom(first)
	if place, with := p.drafts.conversation(); with != "" {
		p.timeline.Where = timeline.Where{Place: place, Room: first, With: with}
	}
	p.timeline.Welcome(before)
	p.drafts.take()
}

// comeBack continues where a terminal was before its client was away for a time. fromLostNode
// reports that it was on another node.
func (p places) comeBack(away time.Duration, fromLostNode bool) {
	missed := p.queue.TakeMissed()
	if open, same := p.stillThere(); !open || !same {
		if !open {
			p.screen.Answer(p.timeline.WhyClosed(p.timeline.Place))
		}
		p.setAsideUnaware(p.timeline.Title())
		p.timeline.Where = timeline.InRoom(p.firstRoom())
	} else if missed {
		p.setAsideUnaware(missedPlace.In(p.screen.Prefs.Lang))
	}
	away = max(away, 1)
	if fromLostNode && away < longAway {
		away = 0
	}
	p.whenReceived(p.pick.blindUntilInformed())
	p.screen.Out.AddMarks(p.timeline.Read) // the earlier seat may not have reported them
	p.timeline.Continue(away, fromLostNode)
	p.drafts.forgetOwn()
	if fromLostNode {
		p.whenReceived(p.drafts.forgetOwn) // the client sends again what the other node has got last
	}
}

// setAsideUnaware sets aside what is typed until the user has seen that they have lost a place.
func (p places) setAsideUnaware(title string) {
	p.queue.SetAsideUnaware(title)
	p.whenReceived(func() { p.queue.Informed(time.Now()) })
}

// stillThere reports whether the user may still read their place, and whether it is surely the same.
// A room that they have joined since it was last shown may be another one under the same name.
func (p places) stillThere() (open, same bool) {
	place := p.timeline.Place
	p.host.View(func(st *fsm.State) {
		open = p.client.Reads(st, place)
		same = place == room.Lobby || !ops.Joined(st, place, p.client.Identity()).After(p.timeline.Past())
	})
	return open, same
}

// firstRoom returns the room to begin in: the one that the user has a draft for, or else read
// last at any terminal. A program begins in the lobby,
// if it is in it.
func (p places) firstRoom() string {
	who := p.client.Identity()
	first := room.Lobby
	newest := id.Event{}
	p.host.View(func(st *fsm.State) {
		if p.kind == pipe && st.Rooms().In(room.Lobby, who) {
			return
		}
		for _, d := range slices.Backward(st.Drafts().All(who)) {
			if p.kind != pipe && st.Rooms().In(d.Place, who) && st.DraftFits(d) {
				first = d.Place
				return
			}
		}
		for i, place := range st.Rooms().Of(who) {
			if at := st.Rooms().ReadAt(room.Participant{Place: place, Who: who}); i == 0 || at.After(newest) {
				first, newest = place, at
			}
		}
	})
	return first
}

// enter goes to a room that the user is in, or to the conversation with a name. It reports false if
// the user may not read that any more.
func (p places) enter(place, with string, cause timeline.Cause) bool {
	entered := p.timeline.Enter(place, with, cause, func() {
		if place != p.timeline.Place {
			p.drafts.leave()
		}
	})
	if entered {
		p.round = ""
		p.drafts.follow()
	}
	return entered
}

// follow enters the place that a command asks for.
func (p places) follow(command chat.Line, place, with string) {
	if began := cmp.Or(p.round, p.timeline.Place); p.enter(place, with, timeline.ByKey) {
		p.queue.ReachedPlace()
		if !command.Next() && !command.Picks() {
			return
		}
		if place != began {
			p.round = began
		}
		if p.kind != pipe && !p.queue.ReturnUnseen(p.timeline.Title()) {
			p.queue.AwaitReceipt()
		}
		return
	}
	if text := p.timeline.WhyClosed(place); text != "" && p.user.Access.Live {
		p.screen.Refuse(text)
	}
	p.refused(command)
}

// refused follows a command that was not done. If it was to go to another place, the lines after it
// were typed for that place, and are not sent here.
func (p places) refused(command chat.Line) {
	if command.Moves() {
		p.queue.MissedPlace(command, p.timeline.Title())
		p.offer()
	}
}

// leaveClosed goes to another room, because the user may not read this one any more.
func (p places) leaveClosed() {
	place, access := p.timeline.Place, &p.user.Access
	p.timeline.CatchUp() // an event may show why
	if !access.Live || access.Reads(place) {
		return
	}
	if len(access.Rooms) == 0 {
		p.joinLobby()
		return
	}
	p.screen.Answer(p.timeline.WhyClosed(place))
	p.queue.SetAside(p.timeline.Title())
	if !p.screen.Plain() {
		p.queue.Surprised()
	}
	to := access.Rooms[0]
	if slices.Contains(access.Rooms, room.Lobby) {
		to = room.Lobby
	}
	p.enter(to, "", timeline.ByItself)
}

// joinLobby gives the terminal a place after another client of its user has left their only room.
func (p places) joinLobby() {
	if p.held() {
		return
	}
	p.queue.Start(chat.Line{}, false)
	p.user.Propose("", ops.JoinRoom(room.Lobby).By, func(a fsm.Answer, err error) {
		if host.Repeats(a, err) { // a later turn tries again
			time.AfterFunc(host.RetryPause, func() { p.inbox.post(p.requestDone) })
			return
		}
		p.inbox.post(func() {
			p.requestDone()
			p.timeline.Look()
			if a.Code != fsm.OK {
				p.screen.Refuse(p.texts().Refused(a))
				p.life.finish(sessionEnded)
			}
		})
	})
}
