package compat

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

const noArguments = "none"

// callRecorder invokes the binary through each of its interfaces, and records the exit statuses and the fields of
// JSON responses.
type callRecorder struct {
	t      *testing.T
	n1     *node
	id     string // replaces $id in arguments
	calls  listing
	fields jsonFieldTypes
}

// probeInterface exercises the binary and returns the listings of its public interface, keyed by file name.
func probeInterface(t *testing.T) map[string]listing {
	t.Helper()
	base := t.TempDir()
	c := &callRecorder{t: t, n1: newNode(t, base, "n1"), calls: listing{}, fields: jsonFieldTypes{}}
	c.n1.enablePush(t)
	c.n1.startOpen(t, program)
	c.callLocalAdmin("operator add", "$alice --note her")
	c.callSSHAdmin("setting set", "rate.burst 10000") // Avoid rate limiting.
	commands, slashCommands := c.listCommands(), c.listSlashCommands()
	settings, metrics := c.listSettings(), readMetrics(t, c.n1.metrics)
	hostCommands := c.listExecCommands()
	endWatch := c.startWatch()
	c.recordUserCalls()
	c.recordChatCalls()
	c.recordModerationCalls()
	c.recordExecCalls()
	c.recordClusterCalls()
	c.recordMembershipCalls(newNode(t, base, "n2"))
	c.recordTeamSyncCalls()
	endWatch()
	c.recordLevel5Calls()
	c.recordLevel6Calls()
	c.recordRollCalls()
	c.recordLevel7Calls()
	c.callLocalAdmin("status", "")
	c.callLocalAdmin("status", "--check")
	c.callLocalAdmin("status", "--strict")
	c.recordHTTPStatuses()
	c.recordLevel8Calls()
	c.n1.Stop(t, syscall.SIGTERM)
	c.callLocalAdmin("status", "")
	c.callLocalAdmin("status", "--check")
	c.callLocalAdmin("status", "--strict")
	c.recordOfflineCalls()
	c.recordArchiveRepairCalls()
	c.assertAllCommandsCalled(commands, slashCommands)
	return map[string]listing{
		"commands.txt": commands, "calls.txt": c.calls, "json.txt": c.fields.toListing(), "chat.txt": slashCommands,
		"settings.txt": settings, "metrics.txt": metrics, "host.txt": hostCommands,
	}
}

// recordInterruptedCall suspends the other voter so that an admin command blocks, and interrupts the command with
// SIGINT. It also records `admin status` before the other voter resumes.
func (c *callRecorder) recordInterruptedCall(other *node) {
	other.Signal(syscall.SIGSTOP)
	defer other.Signal(syscall.SIGCONT)
	p := startProcess(c.t, program, nil, "admin", "--dir", c.n1.Dir, "motd", "clear")
	rig.Eventually(c.t, waitTimeout, "the call is connected to the node", func() bool {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.Pid()))
		return slices.ContainsFunc(files, func(file string) bool {
			to, _ := os.Readlink(file)
			return strings.HasPrefix(to, "socket:")
		})
	})
	must(c.t, p.Stop(syscall.SIGINT, waitTimeout))
	c.recordResult("moniker", "admin motd clear", "^C", rig.Result{Exit: p.ExitCode()})
	c.callSSHAdmin("status", "")
}

// assertAllCommandsCalled fails the test for each admin or slash command that has no recorded call, because its
// response would go unchecked.
func (c *callRecorder) assertAllCommandsCalled(commands, slashCommands listing) {
	c.t.Helper()
	calls := strings.Join(slices.Collect(maps.Keys(c.calls)), "\n") + "\n"
	called := func(command string) bool {
		return regexp.MustCompile(regexp.QuoteMeta(command) + `\b`).MatchString(calls)
	}
	for command, typ := range commands {
		group := strings.Contains(strings.Join(slices.Collect(maps.Keys(commands)), "\n"), command+" ")
		if admin, ok := strings.CutPrefix(command, "moniker "); ok && typ == "command" && !group && strings.HasPrefix(admin, "admin ") && !called(admin) {
			c.t.Errorf("%s: no call of it is recorded: add one to calls_test.go", command)
		}
	}
	for command := range slashCommands {
		if !called(command) {
			c.t.Errorf("%s: no call of it is recorded: add one to calls_test.go", command)
		}
	}
}

