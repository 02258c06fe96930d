package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// packagedInstall simulates a machine on which moniker is installed from an OS package. The service runs as the Unix
// user "nobody".
type packagedInstall struct {
	*demoCluster
	t       *testing.T
	dataDir string // substitute for /var/lib/moniker
	ssh     string // the node's address for users
}

const (
	nobodyUID = 65534
	asNobody  = "setpriv --reuid 65534 --regid 65534 --clear-groups"
)

// newPackagedInstall returns an installation whose data directory has the given owner and mode, and belongs to the
// service's group.
func newPackagedInstall(t *testing.T, owner int, mode os.FileMode) packagedInstall {
	rig.RequireTools(t, "setpriv")
	if os.Geteuid() != 0 {
		rig.SkipUnavailable(t, "only root can act as other users")
	}
	d := prepareDemo(t)
	m := packagedInstall{d, t, filepath.Join(d.base, "data"), ports.FreeAddr(t)}
	err := errors.Join(os.Chmod(filepath.Dir(d.base), 0o755), os.Chmod(d.base, 0o755), os.Mkdir(m.dataDir, 0),
		os.Chown(m.dataDir, owner, nobodyUID), os.Chmod(m.dataDir, mode))
	if err != nil {
		t.Fatal(err)
	}
	run(t, d.env, "", "install", "-m", "755", program, d.base).Want(t, exitOK)
	return m
}

// rewriteCommand returns a shell script that runs line with the test's substitutes for sudo and /var/lib/moniker.
func (m packagedInstall) rewriteCommand(line string) string {
	line = strings.NewReplacer("sudo -u moniker", asNobody, "sudo -u nobody", asNobody, "sudo ", "", "/var/lib/moniker", m.dataDir).Replace(line)
	return fmt.Sprintf("cd %s; export PATH=$PWD:$PATH MONIKER_DIR=%s; %s", m.base, m.dataDir, line)
}

func (m packagedInstall) runShell(line string) rig.Result {
	return run(m.t, m.env, "yes\n", "sh", "-c", m.rewriteCommand(line))
}

// start runs the node with the given sudo prefix, or as root if the prefix is empty.
func (m packagedInstall) start(sudo, options string) (stop func()) {
	line := fmt.Sprintf("exec %s moniker serve --ssh %s --peer %s %s", sudo, m.ssh, ports.FreeAddr(m.t), options)
	p := m.launchAndAwaitOutput(m.t, " is ready", "sh", "-c", m.rewriteCommand(line))
	return func() { interrupt(p) }
}

// findRunbookCommand returns the first sudo command in the documentation that contains substr.
func findRunbookCommand(t *testing.T, substr string) string {
	t.Helper()
	for _, line := range shellLines(readDocs(t)) {
		if strings.HasPrefix(line, "sudo ") && strings.Contains(line, substr) {
			return line
		}
	}
	t.Fatalf("no page has a command with %q", substr)
	return ""
}

