package e2e

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// These are the documented exit statuses.
const (
	exitOK       = 0
	exitRefused  = 1
	exitUsage    = 2
	exitNoLeader = 3
	exitDegraded = 6
)

const (
	// leaseLeft matches the remaining time of a node's 10 s lease. The full 10 s remain right after a renewal.
	leaseLeft = `(10\.0|\d\.\d) s`
	timeOfDay = `(\d+ [A-Z][a-z]+ )?\d\d:\d\d:\d\d` // matches a time of day, with an optional date in case the test runs across midnight
)

func TestAdminCommandsReturnExpectedOutputAndExitStatus(t *testing.T) {
	d := sharedDemo(t)
	anna, zoe := d.logIn(t, "anna", "n2"), d.logIn(t, "zoe", "n3")
	zoe.typeKeys("\x04")
	zoe.waitForExit()
	key := fingerprint(t, d.keyPath(t, "anna")+".pub")

	t.Run("status", func(t *testing.T) { checkStatus(t, d) })
	t.Run("nick list", func(t *testing.T) {
		list := runAdminJSON[[]nickJSON](t, d, "nick", "list")
		if !slices.IsSortedFunc(list, func(a, b nickJSON) int { return strings.Compare(a.Nick, b.Nick) }) {
			t.Errorf("names are not in byte order: %+v", list)
		}
		states := map[string]string{}
		for _, n := range list {
			states[n.Nick] = n.State
			if parseFencingToken(t, n.Token) == 0 || n.Expires == nil || n.Sessions == nil || (n.State == "held") != (len(n.Sessions) > 0) {
				t.Errorf("the nickname is %+v, want a token, an expiry, and sessions exactly if it is held", n)
			}
		}
		if states["anna"] != "held" || states["zoe"] != "grace" {
			t.Errorf("states are %v", states)
		}
		checkJSONFields(t, d.runAdmin(t, "nick", "list", "--json").Out, "expires_in_ms", "nick", "owner", "registered", "sessions", "state", "token")
		table := d.runAdmin(t, "nick", "list").Want(t, exitOK).Out
		assertMatches(t, table, `^NAME +STATE  TOKEN  EXPIRES +OWNER +SESSIONS\n`)
		assertMatches(t, table, `(?m)^anna +held +\d+  no \(in use\) +`+regexp.QuoteMeta(key[:15])+`  n2$`)
		assertMatches(t, table, `(?m)^zoe +grace +\d+  in ([5-9] min( \d+ s)?|10 min) +SHA256:\S{8}  -$`)
	})
	t.Run("nick show", func(t *testing.T) {
		n := runAdminJSON[nickJSON](t, d, "nick", "show", "anna")
		if n.Nick != "anna" || n.Owner != key || n.State != "held" || n.Registered || len(n.Sessions) != 1 || n.Sessions[0].Node != "n2" ||
			n.Sessions[0].Since.Location().String() != "UTC" || *n.Expires <= 0 || *n.Expires > 10_000 {
			t.Errorf("the nickname is %+v, want anna held on n2, unregistered, and expiring within 10 s", n)
		}
		out := d.runAdmin(t, "nick", "show", "anna").Want(t, exitOK).Out
		assertMatches(t, out, `^anna +held, fencing token `+n.Token+`; `+leaseLeft+` left, then 10 min of grace\nowner +`+regexp.QuoteMeta(key)+
			`\nsession +`+n.Sessions[0].ID+` on n2 since `+timeOfDay+` UTC\n$`)
		d.runAdmin(t, "nick", "show", "ANNA").Want(t, exitOK, "anna ")
		d.runAdmin(t, "nick", "show", "nobody-at-all").Want(t, exitRefused,
			"moniker: no user has the nickname nobody-at-all.\n  To list all nicknames: moniker admin nick list\n")
		if r := d.runAdmin(t, "nick", "show", "nobody-at-all", "-o", "json"); r.Exit != exitRefused || r.Out != "" {
			t.Errorf("nick show gave %s, want a refusal without output", r)
		}
	})
	t.Run("session list", func(t *testing.T) {
		var mine *sessionJSON
		for _, s := range runAdminJSON[[]sessionJSON](t, d, "session", "list") {
			if s.Nick == "anna" {
				mine = &s
			}
		}
		if mine == nil || mine.Node != "n2" || mine.Identity != key || mine.Key != key || mine.LastHeardMillis < 0 || !strings.HasPrefix(mine.ID, "n2-") {
			t.Fatalf("the session is %+v, want one on n2 with the user's key", mine)
		}
		checkJSONFields(t, d.runAdmin(t, "session", "list", "--json").Out, "address", "away_ms", "id",
			"identity", "key", "last_heard_ms", "nick", "node", "purpose", "since")
		table := d.runAdmin(t, "session", "list").Want(t, exitOK).Out
		assertMatches(t, table, `^SESSION +NAME +NODE +SINCE \(UTC\) +LAST HEARD +ADDRESS +KEY +AWAY +FOR\n`)
		assertMatches(t, table, `(?m)^`+mine.ID+` +anna +n2 +`+timeOfDay+` +\d+ s ago +127\.0\.0\.1 +`+regexp.QuoteMeta(key[:15])+` +- +terminal$`)
	})
	t.Run("what it refuses", func(t *testing.T) {
		for _, c := range []struct {
			line, says string
			exit       int
		}{
			{"frob", "moniker: unknown command: moniker admin frob.\n  Commands: ", exitUsage},
			{"nick frob", "moniker: unknown command: moniker admin nick frob.\n  Commands: history, list, permit, refuse, refused, register, release, rename, reserve, show, unregister\n", exitUsage},
			{"nick", "moniker: moniker admin nick requires a subcommand.\n", exitUsage},
			{"nick show", "moniker: NAME is missing.\n  Usage: ", exitUsage},
			{"nick list more", "moniker: unexpected argument: more.\n", exitUsage},
			{"nick list --frob", "moniker: moniker admin nick list has no option --frob.\n", exitUsage},
			{"nick list -o xml", "moniker: -o must be table or json, not xml.\n", exitUsage},
			{"setting set lease.ttl 1s", "moniker: ", exitRefused},
			{"setting set lease.ttl 12s --stale", "moniker: --stale is for commands that only read.\n", exitUsage},
			{"node remove n9", "moniker: there is no node n9.\n  To list all nodes: moniker admin node list\n", exitRefused},
		} {
			if r := d.runAdmin(t, strings.Fields(c.line)...).Want(t, c.exit, c.says); r.Out != "" {
				t.Errorf("%s: stdout has %q", c.line, r.Out)
			}
		}
		d.runAdmin(t, "--help").Want(t, exitOK, "status", "nick", "session")
	})
	t.Run("stale", func(t *testing.T) {
		var r rig.Result
		rig.Eventually(t, waitTimeout, "n3 knows anna", func() bool {
			r = d.runAdmin(t, "n3", "nick", "list", "--stale", "-o", "json").Want(t, exitOK)
			return strings.Contains(r.Out, `"nick":"anna"`)
		})
		assertMatches(t, r.Err, `^n3's own copy, up to \d+ s old\n$`)
		if r := d.runAdmin(t, "nick", "list"); r.Err != "" {
			t.Errorf("without --stale: stderr has %q", r.Err)
		}
	})
	t.Run("by ssh", func(t *testing.T) { checkAdminOverSSH(t, d) })
	t.Run("no node", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "nothing")
		runMoniker(t, d.env, "admin", "--dir", dir, "status").Want(t, exitNoLeader, "moniker: there is no directory "+dir+".\n  Nothing was changed.")
		dir = t.TempDir()
		runMoniker(t, d.env, "admin", "--dir", dir, "status").Want(t, exitNoLeader, "moniker: "+dir+" is not the data directory of a node or a demo.\n  Nothing was changed.")
	})
	anna.sendLine("still here")
	anna.waitForMessage("anna", "still here", waitTimeout)
}

