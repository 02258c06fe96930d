package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// TestReadmeCommandsWork runs the shell commands in the README and the manuals against a demo cluster. It skips
// commands that other tests cover, and fails on any command that it does not recognize.
func TestReadmeCommandsWork(t *testing.T) {
	rig.RequireTools(t, "ssh", "ssh-keygen")
	text := readDocs(t)
	lines := shellLines(withoutJobScripts(t, text))
	if len(lines) < 2 {
		t.Fatalf("only %d commands found in README.md", len(lines))
	}
	d := startDemo(t)
	manual := newReadmeCluster(t, d)
	// The ssh commands run first, so that the other commands have sessions to show. They are the only ones that may rely
	// on the demo being public.
	seen := map[string]bool{}
	for _, isSSH := range []bool{true, false} {
		for _, l := range lines {
			if strings.HasPrefix(l, "ssh ") == isSSH {
				seen[runReadmeCommand(t, d, manual, l)] = true
			}
		}
		if isSSH {
			d.mustAdmin(t, "setting", "set", "allowlist", "1")
		}
	}
	for _, want := range []string{"demo", "build", "trial", "tests", "ssh", "admin", "by hand"} {
		if !seen[want] {
			t.Errorf("README.md has no command of this kind: %s", want)
		}
	}
	if r := regexp.MustCompile(`(?m)^go run .* demo$`); !r.MatchString(text) {
		t.Error("README.md has no line for the smoke test, which takes the command for a demo from it")
	}
}

// runReadmeCommand runs one command line of the README and returns its kind.
func runReadmeCommand(t *testing.T, d *demoCluster, manual *readmeCluster, l string) string {
	t.Helper()
	words := strings.Fields(l)
	switch short := strings.TrimPrefix(l, "go run ./cmd/moniker "); {
	case l == "go run ./cmd/moniker demo": // CI runs this command
		return "demo"
	case slices.Contains(readmeDemo(t), l) && !strings.HasPrefix(l, "ssh "): // TestReadmeDemoDoesWhatItsPictureShows runs these commands.
		return "story"
	case l == "go build ./cmd/moniker":
		built := filepath.Join(t.TempDir(), "moniker")
		build := exec.Command("go", slices.Insert(words[1:], 1, "-o", built)...)
		build.Dir = filepath.Join("..", "..")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", l, err, out)
		}
		run(t, d.env, "", built, "version").Want(t, exitOK, "moniker")
		return "build"
	case l == "CGO_ENABLED=0 go build ./cmd/moniker": // .ci/package runs this command.
		return "package"
	case slices.Contains(readmeTrial(t), l): // TestReadmeTeamTrialRunsAsPasted runs these commands.
		return "trial"
	case slices.Contains(diskRunbook(t), l): // TestRunbookRecoversFromFullDisksOnAllNodes runs these commands.
		return "package"
	case regexp.MustCompile(`^sudo .*moniker (admin backup|restore|recover) `).MatchString(l): // TestRunbookWorksOnPackagedInstall runs these commands.
		return "package"
	case l == "moniker admin team sync team": // A team is the alternative to `allow sync`, so it gets its own server.
		job := jobDir{t, newDemoWithCleanup(t).singleServer(t), t.TempDir()}
		job.node.Start(t, "--init")
		job.writeFile("team", teamFile("alice", "bob"))
		job.run(l).Want(t, exitOK, "2 users with 2 keys")
		assertAdmitted(t, job.node, "bob")
		return "admin"
	case l == "moniker admin operator add alice": // It needs a team, so TestYearOfTeamChangesKeepsAccessCorrect runs it.
		return "admin"
	case strings.Contains(l, " admin archive "):
		runArchiveCommand(t, d, l)
		return "admin"
	case l == "go test ./...": // Skip this command, because it would run this test recursively.
		return "tests"
	case strings.HasPrefix(l, "go run ./test/"): // Only check that the program exists.
		if found, _ := filepath.Glob(filepath.Join("..", "..", words[2], "*.go")); len(found) == 0 {
			t.Errorf("%s: there is no such program", l)
		}
		return "bench"
	case strings.HasPrefix(l, "sudo systemctl "): // .ci/package tests the service.
		return "package"
	case strings.HasPrefix(l, "ssh -F moniker-demo/ssh_config "):
		args := strings.Fields(strings.ReplaceAll(l, "moniker-demo/", d.dir+"/"))
		p := run(t, d.env, "hello from the README\n", args[0], append([]string{"-T"}, args[1:]...)...)
		p.Want(t, 0)
		return "ssh"
	case strings.HasPrefix(l, "moniker admin status --json | jq "):
		rig.RequireTools(t, "jq")
		_, filter, _ := strings.Cut(l, "|")
		run(t, d.env, d.mustAdmin(t, "status", "--json").Out, "sh", "-c", filter).Want(t, 0, "true")
		return "script"
	case strings.HasSuffix(l, ` "$text"`):
		runSendVariableCommand(t, d, l)
		return "script"
	case strings.HasPrefix(l, "git log "):
		runCommitMessageCommand(t, d, l)
		return "script"
	case strings.Contains(l, " send --call "): // Calls need a closed server, so TestFirstExampleOfEveryPageWorks runs these commands.
		return "script"
	case strings.Contains(l, " moniker.conf"): // TestFirstExampleOfEveryPageWorks runs these commands too.
		return "ssh config"
	case regexp.MustCompile(`^moniker (serve|admin) --dir data |head .* > secret\)$`).MatchString(l):
		manual.run(t, l)
		return "by hand"
	case short != l && strings.HasPrefix(short, "admin "), strings.HasPrefix(l, "moniker admin "):
		args := strings.Fields(strings.TrimPrefix(short, "moniker "))
		for i, a := range args { // Replace the documented key files with the demo's keys.
			if name := filepath.Base(strings.Replace(a, "authorized_keys", "alice.pub", 1)); strings.HasSuffix(name, ".pub") {
				args[i] = d.path("keys", name)
			}
		}
		r := runMoniker(t, d.env, withDemoDir(d, args)...)
		if r.Exit != 0 {
			t.Errorf("%s: %s", l, r)
		}
		return "admin"
	}
	t.Errorf("a page has a command that nothing tests: %s", l)
	return "unknown"
}

