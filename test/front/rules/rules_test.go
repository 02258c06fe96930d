package rules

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
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// rule is an invariant that must hold on every interface that has the required abilities.
type rule struct {
	name    string
	applies func(fronttest.Interface) bool
	check   func(*fronttest.Fixture)
}

// covers reports whether the rule is tested on an interface. Connection-level rules are not repeated for each kind of
// bot request.
func (r rule) covers(w fronttest.Interface) bool {
	group, _, _ := strings.Cut(r.name, "/")
	return r.applies(w) && !(w.HasAbilities(fronttest.IsBotRequest) && slices.Contains([]string{"admission", "end", "stay", "sessions", "accounting"}, group))
}

func anyInterface(fronttest.Interface) bool { return true }

func withAbilities(all fronttest.Ability) func(fronttest.Interface) bool {
	return func(w fronttest.Interface) bool { return w.HasAbilities(all) }
}

func withAnyAbility(some fronttest.Ability) func(fronttest.Interface) bool {
	return func(w fronttest.Interface) bool { return w.Abilities()&some != 0 }
}

// withoutAbilities returns a filter for interfaces that have none of the excluded abilities and all of the required
// ones.
func withoutAbilities(excluded, required fronttest.Ability) func(fronttest.Interface) bool {
	return func(w fronttest.Interface) bool { return w.HasAbilities(required) && w.Abilities()&excluded == 0 }
}

