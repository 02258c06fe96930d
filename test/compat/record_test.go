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
	"moniker/test/support/rig"
)

// recordData generates the test data of a release. It runs three nodes of the release, creates user data of every
// kind, and kills the nodes while some users are connected. It stores in testdata the data directories, a backup, and
// the output of this checkout's admin commands for both.
func recordData(t *testing.T, rel release) {
	if _, err := os.Stat(rel.dataPath("")); err == nil {
		t.Fatalf("%s exists: a release is recorded once", rel.dataPath(""))
	}
	released, nodes := buildRelease(t, rel), recordedNodes(t, rel)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	peers, push := "--peers="+peersFlagValue(nodes), "--push="+n1.push.url
	n1.launch(t, released, peers, push)
	n2.launch(t, released, peers, push, "--push-text", "--log-level", "warn", "--proxy-from", "192.0.2.0/24")
	n3.launch(t, released, peers, push, "--advertise-ssh", "chat3.example.org:22", "--log-format", "json")
	for _, n := range nodes {
		n.awaitServing(t)
	}
	r := clusterDriver{t, n1}
	n1.AllowAnyKey(t)
	r.runLocalAdmin("operator add " + fingerprint("alice") + " --note her")
	r.expireAllMessages()
	r.createSnapshotData()
	end := r.createArchiveOnlyMessages()
	r.createLevel2Data("early")
	r.createLevel3Data("early")
	r.createErasures("early")
	team := r.createLevel4Data("early", []string{"alice laptop", "frank"})
	team = r.createLevel5Data("early", team)
	accounts := listing{}
	team = r.createLevel6Data("early", team, accounts)
	team = r.createRollCall("early", team)
	team = r.createLevel7Data("early", team, accounts)
	team = r.createLevel8Data("early", team)
	r.runLocalAdmin("ca rotate")
	r.forceSnapshots(nodes)
	r.scrubErasedText(nodes)
	damageAndRepairArchive(t, n1, flipBit)
	damageAndRepairArchive(t, n3, zeroPage)
	r.createLogOnlyData()
	r.createLevel2Data("late")
	r.createLevel3Data("late")
	r.expireRoomMessages()
	r.createErasures("late")
	team = r.createLevel4Data("late", team)
	team = r.createLevel5Data("late", team)
	team = r.createLevel6Data("late", team, accounts)
	team = r.createRollCall("late", team)
	team = r.createLevel7Data("late", team, accounts)
	r.createLevel8Data("late", team)
	r.restrictAccess()
	r.runLocalAdmin("token secret permit early")
	r.runLocalAdmin("hostkey rotate")
	r.sendLines("pete", "/hostkey done")
	for i, user := range []string{"alice", "bob", "erin"} {
		openIdleSession(t, nodes[i], user)
	}
	must(t, os.MkdirAll(rel.dataPath(""), 0o755))
	r.recordQueries(rel.dataPath("reads.json"), end)
	r.recordAccounts(rel.dataPath("accounts.txt"), accounts)
	r.writeBackup(rel.dataPath("backup"))
	index := awaitAllApplied(t, n1)
	for _, n := range nodes {
		n.Kill()
	}
	for _, n := range nodes {
		n.Stop(t, syscall.SIGKILL)
		packDataDir(t, n.Dir, rel.dataPath(n.Name+".tar.gz"))
	}
	state, err := autopsy.Replay(n1.Dir, index)
	must(t, err)
	recordAdminOutputs(t, state, index, rel.dataPath("answers.json"))
	state = readBackup(t, rel.dataPath("backup"))
	recordAdminOutputs(t, state, uint64(state.Applied()), rel.dataPath("backup.json"))
	must(t, os.WriteFile(rel.dataPath("archive.txt"), summarizeArchive(t, readBackupArchive(t, rel.dataPath("backup"))).format(), 0o644))
	recordInheritedKeys(t, rel)
}

// clusterDriver runs user and admin commands on a node to create test data. It fails the test if a command fails.
type clusterDriver struct {
	t  *testing.T
	n1 *node
}

// runLocalAdmin runs an admin command through the node's local socket.
func (d clusterDriver) runLocalAdmin(command string) {
	d.t.Helper()
	d.requireSuccess(command, d.n1.Admin(d.t, strings.Fields(command)...))
}

// runSSHAdmin runs an admin command over SSH as alice.
func (d clusterDriver) runSSHAdmin(command string) {
	d.t.Helper()
	d.requireSuccess(command, sshExec(d.t, d.n1.SSH, "alice", "admin "+command))
}

func (d clusterDriver) sendLines(user string, lines ...string) rig.Result {
	d.t.Helper()
	return d.requireSuccess(user, runChatSession(d.t, d.n1.SSH, user, lines...))
}

func (d clusterDriver) requireSuccess(what string, res rig.Result) rig.Result {
	d.t.Helper()
	if res.Exit != 0 {
		d.t.Fatalf("%s: %s", what, res)
	}
	return res
}

