package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/rig"
)

const notListed = "your key is not on it"

// TestYearOfATeam follows docs/access.md on three nodes. Each step builds on the ones before it.
func TestYearOfATeam(t *testing.T) {
	y := &teamYear{t: t, d: startDemo(t), page: readShipped(t, "docs/access.md")}
	y.begin()
	y.join()
	y.addPhone()
	y.d.lead(t, "n3")
	y.d.kill(t, "n3", syscall.SIGKILL)
	rig.Eventually(t, waitMax, "another node leads", func() bool { return y.d.status(t).Leader != "n3" })
	y.loseOnlyKey()
	y.leave()
	y.d.serve(t, "n3")
	y.d.settled(t)
	y.keptOut("bob-laptop", "n3", "was removed")
	y.keptOut("alice-phone", "n3", notListed)
	y.comeBack()
	y.syncOverSSH()
	y.forget()
	y.d.settled(t)
}

// teamYear is a team on a demo. A device such as "bob-laptop" is a key, and begins with the name of its user.
type teamYear struct {
	t          *testing.T
	d          *demo
	page       string
	devices    []string // the lines of the file
	alice, bob *terminal
}

func (y *teamYear) begin() {
	stranger := y.d.person(y.t, "mallory", "n2")
	y.add("alice-laptop", "bob-laptop", "carol-laptop", "dave-laptop", "erin-laptop")
	y.sync("--dry-run").Want(y.t, exitDone, "joined")
	y.ssh("mallory", "n1", "who").Want(y.t, exitDone, "mallory")
	y.sync().Want(y.t, exitDone, "5 users with 5 keys", "The allowlist is on")
	stranger.gone()
	y.keptOut("mallory", "n2", notListed)

	y.alice = y.login("alice-laptop", "n1")
	y.alice.say(y.fromPage("/private #team"))
	y.alice.say(y.fromPage("/invite bob carol dave erin"))
	y.alice.waitFor("erin is invited to #team", waitMax)
	y.bob = y.login("bob-laptop", "n2")
	y.bob.say("/join #team")
	y.bob.say("our plan")
	y.alice.hears("bob", "our plan", waitMax)
	y.ssh("carol-laptop", "n3", "join team").Want(y.t, exitDone)
}

func (y *teamYear) join() {
	y.keptOut("frank-laptop", "n3", notListed)
	y.add("frank-laptop")
	y.sync().Want(y.t, exitDone, "frank")
	y.ssh("alice-laptop", "n1", "send @frank before your first day").Want(y.t, exitDone)
	y.ssh("frank-laptop", "n3", "mentions").Want(y.t, exitDone, "before your first day")
	y.ssh("frank-laptop", "n3", "join team").Want(y.t, exitRefused, "private")
}

func (y *teamYear) addPhone() {
	y.add("alice-phone")
	y.sync().Want(y.t, exitDone, "6 users with 7 keys")
	y.ssh("alice-phone", "n3", "send team from the train").Want(y.t, exitDone)
	y.bob.hears("alice", "from the train", waitMax)
}

func (y *teamYear) loseOnlyKey() {
	y.ssh("alice-phone", "n1", "send @bob between us").Want(y.t, exitDone)
	y.remove("bob-laptop")
	y.add("bob-spare")
	y.sync().Want(y.t, exitDone)
	y.bob.waitFor("Your key was removed.", waitMax)
	y.bob.gone()
	y.keptOut("bob-laptop", "n2", "was removed")
	y.ssh("bob-spare", "n2", "history @alice").Want(y.t, exitDone, "between us")
	y.ssh("bob-spare", "n2", "history team").Want(y.t, exitDone, "our plan")

	// An old copy of the file does not bring the lost key back.
	y.add("bob-laptop")
	if r := y.sync().Want(y.t, exitDone, "as before"); !strings.Contains(r.Err, "stays out") {
		y.t.Errorf("there is no warning of the lost key: %s", r)
	}
	y.remove("bob-laptop")
	y.keptOut("bob-laptop", "n1", "was removed")
}

// leave removes alice, who is an operator of the cluster and the only operator of #team.
func (y *teamYear) leave() {
	y.makeOperator("alice-laptop")
	y.ssh("alice-phone", "n1", "admin allow list").Want(y.t, exitDone)
	y.remove("alice-laptop", "alice-phone")
	y.sync().Want(y.t, exitDone, "left")
	y.alice.gone()
	y.keptOut("alice-laptop", "n1", notListed)

	y.bob = y.login("bob-spare", "n2")
	y.bob.say("/msg alice good luck")
	y.bob.waitFor("alice has no access", waitMax)
	if r := y.ssh("carol-laptop", "n1", "send @alice farewell").Want(y.t, exitDone); !strings.Contains(r.Err, "alice has no access") {
		y.t.Errorf("a script gets no warning: %s", r)
	}
	y.bob.say("/invite frank #team")
	y.bob.waitFor("frank is invited to #team", waitMax)
	y.ssh("frank-laptop", "n2", "join team").Want(y.t, exitDone)
	y.ssh("frank-laptop", "n2", "history team").Want(y.t, exitDone, "from the train")
}