// rules lists the invariants that TestEveryInterfaceEnforcesEveryRule checks on each interface.
var rules = []rule{
	{"admission/ban", anyInterface, userBan.checkNewClientIsRefused},
	{"admission/network ban", anyInterface, networkBan.checkNewClientIsRefused},
	{"admission/allowlist", anyInterface, allowlistOn.checkNewClientIsRefused},
	{"admission/registered", anyInterface, registeredOn.checkNewClientIsRefused},
	{"admission/guests", anyInterface, guestsOff.checkNewClientIsRefused},
	{"admission/removed key", anyInterface, keyRemoved.checkNewClientIsRefused},
	{"admission/listed and registered", anyInterface, checkAllowlistedUserIsAdmitted},
	{"admission/new key at a starting node", getsExitStatusFromNode, checkStartingNodeRefusesNoKey},
	{"admission/new key at a cut-off node", getsExitStatusFromNode, checkCutOffNodeRefusesNoKey},
	{"admission/second key at a starting node", withoutAbilities(fronttest.FailsOver|fronttest.ForOperators, 0), checkSecondKeyWaitsForStartingNode},
	{"admission/key chosen by a starting node", getsExitStatusFromNode, checkKeyChosenByOldStateIsNotRefused},
	{"admission/stranger at a node with an open snapshot", anyInterface, checkOpenSnapshotAdmitsNoStranger},
	{"admission/stranger at a removed node", withoutAbilities(fronttest.ForOperators, 0), checkRemovedNodeAdmitsNoStranger},
	{"admission/suspended", anyInterface, checkSuspensionRefusesOperator},
	{"admission/suspended, with a certificate", anyInterface, checkSuspensionRefusesCertificate},
	{"admission/suspended in an old snapshot", withoutAbilities(fronttest.FailsOver, fronttest.StaysOpen), checkEndedSuspensionRefusesNobody},

	{"end/ban", withAbilities(fronttest.StaysOpen), userBan.checkRunningClientIsStopped},
	{"end/network ban", withAbilities(fronttest.StaysOpen), networkBan.checkRunningClientIsStopped},
	{"end/removed key", withAbilities(fronttest.StaysOpen), keyRemoved.checkRunningClientIsStopped},
	{"end/taken off the allowlist", withAbilities(fronttest.StaysOpen), delisted.checkRunningClientIsStopped},
	{"end/taken off the allowlist and kicked", withAbilities(fronttest.StaysOpen | fronttest.HasSession), delistedAndKicked.viaSnapshot().checkRunningClientIsStopped},
	{"end/key of another user", withoutAbilities(fronttest.FollowsKey, fronttest.StaysOpen), keyMoved.checkRunningClientIsStopped},
	{"end/kick", withAbilities(fronttest.StaysOpen | fronttest.HasSession), kicked.checkRunningClientIsStopped},
	{"end/name released", withAbilities(fronttest.StaysOpen | fronttest.HasSession), nameFreed.checkRunningClientIsStopped},
	{"end/erased", withAbilities(fronttest.StaysOpen | fronttest.HasSession), erased.checkRunningClientIsStopped},
	{"end/erased in a snapshot", withAbilities(fronttest.StaysOpen | fronttest.HasSession), erased.viaSnapshot().checkRunningClientIsStopped},
	{"end/ban in a snapshot", withAbilities(fronttest.StaysOpen), userBan.viaSnapshot().checkRunningClientIsStopped},
	{"end/removed key in a snapshot", withAbilities(fronttest.StaysOpen), keyRemoved.viaSnapshot().checkRunningClientIsStopped},
	{"end/taken off the allowlist in a snapshot", withAbilities(fronttest.StaysOpen), delisted.viaSnapshot().checkRunningClientIsStopped},
	{"end/kick while lines wait", withAbilities(fronttest.CanPost), kicked.checkDropsQueuedLines},
	{"end/network ban while lines wait", withAbilities(fronttest.CanPost), networkBan.checkDropsQueuedLines},
	{"end/taken off the allowlist while lines wait", withAbilities(fronttest.CanPost), delisted.checkDropsQueuedLines},
	{"end/allowlist turned on", withAbilities(fronttest.StaysOpen), allowlistOn.checkRunningClientIsStopped},
	{"end/allowlist turned on in a snapshot", withAbilities(fronttest.StaysOpen), allowlistOn.viaSnapshot().checkRunningClientIsStopped},
	{"end/registered without a session", withoutAbilities(fronttest.HasSession, fronttest.StaysOpen), registeredOn.checkRunningClientIsStopped},
	{"stay/allowlist", withAbilities(fronttest.StaysOpen | fronttest.HasSession), listedBeforeAllowlistOn.checkOpenClientIsUnaffected},
	{"stay/registered", withAbilities(fronttest.StaysOpen | fronttest.HasSession), registeredOn.checkOpenClientIsUnaffected},
	{"stay/guests", withAbilities(fronttest.StaysOpen | fronttest.HasSession), guestsOff.checkOpenClientIsUnaffected},
	{"stay/key of another user", withAbilities(fronttest.FollowsKey), checkTerminalSwitchesUserWhenKeyIsReassigned},

	{"admission/unlisted key of a listed user", anyInterface, keyUnlisted.checkNewClientIsRefused},
	{"admission/removed key with an allowlist", anyInterface, listedKeyRemoved.checkNewClientIsRefused},
	{"end/one key unlisted", withAbilities(fronttest.StaysOpen), keyUnlisted.checkRunningClientIsStopped},
	{"end/one key unlisted in a snapshot", withAbilities(fronttest.StaysOpen), keyUnlisted.viaSnapshot().checkRunningClientIsStopped},
	{"end/one key unlisted while suspended", withoutAbilities(fronttest.FailsOver|fronttest.IsBridge, fronttest.StaysOpen|fronttest.HasSession),
		checkUnlistingKeyEndsSuspendedClient},
	{"end/kick of an unlisted key", withAbilities(fronttest.StaysOpen | fronttest.HasSession), unlistedUserKicked.checkRunningClientIsStopped},
	{"stay/other key unlisted", withAbilities(fronttest.StaysOpen), checkSessionSurvivesUnlistingOfOtherKey},

	{"certificate/valid", withAbilities(fronttest.CanPost), checkCertificateLogsInAndItsKeyDoesNot},
	{"certificate/expired", anyInterface, checkExpiredCertificateIsRefused},
	{"certificate/banned user", anyInterface, certifiedUserBanned.checkNewClientIsRefused},
	{"certificate/line removed", withAbilities(fronttest.StaysOpen), pairRemoved.checkRunningClientIsStopped},
	{"certificate/moved to another user", withAbilities(fronttest.StaysOpen), pairDisowned.checkRunningClientIsStopped},
	{"certificate/revoked key is refused", anyInterface, certifiedKeyRevoked.checkNewClientIsRefused},
	{"certificate/revoked key is stopped", withAbilities(fronttest.StaysOpen), certifiedKeyRevoked.checkRunningClientIsStopped},

	{"admission/job with a person's key", isJob, jobOnPublicServer.checkNewClientIsRefused},
	{"admission/job with an operator's key", isJob, jobOfOperator.checkNewClientIsRefused},
	{"admission/job of a renamed bot", isJob, jobOfRenamedBot.checkNewClientIsRefused},
	{"admission/job whose nickname is free", isJob, jobAfterNicknamesExpired.checkNewClientIsRefused},
	{"admission/job with the key of a person who has run a bot", isJob, checkOwnBotMarkDoesNotAdmitJob},
	{"admission/job at a cut-off node", func(w fronttest.Interface) bool { return isJob(w) && getsExitStatusFromNode(w) }, checkCutOffNodeRefusesNoJob},
	{"admission/unlisted bot with a member's key", isBot, unlistedBot.checkNewClientIsRefused},
	{"admission/unmarked bot with a member's key", isBot, unmarkedBot.checkNewClientIsRefused},
	{"admission/member who has run a bot", isBot, checkOwnBotMarkDoesNotExposeMemberWithPush},
	{"admission/program under its user's nickname", isJob, checkMemberRunsProgramUnderOwnNickname},
	{"admission/new bot on a public server", isBot, checkNewBotLogsInOnPublicServer},
	{"admission/bot under a free nickname", isBot, checkBotLogsInUnderAnyFreeNickname},
	{"admission/operator under a bot's name", withAbilities(fronttest.ForOperators), checkOperatorRunsAdminUnderNameOfBot},
	{"team/person under a bot's name", withAbilities(fronttest.HasHuman | fronttest.CanPost), checkPersonLogsInUnderNameOfBot},

	{"team/name at the login", withoutAbilities(fronttest.OnlyPosts|fronttest.IsBotRequest, fronttest.CanPost), checkLoginUsesTeamNickname},
	{"team/reader without access", withoutAbilities(fronttest.OnlyPosts, fronttest.CanPost), checkSenderIsWarnedIfRecipientHasNoAccess},
	{"team/whois", func(w fronttest.Interface) bool {
		return strings.Contains(strings.ToLower(w.Requests[fronttest.CanList]), "whois")
	}, checkWhoisShowsCurrentKeysAndAccess},
	{"team/invitation without access", withAbilities(fronttest.CanAct), checkInviterIsWarnedIfInviteeHasNoAccess},
	{"team/renamed while asleep", canReattachAfterSuspension, checkSuspendedUserResumesWithNewNickname},
	{"team/private room in two commands", supportsSlashCommands, checkPrivateAndInviteCommandsCreateTeamRoom},
	{"team/wrong name in an invitation", supportsSlashCommands, checkUnknownNicknameCancelsAllInvitations},
	{"team/refused invitation", supportsSlashCommands, checkRefusedInvitationIsReported},
	{"team/invitations after a refusal", supportsSlashCommands, checkInvitationsContinueAfterRefusal},
	{"team/answers", supportsSlashCommands, checkCommandOutputForTeamMember},
	{"team/deputy", supportsSlashCommands, checkDeputyActsAsRoomOperator},

	{"sessions/program at the limit", withoutAbilities(fronttest.IsTerminal, fronttest.HasSession), checkProgramIsRefusedAtSessionLimit},
	{"sessions/16 programs at once", withoutAbilities(fronttest.IsTerminal, fronttest.HasSession), checkConcurrentProgramsDoNotEvictTerminal},
	{"sessions/terminal at the limit", withAbilities(fronttest.StaysOpen | fronttest.HasSession), displaced.checkRunningClientIsStopped},
	{"sessions/none needed", withoutAbilities(fronttest.HasSession, 0), checkSessionlessCommandIgnoresSessionLimit},

	{"privacy/private room", withAnyAbility(fronttest.ShowsHistory | fronttest.ShowsNew | fronttest.CanPost | fronttest.CanJoin),
		checkPrivateRoomRefusesNonMember},
	{"privacy/lists of a private room", func(w fronttest.Interface) bool { return strings.Contains(w.Requests[fronttest.CanList], "{to}") }, checkPrivateRoomDetailsAreHidden},
	{"privacy/name of a private room", withAnyAbility(fronttest.CanList | fronttest.ShowsNew), checkPrivateRoomIsNotListed},
	{"privacy/kicked from the room", withAbilities(fronttest.ShowsNew), checkKickedUserGetsNoMoreMessages},
	{"privacy/deleted and edited", withAbilities(fronttest.ShowsHistory), checkRemovedTextIsNotInHistory},
	{"privacy/deleted and edited before delivery", withAbilities(fronttest.ShowsNew), checkRemovedTextIsNotDelivered},
	{"privacy/room that keeps nothing", withAnyAbility(fronttest.ShowsHistory | fronttest.ShowsNew | fronttest.CanPost), checkZeroRetentionRoomOnlyDeliversLive},
	{"privacy/room that has kept nothing", withAbilities(fronttest.Resumes), checkUnretainedMessagesAreNeverReplayed},
	{"privacy/node that starts", withAnyAbility(fronttest.ShowsHistory | fronttest.CanList), checkStartingNodeShowsNoStaleData},
	{"privacy/room made again", withAbilities(fronttest.ShowsHistory), checkRecreatedRoomHidesOldHistory},
	{"privacy/room made again before delivery", withAbilities(fronttest.ShowsNew), checkRecreatedRoomDeliversNoOldMessages},
	{"privacy/room made again by another user", withAbilities(fronttest.ShowsNew), checkFormerMemberCannotReadRecreatedRoom},
	{"privacy/quotes", withAnyAbility(fronttest.ShowsHistory | fronttest.ShowsNew), checkQuotesOmitHiddenText},
	{"privacy/quotes of other places", withAbilities(fronttest.ShowsNew), checkReplyCannotQuoteOtherPlace},
	{"privacy/lists of mentions", withAbilities(fronttest.FollowsKey), checkMentionListsOmitHiddenText},
	{"privacy/conversations", withAnyAbility(fronttest.ShowsHistory | fronttest.ShowsNew), checkOthersDirectMessagesAreHidden},
	{"privacy/ignore", withAnyAbility(fronttest.ShowsHistory | fronttest.ShowsNew), checkIgnoredUserIsHidden},
	{"privacy/reactions of an ignored user", withAnyAbility(fronttest.ShowsHistory | fronttest.ShowsNew), checkIgnoredUserReactionsAreHidden},
	{"privacy/invitations of an ignored user", withAnyAbility(fronttest.CanList | fronttest.ShowsNew), checkIgnoredUserInvitationsAreHidden},
	{"privacy/operator in a private room", withAnyAbility(fronttest.CanJoin | fronttest.CanPost | fronttest.ShowsHistory | fronttest.ShowsNew),
		checkOperatorAccessToPrivateRoomIsAudited},
	{"privacy/text for a user", withAbilities(fronttest.CanPost), checkDirectMessageReachesNoRoom},

	{"consent/last member leaves", withAbilities(fronttest.CanPart), checkLastMemberMustConfirmPart},
	{"consent/other member leaves", withAbilities(fronttest.CanPart), checkOrdinaryPartNeedsNoConfirmation},
	{"consent/keep", withAbilities(fronttest.CanAct), newConsentCheck("/keep nothing", "permanently", isNotesMessageGone)},
	{"consent/delete all", withAbilities(fronttest.CanAct), newConsentCheck("/delete bob all", "permanently", isNotesMessageGone)},
	{"consent/open", withAbilities(fronttest.CanAct), newConsentCheck("/open", "everybody", isNotesRoomPublic)},

	{"moderation/mute in the cluster", withAbilities(fronttest.CanPost), clusterMute.checkBlocksPostAndJoin},
	{"moderation/mute in the room", withAbilities(fronttest.CanPost), roomMute.checkBlocksPostAndJoin},
	{"moderation/room ban", withAnyAbility(fronttest.CanPost | fronttest.CanJoin), roomBan.checkBlocksPostAndJoin},
	{"moderation/registered room", withAbilities(fronttest.CanPost), registeredRoom.checkBlocksPostAndJoin},
	{"moderation/registered room from outside", withAbilities(fronttest.CanJoin), registeredRoomFromOutside.checkBlocksPostAndJoin},
	{"moderation/read-only room", withAbilities(fronttest.CanPost), readOnlyRoom.checkBlocksPostAndJoin},
	{"moderation/read-only room in lists", func(w fronttest.Interface) bool { return strings.Contains(w.Requests[fronttest.CanList], "rooms") }, checkRoomListShowsReadOnlyFlag},
	{"moderation/direct messages", withoutAbilities(fronttest.OnlyPosts, fronttest.CanPost), checkDirectMessagesCanBeRestricted},
	{"moderation/name of a muted user", withAbilities(fronttest.FollowsKey), checkMuteCannotBeEvadedViaNicknameOrProfile},
	{"moderation/end of a ban", withoutAbilities(fronttest.OnlyMentions, fronttest.ShowsNew), checkBannedUserSeesBanDuration},
	{"moderation/slow mode", withAbilities(fronttest.CanPost), checkSlowModeIsEnforced},
	{"moderation/too long", withAbilities(fronttest.CanPost), checkMessageLengthLimit},

	{"acts/effect", withAbilities(fronttest.CanAct), checkActionsTakeEffect},
	{"acts/mute in the room", withAbilities(fronttest.CanAct), roomMute.checkBlocksActions},
	{"acts/mute in the cluster", withAbilities(fronttest.CanAct), clusterMute.checkBlocksActions},
	{"acts/only operators moderate", withAbilities(fronttest.CanAct), checkOnlyOperatorsModerate},
	{"acts/private room", withAbilities(fronttest.CanAct), checkNonMemberCannotChangeRoom},
	{"acts/messages of others", withAbilities(fronttest.CanAct), checkCannotChangeOthersMessages},
	{"acts/names of others", withAbilities(fronttest.CanAct), checkCannotClaimOthersNickname},
	{"acts/against oneself", withAbilities(fronttest.CanAct), checkOperatorCannotTargetSelf},
	{"acts/code of a key", withAbilities(fronttest.CanAct), checkActiveKeyCodeIsNotPublished},
	{"acts/quit", withAbilities(fronttest.CanQuit), checkQuitEndsSession},

	{"rate/acts", withAbilities(fronttest.CanAct), checkActionsAreRateLimited},
	{"rate/lines", withAbilities(fronttest.CanPost), checkPostsAreRateLimited},
	{"rate/@here", withAbilities(fronttest.CanPost), checkHereMentionIsRateLimited},
	{"rate/join", withAbilities(fronttest.CanJoin), func(s *fronttest.Fixture) { checkJoinOrPartIsRateLimited(s, fronttest.CanJoin) }},
	{"rate/part", withAbilities(fronttest.CanPart), func(s *fronttest.Fixture) { checkJoinOrPartIsRateLimited(s, fronttest.CanPart) }},
	{"rate/reads", withAnyAbility(fronttest.CanRead | fronttest.CanList), checkReadsAreRateLimited},
	{"rate/reads at the start", func(w fronttest.Interface) bool {
		return w.Connect == nil && w.HasAbilities(fronttest.StaysOpen|fronttest.ShowsHistory)
	}, checkInitialReadsAreRateLimited},
	{"rate/budgets", withAbilities(fronttest.CanPost), checkTerminalsAndProgramsHaveSeparateRateLimits},

	{"accounting/session and address", withAbilities(fronttest.HasSession), checkSessionAddressIsRecorded},
	{"accounting/lines", withAbilities(fronttest.CanPost), checkPostsAreCounted},
	{"accounting/begun and ended", anyInterface, checkSessionsAreCounted},
	{"accounting/turned away", anyInterface, checkRefusalsAreCounted},

	{"archive/dropped messages", withAbilities(fronttest.ShowsHistory), checkArchivedMessagesAreShown},
	{"archive/lost events", withoutAbilities(fronttest.CanRead, fronttest.ShowsNew), checkMissedMessagesAreShownOnce},
	{"archive/expired messages", withAbilities(fronttest.Resumes), checkExpiredMessagesAreReported},
	{"archive/being filled", withAbilities(fronttest.ShowsHistory), checkIncompleteArchiveIsReported},
	{"archive/guest who has left", withAbilities(fronttest.ShowsHistory), checkDepartedGuestCausesNoGapNotice},
	{"archive/earlier room", withAbilities(fronttest.ShowsHistory), checkRecreatedRoomHidesOldArchive},

	{"notice/history too short", withAbilities(fronttest.Resumes), checkTruncatedHistoryIsReported},
	{"notice/disk full", withAbilities(fronttest.CanPost), checkFullDiskIsReported},
	{"notice/busy", withAbilities(fronttest.CanPost), checkBusyClusterIsReported},
	{"notice/events lost", withAbilities(fronttest.ShowsNew), checkLostEventsAreReported},
	{"notice/majority lost", withAbilities(fronttest.ShowsNew), checkQuorumLossIsReported},
	{"notice/majority lost for long", withAbilities(fronttest.OnlyMentions | fronttest.ShowsNew), checkMentionsStreamExitsAfterLongQuorumLoss},
	{"notice/no majority at the start", withAnyAbility(fronttest.HasSession | fronttest.ShowsHistory), checkMissingQuorumIsReportedAtStart},
}