// recordResult records the exit status of a call and, if the call asked for JSON, the field types of the response. If
// a repeated call has a different exit status, the new status is appended.
func (c *callRecorder) recordResult(prefix, command, args string, r rig.Result) rig.Result {
	call := strings.TrimSpace(prefix + " " + command + " " + args)
	exit := fmt.Sprintf("exit %d", r.Exit)
	if before, repeated := c.calls[call]; repeated && !strings.HasSuffix(before, exit) {
		exit = before + ", then " + exit
	}
	c.calls[call] = exit
	if strings.Contains(call, "json") {
		c.fields.add(command, r.Out)
	}
	return r
}

// expandArgs replaces $alice with the fingerprint of alice's key, $id with c.id, $uid with the local user ID, and
// $dir with the data directory of n1.
func (c *callRecorder) expandArgs(args string) string {
	return os.Expand(args, func(name string) string {
		switch name {
		case "id":
			return c.id
		case "uid":
			return fmt.Sprint(os.Getuid())
		case "dir":
			return c.n1.Dir
		}
		return fingerprint(name)
	})
}

// callLocalAdmin calls `moniker admin command args`.
func (c *callRecorder) callLocalAdmin(command, args string) rig.Result {
	c.t.Helper()
	return c.recordResult("moniker", "admin "+command, args, c.n1.Admin(c.t, strings.Fields(command+" "+c.expandArgs(args))...))
}

// callSSH calls `ssh HOST command args` as alice, who is an operator.
func (c *callRecorder) callSSH(command, args string) rig.Result {
	c.t.Helper()
	return c.recordResult("ssh HOST", command, args, sshExec(c.t, c.n1.SSH, "alice", command+" "+c.expandArgs(args)))
}

// callSSHAdmin calls `ssh HOST admin command args -o json` as alice. SSH is faster than starting a process for each
// call, and the node runs the command in the same way.
func (c *callRecorder) callSSHAdmin(command, args string) rig.Result {
	c.t.Helper()
	return c.callSSH("admin "+command, strings.TrimSpace(args+" -o json"))
}

// retryAdmin repeats an admin command until its exit status is 0, and records the result. Retries are needed because
// the cluster may have no leader during a membership change.
func (c *callRecorder) retryAdmin(command, args string) {
	c.t.Helper()
	var r rig.Result
	rig.Eventually(c.t, waitTimeout, command+" "+args+" succeeds", func() bool {
		r = sshExec(c.t, c.n1.SSH, "alice", "admin "+command+" "+args)
		return r.Exit == 0
	})
	c.recordResult("ssh HOST", "admin "+command, args, r)
}

// sendLines sends the lines as user in a new session and records the exit status, which is 0 if all lines are
// accepted.
func (c *callRecorder) sendLines(user string, lines ...string) {
	c.t.Helper()
	c.recordResult(user+">", strings.Join(lines, " ; "), "", runChatSession(c.t, c.n1.SSH, user, lines...))
}

// captureID sets c.id to the id of the first element of a JSON array in which the given field has the given value.
func (c *callRecorder) captureID(r rig.Result, field, value string) {
	c.t.Helper()
	var all []map[string]any
	if err := json.Unmarshal([]byte(r.Out), &all); err != nil {
		c.t.Fatalf("%v: %s", err, r)
	}
	for _, v := range all {
		if v[field] == value {
			c.id = v["id"].(string)
			return
		}
	}
	c.t.Fatalf("no %s is %s: %s", field, value, r)
}

