package admin

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/id"
)

func TestHostKeyIsChangedInTwoSteps(t *testing.T) {
	f := newPopulatedCluster(t)
	old, _, err := datadir.NewHostKey()
	if err != nil {
		t.Fatal(err)
	}
	f.hostKeys.Now = old
	f.restartNode1()
	for _, step := range []struct {
		args      string
		exit      int
		out, errs string
	}{
		{"hostkey rotate --finish", 1, "", "there is no new host key yet."},
		{"hostkey rotate", 0, "The new host key is SHA256:", "Not reached: n3."},
		{"hostkey rotate", 1, "", "there is a new host key already"},
		{"hostkey show", 0, "next", ""},
		{"hostkey rotate --finish", 0, "All nodes show this host key from now on: SHA256:", "Not reached: n3."},
	} {
		next := f.hostKeys.Next
		r := f.run(100, step.args)
		if r.exit != step.exit || !strings.Contains(r.out, step.out) || !strings.Contains(r.err, step.errs) {
			t.Errorf("%s: exit %d, %s%s", step.args, r.exit, r.out, r.err)
		}
		if step.exit == 0 && strings.HasSuffix(step.args, "finish") && (string(f.hostKeys.Now) != string(next) || f.hostKeys.Next != nil) {
			t.Error("the next key is not the one that is shown")
		}
	}
}

// newClusterMidRotation returns a populated fake cluster after the first step of a host key rotation.
func newClusterMidRotation(t *testing.T) (f *fakeCluster, keys hostKeysJSON) {
	f = newPopulatedCluster(t)
	f.restartNode1()
	var err error
	if f.hostKeys.Now, _, err = datadir.NewHostKey(); err == nil {
		err = json.Unmarshal([]byte(f.run(noTerminal, "hostkey rotate --json").out), &keys)
	}
	if err != nil {
		t.Fatal(err)
	}
	return f, keys
}

func (f *fakeCluster) runAndExpectOutput(line string, texts ...string) {
	f.t.Helper()
	r := f.run(noTerminal, line)
	for _, text := range texts {
		if !strings.Contains(r.out+r.err, text) {
			f.t.Errorf("%s: exit %d, and no %q in\n%s%s", line, r.exit, text, r.out, r.err)
		}
	}
}

func TestKnownHostsLinesAreShownEvenIfQuorumIsLost(t *testing.T) {
	f, keys := newClusterMidRotation(t)
	if len(keys.KnownHosts) != 4 || !strings.HasPrefix(keys.KnownHosts[3], "[127.0.0.1]:2202 ssh-ed25519 ") {
		t.Fatalf("two nodes with two keys have the lines %q", keys.KnownHosts)
	}
	f.readErr = cluster.ErrNoLeader
	f.runAndExpectOutput("hostkey show", "\n"+strings.Join(keys.KnownHosts, "\n")+"\n", "n1's own copy")
	f.hostKeys.Next = nil // simulate a node that has missed the host key rotation
	f.runAndExpectOutput("hostkey show", "n1's own copy")
}

func TestRecentUsersWithoutTheNextHostKeyAreCounted(t *testing.T) {
	const laptop = id.Fingerprint("SHA256:laptoplaptop")
	f, keys := newClusterMidRotation(t)
	learn := func(key id.Fingerprint) {
		f.mustApply(inc2, fsm.LearnHostKey{Key: key, HostKey: id.Fingerprint(keys.Next)})
	}
	f.runAndExpectOutput("hostkey show", "Of 2 users in the last 30 days, 2 have not")
	learn(alice.First())
	f.mustApply(inc2, fsm.AssignKey{Who: alice, Key: laptop})
	// alice still counts as pending, because her new laptop key may have connected earlier as another user and may
	// know only the old host key
	f.runAndExpectOutput("hostkey show --json", `"recent_users":2,"pending_users":2`)
	f.mustApply(inc2, fsm.Attach{Session: id.Session{Incarnation: inc2, Number: 0xc2}, Identity: alice, By: laptop, Nick: testNick("alice")})
	f.runAndExpectOutput("hostkey pending", "alice    SHA256:laptopla  online", "mallory  SHA256:wKSXdhsX")

	f.advanceTime(31 * 24 * time.Hour)
	f.mustApply(0, fsm.Renew{Incarnation: inc2, Counter: 3})
	f.runAndExpectOutput("hostkey show", "Of 1 user in the last 30 days, 1 has not")
	learn(laptop)
	f.runAndExpectOutput("hostkey rotate --finish --json", `"recent_users":1,"pending_users":0`)
}

func TestFinishingHostKeyRotationListsLockedOutUsers(t *testing.T) {
	for flag, want := range map[string]string{"": "mallory  SHA256:wKSXdhsX", " --json": `"locked_out":[{"nick":"mallory"`} {
		f, keys := newClusterMidRotation(t)
		f.mustApply(inc2, fsm.LearnHostKey{Key: alice.First(), HostKey: id.Fingerprint(keys.Next)})
		f.runAndExpectOutput("hostkey rotate --finish"+flag, want)
	}
}