func TestEveryInterfaceEnforcesEveryRule(t *testing.T) {
	cells := map[string]int{}
	// A long run checks every pair. Other runs check each rule on a sample of its interfaces, which differs by rule.
	stride := long.Stride(4)
	for i, r := range rules {
		covered := slices.DeleteFunc(slices.Clone(fronttest.Interfaces), func(w fronttest.Interface) bool { return !r.covers(w) })
		if len(covered) == 0 {
			t.Errorf("the rule %q applies to no way", r.name)
		}
		for j, w := range covered {
			cells[w.Name]++
			if (i+j)%min(stride, len(covered)) != 0 {
				continue
			}
			t.Run(r.name+"/"+w.Name, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					s := fronttest.NewFixture(t, w)
					if w.Name == "rollcall" {
						prepareCompleteRoll(s)
					}
					r.check(s)
				})
			})
		}
	}
	for _, w := range fronttest.Interfaces {
		if cells[w.Name] == 0 {
			t.Errorf("no rule applies to the way %q", w.Name)
		}
	}
}

// prepareCompleteRoll lets rollcall succeed in #ops, as the other commands do without preparation. All members become
// moderators, so that they may ask, and all have answered a call.
func prepareCompleteRoll(s *fronttest.Fixture) {
	s.ApplyAsUser("bob", fsm.Post{Room: "#ops", Text: "@all", Form: fsm.Here | fsm.Call})
	for _, name := range []string{"alice", "carol"} {
		s.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID(name), On: true})
		s.Post(name, "ops", "here")
	}
}

func TestInterfaceTableCoversEveryExecCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		help := fronttest.NewFixture(t, fronttest.InterfaceByName("help")).TryOpen("ops")
		help.AssertShown("ssh HOST send")
		for _, m := range regexp.MustCompile(`ssh HOST (\S+)`).FindAllStringSubmatch(help.Text(), -1) {
			if !slices.ContainsFunc(fronttest.Interfaces, func(w fronttest.Interface) bool { return w.Connect == nil && strings.Fields(w.First)[0] == m[1] }) {
				t.Errorf("the command %s has no row in fronttest.Interfaces", m[1])
			}
		}
	})
}

func TestInterfaceTableCoversEveryBotRequest(t *testing.T) {
	var rows string
	for _, w := range fronttest.Interfaces {
		rows += fmt.Sprint(w.First, w.Requests)
	}
	for _, a := range chatActions {
		rows += a.fields
	}
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		for _, name := range s.OpenJSONClient().Hello.Requests {
			if !strings.Contains(rows, `"do":"`+name+`"`) {
				t.Errorf("the request %s has no row in fronttest.Interfaces or chatActions", name)
			}
		}
	})
}

// restriction is an action taken against alice, such as a ban, kick or mute, together with its expected messages.
type restriction struct {
	reason     string // regular expression for the message shown to alice
	logged     string // regular expression for the logged reason; set only if the restriction refuses or ends sessions
	prepare    func(*fronttest.Fixture)
	apply      func(*fronttest.Fixture)
	atLogin    bool // a new connection may already fail during SSH authentication
	offersCode bool // a terminal prompts for a /key add code before it exits
}

// adminAction returns a function that commits the given admin commands.
func adminAction(commands ...fsm.Command) func(*fronttest.Fixture) {
	return func(s *fronttest.Fixture) { s.ApplyAdmin(commands...) }
}

var (
	aliceKey = id.Fingerprint(testkey.ID("alice"))

	userBan = restriction{
		logged: "banned",
		reason: "You are banned from this cluster: spam",
		apply:  adminAction(fsm.Ban{What: ban.Out, Subject: string(testkey.ID("alice")), Reason: "spam"}),
	}
	networkBan = restriction{
		logged: "banned with the network 192.0.2.0/24",
		reason: "192.0.2.0/24, which is your network, is banned from this cluster: spam",
		apply:  adminAction(fsm.Ban{What: ban.Out, Subject: "192.0.2.0/24", Reason: "spam"}),
	}
	allowlistOn = restriction{logged: "not on the allowlist", reason: "has an allowlist, and your key is not on it",
		apply: adminAction(fronttest.SettingCommand(setting.Allowlist, 1))}
	listedBeforeAllowlistOn = restriction{prepare: adminAction(fsm.Allow{Identity: testkey.ID("alice")}), apply: allowlistOn.apply}

	registeredOn = restriction{logged: "no registered name", reason: "Only users with a registered nickname",
		apply: adminAction(fronttest.SettingCommand(setting.Registered, 1))}
	delisted = restriction{
		logged:  "not on the allowlist",
		reason:  allowlistOn.reason,
		prepare: adminAction(fsm.Allow{Identity: testkey.ID("alice")}, fronttest.SettingCommand(setting.Allowlist, 1)),
		apply:   adminAction(fsm.Disallow{Identity: testkey.ID("alice")}),
	}
	guestsOff = restriction{
		logged: "guests are not admitted",
		reason: "Guests are not admitted", atLogin: true,
		prepare: func(s *fronttest.Fixture) {
			s.ApplyAdmin(fronttest.SettingCommand(setting.Guests, 1), fsm.FreeNick{Key: fake.Name("alice").Key})
			s.Guest = true
		},
		apply: adminAction(fronttest.SettingCommand(setting.Guests, 0)),
	}
	keyRemoved = restriction{
		logged: "the key was removed",
		reason: "key was removed", offersCode: true,
		prepare: adminAction(fsm.AssignKey{Who: testkey.ID("alice"), Key: id.Fingerprint(testkey.ID("alice's other key"))}),
		apply:   adminAction(fsm.RevokeKey{Who: testkey.ID("alice"), Key: aliceKey}),
	}
	keyMoved = restriction{logged: "the key belongs to another user", reason: "key belongs to another user",
		apply: adminAction(fsm.AssignKey{Who: testkey.ID("bob"), Key: aliceKey})}
	erased    = restriction{logged: "erased", reason: "You were erased", apply: adminAction(fsm.ForgetUser{Who: testkey.ID("alice")})}
	nameFreed = restriction{logged: "ended by an operator", reason: "An operator has freed alice", apply: adminAction(fsm.FreeNick{Key: fake.Name("alice").Key})}
	kicked    = restriction{logged: "ended by an operator", reason: "An operator has ended this session", apply: func(s *fronttest.Fixture) {
		for _, l := range s.Sessions() {
			s.ApplyAdmin(fsm.Kick{Session: l.ID})
		}
	}}
	displaced = restriction{
		logged:  "too many sessions",
		reason:  "one session too many",
		prepare: adminAction(fronttest.SettingCommand(setting.LimitSessions, 2)),
		apply: func(s *fronttest.Fixture) {
			s.Cluster.AdvanceAndRenew(id.Second)
			s.Open(fronttest.InterfaceByName("terminal"), s.MustDial(), "ops")
			s.Open(fronttest.InterfaceByName("terminal"), s.MustDial(), "ops")
		},
	}

	clusterMute = restriction{reason: "You are muted", apply: adminAction(fsm.Ban{What: ban.Mute, Subject: string(testkey.ID("alice"))})}
	roomMute    = restriction{reason: "You are muted in #ops", apply: func(s *fronttest.Fixture) {
		s.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: testkey.ID("alice")})
	}}
	roomBan = restriction{reason: "You are banned from #ops", apply: func(s *fronttest.Fixture) {
		s.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("alice")})
	}}
	registeredRoom = restriction{reason: "is for registered users", apply: func(s *fronttest.Fixture) {
		s.ApplyAsUser("bob", fsm.KeepNick{Keep: true})
		s.ApplyAsUser("bob", fsm.SetRegistered{Room: "#ops", On: true})
	}}
	readOnlyRoom = restriction{reason: "That room is read-only",
		apply: func(s *fronttest.Fixture) { s.ApplyAsUser("bob", fsm.SetReadOnly{Room: "#ops", On: true}) }}
	registeredRoomFromOutside = restriction{
		reason: registeredRoom.reason, apply: registeredRoom.apply,
		prepare: func(s *fronttest.Fixture) { s.ApplyAsUser("alice", fsm.Part{Room: "#ops"}) },
	}
)

