package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

const notAllowlistedText = "your key is not on it"

// TestYearOfTeamChangesKeepsAccessCorrect follows docs/access.md on three nodes, while team members join, change
// keys, leave and return. Each step builds on the previous ones.
func TestYearOfTeamChangesKeepsAccessCorrect(t *testing.T) {
	y := &teamScenario{t: t, d: startDemo(t), page: readRepoFile(t, "docs/access.md")}
	y.setUpTeam()
	y.onboardMember()
	y.addSecondDevice()
	y.d.makeLeader(t, "n3")
	y.d.kill(t, "n3", syscall.SIGKILL)
	rig.Eventually(t, waitTimeout, "another node leads", func() bool { return y.d.awaitLeaderStatus(t).Leader != "n3" })
	y.replaceLostKey()
	y.offboardOperator()
	y.d.restartNode(t, "n3")
	y.d.awaitConvergence(t)
	y.assertAccessDenied("bob-laptop", "n3", "was removed")
	y.assertAccessDenied("alice-phone", "n3", notAllowlistedText)
	y.readmitFormerMember()
	y.syncOverSSH()
	y.checkSelfErasure()
	y.d.awaitConvergence(t)
}

// teamScenario manages a team on a demo cluster. Each key is named after a device, such as "bob-laptop", and the name
// begins with the user's nickname.
type teamScenario struct {
	t          *testing.T
	d          *demoCluster
	page       string
	devices    []string // the keys in the team file, one per line
	alice, bob *terminal
}

func (s *teamScenario) setUpTeam() {
	outsider := s.d.logIn(s.t, "mallory", "n2")
	s.addDevices("alice-laptop", "bob-laptop", "carol-laptop", "dave-laptop", "erin-laptop")
	s.syncTeam("--dry-run").Want(s.t, exitOK, "joined")
	s.runSSH("mallory", "n1", "who").Want(s.t, exitOK, "mallory")
	s.syncTeam().Want(s.t, exitOK, "5 users with 5 keys", "The allowlist is on")
	outsider.waitForExit()
	s.assertAccessDenied("mallory", "n2", notAllowlistedText)

	s.alice = s.login("alice-laptop", "n1")
	s.alice.sendLine(s.documentedCommand("/private #team"))
	s.alice.sendLine(s.documentedCommand("/invite bob carol dave erin"))
	s.alice.waitFor("Invited to #team: bob, carol, dave and erin.", waitTimeout)
	s.bob = s.login("bob-laptop", "n2")
	s.bob.sendLine("/join #team")
	s.bob.sendLine("our plan")
	s.alice.waitForMessage("bob", "our plan", waitTimeout)
	s.runSSH("carol-laptop", "n3", "join team").Want(s.t, exitOK)
}

func (s *teamScenario) onboardMember() {
	s.assertAccessDenied("frank-laptop", "n3", notAllowlistedText)
	s.addDevices("frank-laptop")
	s.syncTeam().Want(s.t, exitOK, "frank")
	s.runSSH("alice-laptop", "n1", "send @frank before your first day").Want(s.t, exitOK)
	s.runSSH("frank-laptop", "n3", "mentions").Want(s.t, exitOK, "before your first day")
	s.runSSH("frank-laptop", "n3", "join team").Want(s.t, exitRefused, "private")
}

func (s *teamScenario) addSecondDevice() {
	s.addDevices("alice-phone")
	s.syncTeam().Want(s.t, exitOK, "6 users with 7 keys")
	s.runSSH("alice-phone", "n3", "send team from the train").Want(s.t, exitOK)
	s.bob.waitForMessage("alice", "from the train", waitTimeout)
}

