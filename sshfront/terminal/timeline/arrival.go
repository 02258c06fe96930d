package timeline

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/reading"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

const (
	maxListedNicks    = 40  // maximum number of nicknames in a room's heading
	maxListedRoomSize = 500 // for larger rooms the heading shows only the number of members
)

// PreviousLogin holds what the state knew about the user before this session claimed its nickname.
type PreviousLogin struct {
	Known bool
	Left  id.Wall // when the user disconnected; zero if they appear to be still connected
	Lost  bool    // the user was disconnected because their node was lost
}

// arrivalKind describes how a user arrives in a place.
type arrivalKind byte

const (
	arrivalLogin        arrivalKind = iota // new login; messages addressed to the user in other places are shown too
	arrivalResume                          // quick reconnect; everything that the terminal missed is shown
	arrivalAfterAbsence                    // reconnect after an absence; output written just before the absence counts as unseen
	arrivalSwitch                          // switch from another place
)

// isResume reports whether the terminal is reconnecting and still has its earlier output.
func (k arrivalKind) isResume() bool { return k == arrivalResume || k == arrivalAfterAbsence }

// arrivalInfo holds the information that is shown to a user who enters a place.
type arrivalInfo struct {
	onlineNicks     []string // nicknames of the connected users
	largeRoomSize   int      // number of members if there are too many to list, otherwise zero
	absentReaders   string   // names the readers of a private room who are not connected; may be ""
	about           string   // description of the room, including its topic; may be ""
	saysPrivate     bool     // the first row says that the room is private, and the description does not
	motd            setting.Motd
	notices         []string // invitations, and what happened to the user while they were away
	unvisited       []string // the default rooms that the user is in and has never read
	others          []otherTerminal
	singleNode      bool        // the cluster has only one node
	registrationTTL id.Duration // how long the nickname's registration lasts; zero if it is not registered
	backlog         backlog
	at              delivery.Position // the feed position at which the other fields were read
}

// otherTerminal is another session that uses the same nickname.
type otherTerminal struct {
	node   string
	since  id.Wall
	silent id.Duration // how long the session's node has been unresponsive; zero if it is responsive
}

// loadArrivalInfo reads the current members, description and backlog of a place.
func (t *Timeline) loadArrivalInfo(place string, kind arrivalKind) (a arrivalInfo) {
	who := t.identity()
	mine := t.user.Seat().Holds().Session
	l := t.screen.Prefs.Lang
	t.host.View(func(st *fsm.State) {
		a.at = t.reader.PositionOf(st)
		a.singleNode = len(slices.DeleteFunc(st.Members().Members(), func(m member.Member) bool { return m.Role == member.Removed })) == 1
		if st.Lease().Row(t.user.Nick().Key).Registered {
			a.registrationTTL = st.Settings().Span(setting.RegistrationTTL)
		}
		a.motd = st.Settings().Motd()
		switch kind {
		case arrivalLogin:
			a.notices = slices.Concat(texts.RemovalNotices(l, st, who), slash.InvitationsIn(l, st, who))
			a.unvisited = t.unvisitedDefaultRooms(st, place)
		case arrivalAfterAbsence:
			a.notices = slash.InvitationsIn(l, st, who)
		}
		for _, n := range st.RemovalNotices(who) {
			t.bannedRooms[n.Place] = n.Banned // Remember the ban, so that the user is notified when it is lifted.
		}
		t.terminals.recordScriptAndBotSessions(st, who)
		for _, sid := range terminalSessions(st, st.Lease().Nick(t.user.Nick().Key).Live) {
			if session, _ := st.Lease().Session(sid); sid != mine {
				a.others = append(a.others, otherTerminal{sessionNodeName(t.screen.Prefs.Lang, st, sid), session.Wall, slash.Silence(st, sid)})
			}
		}
		if !t.user.Client().Reads(st, place) { // The user has just lost access, and the session will switch to another place.
			a.backlog = t.findBacklog(st, "", kind)
			return
		}
		a.backlog = t.findBacklog(st, place, kind)
		if n := st.Rooms().Size(place); n > maxListedRoomSize {
			a.largeRoomSize = n
		} else {
			a.onlineNicks = slash.HereIn(l, st, place)
			// Both lists come from one state, so that a user who is just connecting is in one of them.
			user := chat.Actor{Who: who, View: func(f func(*fsm.State)) { f(st) }}
			a.absentReaders = texts.AbsentReaders(l, user.PrivateRoomReaders(place), maxListedNicks)
		}
		if r, is := st.Rooms().Room(place); is {
			a.saysPrivate = r.Private && a.largeRoomSize == 0 && t.screen.Kind.IsTerminal()
			r.Private = r.Private && !a.saysPrivate
			a.about = slash.DescribeRoom(l, st, r, t.screen.Kind.IsTerminal())
		}
		if b, muted := st.ApplicableBan(place, ban.Mute, who); muted {
			a.about = joinLines(a.about, texts.ExplainMute(l, b, st.Time()))
		}
	})
	a.backlog.extendFromArchive(t.user.Client().HistoryReader(), a.at.Event)
	return a
}

