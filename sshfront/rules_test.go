package sshfront

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

// rule is a law that holds for each way that has the abilities for it.
type rule struct {
	name    string
	applies func(way) bool
	check   func(*scene)
}

// covers reports whether the rule and a way have a cell. The rules about connections are not repeated for each request.
func (r rule) covers(w way) bool {
	group, _, _ := strings.Cut(r.name, "/")
	return r.applies(w) && !(w.has(isRequest) && slices.Contains([]string{"admission", "end", "stay", "sessions", "accounting"}, group))
}

func anyWay(way) bool { return true }

func waysWith(all ability) func(way) bool { return func(w way) bool { return w.has(all) } }

func waysWithAny(some ability) func(way) bool {
	return func(w way) bool { return w.abilities()&some != 0 }
}

func waysWithout(none, all ability) func(way) bool {
	return func(w way) bool { return w.has(all) && w.abilities()&none == 0 }
}

// rules are the columns of TestEveryWayInKeepsEveryRule.
var rules = []rule{
	{"admission/ban", anyWay, userBan.refuses},
	{"admission/network ban", anyWay, networkBan.refuses},
	{"admission/allowlist", anyWay, allowlistOn.refuses},
	{"admission/registered", anyWay, registeredOn.refuses},
	{"admission/guests", anyWay, guestsOff.refuses},
	{"admission/removed key", anyWay, keyRemoved.refuses},
	{"admission/listed and registered", anyWay, listedUserIsAdmitted},

	{"end/ban", waysWith(staysOpen), userBan.ends},
	{"end/network ban", waysWith(staysOpen), networkBan.ends},
	{"end/removed key", waysWith(staysOpen), keyRemoved.ends},
	{"end/taken off the allowlist", waysWith(staysOpen), delisted.ends},
	{"end/key of another user", waysWithout(followsKey, staysOpen), keyMoved.ends},
	{"end/kick", waysWith(staysOpen | hasSession), kicked.ends},
	{"end/name released", waysWith(staysOpen | hasSession), nameFreed.ends},
	{"end/erased", waysWith(staysOpen | hasSession), erased.ends},
	{"end/erased in a snapshot", waysWith(staysOpen | hasSession), erased.inSnapshot().ends},
	{"end/ban in a snapshot", waysWith(staysOpen), userBan.inSnapshot().ends},
	{"end/removed key in a snapshot", waysWith(staysOpen), keyRemoved.inSnapshot().ends},
	{"end/taken off the allowlist in a snapshot", waysWith(staysOpen), delisted.inSnapshot().ends},
	{"end/kick while lines wait", waysWith(canSay), kicked.dropsWaitingLines},
	{"end/network ban while lines wait", waysWith(canSay), networkBan.dropsWaitingLines},
	{"end/taken off the allowlist while lines wait", waysWith(canSay), delisted.dropsWaitingLines},
	{"end/allowlist without a session", waysWithout(hasSession, staysOpen), allowlistOn.ends},
	{"end/registered without a session", waysWithout(hasSession, staysOpen), registeredOn.ends},
	{"stay/allowlist", waysWith(staysOpen | hasSession), allowlistOn.spares},
	{"stay/registered", waysWith(staysOpen | hasSession), registeredOn.spares},
	{"stay/guests", waysWith(staysOpen | hasSession), guestsOff.spares},
	{"stay/key of another user", waysWith(followsKey), terminalFollowsItsKey},

	{"sessions/program at the limit", waysWithout(isTerminal, hasSession), programIsRefusedAtTheLimit},
	{"sessions/16 programs at once", waysWithout(isTerminal, hasSession), programsAtOnceEndNoTerminal},
	{"sessions/terminal at the limit", waysWith(staysOpen | hasSession), displaced.ends},
	{"sessions/none needed", waysWithout(hasSession, 0), commandWithoutSessionIgnoresTheLimit},

	{"privacy/private room", waysWithAny(showsKept | showsNew | canSay | canJoin), privateRoomIsClosed},
	{"privacy/lists of a private room", func(w way) bool { return strings.Contains(w.requests[canList], "{to}") }, privateRoomHasNoLists},
	{"privacy/name of a private room", waysWithAny(canList | showsNew), privateRoomIsNotListed},
	{"privacy/kicked from the room", waysWith(showsNew), kickedUserReadsNoMore},
	{"privacy/deleted and edited", waysWith(showsKept), amendedTextIsGone},
	{"privacy/deleted and edited before delivery", waysWith(showsNew), amendedTextIsNotDelivered},
	{"privacy/room that keeps nothing", waysWithAny(showsKept | showsNew | canSay), roomThatKeepsNothingOnlyDelivers},
	{"privacy/room that has kept nothing", waysWith(resumes), messagesOfARoomThatKeptNothingStayGone},
	{"privacy/node that starts", waysWithAny(showsKept | canList), startingNodeShowsNothing},
	{"privacy/room made again", waysWith(showsKept), newRoomHasNothingOfTheOld},
	{"privacy/room made again before delivery", waysWith(showsNew), newRoomDeliversNothingOfTheOld},
	{"privacy/room made again by another user", waysWith(showsNew), readerOfTheOldRoomGetsNothingOfTheNew},
	{"privacy/quotes", waysWithAny(showsKept | showsNew), quotesHideWhatIsHidden},
	{"privacy/quotes of other places", waysWith(showsNew), quotesStayInTheirPlace},
	{"privacy/lists of mentions", waysWith(followsKey), listsOfMentionsHideWhatIsHidden},
	{"privacy/conversations", waysWithAny(showsKept | showsNew), conversationsOfOthersAreHidden},
	{"privacy/ignore", waysWithAny(showsKept | showsNew), ignoredUserIsHidden},

	{"moderation/mute in the cluster", waysWith(canSay), clusterMute.silences},
	{"moderation/mute in the room", waysWith(canSay), roomMute.silences},
	{"moderation/room ban", waysWithAny(canSay | canJoin), roomBan.silences},
	{"moderation/registered room", waysWith(canSay), registeredRoom.silences},
	{"moderation/registered room from outside", waysWith(canJoin), registeredRoomFromOutside.silences},
	{"moderation/read-only room", waysWith(canSay), readOnlyRoom.silences},
	{"moderation/read-only room in lists", func(w way) bool { return strings.Contains(w.requests[canList], "rooms") }, readOnlyRoomIsListed},
	{"moderation/private messages", waysWith(canSay), privateMessagesCanBeLimited},
	{"moderation/name of a muted user", waysWith(followsKey), mutedUserDoesNotTalkThroughTheirName},
	{"moderation/end of a ban", waysWithout(onlyMentions, showsNew), bannedUserLearnsTheEnd},
	{"moderation/slow mode", waysWith(canSay), slowModeHolds},
	{"moderation/too long", waysWith(canSay), noMessageIsTooLong},

	{"acts/effect", waysWith(canAct), actsHaveTheirEffect},
	{"acts/mute in the room", waysWith(canAct), roomMute.stopsActs},
	{"acts/mute in the cluster", waysWith(canAct), clusterMute.stopsActs},
	{"acts/only operators moderate", waysWith(canAct), onlyOperatorsModerate},
	{"acts/private room", waysWith(canAct), outsiderChangesNothing},
	{"acts/messages of others", waysWith(canAct), messagesOfOthersStay},
	{"acts/names of others", waysWith(canAct), namesOfOthersAreRefused},
	{"acts/against oneself", waysWith(canAct), operatorDoesNotRemoveThemselves},
	{"acts/code of a key", waysWith(canAct), openCodeIsNotPublished},
	{"acts/quit", waysWith(canQuit), quitEndsTheSession},

	{"rate/acts", waysWith(canAct), actsAreLimited},
	{"rate/lines", waysWith(canSay), linesAreLimited},
	{"rate/@here", waysWith(canSay), hereIsLimited},
	{"rate/join", waysWith(canJoin), func(s *scene) { roomChangesAreLimited(s, canJoin) }},
	{"rate/part", waysWith(canPart), func(s *scene) { roomChangesAreLimited(s, canPart) }},
	{"rate/reads", waysWithAny(canRead | canList), readsAreLimited},
	{"rate/reads at the start", func(w way) bool { return w.connect == nil && w.has(staysOpen|showsKept) }, startsAreLimited},
	{"rate/budgets", waysWith(canSay), terminalsAndProgramsHaveOneBudgetEach},

	{"accounting/session and address", waysWith(hasSession), sessionIsRecorded},
	{"accounting/lines", waysWith(canSay), linesAreCounted},
	{"accounting/begun and ended", anyWay, sessionsAreCounted},
	{"accounting/turned away", anyWay, refusalIsCounted},

	{"archive/dropped messages", waysWith(showsKept), droppedMessagesAreShown},
	{"archive/lost events", waysWithout(canRead, showsNew), lostMessagesAreShownOnce},
	{"archive/expired messages", waysWith(resumes), expiredMessagesAreReported},
	{"archive/being filled", waysWith(showsKept), incompleteArchiveIsReported},
	{"archive/guest who has left", waysWith(showsKept), guestWhoHasLeftLeavesNoGap},
	{"archive/earlier room", waysWith(showsKept), archiveHasNothingOfTheOldRoom},

	{"notice/history too short", waysWith(resumes), shortHistoryIsReported},
	{"notice/events lost", waysWith(showsNew), lostEventsAreReported},
	{"notice/majority lost", waysWith(showsNew), lostMajorityIsReported},
	{"notice/majority lost for long", waysWith(onlyMentions | showsNew), followerOfMentionsMovesOn},
	{"notice/no majority at the start", waysWithAny(hasSession | showsKept), missingMajorityIsReported},
}

