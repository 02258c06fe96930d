package app

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/test/support/cmdtest"
	"moniker/test/support/ports"
)

// forEachOption calls visit for each option of each command, including the admin subcommands. The line argument is
// the path of the command.
func forEachOption(visit func(line []string, f *pflag.Flag)) {
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		cmd.InheritedFlags() // merges the inherited flags into cmd.Flags as a side effect
		cmd.Flags().VisitAll(func(f *pflag.Flag) { visit(strings.Fields(cmd.CommandPath())[1:], f) })
		for _, child := range cmd.Commands() {
			walk(child)
		}
	}
	root := Tree()
	root.InitDefaultCompletionCmd()
	walk(root)
	walk(admin.Tree())
}

// wantUsageError runs a command line and checks that it fails with a usage error that contains wantText.
func wantUsageError(t *testing.T, wantText string, line ...string) {
	t.Helper()
	if exit, out, errs := runMoniker(t, line...); exit != cli.Usage || out != "" || !strings.Contains(errs, wantText) {
		t.Errorf("%q: exit status %d, want 2 and %q\n%s%s", line, exit, wantText, out, errs)
	}
}

// The test appends --help to each command line, so that the options are parsed but no command runs.
func TestEveryOptionMayBeRepeated(t *testing.T) {
	tried := 0
	forEachOption(func(line []string, f *pflag.Flag) {
		if _, list := f.Value.(pflag.SliceValue); list {
			return
		}
		last := "=1"
		if f.Name == "init-wait" {
			last = "=1s"
		}
		exit, _, errs := runMoniker(t, append(line, "--"+f.Name+"=0", "--"+f.Name+last, "--help")...)
		if exit != cli.Done || errs != "moniker: --"+f.Name+" is given more than once, so its last value counts.\n" {
			t.Errorf("%s --%s: exit status %d: %s", line, f.Name, exit, errs)
		}
		tried++
	})
	if tried < 200 {
		t.Errorf("only %d options were tried", tried)
	}
}

func TestRepeatedOptionUsesLastValue(t *testing.T) {
	wantUsageError(t, "invalid address for --ssh: last.", "serve", "--dir=", "--dir=none", "--ssh=first", "--ssh=last")
	wantUsageError(t, `"@message":"--ssh is given more than once`, "serve", "--dir=none", "--ssh=first", "--ssh=last", "--log-format=json")
	wantUsageError(t, "the value of --dir is empty.", "admin", "--dir=a", "--dir=", "status")
	_, _, errs := runMoniker(t, "admin", "--dir=", "status", "--dir", "other")
	wantContains(t, errs, "./other")
	wantContains(t, errs, "--dir is given more than once")
	if warnings := cli.Overridden(Tree(), strings.Fields("serve --dir a --dir=a --init --init=true --join a --join b")); warnings != nil {
		t.Errorf("nothing is overridden: %q", warnings)
	}
}

func TestEmptyOptionValueIsRejectedUnlessAllowed(t *testing.T) {
	harmless := map[string][]string{
		"serve":   {"name", "ssh", "peer", "advertise-peer", "advertise-ssh", "metrics", "join", "token", "log-format", "ssh-config"},
		"chat":    {"identity", "config"},
		"restore": {"advertise-peer", "advertise-ssh"},
		"admin":   {"reason", "note"},
	}
	forEachOption(func(line []string, f *pflag.Flag) {
		filter := slices.Contains(line, "audit") && (f.Name == "by" || f.Name == "since")
		if filter || slices.Contains(harmless[line[0]], f.Name) {
			if exit, _, errs := runMoniker(t, append(line, "--"+f.Name+"=", "--help")...); exit != cli.Done {
				t.Errorf("%s: %s", line, errs)
			}
		} else {
			wantUsageError(t, "the value of --"+f.Name+" is empty.", append(line, "--"+f.Name+"=", "--help")...)
		}
	})
	wantUsageError(t, "--join is empty, so it counts as not given.\n", "serve", "--dir", "none", "--join", "")
}