// listSlashCommands returns the slash commands with their arguments, as /help shows them.
func (c *callRecorder) listSlashCommands() listing {
	l := listing{"/forget": ""} // The overview leaves it out while it is off.
	overview := runChatSession(c.t, c.n1.SSH, "alice", "/help")
	for _, command := range regexp.MustCompile(`(?:^|\s)(/[a-z]+)`).FindAllStringSubmatch(overview.Out, -1) {
		l[command[1]] = ""
	}
	var ask []string
	for command := range l {
		ask = append(ask, "/help "+command[1:])
	}
	for line := range strings.Lines(runChatSession(c.t, c.n1.SSH, "alice", ask...).Out) {
		command, arguments, _ := strings.Cut(line, " ")
		if _, ok := l[command]; ok {
			arguments, _, _ = strings.Cut(arguments, "  ")
			l[command] = cmp.Or(strings.TrimSpace(arguments), noArguments)
		}
	}
	return l
}

// listSettings returns all settings, with their types in the format that parseSettingBounds expects.
func (c *callRecorder) listSettings() listing {
	var all []struct{ Name, Value, Default, Min, Max string }
	r := c.callSSHAdmin("setting list", "")
	if err := json.Unmarshal([]byte(r.Out), &all); err != nil {
		c.t.Fatalf("setting list: %v: %s", err, r)
	}
	l := listing{}
	for _, s := range all {
		unit := "number"
		if strings.Trim(s.Max, "0123456789") != "" {
			unit = "duration"
		}
		l[s.Name] = fmt.Sprintf("%s from %s to %s, default %s", unit, s.Min, s.Max, s.Default)
	}
	return l
}

// readMetrics lists the metrics of a node with their types and labels.
func readMetrics(t *testing.T, addr string) listing {
	t.Helper()
	answer, err := http.Get("http://" + addr + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	label := regexp.MustCompile(`(\w+)="`)
	l, name := listing{}, ""
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); words[0] == "#" && words[1] == "TYPE" {
			name = words[2]
			l[name] = words[3]
		} else if words[0] != "#" {
			for _, m := range label.FindAllStringSubmatch(line, -1) {
				if !strings.Contains(l[name], " by "+m[1]) {
					l[name] += " by " + m[1]
				}
			}
		}
	}
	return l
}

// startWatch starts `admin watch`. The returned function stops the command and records its output.
func (c *callRecorder) startWatch() (end func()) {
	p := startProcess(c.t, program, nil, "admin", "--dir", c.n1.Dir, "watch", "-o", "json")
	rig.Eventually(c.t, waitTimeout, "watch shows a change", func() bool {
		sshExec(c.t, c.n1.SSH, "alice", "admin setting set rate.burst 9998")
		return p.Out.String() != ""
	})
	return func() {
		sshExec(c.t, c.n1.SSH, "alice", "admin setting set rate.burst 9999")
		rig.Eventually(c.t, waitTimeout, "watch shows the last change", func() bool { return strings.Contains(p.Out.String(), `"9999"`) })
		must(c.t, p.Stop(syscall.SIGINT, waitTimeout))
		c.recordResult("moniker", "admin watch", "-o json", rig.Result{Exit: p.ExitCode(), Out: p.Out.String(), Err: p.Err.String()})
	}
}

// recordUserCalls records the commands that deal with users and nicknames.
func (c *callRecorder) recordUserCalls() {
	openIdleSession(c.t, c.n1, "alice")
	c.sendLines("alice", "/away lunch")
	leave := openIdleSession(c.t, c.n1, "bob")
	c.callSSH("who", "")
	c.callSSH("who", "--json")
	c.callSSH("help", "")
	c.callSSH("nonsense", "")
	c.callSSHAdmin("session list", "")
	leave()
	c.callLocalAdmin("operator add", "$dave")
	c.callSSHAdmin("operator add", "$erin")
	c.callSSHAdmin("operator list", "")
	c.callSSHAdmin("operator remove", "$dave")

	openIdleSession(c.t, c.n1, "carol")
	c.callLocalAdmin("nick list", "--json")
	c.callLocalAdmin("nick list", "--stale")
	c.callSSHAdmin("nick show", "alice")
	c.callSSHAdmin("nick show", "nobody")
	c.callSSHAdmin("nick register", "alice")
	c.callSSHAdmin("nick list", "")
	c.callSSHAdmin("nick unregister", "alice")
	c.callSSHAdmin("nick reserve", "team $alice")
	c.callSSHAdmin("nick rename", "carol caroline")
	c.callSSHAdmin("nick refuse", "eve")
	c.callSSHAdmin("nick refused", "")
	c.callSSHAdmin("nick permit", "eve")
	c.callSSHAdmin("message delete", "caroline --yes")
	c.sendLines("alice", "/release team", "/help release")
	c.callSSHAdmin("nick history", "carol")
	c.captureID(c.callSSHAdmin("session list", ""), "nick", "caroline")
	c.callSSHAdmin("session kick", "$id")
	c.callSSHAdmin("nick release", "caroline")
	c.callSSHAdmin("setting set", "guests 1")
	openIdleSession(c.t, c.n1, guest)
	c.captureID(c.callSSHAdmin("session list", ""), "nick", guest)
	c.callSSHAdmin("session kick", "$id")
}

