package rules

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// Programs take exit status 1 as final and drop what they have queued, but retry after status 3. These rules check
// that a node never gives a final refusal because of an old state.

var getsExitStatusFromNode = withoutAbilities(fronttest.FailsOver|fronttest.IsBridge, 0)

func checkStartingNodeRefusesNoKey(s *fronttest.Fixture) {
	s.Starting.Store(true)
	checkUnlistedKeyMayRetry(s)
}

func checkCutOffNodeRefusesNoKey(s *fronttest.Fixture) {
	s.SetQuorum(false)
	checkUnlistedKeyMayRetry(s)
}

func checkUnlistedKeyMayRetry(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.SettingCommand(setting.Allowlist, 1))
	v := s.TryOpen("ops")
	s.Wait(s.Srv.Limits.Commit)
	v.AssertExited(3, "cannot check your key")
	v.AssertNotShown("allowlist", "2202")
}

// connectWhileStarting connects to a starting node that lacks a change, and then lets the node catch up.
func connectWhileStarting(s *fronttest.Fixture, change fsm.Command) *fronttest.Client {
	s.Starting.Store(true)
	s.Cluster.FallBehind()
	s.ApplyAdmin(change)
	v := s.TryOpen("ops")
	s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	s.Starting.Store(false)
	s.WaitIdle()
	return v
}

func checkSecondKeyWaitsForStartingNode(s *fronttest.Fixture) {
	s.User = "carol"
	v := connectWhileStarting(s, fsm.AssignKey{Who: testkey.ID("carol"), Key: aliceKey})
	v.AssertNotShown("another user", "This key now logs in")
	if !s.Interface.HasAbilities(fronttest.StaysOpen) {
		v.AssertExited(0, "")
		return
	}
	v.AssertRunning()
	if all := s.Sessions(); s.Interface.HasAbilities(fronttest.HasSession) && (len(all) != 1 || all[0].Identity != testkey.ID("carol")) {
		s.Errorf("the sessions are %+v: %s", all, v.Text())
	}
}

func checkKeyChosenByOldStateIsNotRefused(s *fronttest.Fixture) {
	s.Starting.Store(true)
	early := s.MustDial()
	s.ApplyAdmin(fronttest.SettingCommand(setting.Allowlist, 1))
	s.Starting.Store(false)
	v := s.Start(s.Interface, early, "ops")
	s.WaitIdle()
	v.AssertExited(3, "Connect again")
	s.TryOpen("ops").AssertExited(1, allowlistOn.reason)
	if _, err := early.NewSession(); err == nil {
		s.Error("the connection stays open, so a client that shares it never connects again")
	}
}

// becomeStrangerOfOldSnapshot makes the client a stranger, and n1 a starting node whose snapshot is from before the
// server was closed.
func becomeStrangerOfOldSnapshot(s *fronttest.Fixture) {
	s.Post("bob", "ops", "classified")
	s.User, s.Signer = "stranger", testkey.Signer("stranger")
	s.Starting.Store(true)
	s.Cluster.FallBehind()
	allowlistOn.apply(s)
}

func assertStrangerLearnedNothing(s *fronttest.Fixture, v *fronttest.Client) {
	s.Helper()
	v.AssertNotShown("classified", "bob", "spare", "2202")
	s.AssertEqual("sessions begun", s.Srv.Counts().SessionsBegun, int64(0))
}

func checkOpenSnapshotAdmitsNoStranger(s *fronttest.Fixture) {
	becomeStrangerOfOldSnapshot(s)
	givesUp := s.TryOpen("ops")
	s.Wait(s.Srv.Limits.Commit)
	waits := s.TryOpen("ops")
	s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	s.Starting.Store(false)
	s.Wait(s.Srv.Limits.Commit)
	assertStrangerLearnedNothing(s, givesUp)
	assertStrangerLearnedNothing(s, waits)
}

// A node that is removed while it is down learns that from a peer, and never catches up.
func checkRemovedNodeAdmitsNoStranger(s *fronttest.Fixture) {
	becomeStrangerOfOldSnapshot(s)
	s.Removed.Store(true)
	v := s.TryOpen("ops")
	v.AssertShown("was removed from the cluster|cannot reach a majority")
	assertStrangerLearnedNothing(s, v)
}

func TestOldSnapshotGivesStrangerNoAddresses(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		becomeStrangerOfOldSnapshot(s)
		for _, removed := range []bool{false, true} {
			s.Removed.Store(removed)
			if ok, nodes, err := s.MustDial().SendRequest(resume.NodesRequest, true, nil); ok || err != nil {
				t.Errorf("removed %v: the reply is %q, %v", removed, nodes, err)
			}
		}
	})
}

func TestStartingNodeNamesOtherNodesToKnownUser(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Starting.Store(true)
		v := s.RunCommand("who")
		s.Wait(s.Srv.Limits.Commit)
		v.AssertExited(3, "shows nothing yet.*2202")
	})
}

func connectGuestWhileStarting(s *fronttest.Fixture, guests int64) *fronttest.Client {
	s.Interface, s.Guest, s.User = fronttest.InterfaceByName("terminal"), true, "visitor"
	return connectWhileStarting(s, fronttest.SettingCommand(setting.Guests, guests))
}

func TestStartingNodeAdmitsGuestAfterCatchingUp(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) { connectGuestWhileStarting(s, 1).AssertRunning() })
}

func TestStartingNodeRefusesGuestIfGuestsAreOff(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) { connectGuestWhileStarting(s, 0).AssertExited(1, guestsOff.reason) })
}

func TestBotMayRetryIfLaggingNodeDidNotKnowItsKey(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Cluster.FallBehind()
		s.ApplyAdmin(fsm.AssignKey{Who: testkey.ID("carol"), Key: aliceKey})
		v := s.PrepareClient(fronttest.InterfaceByName("bot"), "ops")
		s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		s.WaitIdle()
		v.AssertExited(3, "Connect again")
	})
}

func TestOperatorReachesAdminOnStartingNode(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fsm.AddOperator{Identity: testkey.ID("alice")})
		s.User = "bob" // her local user name
		s.Starting.Store(true)
		v := s.RunCommand("admin watch")
		s.Wait(2 * s.Srv.Limits.Commit)
		v.AssertRunning()
	})
}

func TestQuickRetryDoesNotKeepConnectionFromStartingNodeOpen(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Starting.Store(true)
		early := s.MustDial()
		s.ApplyAdmin(fronttest.SettingCommand(setting.Allowlist, 1))
		s.Starting.Store(false)
		first, err := early.NewSession()
		s.Must(err)
		_ = first.Run("who")
		s.Wait(time.Millisecond)
		if _, err := early.NewSession(); err == nil || !strings.Contains(err.Error(), "Connect again") {
			s.Errorf("the retry gets %v", err)
		}
	})
}