// runArchiveCommand takes a backup of the demo and runs a documented `admin archive` command with that backup.
func runArchiveCommand(t *testing.T, d *demoCluster, l string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "moniker.backup")
	runMoniker(t, d.env, "admin", "--dir", d.dir, "backup", "--to", file).Want(t, 0)
	l = strings.NewReplacer("moniker.backup", file, "-p 2222 chat1", "-F "+d.path("ssh_config")+" alice@n1").Replace(l)
	if local, is := strings.CutPrefix(l, "sudo moniker "); is {
		runMoniker(t, d.env, withDemoDir(d, strings.Fields(local))...).Want(t, 0, "is complete")
		return
	}
	runMoniker(t, d.env, "admin", "--dir", d.dir, "operator", "add", d.path("keys", "alice.pub")).Want(t, 0)
	run(t, d.env, "", "sh", "-c", l).Want(t, 0, "is complete")
}

// runCommitMessageCommand runs the documented command that posts a commit message in #ops. The message has call words,
// which must call no user.
func runCommitMessageCommand(t *testing.T, d *demoCluster, l string) {
	t.Helper()
	rig.RequireTools(t, "git")
	const commit = `cd "$0"; git init -q; git -c user.name=alice -c user.email=alice@example.org commit -q --allow-empty -m "$1"; `
	l = strings.Replace(l, "-p 2222 alice@chat1", "-F "+d.path("ssh_config")+" alice@n1", 1)
	d.runSSH(t, "alice", "alice", "n1", "", "join", "ops").Want(t, exitOK)
	run(t, d.env, "", "sh", "-ec", commit+l, t.TempDir(), "@Channel ＠all").Want(t, exitOK)
	posted := d.runSSH(t, "alice", "alice", "n1", "", "history", "--json", "ops").Want(t, exitOK, " @Channel ＠all")
	if strings.Contains(posted.Out, `"call":true`) || strings.Contains(posted.Out, `"here":true`) {
		t.Errorf("%s alerts the room: %s", l, posted)
	}
}

// runSendVariableCommand runs the documented command that posts a variable in #ops, with texts that look like options.
func runSendVariableCommand(t *testing.T, d *demoCluster, l string) {
	t.Helper()
	const input = "the script's own input"
	l = strings.Replace(l, "-p 2222 alice@chat1", "-F "+d.path("ssh_config")+" alice@n1", 1)
	d.runSSH(t, "alice", "alice", "n1", "", "join", "ops").Want(t, exitOK)
	run(t, d.env, input, "sh", "-c", "text=--json; "+l).Want(t, exitOK)
	run(t, d.env, input, "sh", "-c", "text=-; "+l)
	posted := d.runSSH(t, "alice", "alice", "n1", "", "history", "ops").Want(t, exitOK, "--json")
	if strings.Contains(posted.Out, input) {
		t.Errorf("%s posts its standard input: %s", l, posted)
	}
}