func TestMalformedOptionsGetSpecificErrors(t *testing.T) {
	for line, wantText := range map[string]string{
		"serve|--dir|--init":                          "--dir requires a value, and --init is another option.",
		"admin|ban|add|mal|--reason|--address":        "--reason requires a value, and --address is another option.",
		"admin|ban|add|mal|--reason|--dir=n1":         "--reason requires a value, and --dir is another option.",
		"serve|--init|false":                          "write --init=false.",
		"admin|watch|--json|True":                     "write --json=true.",
		"admin|ban|add|mal|--address|false":           "write --address=false.",
		"admin|audit|--last|010":                      "without leading zeros",
		"serve|-dir|n1":                               "-dir has the wrong dashes. Type --dir",
		"serve|–dir|n1":                               "–dir has the wrong dashes. Type --dir",
		"admin|—dir=n1|status":                        "—dir has the wrong dashes. Type --dir",
		"admin|motd|set|hello|––dir|n1":               "––dir has the wrong dashes. Type --dir",
		"admin|watch|–o|json":                         "–o has the wrong dashes. Type -o",
		"chat|-identity|key|host":                     "Type --identity",
		"serve|--dir n1":                              "--dir and what follows it are one argument.",
		"serve|--dir|none|\r":                         "the command line has a carriage return.",
		"serve|--dir|none|--name|n1 ":                 `invalid node name: "n1 ".`,
		"serve|--dir|none|--ssh|a:1,b:2":              "The option takes one address.",
		"serve|--dir|none|--ssh|2222":                 "--ssh :2222",
		"serve|--dir|none|--metrics|9100":             "such as 127.0.0.1:9100",
		"serve|--dir|none|--advertise-ssh|22":         "such as chat1.example.org:22",
		"serve|--dir|none|--ssh|fd00::1:22":           "needs brackets",
		"serve|--dir|none|--join|a:1,https://b:2":     "--join: https://b:2.\n  An address is HOST:PORT, without a scheme",
		"serve|--dir|none|--advertise-ssh|alice@a:22": "a user or a path",
		"serve|--dir|none|--advertise-peer| a:1":      `--advertise-peer: " a:1".`,
		"serve|--dir|none|--advertise-peer|$IP:1":     "invalid address for --advertise-peer",
	} {
		wantUsageError(t, wantText, strings.Split(line, "|")...)
	}
}

