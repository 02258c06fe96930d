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

	"golang.org/x/crypto/ssh"

	"moniker/test/rig"
)

const noArguments = "none"

// caller calls the program in all its ways, and notes the exit statuses and the
// fields of JSON answers.
type caller struct {
	t      *testing.T
	n1     *node
	id     string // replaces $id in arguments
	calls  list
	fields fields
}

// readInterface lists what the program offers, by the names of the parts.
func readInterface(t *testing.T) map[string]list {
	t.Helper()
	base := t.TempDir()
	c := &caller{t: t, n1: newNode(t, base, "n1"), calls: list{}, fields: fields{}}
	c.n1.start(t, program, "--init")
	c.local("operator add", "$alice --note her")
	c.admin("setting set", "rate.burst 10000") // nobody is slowed down
	commands, slashCommands := c.commands(), c.slashCommands()
	settings, metrics := c.settings(), readMetrics(t, c.n1.metrics)
	hostCommands := c.hostCommands()
	endWatch := c.watch()
	c.users()
	c.rooms()
	c.bans()
	c.scripts()
	c.cluster()
	c.members(newNode(t, base, "n2"))
	c.team()
	endWatch()
	c.local("status", "")
	c.local("status", "--check")
	c.local("status", "--strict")
	c.pages()
	c.n1.stop(t, syscall.SIGTERM)
	c.local("status", "")
	c.local("status", "--check")
	c.local("status", "--strict")
	c.withoutNode()
	c.checkComplete(commands, slashCommands)
	return map[string]list{
		"commands.txt": commands, "calls.txt": c.calls, "json.txt": c.fields.list(), "chat.txt": slashCommands,
		"settings.txt": settings, "metrics.txt": metrics, "host.txt": hostCommands,
	}
}

// interrupted makes a call that cannot be answered, because the other voter does not
// take part, and stops waiting. It looks at the status before the other one goes on.
func (c *caller) interrupted(other *node) {
	other.Signal(syscall.SIGSTOP)
	defer other.Signal(syscall.SIGCONT)
	p := start(c.t, program, nil, "admin", "--dir", c.n1.dir, "motd", "clear")
	rig.Eventually(c.t, deadline, "the call is connected to the node", func() bool {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.Pid()))
		return slices.ContainsFunc(files, func(file string) bool {
			to, _ := os.Readlink(file)
			return strings.HasPrefix(to, "socket:")
		})
	})
	must(c.t, p.Stop(syscall.SIGINT, deadline))
	c.note("moniker", "admin motd clear", "^C", rig.Result{Exit: p.Exit()})
	c.admin("status", "")
}

// checkComplete fails the test for commands that it does not call, because nothing
// would be known of their answers.
func (c *caller) checkComplete(commands, slashCommands list) {
	c.t.Helper()
	calls := strings.Join(slices.Collect(maps.Keys(c.calls)), "\n") + "\n"
	called := func(command string) bool {
		return regexp.MustCompile(regexp.QuoteMeta(command) + `\b`).MatchString(calls)
	}
	for command, typ := range commands {
		group := strings.Contains(strings.Join(slices.Collect(maps.Keys(commands)), "\n"), command+" ")
		if admin, ok := strings.CutPrefix(command, "moniker "); ok && typ == "command" && !group && strings.HasPrefix(admin, "admin ") && !called(admin) {
			c.t.Errorf("%s: no call of it is recorded", command)
		}
	}
	for command := range slashCommands {
		if !called(command) {
			c.t.Errorf("%s: no call of it is recorded", command)
		}
	}
}

// note stores how a call ended and, if it was to answer in JSON, the types of the
// answer. A call that is made again may end differently.
func (c *caller) note(door, command, args string, r rig.Result) rig.Result {
	call := strings.TrimSpace(door + " " + command + " " + args)
	exit := fmt.Sprintf("exit %d", r.Exit)
	if before, again := c.calls[call]; again && !strings.HasSuffix(before, exit) {
		exit = before + ", then " + exit
	}
	c.calls[call] = exit
	if strings.Contains(call, "json") {
		c.fields.add(command, r.Out)
	}
	return r
}