// unvisitedDefaultRooms returns the default rooms, other than the current place, that the user has not read since
// joining them. The user may have joined at an earlier login without a terminal.
func (t *Timeline) unvisitedDefaultRooms(st *fsm.State, current string) (names []string) {
	for _, name := range st.Rooms().Defaults() {
		if name != current && t.reading.IsUnvisited(st, name) {
			names = append(names, name)
		}
	}
	return names
}

// prepareArrival loads the current place and its recap after a nickname claim is granted, and moves the feed reader
// to the matching position. left is when the user disconnected, or zero.
func (t *Timeline) prepareArrival(kind arrivalKind, left id.Wall) (arrivalInfo, recap) {
	t.LoadPrefs() // The settings may have changed while the session had no nickname.
	t.Stop()
	a := t.loadArrivalInfo(t.Place, kind)
	t.reader.Seek(a.at)
	if notice := t.pushRenewal(); notice != "" {
		a.notices = append(a.notices, notice)
	}
	if kind == arrivalAfterAbsence && a.motd.Text != "" && a.motd.Wall > left {
		a.notices = append(a.notices, texts.FormatMotd(t.screen.Prefs.Lang, a.motd.Nick, a.motd.Text))
	}
	if left != 0 {
		if note := t.user.Client().HistoryReader().ExplainGapSinceLogout(left, t.screen.FormatTime); note != nil {
			a.notices = append(a.notices, note.In(t.screen.Prefs.Lang))
		}
	}
	return a, t.buildRecap(a.backlog, a.notices)
}

// startLiveUpdates starts showing new events and counting unread messages. It is called after the recap has been
// shown.
func (t *Timeline) startLiveUpdates(r *recap) {
	t.live = true
	t.refreshPrivacy()
	rule := t.mentionRule()
	t.initUnreadCounts(r.unread, append(rule.Find(r.unread[r.inView:]), r.forUser...), t.LastShownEvent())
	t.screen.QueryBackground()
}

