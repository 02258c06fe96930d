package compat

import (
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// startMixedCluster starts two nodes of a release and a current node. The first node leads.
func startMixedCluster(t *testing.T, released string) (leader, follower, current *node) {
	t.Helper()
	base := t.TempDir()
	leader, follower, current = newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
	leader.startOpen(t, released)
	follower.join(t, released, leader)
	current.join(t, program, leader)
	awaitAllVotersUp(t, current)
	makeLeader(t, leader)
	return leader, follower, current
}

// Nodes of the previous release take the call and all answers. Five colleagues answer. The accounts of five others are
// active without them, and lena has never logged in.
func TestCurrentNodeHasRollOfCallOnNodesOfRelease(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released := buildPreviousRelease(t)
	leader, follower, current := startMixedCluster(t, released)
	old, asker := clusterDriver{t, leader}, clusterDriver{t, current}
	users := strings.Fields("alice bob carol dave erin frank gina hugo ines jon kim")
	old.runLocalAdmin("team sync --yes " + writeTeamFile(t, append(users, "lena")...))
	for _, user := range users {
		old.sendLines(user, "good night")
	}
	for _, user := range []string{"alice", "gina", "kim"} {
		old.mustExec(user, "join inc-db")
	}
	_, bob := startChat(t, released, "bob", follower, leader)
	hugo := openTerminalSession(t, leader, "hugo")

	call := old.sendMessage("alice", "lobby @all the database is down, go to #inc-db")
	hugo.awaitOutput("the database is down")
	bob.awaitOutput("the database is down")
	follower.Stop(t, syscall.SIGKILL)
	bob.awaitOutput("reconnected to")
	follower.start(t, released)
	for _, n := range []*node{leader, follower, current} {
		openTerminalSession(t, n, "ines").close() // a reconnect loop
	}
	old.mustExec("jon", "send lobby the nightly build is green")
	old.sendLines("alice", "/msg kim are you awake?")
	asker.mustExec("alice", "send inc-db who is there") // After a write, the node has applied all earlier entries.
	checkMissing := func(command, want string) {
		t.Helper()
		r := sshExec(t, current.SSH, "alice", command).Want(t, 1)
		if !strings.HasSuffix(r.Out, want+"\n") {
			t.Errorf("%s: want %s at the end, got %s", command, want, r)
		}
	}
	checkMissing("rollcall lobby", "Missing: bob, carol, dave, erin, frank, gina, hugo, ines, jon, kim, lena.")

	irc := startIRC(t, released, leader)
	irc.typeText("PRIVMSG #lobby :looking\r\n")
	hugo.awaitOutput("looking")
	old.sendLines("dave", "on my way")
	old.sendLines("erin", "/react alice eyes")
	old.sendLines("frank", "/join #inc-db")
	old.sendLines("gina", "/join #inc-db", "the replica is fine")
	asker.sendLines("alice", "/join #lobby", "who else is there", "/rollcall").
		Want(t, 0, "5 of 11 have answered alice's call", "Missing: bob, hugo, ines, jon, kim, lena.")
	checkMissing("rollcall --json lobby "+call, `"answered":["carol","dave","erin","frank","gina"],"coming":[],"missing":["bob","hugo","ines","jon","kim","lena"]}`)

	for user := range strings.FieldsSeq("bob hugo ines jon kim lena") {
		old.sendLines(user, "/join #lobby", "sorry I am late")
	}
	asker.mustExec("alice", "rollcall --wait 1m lobby "+call).Want(t, 0, "11 of 11 have answered")
}

// rollCallBot is the example bot remind, whose command is renamed to /rollcall.
var rollCallBot = releasedProgram{
	pkg:    "./sshfront/bot/examples/remind",
	patch:  `sed -i 's/Name: "remind"/Name: "rollcall"/' sshfront/bot/examples/remind/main.go`,
	suffix: "-rollcall-bot",
}

func TestBotOfReleaseStillGetsRollcall(t *testing.T) {
	requireReleaseBinaries(t)
	rig.RequireTools(t, "ssh")
	t.Parallel()
	r := previousRelease()
	released, botProgram := buildRelease(t, r), buildFromHistory(t, r, rollCallBot)
	for _, version := range []string{"released", "current"} {
		t.Run("the bot is on a "+version+" node", func(t *testing.T) {
			t.Parallel()
			botsNode, _, current := startMixedCluster(t, released)
			if version == "current" {
				botsNode = current
			}
			d := clusterDriver{t, current}
			d.runLocalAdmin("team sync --yes " + writeTeamFile(t, "alice", "bob", "standup")) // With an allowlist, every member may call.
			alice := openTerminalSession(t, current, "alice")
			startBotProgram(t, botProgram, "standup", botsNode)
			rig.Eventually(t, waitTimeout, "the current node has the bot's offer", func() bool {
				return strings.Contains(current.Admin(t, "bot", "list").Out, "rollcall")
			})
			for _, step := range [][2]string{
				{"/rollcall", "alice: /remind TIME TEXT"}, // The bot answers with its usage.
				{"/rollcall 0s asked in the room", "alice: asked in the room"},
				{"/query standup", "DM with standup"},
				{"/rollcall 0s asked in private", "alice: asked in private"},
				{"/join #ops", "#ops alice> "},
				{"@all the bot is not here", "/rollcall #ops shows who has answered."},
				{"/rollcall", "0 of 1 have answered alice's call"},
			} {
				alice.typeText(step[0] + "\r")
				alice.awaitOutput(step[1])
			}
			d.mustExec("alice", "history lobby").Want(t, 0, "alice: asked in the room")
			d.mustExec("alice", "history @standup").Want(t, 0, "alice: asked in private")
			d.mustExec("alice", "send lobby @all the bot is here")
			d.sendLines("bob", "here")
			d.mustExec("alice", "rollcall lobby").Want(t, 0, "1 of 1 have answered") // This command never yields.
		})
	}
}

// startBotProgram runs an example bot, which connects to a node with OpenSSH.
func startBotProgram(t *testing.T, botProgram, user string, n *node) {
	t.Helper()
	keys := filepath.Join(createClientHome(t, user, []*node{n}), ".ssh")
	host, port, err := net.SplitHostPort(n.SSH)
	must(t, err)
	startProcess(t, botProgram, nil, "-F", "none", "-p", port, "-o", "IdentitiesOnly=yes",
		"-o", "IdentityFile="+filepath.Join(keys, "id_ed25519"), "-o", "UserKnownHostsFile="+filepath.Join(keys, "known_hosts"), user+"@"+host)
}

func TestCallOfOneUserWorksBesideRelease(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released := buildPreviousRelease(t)
	leader, _, current := startMixedCluster(t, released)
	old := clusterDriver{t, leader}
	old.runLocalAdmin("team sync --yes " + writeTeamFile(t, "alice", "bob", "carol"))
	old.sendLines("bob", "good night")
	awaitOffline(t, leader, "bob")
	awaitAllApplied(t, current)

	for client, n := range map[string]*node{program: leader, released: current} {
		irc := startIRC(t, client, n)
		irc.typeText("MONIKER call bob through " + n.Name + "\r\n")
		irc.awaitOutput("bob is offline and has no push")
	}
	if got := old.mustExec("bob", "mentions --json"); strings.Count(got.Out, `"call":true`) != 2 {
		t.Errorf("want two calls: %s", got)
	}
}