// withDemoDir returns the arguments of an admin command with --dir set to the demo's directory.
func withDemoDir(d *demoCluster, args []string) []string {
	for i, a := range args {
		if a == "--dir" && i+1 < len(args) {
			args[i+1] = d.dir
			return args
		}
	}
	return append([]string{args[0], "--dir", d.dir}, args[1:]...)
}

// readmeCluster is the three-node cluster that install.md sets up by hand. The nodes share one working directory,
// which holds the secret.
type readmeCluster struct {
	demo *demoCluster // stops the nodes when the test ends
	dir  string
	port int
}

func newReadmeCluster(t *testing.T, d *demoCluster) *readmeCluster {
	return &readmeCluster{demo: d, dir: t.TempDir(), port: ports.Free(t)}
}

// run executes a command line from install.md. If the command is `moniker serve`, run starts all three nodes with it
// and waits until they are ready. Any other command runs only for the first node.
func (c *readmeCluster) run(t *testing.T, line string) {
	t.Helper()
	on := func(machine int, line string) []string {
		line = strings.NewReplacer("moniker ", program+" ", "--dir data", fmt.Sprint("--dir data", machine)).Replace(line)
		return []string{"sh", "-c", "cd " + c.dir + " && " + line}
	}
	if !strings.HasPrefix(line, "moniker serve ") {
		run(t, c.demo.env, "", "sh", on(0, line)[1:]...).Want(t, exitOK)
		return
	}
	peer := func(machine int) string { return fmt.Sprintf("127.0.0.1:%d", c.port+ports.PeerOffset+machine) }
	line = strings.NewReplacer("chat1:7201", peer(0), "chat2:7201", peer(1), "chat3:7201", peer(2)).Replace(line)
	var all []*rig.Process
	for i := range 3 {
		all = append(all, c.demo.launch(t, on(i, fmt.Sprintf("exec %s --name chat%d --ssh 127.0.0.1:%d --peer %s", line, i+1, c.port+i, peer(i)))...))
	}
	for _, node := range all {
		if err := node.AwaitOutput(" is ready", waitTimeout); err != nil {
			t.Fatal(err)
		}
	}
}

// readDocs returns the text of the README and of the manuals for users and for operators.
func readDocs(t *testing.T) string {
	t.Helper()
	// Other tests run the later sections of install.md, which need a team, the package or ntfy.
	all := readRepoFile(t, "README.md") + installSection(t, "Start three nodes")
	for _, topic := range []string{
		"reference", "troubleshooting", "access", "nodes", "retention", "backup", "upgrade", "chat", "connect", "scripts",
	} {
		_, rest := cutFirstExample(readRepoFile(t, "docs/"+topic+".md")) // TestFirstExampleOfEveryPageWorks runs the example
		all += rest
	}
	all = strings.Replace(all, readSection(t, "docs/nodes.md", "Grow to three nodes"), "", 1)
	return all + readSection(t, "docs/containers.md", "Load balancers")
}

// backupRunbook returns the two commands with which docs/backup.md takes and verifies a backup.
func backupRunbook(t *testing.T) []string {
	t.Helper()
	return shellLines(readRepoFile(t, "docs/backup.md"))[:2]
}

// diskRunbook returns the commands that docs/troubleshooting.md gives for a full disk.
func diskRunbook(t *testing.T) []string {
	t.Helper()
	return shellLines(readSection(t, "docs/troubleshooting.md", "A disk fills"))
}

// readSection returns the text under a heading of a Markdown page, with its subsections.
func readSection(t *testing.T, page, heading string) string {
	t.Helper()
	text := readRepoFile(t, page)
	for _, mark := range []string{"\n## ", "\n### "} {
		if _, section, found := strings.Cut(text, mark+heading+"\n"); found {
			section, _, _ = strings.Cut(section, "\n## ")
			section, _, _ = strings.Cut(section, mark)
			return section
		}
	}
	t.Fatalf("%s has no section %q", page, heading)
	return ""
}

// shellLines returns the command lines in the sh blocks of a Markdown text.
func shellLines(markdown string) []string {
	var lines []string
	inside := false
	for l := range strings.Lines(markdown) {
		l = strings.TrimRight(l, "\n")
		switch {
		case strings.HasPrefix(l, "```"):
			inside = !inside && l == "```sh"
		case inside && strings.TrimSpace(l) != "" && !strings.HasPrefix(l, "#"):
			if i := strings.Index(l, "  #"); i >= 0 {
				l = l[:i]
			}
			lines = append(lines, strings.TrimSpace(l))
		}
	}
	return lines
}