func TestRunbookWorksOnPackagedInstall(t *testing.T) {
	m := newPackagedInstall(t, nobodyUID, 0o700)
	const refused = "belongs to the user nobody, and this command runs as root."
	for command, options := range map[string]string{"serve": " --name n1 --ssh 127.0.0.1:1 --peer 127.0.0.1:2 --init",
		"recover": "", "demo --dir /var/lib/moniker": ""} {
		m.runShell("sudo moniker "+command+options).Want(t, exitRefused, refused,
			"sudo -u nobody moniker "+strings.Fields(command)[0]+" --dir "+m.dataDir+options+"\n")
	}
	if left, _ := os.ReadDir(m.dataDir); len(left) > 0 {
		t.Fatalf("root has left %v", left)
	}
	stop := m.start("sudo -u moniker", "--name n1 --init")
	m.runShell("setpriv --reuid 4711 --regid 4711 --clear-groups moniker admin status").Want(t, exitRefused, "permission denied", "sudo moniker admin")
	m.runShell("sudo moniker admin motd set before the loss").Want(t, exitOK)
	syncTeam := mustFindInOutput(t, readSection(t, "docs/backup.md", "Restore"), `sudo moniker admin team sync \w+`)
	m.runShell("echo '"+teamFile("alice-laptop")+"' > team; "+syncTeam).Want(t, exitOK)
	m.runShell("sudo "+backupRunbook(t)[0]).Want(t, exitOK)
	m.runShell("sudo "+backupRunbook(t)[1]).Want(t, exitOK, "The backup is complete")
	stop()
	m.runShell("setpriv --reuid 4711 --regid 4711 --clear-groups moniker recover").Want(t, exitRefused, "belongs to the user nobody")
	m.runShell(findRunbookCommand(t, "moniker recover")+" --from-copy").Want(t, exitOK, "n1 is a cluster of its own now")

	const empty = "find /var/lib/moniker -mindepth 1 -delete; "
	m.runShell(empty+"sudo -u moniker moniker restore --from moniker.backup").Want(t, exitRefused, "permission denied", "sudo cat moniker.backup |")
	advice := m.runShell("sudo moniker restore --from moniker.backup --name n7").Want(t, exitRefused, refused)
	m.runShell(regexp.MustCompile(`sudo cat .*`).FindString(advice.Err)).Want(t, exitOK, "n7 is a cluster of its own now")
	m.runShell(empty+findRunbookCommand(t, "--from -")).Want(t, exitOK)
	m.start("sudo -u moniker", "")
	m.runShell("sudo moniker admin motd show").Want(t, exitOK, "before the loss")
	m.runShell("sudo moniker admin audit --by nobody").Want(t, exitOK, "restore (cluster ")

	restored := m.node("n1")
	restored.Dir, restored.SSH = m.dataDir, m.ssh
	assertRefused(t, restored, "alice-laptop")
	m.runShell(syncTeam).Want(t, exitOK)
	assertAdmitted(t, restored, "alice-laptop")
}

func TestErrorSuggestsChownIfEmptyDataDirBelongsToRoot(t *testing.T) {
	m := newPackagedInstall(t, 0, 0o755)
	for _, prepare := range []string{"", "mkdir /var/lib/moniker/lost+found; "} {
		r := m.runShell(prepare+"sudo -u moniker moniker serve").Want(t, exitRefused, "sudo chown -R 65534 ")
		if strings.Contains(r.Err, "sudo -u root") {
			t.Error(r.Err)
		}
	}
}

func TestUserCanInitializeTheirEmptyDataDirWithSudo(t *testing.T) {
	newPackagedInstall(t, nobodyUID, 0o700).start("env SUDO_UID=65534", "--name n1 --init")
}

func TestVolumeIsUsableAfterTheUserIDHasChanged(t *testing.T) {
	m := newPackagedInstall(t, 0, 0o775|os.ModeSetgid)
	m.start("sudo -u moniker", "--name n1 --init")()
	m.runShell("SUDO_UID=65534 moniker recover").Want(t, exitRefused, "belongs to the user nobody")
	m.runShell("chmod -R g+rwX /var/lib/moniker").Want(t, exitOK) // Kubernetes makes a volume group-writable in the same way when fsGroup is set.
	m.start("setpriv --reuid 4711 --regid 65534 --clear-groups", "")
}

func TestGroupWritableRootOwnedVolumeIsUsable(t *testing.T) {
	m := newPackagedInstall(t, 0, 0o775|os.ModeSetgid)
	m.start("sudo -u moniker", "--name n1 --init")()
	m.runShell("sudo moniker recover --from-copy").Want(t, exitRefused, "belongs to the user nobody")
	m.start("sudo -u moniker", "")
}

func TestNodeRunningAsRootRestartsInDataDirOwnedByAnotherUser(t *testing.T) {
	m := newPackagedInstall(t, 0, 0o700)
	m.start("", "--name n1 --init")()
	m.runShell("chown nobody /var/lib/moniker; sudo -u moniker moniker serve").Want(t, exitRefused, "belongs to the user root", "sudo chown -R 65534 ")
	m.start("", "")
}