// createSnapshotData creates the data that the snapshot will contain.
func (d clusterDriver) createSnapshotData() {
	d.runSSHAdmin("setting set rate.burst 10000")
	d.runSSHAdmin("setting set limit.rooms 40")
	d.runLocalAdmin("setting set idle.away 10m")
	d.runLocalAdmin("motd set maintenance at noon 🛠")
	d.runLocalAdmin("token create --ttl 7d")
	d.runSSHAdmin("token create --ttl 7d --non-voter")
	d.runSSHAdmin("operator add " + fingerprint("frank"))
	d.runSSHAdmin("allow add " + fingerprint("bob") + " --note his")
	d.runLocalAdmin("allow add " + fingerprint("grace"))

	d.runSSHAdmin("setting set lease.grace 0s")
	d.sendLines("dave", "/register", "I go, and my name is reserved for me")
	d.runSSHAdmin("setting set lease.grace 7d")
	d.runSSHAdmin("nick reserve team " + fingerprint("alice"))

	d.sendLines("alice", "/register", "/set zone Europe/Berlin", "/set bell off", "/set pronouns she/her", "/set bio 備份管理員")
	d.sendLines("alice", "hello", "大家好，備份完成了", "all green 🎉", "**bold** and `code`\t")
	d.sendLines("bob", "/set clock seconds", "/me waves 👋🏽", "to be edited", "/edit edited: 日本語も", "to be deleted", "/delete", "/ignore dave")
	d.sendLines("mallory", "buy this")
	d.sendLines("carol", "/react mallory thumbsdown", "/away à bientôt")
	d.linkSecondKey("alice", "laptop")

	d.sendLines("alice", "/join #ops", "/topic the disks of n3 💽", "/private", "/invite bob", "/invite carol")
	d.sendLines("bob", "/join #ops", "the pager is mine")
	d.sendLines("alice", "/join #ops", "/slow 10s", "/op bob", "/ban mallory 30d spam", "/mute dave")
	d.sendLines("bob", "/join #公告", "第一則公告")
	d.sendLines("alice", "/query bob", "between us: 🤫", "/query carol", "/join #空")
	d.sendLines("bob", "/query alice", "sure", "/delete", "of course")

	d.runSSHAdmin("ban add mallory --reason spam")
	d.runSSHAdmin("ban add 192.0.2.0/24 --for 30d")
	d.runLocalAdmin("mute add dave --for 30d --reason noise")
	d.sendLines("heidi", "I leave two names", "/nick heidi2")
	leave := openIdleSession(d.t, d.n1, "heidi")
	d.runSSHAdmin("nick rename heidi ada")
	leave()
	d.sendLines("erin", "hello from me as well")
}

// linkSecondKey adds the key of a second test user to the identity of the first user.
func (d clusterDriver) linkSecondKey(user, other string) {
	d.t.Helper()
	result := d.sendLines(user, "/key add")
	code := regexp.MustCompile(`\b([A-Z0-9]{4}( [A-Z0-9]{4}){2})\b`).FindStringSubmatch(result.Out)
	if code == nil {
		d.t.Fatalf("no code: %s", result)
	}
	// The link ends the session, and an old release may then report an unknown outcome.
	if r := runChatSession(d.t, d.n1.SSH, other, "/key "+code[1]); r.Exit != exitUnknown {
		d.requireSuccess(other, r)
	}
	d.sendLines(user, "/key").Want(d.t, 0, fingerprint(other)[:12])
}

// forceSnapshots appends more than the 1,024 log entries that trigger a snapshot, and waits until each node has
// written one.
func (d clusterDriver) forceSnapshots(nodes []*node) {
	d.t.Helper()
	for range 12 {
		d.sendLines("bob", slices.Repeat([]string{"/set emoji off", "/set emoji on"}, 50)...)
	}
	for _, n := range nodes {
		rig.Eventually(d.t, waitTimeout, n.Name+" has a snapshot", func() bool {
			done, _ := filepath.Glob(filepath.Join(n.Dir, "snapshots", "*[0-9]", "state.bin"))
			return len(done) > 0
		})
	}
}

// createLogOnlyData creates data that is in the log but not in the snapshot.
func (d clusterDriver) createLogOnlyData() {
	d.sendLines("bob", "after the snapshot 之後", "/edit after the snapshot, edited")
	d.sendLines("carol", "/react bob heart", "/set theme dark", "/join #later")
	d.runSSHAdmin("motd set maintenance is over")
	d.runSSHAdmin("setting set limit.keys 9")
}