// expand replaces $alice by the fingerprint of alice's key, $id by c.id, $uid by the number of the
// local user, and $dir by the folder of n1.
func (c *caller) expand(args string) string {
	return os.Expand(args, func(name string) string {
		switch name {
		case "id":
			return c.id
		case "uid":
			return fmt.Sprint(os.Getuid())
		case "dir":
			return c.n1.dir
		}
		return fingerprint(name)
	})
}

// local calls `moniker admin command args`.
func (c *caller) local(command, args string) rig.Result {
	c.t.Helper()
	return c.note("moniker", "admin "+command, args, c.n1.admin(c.t, strings.Fields(command+" "+c.expand(args))...))
}

// ssh calls `ssh HOST command args` as alice, who is an operator.
func (c *caller) ssh(command, args string) rig.Result {
	c.t.Helper()
	return c.note("ssh HOST", command, args, execute(c.t, c.n1.ssh, "alice", command+" "+c.expand(args)))
}

// admin calls `ssh HOST admin command args -o json` as alice. That is quicker than a
// process for each call, and the node runs them alike.
func (c *caller) admin(command, args string) rig.Result {
	c.t.Helper()
	return c.ssh("admin "+command, strings.TrimSpace(args+" -o json"))
}

// succeeds repeats an admin command until its exit status is 0, because a cluster whose
// nodes change has no leader at times.
func (c *caller) succeeds(command, args string) {
	c.t.Helper()
	var r rig.Result
	rig.Eventually(c.t, deadline, command+" "+args+" succeeds", func() bool {
		r = execute(c.t, c.n1.ssh, "alice", "admin "+command+" "+args)
		return r.Exit == 0
	})
	c.note("ssh HOST", "admin "+command, args, r)
}

// says has a user type lines in a session of its own. The exit status is 0 if all are
// accepted.
func (c *caller) says(user string, lines ...string) {
	c.t.Helper()
	c.note(user+">", strings.Join(lines, " ; "), "", chat(c.t, c.n1.ssh, user, lines...))
}