func (s *teamScenario) replaceLostKey() {
	s.runSSH("alice-phone", "n1", "send @bob between us").Want(s.t, exitOK)
	s.removeDevices("bob-laptop")
	s.addDevices("bob-spare")
	if r := s.syncTeam("--dry-run").Want(s.t, exitOK); !strings.Contains(r.Err, "--confirm bob") {
		s.t.Errorf("the new key needs no consent: %s", r)
	}
	s.syncTeam("--confirm bob").Want(s.t, exitOK)
	s.bob.waitFor("Your key was removed.", waitTimeout)
	s.bob.waitForExit()
	s.assertAccessDenied("bob-laptop", "n2", "was removed")
	s.runSSH("bob-spare", "n2", "history @alice").Want(s.t, exitOK, "between us")
	s.runSSH("bob-spare", "n2", "history team").Want(s.t, exitOK, "our plan")

	// Syncing an outdated team file does not restore the lost key.
	s.addDevices("bob-laptop")
	if r := s.syncTeam("--yes").Want(s.t, exitRefused, "lists a removed key"); !strings.Contains(r.Err, "moniker admin key add bob SHA256:") {
		s.t.Errorf("there is no warning of the lost key: %s", r)
	}
	s.removeDevices("bob-laptop")
	s.assertAccessDenied("bob-laptop", "n1", "was removed")
}

// offboardOperator removes alice, who is an operator of the cluster and the only operator of #team.
func (s *teamScenario) offboardOperator() {
	s.makeOperator("alice")
	s.runSSH("alice-phone", "n1", "admin allow list").Want(s.t, exitOK)
	s.removeDevices("alice-laptop", "alice-phone")
	s.syncTeam().Want(s.t, exitOK, "left")
	s.alice.waitForExit()
	s.assertAccessDenied("alice-laptop", "n1", notAllowlistedText)

	s.bob = s.login("bob-spare", "n2")
	s.bob.sendLine("/msg alice good luck")
	s.bob.waitFor("alice has no access", waitTimeout)
	if r := s.runSSH("carol-laptop", "n1", "send @alice farewell").Want(s.t, exitOK); !strings.Contains(r.Err, "alice has no access") {
		s.t.Errorf("a script gets no warning: %s", r)
	}
	s.bob.sendLine("/invite frank #team")
	s.bob.waitFor("frank is invited to #team", waitTimeout)
	s.runSSH("frank-laptop", "n2", "join team").Want(s.t, exitOK)
	s.runSSH("frank-laptop", "n2", "history team").Want(s.t, exitOK, "from the train")
}

func (s *teamScenario) readmitFormerMember() {
	s.addDevices("alice-unknown")
	s.syncTeam().Want(s.t, exitRefused, "only new keys would get the account of alice", "--confirm alice")
	s.removeDevices("alice-unknown")
	s.addDevices("alice-laptop", "alice-phone")
	s.syncTeam().Want(s.t, exitRefused, "get the account back", "--confirm alice")
	s.syncTeam("--confirm alice").Want(s.t, exitOK)
	s.runSSH("alice-phone", "n3", "history @bob").Want(s.t, exitOK, "between us", "good luck")
	s.runSSH("alice-laptop", "n3", "history team").Want(s.t, exitOK, "our plan")
	s.runSSH("alice-laptop", "n3", "admin allow list").Want(s.t, exitRefused, "operator")
}

func (s *teamScenario) syncOverSSH() {
	sync := func(device, options string) rig.Result {
		host := strings.Join(s.d.sshArgs(s.t, device, deviceOwner(device), "n3"), " ")
		return s.runShell(strings.Replace(s.documentedCommand("ssh -p 2222 chat1 admin team sync < team"), "-p 2222 chat1", host, 1) + " " + options)
	}
	s.makeOperator("alice")
	s.awaitCaughtUp("n3")
	s.addDevices("grace-laptop")
	sync("bob-spare", "").Want(s.t, exitRefused, "operator")
	sync("alice-laptop", "").Want(s.t, exitOK, "grace")

	// `admin team sync` must run to completion even if it removes the key of the operator who runs it. A later step
	// checks the same for a sync that revokes that operator's rights, which needs consent.
	s.removeDevices("alice-laptop", "grace-laptop")
	sync("alice-laptop", "").Want(s.t, exitOK, "6 users with 6 keys")
	s.assertAccessDenied("alice-laptop", "n3", "was removed")
	s.assertAccessDenied("grace-laptop", "n3", notAllowlistedText)
	s.removeDevices("alice-phone", "frank-laptop")
	sync("alice-phone", "").Want(s.t, exitRefused, "--yes")
	s.runSSH("frank-laptop", "n3", "who").Want(s.t, exitOK)
	sync("alice-phone", "--yes").Want(s.t, exitOK, "4 users with 4 keys")
	s.assertAccessDenied("alice-phone", "n3", notAllowlistedText)
	s.syncTeam("--json").Want(s.t, exitOK, `"changes":[]`)
}