func TestFinishingRotationPromptsIfUsersMayLackNewHostKey(t *testing.T) {
	for _, c := range []struct {
		learned     []id.Identity
		flag, about string // the "about" field is a substring of the expected prompt, or "" for no prompt
	}{
		{[]id.Identity{alice}, "", "1 has not learned"},
		{[]id.Identity{alice}, " --yes", ""},
		{[]id.Identity{alice, mallory}, "", ""},
		{nil, "", "2 have not learned"},
	} {
		f, keys := newClusterMidRotation(t)
		for _, who := range c.learned {
			f.mustApply(inc2, fsm.LearnHostKey{Key: who.First(), HostKey: id.Fingerprint(keys.Next)})
		}
		r, question := f.runWithPrompt("hostkey rotate --finish"+c.flag, fixedAnswer("n"))
		if finished := f.hostKeys.Next == nil; !strings.Contains(question, c.about) || finished != (c.about == "") {
			t.Errorf("%+v: asked %q, and ended with %+v", c, question, r)
		}
	}
}

func TestFinishingRotationFailsIfHostKeysChangeDuringPrompt(t *testing.T) {
	f, _ := newClusterMidRotation(t)
	newer := cluster.HostKeys{Now: f.hostKeys.Next, Next: f.hostKeys.Now}
	r, _ := f.runWithPrompt("hostkey rotate --finish", func(context.Context) (string, error) {
		f.newerKeys = &newer
		return "y", nil
	})
	if r.exit != 1 || !reflect.DeepEqual(f.hostKeys, newer) {
		t.Errorf("the other operator's keys are replaced: %+v", r)
	}
}

func TestStaleNodeDoesNotRestoreRetiredHostKey(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	var keys [3][]byte
	for i := range keys {
		var err error
		if keys[i], _, err = datadir.NewHostKey(); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		args       string
		own, newer cluster.HostKeys
		want       []byte
	}{
		{"hostkey rotate", cluster.HostKeys{Now: keys[0]}, cluster.HostKeys{Now: keys[1]}, keys[1]},
		{"hostkey rotate --finish", cluster.HostKeys{Now: keys[0], Next: keys[1]}, cluster.HostKeys{Now: keys[1], Next: keys[2]}, keys[2]},
		{"backup", cluster.HostKeys{Now: keys[0]}, cluster.HostKeys{Now: keys[1]}, keys[1]},
	} {
		f.hostKeys, f.fetchErr = c.own, cluster.ErrNoLeader
		if r := f.run(noTerminal, c.args); r.exit != 3 || r.out != "" || !reflect.DeepEqual(f.hostKeys, c.own) {
			t.Errorf("%s without the other nodes: exit %d, %s", c.args, r.exit, r.err)
		}
		f.hostKeys, f.newerKeys, f.fetchErr = c.own, &c.newer, nil
		if r := f.run(noTerminal, c.args); r.exit != 0 || string(f.hostKeys.Now) != string(c.want) {
			t.Errorf("%s has used a retired key: exit %d, %s", c.args, r.exit, r.err)
		}
	}
}

func TestLastNodeWithCAKeyCannotBeRemoved(t *testing.T) {
	up := func(name string, admits bool) cluster.NodeStatus {
		return cluster.NodeStatus{Name: name, ID: id.Node(name), Voter: true, Reachable: true, Admits: admits}
	}
	for name, c := range map[string]struct {
		nodes  []cluster.NodeStatus
		refuse bool
	}{
		"another has the key":  {[]cluster.NodeStatus{up("n1", true), up("n2", true)}, false},
		"no other has the key": {[]cluster.NodeStatus{up("n1", true), up("n2", false)}, true},
		"it does not have it":  {[]cluster.NodeStatus{up("n1", false), up("n2", false)}, false},
	} {
		if err := checkCAKeyRemains(cluster.Status{Nodes: c.nodes}, "n1"); (err != nil) != c.refuse {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHostKeyFailuresAreNotUsageErrors(t *testing.T) {
	f, _ := newClusterMidRotation(t)
	const rest = " the SSH host keys: disk full.\n  Try again, or use another node.\n"
	f.rotateErr = errors.New("disk full")
	expectExactOutput(t, f.run(noTerminal, "hostkey rotate --finish"), cli.Failed, "", "moniker: n1 cannot store"+rest)
	f.fetchErr = f.rotateErr
	for _, line := range []string{"hostkey rotate", "backup"} {
		expectExactOutput(t, f.run(noTerminal, line), cli.Failed, "", "moniker: n1 cannot fetch"+rest)
	}
}
