package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/crypto/ssh"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/keycode"
	"moniker/test/support/rig"
	"moniker/transport"
)

// newAuditedCluster returns a populated fake cluster in which n1 has been restarted, so that it can write to the audit
// log. The user alice is an operator.
func newAuditedCluster(t *testing.T) *fakeCluster { return newAuditedClusterAtLevel(t, fsm.Newest) }

func newAuditedClusterAtLevel(t *testing.T, level uint64) *fakeCluster {
	f := newClusterAtLevel(t, level).populate()
	f.restartNode1()
	f.mustApply(inc3, fsm.AddOperator{Identity: alice})
	return f
}

// Every command that is not marked read-only must be audited before it changes anything. Backups and exports are
// audited too, because they expose secrets. Other read-only commands must not propose anything.
func TestEveryMutatingCommandIsAudited(t *testing.T) {
	forEachCommand(t, func(words []string) {
		f := newAuditedCluster(t)
		before, index := len(f.State.AuditLog().Entries()), f.Index
		f.run(noTerminal, strings.Join(words, " "))
		entries := f.State.AuditLog().Entries()[before:]
		if !Changes(words) && words[0] != "backup" && !slices.Contains(words, "export") {
			if f.Index != index {
				t.Errorf("%q is a query and has changed something", words)
			}
			return
		}
		if len(entries) != 1 || !entries[0].Ended || entries[0].ID.Index != index+1 {
			t.Errorf("%q is recorded as %+v", words, entries)
			return
		}
		if got, _, _ := strings.Cut(entries[0].Command, " < "); strings.ReplaceAll(got, "'", "") != strings.Join(words, " ") {
			t.Errorf("%q is recorded as %s", words, got)
		}
	})
}

func TestAuditCommandListsAndFiltersEntries(t *testing.T) {
	f := newAuditedCluster(t)
	f.runRequest(sshfront.AdminRequest{Args: strings.Fields("node promote n9"), Width: 80, UID: 1000, User: "carol"})
	f.advanceTime(time.Hour)
	f.runRequest(sshfront.AdminRequest{Args: strings.Fields("--json ban add mallory --reason spam --for 2h"), Who: alice, Address: "192.0.2.7"})
	expectExactOutput(t, f.run(noTerminal, "audit"), cli.Done, ""+
		"TIME (UTC)  BY     FROM       NODE  RESULT  COMMAND                                 ERROR                 KEY\n"+
		"10:52:08    carol  socket     n1    failed  node promote n9                         there is no node n9.  uid:1000\n"+
		"11:52:08    alice  192.0.2.7  n1    done    ban add mallory --for 2h --reason spam  -                     SHA256:JKd708Me\n", "")
	expectExactOutput(t, f.run(terminal, "audit --last 1"), cli.Done, ""+
		"TIME (UTC)  BY     FROM       NODE  RESULT  COMMAND\n"+
		"11:52:08    alice  192.0.2.7  n1    done    ban add mallory --for 2h --reason...\n", "")
	expectExactOutput(t, f.run(noTerminal, "audit --json"), cli.Done, ""+
		`[{"time":"2026-01-06T10:52:08Z","by":null,"by_nick":null,"uid":1000,"user":"carol","address":null,"node":"n1","command":"node promote n9","exit_status":1,"error":"there is no node n9."},`+
		`{"time":"2026-01-06T11:52:08Z","by":"`+string(alice)+`","by_nick":"alice","uid":null,"user":null,"address":"192.0.2.7","node":"n1","command":"ban add mallory --for 2h --reason spam","exit_status":0,"error":null}]`+"\n", "")
	for line, want := range map[string]string{
		"": "node ban", "--last 1": "ban", "--last 9": "node ban", "--since 5m": "ban", "--since 2h": "node ban",
		"--since yesterday": "node ban", "--since 11:52:08": "ban", "--since 2026-01-06T11:00:00Z": "ban", "--since 2026-01-06T11:52:09Z": "",
		"--by Alice": "ban", "--by " + string(alice): "ban", "--by SHA256:JKd708Me": "ban", "--by carol": "node", "--by uid:1000": "node", "--by uid:1": "",
		"--by mallory": "", "--by carol --last 1": "node",
	} {
		got := f.run(noTerminal, "audit --json "+line)
		var entries []struct{ Command string }
		if err := json.Unmarshal([]byte(got.out), &entries); err != nil {
			t.Fatalf("audit %s: %v\n%s%s", line, err, got.out, got.err)
		}
		var found []string
		for _, a := range entries {
			name, _, _ := strings.Cut(a.Command, " ")
			found = append(found, name)
		}
		if strings.Join(found, " ") != want {
			t.Errorf("audit %s: %q, want %s", line, found, want)
		}
	}
	expectExactOutput(t, f.run(noTerminal, "audit --since soon"), cli.Usage, "",
		"moniker: soon is not a date. Write it as in 2026-03-05.\n  Examples: 30min, 7d, or in UTC: yesterday, 2026-01-31, 2026-01-31T08:00\n")
	expectExactOutput(t, f.run(noTerminal, "audit --last -1"), cli.Usage, "", "moniker: --last cannot be negative.\n  Usage: moniker admin audit\n")
}

