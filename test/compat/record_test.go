package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/fsm"
	"moniker/test/chaos/autopsy"
	"moniker/test/rig"
)

// recordData has a release write its data: three nodes on which users leave something
// of every kind, killed while some are connected. testdata keeps their folders, a backup, and
// what the admin commands of this checkout answer on both.
func recordData(t *testing.T, of release) {
	if _, err := os.Stat(of.data("")); err == nil {
		t.Fatalf("%s exists: a release is recorded once", of.data(""))
	}
	released, nodes := build(t, of), recordedNodes(t, of)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.launch(t, released, "--peers", peers(nodes))
	n2.launch(t, released, "--peers", peers(nodes), "--log-level", "warn", "--proxy-from", "192.0.2.0/24")
	n3.launch(t, released, "--peers", peers(nodes), "--advertise-ssh", "chat3.example.org:22", "--log-format", "json")
	for _, n := range nodes {
		n.ready(t)
	}
	r := recorder{t, n1}
	r.local("operator add " + fingerprint("alice") + " --note her")
	r.expireAll()
	r.beforeSnapshot()
	end := r.outgrowState()
	r.ofLevel2("early")
	r.ofLevel3("early")
	r.erase("early")
	r.local("ca rotate")
	r.snapshots(nodes)
	r.scrub(nodes)
	r.afterSnapshot()
	r.ofLevel2("late")
	r.ofLevel3("late")
	r.expireRoom()
	r.erase("late")
	r.local("token secret permit early")
	r.local("hostkey rotate")
	r.says("pete", "/hostkey done")
	for i, user := range []string{"alice", "bob", "erin"} {
		stay(t, nodes[i], user)
	}
	must(t, os.MkdirAll(of.data(""), 0o755))
	r.recordReads(of.data("reads.json"), end)
	r.backup(of.data("backup"))
	index := settled(t, n1)
	for _, n := range nodes {
		n.Kill()
	}
	for _, n := range nodes {
		n.stop(t, syscall.SIGKILL)
		pack(t, n.dir, of.data(n.name+".tar.gz"))
	}
	state, err := autopsy.Replay(n1.dir, index)
	must(t, err)
	recordAnswers(t, state, index, of.data("answers.json"))
	state = readBackup(t, of.data("backup"))
	recordAnswers(t, state, uint64(state.Applied()), of.data("backup.json"))
	must(t, os.WriteFile(of.data("archive.txt"), summarize(t, archiveOfBackup(t, of.data("backup"))).format(), 0o644))
}

// recorder is who leaves the data.
type recorder struct {
	t  *testing.T
	n1 *node
}

// local calls an admin command as the user of the node, admin as alice.
func (r recorder) local(command string) {
	r.t.Helper()
	r.succeeded(command, r.n1.admin(r.t, strings.Fields(command)...))
}

func (r recorder) admin(command string) {
	r.t.Helper()
	r.succeeded(command, execute(r.t, r.n1.ssh, "alice", "admin "+command))
}

func (r recorder) says(user string, lines ...string) rig.Result {
	r.t.Helper()
	return r.succeeded(user, chat(r.t, r.n1.ssh, user, lines...))
}

func (r recorder) succeeded(what string, res rig.Result) rig.Result {
	r.t.Helper()
	if res.Exit != 0 {
		r.t.Fatalf("%s: %s", what, res)
	}
	return res
}