func checkStatus(t *testing.T, d *demoCluster) {
	var s statusJSON
	var out string
	rig.Eventually(t, waitTimeout, "all three answer", func() bool {
		s, out = d.awaitLeaderStatus(t), d.runAdmin(t, "status").Want(t, exitOK).Out
		return !slices.ContainsFunc(s.Nodes, func(n nodeJSON) bool { return !n.Reachable }) &&
			strings.Contains(out, "leader "+s.Leader+" ") && strings.Contains(out, "3 of 3 voters up")
	})
	leaders := 0
	for i, n := range s.Nodes {
		if n.Name != nodeNames()[i] || !n.Voter || !n.Reachable || n.Applied == nil || n.Sessions == nil || !strings.HasPrefix(n.ID, "SHA256:") {
			t.Errorf("the node is %+v, want a reachable voter with all its fields", n)
		}
		if n.Leader {
			leaders++
		}
		if n.Leader != (n.Name == s.Leader) {
			t.Errorf("leader is %s, and %+v", s.Leader, n)
		}
	}
	if leaders != 1 || len(s.Nodes) != 3 || s.Term < 1 || s.ClusterTime <= 0 {
		t.Errorf("the status is %+v, want three nodes with one leader, a term and a cluster time", s)
	}
	if *s.Nodes[1].Sessions < 1 {
		t.Errorf("anna is on n2, which has %d sessions", *s.Nodes[1].Sessions)
	}
	checkJSONFields(t, "["+strings.TrimSpace(d.runAdmin(t, "status", "--json").Out)+"]", "cluster_id", "cluster_time_ms", "degraded", "feature_level",
		"held_back_by", "leader", "nodes", "nodes_healthy", "possible_feature_level", "quorum", "safe_to_stop", "slow", "term")
	assertMatches(t, out, `^leader `+s.Leader+`   term \d+   quorum yes, 3 of 3 voters up   cluster time \d+ (s|min)\n`+
		`NODE  VOTER  STATE +APPLIED  SESSIONS  SSH +RELEASE\n`+
		`n1 +yes +(up|leader) +[\d,]+ +\d+  127\.0\.0\.1:\d+  \S.*\nn2 .*\nn3 .*\narchive \d+ messages?, [\d.]+ MB\ncluster id [0-9a-f]{16}\nfeature level \d+\n`+
		`Safe to stop another node: yes\.\n$`)
}