// commandsWithLog returns Commands that run on node, and a buffer that captures their log output.
func (f *fakeCluster) commandsWithLog(node Node) (*Commands, *bytes.Buffer) {
	var log bytes.Buffer
	config := f.config()
	config.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, DisableTime: true})
	return New(node, f, config), &log
}

// The node logs one line per mutating command, and none for a read-only command.
func TestMutatingCommandsAreLogged(t *testing.T) {
	f := newAuditedCluster(t)
	commands, log := f.commandsWithLog(f)
	for _, r := range []sshfront.AdminRequest{
		{Args: []string{"motd", "set", "hello all"}, Who: alice, Address: "192.0.2.7"}, {Args: []string{"nick", "list"}},
		{Args: []string{"node", "promote", "n9"}, UID: 1000, User: "carol"}, {Args: []string{"node", "promote"}},
	} {
		r.Stdout, r.Stderr = &bytes.Buffer{}, &bytes.Buffer{}
		dispatchRequest(t.Context(), commands, r)
	}
	want := "[INFO]  command of an operator: key=" + string(alice) + " from=192.0.2.7 name=alice command=\"motd set 'hello all'\" exit=0\n" +
		"[INFO]  command of an operator: uid=1000 name=carol command=\"node promote n9\" exit=1 error=\"there is no node n9.\"\n"
	if log.String() != want {
		t.Errorf("got\n%swant\n%s", log, want)
	}
}

// crashingNode is a Node whose proposals all fail after a given number have succeeded.
type crashingNode struct {
	*fakeCluster
	proposalsLeft int
}

func (n *crashingNode) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	n.proposalsLeft--
	if n.proposalsLeft < 0 {
		return fsm.Answer{}, cluster.ErrUnknown
	}
	return n.fakeCluster.Propose(ctx, c)
}

func TestAuditEntryHasNoResultIfNodeCrashes(t *testing.T) {
	for left, motd := range []string{"", "", "hello"} {
		f := newAuditedCluster(t)
		commands, _ := f.commandsWithLog(&crashingNode{f, left})
		var errs bytes.Buffer
		exit := dispatchRequest(t.Context(), commands, sshfront.AdminRequest{Args: []string{"motd", "set", "hello"}, Stderr: &errs})
		if got := f.State.Settings().Motd().Text; got != motd || exit != []int{3, 4, 0}[left] {
			t.Errorf("after %d proposals: exit status %d, the message is %q\n%s", left, exit, got, errs.String())
		}
		entries := f.State.AuditLog().Entries()
		if len(entries) != min(left, 1) || left > 0 && entries[0].Ended {
			t.Errorf("after %d proposals the record is %+v", left, entries)
		}
		if left > 0 {
			expectExactOutput(t, f.run(terminal, "audit"), cli.Done, ""+
				"TIME (UTC)  BY     FROM    NODE  RESULT     COMMAND         ERROR  KEY\n"+
				"10:52:08    uid:0  socket  n1    no result  motd set hello  -      uid:0\n", "")
		}
	}
}

// If the audit entry cannot be committed, the command fails with the ordinary no-leader error rather than an error
// about the audit log.
func TestFailedAuditWriteReturnsNoLeaderError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAuditedCluster(t)
		f.proposeErr = cluster.ErrNoLeader
		const none = "moniker: no leader answered n1 within 5 s.\n  Nothing was changed. To see which nodes are up: moniker admin status\n"
		expectExactOutput(t, f.run(terminal, "motd clear"), cli.NoLeader, "", none)
		f.proposeErr, f.hang = nil, true
		expectExactOutput(t, f.run(terminal, "motd clear"), cli.NoLeader, "", none)
		f.hang = false
		if entries := f.State.AuditLog().Entries(); len(entries) > 0 {
			t.Errorf("the record has %+v", entries)
		}
	})
}