func (r restriction) setUp(s *fronttest.Fixture) {
	if r.prepare != nil {
		r.prepare(s)
	}
}

// checkNewClientIsRefused checks that the restriction prevents a client from starting, both on an existing connection
// and on a new one.
func (r restriction) checkNewClientIsRefused(s *fronttest.Fixture) {
	r.setUp(s)
	s.Post("bob", "ops", "classified")
	earlier := s.MustDial()
	r.apply(s)
	clients := []*fronttest.Client{s.Start(s.Interface, earlier, "ops")}
	if later, err := s.Dial(); err == nil {
		defer later.Close()
		clients = append(clients, s.Start(s.Interface, later, "ops"))
	} else if !r.atLogin {
		s.Errorf("a new connection gets no reason: %v", err)
	}
	s.WaitIdle()
	for _, v := range clients {
		if r.offersCode && s.Interface.HasAbilities(fronttest.HasPrompt) {
			v.AssertShown("Code:")
			s.Wait(s.Srv.Limits.Login)
		}
		v.AssertExited(1, r.reason)
		v.AssertNotShown("classified", "bob")
	}
	if n := s.Srv.Counts().SessionsBegun; n != 0 {
		s.Errorf("%d sessions have begun", n)
	}
	s.AssertLogged(`turned away: from=` + fronttest.AliceAddress + `:\d+ why="?` + r.logged + `"? key=\S+`)
}

// checkRunningClientIsStopped checks that the restriction ends a running client with the expected reason, and that
// the client sees no later messages.
func (r restriction) checkRunningClientIsStopped(s *fronttest.Fixture) {
	r.setUp(s)
	v := s.Open(s.Interface, s.MustDial(), "ops")
	own := s.Sessions()
	r.apply(s)
	s.Post("bob", "ops", "classified")
	s.WaitIdle()
	v.AssertExited(1, r.reason)
	v.AssertNotShown("classified", "cut off")
	if s.Interface.HasAbilities(fronttest.HasSession) {
		s.AssertLogged(`joined: name=alice .*from=` + fronttest.AliceAddress + `:\d+`)
		s.AssertLogged(`left: name=alice .*from=` + fronttest.AliceAddress + `:\d+ .*because="?` + r.logged + `"?\n`)
	}
	for _, l := range s.Sessions() {
		if len(own) > 0 && l.ID == own[0].ID {
			s.Errorf("the session is still there: %+v", l)
		}
	}
}

// viaSnapshot returns a variant of the restriction that reaches the node in a snapshot, without any event.
func (r restriction) viaSnapshot() restriction {
	apply := r.apply
	r.apply = func(s *fronttest.Fixture) {
		s.Cluster.FallBehind()
		apply(s)
		s.Cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
	}
	return r
}

// checkDropsQueuedLines checks that the restriction immediately ends a client that is waiting for the rate limit, and
// that its queued line is not posted.
func (r restriction) checkDropsQueuedLines(s *fronttest.Fixture) {
	r.setUp(s)
	v := s.PrepareClient(s.Interface, "ops")
	s.LimitRate()
	for range fronttest.RateBurst {
		v.Do(fronttest.CanPost, "burst")
	}
	v.Do(fronttest.CanPost, "too late")
	v.Runs = v.Runs[len(v.Runs)-1:]
	v.AssertRunning()
	r.apply(s)
	s.WaitIdle()
	v.AssertExited(1, r.reason)
	s.Wait(fronttest.RateInterval)
	if posted := s.TextsPostedByAlice("ops"); len(posted) != fronttest.RateBurst {
		s.Errorf("alice has said %q", posted)
	}
}

// checkOpenClientIsUnaffected checks that a running client continues to work after the restriction is applied.
func (r restriction) checkOpenClientIsUnaffected(s *fronttest.Fixture) {
	r.setUp(s)
	c := s.MustDial()
	if s.Guest { // a guest who has no session is not a member of any room
		s.Open(fronttest.InterfaceByName("ssh -T"), c, "lobby")
	}
	v := s.Open(s.Interface, c, "lobby")
	r.apply(s)
	s.WaitIdle()
	assertClientWorks(v, "lobby")
}

// assertClientWorks checks that a running client can post and receive messages. It skips any operation that the
// client's interface does not support.
func assertClientWorks(v *fronttest.Client, room string) {
	v.Helper()
	v.Post("bob", room, "afterwards")
	v.Do(fronttest.CanPost, "still here")
	v.WaitIdle()
	v.AssertRunning()
	if v.Interface.HasAbilities(fronttest.ShowsNew) {
		v.AssertShown("afterwards")
	}
	if posted := v.TextsPostedByAlice(room); v.Interface.HasAbilities(fronttest.CanPost) && !slices.Contains(posted, "still here") {
		v.Errorf("%s has said %q: %s", v.Interface.Name, posted, v.Text())
	}
}

// webhookNotInRoom is the webhook's response for a room that it could not join. It gives no more specific reason,
// because a post does not try to join.
const webhookNotInRoom = "403 The bot is not in the room"

// checkBlocksPostAndJoin checks that alice can neither post in #ops nor join it, and that she is shown the reason.
func (r restriction) checkBlocksPostAndJoin(s *fronttest.Fixture) {
	r.setUp(s)
	r.apply(s)
	wasIn := s.IsAliceInRoom("ops")
	v := s.PrepareClient(s.Interface, "ops")
	if !wasIn {
		v.Do(fronttest.CanJoin, "ops")
	}
	v.Do(fronttest.CanPost, "forbidden")
	if s.Interface.HasAbilities(fronttest.OnlyPosts) && !wasIn {
		r.reason = webhookNotInRoom
	}
	v.AssertShown(r.reason)
	if posted := s.TextsPostedByAlice("ops"); len(posted) > 0 || s.IsAliceInRoom("ops") != wasIn {
		s.Errorf("alice has said %q, and is in the room: %v", posted, s.IsAliceInRoom("ops"))
	}
	if got := v.ExitStatuses(); s.Interface.Connect == nil && !slices.Equal(got, []int{1}) {
		s.Errorf("the exit statuses are %v", got)
	}
}

func checkAllowlistedUserIsAdmitted(s *fronttest.Fixture) {
	s.ApplyAsUser("alice", fsm.KeepNick{Keep: true})
	s.ApplyAdmin(fsm.Allow{Identity: testkey.ID("alice")}, fronttest.SettingCommand(setting.Allowlist, 1), fronttest.SettingCommand(setting.Registered, 1),
		fsm.Ban{What: ban.Out, Subject: "198.51.100.0/24"}, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("carol"))})
	s.Open(s.Interface, s.MustDial(), "ops")
}

