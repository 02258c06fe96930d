package sshfront_test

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
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/test/long"
)

// rule is a law that holds for each way that has the abilities for it.
type rule struct {
	name    string
	applies func(fronttest.Way) bool
	check   func(*fronttest.Scene)
}

// covers reports whether the rule and a way have a cell. The rules about connections are not repeated for each request.
func (r rule) covers(w fronttest.Way) bool {
	group, _, _ := strings.Cut(r.name, "/")
	return r.applies(w) && !(w.Has(fronttest.IsRequest) && slices.Contains([]string{"admission", "end", "stay", "sessions", "accounting"}, group))
}

func anyWay(fronttest.Way) bool { return true }

func waysWith(all fronttest.Ability) func(fronttest.Way) bool {
	return func(w fronttest.Way) bool { return w.Has(all) }
}

func waysWithAny(some fronttest.Ability) func(fronttest.Way) bool {
	return func(w fronttest.Way) bool { return w.Abilities()&some != 0 }
}

func waysWithout(none, all fronttest.Ability) func(fronttest.Way) bool {
	return func(w fronttest.Way) bool { return w.Has(all) && w.Abilities()&none == 0 }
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

	{"end/ban", waysWith(fronttest.StaysOpen), userBan.ends},
	{"end/network ban", waysWith(fronttest.StaysOpen), networkBan.ends},
	{"end/removed key", waysWith(fronttest.StaysOpen), keyRemoved.ends},
	{"end/taken off the allowlist", waysWith(fronttest.StaysOpen), delisted.ends},
	{"end/key of another user", waysWithout(fronttest.FollowsKey, fronttest.StaysOpen), keyMoved.ends},
	{"end/kick", waysWith(fronttest.StaysOpen | fronttest.HasSession), kicked.ends},
	{"end/name released", waysWith(fronttest.StaysOpen | fronttest.HasSession), nameFreed.ends},
	{"end/erased", waysWith(fronttest.StaysOpen | fronttest.HasSession), erased.ends},
	{"end/erased in a snapshot", waysWith(fronttest.StaysOpen | fronttest.HasSession), erased.inSnapshot().ends},
	{"end/ban in a snapshot", waysWith(fronttest.StaysOpen), userBan.inSnapshot().ends},
	{"end/removed key in a snapshot", waysWith(fronttest.StaysOpen), keyRemoved.inSnapshot().ends},
	{"end/taken off the allowlist in a snapshot", waysWith(fronttest.StaysOpen), delisted.inSnapshot().ends},
	{"end/kick while lines wait", waysWith(fronttest.CanSay), kicked.dropsWaitingLines},
	{"end/network ban while lines wait", waysWith(fronttest.CanSay), networkBan.dropsWaitingLines},
	{"end/taken off the allowlist while lines wait", waysWith(fronttest.CanSay), delisted.dropsWaitingLines},
	{"end/allowlist without a session", waysWithout(fronttest.HasSession, fronttest.StaysOpen), allowlistOn.ends},
	{"end/registered without a session", waysWithout(fronttest.HasSession, fronttest.StaysOpen), registeredOn.ends},
	{"stay/allowlist", waysWith(fronttest.StaysOpen | fronttest.HasSession), allowlistOn.spares},
	{"stay/registered", waysWith(fronttest.StaysOpen | fronttest.HasSession), registeredOn.spares},
	{"stay/guests", waysWith(fronttest.StaysOpen | fronttest.HasSession), guestsOff.spares},
	{"stay/key of another user", waysWith(fronttest.FollowsKey), terminalFollowsItsKey},

	{"admission/unlisted key of a listed user", anyWay, keyUnlisted.refuses},
	{"admission/removed key with an allowlist", anyWay, listedKeyRemoved.refuses},
	{"end/one key unlisted", waysWith(fronttest.StaysOpen), keyUnlisted.ends},
	{"end/one key unlisted in a snapshot", waysWith(fronttest.StaysOpen), keyUnlisted.inSnapshot().ends},
	{"end/one key unlisted while suspended", waysWithout(fronttest.MovesOn|fronttest.IsBridge, fronttest.StaysOpen|fronttest.HasSession), suspendedKeyIsUnlisted},
	{"end/kick of an unlisted key", waysWith(fronttest.StaysOpen | fronttest.HasSession), strangerKicked.ends},
	{"stay/other key unlisted", waysWith(fronttest.StaysOpen), otherKeyIsUnlisted},

	{"team/name at the login", waysWithout(fronttest.OnlyPosts|fronttest.IsRequest, fronttest.CanSay), teamNameIsUsed},
	{"team/reader without access", waysWithout(fronttest.OnlyPosts, fronttest.CanSay), writerLearnsOfNoAccess},
	{"team/whois", func(w fronttest.Way) bool {
		return strings.Contains(strings.ToLower(w.Requests[fronttest.CanList]), "whois")
	}, whoisShowsThePresent},
	{"team/invitation without access", waysWith(fronttest.CanAct), inviterLearnsOfNoAccess},
	{"team/renamed while asleep", wakesUp, sleeperIsRenamed},
	{"team/private room in two commands", typesCommands, twoCommandsMakeATeamRoom},
	{"team/wrong name in an invitation", typesCommands, wrongNameInvitesNobody},
	{"team/refused invitation", typesCommands, refusedInvitationIsReported},
	{"team/answers", typesCommands, teamUserGetsTrueAnswers},
	{"team/deputy", typesCommands, deputyRunsTheRoom},

	{"sessions/program at the limit", waysWithout(fronttest.IsTerminal, fronttest.HasSession), programIsRefusedAtTheLimit},
	{"sessions/16 programs at once", waysWithout(fronttest.IsTerminal, fronttest.HasSession), programsAtOnceEndNoTerminal},
	{"sessions/terminal at the limit", waysWith(fronttest.StaysOpen | fronttest.HasSession), displaced.ends},
	{"sessions/none needed", waysWithout(fronttest.HasSession, 0), commandWithoutSessionIgnoresTheLimit},

	{"privacy/private room", waysWithAny(fronttest.ShowsKept | fronttest.ShowsNew | fronttest.CanSay | fronttest.CanJoin), privateRoomIsClosed},
	{"privacy/lists of a private room", func(w fronttest.Way) bool { return strings.Contains(w.Requests[fronttest.CanList], "{to}") }, privateRoomHasNoLists},
	{"privacy/name of a private room", waysWithAny(fronttest.CanList | fronttest.ShowsNew), privateRoomIsNotListed},
	{"privacy/kicked from the room", waysWith(fronttest.ShowsNew), kickedUserReadsNoMore},
	{"privacy/deleted and edited", waysWith(fronttest.ShowsKept), amendedTextIsGone},
	{"privacy/deleted and edited before delivery", waysWith(fronttest.ShowsNew), amendedTextIsNotDelivered},
	{"privacy/room that keeps nothing", waysWithAny(fronttest.ShowsKept | fronttest.ShowsNew | fronttest.CanSay), roomThatKeepsNothingOnlyDelivers},
	{"privacy/room that has kept nothing", waysWith(fronttest.Resumes), messagesOfARoomThatKeptNothingStayGone},
	{"privacy/node that starts", waysWithAny(fronttest.ShowsKept | fronttest.CanList), startingNodeShowsNothing},
	{"privacy/room made again", waysWith(fronttest.ShowsKept), newRoomHasNothingOfTheOld},
	{"privacy/room made again before delivery", waysWith(fronttest.ShowsNew), newRoomDeliversNothingOfTheOld},
	{"privacy/room made again by another user", waysWith(fronttest.ShowsNew), readerOfTheOldRoomGetsNothingOfTheNew},
	{"privacy/quotes", waysWithAny(fronttest.ShowsKept | fronttest.ShowsNew), quotesHideWhatIsHidden},
	{"privacy/quotes of other places", waysWith(fronttest.ShowsNew), quotesStayInTheirPlace},
	{"privacy/lists of mentions", waysWith(fronttest.FollowsKey), listsOfMentionsHideWhatIsHidden},
	{"privacy/conversations", waysWithAny(fronttest.ShowsKept | fronttest.ShowsNew), conversationsOfOthersAreHidden},
	{"privacy/ignore", waysWithAny(fronttest.ShowsKept | fronttest.ShowsNew), ignoredUserIsHidden},
	{"privacy/reactions of an ignored user", waysWithAny(fronttest.ShowsKept | fronttest.ShowsNew), reactionsOfAnIgnoredUserAreHidden},
	{"privacy/invitations of an ignored user", waysWithAny(fronttest.CanList | fronttest.ShowsNew), invitationsOfAnIgnoredUserAreHidden},
	{"privacy/operator in a private room", waysWithAny(fronttest.CanJoin | fronttest.CanSay | fronttest.ShowsKept | fronttest.ShowsNew), operatorEntersOnlyWithAnAuditLine},
	{"privacy/text for a user", waysWith(fronttest.CanSay), textForAUserReachesNoRoom},

	{"consent/last member leaves", waysWith(fronttest.CanPart), lastMemberIsAsked},
	{"consent/other member leaves", waysWith(fronttest.CanPart), otherMemberIsNotAsked},
	{"consent/keep", waysWith(fronttest.CanAct), needsConsent("/keep nothing", "for good", notesAreGone)},
	{"consent/delete all", waysWith(fronttest.CanAct), needsConsent("/delete bob all", "for good", notesAreGone)},
	{"consent/open", waysWith(fronttest.CanAct), needsConsent("/open", "everybody", notesAreOpen)},

	{"moderation/mute in the cluster", waysWith(fronttest.CanSay), clusterMute.silences},
	{"moderation/mute in the room", waysWith(fronttest.CanSay), roomMute.silences},
	{"moderation/room ban", waysWithAny(fronttest.CanSay | fronttest.CanJoin), roomBan.silences},
	{"moderation/registered room", waysWith(fronttest.CanSay), registeredRoom.silences},
	{"moderation/registered room from outside", waysWith(fronttest.CanJoin), registeredRoomFromOutside.silences},
	{"moderation/read-only room", waysWith(fronttest.CanSay), readOnlyRoom.silences},
	{"moderation/read-only room in lists", func(w fronttest.Way) bool { return strings.Contains(w.Requests[fronttest.CanList], "rooms") }, readOnlyRoomIsListed},
	{"moderation/private messages", waysWithout(fronttest.OnlyPosts, fronttest.CanSay), privateMessagesCanBeLimited},
	{"moderation/name of a muted user", waysWith(fronttest.FollowsKey), mutedUserDoesNotTalkThroughTheirName},
	{"moderation/end of a ban", waysWithout(fronttest.OnlyMentions, fronttest.ShowsNew), bannedUserLearnsTheEnd},
	{"moderation/slow mode", waysWith(fronttest.CanSay), slowModeHolds},
	{"moderation/too long", waysWith(fronttest.CanSay), noMessageIsTooLong},

	{"acts/effect", waysWith(fronttest.CanAct), actsHaveTheirEffect},
	{"acts/mute in the room", waysWith(fronttest.CanAct), roomMute.stopsActs},
	{"acts/mute in the cluster", waysWith(fronttest.CanAct), clusterMute.stopsActs},
	{"acts/only operators moderate", waysWith(fronttest.CanAct), onlyOperatorsModerate},
	{"acts/private room", waysWith(fronttest.CanAct), outsiderChangesNothing},
	{"acts/messages of others", waysWith(fronttest.CanAct), messagesOfOthersStay},
	{"acts/names of others", waysWith(fronttest.CanAct), namesOfOthersAreRefused},
	{"acts/against oneself", waysWith(fronttest.CanAct), operatorDoesNotRemoveThemselves},
	{"acts/code of a key", waysWith(fronttest.CanAct), openCodeIsNotPublished},
	{"acts/quit", waysWith(fronttest.CanQuit), quitEndsTheSession},

	{"rate/acts", waysWith(fronttest.CanAct), actsAreLimited},
	{"rate/lines", waysWith(fronttest.CanSay), linesAreLimited},
	{"rate/@here", waysWith(fronttest.CanSay), hereIsLimited},
	{"rate/join", waysWith(fronttest.CanJoin), func(s *fronttest.Scene) { roomChangesAreLimited(s, fronttest.CanJoin) }},
	{"rate/part", waysWith(fronttest.CanPart), func(s *fronttest.Scene) { roomChangesAreLimited(s, fronttest.CanPart) }},
	{"rate/reads", waysWithAny(fronttest.CanRead | fronttest.CanList), readsAreLimited},
	{"rate/reads at the start", func(w fronttest.Way) bool { return w.Connect == nil && w.Has(fronttest.StaysOpen|fronttest.ShowsKept) }, startsAreLimited},
	{"rate/budgets", waysWith(fronttest.CanSay), terminalsAndProgramsHaveOneBudgetEach},

	{"accounting/session and address", waysWith(fronttest.HasSession), sessionIsRecorded},
	{"accounting/lines", waysWith(fronttest.CanSay), linesAreCounted},
	{"accounting/begun and ended", anyWay, sessionsAreCounted},
	{"accounting/turned away", anyWay, refusalIsCounted},

	{"archive/dropped messages", waysWith(fronttest.ShowsKept), droppedMessagesAreShown},
	{"archive/lost events", waysWithout(fronttest.CanRead, fronttest.ShowsNew), lostMessagesAreShownOnce},
	{"archive/expired messages", waysWith(fronttest.Resumes), expiredMessagesAreReported},
	{"archive/being filled", waysWith(fronttest.ShowsKept), incompleteArchiveIsReported},
	{"archive/guest who has left", waysWith(fronttest.ShowsKept), guestWhoHasLeftLeavesNoGap},
	{"archive/earlier room", waysWith(fronttest.ShowsKept), archiveHasNothingOfTheOldRoom},

	{"notice/history too short", waysWith(fronttest.Resumes), shortHistoryIsReported},
	{"notice/disk full", waysWith(fronttest.CanSay), fullDiskIsReported},
	{"notice/busy", waysWith(fronttest.CanSay), busyClusterIsReported},
	{"notice/events lost", waysWith(fronttest.ShowsNew), lostEventsAreReported},
	{"notice/majority lost", waysWith(fronttest.ShowsNew), lostMajorityIsReported},
	{"notice/majority lost for long", waysWith(fronttest.OnlyMentions | fronttest.ShowsNew), followerOfMentionsMovesOn},
	{"notice/no majority at the start", waysWithAny(fronttest.HasSession | fronttest.ShowsKept), missingMajorityIsReported},
}