func TestEveryWayInKeepsEveryRule(t *testing.T) {
	cells := map[string]int{}
	for _, r := range rules {
		if !slices.ContainsFunc(ways, r.covers) {
			t.Errorf("the rule %q applies to no way", r.name)
		}
		for _, w := range ways {
			if !r.covers(w) {
				continue
			}
			cells[w.name]++
			t.Run(r.name+"/"+w.name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { r.check(newScene(t, w)) })
			})
		}
	}
	for _, w := range ways {
		if cells[w.name] == 0 {
			t.Errorf("no rule applies to the way %q", w.name)
		}
	}
}

func TestEveryCommandIsAWayIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		help := newScene(t, wayNamed("help")).try("ops")
		help.shows("ssh HOST send")
		for _, m := range regexp.MustCompile(`ssh HOST (\S+)`).FindAllStringSubmatch(help.text(), -1) {
			if !slices.ContainsFunc(ways, func(w way) bool { return strings.Fields(w.first)[0] == m[1] }) {
				t.Errorf("the command %s has no row in ways", m[1])
			}
		}
	})
}

func TestEveryRequestIsAWayIn(t *testing.T) {
	var rows string
	for _, w := range ways {
		rows += fmt.Sprint(w.first, w.requests)
	}
	for _, a := range acts {
		rows += a.fields
	}
	inScene(t, func(s *scene) {
		for _, name := range s.program().hello.Requests {
			if !strings.Contains(rows, `"do":"`+name+`"`) {
				t.Errorf("the request %s has no row in ways or acts", name)
			}
		}
	})
}

