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
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/cmdtest"
	"moniker/cmd/moniker/internal/config"
	"moniker/test/long"
	"moniker/test/ports"
	"moniker/test/rig"
)

// founder returns the configuration of a node that makes a cluster.
func founder(t *testing.T, name string) Config {
	t.Helper()
	return Config{Dir: filepath.Join(t.TempDir(), name), Name: name, SSH: ports.FreeAddr(t), Peer: ports.FreeAddr(t), Init: true}
}

// ready starts a node, waits until it serves, and returns its log.
func ready(t *testing.T, c Config) (log *rig.Output, stop func() error) {
	t.Helper()
	log = new(rig.Output)
	c.Stderr = log
	out, stop := start(t, c)
	out.Await(t, " is ready: ")
	return log, stop
}

// failedStart returns the error of a node that should end by itself.
func failedStart(t *testing.T, c Config) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	return serve(ctx, config.Config(c))
}

func clusterID(t *testing.T, c Config) string {
	t.Helper()
	r, _, err := folder.ReadRecord(c.Dir)
	if err != nil || r.Cluster == "" {
		t.Fatalf("%s has no cluster: %v", c.Dir, err)
	}
	return r.Cluster
}

// lostFolder starts a cluster of one voter, n2, and returns it with a member whose folder is gone. That
// one is stopped and has --init.
func lostFolder(t *testing.T) (lost, n2 Config, log *rig.Output, stop func() error) {
	t.Helper()
	n2 = founder(t, "n2")
	n2.Metrics = ports.FreeAddr(t)
	log, stop = ready(t, n2)
	lost = joiner(t, n2, "n1", "--non-voter")
	_, stopLost := ready(t, lost)
	if err := errors.Join(stopLost(), os.RemoveAll(lost.Dir)); err != nil {
		t.Fatal(err)
	}
	lost.Init, lost.Join, lost.Token = true, "", nil
	return lost, n2, log, stop
}

func TestInitMakesNoSecondCluster(t *testing.T) {
	t.Parallel()
	lost, n2, _, stop := lostFolder(t)
	lost.InitWait = time.Minute
	call := "a node of cluster " + clusterID(t, n2) + " dialled " + lost.Peer + " from 127.0.0.1."
	cmdtest.WantError(t, failedStart(t, lost), cli.Usage, "--init makes no second cluster: "+call)
	if err := folder.CheckEmpty(lost.Dir); err != nil {
		t.Errorf("restore cannot use the folder: %v", err)
	}

	if err := stop(); err != nil {
		t.Fatal(err)
	}
	cmdtest.WantError(t, failedStart(t, lost), cli.Usage, "--init makes no second cluster: at an earlier start, "+call)

	ready(t, n2)
	adminOf(t, n2, "node", "remove", "n1")
	again := joiner(t, n2, "n1")
	again.Dir, again.Peer = lost.Dir, lost.Peer
	ready(t, again)
	if clusterID(t, again) != clusterID(t, n2) {
		t.Error("the node has not joined")
	}
}

func TestInitListensByDefaultAndThenMakesTheCluster(t *testing.T) {
	t.Parallel()
	if _, help, _ := command(t, "serve", "--help"); !regexp.MustCompile(`--init-wait .*\(default 2s\)`).MatchString(help) {
		t.Errorf("the help is\n%s", help)
	}
	c := founder(t, "n1")
	c.InitWait, c.Metrics = 50*time.Millisecond, ports.FreeAddr(t)
	log, stop := ready(t, c)
	id := clusterID(t, c)
	log.Await(t, "made a new cluster: cluster="+id)
	wantIn(t, adminOf(t, c, "status"), "\ncluster id "+id+"\n")
	wantIn(t, adminOf(t, c, "status", "--json"), `"cluster_id":"`+id+`"`)
	wantIn(t, fetch(t, "http://"+c.Metrics+"/metrics"), "\nmoniker_cluster_info{cluster_id=\""+id+"\"} 1\n")
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	c.InitWait = time.Hour // only for an empty folder
	log, _ = ready(t, c)
	if strings.Contains(log.String(), "made a new cluster") {
		t.Errorf("the second start logs\n%s", log)
	}
}