func checkTerminalSwitchesUserWhenKeyIsReassigned(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	keyMoved.apply(s)
	s.WaitIdle()
	v.AssertRunning()
	if all := s.Sessions(); len(all) != 1 || all[0].Identity != testkey.ID("bob") || all[0].Nick != fake.Name("bob").Key {
		s.Errorf("the sessions are %+v: %s", all, v.Text())
	}
}

func checkProgramIsRefusedAtSessionLimit(s *fronttest.Fixture) {
	terminal := s.Open(fronttest.InterfaceByName("terminal"), s.MustDial(), "ops")
	s.ApplyAdmin(fronttest.SettingCommand(setting.LimitSessions, 1))
	v := s.TryOpen("ops")
	s.Wait(time.Second) // send waits 2 s for a free session
	v.AssertExited(1, "sessions?")
	terminal.AssertRunning()
}

// checkConcurrentProgramsDoNotEvictTerminal starts many programs at once and checks that an open terminal survives.
// Commits are paused until all have started, so that only the state machine can enforce the session limit.
func checkConcurrentProgramsDoNotEvictTerminal(s *fronttest.Fixture) {
	const limit = 3
	s.ApplyAdmin(fronttest.SettingCommand(setting.LimitSessions, limit))
	terminal := s.Open(fronttest.InterfaceByName("terminal"), s.MustDial(), "ops")
	s.Cluster.AdvanceAndRenew(id.Second)
	s.Cluster.PauseCommits()
	for range 16 {
		s.Start(s.Interface, s.MustDial(), "ops")
	}
	s.WaitIdle()
	s.Cluster.ResumeCommits()
	s.WaitIdle()
	assertClientWorks(terminal, "ops")
	if c := s.Srv.Counts(); len(s.Sessions()) > limit || c.SessionsBegun < limit {
		s.Errorf("%d sessions are open, and %d have begun", len(s.Sessions()), c.SessionsBegun)
	}
}

func checkSessionlessCommandIgnoresSessionLimit(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.SettingCommand(setting.LimitSessions, 1))
	terminal := s.Open(fronttest.InterfaceByName("terminal"), s.MustDial(), "ops")
	s.Open(s.Interface, s.MustDial(), "ops")
	terminal.AssertRunning()
}

func checkPrivateRoomRefusesNonMember(s *fronttest.Fixture) {
	s.CreateVaultRoom()
	v := s.PrepareClient(s.Interface, "vault")
	v.Do(fronttest.CanJoin, "vault")
	v.Do(fronttest.CanRead, "")
	v.Do(fronttest.CanSearch, "")
	v.Do(fronttest.CanPost, "intrusion")
	s.Post("bob", "vault", "classified news")
	s.WaitIdle()
	if s.Interface.HasAbilities(fronttest.IsBotRequest) {
		v.AssertDenialShown(`"error":"not in room"`)
	} else {
		v.AssertDenialShown("is private|no room #vault|" + webhookNotInRoom)
	}
	v.AssertNotShown("classified")
	if posted := s.TextsPostedByAlice("vault"); len(posted) > 0 || s.IsAliceInRoom("vault") {
		s.Errorf("alice has said %q, and is in the room: %v", posted, s.IsAliceInRoom("vault"))
	}
}

func checkPrivateRoomDetailsAreHidden(s *fronttest.Fixture) {
	s.CreateVaultRoom()
	s.ApplyAsUser("bob", fsm.RoomBan{Room: "#vault", What: ban.Out, Who: testkey.ID("carol"), Reason: "classified"})
	v := s.PrepareClient(s.Interface, "vault")
	v.Do(fronttest.CanList, "")
	v.AssertShown(`"error":"not in room"`)
	v.AssertNotShown("classified", "bob", "carol", `"done"`)
}

func checkPrivateRoomIsNotListed(s *fronttest.Fixture) {
	v := s.PrepareClient(s.Interface, "ops")
	s.CreateVaultRoom()
	s.Post("bob", "ops", "public")
	s.WaitIdle()
	v.Do(fronttest.CanList, "")
	v.AssertShown("bob|#ops")
	v.AssertNotShown("vault", "classified")
}

func checkKickedUserGetsNoMoreMessages(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.Post("bob", "ops", "public")
	s.WaitIdle()
	s.ApplyAsUser("bob", fsm.RoomKick{Room: "#ops", Who: testkey.ID("alice")})
	s.Post("bob", "ops", "classified")
	s.WaitIdle()
	v.AssertShown("public")
	v.AssertDenialShown(`kicked|may not read|"why":"put out"|KICK #ops alice`)
	v.AssertNotShown("classified")
}

// postAndRemoveSecrets posts messages containing "classified" in #ops, and removes that text by every available
// means.
func postAndRemoveSecrets(s *fronttest.Fixture) {
	s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: s.Post("bob", "ops", "classified and deleted")})
	s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: s.Post("carol", "ops", "classified and moderated")})
	edited := s.Post("bob", "ops", "classified and edited")
	s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "classified and edited again"})
	s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "corrected"})
	s.Post("carol", "ops", "classified and cleared")
	s.ApplyAdmin(fsm.Clear{Room: "#ops", Who: testkey.ID("carol")})
	s.Cluster.N2.LastSession++
	daves := id.Session{Incarnation: s.Cluster.N2.Inc, Number: s.Cluster.N2.LastSession}
	token := s.Cluster.MustApply(s.Cluster.N2.Inc, fsm.Attach{Session: daves, Identity: testkey.ID("dave"), Nick: fake.Name("dave")}).Token // n1 may be behind
	s.ApplyAdmin(fsm.Join{Room: "#ops", Skeletons: fake.Name("ops").Skeletons}.By(daves, token),
		s.AddMentionIfNeeded(fsm.Post{Room: "#ops", Text: "classified and forgotten"}.By(daves, token)),
		fsm.React{Place: "#ops", Of: edited, Text: "classified", On: true}.By(daves, token))
	s.ApplyAdmin(fsm.ForgetUser{Who: testkey.ID("dave")})
}

// openAndReadHistory opens a client, and then reads and searches the history of a place.
func openAndReadHistory(s *fronttest.Fixture, place string) *fronttest.Client {
	v := s.PrepareClient(s.Interface, place)
	v.Do(fronttest.CanRead, "")
	v.Do(fronttest.CanSearch, "")
	return v
}

func checkRemovedTextIsNotInHistory(s *fronttest.Fixture) {
	postAndRemoveSecrets(s)
	v := openAndReadHistory(s, "ops")
	v.AssertShown("corrected")
	v.AssertNotShown("classified")
}

func checkRemovedTextIsNotDelivered(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.Cluster.FallBehind()
	postAndRemoveSecrets(s)
	s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	s.WaitIdle()
	v.AssertShown("corrected")
	v.AssertNotShown("classified")
}