// recordChatCalls records the slash commands for rooms and messages, and every option of /set.
func (c *callRecorder) recordChatCalls() {
	c.sendLines("bob", "hello", "/me waves", "/edit 1 hello there", "/delete 1", "hello again")
	c.sendLines("alice", "/react bob tada", "/query bob", "between us", "/query", "/msg bob and this")
	c.sendLines("bob", "/query alice", "/reply yes")
	c.sendLines("alice", "/join #ops", "hello", "/topic disks", "/slow 10s", "/private", "/invite bob", "/open")
	c.sendLines("alice", "/join #ops", "/registered", "/registered off")
	c.sendLines("alice", "/join #ops", "/readonly", "/readonly off", "/keep 30d", "/keep default")
	c.sendLines("bob", "/hostkey")
	c.sendLines("bob", "/join #alone", "@all hello", "/rollcall", "/part")
	c.sendLines("bob", "/next", "/mentions")
	c.sendLines("bob", "/notify #lobby mentions", "/notify nothing", "/notify all", "/notify")
	c.sendLines("bob", "/raw")
	c.sendLines("bob", "/pick")
	c.sendLines("bob", "/search hello", "/search more")
	c.sendLines("bob", "/private #den", "a/b", "/edit s|a/b|c|", "/delete", "/part")
	c.sendLines("bob", "/history", "/search hello", "/search all hello", "/names", "/who", "/whois alice", "/rooms", "/cluster", "/motd", "/bans")
	c.sendLines("bob", "/search hello from:bob in:#lobby after:2d", "/context 1", "/history #lobby 5", "/history @alice")
	c.sendLines("bob", "/focus #lobby", "/focus off", "/ignore alice", "/ignore", "/unignore alice", "/away", "/back")
	c.sendLines("bob", "/register", "/unregister", "/key", "/key add", "/nick bobby")
	c.sendLines("bob", "/join #ops", "/part", "/quit")
	for _, value := range []string{
		"bell on", "bell mentions", "bell off", "joins on", "joins off", "clock on", "clock seconds",
		"clock off", "zone Europe/Berlin", "lang zh", "lang en", "tz UTC",
		"private known", "private registered", "private everyone",
		"colour on", "colour off", "theme auto", "theme light", "theme dark", "theme mono", "markdown on", "markdown off", "emoji on", "emoji off",
		"keywords deploy", "keywords -", "desktop on", "desktop osc9", "desktop osc99", "desktop osc777", "desktop off",
		"preview on", "preview off", "title on", "title off",
		"pronouns they", "bio hello", "bio -",
	} {
		c.sendLines("bob", "/set "+value)
	}
	c.sendLines("bob", "/set bell perhaps")
}

