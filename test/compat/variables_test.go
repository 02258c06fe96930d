package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// envVarRecorder runs the binary with environment variables instead of flags, and records their effects.
type envVarRecorder struct {
	t       *testing.T
	effects listing
}

// probeEnvVars returns the effects of all environment variables, and the metrics of a node that has every option set.
func probeEnvVars(t *testing.T, commands listing) (effects, metrics listing) {
	t.Helper()
	v, base := envVarRecorder{t, listing{}}, t.TempDir()
	n1, n2, n3, restored := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3"), newNode(t, base, "n4")
	push := startPushServer(t, ports.FreeAddr(t))
	options := []string{
		"MONIKER_ADVERTISE_SSH=localhost:2022", "MONIKER_METRICS=" + n1.metrics, "MONIKER_PROXY_FROM=192.0.2.0/24",
		"MONIKER_BACKUP_DIR=" + t.TempDir(), "MONIKER_BACKUP_EVERY=5h", "MONIKER_BACKUP_KEEP=11",
		"MONIKER_LOG_FORMAT=json", "MONIKER_LOG_LEVEL=warn",
		"MONIKER_PUSH=" + push.url, "MONIKER_PUSH_TOKEN=" + rig.TokenFile(t, "tk_file"), "MONIKER_PUSH_TEXT=true",
	}
	v.recordServeCommand(n1, options, "MONIKER_INIT=yes", secretEnvVar)
	advertised := "MONIKER_ADVERTISE_PEER=" + strings.Replace(n2.Peer, "127.0.0.1", "localhost", 1)
	options = []string{advertised, "MONIKER_PUSH=" + push.url, "MONIKER_PUSH_TOKEN=tk_text"}
	v.recordServeCommand(n2, options, "MONIKER_JOIN="+n1.Peer, "MONIKER_TOKEN="+rig.TokenFile(t, n1.CreateToken(t, "--non-voter")))
	v.recordServeCommand(n3, nil, "MONIKER_PEERS="+peersFlagValue([]*node{n1, n3}), secretEnvVar)
	metrics = readMetrics(t, n1.metrics)
	n1.AllowAnyKey(t)
	awaitAllApplied(t, n1)
	v.recordPushToken("@FILE", n1, push)
	v.recordPushToken("TOKEN", n2, push)

	file := filepath.Join(base, "backup")
	v.recordExitStatus([]string{"MONIKER_DIR=" + n1.Dir}, "admin", "backup", "--to", file)
	options = append(nodeAddressEnv(restored), "MONIKER_ADVERTISE_SSH=localhost:2022")
	v.recordExitStatus(append(options, "MONIKER_DIR="+restored.Dir), "restore", "--from", file)
	v.recordPersistedVars("restore", restored, options)
	for _, n := range []*node{n1, n2, n3} {
		n.Stop(t, syscall.SIGKILL)
	}
	v.recordExitStatus([]string{"MONIKER_DIR=" + n1.Dir}, "recover", "--yes")
	v.recordExitStatus([]string{"MONIKER_INIT_WAIT=-1s"}, "serve", "--dir", n1.Dir)
	v.recordDefaultDataDir("XDG_DATA_HOME", "moniker/node")
	v.recordDefaultDataDir("HOME", ".local/share/moniker/node")

	for command := range commands {
		flag, ok := strings.CutPrefix(command, "moniker serve --")
		name := "serve MONIKER_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
		if ok && v.effects[name] == "" {
			t.Errorf("%s: no effect of it is recorded: add one to variables_test.go", name)
		}
	}
	return v.effects, metrics
}

// nodeAddressEnv returns the environment variables that set a node's name and addresses.
func nodeAddressEnv(n *node) []string {
	return []string{"MONIKER_NAME=" + n.Name, "MONIKER_SSH=" + n.SSH, "MONIKER_PEER=" + n.Peer}
}

// recordServeCommand starts a node that is configured only through environment variables, and records the effect of
// each variable. requiredEnv holds the variables that the node needs in order to start serving.
func (v envVarRecorder) recordServeCommand(n *node, options []string, requiredEnv ...string) {
	v.t.Helper()
	options = append(options, nodeAddressEnv(n)...)
	requiredEnv = append(requiredEnv, "MONIKER_DIR="+n.Dir)
	n.Program = program
	n.Process = startProcess(v.t, program, append(requiredEnv, options...), "serve")
	n.awaitServing(v.t)
	v.recordEffect("serve", requiredEnv, "the node serves")
	v.recordPersistedVars("serve", n, options)
}

// recordPushToken records how a node authenticates its pushes. form is the form of its MONIKER_PUSH_TOKEN.
func (v envVarRecorder) recordPushToken(form string, n *node, push *pushServer) {
	v.t.Helper()
	d, user := clusterDriver{v.t, n}, "user-of-"+n.Name
	d.sendLines(user, "/register", "/set push on", "/notify test")
	v.effects["serve MONIKER_PUSH_TOKEN="+form] = "a push has the authorization " + push.await(v.t, d.pushTopic(user)).authorization
}

// recordDefaultDataDir records where `serve --init` keeps its data without --dir. It does not run `admin` without
// --dir, because that command would prefer the node of an installed service.
func (v envVarRecorder) recordDefaultDataDir(variable, subdir string) {
	v.t.Helper()
	base := v.t.TempDir()
	n := newNode(v.t, base, "n1")
	n.Dir = filepath.Join(base, subdir)
	n.Program = program
	env := []string{"XDG_DATA_HOME=", variable + "=" + base}
	n.Process = startProcess(v.t, program, append(nodeAddressEnv(n), env...), "serve", "--init")
	n.awaitServing(v.t)
	v.effects["serve "+variable] = "the data directory is " + subdir
	n.Stop(v.t, syscall.SIGKILL)
}

// recordPersistedVars records which environment variables a command has saved in the node's data directory.
func (v envVarRecorder) recordPersistedVars(command string, n *node, env []string) {
	v.t.Helper()
	files, err := filepath.Glob(filepath.Join(n.Dir, "*.json"))
	must(v.t, err)
	for _, file := range files {
		stored, err := os.ReadFile(file)
		must(v.t, err)
		for _, entry := range env {
			name, value, _ := strings.Cut(entry, "=")
			if strings.Contains(string(stored), strconv.Quote(value)) {
				v.effects[command+" "+name] = "the data directory has the value"
			}
		}
	}
}

// recordExitStatus records the exit status of a command.
func (v envVarRecorder) recordExitStatus(env []string, args ...string) {
	v.t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Env = cleanEnv(env...)
	v.recordEffect(args[0], env, "exit "+strconv.Itoa(rig.Run(v.t, cmd, waitTimeout).Exit))
}

func (v envVarRecorder) recordEffect(command string, env []string, effect string) {
	for _, entry := range env {
		name, _, _ := strings.Cut(entry, "=")
		v.effects[command+" "+name] = effect
	}
}