func checkZeroRetentionRoomOnlyDeliversLive(s *fronttest.Fixture) {
	s.Post("bob", "ops", "alice: classified")
	s.ApplyAsUser("bob", fsm.RoomRetain{Room: "#ops", Retention: room.RetainNothing})
	if s.Interface.HasAbilities(fronttest.Resumes) {
		s.Post("bob", "ops", "alice: classified")
		s.Cluster.AdvanceAndRenew(70 * id.Second)
	}
	v := openAndReadHistory(s, "ops")
	s.Post("bob", "ops", "alice: live")
	v.Do(fronttest.CanPost, "answer")
	s.WaitIdle()
	v.AssertNotShown("classified")
	if s.Interface.HasAbilities(fronttest.ShowsNew) {
		v.AssertShown("live")
	}
	if slices.ContainsFunc(v.ExitStatuses(), func(status int) bool { return status != 0 }) || len(s.InMemoryMessages("ops")) > 0 {
		s.Errorf("the exit statuses are %v, and %v are kept", v.ExitStatuses(), s.InMemoryMessages("ops"))
	}
}

func checkRecreatedRoomHidesOldHistory(s *fronttest.Fixture) {
	s.CreateVaultRoom()
	s.ApplyAsUser("bob", fsm.Part{Room: "#vault"})
	s.JoinRoom("alice", "vault")
	s.JoinRoom("carol", "vault")
	s.Post("carol", "vault", "public")
	v := openAndReadHistory(s, "vault")
	v.AssertShown("public")
	v.AssertNotShown("classified")
}

func checkRecreatedRoomDeliversNoOldMessages(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.Cluster.FallBehind()
	s.CreateVaultRoom()
	s.ApplyAsUser("bob", fsm.Part{Room: "#vault"})
	s.JoinRoom("alice", "vault")
	s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	s.WaitIdle()
	assertClientWorks(v, "ops")
	v.AssertNotShown("classified")
}

func checkFormerMemberCannotReadRecreatedRoom(s *fronttest.Fixture) {
	s.JoinRoom("alice", "vault")
	v := s.Open(s.Interface, s.MustDial(), "vault")
	s.Cluster.FallBehind()
	s.ApplyAsUser("alice", fsm.Part{Room: "#vault"})
	s.CreateVaultRoom()
	s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	s.Post("bob", "vault", "classified news")
	s.WaitIdle()
	v.AssertDenialShown(`have left #vault|not in #vault|may not read|"event":"left"|:alice\S+ PART #vault`)
	v.AssertNotShown("classified")
}

// assertSeesOnlyPublicText checks that a reader of a place sees only public text, both in the history and in new
// messages. The post callback must post its argument so that the reader may see it. The callback must also post the
// word "classified" so that the reader may not see it.
func assertSeesOnlyPublicText(s *fronttest.Fixture, place string, post func(text string)) {
	post("earlier")
	v := openAndReadHistory(s, place)
	post("later")
	s.WaitIdle()
	if s.Interface.HasAbilities(fronttest.ShowsHistory) {
		v.AssertShown("earlier")
	}
	if s.Interface.HasAbilities(fronttest.ShowsNew) {
		v.AssertShown("later")
	}
	v.AssertNotShown("classified")
}

func checkOthersDirectMessagesAreHidden(s *fronttest.Fixture) {
	assertSeesOnlyPublicText(s, "@bob", func(text string) {
		s.ApplyAsUser("bob", fsm.Post{To: fake.Name("carol").Key, Text: "classified"})
		s.ApplyAsUser("carol", fsm.Post{To: fake.Name("bob").Key, Text: "classified"})
		s.ApplyAsUser("bob", fsm.Post{To: fake.Name("alice").Key, Text: text})
	})
}

// checkMentionListsOmitHiddenText checks the login screen and /mentions, which show messages from rooms other than
// the current one. Neither may reveal ignored, inaccessible or removed text.
func checkMentionListsOmitHiddenText(s *fronttest.Fixture) {
	for _, room := range []string{"dev", "closed"} {
		s.JoinRoom("bob", room)
		s.JoinRoom("alice", room)
	}
	s.JoinRoom("bob", "other")
	s.JoinRoom("carol", "dev")
	s.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	s.Post("carol", "dev", "alice: classified")
	s.Post("bob", "other", "alice: classified")
	s.Post("bob", "closed", "alice: classified")
	s.ApplyAsUser("bob", fsm.RoomKick{Room: "#closed", Who: testkey.ID("alice")})
	s.ApplyAsUser("bob", fsm.Amend{Place: "#dev", Of: s.ApplyAsUser("bob", fsm.Post{Room: "#dev", Text: "alice: classified"})})
	s.ApplyAsUser("bob", fsm.Amend{Place: "#dev", Of: s.ApplyAsUser("bob", fsm.Post{Room: "#dev", Text: "alice: classified"}), Text: "alice: corrected"})
	s.JoinRoom("alice", "last")
	v := s.Open(s.Interface, s.MustDial(), "ops")
	v.AssertShown("#dev bob alice: corrected")
	v.Do(fronttest.CanPost, "/mentions")
	v.AssertShown("1 of 1 message for you")
	v.AssertNotShown("classified")
}

func checkIgnoredUserIsHidden(s *fronttest.Fixture) {
	s.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	assertSeesOnlyPublicText(s, "ops", func(text string) {
		s.Post("carol", "ops", "classified")
		s.Post("bob", "ops", text)
	})
}

func checkSlowModeIsEnforced(s *fronttest.Fixture) {
	s.ApplyAsUser("bob", fsm.SetSlow{Room: "#ops", Span: id.Minute})
	v := s.PrepareClient(s.Interface, "ops")
	v.Do(fronttest.CanPost, "first")
	v.Out.Clear()
	v.Do(fronttest.CanPost, "second")
	waitForWebhookResponse(s)
	if posted := s.TextsPostedByAlice("ops"); !slices.Equal(posted, []string{"first"}) {
		s.Errorf("alice has said %q", posted)
	}
	if s.Interface.Name != "webhook" {
		v.AssertShown("slow mode")
		return
	}
	v.AssertNotShown("200") // the HTTP request is still pending, and the webhook logs the reason
	s.ApplyAsUser("bob", fsm.SetSlow{Room: "#ops"})
	waitForWebhookResponse(s)
	v.AssertShown("200")
}

// checkMessageLengthLimit checks that an overlong text is either refused or split into several messages without loss.
func checkMessageLengthLimit(s *fronttest.Fixture) {
	const limit = 100
	s.ApplyAdmin(fronttest.SettingCommand(setting.LimitText, limit))
	v, text := s.PrepareClient(s.Interface, "ops"), strings.Repeat("x", limit+1)
	v.Do(fronttest.CanPost, text)
	posted := s.TextsPostedByAlice("ops")
	if len(posted) == 0 {
		v.AssertShown("100 characters|holds 100")
	} else if len(posted) < 2 || strings.Join(posted, "") != text {
		s.Errorf("alice has said %q: %s", posted, v.Text())
	}
}

// assertRateLimited makes two more requests than the burst size allows. It checks that the requests within the burst
// complete immediately, and that one more completes after each pause.
func assertRateLimited(s *fronttest.Fixture, burst int, pause time.Duration, request func(n int), done func() int) {
	s.Helper()
	s.LimitRate()
	for n := range burst + 2 {
		request(n)
	}
	s.WaitIdle()
	for want := burst; want <= burst+2; want++ {
		if got := done(); got != want {
			s.Fatalf("%d requests are done after %d pauses, want %d", got, want-burst, want)
		}
		s.Wait(pause)
	}
}