// recordModerationCalls records the commands for bans, mutes, the allowlist and erasure.
func (c *callRecorder) recordModerationCalls() {
	c.sendLines("mallory", "hello", "/join #ops")
	c.sendLines("dave", "/join #ops")
	c.sendLines("bob", "/join #ops")
	c.sendLines("alice", "/join #ops", "/op bob", "/deop bob", "/mute bob", "/unmute bob", "/mute mallory 1h again", "/ban mallory 1h again", "/bans", "/kick bob")
	c.sendLines("alice", "/join #ops", "/ban dave", "/mute bob")
	c.callSSHAdmin("room keep", "#ops 30d --yes")
	c.callSSHAdmin("room list", "")
	c.callSSHAdmin("room list", "--closed")
	c.callSSHAdmin("room export", "#lobby --since 2020-01-01 --until 2100-01-01")
	c.callSSHAdmin("person export", "alice --since 2020-01-01 --until 2100-01-01")
	c.callSSHAdmin("setting set", "retention.age 1y --yes")
	c.callSSHAdmin("room show", "#lobby")
	c.callSSHAdmin("room show", "#ops")
	c.callSSHAdmin("room show", "#nothing")
	c.sendLines("alice", "/join #ops", "/unban mallory", "/unmute mallory")
	for _, command := range []string{"ban", "mute"} {
		c.callLocalAdmin(command+" add", "mallory -o json")
		c.callSSHAdmin(command+" list", "")
		c.callSSHAdmin(command+" add", "mallory --for 2h --reason spam")
		c.callSSHAdmin(command+" add", "$frank")
		c.callSSHAdmin(command+" list", "")
		c.callSSHAdmin(command+" remove", "mallory")
		c.callSSHAdmin(command+" remove", "mallory")
	}
	c.callSSHAdmin("ban add", "192.0.2.0/24 --dry-run")
	c.callSSHAdmin("ban add", "192.0.2.0/24 --yes")
	c.callSSHAdmin("ban add", "192.0.2.0/24")
	c.callSSHAdmin("ban list", "")
	c.callLocalAdmin("allow add", "$bob --note his")
	c.callSSHAdmin("allow add", "$frank")
	c.callSSHAdmin("allow list", "")
	c.callSSHAdmin("allow remove", "$frank")
	c.callSSHAdmin("allow sync", "") // Stdin is empty.
	c.callSSHAdmin("allow add", "$dave $erin")
	c.callSSHAdmin("allow remove", "$dave $erin")
	c.callSSHAdmin("key add", "bob $phone")
	c.sendLines("bob", "/key") // Log in, so that one of the keys has a last login time.
	c.callSSHAdmin("key list", "bob")
	c.callSSHAdmin("key remove", "bob $phone")
	c.callSSHAdmin("bot add", "bob")
	c.callSSHAdmin("bot list", "")
	c.callSSHAdmin("bot remove", "bob")
	c.sendLines("alice", "/delete mallory all")
	c.callSSHAdmin("message delete", "bob --room #lobby --yes")
	c.sendLines("zoe", "/join #zoo", "soon gone", "/forget")
	c.callSSHAdmin("setting set", "forget 1")
	c.sendLines("zoe", "/forget")
	c.callSSHAdmin("room delete", "#zoo")
	c.callSSHAdmin("room delete", "#zoo --closed --yes")
	c.callSSHAdmin("room delete", "#zoo --yes")
	c.callSSHAdmin("person forget", "zoe --yes")
	c.callSSHAdmin("room default", "#announce")
	c.callSSHAdmin("room default", "#announce --off")
}

// recordTeamSyncCalls records `admin team sync`. The command enables the allowlist, so only alice and two new users
// can log in afterwards.
func (c *callRecorder) recordTeamSyncCalls() {
	c.id = writeTeamFile(c.t, "alice", "yara")
	c.callSSHAdmin("team sync", "") // Stdin is empty.
	c.callLocalAdmin("team sync", "$id --dry-run -o json").Want(c.t, 0)
	c.callLocalAdmin("team sync", "$id --yes -o json").Want(c.t, 0)
	c.callLocalAdmin("team sync", "$id").Want(c.t, 0)
	c.callSSHAdmin("team list", "")
	c.callSSHAdmin("nick show", "yara")
	c.callSSHAdmin("nick list", "")
	c.callSSHAdmin("nick release", "yara")
	c.callSSHAdmin("nick unregister", "yara")
	c.sendLines("yara", "/unregister")
	c.sendLines("stranger", "hello")
	c.callSSH("whois --json", "yara") // The fields are listed apart from those of whois, whose user is always away.
	c.callSSH("whois --json", "mallory")
	c.callSSHAdmin("setting set", "forget 0")
	c.sendLines("yara", "/forget")
	c.id = filepath.Join(c.t.TempDir(), "keys")
	must(c.t, os.WriteFile(c.id, []byte(fingerprint("alice")+"\n"+fingerprint("yara")+"\n"+fingerprint("stranger")), 0o600))
	c.callLocalAdmin("allow sync", "$id --dry-run -o json")
	c.callLocalAdmin("allow sync", "$id")
	c.callLocalAdmin("allow sync", "$id --yes -o json")
}

