package app

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/cmdtest"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// newBootstrapConfig returns the configuration of a node that bootstraps a new cluster.
func newBootstrapConfig(t *testing.T, name string) config.Config {
	t.Helper()
	return config.Config{Dir: filepath.Join(t.TempDir(), name), Name: name, SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
}

// startAndWait starts a node, waits until it is ready, and returns its log.
func startAndWait(t *testing.T, c config.Config) (log *rig.Output, stop func() error) {
	t.Helper()
	log = new(rig.Output)
	c.Stderr = log
	out, stop := startNode(t, c)
	out.Await(t, " is ready: ")
	return log, stop
}

// serveUntilError runs a node that is expected to fail, and returns its error. It stops the node after a minute.
func serveUntilError(t *testing.T, c config.Config) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	return serve(ctx, c)
}

func clusterID(t *testing.T, c config.Config) string {
	t.Helper()
	r, _, err := datadir.ReadRecord(c.Dir)
	if err != nil || r.Cluster == "" {
		t.Fatalf("%s has no cluster: %v", c.Dir, err)
	}
	return r.Cluster
}

// startClusterWithWipedMember starts a cluster with the voter n2 and a non-voter. It then stops the non-voter and
// deletes its data directory. The first result is the non-voter's configuration, changed to use --init.
func startClusterWithWipedMember(t *testing.T) (lost, n2 config.Config, log *rig.Output, stop func() error) {
	t.Helper()
	n2 = newBootstrapConfig(t, "n2")
	n2.Metrics = ports.FreeAddr(t)
	log, stop = startAndWait(t, n2)
	lost = newJoinConfig(t, n2, "n1", "--non-voter")
	_, stopLost := startAndWait(t, lost)
	if err := errors.Join(stopLost(), os.RemoveAll(lost.Dir)); err != nil {
		t.Fatal(err)
	}
	lost.Init, lost.Join, lost.Token = true, "", nil
	return lost, n2, log, stop
}

func TestWipedMemberRefusesToCreateSecondClusterDespiteInitFlag(t *testing.T) {
	t.Parallel()
	lost, n2, _, stop := startClusterWithWipedMember(t)
	lost.InitWait = time.Minute
	call := "a node of cluster " + clusterID(t, n2) + " dialled " + lost.Peer + " from 127.0.0.1."
	cmdtest.WantError(t, serveUntilError(t, lost), cli.Usage, "--init does not create a second cluster: "+call)
	if err := datadir.CheckEmpty(lost.Dir); err != nil {
		t.Errorf("restore cannot use the data directory: %v", err)
	}

	if err := stop(); err != nil {
		t.Fatal(err)
	}
	cmdtest.WantError(t, serveUntilError(t, lost), cli.Usage, "--init does not create a second cluster: at an earlier start, "+call)

	startAndWait(t, n2)
	mustRunAdmin(t, n2, "node", "remove", "n1")
	again := newJoinConfig(t, n2, "n1")
	again.Dir, again.Peer = lost.Dir, lost.Peer
	startAndWait(t, again)
	if clusterID(t, again) != clusterID(t, n2) {
		t.Error("the node has not joined")
	}
}

func TestNodeListensForExistingClusterBeforeBootstrapping(t *testing.T) {
	t.Parallel()
	if _, help, _ := runMoniker(t, "serve", "--help"); !regexp.MustCompile(`--init-wait .*(\n {10,}.*)*\(default\s+2s\)`).MatchString(help) {
		t.Errorf("the help is\n%s", help)
	}
	c := newBootstrapConfig(t, "n1")
	c.InitWait, c.Metrics = 50*time.Millisecond, ports.FreeAddr(t)
	log, stop := startAndWait(t, c)
	id := clusterID(t, c)
	log.Await(t, "created a new cluster: cluster="+id)
	wantContains(t, mustRunAdmin(t, c, "status"), "\ncluster id "+id+"\n")
	wantContains(t, mustRunAdmin(t, c, "status", "--json"), `"cluster_id":"`+id+`"`)
	wantContains(t, httpGet(t, "http://"+c.Metrics+"/metrics"), "\nmoniker_cluster_info{cluster_id=\""+id+"\"} 1\n")
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	c.InitWait = time.Hour // has no effect, because the data directory is not empty
	log, _ = startAndWait(t, c)
	if strings.Contains(log.String(), "created a new cluster") {
		t.Errorf("the second start logs\n%s", log)
	}
}

func wantContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}

func TestBothClustersWarnOfSplitBrain(t *testing.T) {
	t.Parallel()
	lost, n2, first, _ := startClusterWithWipedMember(t)
	lost.Metrics = ports.FreeAddr(t)
	second, stop := startAndWait(t, lost) // InitWait is zero, so the node bootstraps as if n2 were down

	called := "nodes of another cluster (" + clusterID(t, n2) + ") dial n1 from 127.0.0.1"
	second.Await(t, called)
	wantContains(t, mustRunAdmin(t, lost, "status"), "Warning: "+called, "moniker admin node remove n1")
	wantContains(t, mustRunAdmin(t, lost, "status", "--json"), `"other_cluster_calls":{"from":"127.0.0.1","cluster_id":"`+clusterID(t, n2))
	if !regexp.MustCompile(`\nmoniker_other_cluster_calls_total [1-9]`).MatchString(httpGet(t, "http://"+lost.Metrics+"/metrics")) {
		t.Error("the calls are not counted")
	}

	taken := "another cluster (" + clusterID(t, lost) + ") answers at " + lost.Peer + ", the address of n1"
	first.Await(t, taken)
	for _, shows := range []func() bool{
		func() bool { return strings.Contains(mustRunAdmin(t, n2, "status"), "Warning: "+taken) },
		func() bool {
			return strings.Contains(mustRunAdmin(t, n2, "status", "--json"), `"other_cluster_addresses":[{"node":"n1"`)
		},
		func() bool {
			return strings.Contains(httpGet(t, "http://"+n2.Metrics+"/metrics"), "\nmoniker_other_cluster_addresses 1\n")
		},
	} {
		rig.Eventually(t, time.Minute, "n2 shows the other cluster", shows)
	}
	if err := stop(); err != nil {
		t.Errorf("the calls have stopped n1: %v", err)
	}
	rig.Eventually(t, time.Minute, "the warning ends", func() bool { return !strings.Contains(mustRunAdmin(t, n2, "status"), "Warning") })
}

func TestStandaloneNodeExitsIfJoinAddressIsInAnotherCluster(t *testing.T) {
	t.Parallel()
	lone, other := newBootstrapConfig(t, "n1"), newBootstrapConfig(t, "n2")
	_, stop := startAndWait(t, lone)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	lone.Init, lone.Join = false, other.Peer

	log, stop := startAndWait(t, lone) // the other cluster is down
	log.Await(t, "--join has no effect so far")
	startAndWait(t, other)
	log.Await(t, "n1: stopped")
	want := "n1 cannot join cluster " + clusterID(t, other) + " at " + other.Peer + ", because --init made " + lone.Dir + " a cluster of its own, " + clusterID(t, lone) + "."
	cmdtest.WantError(t, stop(), cli.Usage, want)

	out := new(rig.Output)
	lone.Stdout = out
	cmdtest.WantError(t, serveUntilError(t, lone), cli.Usage, want)
	if out.String() != "" {
		t.Errorf("it has started first: %s", out)
	}
}

func TestClusterMemberOnlyWarnsIfJoinAddressIsInAnotherCluster(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	other := newBootstrapConfig(t, "x")
	startAndWait(t, other)
	n1, n2, stop := startTwoNodeCluster(t)
	stop()
	wantWarnAndServe := func(nodes ...config.Config) {
		t.Helper()
		var logs []*rig.Output
		var stops []func() error
		for _, c := range nodes {
			log := new(rig.Output)
			_, stop := startNode(t, config.Config{Dir: c.Dir, Join: other.Peer, Stderr: log})
			logs, stops = append(logs, log), append(stops, stop)
		}
		for i, c := range nodes {
			logs[i].Await(t, "--join is ignored, because it names a node of another cluster")
			rig.Eventually(t, time.Minute, c.Name+" serves", func() bool {
				exit, _, _ := runMoniker(t, "admin", "--dir", c.Dir, "status", "--check")
				return exit == cli.Done
			})
		}
		for _, stop := range stops {
			if err := stop(); err != nil {
				t.Error(err)
			}
		}
	}
	wantWarnAndServe(n1, n2)
	if exit, _, errs := runMoniker(t, "recover", "--dir", n2.Dir, "--yes"); exit != cli.Done {
		t.Fatal(errs)
	}
	wantWarnAndServe(n2)
}