// createLevel2Data creates a row in each table that feature level 2 added. It issues every command of that level
// except ForgetMember, which would require waiting 30 days. The names of the users, rooms and nodes that it creates
// begin with prefix.
func (d clusterDriver) createLevel2Data(prefix string) {
	t, user, spammer, room := d.t, prefix+"-user", prefix+"-spammer", "#"+prefix
	d.runSSHAdmin("setting set registered 1")
	for _, set := range []string{
		"registered 0", "keepalive.hold 20m", "page.names 1", "limit.all.history.bytes 40000000", "limit.all.people.bytes 200000000",
	} {
		d.runSSHAdmin("setting set " + set)
	}
	d.sendLines(user, "/register", "/set lang zh", "/set lang en", "/key add", "/join "+room)
	d.runSSHAdmin("key add " + user + " " + fingerprint(prefix+"-phone"))
	d.runSSHAdmin("key add " + user + " " + fingerprint(prefix+"-lost"))
	d.runLocalAdmin("key remove " + user + " " + fingerprint(prefix+"-lost"))
	d.sendLines(prefix+"-reader", "/set lang zh", "/nick "+prefix+"-renamed", "/quit")

	d.sendLines(spammer, "spam in the lobby", "/join "+room, "spam in a room")
	d.sendLines(user, "/join "+room, "/delete "+spammer+" all", "/registered")
	d.runSSHAdmin("message delete " + spammer + " --yes")
	d.runSSHAdmin("nick refuse " + prefix + "-refused")
	d.runSSHAdmin("nick refuse " + prefix + "-permitted")
	d.runSSHAdmin("nick permit " + prefix + "-permitted")
	d.runSSHAdmin("bot add " + spammer)
	d.requireSuccess("send", sshExec(t, d.n1.SSH, prefix+"-script", "send lobby "+prefix+" from a script"))

	b := connectBot(t, d.n1, prefix+"-bot")
	b.request(`{"do":"hello","version":1}`)
	b.request(`{"do":"offer","commands":[{"name":"` + prefix + `","usage":"TEXT","help":"repeat TEXT"}]}`)
	d.sendLines(user, "/"+prefix+" tea")
	b.nextEvent("called")
	b.close()

	for _, typed := range []string{"half a li", "ne of " + prefix} { // The second login restores the draft of the first.
		c := openTerminalSession(t, d.n1, user)
		if typed != "half a li" {
			c.awaitOutput("half a li")
			c.typeText("\x1b[F")
		}
		c.typeText(typed)
		c.awaitOutput(typed)
		c.close()
		rig.Eventually(t, waitTimeout, "the draft is kept", func() bool { return !strings.Contains(d.n1.Admin(t, "session", "list").Out, user) })
	}

	gone := newNode(t, t.TempDir(), prefix)
	gone.join(t, d.n1.Program, d.n1, "--non-voter")
	d.runLocalAdmin("node remove " + prefix)
	gone.Stop(t, syscall.SIGTERM)
}

// writeBackup writes a backup to a file.
func (d clusterDriver) writeBackup(path string) {
	d.t.Helper()
	must(d.t, os.WriteFile(path, []byte(d.requireSuccess("backup", d.n1.Admin(d.t, "backup")).Out), 0o644))
}

// awaitAllApplied waits until every node has reached the highest applied index in the cluster, and returns that
// index.
func awaitAllApplied(t *testing.T, n *node) uint64 {
	t.Helper()
	applied := func() []uint64 {
		var status struct {
			Nodes []struct {
				Applied uint64 `json:"applied_index"`
			}
		}
		if err := json.Unmarshal([]byte(n.Admin(t, "status", "-o", "json").Out), &status); err != nil {
			t.Fatal(err)
		}
		var all []uint64
		for _, node := range status.Nodes {
			all = append(all, node.Applied)
		}
		return all
	}
	index := slices.Max(applied())
	rig.Eventually(t, waitTimeout, "all nodes have applied the same", func() bool { return slices.Min(applied()) >= index })
	return index
}

// recordAdminOutputs runs the read-only admin commands against state and writes their output to path.
func recordAdminOutputs(t *testing.T, state *fsm.State, index uint64, path string) {
	t.Helper()
	commands := []string{
		"nick list", "session list", "room list", "ban list", "mute list", "allow list", "motd show", "node list", "token list",
		"operator list", "setting list", "setting get lease.ttl", "audit", "bot list", "nick refused",
		"key list alice", "key list early-user", "key list late-user", "key list early-mate", "key list late-mate",
		"key list early-sso", "key list late-sso", "team list",
	}
	for _, user := range []string{"holder", "chief", "taker"} {
		commands = append(commands, "key list early-"+user, "key list late-"+user)
	}
	for _, n := range state.Lease().Nicks() {
		commands = append(commands, "nick show "+n.Display, "nick history "+n.Display)
	}
	for _, room := range state.Rooms().Rooms() {
		commands = append(commands, "room show "+string(room.Name))
	}
	writeAdminOutputs(t, state, index, path, commands)
}

// writeAdminOutputs writes the digest of state and the output of the commands to path.
func writeAdminOutputs(t *testing.T, state *fsm.State, index uint64, path string, commands []string) {
	t.Helper()
	recorded := recordedOutputs{Index: index, Digest: fmt.Sprintf("%x", state.Digest()), Answers: map[string]json.RawMessage{}}
	for _, command := range commands {
		recorded.Answers[command] = runAdminOnState(t, state, command)
	}
	data, err := json.MarshalIndent(recorded, "", " ")
	if err == nil {
		err = os.WriteFile(path, append(data, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}