// recordArchiveRepairCalls records `admin archive` on a node that has lost a message.
func (c *callRecorder) recordArchiveRepairCalls() {
	n, _, intactBackup := newNodeWithDamagedArchive(c.t, program, program)
	n.start(c.t, program)
	c.id = intactBackup
	for _, call := range [][2]string{
		{"archive check", ""}, // The JSON of this call would depend on whether the node has found the damage by itself.
		{"archive check", "-o json"},
		{"status", "--strict"},
		{"archive accept-loss", ""},
		{"archive accept-loss", "--yes -o json"},
		{"archive fill", "--from $id --yes -o json"},
		{"archive check", ""},
	} {
		r := n.Admin(c.t, strings.Fields(call[0]+" "+c.expandArgs(call[1]))...)
		c.recordResult("after damage: moniker", "admin "+call[0], call[1], r)
	}
}

// recordExecCalls records the `ssh HOST` commands that need no terminal.
func (c *callRecorder) recordExecCalls() {
	c.callSSH("join", "builds")
	c.callSSH("send", "builds the build is green")
	c.callSSH("send", "@mallory between us")
	c.callSSH("send", "@nobody hello")
	c.callSSH("send", "")
	c.callSSH("send", "--reply 1-1 builds to no message")
	c.sendLines("alice", "/join #builds", "/topic what CI says", "/me waves", "helo", "/edit hello")
	c.sendLines("dave", "/join #builds", "/react alice tada", "wrong", "/delete")
	for _, form := range []string{"", "--json "} {
		c.callSSH("tail", form+"-n 5 builds")
		c.callSSH("history", form+"builds")
		c.callSSH("history", form+"@mallory")
		c.callSSH("history", form+"--before 999999-1 --since 2020 --until today builds")
		c.callSSH("search", form+"-n 5 --before 999999-1 in:#builds")
		c.callSSH("mentions", form+"--after 1-1")
		c.callSSH("rooms", form)
		c.callSSH("whois", form+"alice")
	}
	var sent struct{ ID string }
	must(c.t, json.Unmarshal([]byte(c.callSSH("send", "--json --id first --markdown builds a question").Out), &sent))
	c.id = sent.ID
	c.callSSH("send", "--json --reply $id builds an answer")
	c.callSSH("tail", "--raw --after $id builds")
	c.callSSH("history", "--json --after $id builds")
	c.callSSH("who --jsonl", "")
	c.fields.add("export", c.callSSH("export", "").Out)
	c.callSSH("whois", "nobody")
	c.callSSH("part", "builds")
	c.callSSH("tail", "nothing")
	c.callSSH("help", "send")
}

// recordHTTPStatuses records the HTTP status of each monitoring endpoint.
func (c *callRecorder) recordHTTPStatuses() {
	for _, path := range []string{"/", "/healthz", "/readyz", "/metrics"} {
		answer, err := http.Get("http://" + c.n1.metrics + path)
		must(c.t, err)
		answer.Body.Close()
		c.calls["GET "+path] = answer.Status
	}
}

// recordOfflineCalls records the commands that need no running node. n1 must be stopped.
func (c *callRecorder) recordOfflineCalls() {
	for _, args := range []string{
		"version", "--version", "nonsense", "completion bash", "serve", "recover", "recover --dir $dir --yes", "chat",
		"restore --dir $dir.new --name n1 --ssh 127.0.0.1:1 --peer 127.0.0.1:2",
		"restore --dir $dir.new --name n1 --ssh 127.0.0.1:1 --peer 127.0.0.1:2 --from $dir/node.json", "restore --check $dir.backup",
		"chat alice@127.0.0.1:1", "chat --print-config alice@127.0.0.1:1,127.0.0.1:2", "irc", "webhook",
		"chat --print-config -4 -J 127.0.0.1:2 -o ConnectTimeout=5 alice@127.0.0.1:1", "chat --print-config -6 alice@[::1]:1",
		"serve --dir $dir --push http://127.0.0.1:1/topic",
	} {
		c.recordResult("moniker", args, "", run(c.t, program, strings.Fields(c.expandArgs(args))...))
	}
}

