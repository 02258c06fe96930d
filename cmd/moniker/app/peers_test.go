package app

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/cmdtest"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// newPeerConfigs returns the configurations of nodes with the same --peers, in the order of that list.
func newPeerConfigs(t *testing.T, n int) []config.Config {
	t.Helper()
	var list []string
	for range n {
		list = append(list, ports.FreeAddr(t))
	}
	list = config.PeerList(datadir.Record{Further: datadir.Further{Peers: strings.Join(list, ",")}})
	all := make([]config.Config, n)
	for i := range all {
		name := fmt.Sprint("n", i+1)
		all[i] = config.Config{
			Dir: filepath.Join(t.TempDir(), name), Name: name, SSH: ports.FreeAddr(t), Peer: list[i], Peers: strings.Join(list, ","), SecretText: cmdtest.Secret,
		}
	}
	return all
}

// startAllAndWait starts the nodes concurrently and waits until all of them are ready.
func startAllAndWait(t *testing.T, all ...config.Config) (stops []func() error) {
	t.Helper()
	var outs []*rig.Output
	for _, c := range all {
		out, stop := startNode(t, c)
		outs, stops = append(outs, out), append(stops, stop)
	}
	for _, out := range outs {
		out.Await(t, " is ready: ")
	}
	return stops
}

// awaitStandbyReason waits until `admin status` reports that the node is not in a cluster yet for the given reason.
func awaitStandbyReason(t *testing.T, c config.Config, reason string) {
	t.Helper()
	var errs string
	if !rig.WaitUntil(time.Minute, func() bool {
		var exit int
		exit, _, errs = runMoniker(t, "admin", "--dir", c.Dir, "status")
		return exit == cli.NoLeader && strings.Contains(errs, c.Name+" is in no cluster yet.") && strings.Contains(errs, reason)
	}) {
		t.Fatalf("no %q in %q", reason, errs)
	}
}

func stopAndWipeNode(t *testing.T, c config.Config, stop func() error) {
	t.Helper()
	if err := errors.Join(stop(), os.RemoveAll(c.Dir)); err != nil {
		t.Fatal(err)
	}
}

func TestNodeWaitingForPeersServesProbesButNotSSH(t *testing.T) {
	t.Parallel()
	all := newPeerConfigs(t, 2)
	c := all[0]
	c.Metrics = ports.FreeAddr(t)
	out, stop := startNode(t, c)
	reason := "waiting for " + all[1].Peer + " (connection refused): a new cluster needs all 2 peers"
	awaitStandbyReason(t, c, reason)
	out.Await(t, "n1 is starting. Its data directory is empty.\n"+reason+"\n")
	wantContains(t, httpGet(t, "http://"+c.Metrics+"/healthz"), "ok")
	if conn, err := net.Dial("tcp", c.SSH); err == nil {
		conn.Close()
		t.Error("the port for users is open")
	}

	all[1].SecretText = cmdtest.Secret + "x"
	_, stopOther := startNode(t, all[1])
	awaitStandbyReason(t, c, "(it has another --secret, or none)")
	if err := errors.Join(stop(), stopOther(), datadir.CheckEmpty(c.Dir)); err != nil {
		t.Errorf("a node that is stopped while it waits: %v", err)
	}
}

func TestBootstrapNodeAdmitsNoUsersUntilAllPeersAreVoters(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	all := newPeerConfigs(t, 2)
	first := all[0] // simulates a node whose peer died right after the bootstrap
	first.Peers, first.SecretText, first.Init = "", "", true
	_, stop := startAndWait(t, first)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	log := new(rig.Output)
	all[0].Stderr = log
	out, _ := startNode(t, all[0])
	log.Await(t, "admits no users yet: a new cluster needs all 2 peers as voters, and has 1")
	wantContains(t, mustRunAdmin(t, first, "status"), "\nn1 admits no users yet: a new cluster needs")
	if conn, err := net.Dial("tcp", first.SSH); err == nil {
		conn.Close()
		t.Error("the port for users is open")
	} else if strings.Contains(out.String(), "is ready") {
		t.Errorf("it admits users:\n%s", out)
	}
	startAllAndWait(t, all[1])
	out.Await(t, "n1 is ready")
}

func TestFreshClusterDoesNotWaitForDemotedPeer(t *testing.T) {
	t.Parallel()
	all := newPeerConfigs(t, 2)
	stops := startAllAndWait(t, all...)
	mustRunAdmin(t, all[0], "node", "demote", "n2")
	if err := stops[0](); err != nil {
		t.Fatal(err)
	}
	startAllAndWait(t, all[0])
}

