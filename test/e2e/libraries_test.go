package e2e

import (
	"net"
	"os/exec"
	"strconv"
	"testing"

	"moniker/test/support/rig"
)

// systemPython finds the libraries that Debian's packages install.
const systemPython = "/usr/bin/python3"

// These scripts send 25 messages each, and hang up without waiting for an exit status. Their arguments are a port, the
// number of the first message, and a key file. asyncssh uses the agent instead.
var hastyScripts = map[string]string{
	"asyncssh": `
import asyncio, asyncssh, sys
async def main(port, first):
    for n in range(first, first + 25):
        async with asyncssh.connect("127.0.0.1", port, username="alice", known_hosts=None, config=None) as c:
            await c.create_process(f"send lobby asyncssh-{n}")
asyncio.run(main(int(sys.argv[1]), int(sys.argv[2])))
`,
	"paramiko": `
import paramiko, sys
port, first, key = int(sys.argv[1]), int(sys.argv[2]), paramiko.Ed25519Key(filename=sys.argv[3])
for n in range(first, first + 25):
    with paramiko.Transport(("127.0.0.1", port)) as c:
        c.connect(username="alice", pkey=key)
        c.open_session().exec_command(f"send lobby paramiko-{n}")
`,
}

func TestHastySendsOfLibrariesArriveOnceAtClosedServer(t *testing.T) {
	rig.RequireTools(t, systemPython)
	if exec.Command(systemPython, "-c", "import asyncssh, paramiko").Run() != nil {
		rig.SkipUnavailable(t, "python3-asyncssh or python3-paramiko is not installed")
	}
	d := startDemo(t)
	key := d.keyPath(t, "alice")
	env := append(d.startAgent(t), "HOME="+t.TempDir())
	run(t, env, "", "ssh-add", "-q", d.keyPath(t, "forge"), d.keyPath(t, "work"), key).Want(t, 0)
	d.mustAdmin(t, "n1", "allow", "add", key+".pub")
	d.mustAdmin(t, "n1", "setting", "set", "allowlist", "on")
	d.mustAdmin(t, "n1", "setting", "set", "rate.burst", "1000")
	_, port, _ := net.SplitHostPort(d.node("n1").SSH)
	for library, script := range hastyScripts {
		for first := 0; first < 100; first += 25 {
			run(t, env, "", systemPython, "-c", script, port, strconv.Itoa(first), key).Want(t, 0)
		}
		rig.Eventually(t, waitTimeout, "100 messages of "+library+" are posted once", func() bool {
			distinct, repeated := countMatches(library+`-\d+`, d.runSSH(t, "alice", "alice", "n1", "", "history", "lobby").Out)
			return distinct == 100 && repeated == 0
		})
	}
}