func TestSecretsAreRedactedFromAuditAndLog(t *testing.T) {
	f := newAuditedCluster(t)
	code := keycode.New()
	f.mustApply(inc2, fsm.OpenCode{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Token: f.State.Lease().Nick("alice").Token, Proof: code.Proof(f.State.Cluster())})
	commands, log := f.commandsWithLog(f)
	try := func(args ...string) string {
		var out bytes.Buffer
		dispatchRequest(t.Context(), commands, sshfront.AdminRequest{Args: args, Stdout: &out, Stderr: &out})
		return out.String()
	}
	token, err := transport.ParseJoinToken(strings.SplitN(try("token", "create"), "\n", 2)[0])
	if err != nil {
		t.Fatal(err)
	}
	const key = "b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQ"
	want := []string{"token create"}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"token", "revoke", token.Text()}, "token revoke monik1." + token.ID + "..."},
		{[]string{"ban", "add", "mallory", "--reason", "has " + token.Text()}, "ban add mallory --reason 'has monik1." + token.ID + "...'"},
		{[]string{"node", "promote", code.String()}, "node promote ..."},
		{[]string{"motd", "set", "my code: " + strings.ToLower(string(code))}, "motd set ..."},
		{[]string{"mute", "add", "mallory", "--reason", "-----BEGIN OPENSSH PRIVATE KEY-----\n" + key}, "mute add ..."},
		{[]string{"node", "promote", key}, "node promote ..."},
	} {
		try(c.args...)
		want = append(want, c.want)
	}
	var got []string
	secrets := []string{token.Text()[len(token.Text())-47:], string(code), code.String(), key}
	for _, a := range f.State.AuditLog().Entries() {
		got = append(got, a.Command)
		for _, secret := range secrets {
			if strings.Contains(strings.ToUpper(a.Command+a.Error), strings.ToUpper(secret)) {
				t.Errorf("the record has a secret: %+v", a)
			}
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("recorded as\n%q, want\n%q", got, want)
	}
	for _, secret := range secrets {
		if strings.Contains(strings.ToUpper(log.String()), strings.ToUpper(secret)) {
			t.Errorf("the log has a secret:\n%s", log)
		}
	}
	if strings.Count(log.String(), "\n") != len(want) {
		t.Errorf("the log has other commands:\n%s", log)
	}
}

func TestAuditHasFingerprintOfKeyThatIsTooLongForIt(t *testing.T) {
	f := newAuditedCluster(t)
	key := rig.PostQuantumKey("bob").PublicKey()
	line := strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))) + " laptop"
	got := f.runRequest(sshfront.AdminRequest{Args: []string{"allow", "add", line}})
	entries := f.State.AuditLog().Entries()
	want := "allow add 'ssh-mldsa44-ed25519 " + ssh.FingerprintSHA256(key) + " laptop'"
	if got.exit != 0 || len(entries) == 0 || entries[len(entries)-1].Command != want {
		t.Errorf("the result is %+v, and the audit log has\n%+v, want\n%s", got, entries, want)
	}
}

func TestAuditSanitizesAndTruncatesCommands(t *testing.T) {
	f := newAuditedCluster(t)
	long := strings.Repeat("ü", 1000)
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"motd", "set", "a\x1b[31m\nb\u202e\xff\x00c"}, "motd set 'a b\ufffdc'"},
		{[]string{"motd", "set", long}, "motd set '" + strings.Repeat("ü", 493) + "..."},
		{append(strings.Fields(strings.Repeat("-o json ", 5000)), "motd", "clear"), "motd clear"},
	} {
		got := f.runRequest(sshfront.AdminRequest{Args: c.args})
		entries := f.State.AuditLog().Entries()
		if got.exit != 0 || len(entries) == 0 || entries[len(entries)-1].Command != c.want || len(c.want) > audit.MaxCommand {
			t.Errorf("%.50q: exit status %d, recorded as\n%+v, want\n%s", c.args, got.exit, entries[len(entries)-1:], c.want)
		}
	}
}