func TestArgumentResemblingOptionIsAccepted(t *testing.T) {
	for _, line := range []string{
		"ban|add|mal|--reason=--address", "ban|add|mal|--reason|--address was not enough", "ban|add|mal|--reason|–for",
		"ban|add|mal|--reason|", "nick|show|--json|true", "motd|set|--|--json|true|–dir", "motd|set|a|–|b|–|ö",
	} {
		if err := cli.CheckOptions(admin.Tree(), strings.Split(line, "|")); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestCommandLineToleratesWindowsLineEnding(t *testing.T) {
	if exit, out, errs := runMoniker(t, "version\r"); exit != cli.Done || out == "" {
		t.Errorf("exit status %d: %s", exit, errs)
	}
	dir := filepath.Join(t.TempDir(), "n1")
	if err := os.Mkdir(dir+"\r", 0o700); err != nil {
		t.Fatal(err)
	}
	if _, _, errs := runMoniker(t, "recover", "--dir", dir+"\r"); !strings.Contains(errs, dir+"\r is not") {
		t.Errorf("the data directory that the script has made is not used: %q", errs)
	}
}

func TestTildeExpandsToHomeDir(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(t.TempDir())
	node := []string{"--name", "n1", "--ssh", ports.FreeAddr(t), "--peer", ports.FreeAddr(t)}
	for _, line := range [][]string{
		{"recover", "--dir=~/x"}, {"admin", "--dir=~/x", "status"},
		append([]string{"restore", "--dir", "n1", "--from=~/x"}, node...),
	} {
		if _, _, errs := runMoniker(t, line...); !strings.Contains(errs, home+"/x") {
			t.Errorf("%q: %s", line, errs)
		}
	}
	if err := os.WriteFile(home+"/token", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, _, errs := runMoniker(t, append([]string{"serve", "--dir=~/n1", "--join", ports.FreeAddr(t), "--token", "@~/token"}, node...)...)
	if _, err := os.Stat(filepath.Join(home, "n1", datadir.LogFile)); err != nil || !strings.Contains(errs, "token is empty") {
		t.Errorf("%v: %s", err, errs)
	}
	if err := os.MkdirAll("~/old", 0o700); err != nil {
		t.Fatal(err)
	}
	if got := cli.ExpandPath("~/old"); got != "~/old" {
		t.Errorf("a data directory of that name is passed over for %s", got)
	}
}

func TestEnvVarsTolerateQuotesAndTrailingWhitespace(t *testing.T) {
	t.Setenv("MONIKER_METRICS", "\"127.0.0.1:7202\" \r")
	t.Setenv("MONIKER_INIT_WAIT", "0\r")
	t.Setenv("MONIKER_DIR", "none")
	wantUsageError(t, "moniker: the node of ./none is not in a cluster yet.\n", "serve")
	t.Setenv("MONIKER_JOIN", "'n1:7201'")
	t.Setenv("MONIKER_INIT", "Yes")
	wantUsageError(t, "--init and --join exclude each other.", "serve")
	wantUsageError(t, "--join requires a join token.", "serve", "--init=false")
	t.Setenv("MONIKER_INIT", "perhaps")
	wantUsageError(t, "invalid MONIKER_INIT: perhaps.", "serve")
}

func TestUnclearPushTextIsRefused(t *testing.T) {
	wantUsageError(t, "unexpected argument: off.", "serve", "--dir", "none", "--push-text", "off")
	wantUsageError(t, "--push-text is a switch.", "serve", "--dir", "none", "--push-text", "false")
	wantUsageError(t, "invalid value for --push-text: of.", "serve", "--dir", "none", "--push-text=of")
	wantUsageError(t, "the value of --push-text is empty.", "serve", "--dir", "none", "--push-text=")
	t.Setenv("MONIKER_PUSH_TEXT", "perhaps")
	wantUsageError(t, "invalid MONIKER_PUSH_TEXT: perhaps.", "serve", "--dir", "none")
}

func TestEveryServeOptionHasEnvVar(t *testing.T) {
	serve, _, _ := Tree().Find([]string{"serve"})
	want := map[string]string{}
	serve.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "token" || f.Name == "secret" || f.Name == "push-token" {
			return
		}
		want[f.Name] = map[string]string{"string": "x", "list": "x", "bool": "true"}[f.Value.Type()]
		if want[f.Name] == "" {
			want[f.Name] = "7s"
		}
		t.Setenv("MONIKER_"+strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_")), want[f.Name])
	})
	want["name"] = "typed"
	if err := errors.Join(serve.ParseFlags([]string{"--name", "typed", "--ssh", ""}), config.ReadEnvironment(serve.Flags())); err != nil {
		t.Fatal(err)
	}
	for name, value := range want {
		if got := serve.Flags().Lookup(name).Value.String(); got != value {
			t.Errorf("--%s is %q, want %q", name, got, value)
		}
	}
}

func TestUsageErrorUnderSystemdMentionsEnvFile(t *testing.T) {
	const hint = "the variables in /etc/default/moniker"
	t.Setenv("NOTIFY_SOCKET", filepath.Join(t.TempDir(), "notify"))
	wantUsageError(t, hint, "serve", "--dir", "none")
	wantUsageError(t, hint, "serve", "--dir", "none", "--init", "#", "first")
	t.Setenv("NOTIFY_SOCKET", "")
	if _, _, errs := runMoniker(t, "serve", "--dir", "none"); strings.Contains(errs, hint) {
		t.Errorf("without systemd: %s", errs)
	}
}

func TestUnknownEnvVarCausesWarning(t *testing.T) {
	serve, _, _ := Tree().Find([]string{"serve"})
	for entry, wantText := range map[string]string{
		"MONIKER_BACKUP_KEPP=hush": "MONIKER_BACKUP_KEEP?", "MONIKER_BACKUPDIR=hush": "MONIKER_BACKUP_DIR?", "MONIKER_METRIC=": "MONIKER_METRICS?",
		"moniker_secret=hush": "MONIKER_SECRET?", "MONIKER_SECRET: hush=": "MONIKER_SECRET has no =",
		"MONIKER_SECRET_FILE=hush": "MONIKER_SECRET=@FILE", "MONIKER_TOKEN_PATH=hush": "MONIKER_TOKEN=@FILE",
		"MONIKER_ALLOWLIST=1": "admin setting", "MONIKER_PORT=22": "MONIKER_PORT is no option", "MONIKER_SSH_PORT=22": "is no option",
		"MONIKER_PEER=a:1": "", "MONIKER_SECRET=hush": "", "MONIKER_OPTIONS=": "", "HOME=/": "",
		"MONIKER_PORT=tcp://10.0.0.1:22": "", "MONIKER_NODES_SERVICE_PORT_SSH=22": "", "MONIKER_PORT_22_TCP_ADDR=10.0.0.1": "",
	} {
		got := strings.Join(config.UnknownEnvWarnings(serve.Flags(), []string{entry}), "")
		if (got == "") != (wantText == "") || !strings.Contains(got, wantText) || strings.Contains(got, "hush") {
			t.Errorf("%s: got %q, want %q", entry, got, wantText)
		}
	}
	t.Setenv("MONIKER_ALLOWLIST", "1")
	wantUsageError(t, "MONIKER_ALLOWLIST is no option", "serve", "--dir", "none")
}

func TestUnexpandedPlaceholderIsRejectedBeforeCreatingFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	node := []string{"serve", "--dir=n1", "--name=n1", "--ssh", ports.FreeAddr(t), "--peer", ports.FreeAddr(t), "--join", ports.FreeAddr(t), "--token=@none"}
	for _, option := range []string{
		"--dir=$STATE_DIRECTORY", "--dir=data/${NAME}/node", "--dir=data-$(POD)", "--dir={{ dir }}", "--dir=%APPDATA%", "--dir=%S/moniker", "--dir=`pwd`",
		"--backup-dir=$BACKUPS", "--advertise-ssh=%H:2222", "--advertise-peer={{host}}:7201", "--advertise-ssh=<host>:22",
	} {
		wantUsageError(t, "has a placeholder that no tool has replaced", append(node, option)...)
	}
	wantUsageError(t, "has a placeholder", "restore", "--dir=n1", "--from=none", "--advertise-ssh=%H:22")
	if left, _ := os.ReadDir("."); len(left) > 0 {
		t.Errorf("it has created %v", left)
	}
	for _, value := range []string{"[fe80::1%eth0]:1,[fe80::2%eth0]:1", "my%20chat%C3%A9", "share$/100%"} {
		must(t, cli.CheckPlaceholder("it", value))
	}
}

func TestInvalidTrustedProxyListIsRefused(t *testing.T) {
	for typed, wantText := range map[string]string{
		"lb.example.org": "without names and ports", "10.0.0.9:2222": "without names and ports", "10.0.0.0/33": "invalid address",
		"fe80::1%eth0": "invalid address", "10.0.0.9,off": "invalid address", ",": "has no address", "10.0.0.9/24": "Write 10.0.0.9 or 10.0.0.0/24.",
	} {
		wantUsageError(t, wantText, "serve", "--dir", t.TempDir(), "--proxy-from", typed)
	}
}

func TestEmptyDirOptionDoesNotFallBackToDefaultDir(t *testing.T) {
	data := t.TempDir()
	t.Setenv("XDG_DATA_HOME", data)
	dir := filepath.Join(data, "moniker", "node")
	must(t, os.Mkdir(filepath.Dir(dir), 0o700))
	cmdtest.StartFakeNode(t, filepath.Dir(dir), "node", nil)
	const wrong = "--ssh=?" // an invalid option, so that no node starts if the test fails
	wantUsageError(t, "--dir is empty", "serve", "--init", "--dir", "", wrong)
	for _, empty := range []string{"", `""`, "\r"} {
		t.Setenv("MONIKER_DIR", empty)
		wantUsageError(t, "MONIKER_DIR is empty", "serve", "--init", wrong)
		wantUsageError(t, "--name is missing", "serve", "--dir", filepath.Join(data, "other"), "--join", "127.0.0.1:1")
	}
}

func TestUsageErrorListsAllMissingOptions(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "")
	t.Setenv("XDG_DATA_HOME", "")
	for line, wantText := range map[string]string{
		"serve --init":                       "--dir is missing.\n",
		"serve --init --advertise-peer a:1":  "--dir is missing.\n",
		"serve --join a:1":                   "--dir is missing; --name is missing; --ssh is missing; --peer is missing; --join requires a join token.\n",
		"serve --dir x --join a:1 --peer :1": "--name is missing; --ssh is missing; --join requires a join token; other nodes cannot connect to :1.\n",
		"serve --name a --peers a:1,b:2":     "--dir is missing; --peer is missing; --peers requires a secret",
		"restore":                            "--dir is missing; --from is missing.\n",
	} {
		wantUsageError(t, "moniker: "+wantText, strings.Fields(line)...)
	}
}
