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

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/sshfront/keycode"
	"moniker/transport"
)

// recorded returns the cluster of peopled, with n1 started again and the record of acts.
func recorded(t *testing.T) *fake { return recordedAt(t, fsm.Newest) }

func recordedAt(t *testing.T, level uint64) *fake {
	f := peopled(t)
	f.again()
	f.ok(0, fsm.RaiseLevel{Level: level})
	f.ok(inc3, fsm.AddOperator{Identity: alice})
	return f
}

// A command that is not marked as a query is recorded before it does anything, and so are a backup
// and an export, which hand out secrets. All other queries propose nothing.
func TestEveryChangeIsRecorded(t *testing.T) {
	f := recorded(t)
	everyCommand(t, func(words []string) {
		before, index := len(f.State.Acts().Acts()), f.Index
		f.run(0, strings.Join(words, " "))
		acts := f.State.Acts().Acts()[before:]
		if !Changes(words) && words[0] != "backup" && !slices.Contains(words, "export") {
			if f.Index != index {
				t.Errorf("%q is a query and has changed something", words)
			}
			return
		}
		if len(acts) != 1 || !acts[0].Ended || acts[0].ID.Index != index+1 {
			t.Errorf("%q is recorded as %+v", words, acts)
			return
		}
		if got, _, _ := strings.Cut(acts[0].Command, " < "); strings.ReplaceAll(got, "'", "") != strings.Join(words, " ") {
			t.Errorf("%q is recorded as %s", words, got)
		}
	})
}

func TestAudit(t *testing.T) {
	f := recorded(t)
	f.call(Request{Args: strings.Fields("node promote n9"), Width: 80, UID: 1000, User: "carol"})
	f.pass(time.Hour)
	f.call(Request{Args: strings.Fields("--json ban add mallory --reason spam --for 2h"), Who: alice, Address: "192.0.2.7"})
	golden(t, f.run(0, "audit"), 0, ""+
		"TIME (UTC)  BY     FROM       NODE  RESULT  COMMAND                                 ERROR                 KEY\n"+
		"10:52:08    carol  socket     n1    failed  node promote n9                         there is no node n9.  uid:1000\n"+
		"11:52:08    alice  192.0.2.7  n1    done    ban add mallory --for 2h --reason spam  -                     SHA256:JKd708Me\n", "")
	golden(t, f.run(80, "audit --last 1"), 0, ""+
		"TIME (UTC)  BY     FROM       NODE  RESULT  COMMAND\n"+
		"11:52:08    alice  192.0.2.7  n1    done    ban add mallory --for 2h --reason...\n", "")
	golden(t, f.run(0, "audit --json"), 0, ""+
		`[{"time":"2026-01-06T10:52:08Z","by":null,"by_nick":null,"uid":1000,"user":"carol","address":null,"node":"n1","command":"node promote n9","exit_status":1,"error":"there is no node n9."},`+
		`{"time":"2026-01-06T11:52:08Z","by":"`+string(alice)+`","by_nick":"alice","uid":null,"user":null,"address":"192.0.2.7","node":"n1","command":"ban add mallory --for 2h --reason spam","exit_status":0,"error":null}]`+"\n", "")
	for line, want := range map[string]string{
		"": "node ban", "--last 1": "ban", "--last 9": "node ban", "--since 5m": "ban", "--since 2h": "node ban",
		"--since yesterday": "node ban", "--since 11:52:08": "ban", "--since 2026-01-06T11:00:00Z": "ban", "--since 2026-01-06T11:52:09Z": "",
		"--by Alice": "ban", "--by " + string(alice): "ban", "--by SHA256:JKd708Me": "ban", "--by carol": "node", "--by uid:1000": "node", "--by uid:1": "",
		"--by mallory": "", "--by carol --last 1": "node",
	} {
		got := f.run(0, "audit --json "+line)
		var acts []struct{ Command string }
		if err := json.Unmarshal([]byte(got.out), &acts); err != nil {
			t.Fatalf("audit %s: %v\n%s%s", line, err, got.out, got.err)
		}
		var found []string
		for _, a := range acts {
			name, _, _ := strings.Cut(a.Command, " ")
			found = append(found, name)
		}
		if strings.Join(found, " ") != want {
			t.Errorf("audit %s: %q, want %s", line, found, want)
		}
	}
	golden(t, f.run(0, "audit --since soon"), 2, "",
		"moniker: soon is not a date. Write it as in 2026-03-05.\n  Examples: 30min, 7d, or in UTC: yesterday, 2026-01-31, 2026-01-31T08:00\n")
	golden(t, f.run(0, "audit --last -1"), 2, "", "moniker: --last cannot be negative.\n  Usage: moniker admin audit\n")
}

func TestAuditNeedsUpgrade(t *testing.T) {
	f := empty(t)
	golden(t, f.run(80, "motd set hello"), 0, "", "")
	golden(t, f.run(80, "audit"), 1, "",
		"moniker: the cluster keeps no record of operators' commands before its upgrade.\n  When all nodes run this release: moniker admin upgrade\n")
}

