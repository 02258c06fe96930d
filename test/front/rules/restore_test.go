package rules

import (
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/chinese"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const suspendedReason = "Logins are suspended, because this server was restored.*on a node: moniker admin team sync FILE"

// restoreTeam makes alice a member of the team and an operator, and suspends logins as a restore does.
func restoreTeam(s *fronttest.Fixture) {
	s.Post("bob", "ops", "classified")
	s.ApplyAdmin(fronttest.CertifiedTeamCommands("alice", "bob")...)
	s.ApplyAdmin(fsm.AddOperator{Identity: testkey.ID("alice")})
	s.Cluster.SuspendLogins()
}

func resumeLogins(s *fronttest.Fixture) { s.ApplyAdmin(fronttest.SettingCommand(setting.Allowlist, 1)) }

// assertSuspended checks that a new client is refused in a way that lets it try again.
func assertSuspended(s *fronttest.Fixture) {
	s.Helper()
	v := s.TryOpen("ops")
	v.AssertShown(suspendedReason)
	if getsExitStatusFromNode(s.Interface) {
		v.AssertExited(3, suspendedReason)
	}
	v.AssertNotShown("classified", "bob", "allowlist")
	s.AssertEqual("sessions", len(s.Sessions()), 0)
}

func checkSuspensionRefusesOperator(s *fronttest.Fixture) {
	restoreTeam(s)
	assertSuspended(s)
	if !s.Interface.HasAbilities(fronttest.FailsOver) { // moniker chat asks the node before it opens a session
		s.AssertLogged(`turned away: .*why="logins are suspended"`)
	}
	resumeLogins(s)
	s.Open(s.Interface, s.MustDial(), "ops")
}

func checkSuspensionRefusesCertificate(s *fronttest.Fixture) {
	restoreTeam(s)
	s.Signer = fronttest.Certify(s, testkey.Signer("monday"))
	assertSuspended(s)
}

// A restored node keeps the mark in its snapshot, and starts with it long after the sync.
func checkEndedSuspensionRefusesNobody(s *fronttest.Fixture) {
	restoreTeam(s)
	connectWhileStarting(s, fronttest.SettingCommand(setting.Allowlist, 1)).AssertRunning()
}

func TestSuspensionIsExplainedToGuest(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		restoreTeam(s)
		s.Guest = true
		assertSuspended(s)
	})
}

func TestSuspensionRefusesPairingCode(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		code := keycode.New()
		s.ApplyAsUser("bob", fsm.OpenCode{Proof: code.Proof(s.Cluster.Leader.Cluster())})
		s.ApplyAdmin(fsm.Allow{Identity: phoneKey.Own()})
		restoreTeam(s)
		s.User, s.Signer = string(code), testkey.Signer("phone")
		assertSuspended(s)
		owner, _ := s.Cluster.Leader.Keys().Who(phoneKey)
		s.AssertEqual("the key's owner", owner, phoneKey.Own())
	})
}

func TestSuspensionHidesAddressesOfNodes(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		restoreTeam(s)
		if ok, nodes, err := s.MustDial().SendRequest(resume.NodesRequest, true, nil); ok || err != nil {
			t.Errorf("the reply is %q, %v", nodes, err)
		}
	})
}

func TestStartingNodeWithSuspendedSnapshotRunsNoAdminCommand(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		restoreTeam(s)
		s.Starting.Store(true)
		v := s.RunCommand("admin watch")
		s.Starting.Store(false)
		s.WaitIdle()
		v.AssertExited(3, suspendedReason)
	})
}

// The key may have been listed since the backup, so the allowlist is not the reason.
func TestLibraryWithUnlistedKeyLearnsOfSuspension(t *testing.T) {
	fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
		f.Set(setting.Allowlist, 1)
		f.SuspendLogins()
		config := testkey.ClientConfig("dave", ssh.PublicKeys(testkey.Signer("dave")))
		config.ClientVersion = "SSH-2.0-Go"
		dave := f.H1.OpenShell(f.H1.DialWithConfig(config), true, 200, 24)
		dave.WaitForText("Logins are suspended")
	})
}

func TestChatWaitsThroughSuspension(t *testing.T) {
	checkChatWaitsThroughSuspension(t, "", "Logins are suspended")
}

func TestChatExplainsSuspensionInChinese(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	checkChatWaitsThroughSuspension(t, "zh_CN.UTF-8", "这台服务器经过了数据恢复")
}

func checkChatWaitsThroughSuspension(t *testing.T, locale, reason string) {
	fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
		for _, c := range fronttest.TeamCommands("alice", "bob") {
			f.MustApply(fakecluster.Incarnation1, c)
		}
		alice := fronttest.StartChatClientWithLocale(f.T, locale, "alice", f.H1)
		alice.WaitForText("#lobby alice> ")
		f.SuspendLogins()
		alice.MakeNodeUnreachable("n1")
		alice.MakeNodeReachable("n1")
		alice.WaitForText(reason)
		alice.WaitForText("sync FILE")
		f.Set(setting.Allowlist, 1)
		<-time.After(time.Minute)
		f.Press(f.Bob, "/msg alice welcome back\r")
		alice.WaitForText("welcome back")
	})
}