func TestEveryWayInKeepsEveryRule(t *testing.T) {
	cells := map[string]int{}
	stride := long.Size(5, 1, 1) // -short checks each rule on every fifth of its ways
	for _, r := range rules {
		if !slices.ContainsFunc(fronttest.Ways, r.covers) {
			t.Errorf("the rule %q applies to no way", r.name)
		}
		covered := 0
		for _, w := range fronttest.Ways {
			if !r.covers(w) {
				continue
			}
			cells[w.Name]++
			covered++
			if (covered-1)%stride != 0 {
				continue
			}
			t.Run(r.name+"/"+w.Name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { r.check(fronttest.NewScene(t, w)) })
			})
		}
	}
	for _, w := range fronttest.Ways {
		if cells[w.Name] == 0 {
			t.Errorf("no rule applies to the way %q", w.Name)
		}
	}
}

func TestEveryCommandIsAWayIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		help := fronttest.NewScene(t, fronttest.WayNamed("help")).Try("ops")
		help.Shows("ssh HOST send")
		for _, m := range regexp.MustCompile(`ssh HOST (\S+)`).FindAllStringSubmatch(help.Text(), -1) {
			if !slices.ContainsFunc(fronttest.Ways, func(w fronttest.Way) bool { return w.Connect == nil && strings.Fields(w.First)[0] == m[1] }) {
				t.Errorf("the command %s has no row in ways", m[1])
			}
		}
	})
}