// checkJSONFields checks that each object in a JSON array has exactly the wanted fields.
func checkJSONFields(t *testing.T, array string, want ...string) {
	t.Helper()
	var objects []map[string]json.RawMessage
	if err := json.Unmarshal([]byte(array), &objects); err != nil {
		t.Fatalf("%v in %s", err, array)
	}
	for _, o := range objects {
		if got := slices.Sorted(maps.Keys(o)); !slices.Equal(got, want) {
			t.Errorf("fields are %v, want %v", got, want)
		}
	}
}

// checkAdminOverSSH checks that admin commands over SSH give the same results as through the
// socket.
func checkAdminOverSSH(t *testing.T, d *demoCluster) {
	asOperator := func(words ...string) rig.Result {
		t.Helper()
		args := []string{"-F", d.path("ssh_config"), "-i", d.operatorKey, "-o", "IdentitiesOnly=yes", "-l", "whoever", "n3", "admin"}
		return run(t, d.env, "", "ssh", append(args, words...)...)
	}
	for _, words := range [][]string{{"node", "list"}, {"node", "list", "-o", "json"}, {"setting", "list"},
		{"nick", "show", "nobody-at-all"}, {"frob"}, {"--help"}} {
		overSSH, overSocket := asOperator(words...), d.runAdmin(t, words...)
		overSocket.Out = regexp.MustCompile(`(?m)^ +--dir .*\n( {8,}.*\n)*`).ReplaceAllString(overSocket.Out, "") // The --dir flag does not exist over SSH.
		if overSSH != overSocket {
			t.Errorf("%v by ssh: %s\nby the socket: %s", words, overSSH, overSocket)
		}
	}
	asOperator("nick", "list").Want(t, exitOK, "anna ", "held")
	rig.Eventually(t, waitTimeout, "all three answer", func() bool {
		return strings.Contains(asOperator("status").Want(t, exitOK).Out, "quorum yes, 3 of 3 voters up")
	})
	// Quoted words arrive as one argument, which is rejected as a nickname.
	asOperator("nick", "show", "'no body'").Want(t, exitRefused, `" " cannot be in a nickname`)
	d.runAdmin(t, "nick", "show", "whoever").Want(t, exitRefused, "no user has the nickname whoever")

	r := d.runSSH(t, "mallory", "mallory", "n1", "", "admin", "nick", "list")
	r.Want(t, exitRefused, "moniker: admin needs an operator's key.\n  your key   "+fingerprint(t, d.path("keys", "mallory.pub"))+"\n")
	if r.Out != "" {
		t.Errorf("stdout has %q", r.Out)
	}
	mallory := fingerprint(t, d.path("keys", "mallory.pub"))
	asOperator("operator", "add", mallory).Want(t, exitOK)
	rig.Eventually(t, waitTimeout, "she is an operator", func() bool {
		r := d.runSSH(t, "mallory", "mallory", "n2", "", "admin", "status")
		return r.Exit == exitOK && strings.HasPrefix(r.Out, "leader ")
	})
	asOperator("operator", "remove", mallory).Want(t, exitOK)
	rig.Eventually(t, waitTimeout, "she is no operator any more", func() bool {
		return d.runSSH(t, "mallory", "mallory", "n2", "", "admin", "status").Exit == exitRefused
	})
}

func TestAdminReportsStoppedNodes(t *testing.T) {
	d := startDemo(t)
	d.kill(t, "n2", syscall.SIGKILL)
	d.runAdmin(t, "n2", "status").Want(t, exitNoLeader, "moniker: the node of "+d.path("n2")+" is not running.\n  Nothing was changed.")
	rig.Eventually(t, waitTimeout, "the other two go on without it", func() bool {
		out := d.runAdmin(t, "status").Want(t, exitOK).Out
		return strings.Contains(out, "quorum yes, 2 of 3 voters up") && strings.Contains(out, "n2    yes    unreachable")
	})
}