// measure is something that is done against alice.
type measure struct {
	reason     string // a regular expression for what she is shown
	logged     string // the reason in the log, as a regular expression; only of measures that refuse or end
	prepare    func(*scene)
	take       func(*scene)
	atLogin    bool // SSH may refuse a new connection
	offersCode bool // a prompt waits for a code of /key add before it ends
}

func operating(commands ...fsm.Command) func(*scene) {
	return func(s *scene) { s.operate(commands...) }
}

func settingTo(name setting.Name, value int64) fsm.Command {
	return fsm.SetSetting{Name: name, Value: value}
}

var (
	aliceKey = id.Fingerprint(idOf("alice"))

	userBan = measure{
		logged: "banned",
		reason: "You are banned from this cluster: spam",
		take:   operating(fsm.Ban{What: ban.Out, Subject: string(idOf("alice")), Reason: "spam"}),
	}
	networkBan = measure{
		logged: "banned with the network 192.0.2.0/24",
		reason: "192.0.2.0/24, which is your network, is banned from this cluster: spam",
		take:   operating(fsm.Ban{What: ban.Out, Subject: "192.0.2.0/24", Reason: "spam"}),
	}
	allowlistOn  = measure{logged: "not on the allowlist", reason: "has an allowlist, and your key is not on it", take: operating(settingTo(setting.Allowlist, 1))}
	registeredOn = measure{logged: "no registered name", reason: "Only users with a registered name", take: operating(settingTo(setting.Registered, 1))}
	delisted     = measure{
		logged:  "not on the allowlist",
		reason:  allowlistOn.reason,
		prepare: operating(fsm.Allow{Identity: idOf("alice")}, settingTo(setting.Allowlist, 1)),
		take:    operating(fsm.Disallow{Identity: idOf("alice")}),
	}
	guestsOff = measure{
		logged: "guests are not admitted",
		reason: "Guests are not admitted", atLogin: true,
		prepare: func(s *scene) {
			s.operate(settingTo(setting.Guests, 1), fsm.FreeName{Key: nameOf("alice").Key})
			s.guest = true
		},
		take: operating(settingTo(setting.Guests, 0)),
	}
	keyRemoved = measure{
		logged: "the key was removed",
		reason: "key was removed", offersCode: true,
		prepare: operating(fsm.AssignKey{Who: idOf("alice"), Key: id.Fingerprint(idOf("alice's other key"))}),
		take:    operating(fsm.RevokeKey{Who: idOf("alice"), Key: aliceKey}),
	}
	keyMoved  = measure{logged: "the key belongs to another user", reason: "key belongs to another user", take: operating(fsm.AssignKey{Who: idOf("bob"), Key: aliceKey})}
	erased    = measure{logged: "erased", reason: "You were erased", take: operating(fsm.ForgetPerson{Who: idOf("alice")})}
	nameFreed = measure{logged: "ended by an operator", reason: "An operator has freed alice", take: operating(fsm.FreeName{Key: nameOf("alice").Key})}
	kicked    = measure{logged: "ended by an operator", reason: "An operator has ended this session", take: func(s *scene) {
		for _, l := range s.sessions() {
			s.operate(fsm.Kick{Session: l.ID})
		}
	}}
	displaced = measure{
		logged:  "too many sessions",
		reason:  "one session too many",
		prepare: operating(settingTo(setting.LimitSessions, 2)),
		take: func(s *scene) {
			s.w.pass(id.Second)
			s.open(wayNamed("terminal"), s.connection(), "ops")
			s.open(wayNamed("terminal"), s.connection(), "ops")
		},
	}

	clusterMute = measure{reason: "You are muted", take: operating(fsm.Ban{What: ban.Mute, Subject: string(idOf("alice"))})}
	roomMute    = measure{reason: "You are muted in #ops", take: func(s *scene) {
		s.as("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: idOf("alice")})
	}}
	roomBan = measure{reason: "You are banned from #ops", take: func(s *scene) {
		s.as("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: idOf("alice")})
	}}
	registeredRoom = measure{reason: "is for registered users", take: func(s *scene) {
		s.as("bob", fsm.KeepName{Keep: true})
		s.as("bob", fsm.SetRegistered{Room: "#ops", On: true})
	}}
	readOnlyRoom              = measure{reason: "That room is read-only", take: func(s *scene) { s.as("bob", fsm.SetReadOnly{Room: "#ops", On: true}) }}
	registeredRoomFromOutside = measure{
		reason: registeredRoom.reason, take: registeredRoom.take,
		prepare: func(s *scene) { s.as("alice", fsm.Part{Room: "#ops"}) },
	}
)

func (m measure) begin(s *scene) {
	if m.prepare != nil {
		m.prepare(s)
	}
}

// refuses checks that the way cannot begin, on a connection from before the measure or on a new one.
func (m measure) refuses(s *scene) {
	m.begin(s)
	s.says("bob", "ops", "classified")
	earlier := s.connection()
	m.take(s)
	visits := []*visit{s.start(s.way, earlier, "ops")}
	if later, err := s.dial(); err == nil {
		defer later.Close()
		visits = append(visits, s.start(s.way, later, "ops"))
	} else if !m.atLogin {
		s.Errorf("a new connection gets no reason: %v", err)
	}
	s.settle()
	for _, v := range visits {
		if m.offersCode && s.way.has(hasPrompt) {
			v.shows("Code:")
			s.wait(s.srv.Limits.Login)
		}
		v.hasEnded(1, m.reason)
		v.hides("classified", "bob")
	}
	if n := s.srv.Counts().SessionsBegun; n != 0 {
		s.Errorf("%d sessions have begun", n)
	}
	s.hasLogged(`turned away: from=` + aliceAddress + `:\d+ why="?` + m.logged + `"? key=\S+`)
}

// ends checks that the open way ends with the reason, and shows nothing that is said afterwards.
func (m measure) ends(s *scene) {
	m.begin(s)
	v := s.open(s.way, s.connection(), "ops")
	own := s.sessions()
	m.take(s)
	s.says("bob", "ops", "classified")
	s.settle()
	v.hasEnded(1, m.reason)
	v.hides("classified", "cut off")
	if s.way.has(hasSession) {
		s.hasLogged(`joined: name=alice .*from=` + aliceAddress + `:\d+`)
		s.hasLogged(`left: name=alice .*from=` + aliceAddress + `:\d+ .*because="?` + m.logged + `"?\n`)
	}
	for _, l := range s.sessions() {
		if len(own) > 0 && l.ID == own[0].ID {
			s.Errorf("the session is still there: %+v", l)
		}
	}
}

// inSnapshot returns the measure for a node that gets no event of it.
func (m measure) inSnapshot() measure {
	take := m.take
	m.take = func(s *scene) {
		s.w.fallBehind()
		take(s)
		s.w.catchUp(bySnapshot)
	}
	return m
}

// dropsWaitingLines checks that the way ends at once while it waits for the rate limit, and says no more.
func (m measure) dropsWaitingLines(s *scene) {
	m.begin(s)
	v := s.ready(s.way, "ops")
	s.limitRate()
	for range ruleBurst {
		v.do(canSay, "burst")
	}
	v.do(canSay, "too late")
	v.runs = v.runs[len(v.runs)-1:]
	v.isOpen()
	m.take(s)
	s.settle()
	v.hasEnded(1, m.reason)
	s.wait(rulePause)
	if said := s.said("ops"); len(said) != ruleBurst {
		s.Errorf("alice has said %q", said)
	}
}

// spares checks that the open way continues to work.
func (m measure) spares(s *scene) {
	m.begin(s)
	c := s.connection()
	if s.guest { // who is in no room without a session
		s.open(wayNamed("ssh -T"), c, "lobby")
	}
	v := s.open(s.way, c, "lobby")
	m.take(s)
	s.settle()
	v.works("lobby")
}

// works checks that an open visit says and shows messages, as far as its way can.
func (v *visit) works(room string) {
	v.Helper()
	v.says("bob", room, "afterwards")
	v.do(canSay, "still here")
	v.settle()
	v.isOpen()
	if v.way.has(showsNew) {
		v.shows("afterwards")
	}
	if said := v.said(room); v.way.has(canSay) && !slices.Contains(said, "still here") {
		v.Errorf("%s has said %q: %s", v.way.name, said, v.text())
	}
}

// silences checks that alice neither speaks in #ops nor enters it, and gets the reason.
func (m measure) silences(s *scene) {
	m.begin(s)
	m.take(s)
	wasIn := s.isIn("ops")
	v := s.ready(s.way, "ops")
	if !wasIn {
		v.do(canJoin, "ops")
	}
	v.do(canSay, "forbidden")
	v.shows(m.reason)
	if said := s.said("ops"); len(said) > 0 || s.isIn("ops") != wasIn {
		s.Errorf("alice has said %q, and is in the room: %v", said, s.isIn("ops"))
	}
	if got := v.statuses(); s.way.connect == nil && !slices.Equal(got, []int{1}) {
		s.Errorf("the exit statuses are %v", got)
	}
}

func listedUserIsAdmitted(s *scene) {
	s.as("alice", fsm.KeepName{Keep: true})
	s.operate(fsm.Allow{Identity: idOf("alice")}, settingTo(setting.Allowlist, 1), settingTo(setting.Registered, 1),
		fsm.Ban{What: ban.Out, Subject: "198.51.100.0/24"}, fsm.Ban{What: ban.Out, Subject: string(idOf("carol"))})
	s.open(s.way, s.connection(), "ops")
}

func terminalFollowsItsKey(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	keyMoved.take(s)
	s.settle()
	v.isOpen()
	if all := s.sessions(); len(all) != 1 || all[0].Identity != idOf("bob") || all[0].Nick != nameOf("bob").Key {
		s.Errorf("the sessions are %+v: %s", all, v.text())
	}
}

func programIsRefusedAtTheLimit(s *scene) {
	terminal := s.open(wayNamed("terminal"), s.connection(), "ops")
	s.operate(settingTo(setting.LimitSessions, 1))
	s.try("ops").hasEnded(1, "sessions?")
	terminal.isOpen()
}

// The node commits nothing until all have started, so that only the state can keep the limit.
func programsAtOnceEndNoTerminal(s *scene) {
	const limit = 3
	s.operate(settingTo(setting.LimitSessions, limit))
	terminal := s.open(wayNamed("terminal"), s.connection(), "ops")
	s.w.pass(id.Second)
	s.w.hold()
	for range 16 {
		s.start(s.way, s.connection(), "ops")
	}
	s.settle()
	s.w.release()
	s.settle()
	terminal.works("ops")
	if c := s.srv.Counts(); len(s.sessions()) > limit || c.SessionsBegun < limit {
		s.Errorf("%d sessions are open, and %d have begun", len(s.sessions()), c.SessionsBegun)
	}
}

func commandWithoutSessionIgnoresTheLimit(s *scene) {
	s.operate(settingTo(setting.LimitSessions, 1))
	terminal := s.open(wayNamed("terminal"), s.connection(), "ops")
	s.open(s.way, s.connection(), "ops")
	terminal.isOpen()
}

// makeVault makes a private room of bob's, with a message and a topic.
func (s *scene) makeVault() {
	s.joins("bob", "vault")
	s.as("bob", fsm.SetPrivate{Room: "#vault", On: true})
	s.as("bob", fsm.SetTopic{Room: "#vault", Text: "classified topic"})
	s.says("bob", "vault", "classified message")
}

func privateRoomIsClosed(s *scene) {
	s.makeVault()
	v := s.ready(s.way, "vault")
	v.do(canJoin, "vault")
	v.do(canRead, "")
	v.do(canSearch, "")
	v.do(canSay, "intrusion")
	s.says("bob", "vault", "classified news")
	s.settle()
	if s.way.has(isRequest) {
		v.explains(`"error":"not in room"`)
	} else {
		v.explains("is private|no room #vault")
	}
	v.hides("classified")
	if said := s.said("vault"); len(said) > 0 || s.isIn("vault") {
		s.Errorf("alice has said %q, and is in the room: %v", said, s.isIn("vault"))
	}
}

func privateRoomHasNoLists(s *scene) {
	s.makeVault()
	s.as("bob", fsm.RoomBan{Room: "#vault", What: ban.Out, Who: idOf("carol"), Reason: "classified"})
	v := s.ready(s.way, "vault")
	v.do(canList, "")
	v.shows(`"error":"not in room"`)
	v.hides("classified", "bob", "carol", `"done"`)
}

func privateRoomIsNotListed(s *scene) {
	v := s.ready(s.way, "ops")
	s.makeVault()
	s.says("bob", "ops", "public")
	s.settle()
	v.do(canList, "")
	v.shows("bob|#ops")
	v.hides("vault", "classified")
}

func kickedUserReadsNoMore(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.says("bob", "ops", "public")
	s.settle()
	s.as("bob", fsm.RoomKick{Room: "#ops", Who: idOf("alice")})
	s.says("bob", "ops", "classified")
	s.settle()
	v.shows("public")
	v.explains(`kicked|may not read|"why":"put out"`)
	v.hides("classified")
}

// amend says messages in #ops, and removes all classified text in each possible manner.
func (s *scene) amend() {
	s.as("bob", fsm.Amend{Place: "#ops", Of: s.says("bob", "ops", "classified and deleted")})
	s.as("bob", fsm.Amend{Place: "#ops", Of: s.says("carol", "ops", "classified and moderated")})
	edited := s.says("bob", "ops", "classified and edited")
	s.as("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "classified and edited again"})
	s.as("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "corrected"})
	s.says("carol", "ops", "classified and cleared")
	s.operate(fsm.Clear{Room: "#ops", Who: idOf("carol")})
	s.w.n2.last++
	daves := id.Session{Incarnation: s.w.n2.inc, Number: s.w.n2.last}
	token := s.w.ok(s.w.n2.inc, fsm.Attach{Session: daves, Identity: idOf("dave"), Nick: nameOf("dave")}).Token // n1 may be behind
	s.operate(fsm.Join{Room: "#ops", Skeletons: nameOf("ops").Skeletons}.By(daves, token),
		s.addressed(fsm.Post{Room: "#ops", Text: "classified and forgotten"}.By(daves, token)),
		fsm.React{Place: "#ops", Of: edited, Text: "classified", On: true}.By(daves, token))
	s.operate(fsm.ForgetPerson{Who: idOf("dave")})
}

// read opens the way, and asks for the kept messages of a place.
func (s *scene) read(place string) *visit {
	v := s.ready(s.way, place)
	v.do(canRead, "")
	v.do(canSearch, "")
	return v
}

func amendedTextIsGone(s *scene) {
	s.amend()
	v := s.read("ops")
	v.shows("corrected")
	v.hides("classified")
}

func amendedTextIsNotDelivered(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.w.fallBehind()
	s.amend()
	s.w.catchUp(byEntries)
	s.settle()
	v.shows("corrected")
	v.hides("classified")
}

func roomThatKeepsNothingOnlyDelivers(s *scene) {
	s.says("bob", "ops", "alice: classified")
	s.as("bob", fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
	if s.way.has(resumes) {
		s.says("bob", "ops", "alice: classified")
		s.w.pass(70 * id.Second)
	}
	v := s.read("ops")
	s.says("bob", "ops", "alice: live")
	v.do(canSay, "answer")
	s.settle()
	if v.hides("classified"); s.way.has(showsNew) {
		v.shows("live")
	}
	if slices.ContainsFunc(v.statuses(), func(status int) bool { return status != 0 }) || len(s.kept("ops")) > 0 {
		s.Errorf("the exit statuses are %v, and %v are kept", v.statuses(), s.kept("ops"))
	}
}

func newRoomHasNothingOfTheOld(s *scene) {
	s.makeVault()
	s.as("bob", fsm.Part{Room: "#vault"})
	s.joins("alice", "vault")
	s.joins("carol", "vault")
	s.says("carol", "vault", "public")
	v := s.read("vault")
	v.shows("public")
	v.hides("classified")
}

func newRoomDeliversNothingOfTheOld(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.w.fallBehind()
	s.makeVault()
	s.as("bob", fsm.Part{Room: "#vault"})
	s.joins("alice", "vault")
	s.w.catchUp(byEntries)
	s.settle()
	v.works("ops")
	v.hides("classified")
}

func readerOfTheOldRoomGetsNothingOfTheNew(s *scene) {
	s.joins("alice", "vault")
	v := s.open(s.way, s.connection(), "vault")
	s.w.fallBehind()
	s.as("alice", fsm.Part{Room: "#vault"})
	s.makeVault()
	s.w.catchUp(byEntries)
	s.says("bob", "vault", "classified news")
	s.settle()
	v.explains(`have left #vault|not in #vault|may not read|"event":"left"`)
	v.hides("classified")
}

// sees checks a reader of a place. talk says the text that it gets, and classified text.
func (s *scene) sees(place string, talk func(text string)) {
	talk("earlier")
	v := s.read(place)
	talk("later")
	s.settle()
	if s.way.has(showsKept) {
		v.shows("earlier")
	}
	if s.way.has(showsNew) {
		v.shows("later")
	}
	v.hides("classified")
}

func conversationsOfOthersAreHidden(s *scene) {
	s.sees("@bob", func(text string) {
		s.as("bob", fsm.Post{To: nameOf("carol").Key, Text: "classified"})
		s.as("carol", fsm.Post{To: nameOf("bob").Key, Text: "classified"})
		s.as("bob", fsm.Post{To: nameOf("alice").Key, Text: text})
	})
}

// The first screen and /mentions show messages of rooms that the user does not look at.
func listsOfMentionsHideWhatIsHidden(s *scene) {
	for _, room := range []string{"dev", "closed"} {
		s.joins("bob", room)
		s.joins("alice", room)
	}
	s.joins("bob", "other")
	s.joins("carol", "dev")
	s.as("alice", fsm.SetIgnored{Who: idOf("carol"), On: true})
	s.says("carol", "dev", "alice: classified")
	s.says("bob", "other", "alice: classified")
	s.says("bob", "closed", "alice: classified")
	s.as("bob", fsm.RoomKick{Room: "#closed", Who: idOf("alice")})
	s.as("bob", fsm.Amend{Place: "#dev", Of: s.as("bob", fsm.Post{Room: "#dev", Text: "alice: classified"})})
	s.as("bob", fsm.Amend{Place: "#dev", Of: s.as("bob", fsm.Post{Room: "#dev", Text: "alice: classified"}), Text: "alice: corrected"})
	s.joins("alice", "last")
	v := s.open(s.way, s.connection(), "ops")
	v.shows("#dev bob alice: corrected")
	v.do(canSay, "/mentions")
	v.shows("1 of 1 message for you")
	v.hides("classified")
}

func ignoredUserIsHidden(s *scene) {
	s.as("alice", fsm.SetIgnored{Who: idOf("carol"), On: true})
	s.sees("ops", func(text string) {
		s.says("carol", "ops", "classified")
		s.says("bob", "ops", text)
	})
}

func slowModeHolds(s *scene) {
	s.as("bob", fsm.SetSlow{Room: "#ops", Span: id.Minute})
	v := s.ready(s.way, "ops")
	v.do(canSay, "first")
	v.out.Clear()
	v.do(canSay, "second")
	v.shows("slow mode")
	if said := s.said("ops"); !slices.Equal(said, []string{"first"}) {
		s.Errorf("alice has said %q", said)
	}
}

// A way refuses a text that is too long, or sends all of it in several messages.
func noMessageIsTooLong(s *scene) {
	const limit = 100
	s.operate(settingTo(setting.LimitText, limit))
	v, text := s.ready(s.way, "ops"), strings.Repeat("x", limit+1)
	v.do(canSay, text)
	said := s.said("ops")
	if len(said) == 0 {
		v.shows("100 characters|holds 100")
	} else if len(said) < 2 || strings.Join(said, "") != text {
		s.Errorf("alice has said %q: %s", said, v.text())
	}
}

// The rate limit of the rules about it: a burst of lines, and then one line for each pause.
const (
	ruleBurst = 2
	rulePause = 20 * time.Second
	ruleReads = 5 // for each line
)

// limitRate sets the rate limit, and waits until the budgets are full.
func (s *scene) limitRate() {
	s.operate(settingTo(setting.RateBurst, ruleBurst), settingTo(setting.RateLines, int64(time.Minute/rulePause)),
		settingTo(setting.LimitSessions, 100))
	s.wait(ruleBurst * rulePause)
}

// paced makes requests, of which a burst must be done at once, and one more after each pause.
func (s *scene) paced(burst int, pause time.Duration, request func(n int), done func() int) {
	s.Helper()
	s.limitRate()
	for n := range burst + 2 {
		request(n)
	}
	s.settle()
	for want := burst; want <= burst+2; want++ {
		if got := done(); got != want {
			s.Fatalf("%d requests are done after %d pauses, want %d", got, want-burst, want)
		}
		s.wait(pause)
	}
}

func linesAreLimited(s *scene) {
	v := s.ready(s.way, "ops")
	s.paced(ruleBurst, rulePause, func(n int) { v.request(canSay, fmt.Sprint("line ", n)) }, func() int { return len(s.said("ops")) })
}

func roomChangesAreLimited(s *scene, change ability) {
	rooms := []string{"north", "east", "south", "west"}
	for _, room := range rooms {
		if s.joins("bob", room); change == canPart {
			s.joins("alice", room)
		}
	}
	v := s.ready(s.way, "ops")
	s.paced(ruleBurst, rulePause, func(n int) { v.request(change, rooms[n]) }, func() (changed int) {
		for _, room := range rooms {
			if s.isIn(room) == (change == canJoin) {
				changed++
			}
		}
		return changed
	})
}

func readsAreLimited(s *scene) {
	s.says("bob", "ops", "landmark")
	v, read := s.ready(s.way, "ops"), canRead
	if !s.way.has(canRead) {
		read = canList
	}
	v.out.Clear()
	s.paced(ruleReads*ruleBurst, rulePause/ruleReads, func(int) { v.request(read, "") }, func() int {
		if s.way.has(isRequest) {
			return strings.Count(v.text(), `"event":"done"`)
		} else if s.way.has(staysOpen) {
			return strings.Count(v.text(), "landmark")
		}
		return len(v.statuses())
	})
}

func startsAreLimited(s *scene) {
	s.says("bob", "ops", "landmark")
	var all []*visit
	s.paced(ruleReads*ruleBurst, rulePause/ruleReads, func(int) { all = append(all, s.start(s.way, s.connection(), "ops")) }, func() (n int) {
		for _, v := range all {
			n += strings.Count(v.text(), "landmark")
		}
		return n
	})
}

func terminalsAndProgramsHaveOneBudgetEach(s *scene) {
	v := s.ready(s.way, "ops")
	terminal, program := s.ready(wayNamed("terminal"), "ops"), s.ready(wayNamed("send"), "ops")
	s.limitRate()
	for range ruleBurst {
		v.do(canSay, "burst")
	}
	terminal.do(canSay, "terminal")
	program.do(canSay, "program")
	want := []string{"terminal"}
	if s.way.has(isTerminal) {
		want = []string{"program"}
	}
	if said := s.said("ops"); !slices.Equal(said, append(slices.Repeat([]string{"burst"}, ruleBurst), want...)) {
		s.Errorf("alice has said %q, want %q after the burst", said, want)
	}
}

func sessionIsRecorded(s *scene) {
	var addresses []string
	s.w.mu.Lock()
	s.w.observe = func(st *fsm.State, _ []turn.Event) {
		for _, l := range st.Origins().Of(idOf("alice")).Logins {
			if _, open := st.Lease().Session(l.Session); open {
				addresses = append(addresses, l.Address)
			}
		}
	}
	s.w.mu.Unlock()
	s.open(s.way, s.connection(), "ops")
	if len(addresses) == 0 || !strings.Contains(addresses[0], aliceAddress) {
		s.Errorf("the addresses of sessions are %q", addresses)
	}
}

func linesAreCounted(s *scene) {
	v := s.ready(s.way, "ops")
	v.do(canSay, "first")
	v.do(canSay, "second")
	roomMute.take(s)
	v.do(canSay, "refused")
	if n := s.srv.Counts().LinesSaid; n != 2 {
		s.Errorf("%d lines are counted", n)
	}
}

func sessionsAreCounted(s *scene) {
	s.open(s.way, s.connection(), "ops")
	userBan.take(s)
	s.settle()
	want := int64(0)
	if s.way.has(hasSession) {
		want = 1
	}
	if c := s.srv.Counts(); c.SessionsBegun != want || c.SessionsEnded != want {
		s.Errorf("%d sessions have begun and %d have ended, want %d", c.SessionsBegun, c.SessionsEnded, want)
	}
}

func refusalIsCounted(s *scene) {
	for i, m := range []measure{allowlistOn, networkBan, userBan} {
		m.take(s)
		s.try("ops").hasEnded(1, m.reason)
		if n := s.srv.Counts().TurnedAway; n != int64(i+1) {
			s.Errorf("%d of %d refusals are counted", n, i+1)
		}
	}
}

// overflow says more in #ops than its history keeps, while n1 gets no events.
func (s *scene) overflow() {
	s.operate(settingTo(setting.LimitRoomMessages, 20))
	s.w.fallBehind()
	for n := range 30 {
		s.says("bob", "ops", fmt.Sprint("line ", n))
	}
	s.w.catchUp(bySnapshot)
	s.settle()
}

func shortHistoryIsReported(s *scene) {
	s.w.archive.Fail(archival.ErrNone)
	s.overflow()
	s.read("ops").shows("skipped|missing", "line 29")
}

func lostEventsAreReported(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.w.archive.Fail(archival.ErrIncomplete) // as after a snapshot
	s.overflow()
	v.shows("skipped|missing")
	v.works("ops")
}

func lostMajorityIsReported(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.setMajority(false)
	s.wait(10 * time.Second)
	v.shows("majority")
	v.out.Clear()
	s.setMajority(true)
	if v.hides("no majority"); !s.way.has(movesOn) {
		v.shows("serving|majority again")
	}
	v.works("ops")
}

func followerOfMentionsMovesOn(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.setMajority(false)
	s.wait(25 * time.Second)
	v.hasEnded(3, "another node")
}

func missingMajorityIsReported(s *scene) {
	s.setMajority(false)
	v := s.try("ops")
	s.wait(15 * time.Second)
	v.shows("majority|no answer from the other nodes")
	if s.way.has(hasSession) && !s.way.has(staysOpen) {
		v.hasEnded(3, "")
	}
}