// take sets c.id to the id of the first element of a JSON answer whose field has a
// value.
func (c *caller) take(r rig.Result, field, value string) {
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

// slashCommands lists the commands of the chat with their arguments, as /help shows
// them.
func (c *caller) slashCommands() list {
	l := list{}
	overview := chat(c.t, c.n1.ssh, "alice", "/help")
	for _, command := range regexp.MustCompile(`(?:^|\s)(/[a-z]+)`).FindAllStringSubmatch(overview.Out, -1) {
		l[command[1]] = ""
	}
	var ask []string
	for command := range l {
		ask = append(ask, "/help "+command[1:])
	}
	for line := range strings.Lines(chat(c.t, c.n1.ssh, "alice", ask...).Out) {
		command, arguments, _ := strings.Cut(line, " ")
		if _, ok := l[command]; ok {
			arguments, _, _ = strings.Cut(arguments, "  ")
			l[command] = cmp.Or(strings.TrimSpace(arguments), noArguments)
		}
	}
	return l
}

// settings lists all settings. Their types are in the form that bounds reads.
func (c *caller) settings() list {
	var all []struct{ Name, Value, Default, Min, Max string }
	r := c.admin("setting list", "")
	if err := json.Unmarshal([]byte(r.Out), &all); err != nil {
		c.t.Fatalf("setting list: %v: %s", err, r)
	}
	l := list{}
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
func readMetrics(t *testing.T, addr string) list {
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
	l, name := list{}, ""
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

// watch starts `admin watch`. The function that it returns ends it and notes what it
// showed.
func (c *caller) watch() (end func()) {
	p := start(c.t, program, nil, "admin", "--dir", c.n1.dir, "watch", "-o", "json")
	rig.Eventually(c.t, deadline, "watch shows a change", func() bool {
		execute(c.t, c.n1.ssh, "alice", "admin setting set rate.burst 9998")
		return p.Out.String() != ""
	})
	return func() {
		execute(c.t, c.n1.ssh, "alice", "admin setting set rate.burst 9999")
		rig.Eventually(c.t, deadline, "watch shows the last change", func() bool { return strings.Contains(p.Out.String(), `"9999"`) })
		must(c.t, p.Stop(syscall.SIGINT, deadline))
		c.note("moniker", "admin watch", "-o json", rig.Result{Exit: p.Exit(), Out: p.Out.String(), Err: p.Err.String()})
	}
}

// users makes the calls about users and their names.
func (c *caller) users() {
	stay(c.t, c.n1, "alice")
	c.says("alice", "/away lunch")
	leave := stay(c.t, c.n1, "bob")
	c.ssh("who", "")
	c.ssh("who", "--json")
	c.ssh("help", "")
	c.ssh("nonsense", "")
	c.admin("session list", "")
	leave()
	c.local("operator add", "$dave")
	c.admin("operator add", "$erin")
	c.admin("operator list", "")
	c.admin("operator remove", "$dave")

	stay(c.t, c.n1, "carol")
	c.local("nick list", "--json")
	c.local("nick list", "--stale")
	c.admin("nick show", "alice")
	c.admin("nick show", "nobody")
	c.admin("nick register", "alice")
	c.admin("nick list", "")
	c.admin("nick unregister", "alice")
	c.admin("nick reserve", "team $alice")
	c.admin("nick rename", "carol caroline")
	c.admin("nick refuse", "eve")
	c.admin("nick refused", "")
	c.admin("nick permit", "eve")
	c.admin("message delete", "caroline")
	c.says("alice", "/release team", "/help release")
	c.admin("nick history", "carol")
	c.take(c.admin("session list", ""), "nick", "caroline")
	c.admin("session kick", "$id")
	c.admin("nick release", "caroline")
	c.admin("setting set", "guests 1")
	stay(c.t, c.n1, guest)
	c.take(c.admin("session list", ""), "nick", guest)
	c.admin("session kick", "$id")
}

// rooms types slash commands, and sets all that /set knows.
func (c *caller) rooms() {
	c.says("bob", "hello", "/me waves", "/edit 1 hello there", "/delete 1", "hello again")
	c.says("alice", "/react bob tada", "/query bob", "between us", "/query", "/msg bob and this")
	c.says("bob", "/query alice", "/reply yes")
	c.says("alice", "/join #ops", "hello", "/topic disks", "/slow 10s", "/private", "/invite bob", "/open")
	c.says("alice", "/join #ops", "/registered", "/registered off")
	c.says("alice", "/join #ops", "/readonly", "/readonly off", "/keep 30d", "/keep default")
	c.says("bob", "/hostkey")
	c.says("bob", "/next", "/mentions")
	c.says("bob", "/notify #lobby mentions", "/notify nothing", "/notify all", "/notify")
	c.says("bob", "/raw")
	c.says("bob", "/pick")
	c.says("bob", "/history", "/search hello", "/search all hello", "/names", "/who", "/whois alice", "/rooms", "/cluster", "/motd", "/bans")
	c.says("bob", "/search hello from:bob in:#lobby after:2d", "/context 1", "/history #lobby 5", "/history @alice")
	c.says("bob", "/focus #lobby", "/focus off", "/ignore alice", "/ignore", "/unignore alice", "/away", "/back")
	c.says("bob", "/register", "/unregister", "/key", "/key add", "/nick bobby")
	c.says("bob", "/join #ops", "/part", "/quit")
	for _, value := range []string{
		"bell on", "bell mentions", "bell off", "joins on", "joins off", "clock on", "clock seconds", "clock off", "zone Europe/Berlin", "lang zh", "lang en", "tz UTC",
		"private known", "private registered", "private everyone",
		"colour on", "colour off", "theme auto", "theme light", "theme dark", "theme mono", "markdown on", "markdown off", "emoji on", "emoji off",
		"keywords deploy", "keywords -", "desktop on", "desktop osc9", "desktop osc99", "desktop osc777", "desktop off",
		"preview on", "preview off", "title on", "title off",
		"pronouns they", "bio hello", "bio -",
	} {
		c.says("bob", "/set "+value)
	}
	c.says("bob", "/set bell perhaps")
}

// bans makes the calls that keep users out or silent.
func (c *caller) bans() {
	c.says("mallory", "hello", "/join #ops")
	c.says("dave", "/join #ops")
	c.says("bob", "/join #ops")
	c.says("alice", "/join #ops", "/op bob", "/deop bob", "/mute bob", "/unmute bob", "/mute mallory 1h again", "/ban mallory 1h again", "/bans", "/kick bob")
	c.says("alice", "/join #ops", "/ban dave", "/mute bob")
	c.admin("room keep", "#ops 30d --yes")
	c.admin("room list", "")
	c.admin("room list", "--closed")
	c.admin("room export", "#lobby --since 2020-01-01 --until 2100-01-01")
	c.admin("person export", "alice --since 2020-01-01 --until 2100-01-01")
	c.admin("setting set", "retention.age 1y --yes")
	c.admin("room show", "#lobby")
	c.admin("room show", "#ops")
	c.admin("room show", "#nothing")
	c.says("alice", "/join #ops", "/unban mallory", "/unmute mallory")
	for _, command := range []string{"ban", "mute"} {
		c.local(command+" add", "mallory -o json")
		c.admin(command+" list", "")
		c.admin(command+" add", "mallory --for 2h --reason spam")
		c.admin(command+" add", "$frank")
		c.admin(command+" list", "")
		c.admin(command+" remove", "mallory")
		c.admin(command+" remove", "mallory")
	}
	c.admin("ban add", "192.0.2.0/24 --dry-run")
	c.admin("ban add", "192.0.2.0/24 --yes")
	c.admin("ban add", "192.0.2.0/24")
	c.admin("ban list", "")
	c.local("allow add", "$bob --note his")
	c.admin("allow add", "$frank")
	c.admin("allow list", "")
	c.admin("allow remove", "$frank")
	c.admin("allow sync", "") // without input
	c.admin("allow add", "$dave $erin")
	c.admin("allow remove", "$dave $erin")
	c.admin("key add", "bob $phone")
	c.says("bob", "/key") // so that one of the keys has a last login
	c.admin("key list", "bob")
	c.admin("key remove", "bob $phone")
	c.admin("bot add", "bob")
	c.admin("bot list", "")
	c.admin("bot remove", "bob")
	c.says("alice", "/delete mallory all")
	c.admin("message delete", "bob --room #lobby")
	c.says("zoe", "/join #zoo", "soon gone", "/forget")
	c.admin("room delete", "#zoo")
	c.admin("room delete", "#zoo --closed --yes")
	c.admin("room delete", "#zoo --yes")
	c.admin("person forget", "zoe --yes")
}

// team turns the allowlist on, so that only alice and a new colleague can log in afterwards.
func (c *caller) team() {
	line := func(user string) string {
		return user + " " + string(ssh.MarshalAuthorizedKey(rig.Key(user).PublicKey()))
	}
	c.id = filepath.Join(c.t.TempDir(), "team")
	must(c.t, os.WriteFile(c.id, []byte(line("alice")+line("yara")), 0o600))
	c.admin("team sync", "") // without input
	c.local("team sync", "$id --dry-run -o json").Want(c.t, 0)
	c.local("team sync", "$id --yes -o json").Want(c.t, 0)
	c.local("team sync", "$id").Want(c.t, 0)
}

// scripts makes the calls of `ssh HOST` that need no terminal.
func (c *caller) scripts() {
	c.ssh("join", "builds")
	c.ssh("send", "builds the build is green")
	c.ssh("send", "@mallory between us")
	c.ssh("send", "@nobody hello")
	c.ssh("send", "")
	c.ssh("send", "--reply 1-1 builds to no message")
	c.says("alice", "/join #builds", "/topic what CI says", "/me waves", "helo", "/edit hello")
	c.says("dave", "/join #builds", "/react alice tada", "wrong", "/delete")
	for _, form := range []string{"", "--json "} {
		c.ssh("tail", form+"-n 5 builds")
		c.ssh("history", form+"builds")
		c.ssh("history", form+"@mallory")
		c.ssh("history", form+"--before 999999-1 --since 2020 --until today builds")
		c.ssh("search", form+"-n 5 --before 999999-1 in:#builds")
		c.ssh("mentions", form+"--after 1-1")
		c.ssh("rooms", form)
		c.ssh("whois", form+"alice")
	}
	var sent struct{ ID string }
	must(c.t, json.Unmarshal([]byte(c.ssh("send", "--json --id first --markdown builds a question").Out), &sent))
	c.id = sent.ID
	c.ssh("send", "--json --reply $id builds an answer")
	c.ssh("tail", "--raw --after $id builds")
	c.ssh("history", "--json --after $id builds")
	c.ssh("who --jsonl", "")
	c.fields.add("export", c.ssh("export", "").Out)
	c.ssh("whois", "nobody")
	c.ssh("part", "builds")
	c.ssh("tail", "nothing")
	c.ssh("help", "send")
}

// pages records the statuses that monitoring gets over HTTP.
func (c *caller) pages() {
	for _, path := range []string{"/", "/healthz", "/readyz", "/metrics"} {
		answer, err := http.Get("http://" + c.n1.metrics + path)
		must(c.t, err)
		answer.Body.Close()
		c.calls["GET "+path] = answer.Status
	}
}

// withoutNode makes the calls that need no running node. n1 has stopped.
func (c *caller) withoutNode() {
	for _, args := range []string{
		"version", "--version", "nonsense", "completion bash", "serve", "recover", "recover --dir $dir --yes", "chat",
		"restore --dir $dir.new --name n1 --ssh 127.0.0.1:1 --peer 127.0.0.1:2",
		"restore --dir $dir.new --name n1 --ssh 127.0.0.1:1 --peer 127.0.0.1:2 --from $dir/node.json", "restore --check $dir.backup",
		"chat alice@127.0.0.1:1", "chat --print-config alice@127.0.0.1:1,127.0.0.1:2", "irc", "webhook",
	} {
		c.note("moniker", args, "", run(c.t, program, strings.Fields(c.expand(args))...))
	}
}

// cluster makes the calls about all of the cluster.
func (c *caller) cluster() {
	c.admin("motd show", "")
	c.local("motd set", "hello")
	c.admin("motd show", "")
	c.admin("motd set", "bye")
	c.admin("motd show", "")
	c.admin("motd clear", "")
	c.local("setting set", "lease.ttl 20s")
	c.admin("setting get", "lease.ttl")
	c.admin("setting set", "lease.ttl 1s")
	c.admin("setting set", "lease.ttl soon")
	c.admin("setting set", "limit.rooms 40")
	c.admin("setting get", "limit.rooms")
	c.admin("setting get", "limit.names")
	c.admin("setting list", "")
	c.local("upgrade", "")
	c.admin("upgrade", "")
	c.local("hostkey show", "--json")
	c.local("hostkey rotate", "--json")
	c.local("hostkey pending", "--json")
	c.admin("hostkey rotate", "--finish")
	c.admin("hostkey rotate", "--finish --yes")
	c.local("ca rotate", "--json")
	c.local("ca show", "--json")
	c.local("audit", "--last 1 --json")
	c.admin("audit", "--by uid:$uid --since 1h")
	c.admin("audit", "")
}

// members makes the calls about nodes. n2 joins for that, and is removed.
func (c *caller) members(n2 *node) {
	c.admin("node remove", "n1") // the only one
	c.admin("node remove", "n1 --yes")
	c.admin("node remove", "n1 --accept-loss")
	c.local("token create", "")
	c.take(c.admin("token list", ""), "role", "voter")
	c.admin("token revoke", "$id")
	n2.join(c.t, program, c.n1, "--non-voter", "--ttl", "10m")
	c.admin("token create", "--non-voter --ttl 10m")
	c.admin("token list", "")
	c.admin("node list", "")
	rig.Eventually(c.t, deadline, "n1 reports the text that earlier calls have erased", func() bool {
		return strings.Contains(execute(c.t, c.n1.ssh, "alice", "admin status -o json").Out, `"erased_text_since":"`)
	})
	c.admin("status", "")
	c.admin("node promote", "n2")
	c.succeeds("node lead", "n2") // it is refused until n2 has all that a voter needs
	c.succeeds("node lead", "n1")
	c.interrupted(n2)
	c.local("backup", "")
	c.local("backup", "--without-archive")
	c.local("backup", "--to $dir.backup")
	c.admin("archive check", "")
	c.local("archive fill", "--from $dir.backup -o json")
	c.admin("archive accept-loss", "--yes")
	c.succeeds("node demote", "n2")
	c.admin("token secret set", "") // n1 has none
	c.admin("token secret revoke", "")
	c.succeeds("node remove", "n2")
	c.admin("token secret show", "")
	c.admin("token secret permit", "n2")
}