func checkPostsAreRateLimited(s *fronttest.Fixture) {
	v := s.PrepareClient(s.Interface, "ops")
	assertRateLimited(s, fronttest.RateBurst, fronttest.RateInterval, func(n int) { v.Request(fronttest.CanPost, fmt.Sprint("line ", n)) }, func() int { return len(s.TextsPostedByAlice("ops")) })
}

func checkJoinOrPartIsRateLimited(s *fronttest.Fixture, change fronttest.Ability) {
	rooms := []string{"north", "east", "south", "west"}
	for _, room := range rooms {
		s.JoinRoom("bob", room)
		if change == fronttest.CanPart {
			s.JoinRoom("alice", room)
		}
	}
	v := s.PrepareClient(s.Interface, "ops")
	assertRateLimited(s, fronttest.RateBurst, fronttest.RateInterval, func(n int) { v.Request(change, rooms[n]) }, func() (changed int) {
		for _, room := range rooms {
			if s.IsAliceInRoom(room) == (change == fronttest.CanJoin) {
				changed++
			}
		}
		return changed
	})
}

func checkReadsAreRateLimited(s *fronttest.Fixture) {
	s.Post("bob", "ops", "landmark")
	v, read := s.PrepareClient(s.Interface, "ops"), fronttest.CanRead
	if !s.Interface.HasAbilities(fronttest.CanRead) {
		read = fronttest.CanList
	}
	v.Out.Clear()
	assertRateLimited(s, fronttest.ReadsPerLine*fronttest.RateBurst, fronttest.RateInterval/fronttest.ReadsPerLine, func(int) { v.Request(read, "") }, func() int {
		if s.Interface.HasAbilities(fronttest.IsBotRequest) {
			return strings.Count(v.Text(), `"event":"done"`)
		} else if s.Interface.HasAbilities(fronttest.StaysOpen) {
			return strings.Count(v.Text(), "landmark")
		}
		return len(v.ExitStatuses())
	})
}

func checkInitialReadsAreRateLimited(s *fronttest.Fixture) {
	s.Post("bob", "ops", "landmark")
	var all []*fronttest.Client
	assertRateLimited(s, fronttest.ReadsPerLine*fronttest.RateBurst, fronttest.RateInterval/fronttest.ReadsPerLine,
		func(int) { all = append(all, s.Start(s.Interface, s.MustDial(), "ops")) }, func() (n int) {
			for _, v := range all {
				n += strings.Count(v.Text(), "landmark")
			}
			return n
		})
}

func checkTerminalsAndProgramsHaveSeparateRateLimits(s *fronttest.Fixture) {
	v := s.PrepareClient(s.Interface, "ops")
	terminal, program := s.PrepareClient(fronttest.InterfaceByName("terminal"), "ops"), s.PrepareClient(fronttest.InterfaceByName("send"), "ops")
	s.LimitRate()
	for range fronttest.RateBurst {
		v.Do(fronttest.CanPost, "burst")
	}
	terminal.Do(fronttest.CanPost, "terminal")
	program.Do(fronttest.CanPost, "program")
	want := []string{"terminal"}
	if s.Interface.HasAbilities(fronttest.IsTerminal) {
		want = []string{"program"}
	}
	if posted := s.TextsPostedByAlice("ops"); !slices.Equal(posted, append(slices.Repeat([]string{"burst"}, fronttest.RateBurst), want...)) {
		s.Errorf("alice has said %q, want %q after the burst", posted, want)
	}
}

func checkSessionAddressIsRecorded(s *fronttest.Fixture) {
	var addresses []string
	s.Cluster.Mu.Lock()
	s.Cluster.Observe = func(st *fsm.State, _ []turn.Event) {
		for _, l := range st.Origins().OfUser(testkey.ID("alice")).Logins {
			if _, open := st.Lease().Session(l.Session); open {
				addresses = append(addresses, l.Address)
			}
		}
	}
	s.Cluster.Mu.Unlock()
	s.Open(s.Interface, s.MustDial(), "ops")
	if len(addresses) == 0 || !strings.Contains(addresses[0], fronttest.AliceAddress) {
		s.Errorf("the addresses of sessions are %q", addresses)
	}
}

func checkPostsAreCounted(s *fronttest.Fixture) {
	v := s.PrepareClient(s.Interface, "ops")
	v.Do(fronttest.CanPost, "first")
	v.Do(fronttest.CanPost, "second")
	roomMute.apply(s)
	v.Do(fronttest.CanPost, "refused")
	if n := s.Srv.Counts().LinesSaid; n != 2 {
		s.Errorf("%d lines are counted", n)
	}
}

func checkSessionsAreCounted(s *fronttest.Fixture) {
	s.Open(s.Interface, s.MustDial(), "ops")
	userBan.apply(s)
	s.WaitIdle()
	want := int64(0)
	if s.Interface.HasAbilities(fronttest.HasSession) {
		want = 1
	}
	if c := s.Srv.Counts(); c.SessionsBegun != want || c.SessionsEnded != want {
		s.Errorf("%d sessions have begun and %d have ended, want %d", c.SessionsBegun, c.SessionsEnded, want)
	}
}

func checkRefusalsAreCounted(s *fronttest.Fixture) {
	for i, m := range []restriction{allowlistOn, networkBan, userBan} {
		m.apply(s)
		s.TryOpen("ops").AssertExited(1, m.reason)
		if n := s.Srv.Counts().TurnedAway; n != int64(i+1) {
			s.Errorf("%d of %d refusals are counted", n, i+1)
		}
	}
}

func checkTruncatedHistoryIsReported(s *fronttest.Fixture) {
	s.OverflowHistory()
	s.Cluster.ExpireEvicted("#ops")
	openAndReadHistory(s, "ops").AssertShown("skipped|missing", "line 29")
}

func checkLostEventsAreReported(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.Cluster.Log.Archive.Fail(archival.ErrIncomplete) // the archive is incomplete, as it is after a snapshot is installed
	s.OverflowHistory()
	if s.Interface.HasAbilities(fronttest.IsBridge) {
		s.Wait(25 * time.Second) // a bridge first looks for another node that has the messages
	}
	v.AssertShown("skipped|missing")
	assertClientWorks(v, "ops")
}

func checkQuorumLossIsReported(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.SetQuorum(false)
	s.Wait(10 * time.Second)
	v.AssertShown("majority")
	v.Out.Clear()
	s.SetQuorum(true)
	v.AssertNotShown("no majority")
	if !s.Interface.HasAbilities(fronttest.FailsOver) {
		v.AssertShown("serving|majority again|NOTICE . :Connected to n1 again")
	}
	assertClientWorks(v, "ops")
}

func checkMentionsStreamExitsAfterLongQuorumLoss(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.SetQuorum(false)
	s.Wait(25 * time.Second)
	v.AssertExited(3, "another node")
}

func checkMissingQuorumIsReportedAtStart(s *fronttest.Fixture) {
	s.SetQuorum(false)
	v := s.TryOpen("ops")
	s.Wait(15 * time.Second)
	v.AssertShown("majority|no answer from the other nodes")
	if s.Interface.HasAbilities(fronttest.HasSession) && !s.Interface.HasAbilities(fronttest.StaysOpen) {
		v.AssertExited(3, "")
	}
}