// ShowWelcome greets a user who has just logged in, and shows the last messages.
func (t *Timeline) ShowWelcome(before PreviousLogin) {
	t.terminals.setReconnected(before.Lost)
	cause := reading.Requested
	if !t.LastShownEvent().IsZero() { // The session lost its nickname and may have claimed a new one without user input.
		cause = reading.Unasked
	}
	t.reading.Reset(t.reading.Positions())
	t.reading.Enter(t.Place, t.Room, id.Event{})
	a, r := t.prepareArrival(arrivalLogin, before.Left)
	if !before.Known && t.screen.Kind.IsTerminal() { // A first login joins the default rooms, but starts in the lobby.
		for _, name := range a.unvisited {
			t.addEarlierMentions(&r, name)
		}
	}
	r.isPushOfferDue = t.isNewOrLongAbsent(before)
	t.recordHeading(&a)
	r.about = t.aboutBelowMessages(&a)
	t.screen.ShowResponse(t.greeting(&a, before))
	if len(a.unvisited) > 0 && t.screen.Kind.IsTerminal() {
		t.screen.ShowResponse(t.screen.Text("You are also in %s. To switch: /join %s", texts.JoinWithAnd(t.screen.Prefs.Lang, a.unvisited), a.unvisited[0]))
	}
	if a.motd.Text != "" {
		t.screen.ShowResponse(texts.FormatMotd(t.screen.Prefs.Lang, a.motd.Nick, a.motd.Text))
	}
	news := lang.New("%s you have not seen", r.countPhrase())
	if before.Left != 0 && r.old < len(r.lines) && r.lines[r.old].Wall >= before.Left { // An unattended terminal leaves older messages unread.
		news = lang.New("%s since you left at %s", r.countPhrase(), t.screen.FormatTime(before.Left))
	}
	t.showRecap(r, news, false, cause)
	if r.firstEntry && len(r.before) > 0 { // The next login must not list the earlier mentions again.
		t.reading.Printed(a.at.Event, cause)
	}
	if cause == reading.Requested {
		t.EventAtLastKey = t.LastShownEvent()
	}
	t.startLiveUpdates(&r)
}

func (t *Timeline) greeting(a *arrivalInfo, before PreviousLogin) string {
	s := t.screen
	name := t.user.Nick().Display
	here := t.placeHeading(a)
	switch {
	case len(a.others) == 1 && a.others[0].silent > 0:
		o := a.others[0]
		return s.Text("Welcome back, %s. Your terminal on %s: last heard %s ago.", name, o.node, texts.RoundedDuration(o.silent)) + "\n" + here
	case len(a.others) == 1 && a.others[0].node != t.host.NodeName && s.Kind.IsTerminal(): // That node may have just failed.
		return s.Text("Welcome back, %s. %s", name, here)
	case len(a.others) == 1:
		return s.Text("Welcome back, %s. Your other terminal logged in at %s.", name, s.FormatTime(a.others[0].since)) + "\n" + here
	case len(a.others) > 1:
		return s.Text("Welcome back, %s. You have %d other terminals.", name, len(a.others)) + "\n" + here
	case before.Known && !t.identity().Guest():
		return s.Text("Welcome back, %s. %s", name, here)
	}
	zone := s.Zone()
	if !s.Prefs.HasZone {
		zone += s.Text(" (/set zone)")
	}
	nickname := s.Text("/register keeps your nickname, and lets you get DMs while offline.")
	switch {
	case t.identity().Guest():
		nickname = s.Text("You are a guest: the nickname is yours until you leave. To keep one, log in with an SSH key. To create a key: %s", texts.MakeKey)
	case t.user.Actor().HasTeamNick() && s.Kind.IsTerminal():
		nickname = ""
	case t.user.Actor().HasTeamNick():
		nickname = texts.TeamNickKept(name).In(s.Prefs.Lang)
	case a.registrationTTL > 0:
		nickname = s.Text("You keep your nickname for %s after each visit, and get DMs while offline.", texts.RoundedDuration(a.registrationTTL))
	}
	return s.Text("Welcome, %s. /help lists the commands. Times are %s.", name, zone) + "\n" + joinLines(nickname, here)
}

