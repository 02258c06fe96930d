package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"moniker/test/ports"
	"moniker/test/rig"
)

// packaged stands for a machine with a package. Its service runs as the user nobody.
type packaged struct {
	*demo
	t    *testing.T
	data string // stands for /var/lib/moniker
}

const (
	nobody   = 65534
	asNobody = "setpriv --reuid 65534 --regid 65534 --clear-groups"
)

// newPackaged makes a folder for the node with this owner and mode. Its group is that of the service.
func newPackaged(t *testing.T, owner int, mode os.FileMode) packaged {
	rig.RequireTools(t, "setpriv")
	if os.Geteuid() != 0 {
		rig.Unavailable(t, "only root can act as other users")
	}
	d := unstartedDemo(t)
	m := packaged{d, t, filepath.Join(d.base, "data")}
	err := errors.Join(os.Chmod(filepath.Dir(d.base), 0o755), os.Chmod(d.base, 0o755), os.Mkdir(m.data, 0), os.Chown(m.data, owner, nobody), os.Chmod(m.data, mode))
	if err != nil {
		t.Fatal(err)
	}
	run(t, d.env, "", "install", "-m", "755", program, d.base).Want(t, exitDone)
	return m
}

// script returns a line for a shell in which sudo and the folder are those of the test.
func (m packaged) script(line string) string {
	line = strings.NewReplacer("sudo -u moniker", asNobody, "sudo -u nobody", asNobody, "sudo ", "", "/var/lib/moniker", m.data).Replace(line)
	return fmt.Sprintf("cd %s; export PATH=$PWD:$PATH MONIKER_DIR=%s; %s", m.base, m.data, line)
}

func (m packaged) sh(line string) rig.Result {
	return run(m.t, m.env, "yes\n", "sh", "-c", m.script(line))
}

// start runs the node, as root if sudo is empty.
func (m packaged) start(sudo, options string) (stop func()) {
	line := fmt.Sprintf("exec %s moniker serve --ssh %s --peer %s %s", sudo, ports.FreeAddr(m.t), ports.FreeAddr(m.t), options)
	p := m.startNode(m.t, " is ready", "sh", "-c", m.script(line))
	return func() { interrupt(p) }
}

// runbook returns the line of the runbook that has a text.
func runbook(t *testing.T, has string) string {
	t.Helper()
	for _, line := range shellLines(readme(t)) {
		if strings.HasPrefix(line, "sudo ") && strings.Contains(line, has) {
			return line
		}
	}
	t.Fatalf("no page has a command with %q", has)
	return ""
}

func TestRunbookWorksOnAPackagedMachine(t *testing.T) {
	m := newPackaged(t, nobody, 0o700)
	const refused = "belongs to the user nobody, and this command runs as root."
	for command, options := range map[string]string{"serve": " --name n1 --ssh 127.0.0.1:1 --peer 127.0.0.1:2 --init", "recover": "", "demo --dir /var/lib/moniker": ""} {
		m.sh("sudo moniker "+command+options).Want(t, exitRefused, refused, "sudo -u nobody moniker "+strings.Fields(command)[0]+" --dir "+m.data+options+"\n")
	}
	if left, _ := os.ReadDir(m.data); len(left) > 0 {
		t.Fatalf("root has left %v", left)
	}
	stop := m.start("sudo -u moniker", "--name n1 --init")
	m.sh("setpriv --reuid 4711 --regid 4711 --clear-groups moniker admin status").Want(t, exitRefused, "permission denied", "sudo moniker admin")
	m.sh("sudo moniker admin motd set before the loss").Want(t, exitDone)
	m.sh(runbook(t, "admin backup --to moniker.backup")).Want(t, exitDone)
	m.sh(runbook(t, "restore --check")).Want(t, exitDone, "The backup is whole")
	stop()
	m.sh("setpriv --reuid 4711 --regid 4711 --clear-groups moniker recover").Want(t, exitRefused, "belongs to the user nobody")
	m.sh(runbook(t, "moniker recover")+" --from-copy").Want(t, exitDone, "n1 is a cluster of its own now")

	const empty = "find /var/lib/moniker -mindepth 1 -delete; "
	m.sh(empty+"sudo -u moniker moniker restore --from moniker.backup").Want(t, exitRefused, "permission denied", "sudo cat moniker.backup |")
	advice := m.sh("sudo moniker restore --from moniker.backup --name n7").Want(t, exitRefused, refused)
	m.sh(regexp.MustCompile(`sudo cat .*`).FindString(advice.Err)).Want(t, exitDone, "n7 is a cluster of its own now")
	m.sh(empty+runbook(t, "--from -")).Want(t, exitDone)
	m.start("sudo -u moniker", "")
	m.sh("sudo moniker admin motd show").Want(t, exitDone, "before the loss")
	m.sh("sudo moniker admin audit --by nobody").Want(t, exitDone, "restore (cluster ")
}

func TestEmptyFolderOfRootIsNoReasonToRunAsRoot(t *testing.T) {
	m := newPackaged(t, 0, 0o755)
	for _, prepare := range []string{"", "mkdir /var/lib/moniker/lost+found; "} {
		r := m.sh(prepare+"sudo -u moniker moniker serve").Want(t, exitRefused, "sudo chown -R 65534 ")
		if strings.Contains(r.Err, "sudo -u root") {
			t.Error(r.Err)
		}
	}
}

func TestUserMayGiveTheirOwnEmptyFolderToRoot(t *testing.T) {
	newPackaged(t, nobody, 0o700).start("env SUDO_UID=65534", "--name n1 --init")
}

func TestVolumeIsUsableAfterTheUserIDHasChanged(t *testing.T) {
	m := newPackaged(t, 0, 0o775|os.ModeSetgid)
	m.start("sudo -u moniker", "--name n1 --init")()
	m.sh("SUDO_UID=65534 moniker recover").Want(t, exitRefused, "belongs to the user nobody")
	m.sh("chmod -R g+rwX /var/lib/moniker").Want(t, exitDone) // as fsGroup does
	m.start("setpriv --reuid 4711 --regid 65534 --clear-groups", "")
}

func TestVolumeOfRootThatAGroupMayWriteIsUsable(t *testing.T) {
	m := newPackaged(t, 0, 0o775|os.ModeSetgid)
	m.start("sudo -u moniker", "--name n1 --init")()
	m.sh("sudo moniker recover --from-copy").Want(t, exitRefused, "belongs to the user nobody")
	m.start("sudo -u moniker", "")
}

func TestNodeThatHasRunAsRootInTheFolderOfAnotherUserContinues(t *testing.T) {
	m := newPackaged(t, 0, 0o700)
	m.start("", "--name n1 --init")()
	m.sh("chown nobody /var/lib/moniker; sudo -u moniker moniker serve").Want(t, exitRefused, "belongs to the user root", "sudo chown -R 65534 ")
	m.start("", "")
}
