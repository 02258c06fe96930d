package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"moniker/test/rig"
)

// variables runs the program with environment variables in place of options, and lists their effects.
type variables struct {
	t       *testing.T
	effects list
}

// readVariables returns the effects of all variables, and the metrics of a node that has all options.
func readVariables(t *testing.T, commands list) (effects, metrics list) {
	t.Helper()
	v, base := variables{t, list{}}, t.TempDir()
	n1, n2, n3, restored := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3"), newNode(t, base, "n4")
	options := []string{
		"MONIKER_ADVERTISE_SSH=localhost:2022", "MONIKER_METRICS=" + n1.metrics, "MONIKER_PROXY_FROM=192.0.2.0/24",
		"MONIKER_BACKUP_DIR=" + t.TempDir(), "MONIKER_BACKUP_EVERY=5h", "MONIKER_BACKUP_KEEP=11",
		"MONIKER_LOG_FORMAT=json", "MONIKER_LOG_LEVEL=warn",
	}
	v.serves(n1, options, "MONIKER_INIT=yes", secretVariable)
	advertised := "MONIKER_ADVERTISE_PEER=" + strings.Replace(n2.peer, "127.0.0.1", "localhost", 1)
	v.serves(n2, []string{advertised}, "MONIKER_JOIN="+n1.peer, "MONIKER_TOKEN="+n2.token(t, n1, "--non-voter"))
	v.serves(n3, nil, "MONIKER_PEERS="+peers([]*node{n1, n3}), secretVariable)
	metrics = readMetrics(t, n1.metrics)

	file := filepath.Join(base, "backup")
	v.ends([]string{"MONIKER_DIR=" + n1.dir}, "admin", "backup", "--to", file)
	options = append(addressesOf(restored), "MONIKER_ADVERTISE_SSH=localhost:2022")
	v.ends(append(options, "MONIKER_DIR="+restored.dir), "restore", "--from", file)
	v.remembered("restore", restored, options)
	for _, n := range []*node{n1, n2, n3} {
		n.stop(t, syscall.SIGKILL)
	}
	v.ends([]string{"MONIKER_DIR=" + n1.dir}, "recover", "--yes")
	v.ends([]string{"MONIKER_INIT_WAIT=-1s"}, "serve", "--dir", n1.dir)

	for command := range commands {
		flag, ok := strings.CutPrefix(command, "moniker serve --")
		name := "serve MONIKER_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
		if ok && v.effects[name] == "" {
			t.Errorf("%s: no effect of it is recorded", name)
		}
	}
	return v.effects, metrics
}

// addressesOf returns the variables with the name and the addresses of a node.
func addressesOf(n *node) []string {
	return []string{"MONIKER_NAME=" + n.name, "MONIKER_SSH=" + n.ssh, "MONIKER_PEER=" + n.peer}
}

// serves starts a node without arguments. It cannot serve unless it reads the variables in needed.
func (v variables) serves(n *node, options []string, needed ...string) {
	v.t.Helper()
	options = append(options, addressesOf(n)...)
	needed = append(needed, "MONIKER_DIR="+n.dir)
	n.program = program
	n.Process = start(v.t, program, append(needed, options...), "serve")
	n.ready(v.t)
	v.note("serve", needed, "the node serves")
	v.remembered("serve", n, options)
}

// remembered records the variables whose values a command has stored in the data directory.
func (v variables) remembered(command string, n *node, env []string) {
	v.t.Helper()
	files, err := filepath.Glob(filepath.Join(n.dir, "*.json"))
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

// ends records the exit status of a command.
func (v variables) ends(env []string, args ...string) {
	v.t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Env = environment(env...)
	v.note(args[0], env, "exit "+strconv.Itoa(rig.Run(v.t, cmd, deadline).Exit))
}

func (v variables) note(command string, env []string, effect string) {
	for _, entry := range env {
		name, _, _ := strings.Cut(entry, "=")
		v.effects[command+" "+name] = effect
	}
}
