package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// allowAnyKey opens a cluster, which admits nobody when it is new.
func allowAnyKey(t *testing.T, c config.Config) {
	t.Helper()
	mustRunAdmin(t, c, "setting", "set", "allowlist", "0")
}

// fingerprintOf returns the key with which runOverSSH logs a user in.
func fingerprintOf(user string) string { return ssh.FingerprintSHA256(rig.Key(user).PublicKey()) }

// awaitSyncAdvice waits until a node's start ends with the command that admits a team.
func awaitSyncAdvice(t *testing.T, c config.Config, out *rig.Output, reason string) {
	t.Helper()
	last := ": moniker admin --dir " + cli.QuoteArg(c.Dir) + " team sync FILE\n"
	out.Await(t, last)
	if _, end, _ := strings.Cut(out.String(), " is ready: "); !strings.Contains(end, reason) || !strings.HasSuffix(end, last) {
		t.Errorf("want %q in the end of\n%s", reason, out)
	}
}

func TestStartOfNewClusterEndsWithCommandThatAdmitsUsers(t *testing.T) {
	t.Parallel()
	first := newPeerConfigs(t, 1)[0]
	first.Init = true // confirms a list of one node
	out, _ := startNode(t, first)
	awaitSyncAdvice(t, first, out, "No key may log in yet.")

	joined := newJoinConfig(t, first, "n2", "--non-voter")
	out, _ = startNode(t, joined)
	awaitSyncAdvice(t, joined, out, "No key may log in yet.")
}

func TestRestoredServerReportsSuspensionUntilItEnds(t *testing.T) {
	t.Parallel()
	first := newBootstrapConfig(t, "n1")
	out, _ := startNode(t, first)
	awaitSyncAdvice(t, first, out, "No key may log in yet.")
	mustRunAdmin(t, first, "allow", "add", fingerprintOf("alice"))

	const reason = "Logins are suspended after a restore"
	c, output := restoreBackup(t, mustRunAdmin(t, first, "backup"))
	wantContains(t, output, reason, " allow sync FILE\n", " setting set allowlist 1\n")
	c.Metrics = ports.FreeAddr(t)
	out, _ = startNode(t, c)
	awaitSyncAdvice(t, c, out, reason)
	rig.Eventually(t, time.Minute, "the log has the reason", func() bool {
		log, _ := os.ReadFile(filepath.Join(c.Dir, datadir.LogFile))
		return strings.Contains(string(log), reason)
	})
	wantContains(t, httpGet(t, "http://"+c.Metrics+"/metrics"), "\nmoniker_standing 4\n")
	wantContains(t, httpGet(t, "http://"+c.Metrics+"/"), reason)

	mustRunAdmin(t, c, "setting", "set", "allowlist", "1")
	rig.Eventually(t, time.Minute, "the node serves", func() bool {
		return strings.Contains(httpGet(t, "http://"+c.Metrics+"/metrics"), "\nmoniker_standing 0\n")
	})
}

func TestRecoveredSurvivorAdmitsNobodyUntilSyncAndNamesOperators(t *testing.T) {
	t.Parallel()
	_, n2, stop := startTwoNodeCluster(t)
	team := writeTeamFile(t, "alice", "bob")
	mustRunAdmin(t, n2, "team", "sync", team)
	mustRunAdmin(t, n2, "operator", "add", "bob")
	stop()

	const operators = "can read all messages: bob\n"
	_, output, errs := runMoniker(t, "recover", "--dir", n2.Dir, "--yes")
	wantContains(t, output+errs, "later removals of keys", "Logins are suspended", operators, " setting set allowlist 1\n", " team sync FILE\n")
	out, _ := startNode(t, n2)
	awaitSyncAdvice(t, n2, out, operators)
	wantContains(t, runOverSSH(t, n2, "alice", "send lobby too early", ""), "Logins are suspended", "restored or recovered")
	mustRunAdmin(t, n2, "team", "sync", team)
	runOverSSH(t, n2, "alice", "send lobby after the sync", "")
	wantContains(t, runOverSSH(t, n2, "alice", "history lobby", ""), "after the sync")
}
