package app

import (
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/test/support/cmdtest"
	"moniker/test/support/long"
)

// startAsSingleServer starts a node with --init in place of its --peers, and lets a user write there.
func startAsSingleServer(t *testing.T, c config.Config) (stop func() error) {
	t.Helper()
	c.Peers, c.SecretText, c.Init = "", "", true
	_, stop = startAndWait(t, c)
	allowAnyKey(t, c)
	runOverSSH(t, c, "alice", "send lobby hello", "")
	return stop
}

func TestFormerSingleServerDoesNotStartBesideAnotherCluster(t *testing.T) {
	long.Only(t, "it starts nodes several times")
	t.Parallel()
	all := newPeerConfigs(t, 3)
	grown, tried := all[0], all[2]
	must(t, startAsSingleServer(t, grown)())
	must(t, startAsSingleServer(t, tried)())
	startAndWait(t, grown)
	cmdtest.WantError(t, serveUntilError(t, tried), cli.Usage,
		"n3 has a cluster of its own in "+tried.Dir+", and --peers names another cluster at "+grown.Peer+".")

	recoverFromCopy(t, tried)
	log, _ := startAndWait(t, tried) // a recovered node must start, although nodes of its former cluster may answer
	log.Await(t, "another cluster answers at --peers")
	mustRunAdmin(t, grown, "status", "--check")
}

func TestRunningSingleServerYieldsOnlyToMajorityOfItsPeers(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	all := newPeerConfigs(t, 3)
	lone := all[2]
	must(t, startAsSingleServer(t, lone)())
	log, stop := startAndWait(t, lone)
	startAsSingleServer(t, all[0])
	log.Await(t, "another cluster answers at --peers")
	mustRunAdmin(t, lone, "status", "--check")

	second := newJoinConfig(t, all[0], "n2")
	second.Peer = all[1].Peer
	startAndWait(t, second)
	log.Await(t, "n3: stopped")
	cmdtest.WantError(t, stop(), cli.Usage,
		"n3 has a cluster of its own in "+lone.Dir+", and --peers names another cluster at "+all[0].Peer+", "+all[1].Peer+".")
}