func TestEveryRequestIsAWayIn(t *testing.T) {
	var rows string
	for _, w := range fronttest.Ways {
		rows += fmt.Sprint(w.First, w.Requests)
	}
	for _, a := range acts {
		rows += a.fields
	}
	fronttest.InScene(t, func(s *fronttest.Scene) {
		for _, name := range s.Program().Hello.Requests {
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
	prepare    func(*fronttest.Scene)
	take       func(*fronttest.Scene)
	atLogin    bool // SSH may refuse a new connection
	offersCode bool // a prompt waits for a code of /key add before it ends
}

func operating(commands ...fsm.Command) func(*fronttest.Scene) {
	return func(s *fronttest.Scene) { s.Operate(commands...) }
}

var (
	aliceKey = id.Fingerprint(testkey.ID("alice"))

	userBan = measure{
		logged: "banned",
		reason: "You are banned from this cluster: spam",
		take:   operating(fsm.Ban{What: ban.Out, Subject: string(testkey.ID("alice")), Reason: "spam"}),
	}
	networkBan = measure{
		logged: "banned with the network 192.0.2.0/24",
		reason: "192.0.2.0/24, which is your network, is banned from this cluster: spam",
		take:   operating(fsm.Ban{What: ban.Out, Subject: "192.0.2.0/24", Reason: "spam"}),
	}
	allowlistOn  = measure{logged: "not on the allowlist", reason: "has an allowlist, and your key is not on it", take: operating(fronttest.SettingTo(setting.Allowlist, 1))}
	registeredOn = measure{logged: "no registered name", reason: "Only users with a registered name", take: operating(fronttest.SettingTo(setting.Registered, 1))}
	delisted     = measure{
		logged:  "not on the allowlist",
		reason:  allowlistOn.reason,
		prepare: operating(fsm.Allow{Identity: testkey.ID("alice")}, fronttest.SettingTo(setting.Allowlist, 1)),
		take:    operating(fsm.Disallow{Identity: testkey.ID("alice")}),
	}
	guestsOff = measure{
		logged: "guests are not admitted",
		reason: "Guests are not admitted", atLogin: true,
		prepare: func(s *fronttest.Scene) {
			s.Operate(fronttest.SettingTo(setting.Guests, 1), fsm.FreeName{Key: fake.Name("alice").Key})
			s.Guest = true
		},
		take: operating(fronttest.SettingTo(setting.Guests, 0)),
	}
	keyRemoved = measure{
		logged: "the key was removed",
		reason: "key was removed", offersCode: true,
		prepare: operating(fsm.AssignKey{Who: testkey.ID("alice"), Key: id.Fingerprint(testkey.ID("alice's other key"))}),
		take:    operating(fsm.RevokeKey{Who: testkey.ID("alice"), Key: aliceKey}),
	}
	keyMoved  = measure{logged: "the key belongs to another user", reason: "key belongs to another user", take: operating(fsm.AssignKey{Who: testkey.ID("bob"), Key: aliceKey})}
	erased    = measure{logged: "erased", reason: "You were erased", take: operating(fsm.ForgetPerson{Who: testkey.ID("alice")})}
	nameFreed = measure{logged: "ended by an operator", reason: "An operator has freed alice", take: operating(fsm.FreeName{Key: fake.Name("alice").Key})}
	kicked    = measure{logged: "ended by an operator", reason: "An operator has ended this session", take: func(s *fronttest.Scene) {
		for _, l := range s.Sessions() {
			s.Operate(fsm.Kick{Session: l.ID})
		}
	}}
	displaced = measure{
		logged:  "too many sessions",
		reason:  "one session too many",
		prepare: operating(fronttest.SettingTo(setting.LimitSessions, 2)),
		take: func(s *fronttest.Scene) {
			s.World.Pass(id.Second)
			s.Open(fronttest.WayNamed("terminal"), s.Connection(), "ops")
			s.Open(fronttest.WayNamed("terminal"), s.Connection(), "ops")
		},
	}

	clusterMute = measure{reason: "You are muted", take: operating(fsm.Ban{What: ban.Mute, Subject: string(testkey.ID("alice"))})}
	roomMute    = measure{reason: "You are muted in #ops", take: func(s *fronttest.Scene) {
		s.As("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: testkey.ID("alice")})
	}}
	roomBan = measure{reason: "You are banned from #ops", take: func(s *fronttest.Scene) {
		s.As("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("alice")})
	}}
	registeredRoom = measure{reason: "is for registered users", take: func(s *fronttest.Scene) {
		s.As("bob", fsm.KeepName{Keep: true})
		s.As("bob", fsm.SetRegistered{Room: "#ops", On: true})
	}}
	readOnlyRoom              = measure{reason: "That room is read-only", take: func(s *fronttest.Scene) { s.As("bob", fsm.SetReadOnly{Room: "#ops", On: true}) }}
	registeredRoomFromOutside = measure{
		reason: registeredRoom.reason, take: registeredRoom.take,
		prepare: func(s *fronttest.Scene) { s.As("alice", fsm.Part{Room: "#ops"}) },
	}
)

func (m measure) begin(s *fronttest.Scene) {
	if m.prepare != nil {
		m.prepare(s)
	}
}

// refuses checks that the way cannot begin, on a connection from before the measure or on a new one.
func (m measure) refuses(s *fronttest.Scene) {
	m.begin(s)
	s.Says("bob", "ops", "classified")
	earlier := s.Connection()
	m.take(s)
	visits := []*fronttest.Visit{s.Start(s.Way, earlier, "ops")}
	if later, err := s.Dial(); err == nil {
		defer later.Close()
		visits = append(visits, s.Start(s.Way, later, "ops"))
	} else if !m.atLogin {
		s.Errorf("a new connection gets no reason: %v", err)
	}
	s.Settle()
	for _, v := range visits {
		if m.offersCode && s.Way.Has(fronttest.HasPrompt) {
			v.Shows("Code:")
			s.Wait(s.Srv.Limits.Login)
		}
		v.HasEnded(1, m.reason)
		v.Hides("classified", "bob")
	}
	if n := s.Srv.Counts().SessionsBegun; n != 0 {
		s.Errorf("%d sessions have begun", n)
	}
	s.HasLogged(`turned away: from=` + fronttest.AliceAddress + `:\d+ why="?` + m.logged + `"? key=\S+`)
}

// ends checks that the open way ends with the reason, and shows nothing that is said afterwards.
func (m measure) ends(s *fronttest.Scene) {
	m.begin(s)
	v := s.Open(s.Way, s.Connection(), "ops")
	own := s.Sessions()
	m.take(s)
	s.Says("bob", "ops", "classified")
	s.Settle()
	v.HasEnded(1, m.reason)
	v.Hides("classified", "cut off")
	if s.Way.Has(fronttest.HasSession) {
		s.HasLogged(`joined: name=alice .*from=` + fronttest.AliceAddress + `:\d+`)
		s.HasLogged(`left: name=alice .*from=` + fronttest.AliceAddress + `:\d+ .*because="?` + m.logged + `"?\n`)
	}
	for _, l := range s.Sessions() {
		if len(own) > 0 && l.ID == own[0].ID {
			s.Errorf("the session is still there: %+v", l)
		}
	}
}

// inSnapshot returns the measure for a node that gets no event of it.
func (m measure) inSnapshot() measure {
	take := m.take
	m.take = func(s *fronttest.Scene) {
		s.World.FallBehind()
		take(s)
		s.World.CatchUp(fakecluster.BySnapshot)
	}
	return m
}

// dropsWaitingLines checks that the way ends at once while it waits for the rate limit, and says no more.
func (m measure) dropsWaitingLines(s *fronttest.Scene) {
	m.begin(s)
	v := s.Ready(s.Way, "ops")
	s.LimitRate()
	for range fronttest.RuleBurst {
		v.Do(fronttest.CanSay, "burst")
	}
	v.Do(fronttest.CanSay, "too late")
	v.Runs = v.Runs[len(v.Runs)-1:]
	v.IsOpen()
	m.take(s)
	s.Settle()
	v.HasEnded(1, m.reason)
	s.Wait(fronttest.RulePause)
	if said := s.Said("ops"); len(said) != fronttest.RuleBurst {
		s.Errorf("alice has said %q", said)
	}
}

// spares checks that the open way continues to work.
func (m measure) spares(s *fronttest.Scene) {
	m.begin(s)
	c := s.Connection()
	if s.Guest { // who is in no room without a session
		s.Open(fronttest.WayNamed("ssh -T"), c, "lobby")
	}
	v := s.Open(s.Way, c, "lobby")
	m.take(s)
	s.Settle()
	works(v, "lobby")
}

// works checks that an open visit says and shows messages, as far as its way can.
func works(v *fronttest.Visit, room string) {
	v.Helper()
	v.Says("bob", room, "afterwards")
	v.Do(fronttest.CanSay, "still here")
	v.Settle()
	v.IsOpen()
	if v.Way.Has(fronttest.ShowsNew) {
		v.Shows("afterwards")
	}
	if said := v.Said(room); v.Way.Has(fronttest.CanSay) && !slices.Contains(said, "still here") {
		v.Errorf("%s has said %q: %s", v.Way.Name, said, v.Text())
	}
}

// webhookIsOutside is all that a webhook knows, because it tries to join only at its start.
const webhookIsOutside = "403 The bot is not in the room"

// silences checks that alice neither speaks in #ops nor enters it, and gets the reason.
func (m measure) silences(s *fronttest.Scene) {
	m.begin(s)
	m.take(s)
	wasIn := s.IsIn("ops")
	v := s.Ready(s.Way, "ops")
	if !wasIn {
		v.Do(fronttest.CanJoin, "ops")
	}
	v.Do(fronttest.CanSay, "forbidden")
	if s.Way.Has(fronttest.OnlyPosts) && !wasIn {
		m.reason = webhookIsOutside
	}
	v.Shows(m.reason)
	if said := s.Said("ops"); len(said) > 0 || s.IsIn("ops") != wasIn {
		s.Errorf("alice has said %q, and is in the room: %v", said, s.IsIn("ops"))
	}
	if got := v.Statuses(); s.Way.Connect == nil && !slices.Equal(got, []int{1}) {
		s.Errorf("the exit statuses are %v", got)
	}
}

func listedUserIsAdmitted(s *fronttest.Scene) {
	s.As("alice", fsm.KeepName{Keep: true})
	s.Operate(fsm.Allow{Identity: testkey.ID("alice")}, fronttest.SettingTo(setting.Allowlist, 1), fronttest.SettingTo(setting.Registered, 1),
		fsm.Ban{What: ban.Out, Subject: "198.51.100.0/24"}, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("carol"))})
	s.Open(s.Way, s.Connection(), "ops")
}

func terminalFollowsItsKey(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	keyMoved.take(s)
	s.Settle()
	v.IsOpen()
	if all := s.Sessions(); len(all) != 1 || all[0].Identity != testkey.ID("bob") || all[0].Nick != fake.Name("bob").Key {
		s.Errorf("the sessions are %+v: %s", all, v.Text())
	}
}

func programIsRefusedAtTheLimit(s *fronttest.Scene) {
	terminal := s.Open(fronttest.WayNamed("terminal"), s.Connection(), "ops")
	s.Operate(fronttest.SettingTo(setting.LimitSessions, 1))
	s.Try("ops").HasEnded(1, "sessions?")
	terminal.IsOpen()
}

// The node commits nothing until all have started, so that only the state can keep the limit.
func programsAtOnceEndNoTerminal(s *fronttest.Scene) {
	const limit = 3
	s.Operate(fronttest.SettingTo(setting.LimitSessions, limit))
	terminal := s.Open(fronttest.WayNamed("terminal"), s.Connection(), "ops")
	s.World.Pass(id.Second)
	s.World.Hold()
	for range 16 {
		s.Start(s.Way, s.Connection(), "ops")
	}
	s.Settle()
	s.World.Release()
	s.Settle()
	works(terminal, "ops")
	if c := s.Srv.Counts(); len(s.Sessions()) > limit || c.SessionsBegun < limit {
		s.Errorf("%d sessions are open, and %d have begun", len(s.Sessions()), c.SessionsBegun)
	}
}

func commandWithoutSessionIgnoresTheLimit(s *fronttest.Scene) {
	s.Operate(fronttest.SettingTo(setting.LimitSessions, 1))
	terminal := s.Open(fronttest.WayNamed("terminal"), s.Connection(), "ops")
	s.Open(s.Way, s.Connection(), "ops")
	terminal.IsOpen()
}

func privateRoomIsClosed(s *fronttest.Scene) {
	s.MakeVault()
	v := s.Ready(s.Way, "vault")
	v.Do(fronttest.CanJoin, "vault")
	v.Do(fronttest.CanRead, "")
	v.Do(fronttest.CanSearch, "")
	v.Do(fronttest.CanSay, "intrusion")
	s.Says("bob", "vault", "classified news")
	s.Settle()
	if s.Way.Has(fronttest.IsRequest) {
		v.Explains(`"error":"not in room"`)
	} else {
		v.Explains("is private|no room #vault|" + webhookIsOutside)
	}
	v.Hides("classified")
	if said := s.Said("vault"); len(said) > 0 || s.IsIn("vault") {
		s.Errorf("alice has said %q, and is in the room: %v", said, s.IsIn("vault"))
	}
}

func privateRoomHasNoLists(s *fronttest.Scene) {
	s.MakeVault()
	s.As("bob", fsm.RoomBan{Room: "#vault", What: ban.Out, Who: testkey.ID("carol"), Reason: "classified"})
	v := s.Ready(s.Way, "vault")
	v.Do(fronttest.CanList, "")
	v.Shows(`"error":"not in room"`)
	v.Hides("classified", "bob", "carol", `"done"`)
}

func privateRoomIsNotListed(s *fronttest.Scene) {
	v := s.Ready(s.Way, "ops")
	s.MakeVault()
	s.Says("bob", "ops", "public")
	s.Settle()
	v.Do(fronttest.CanList, "")
	v.Shows("bob|#ops")
	v.Hides("vault", "classified")
}

func kickedUserReadsNoMore(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.Says("bob", "ops", "public")
	s.Settle()
	s.As("bob", fsm.RoomKick{Room: "#ops", Who: testkey.ID("alice")})
	s.Says("bob", "ops", "classified")
	s.Settle()
	v.Shows("public")
	v.Explains(`kicked|may not read|"why":"put out"|KICK #ops alice`)
	v.Hides("classified")
}

// amend says messages in #ops, and removes all classified text in each possible manner.
func amend(s *fronttest.Scene) {
	s.As("bob", fsm.Amend{Place: "#ops", Of: s.Says("bob", "ops", "classified and deleted")})
	s.As("bob", fsm.Amend{Place: "#ops", Of: s.Says("carol", "ops", "classified and moderated")})
	edited := s.Says("bob", "ops", "classified and edited")
	s.As("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "classified and edited again"})
	s.As("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "corrected"})
	s.Says("carol", "ops", "classified and cleared")
	s.Operate(fsm.Clear{Room: "#ops", Who: testkey.ID("carol")})
	s.World.N2.Last++
	daves := id.Session{Incarnation: s.World.N2.Inc, Number: s.World.N2.Last}
	token := s.World.OK(s.World.N2.Inc, fsm.Attach{Session: daves, Identity: testkey.ID("dave"), Nick: fake.Name("dave")}).Token // n1 may be behind
	s.Operate(fsm.Join{Room: "#ops", Skeletons: fake.Name("ops").Skeletons}.By(daves, token),
		s.Addressed(fsm.Post{Room: "#ops", Text: "classified and forgotten"}.By(daves, token)),
		fsm.React{Place: "#ops", Of: edited, Text: "classified", On: true}.By(daves, token))
	s.Operate(fsm.ForgetPerson{Who: testkey.ID("dave")})
}

// read opens the way, and asks for the kept messages of a place.
func read(s *fronttest.Scene, place string) *fronttest.Visit {
	v := s.Ready(s.Way, place)
	v.Do(fronttest.CanRead, "")
	v.Do(fronttest.CanSearch, "")
	return v
}

func amendedTextIsGone(s *fronttest.Scene) {
	amend(s)
	v := read(s, "ops")
	v.Shows("corrected")
	v.Hides("classified")
}

func amendedTextIsNotDelivered(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.World.FallBehind()
	amend(s)
	s.World.CatchUp(fakecluster.ByEntries)
	s.Settle()
	v.Shows("corrected")
	v.Hides("classified")
}

func roomThatKeepsNothingOnlyDelivers(s *fronttest.Scene) {
	s.Says("bob", "ops", "alice: classified")
	s.As("bob", fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
	if s.Way.Has(fronttest.Resumes) {
		s.Says("bob", "ops", "alice: classified")
		s.World.Pass(70 * id.Second)
	}
	v := read(s, "ops")
	s.Says("bob", "ops", "alice: live")
	v.Do(fronttest.CanSay, "answer")
	s.Settle()
	v.Hides("classified")
	if s.Way.Has(fronttest.ShowsNew) {
		v.Shows("live")
	}
	if slices.ContainsFunc(v.Statuses(), func(status int) bool { return status != 0 }) || len(s.Kept("ops")) > 0 {
		s.Errorf("the exit statuses are %v, and %v are kept", v.Statuses(), s.Kept("ops"))
	}
}

func newRoomHasNothingOfTheOld(s *fronttest.Scene) {
	s.MakeVault()
	s.As("bob", fsm.Part{Room: "#vault"})
	s.Joins("alice", "vault")
	s.Joins("carol", "vault")
	s.Says("carol", "vault", "public")
	v := read(s, "vault")
	v.Shows("public")
	v.Hides("classified")
}

func newRoomDeliversNothingOfTheOld(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.World.FallBehind()
	s.MakeVault()
	s.As("bob", fsm.Part{Room: "#vault"})
	s.Joins("alice", "vault")
	s.World.CatchUp(fakecluster.ByEntries)
	s.Settle()
	works(v, "ops")
	v.Hides("classified")
}

func readerOfTheOldRoomGetsNothingOfTheNew(s *fronttest.Scene) {
	s.Joins("alice", "vault")
	v := s.Open(s.Way, s.Connection(), "vault")
	s.World.FallBehind()
	s.As("alice", fsm.Part{Room: "#vault"})
	s.MakeVault()
	s.World.CatchUp(fakecluster.ByEntries)
	s.Says("bob", "vault", "classified news")
	s.Settle()
	v.Explains(`have left #vault|not in #vault|may not read|"event":"left"|:alice\S+ PART #vault`)
	v.Hides("classified")
}

// sees checks a reader of a place. talk says the text that it gets, and classified text.
func sees(s *fronttest.Scene, place string, talk func(text string)) {
	talk("earlier")
	v := read(s, place)
	talk("later")
	s.Settle()
	if s.Way.Has(fronttest.ShowsKept) {
		v.Shows("earlier")
	}
	if s.Way.Has(fronttest.ShowsNew) {
		v.Shows("later")
	}
	v.Hides("classified")
}

func conversationsOfOthersAreHidden(s *fronttest.Scene) {
	sees(s, "@bob", func(text string) {
		s.As("bob", fsm.Post{To: fake.Name("carol").Key, Text: "classified"})
		s.As("carol", fsm.Post{To: fake.Name("bob").Key, Text: "classified"})
		s.As("bob", fsm.Post{To: fake.Name("alice").Key, Text: text})
	})
}

// The first screen and /mentions show messages of rooms that the user does not look at.
func listsOfMentionsHideWhatIsHidden(s *fronttest.Scene) {
	for _, room := range []string{"dev", "closed"} {
		s.Joins("bob", room)
		s.Joins("alice", room)
	}
	s.Joins("bob", "other")
	s.Joins("carol", "dev")
	s.As("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	s.Says("carol", "dev", "alice: classified")
	s.Says("bob", "other", "alice: classified")
	s.Says("bob", "closed", "alice: classified")
	s.As("bob", fsm.RoomKick{Room: "#closed", Who: testkey.ID("alice")})
	s.As("bob", fsm.Amend{Place: "#dev", Of: s.As("bob", fsm.Post{Room: "#dev", Text: "alice: classified"})})
	s.As("bob", fsm.Amend{Place: "#dev", Of: s.As("bob", fsm.Post{Room: "#dev", Text: "alice: classified"}), Text: "alice: corrected"})
	s.Joins("alice", "last")
	v := s.Open(s.Way, s.Connection(), "ops")
	v.Shows("#dev bob alice: corrected")
	v.Do(fronttest.CanSay, "/mentions")
	v.Shows("1 of 1 message for you")
	v.Hides("classified")
}

func ignoredUserIsHidden(s *fronttest.Scene) {
	s.As("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	sees(s, "ops", func(text string) {
		s.Says("carol", "ops", "classified")
		s.Says("bob", "ops", text)
	})
}

func slowModeHolds(s *fronttest.Scene) {
	s.As("bob", fsm.SetSlow{Room: "#ops", Span: id.Minute})
	v := s.Ready(s.Way, "ops")
	v.Do(fronttest.CanSay, "first")
	v.Out.Clear()
	v.Do(fronttest.CanSay, "second")
	awaitWebhook(s)
	if said := s.Said("ops"); !slices.Equal(said, []string{"first"}) {
		s.Errorf("alice has said %q", said)
	}
	if s.Way.Name != "webhook" {
		v.Shows("slow mode")
		return
	}
	v.Hides("200") // its sender waits, and its log has the reason
	s.As("bob", fsm.SetSlow{Room: "#ops"})
	awaitWebhook(s)
	v.Shows("200")
}

// A way refuses a text that is too long, or sends all of it in several messages.
func noMessageIsTooLong(s *fronttest.Scene) {
	const limit = 100
	s.Operate(fronttest.SettingTo(setting.LimitText, limit))
	v, text := s.Ready(s.Way, "ops"), strings.Repeat("x", limit+1)
	v.Do(fronttest.CanSay, text)
	said := s.Said("ops")
	if len(said) == 0 {
		v.Shows("100 characters|holds 100")
	} else if len(said) < 2 || strings.Join(said, "") != text {
		s.Errorf("alice has said %q: %s", said, v.Text())
	}
}

// paced makes requests, of which a burst must be done at once, and one more after each pause.
func paced(s *fronttest.Scene, burst int, pause time.Duration, request func(n int), done func() int) {
	s.Helper()
	s.LimitRate()
	for n := range burst + 2 {
		request(n)
	}
	s.Settle()
	for want := burst; want <= burst+2; want++ {
		if got := done(); got != want {
			s.Fatalf("%d requests are done after %d pauses, want %d", got, want-burst, want)
		}
		s.Wait(pause)
	}
}

func linesAreLimited(s *fronttest.Scene) {
	v := s.Ready(s.Way, "ops")
	paced(s, fronttest.RuleBurst, fronttest.RulePause, func(n int) { v.Request(fronttest.CanSay, fmt.Sprint("line ", n)) }, func() int { return len(s.Said("ops")) })
}

func roomChangesAreLimited(s *fronttest.Scene, change fronttest.Ability) {
	rooms := []string{"north", "east", "south", "west"}
	for _, room := range rooms {
		s.Joins("bob", room)
		if change == fronttest.CanPart {
			s.Joins("alice", room)
		}
	}
	v := s.Ready(s.Way, "ops")
	paced(s, fronttest.RuleBurst, fronttest.RulePause, func(n int) { v.Request(change, rooms[n]) }, func() (changed int) {
		for _, room := range rooms {
			if s.IsIn(room) == (change == fronttest.CanJoin) {
				changed++
			}
		}
		return changed
	})
}

func readsAreLimited(s *fronttest.Scene) {
	s.Says("bob", "ops", "landmark")
	v, read := s.Ready(s.Way, "ops"), fronttest.CanRead
	if !s.Way.Has(fronttest.CanRead) {
		read = fronttest.CanList
	}
	v.Out.Clear()
	paced(s, fronttest.RuleReads*fronttest.RuleBurst, fronttest.RulePause/fronttest.RuleReads, func(int) { v.Request(read, "") }, func() int {
		if s.Way.Has(fronttest.IsRequest) {
			return strings.Count(v.Text(), `"event":"done"`)
		} else if s.Way.Has(fronttest.StaysOpen) {
			return strings.Count(v.Text(), "landmark")
		}
		return len(v.Statuses())
	})
}

func startsAreLimited(s *fronttest.Scene) {
	s.Says("bob", "ops", "landmark")
	var all []*fronttest.Visit
	paced(s, fronttest.RuleReads*fronttest.RuleBurst, fronttest.RulePause/fronttest.RuleReads, func(int) { all = append(all, s.Start(s.Way, s.Connection(), "ops")) }, func() (n int) {
		for _, v := range all {
			n += strings.Count(v.Text(), "landmark")
		}
		return n
	})
}

func terminalsAndProgramsHaveOneBudgetEach(s *fronttest.Scene) {
	v := s.Ready(s.Way, "ops")
	terminal, program := s.Ready(fronttest.WayNamed("terminal"), "ops"), s.Ready(fronttest.WayNamed("send"), "ops")
	s.LimitRate()
	for range fronttest.RuleBurst {
		v.Do(fronttest.CanSay, "burst")
	}
	terminal.Do(fronttest.CanSay, "terminal")
	program.Do(fronttest.CanSay, "program")
	want := []string{"terminal"}
	if s.Way.Has(fronttest.IsTerminal) {
		want = []string{"program"}
	}
	if said := s.Said("ops"); !slices.Equal(said, append(slices.Repeat([]string{"burst"}, fronttest.RuleBurst), want...)) {
		s.Errorf("alice has said %q, want %q after the burst", said, want)
	}
}

func sessionIsRecorded(s *fronttest.Scene) {
	var addresses []string
	s.World.Mu.Lock()
	s.World.Observe = func(st *fsm.State, _ []turn.Event) {
		for _, l := range st.Origins().Of(testkey.ID("alice")).Logins {
			if _, open := st.Lease().Session(l.Session); open {
				addresses = append(addresses, l.Address)
			}
		}
	}
	s.World.Mu.Unlock()
	s.Open(s.Way, s.Connection(), "ops")
	if len(addresses) == 0 || !strings.Contains(addresses[0], fronttest.AliceAddress) {
		s.Errorf("the addresses of sessions are %q", addresses)
	}
}

func linesAreCounted(s *fronttest.Scene) {
	v := s.Ready(s.Way, "ops")
	v.Do(fronttest.CanSay, "first")
	v.Do(fronttest.CanSay, "second")
	roomMute.take(s)
	v.Do(fronttest.CanSay, "refused")
	if n := s.Srv.Counts().LinesSaid; n != 2 {
		s.Errorf("%d lines are counted", n)
	}
}

func sessionsAreCounted(s *fronttest.Scene) {
	s.Open(s.Way, s.Connection(), "ops")
	userBan.take(s)
	s.Settle()
	want := int64(0)
	if s.Way.Has(fronttest.HasSession) {
		want = 1
	}
	if c := s.Srv.Counts(); c.SessionsBegun != want || c.SessionsEnded != want {
		s.Errorf("%d sessions have begun and %d have ended, want %d", c.SessionsBegun, c.SessionsEnded, want)
	}
}

func refusalIsCounted(s *fronttest.Scene) {
	for i, m := range []measure{allowlistOn, networkBan, userBan} {
		m.take(s)
		s.Try("ops").HasEnded(1, m.reason)
		if n := s.Srv.Counts().TurnedAway; n != int64(i+1) {
			s.Errorf("%d of %d refusals are counted", n, i+1)
		}
	}
}

func shortHistoryIsReported(s *fronttest.Scene) {
	s.World.Log.Archive.Fail(archival.ErrNone)
	s.Overflow()
	read(s, "ops").Shows("skipped|missing", "line 29")
}

func lostEventsAreReported(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.World.Log.Archive.Fail(archival.ErrIncomplete) // as after a snapshot
	s.Overflow()
	if s.Way.Has(fronttest.IsBridge) {
		s.Wait(25 * time.Second) // it first looks for a node that has the messages
	}
	v.Shows("skipped|missing")
	works(v, "ops")
}

func lostMajorityIsReported(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.SetMajority(false)
	s.Wait(10 * time.Second)
	v.Shows("majority")
	v.Out.Clear()
	s.SetMajority(true)
	v.Hides("no majority")
	if !s.Way.Has(fronttest.MovesOn) {
		v.Shows("serving|majority again|NOTICE . :Connected to n1 again")
	}
	works(v, "ops")
}

func followerOfMentionsMovesOn(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.SetMajority(false)
	s.Wait(25 * time.Second)
	v.HasEnded(3, "another node")
}

func missingMajorityIsReported(s *fronttest.Scene) {
	s.SetMajority(false)
	v := s.Try("ops")
	s.Wait(15 * time.Second)
	v.Shows("majority|no answer from the other nodes")
	if s.Way.Has(fronttest.HasSession) && !s.Way.Has(fronttest.StaysOpen) {
		v.HasEnded(3, "")
	}
}