// logs returns the commands of f, and what they log.
func (f *fake) logs(node Node) (*Commands, *bytes.Buffer) {
	var log bytes.Buffer
	config := f.config()
	config.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, DisableTime: true})
	return New(node, f, config), &log
}

// There is a line for each act, at every feature level, and none for a query.
func TestActsAreLogged(t *testing.T) {
	for name, f := range map[string]*fake{"level 1": peopled(t), "newest level": recorded(t)} {
		f.self = inc2
		f.ok(inc2, fsm.AddOperator{Identity: alice, Note: "again"})
		commands, log := f.logs(f)
		for _, r := range []Request{
			{Args: []string{"motd", "set", "hello all"}, Who: alice, Address: "192.0.2.7"}, {Args: []string{"nick", "list"}},
			{Args: []string{"node", "promote", "n9"}, UID: 1000, User: "carol"}, {Args: []string{"node", "promote"}},
		} {
			r.Stdout, r.Stderr = &bytes.Buffer{}, &bytes.Buffer{}
			run(t.Context(), commands, r)
		}
		want := "[INFO]  command of an operator: key=" + string(alice) + " from=192.0.2.7 name=alice command=\"motd set 'hello all'\" exit=0\n" +
			"[INFO]  command of an operator: uid=1000 name=carol command=\"node promote n9\" exit=1 error=\"there is no node n9.\"\n"
		if log.String() != want {
			t.Errorf("%s: got\n%swant\n%s", name, log, want)
		}
	}
}

// dying is a node that dies after it has proposed some commands.
type dying struct {
	*fake
	left int
}

func (d *dying) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	d.left--
	if d.left < 0 {
		return fsm.Answer{}, cluster.ErrUnknown
	}
	return d.fake.Propose(ctx, c)
}

func TestActOfDeadNodeStaysWithoutResult(t *testing.T) {
	for left, motd := range []string{"", "", "hello"} {
		f := recorded(t)
		commands, _ := f.logs(&dying{f, left})
		var errs bytes.Buffer
		exit := run(t.Context(), commands, Request{Args: []string{"motd", "set", "hello"}, Stderr: &errs})
		if got := f.State.Settings().Motd().Text; got != motd || exit != []int{3, 4, 0}[left] {
			t.Errorf("after %d proposals: exit status %d, the message is %q\n%s", left, exit, got, errs.String())
		}
		acts := f.State.Acts().Acts()
		if len(acts) != min(left, 1) || left > 0 && acts[0].Ended {
			t.Errorf("after %d proposals the record is %+v", left, acts)
		}
		if left > 0 {
			golden(t, f.run(80, "audit"), 0, ""+
				"TIME (UTC)  BY     FROM    NODE  RESULT     COMMAND         ERROR  KEY\n"+
				"10:52:08    uid:0  socket  n1    no result  motd set hello  -      uid:0\n", "")
		}
	}
}

// A command that cannot be recorded says so in the words in which it fails itself.
func TestOneReasonWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := recorded(t)
		f.proposeErr = cluster.ErrNoLeader
		const none = "moniker: no leader answered n1 within 5 s.\n  Nothing was changed. To see which nodes are up: moniker admin status\n"
		golden(t, f.run(80, "motd clear"), 3, "", none)
		f.proposeErr, f.hang = nil, true
		golden(t, f.run(80, "motd clear"), 3, "", none)
		f.hang = false
		if acts := f.State.Acts().Acts(); len(acts) > 0 {
			t.Errorf("the record has %+v", acts)
		}
	})
}

func TestSecretsAreNotRecorded(t *testing.T) {
	f := recorded(t)
	code := keycode.New()
	f.ok(inc2, fsm.OpenCode{Session: id.Session{Incarnation: inc2, Number: 0xc1}, Token: f.State.Lease().Name("alice").Token, Proof: code.Proof(f.State.Cluster())})
	commands, log := f.logs(f)
	try := func(args ...string) string {
		var out bytes.Buffer
		run(t.Context(), commands, Request{Args: args, Stdout: &out, Stderr: &out})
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
	for _, a := range f.State.Acts().Acts() {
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

func TestOddTextIsRecordedSafely(t *testing.T) {
	f := recorded(t)
	long := strings.Repeat("ü", 1000)
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"motd", "set", "a\x1b[31m\nb\u202e\xff\x00c"}, "motd set 'a b\ufffdc'"},
		{[]string{"motd", "set", long}, "motd set '" + strings.Repeat("ü", 493) + "..."},
		{append(strings.Fields(strings.Repeat("-o json ", 5000)), "motd", "clear"), "motd clear"},
	} {
		got := f.call(Request{Args: c.args})
		acts := f.State.Acts().Acts()
		if got.exit != 0 || len(acts) == 0 || acts[len(acts)-1].Command != c.want || len(c.want) > audit.MaxCommand {
			t.Errorf("%.50q: exit status %d, recorded as\n%+v, want\n%s", c.args, got.exit, acts[len(acts)-1:], c.want)
		}
	}
}
