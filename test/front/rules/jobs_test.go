package rules

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const (
	jobHasPersonsKey = "(?i:carol) is a bot, but this is the key of alice.*log in as alice@"
	botHasMembersKey = "This is the key of alice, but the bot has asked for another nickname.*log in as alice@"
)

var (
	markCarolAsBot = fsm.MarkBot{Who: testkey.ID("carol"), Bot: true}

	// In these restrictions, a program's own key is missing, so its SSH client has fallen back to alice's.
	jobOnPublicServer = restriction{
		logged: "a job or bot has a person's key", reason: jobHasPersonsKey,
		prepare: loginName("carol"), apply: adminAction(markCarolAsBot),
	}
	jobOfOperator = restriction{
		logged: jobOnPublicServer.logged, reason: jobHasPersonsKey, prepare: loginName("CAROL"),
		apply: adminAction(append(fronttest.TeamCommands("alice", "carol"), fsm.AddOperator{Identity: testkey.ID("alice")}, markCarolAsBot)...),
	}
	jobOfRenamedBot = restriction{
		logged: jobOnPublicServer.logged, reason: jobHasPersonsKey, prepare: loginName("carol"),
		apply: adminAction(append(fronttest.TeamCommands("alice", "carol"), markCarolAsBot,
			fsm.JoinTeam{Nick: fake.Name("deploy"), Owner: testkey.ID("carol")})...),
	}
	jobAfterNicknamesExpired = restriction{
		logged: jobOnPublicServer.logged, reason: jobHasPersonsKey, prepare: loginName("carol"),
		apply: adminAction(markCarolAsBot, fsm.FreeNick{Key: "carol"}, fsm.FreeNick{Key: "alice"}),
	}
	unlistedBot = restriction{
		logged: jobOnPublicServer.logged, reason: botHasMembersKey,
		prepare: loginName("builds"), apply: adminAction(fronttest.TeamCommands("alice")...),
	}
	unmarkedBot = restriction{
		logged: jobOnPublicServer.logged, reason: botHasMembersKey,
		prepare: loginName("carol"), apply: adminAction(fronttest.TeamCommands("alice", "carol")...),
	}
)

func loginName(name string) func(*fronttest.Fixture) {
	return func(s *fronttest.Fixture) { s.User = name }
}

// isJob reports whether an interface serves programs, other than those of operators.
func isJob(w fronttest.Interface) bool {
	return withoutAbilities(fronttest.HasHuman|fronttest.ForOperators, 0)(w)
}

// isBot reports whether an interface uses the bot protocol for a program.
func isBot(w fronttest.Interface) bool {
	return isJob(w) && (strings.HasPrefix(w.Name, "bot") || w.HasAbilities(fronttest.IsBridge))
}

// assertPostsAs checks that a client logs in, and that its message has the given author.
func assertPostsAs(s *fronttest.Fixture, want string) {
	s.Helper()
	text := "from " + s.User
	v := s.PrepareClient(s.Interface, "ops")
	v.Do(fronttest.CanPost, text)
	all := s.InMemoryMessages("ops")
	if len(all) == 0 {
		s.Fatalf("%s has posted nothing: %s", s.User, v.Text())
	}
	last := all[len(all)-1]
	s.AssertEqual("the last message", last.Nick+" "+last.Text, want+" "+text)
}

func checkPersonLogsInUnderNameOfBot(s *fronttest.Fixture) {
	jobOfOperator.prepare(s)
	jobOfOperator.apply(s)
	assertPostsAs(s, "alice")
}

func checkOperatorRunsAdminUnderNameOfBot(s *fronttest.Fixture) {
	jobOfOperator.prepare(s)
	jobOfOperator.apply(s)
	s.TryOpen("ops").AssertRunning()
}

func checkMemberRunsProgramUnderOwnNickname(s *fronttest.Fixture) {
	jobOfOperator.apply(s)
	s.User = "Alice"
	v := s.Open(s.Interface, s.MustDial(), "ops")
	v.AssertNotShown("the key of")
}

func checkNewBotLogsInOnPublicServer(s *fronttest.Fixture) {
	s.ApplyAdmin(markCarolAsBot)
	s.User, s.Signer = "builds", testkey.Signer("builds")
	s.Open(s.Interface, s.MustDial(), "lobby")
	s.AssertEqual("the owner of builds", s.Cluster.NickStatus("builds").Owner, testkey.ID("builds"))
}

func checkBotLogsInUnderAnyFreeNickname(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.TeamCommands("alice")...)
	s.ApplyAsUser("alice", fsm.SetBot{Bot: true})
	s.User = "builds"
	assertPostsAs(s, "builds")
}

// A member who has once run a bot with her own key has that bot's mark until she logs in at a terminal.
func checkOwnBotMarkDoesNotExposeMemberWithPush(s *fronttest.Fixture) {
	s.ApplyAsUser("alice", fsm.SetBot{Bot: true})
	s.ApplyAsUser("alice", fsm.SetPush{Value: profile.On, Topic: "topic-of-alice"})
	unlistedBot.checkNewClientIsRefused(s)
}

func checkOwnBotMarkDoesNotAdmitJob(s *fronttest.Fixture) {
	s.ApplyAsUser("alice", fsm.SetBot{Bot: true})
	jobOnPublicServer.checkNewClientIsRefused(s)
}

// The node cannot know that the job's own key is still not listed, so the job must try another node.
func checkCutOffNodeRefusesNoJob(s *fronttest.Fixture) {
	jobOfOperator.prepare(s)
	jobOfOperator.apply(s)
	s.SetQuorum(false)
	v := s.TryOpen("ops")
	s.Wait(s.Srv.Limits.Commit)
	v.AssertExited(3, "cannot check your key|has no answer")
}

func TestNewUserMayTakeFreeNicknameOfBot(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(markCarolAsBot, fsm.FreeNick{Key: "carol"})
		s.User, s.Signer = "carol", testkey.Signer("stranger")
		s.RunCommand("send lobby hello").AssertExited(0, "")
	})
}

func TestKeyWithoutNicknameLearnsThatNicknameOfBotIsTaken(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(markCarolAsBot)
		s.User, s.Signer = "carol", testkey.Signer("stranger")
		v := s.RunCommand("send lobby hello")
		v.AssertExited(1, "carol belongs to another key")
	})
}

func TestBotCannotEscapeRefusalByNicknameInHello(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		unlistedBot.apply(s)
		bot := fronttest.InterfaceByName("bot")
		bot.First = `{"do":"hello","version":1,"nick":"builds"}`
		s.PrepareClient(bot, "ops").AssertExited(1, `"not allowed".*`+botHasMembersKey)
	})
}

// The snapshot of a starting node may lack the job's key, so the handshake has chosen the operator's key.
func TestJobWithOperatorsKeyReconnectsToNodeThatWasStarting(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fsm.AddOperator{Identity: testkey.ID("alice")})
		s.User = "builds"
		s.Starting.Store(true)
		early := s.MustDial()
		s.ApplyAdmin(fronttest.TeamCommands("alice", "builds")...)
		s.Starting.Store(false)
		v := s.Start(fronttest.InterfaceByName("tail"), early, "ops")
		s.WaitIdle()
		v.AssertExited(3, "Connect again")
	})
}