// beforeSnapshot leaves data that a snapshot will hold.
func (r recorder) beforeSnapshot() {
	r.admin("setting set rate.burst 10000")
	r.admin("setting set limit.rooms 40")
	r.local("setting set idle.away 10m")
	r.local("motd set maintenance at noon 🛠")
	r.local("token create --ttl 7d")
	r.admin("token create --ttl 7d --non-voter")
	r.admin("operator add " + fingerprint("frank"))
	r.admin("allow add " + fingerprint("bob") + " --note his")
	r.local("allow add " + fingerprint("grace"))

	r.admin("setting set lease.grace 0s")
	r.says("dave", "/register", "I go, and my name is reserved for me")
	r.admin("setting set lease.grace 7d")
	r.admin("nick reserve team " + fingerprint("alice"))

	r.says("alice", "/register", "/set zone Europe/Berlin", "/set bell off", "/set pronouns she/her", "/set bio 備份管理員")
	r.says("alice", "hello", "大家好，備份完成了", "all green 🎉", "**bold** and `code`\t")
	r.says("bob", "/set clock seconds", "/me waves 👋🏽", "to be edited", "/edit edited: 日本語も", "to be deleted", "/delete", "/ignore dave")
	r.says("mallory", "buy this")
	r.says("carol", "/react mallory thumbsdown", "/away à bientôt")
	r.secondKey("alice", "laptop")

	r.says("alice", "/join #ops", "/topic the disks of n3 💽", "/private", "/invite bob", "/invite carol")
	r.says("bob", "/join #ops", "the pager is mine")
	r.says("alice", "/join #ops", "/slow 10s", "/op bob", "/ban mallory 30d spam", "/mute dave")
	r.says("bob", "/join #公告", "第一則公告")
	r.says("alice", "/query bob", "between us: 🤫", "/query carol", "/join #空")
	r.says("bob", "/query alice", "sure", "/delete", "of course")

	r.admin("ban add mallory --reason spam")
	r.admin("ban add 192.0.2.0/24 --for 30d")
	r.local("mute add dave --for 30d --reason noise")
	r.says("heidi", "I leave two names", "/nick heidi2")
	leave := stay(r.t, r.n1, "heidi")
	r.admin("nick rename heidi ada")
	leave()
	r.says("erin", "hello from me as well")
}

// secondKey makes the key of another test user one of user's.
func (r recorder) secondKey(user, other string) {
	r.t.Helper()
	said := r.says(user, "/key add")
	code := regexp.MustCompile(`\b([A-Z0-9]{4}( [A-Z0-9]{4}){2})\b`).FindStringSubmatch(said.Out)
	if code == nil {
		r.t.Fatalf("no code: %s", said)
	}
	r.says(other, "/key "+code[1])
}

// snapshots waits until each node has written a snapshot, which it does after 1,024 log
// entries.
func (r recorder) snapshots(nodes []*node) {
	r.t.Helper()
	for range 12 {
		r.says("bob", slices.Repeat([]string{"/set emoji off", "/set emoji on"}, 50)...)
	}
	for _, n := range nodes {
		rig.Eventually(r.t, deadline, n.name+" has a snapshot", func() bool {
			done, _ := filepath.Glob(filepath.Join(n.dir, "snapshots", "*[0-9]", "state.bin"))
			return len(done) > 0
		})
	}
}

// afterSnapshot leaves data that is only in the log.
func (r recorder) afterSnapshot() {
	r.says("bob", "after the snapshot 之後", "/edit after the snapshot, edited")
	r.says("carol", "/react bob heart", "/set theme dark", "/join #later")
	r.admin("motd set maintenance is over")
	r.admin("setting set limit.keys 9")
}

