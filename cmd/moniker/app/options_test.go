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
	"moniker/cmd/moniker/folder"
	"moniker/test/ports"
)

// eachOption calls visit for each option of each command, those of admin too. line names the command.
func eachOption(visit func(line []string, f *pflag.Flag)) {
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		cmd.InheritedFlags() // adds them to Flags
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

// wantUsage runs a command line that must be refused as wrong usage, with a message that has says.
func wantUsage(t *testing.T, says string, line ...string) {
	t.Helper()
	if exit, out, errs := command(t, line...); exit != cli.Usage || out != "" || !strings.Contains(errs, says) {
		t.Errorf("%q: exit status %d, want 2 and %q\n%s%s", line, exit, says, out, errs)
	}
}

// --help ends each line, so that a command does not run if the rule is broken.
func TestEveryOptionGivenTwiceIsUsedOrRefused(t *testing.T) {
	refused := 0
	eachOption(func(line []string, f *pflag.Flag) {
		if _, list := f.Value.(pflag.SliceValue); !list {
			wantUsage(t, "--"+f.Name+" is given twice", append(line, "--"+f.Name+"=0", "--"+f.Name+"=1", "--help")...)
			refused++
		}
	})
	if refused < 200 {
		t.Errorf("only %d options were tried", refused)
	}
	wantUsage(t, "--output is given twice", "admin", "-ojson", "status", "--output", "table")
	wantUsage(t, "--dir is given twice", "admin", "--dir", "a", "status", "--dir=b")
	wantUsage(t, "--peer is missing", "serve", "--dir", "none", "--dir=none", "--init", "--init=true", "--advertise-peer=a:1")
}

func TestEmptyValueIsRefusedUnlessItIsHarmless(t *testing.T) {
	harmless := map[string][]string{
		"serve":   {"name", "ssh", "peer", "advertise-peer", "advertise-ssh", "metrics", "join", "token", "log-format"},
		"restore": {"advertise-peer", "advertise-ssh"},
		"admin":   {"reason", "note"},
	}
	eachOption(func(line []string, f *pflag.Flag) {
		if !slices.Contains(harmless[line[0]], f.Name) {
			wantUsage(t, "the value of --"+f.Name+" is empty.", append(line, "--"+f.Name+"=", "--help")...)
		}
	})
	wantUsage(t, "--join is empty, so it counts as not given.\n", "serve", "--dir", "none", "--join", "")
}

func TestOptionsThatWouldBeMisreadAreNamed(t *testing.T) {
	for line, says := range map[string]string{
		"serve|--dir|--init":                          "--dir requires a value, and --init is another option.",
		"admin|ban|add|mal|--reason|--address":        "--reason requires a value, and --address is another option.",
		"admin|ban|add|mal|--reason|--dir=n1":         "--reason requires a value, and --dir is another option.",
		"serve|--init|false":                          "write --init=false.",
		"admin|watch|--json|True":                     "write --json=true.",
		"admin|audit|--last|010":                      "without zeros before it",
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
		"serve|--dir|none|--ssh|2222":                 "such as 127.0.0.1:2222",
		"serve|--dir|none|--ssh|fd00::1:22":           "needs brackets",
		"serve|--dir|none|--join|a:1,https://b:2":     "--join: https://b:2.\n  An address is HOST:PORT, without a scheme",
		"serve|--dir|none|--advertise-ssh|alice@a:22": "a user or a path",
		"serve|--dir|none|--advertise-peer| a:1":      `--advertise-peer: " a:1".`,
		"serve|--dir|none|--advertise-peer|$IP:1":     "invalid address for --advertise-peer",
	} {
		wantUsage(t, says, strings.Split(line, "|")...)
	}
}

func TestTextThatOnlyResemblesAnOptionIsTaken(t *testing.T) {
	for _, line := range []string{
		"ban|add|mal|--reason=--address", "ban|add|mal|--reason|--address was not enough", "ban|add|mal|--reason|–for",
		"ban|add|mal|--reason|", "motd|set|--|--json|true|–dir", "motd|set|a|–|b|–|ö",
	} {
		if err := cli.CheckOptions(admin.Tree(), strings.Split(line, "|")); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestScriptWithWindowsLineEndsRuns(t *testing.T) {
	if exit, out, errs := command(t, "version\r"); exit != cli.Done || out == "" {
		t.Errorf("exit status %d: %s", exit, errs)
	}
	dir := filepath.Join(t.TempDir(), "n1")
	if err := os.Mkdir(dir+"\r", 0o700); err != nil {
		t.Fatal(err)
	}
	if _, _, errs := command(t, "recover", "--dir", dir+"\r"); !strings.Contains(errs, dir+"\r is not") {
		t.Errorf("the folder that the script has made is not used: %q", errs)
	}
}

func TestTildeIsTheHomeFolder(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Chdir(t.TempDir())
	node := []string{"--name", "n1", "--ssh", ports.FreeAddr(t), "--peer", ports.FreeAddr(t)}
	for _, line := range [][]string{
		{"recover", "--dir=~/x"}, {"admin", "--dir=~/x", "status"},
		append([]string{"restore", "--dir", "n1", "--from=~/x"}, node...),
	} {
		if _, _, errs := command(t, line...); !strings.Contains(errs, home+"/x") {
			t.Errorf("%q: %s", line, errs)
		}
	}
	if err := os.WriteFile(home+"/token", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, _, errs := command(t, append([]string{"serve", "--dir=~/n1", "--join", ports.FreeAddr(t), "--token", "@~/token"}, node...)...)
	if _, err := os.Stat(filepath.Join(home, "n1", folder.LogFile)); err != nil || !strings.Contains(errs, "token is empty") {
		t.Errorf("%v: %s", err, errs)
	}
	if err := os.MkdirAll("~/old", 0o700); err != nil {
		t.Fatal(err)
	}
	if got := cli.ExpandPath("~/old"); got != "~/old" {
		t.Errorf("a folder of that name is passed over for %s", got)
	}
}

func TestEnvironmentAsFilesLeaveIt(t *testing.T) {
	t.Setenv("MONIKER_METRICS", "\"127.0.0.1:7202\" \r")
	t.Setenv("MONIKER_INIT_WAIT", "0\r")
	t.Setenv("MONIKER_DIR", "none")
	wantUsage(t, "moniker: the node of ./none is not in a cluster yet.\n", "serve")
	t.Setenv("MONIKER_JOIN", "'n1:7201'")
	t.Setenv("MONIKER_INIT", "Yes")
	wantUsage(t, "--init and --join exclude each other.", "serve")
	wantUsage(t, "--join requires a token.", "serve", "--init=false")
	t.Setenv("MONIKER_INIT", "perhaps")
	wantUsage(t, "invalid MONIKER_INIT: perhaps.", "serve")
}

func TestEveryOptionOfServeHasAVariable(t *testing.T) {
	serve, _, _ := Tree().Find([]string{"serve"})
	want := map[string]string{}
	serve.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "token" || f.Name == "secret" {
			return
		}
		want[f.Name] = map[string]string{"string": "x", "list": "x", "bool": "true"}[f.Value.Type()]
		if want[f.Name] == "" {
			want[f.Name] = "7s"
		}
		t.Setenv("MONIKER_"+strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_")), want[f.Name])
	})
	want["name"] = "typed"
	if err := errors.Join(serve.ParseFlags([]string{"--name", "typed", "--ssh", ""}), readEnvironment(serve.Flags())); err != nil {
		t.Fatal(err)
	}
	for name, value := range want {
		if got := serve.Flags().Lookup(name).Value.String(); got != value {
			t.Errorf("--%s is %q, want %q", name, got, value)
		}
	}
}

func TestServiceNamesTheFileOfItsOptions(t *testing.T) {
	const hint = "the variables in /etc/default/moniker"
	t.Setenv("NOTIFY_SOCKET", filepath.Join(t.TempDir(), "notify"))
	wantUsage(t, hint, "serve", "--dir", "none")
	wantUsage(t, hint, "serve", "--dir", "none", "--init", "#", "first")
	t.Setenv("NOTIFY_SOCKET", "")
	if _, _, errs := command(t, "serve", "--dir", "none"); strings.Contains(errs, hint) {
		t.Errorf("without systemd: %s", errs)
	}
}

func TestMistypedVariableGetsAWarning(t *testing.T) {
	for name, meant := range map[string]string{
		"MONIKER_BACKUP_KEPP": "MONIKER_BACKUP_KEEP", "MONIKER_BACKUPDIR": "MONIKER_BACKUP_DIR", "MONIKER_METRIC": "MONIKER_METRICS",
		"MONIKER_PEER": "", "MONIKER_OPTIONS": "", "MONIKER_PORT": "", "MONIKER_CI": "",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "")
			_, _, errs := command(t, "serve")
			if strings.Contains(errs, name+" is no option") != (meant != "") || !strings.Contains(errs, meant) {
				t.Errorf("it says %s", errs)
			}
		})
	}
}