func wantIn(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}

func TestBothClustersWarnOfASplit(t *testing.T) {
	t.Parallel()
	lost, n2, first, _ := lostFolder(t)
	lost.Metrics = ports.FreeAddr(t)
	second, stop := ready(t, lost) // without listening, as if n2 had been down

	called := "nodes of another cluster (" + clusterID(t, n2) + ") dial n1 from 127.0.0.1"
	second.Await(t, called)
	wantIn(t, adminOf(t, lost, "status"), "Warning: "+called, "moniker admin node remove n1")
	wantIn(t, adminOf(t, lost, "status", "--json"), `"other_cluster_calls":{"from":"127.0.0.1","cluster_id":"`+clusterID(t, n2))
	if !regexp.MustCompile(`\nmoniker_other_cluster_calls_total [1-9]`).MatchString(fetch(t, "http://"+lost.Metrics+"/metrics")) {
		t.Error("the calls are not counted")
	}

	taken := "another cluster (" + clusterID(t, lost) + ") answers at " + lost.Peer + ", the address of n1"
	first.Await(t, taken)
	for _, shows := range []func() bool{
		func() bool { return strings.Contains(adminOf(t, n2, "status"), "Warning: "+taken) },
		func() bool {
			return strings.Contains(adminOf(t, n2, "status", "--json"), `"other_cluster_addresses":[{"node":"n1"`)
		},
		func() bool {
			return strings.Contains(fetch(t, "http://"+n2.Metrics+"/metrics"), "\nmoniker_other_cluster_addresses 1\n")
		},
	} {
		rig.Eventually(t, time.Minute, "n2 shows the other cluster", shows)
	}
	if err := stop(); err != nil {
		t.Errorf("the calls have stopped n1: %v", err)
	}
	rig.Eventually(t, time.Minute, "the warning ends", func() bool { return !strings.Contains(adminOf(t, n2, "status"), "Warning") })
}

func TestJoinOfAnotherClusterEndsANodeThatWasAlwaysAlone(t *testing.T) {
	t.Parallel()
	lone, other := founder(t, "n1"), founder(t, "n2")
	_, stop := ready(t, lone)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	lone.Init, lone.Join = false, other.Peer

	log, stop := ready(t, lone) // the other cluster is down
	log.Await(t, "--join has no effect so far")
	ready(t, other)
	log.Await(t, "n1: stopped")
	want := "n1 cannot join cluster " + clusterID(t, other) + " at " + other.Peer + ", because --init made " + lone.Dir + " a cluster of its own, " + clusterID(t, lone) + "."
	cmdtest.WantError(t, stop(), cli.Usage, want)

	out := new(rig.Output)
	lone.Stdout = out
	cmdtest.WantError(t, failedStart(t, lone), cli.Usage, want)
	if out.String() != "" {
		t.Errorf("it has started first: %s", out)
	}
}

func TestJoinOfAnotherClusterIsAWarningForOtherNodes(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	t.Parallel()
	other := founder(t, "x")
	ready(t, other)
	n1, n2, stop := pair(t)
	stop()
	goOn := func(nodes ...Config) {
		t.Helper()
		var logs []*rig.Output
		var stops []func() error
		for _, c := range nodes {
			log := new(rig.Output)
			_, stop := start(t, Config{Dir: c.Dir, Join: other.Peer, Stderr: log})
			logs, stops = append(logs, log), append(stops, stop)
		}
		for i, c := range nodes {
			logs[i].Await(t, "--join is ignored, because it names a node of another cluster")
			rig.Eventually(t, time.Minute, c.Name+" serves", func() bool {
				exit, _, _ := command(t, "admin", "--dir", c.Dir, "status", "--check")
				return exit == cli.Done
			})
		}
		for _, stop := range stops {
			if err := stop(); err != nil {
				t.Error(err)
			}
		}
	}
	goOn(n1, n2)
	if exit, _, errs := command(t, "recover", "--dir", n2.Dir, "--yes"); exit != cli.Done {
		t.Fatal(errs)
	}
	goOn(n2)
}