func TestRemovedNodeNeedsOperatorPermissionToRejoinWithSecret(t *testing.T) {
	t.Parallel()
	all := newPeerConfigs(t, 3)
	stops := startAllAndWait(t, all...)
	rig.Eventually(t, time.Minute, "n3 is removed", func() bool {
		runMoniker(t, "admin", "--dir", all[0].Dir, "node", "lead", "n1")
		exit, _, _ := runMoniker(t, "admin", "--dir", all[0].Dir, "node", "remove", "n3")
		return exit == cli.Done
	})
	stops[2]()
	cmdtest.WantError(t, cmdio.WithExitStatus(serveUntilError(t, all[2])), cli.Removed, cluster.ErrRemoved.Error()+".")
	stopAndWipeNode(t, all[2], func() error { return nil })

	out, _ := startNode(t, all[2])
	awaitStandbyReason(t, all[2], "an operator has removed n3. To let it return, on a node of the cluster: moniker admin token secret permit n3")
	wantContains(t, mustRunAdmin(t, all[0], "token", "secret", "show", "--json"), `"barred_nodes":["n3"]`)
	mustRunAdmin(t, all[0], "token", "secret", "revoke")
	mustRunAdmin(t, all[0], "token", "secret", "permit", "n3")
	awaitStandbyReason(t, all[2], "an operator has revoked the cluster's secret")
	mustRunAdmin(t, all[1], "token", "secret", "set")
	out.Await(t, "n3 is ready")
	wantContains(t, mustRunAdmin(t, all[2], "status"), "3 of 3 voters up")
}

func TestSharedSecretCanBeRotatedAndIsNeverStored(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	all := newPeerConfigs(t, 2)
	alone := all[0]
	alone.Peers = alone.Peer
	_, stop := startAndWait(t, alone)
	rig.Eventually(t, time.Minute, "the secret is registered", func() bool {
		return strings.Contains(mustRunAdmin(t, alone, "token", "secret", "show"), "registered  this secret")
	})
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	alone.SecretText, all[1].SecretText = cmdtest.Secret+"2", cmdtest.Secret+"2"
	log, _ := startAndWait(t, alone)
	log.Await(t, "no node can join by this node's secret")
	out, _ := startNode(t, all[1])
	awaitStandbyReason(t, all[1], "the cluster has registered another secret")
	mustRunAdmin(t, alone, "token", "secret", "set")
	out.Await(t, "n2 is ready")
	log.Await(t, "--peers must name all voters, so that lost disks cannot cause a second cluster. It lacks n2 at "+all[1].Peer)

	files, _ := filepath.Glob(filepath.Join(alone.Dir, "*"))
	for _, file := range files {
		if data, _ := os.ReadFile(file); strings.Contains(string(data), cmdtest.Secret) {
			t.Errorf("%s has the secret", file)
		}
	}
}

func TestNodeDoesNotBootstrapWhileExistingClusterDialsIt(t *testing.T) {
	t.Parallel()
	lost, n2, _, _ := startClusterWithWipedMember(t)
	lost.Init, lost.Peers, lost.SecretText, lost.InitWait = false, lost.Peer, cmdtest.Secret, time.Minute
	startNode(t, lost)
	awaitStandbyReason(t, lost, `no cluster is bootstrapped while "cluster `+clusterID(t, n2))
}

// The node cannot reach itself at the only address in --peers, as happens behind NAT. It bootstraps only after --init
// is added.
func TestInitFlagForcesBootstrapWhenPeerListHasOneEntry(t *testing.T) {
	t.Parallel()
	c := newPeerConfigs(t, 1)[0]
	c.AdvertisePeer = ports.FreeAddr(t)
	c.Peers, c.InitWait = c.AdvertisePeer, time.Minute
	_, stop := startNode(t, c)
	awaitStandbyReason(t, c, "does not lead to this node")
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	c.Init, c.InitWait = true, time.Second
	out, _ := startAndWait(t, c)
	if strings.Contains(out.String(), "does not lead to this node") {
		t.Errorf("it has waited:\n%s", out)
	}
}