// recordClusterCalls records the admin commands that apply to the whole cluster.
func (c *callRecorder) recordClusterCalls() {
	c.callSSHAdmin("motd show", "")
	c.callLocalAdmin("motd set", "hello")
	c.callSSHAdmin("motd show", "")
	c.callSSHAdmin("motd set", "bye")
	c.callSSHAdmin("motd show", "")
	c.callSSHAdmin("motd clear", "")
	c.callLocalAdmin("setting set", "lease.ttl 20s")
	c.callSSHAdmin("setting get", "lease.ttl")
	c.callSSHAdmin("setting set", "lease.ttl 1s")
	c.callSSHAdmin("setting set", "lease.ttl soon")
	c.callSSHAdmin("setting set", "limit.rooms 40")
	c.callSSHAdmin("setting get", "limit.rooms")
	c.callSSHAdmin("setting get", "limit.names")
	c.callSSHAdmin("setting list", "")
	c.callLocalAdmin("upgrade", "")
	c.callSSHAdmin("upgrade", "")
	c.callLocalAdmin("card", "--json")
	c.callLocalAdmin("hostkey show", "--json")
	c.callLocalAdmin("hostkey rotate", "--json")
	c.callLocalAdmin("hostkey pending", "--json")
	c.callSSHAdmin("hostkey rotate", "--finish")
	c.callSSHAdmin("hostkey rotate", "--finish --yes")
	c.callLocalAdmin("ca rotate", "--json")
	c.callLocalAdmin("ca show", "--json")
	c.callLocalAdmin("audit", "--last 1 --json")
	c.callSSHAdmin("audit", "--by uid:$uid --since 1h")
	c.callSSHAdmin("audit", "")
}

// recordMembershipCalls records the admin commands that manage nodes. It adds n2 to the cluster and removes it again.
func (c *callRecorder) recordMembershipCalls(n2 *node) {
	c.callSSHAdmin("node remove", "n1") // n1 is the only node.
	c.callSSHAdmin("node remove", "n1 --yes")
	c.callSSHAdmin("node remove", "n1 --accept-loss")
	c.callLocalAdmin("token create", "")
	c.captureID(c.callSSHAdmin("token list", ""), "role", "voter")
	c.callSSHAdmin("token revoke", "$id")
	n2.join(c.t, program, c.n1, "--non-voter", "--ttl", "10m")
	c.callSSHAdmin("token create", "--non-voter --ttl 10m")
	c.callSSHAdmin("token list", "")
	c.callSSHAdmin("node list", "")
	rig.Eventually(c.t, waitTimeout, "n1 reports the text that earlier calls have erased", func() bool {
		return strings.Contains(sshExec(c.t, c.n1.SSH, "alice", "admin status -o json").Out, `"erased_text_since":"`)
	})
	c.callSSHAdmin("status", "")
	c.callSSHAdmin("node promote", "n2")
	c.retryAdmin("node lead", "n2") // The command fails until n2 has caught up and can vote.
	c.retryAdmin("node lead", "n1")
	c.recordInterruptedCall(n2)
	c.callLocalAdmin("backup", "")
	c.callLocalAdmin("backup", "--without-archive")
	c.callLocalAdmin("backup", "--to $dir.backup")
	c.callSSHAdmin("archive check", "")
	c.callLocalAdmin("archive fill", "--from $dir.backup -o json")
	c.callSSHAdmin("archive accept-loss", "--yes")
	c.retryAdmin("node demote", "n2")
	c.callSSHAdmin("token secret set", "") // n1 has no cluster secret.
	c.callSSHAdmin("token secret revoke", "")
	c.retryAdmin("node remove", "n2")
	c.callSSHAdmin("token secret show", "")
	c.callSSHAdmin("token secret permit", "n2")
}