func (s *teamScenario) checkSelfErasure() {
	s.bob.sendLine("/forget")
	s.bob.waitFor("does not let users erase themselves", waitTimeout)

	s.d.mustAdmin(s.t, "setting", "set", "forget", "1")
	dave := s.login("dave-laptop", "n3")
	dave.sendLine("/forget")
	code := regexp.MustCompile(`/forget \d{6}`)
	rig.Eventually(s.t, waitTimeout, "dave has a code", func() bool { return code.MatchString(dave.screenText()) })
	dave.sendLine(code.FindString(dave.screenText()))
	dave.waitFor("You were erased", waitTimeout)
	s.runShell(s.documentedCommand("moniker admin audit")+" --last 1").Want(s.t, exitOK, "/forget", "dave")
}

// documentedCommand returns command unchanged, and fails the test if docs/access.md does not contain it.
func (s *teamScenario) documentedCommand(command string) string {
	s.t.Helper()
	if !strings.Contains(s.page, "\n"+command+"\n") && !strings.Contains(s.page, "`"+command+"`") {
		s.t.Fatalf("docs/access.md does not have %q", command)
	}
	return command
}

func (s *teamScenario) addDevices(devices ...string) { s.devices = append(s.devices, devices...) }

func (s *teamScenario) removeDevices(devices ...string) {
	s.devices = slices.DeleteFunc(s.devices, func(device string) bool { return slices.Contains(devices, device) })
}

// runShell writes the team file and runs a command line in the file's directory.
func (s *teamScenario) runShell(line string) rig.Result {
	s.t.Helper()
	dir := filepath.Dir(s.d.writeTeamFile(s.t, s.devices...))
	line = strings.Replace(line, "moniker admin", program+" admin --dir "+s.d.dir, 1)
	return run(s.t, s.d.env, "", "sh", "-c", "cd "+dir+" && exec "+line)
}

func (s *teamScenario) syncTeam(options ...string) rig.Result {
	s.t.Helper()
	return s.runShell(s.documentedCommand("moniker admin team sync team") + " " + strings.Join(options, " "))
}

func (s *teamScenario) makeOperator(nick string) {
	s.t.Helper()
	line := s.documentedCommand("moniker admin operator add alice")
	s.runShell(strings.Replace(line, "alice", nick, 1)).Want(s.t, exitOK)
}

// awaitCaughtUp waits until a node has applied all changes so far.
func (s *teamScenario) awaitCaughtUp(node string) {
	s.t.Helper()
	s.d.mustAdmin(s.t, node, "allow", "list")
}

func (s *teamScenario) login(device, node string) *terminal {
	s.t.Helper()
	s.awaitCaughtUp(node)
	p := s.d.openTerminal(s.t, device, deviceOwner(device), node)
	p.waitFor(" "+deviceOwner(device)+">", waitTimeout)
	return p
}

func (s *teamScenario) runSSH(device, node, command string) rig.Result {
	s.t.Helper()
	s.awaitCaughtUp(node)
	return s.d.runSSH(s.t, device, deviceOwner(device), node, "", command)
}

func (s *teamScenario) assertAccessDenied(device, node, reason string) {
	s.t.Helper()
	s.runSSH(device, node, "history lobby").Want(s.t, exitRefused, reason)
}

func deviceOwner(device string) string {
	name, _, _ := strings.Cut(device, "-")
	return name
}

// writeTeamFile writes a file for admin team sync with a line for each device, and returns its path.
func (d *demoCluster) writeTeamFile(t *testing.T, devices ...string) string {
	t.Helper()
	var lines strings.Builder
	for _, device := range devices {
		key, err := os.ReadFile(d.keyPath(t, device) + ".pub")
		if err != nil {
			t.Fatal(err)
		}
		lines.WriteString(deviceOwner(device) + " " + string(key))
	}
	path := filepath.Join(d.base, "team")
	if err := os.WriteFile(path, []byte(lines.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