func TestNodeFindsOwnAddressInPeerList(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	all := newPeerConfigs(t, 2)
	byName := strings.ReplaceAll(all[0].Peers, "127.0.0.1", "LocalHost")
	all[0].Peers, all[1].Peers = byName, byName
	all[1].AdvertisePeer = strings.ReplaceAll(all[1].Peer, "127.0.0.1", "LocalHost")
	for _, stop := range startAllAndWait(t, all...) {
		stop()
	}
	startAllAndWait(t, all...)
	if list := mustRunAdmin(t, all[0], "node", "list", "--json"); strings.Count(list, `"peer":"localhost:`) != 2 {
		t.Errorf("the nodes are %s", list)
	}
}

func TestNodesClonedBeforeBootstrapCanFormCluster(t *testing.T) {
	t.Parallel()
	all := newPeerConfigs(t, 2)
	_, stop := startNode(t, all[0])
	awaitStandbyReason(t, all[0], "waiting for ")
	if err := errors.Join(stop(), os.CopyFS(all[1].Dir, os.DirFS(all[0].Dir))); err != nil {
		t.Fatal(err)
	}
	startAllAndWait(t, all...)
}

func TestNewPeerListCanChangeAddressesOfAllNodes(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	all, moved := newPeerConfigs(t, 2), newPeerConfigs(t, 2)
	for i, stop := range startAllAndWait(t, all...) {
		stop()
		moved[i].Dir = all[i].Dir
	}
	startAllAndWait(t, moved...)
	wantContains(t, mustRunAdmin(t, moved[0], "node", "list"), moved[1].Peer)
}

func TestPeerUsesSharedSecretToJoinRecoveredNode(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	all := newPeerConfigs(t, 2)
	stops := startAllAndWait(t, all...)
	oldID := clusterID(t, all[0])
	stopAndWipeNode(t, all[0], stops[0])
	_, stop := startNode(t, all[0])
	awaitStandbyReason(t, all[0], "n2 knows no leader")
	stop()
	all[0].SecretText, all[1].SecretText = cmdtest.Secret+"2", cmdtest.Secret+"2" // the first start after the recovery registers the new secret
	out, _ := startNode(t, all[0])
	stops[1]()
	if exit, _, errs := runMoniker(t, "recover", "--dir", all[1].Dir, "--yes"); exit != cli.Done {
		t.Fatal(errs)
	}
	startAllAndWait(t, all[1])
	out.Await(t, "n1 is ready")
	if now := clusterID(t, all[0]); now == oldID || now != clusterID(t, all[1]) {
		t.Errorf("n1 is in cluster %s", now)
	}
}

func TestInvalidPeersAndSecretOptionsGetSpecificErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"good": cmdtest.Secret, "short": "hunter2\n", "raw": "\xc3(\xa0\xa1" + cmdtest.Secret, "command": "$(head -c 32 /dev/urandom | base64 -w 0 -)"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, wantText := range map[string]string{
		"--peers a:1,b:1": "--peers requires a secret",
		"--peers a:1,b:1 --secret " + cmdtest.Secret:          "--secret requires a file: --secret @FILE.\n",
		"--peers a:1,b:1 --secret @short":                     "too short: it needs 32 characters.\n  To create one, once for all nodes: head -c 32 /dev/urandom | base64\n",
		"--peers a:1,b:1 --secret @raw":                       "A secret is text.",
		"--peers a:1,b:1 --secret @command":                   "that no shell has replaced",
		"--peers a:1,b:1 --secret @good --init":               "--peers excludes --init and --join.",
		"--peers a:1 --peers A:1 --secret @good":              "--peers has a:1 twice.",
		"--peers a:1,b:1 --secret @" + cmdtest.Secret:         "the secret begins with @",
		"--peers a,b --secret @good":                          "invalid address for --peers: a.",
		"--peers :1,b:1 --secret @good":                       "other nodes cannot connect to :1.",
		"--peers a:1,b:2 --secret @good":                      "--peer is missing.",
		"--peers a:1,b:1 --secret @good --advertise-peer c:1": "--peers does not have c:1",
	} {
		wantUsageError(t, wantText, append([]string{"serve", "--dir", "n1"}, strings.Fields(line)...)...)
	}
	for _, path := range []string{"good", "/home/Admin/moniker/the-cluster-secret", "/run/secrets/moniker/cluster/secret"} {
		t.Setenv("MONIKER_SECRET", path)
		wantUsageError(t, "MONIKER_SECRET=@FILE", "serve", "--dir", "n1", "--peers", "a:1")
	}
}