func (y *teamYear) comeBack() {
	y.add("alice-unknown")
	y.sync().Want(y.t, exitRefused, "existing account of alice", "--yes")
	y.remove("alice-unknown")
	y.add("alice-laptop", "alice-phone")
	y.sync().Want(y.t, exitRefused, "is locked out", "--yes")
	y.sync("--yes").Want(y.t, exitDone)
	y.ssh("alice-phone", "n3", "history @bob").Want(y.t, exitDone, "between us", "good luck")
	y.ssh("alice-laptop", "n3", "history team").Want(y.t, exitDone, "our plan")
	y.ssh("alice-laptop", "n3", "admin allow list").Want(y.t, exitRefused, "operator")
}

func (y *teamYear) syncOverSSH() {
	sync := func(device, options string) rig.Result {
		host := strings.Join(y.d.sshArgs(y.t, device, userOf(device), "n3"), " ")
		return y.shell(strings.Replace(y.fromPage("ssh -p 2222 HOST admin team sync < team"), "-p 2222 HOST", host, 1) + " " + options)
	}
	y.makeOperator("alice-laptop")
	y.catchUp("n3")
	y.add("grace-laptop")
	sync("bob-spare", "").Want(y.t, exitRefused, "operator")
	sync("alice-laptop", "").Want(y.t, exitDone, "grace")

	// The command finishes, although it takes the caller's key, and then the caller's rights.
	y.remove("alice-laptop", "grace-laptop")
	sync("alice-laptop", "").Want(y.t, exitRefused, "Your own", "--yes")
	y.ssh("grace-laptop", "n3", "who").Want(y.t, exitDone)
	sync("alice-laptop", "--yes").Want(y.t, exitDone, "6 users with 6 keys")
	y.keptOut("alice-laptop", "n3", "was removed")
	y.keptOut("grace-laptop", "n3", notListed)
	y.remove("alice-phone", "frank-laptop")
	sync("alice-phone", "--yes").Want(y.t, exitDone, "4 users with 4 keys")
	y.keptOut("alice-phone", "n3", notListed)
	y.sync("--json").Want(y.t, exitDone, `"changes":[]`)
}

func (y *teamYear) forget() {
	dave := y.login("dave-laptop", "n3")
	dave.say("/forget")
	code := regexp.MustCompile(`/forget \d{6}`)
	rig.Eventually(y.t, waitMax, "dave has a code", func() bool { return code.MatchString(dave.text()) })
	dave.say(code.FindString(dave.text()))
	dave.waitFor("You were erased", waitMax)
	y.shell(y.fromPage("moniker admin audit")+" --last 1").Want(y.t, exitDone, "/forget", "dave")

	y.shell(y.fromPage("moniker admin setting set forget 0")).Want(y.t, exitDone)
	y.catchUp("n2")
	y.bob.say("/forget")
	y.bob.waitFor("does not let users erase themselves", waitMax)
}

// fromPage returns a command, after it has checked that the manual has it.
func (y *teamYear) fromPage(command string) string {
	y.t.Helper()
	if !strings.Contains(y.page, "\n"+command+"\n") && !strings.Contains(y.page, "`"+command+"`") {
		y.t.Fatalf("docs/access.md does not have %q", command)
	}
	return command
}

func (y *teamYear) add(devices ...string) { y.devices = append(y.devices, devices...) }

func (y *teamYear) remove(devices ...string) {
	y.devices = slices.DeleteFunc(y.devices, func(device string) bool { return slices.Contains(devices, device) })
}

// shell saves the team's file, and runs a command line in its folder.
func (y *teamYear) shell(line string) rig.Result {
	y.t.Helper()
	dir := filepath.Dir(y.d.teamFile(y.t, y.devices...))
	line = strings.Replace(line, "moniker admin", program+" admin --dir "+y.d.dir, 1)
	return run(y.t, y.d.env, "", "sh", "-c", "cd "+dir+" && exec "+line)
}

func (y *teamYear) sync(options ...string) rig.Result {
	y.t.Helper()
	return y.shell(y.fromPage("moniker admin team sync team") + " " + strings.Join(options, " "))
}

func (y *teamYear) makeOperator(device string) {
	y.t.Helper()
	line := y.fromPage("moniker admin operator add alice.pub")
	y.shell(strings.Replace(line, "alice", y.d.key(y.t, device), 1)).Want(y.t, exitDone)
}

// catchUp waits until a node has applied all changes so far.
func (y *teamYear) catchUp(node string) {
	y.t.Helper()
	y.d.change(y.t, node, "allow", "list")
}

func (y *teamYear) login(device, node string) *terminal {
	y.t.Helper()
	y.catchUp(node)
	p := y.d.terminal(y.t, device, userOf(device), node)
	p.waitFor(" "+userOf(device)+">", waitMax)
	return p
}

func (y *teamYear) ssh(device, node, command string) rig.Result {
	y.t.Helper()
	y.catchUp(node)
	return y.d.pipe(y.t, device, userOf(device), node, "", command)
}

func (y *teamYear) keptOut(device, node, why string) {
	y.t.Helper()
	y.ssh(device, node, "history lobby").Want(y.t, exitRefused, why)
}

func userOf(device string) string {
	name, _, _ := strings.Cut(device, "-")
	return name
}

// teamFile writes a file for admin team sync with a line for each device, and returns its path.
func (d *demo) teamFile(t *testing.T, devices ...string) string {
	t.Helper()
	var lines strings.Builder
	for _, device := range devices {
		key, err := os.ReadFile(d.key(t, device) + ".pub")
		if err != nil {
			t.Fatal(err)
		}
		lines.WriteString(userOf(device) + " " + string(key))
	}
	path := filepath.Join(d.base, "team")
	if err := os.WriteFile(path, []byte(lines.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