// Resume shows a reconnected terminal what it has missed, below its earlier output. absence is how long the user was
// away, or zero if that was too short to mention. fromLostNode is true if the terminal has failed over from another
// node.
func (t *Timeline) Resume(absence time.Duration, fromLostNode bool) {
	t.terminals.setReconnected(fromLostNode)
	kind := arrivalResume
	away := ""
	left := id.Wall(0)
	if absence > 0 {
		kind = arrivalAfterAbsence
		away = render.Ago(absence)
		left = fsmtime.FromTime(t.screen.Now().Add(-absence))
	}
	t.reading.Enter(t.Place, t.Room, t.LastShownEvent())
	_, r := t.prepareArrival(kind, left)
	for i := range r.lines[:r.old] { // These are the user's own messages, sent from another terminal.
		t.showMessage(&r.lines[i])
	}
	r.lines, r.old = r.lines[r.old:], 0
	news := r.countPhrase()
	if away != "" {
		news = lang.New("%s in the %s that you were away", news, lang.Span(away))
		if r.missedNothing() && r.newMessages[0].Name != "" { // A user who has lost their place gets another recap.
			notice := t.screen.Text("Back after %s.", lang.Span(away))
			if !t.screen.Kind.IsTerminal() { // A program may wait for the whole line.
				notice = t.screen.Text("Back after %s. Nothing was sent.", lang.Span(away))
			}
			t.screen.ShowSystem(notice, false)
		}
	}
	t.showRecap(r, news, away != "", reading.Unasked)
	t.startLiveUpdates(&r)
}

// EnterPlace switches to a room that the user has joined, or to the direct conversation with partner. It returns
// false if the user can no longer read the place. Otherwise it calls onLeave before switching. Switching turns focus
// mode off.
func (t *Timeline) EnterPlace(place, partner string, cause reading.Cause, onLeave func()) bool {
	a := t.loadArrivalInfo(place, arrivalSwitch)
	t.RefreshAccess()
	if !t.user.Events.Access.Reads(place) {
		return false
	}
	onLeave()
	t.catchUp(t.reader.NextBeforeSeek, a.at.Cursor) // Show the remaining events of the old place first.
	t.reading.Leave(t.LastShownEvent(), cause)
	if a.at.Cursor >= t.reader.Position().Cursor {
		t.reader.Seek(a.at)
	}
	if t.user.Events.Access.Reads(t.Place) {
		t.unread.places[t.Place] = unreadPlace{stale: true} // Messages addressed to the user may still be unread in the place being left.
	}
	t.ClearedCount = slices.DeleteFunc(t.Unanswered(), func(m screen.Mark) bool { return m.Place != place })
	delete(t.unread.places, place)
	t.unread.updateSummary()
	if partner == "" {
		t.Location = RoomLocation(place)
	} else {
		t.Location = Location{Place: place, Room: t.Room, With: partner}
	}
	t.reading.Enter(t.Place, t.Room, id.Event{})
	t.refreshPrivacy()
	t.target.Lowest = id.Event{} // The reply key must not lead back out of an empty place.
	heading, about := t.headingAfterSwitch(&a)
	t.screen.ShowResponse(heading)
	r := t.buildRecap(a.backlog, nil)
	r.about = about
	t.showRecap(r, lang.New("%s since you looked here last", r.countPhrase()), !t.reading.LastViewed(place).IsZero(), cause)
	if partner == "" && r.newMessages[0].Name == place { // Even an empty room is marked as read, so that the next login starts in it.
		t.reading.Printed(a.at.Event, cause)
	}
	t.RefreshUnread()
	return true
}

// CommandContext returns the information about the terminal and its place that slash commands need.
func (t *Timeline) CommandContext() slash.Call {
	c := slash.Call{Actor: t.user.Actor()}
	if t.user.Events.Access.Reads(t.Place) { // Commands must not read from a place that the user has lost access to.
		c.Place = t.Place
	}
	c.Room = t.Room
	c.PartnerNick = t.With
	c.Focus = t.Focus
	c.LastDirectMessage = t.LastDirectSender
	c.Seen = t.reading.LastPrinted
	c.Read = t.reading.LocalPosition
	c.Unanswered = func(place string) string { return t.unread.places[place].String() }
	c.Now, c.Searched = t.screen.Now(), t.LastSearch
	c.LastDeletion, c.Bookmark = t.LastDeletion, t.historyCursor
	c.Lang = t.screen.Prefs.Lang
	c.Width = t.screen.Columns()
	c.Clock = t.screen.FormatTime
	return c
}