// ofLevel2 leaves a row in each table of feature level 2, and gives each of its commands except
// ForgetMember, which takes 30 days. The names of its users, rooms and nodes begin with when.
func (r recorder) ofLevel2(when string) {
	t, user, spammer, room := r.t, when+"-user", when+"-spammer", "#"+when
	r.admin("setting set registered 1")
	for _, set := range []string{
		"registered 0", "keepalive.hold 20m", "page.names 1", "limit.all.history.bytes 40000000", "limit.all.people.bytes 200000000",
	} {
		r.admin("setting set " + set)
	}
	r.says(user, "/register", "/set lang zh", "/set lang en", "/key add", "/join "+room)
	r.admin("key add " + user + " " + fingerprint(when+"-phone"))
	r.admin("key add " + user + " " + fingerprint(when+"-lost"))
	r.local("key remove " + user + " " + fingerprint(when+"-lost"))
	r.says(when+"-reader", "/set lang zh", "/nick "+when+"-renamed", "/quit")

	r.says(spammer, "spam in the lobby", "/join "+room, "spam in a room")
	r.says(user, "/join "+room, "/delete "+spammer+" all", "/registered")
	r.admin("message delete " + spammer)
	r.admin("nick refuse " + when + "-refused")
	r.admin("nick refuse " + when + "-permitted")
	r.admin("nick permit " + when + "-permitted")
	r.admin("bot add " + spammer)
	r.succeeded("send", execute(t, r.n1.ssh, when+"-script", "send lobby "+when+" from a script"))

	b := connectBot(t, r.n1, when+"-bot")
	b.ask(`{"do":"hello","version":1}`)
	b.ask(`{"do":"offer","commands":[{"name":"` + when + `","usage":"TEXT","help":"repeat TEXT"}]}`)
	r.says(user, "/"+when+" tea")
	b.next("called")
	b.close()

	for _, typed := range []string{"half a li", "ne of " + when} { // the second login takes the first draft
		c := atTerminal(t, r.n1, user)
		if typed != "half a li" {
			c.sees("half a li")
			c.types("\x1b[F")
		}
		c.types(typed)
		c.sees(typed)
		c.close()
		rig.Eventually(t, deadline, "the draft is kept", func() bool { return !strings.Contains(r.n1.admin(t, "session", "list").Out, user) })
	}

	gone := newNode(t, t.TempDir(), when)
	gone.join(t, r.n1.program, r.n1, "--non-voter")
	r.local("node remove " + when)
	gone.stop(t, syscall.SIGTERM)
}

// backup writes a backup to a file.
func (r recorder) backup(path string) {
	r.t.Helper()
	must(r.t, os.WriteFile(path, []byte(r.succeeded("backup", r.n1.admin(r.t, "backup")).Out), 0o644))
}

// settled returns the index of a log entry that all nodes have applied, with all that was
// done before.
func settled(t *testing.T, n *node) uint64 {
	t.Helper()
	applied := func() []uint64 {
		var status struct {
			Nodes []struct {
				Applied uint64 `json:"applied_index"`
			}
		}
		if err := json.Unmarshal([]byte(n.admin(t, "status", "-o", "json").Out), &status); err != nil {
			t.Fatal(err)
		}
		var all []uint64
		for _, node := range status.Nodes {
			all = append(all, node.Applied)
		}
		return all
	}
	index := slices.Max(applied())
	rig.Eventually(t, deadline, "all nodes have applied the same", func() bool { return slices.Min(applied()) >= index })
	return index
}

// recordAnswers writes what the commands that only read answer on a state.
func recordAnswers(t *testing.T, state *fsm.State, index uint64, path string) {
	t.Helper()
	commands := []string{
		"nick list", "session list", "room list", "ban list", "mute list", "allow list", "motd show", "node list", "token list",
		"operator list", "setting list", "setting get lease.ttl", "audit", "bot list", "nick refused",
		"key list alice", "key list early-user", "key list late-user",
	}
	for _, n := range state.Lease().Names() {
		commands = append(commands, "nick show "+n.Display, "nick history "+n.Display)
	}
	for _, room := range state.Rooms().Rooms() {
		commands = append(commands, "room show "+string(room.Name))
	}
	recorded := recordedAnswers{Index: index, Digest: fmt.Sprintf("%x", state.Digest()), Answers: map[string]json.RawMessage{}}
	for _, command := range commands {
		recorded.Answers[command] = answer(t, state, command)
	}
	data, err := json.MarshalIndent(recorded, "", " ")
	if err == nil {
		err = os.WriteFile(path, append(data, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}
