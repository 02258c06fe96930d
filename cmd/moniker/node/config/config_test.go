package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
)

func TestUnexpandedPlaceholderIsAllowedIfAlreadyInUse(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "$STATE_DIRECTORY")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, filepath.Join(dir, "new")} {
		f, err := datadir.Open(path, datadir.Node)
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	r := datadir.Record{Advertise: "%H:7201"}
	if warnings, err := CheckPlaceholders(r, r); err != nil || len(warnings) != 1 {
		t.Errorf("a value of the last start: %q, %v", warnings, err)
	}
}

func TestSavedOptionsAreIgnoredWhenPeersFlagIsSet(t *testing.T) {
	was := datadir.Record{Name: "n1", Node: "x", Cluster: "c", SSH: "a:22", Peer: "a:1", Metrics: "a:3"}
	c := Config{Dir: "x", Peers: "a:1,b:1", Secret: "@/secret"}
	r, err := c.Merge(was, true)
	if line := CommandLine("x", r); err != nil || line != "moniker serve --dir x --name n1 --ssh :2222 --peer :1 --peers a:1,b:1 --secret @/secret" {
		t.Errorf("%s: %v", line, err)
	}
	if dropped := strings.Join(c.DroppedOptions(was, r), " "); dropped != "--ssh a:22 --peer a:1 --metrics a:3" {
		t.Errorf("it warns of %s", dropped)
	}
	if again, err := (Config{Dir: "x"}).Merge(r, true); again != r || err != nil {
		t.Errorf("--dir alone: %+v, %v", again, err)
	}
	host, _ := os.Hostname()
	if r, err := c.Merge(datadir.Record{}, false); err != nil || r.Name == "" || !strings.HasPrefix(host+".", r.Name+".") {
		t.Errorf("the name on %s is %q: %v", host, r.Name, err)
	}
}

func TestConfigIsMergedWithSavedOptions(t *testing.T) {
	was := datadir.Record{Name: "n2", SSH: "127.0.0.1:1", Peer: "127.0.0.1:2", Cluster: "c", Node: "k", Initialised: true}
	moved := was
	moved.SSH = "127.0.0.1:9"
	behindNAT := was
	behindNAT.AdvertiseSSH = "chat.example:22"
	structured := was
	structured.LogFormat = "json"
	withMetrics := was
	withMetrics.Metrics = "127.0.0.1:8"
	for _, c := range []struct {
		config Config
		was    datadir.Record
		known  bool
		want   datadir.Record
		err    string
	}{
		{Config{Dir: "x"}, was, true, was, ""},
		{Config{Dir: "x", SSH: "127.0.0.1:9"}, was, true, moved, ""},
		{Config{Dir: "x", Metrics: "127.0.0.1:8"}, was, true, withMetrics, ""},
		{Config{Dir: "x"}, withMetrics, true, withMetrics, ""},
		{Config{Dir: "x", Metrics: "off"}, withMetrics, true, was, ""},
		{Config{Dir: "x", LogFormat: "json"}, was, true, structured, ""},
		{Config{Dir: "x"}, structured, true, structured, ""},
		{Config{Dir: "x", LogFormat: "text"}, structured, true, was, ""},
		{Config{Dir: "x", AdvertiseSSH: "chat.example:22"}, was, true, behindNAT, ""},
		{Config{Dir: "x"}, behindNAT, true, behindNAT, ""},
		{Config{Dir: "x", AdvertiseSSH: "off"}, behindNAT, true, was, ""},
		{Config{Dir: "x", Name: "n1"}, was, true, datadir.Record{}, "./x is the data directory of n2."},
		{Config{Dir: "x"}, datadir.Record{}, false, datadir.Record{}, "the node of ./x is not in a cluster yet."},
		{Config{Dir: "x", Name: "n1", SSH: "a:1", Peer: "a:2"}, datadir.Record{}, false, datadir.Record{}, "n1 is not in a cluster yet."},
		{Config{Dir: "x", Name: "n1", SSH: "a:1", Peer: "a:2", Join: "b:2"}, datadir.Record{}, false, datadir.Record{}, "--join requires a join token."},
		{Config{Dir: "x", Join: "b:2"}, was, true, was, ""}, // an existing member needs no token
		{Config{Dir: "x", Name: "n1", SSH: "a:1", Peer: ":2", Init: true}, datadir.Record{}, false, datadir.Record{}, "other nodes cannot connect to :2."},
	} {
		got, err := c.config.Merge(c.was, c.known)
		if c.err == "" && (err != nil || got != c.want) || c.err != "" && (err == nil || err.Error() != c.err) {
			t.Errorf("%+v: %+v, %v", c.config, got, err)
		}
	}
}

func TestWrongNameAdvisesToRepeatRestore(t *testing.T) {
	_, err := Config{Dir: "x", Name: "n1"}.Merge(datadir.Record{Name: "host", Node: "restored"}, true)
	var printed strings.Builder
	cli.Print(&printed, err)
	if !strings.Contains(printed.String(), "repeat the restore into an empty directory with --name n1") {
		t.Error(printed.String())
	}
}

func TestWildcardListenHostIsReplacedByHostOfPeerAddress(t *testing.T) {
	for _, c := range [][3]string{
		{"10.0.0.1:22", "10.9.9.9:7201", "10.0.0.1:22"},
		{":22", "10.9.9.9:7201", "10.9.9.9:22"},
		{"[::]:22", "10.9.9.9:7201", "10.9.9.9:22"},
		{"0.0.0.0:22", "[fd00::1]:7201", "[fd00::1]:22"},
	} {
		if got := reachableAddress(c[0], c[1]); got != c[2] {
			t.Errorf("reach(%s, %s) is %s", c[0], c[1], got)
		}
	}
}

func TestDefaultsForInitFlagHandleUnusualHostnames(t *testing.T) {
	for host, want := range map[string][2]string{
		"Anns-MacBook.local":    {"Anns-MacBook", "Anns-MacBook.local"},
		"localhost.localdomain": {"localhost", "HOST"},
		"chat.my home":          {"chat", "HOST"},
		"":                      {"n1", "HOST"},
		"(none)":                {"n1", "HOST"},
		"小明的电脑":                 {"n1", "HOST"},
		strings.Repeat("a", 65): {"n1", "HOST"},
	} {
		r := withInitDefaults(datadir.Record{}, host)
		if login := RemoteLoginCommand(r, host); r.Name != want[0] || r.Peer != "127.0.0.1:7201" || login != "ssh -p 2222 NAME@"+want[1] {
			t.Errorf("on %q: %+v, %s", host, r, login)
		}
	}
	if r := withInitDefaults(datadir.Record{Advertise: "chat1:7300"}, "chat1"); r.Peer != ":7300" {
		t.Errorf("a node that advertises %s listens on %q", r.Advertise, r.Peer)
	}
	own := datadir.Record{Name: "old", SSH: "127.0.0.1:1", Peer: "127.0.0.1:2"}
	if r := withInitDefaults(own, "new"); r != own || RemoteLoginCommand(r, "new") != "" {
		t.Errorf("a node with options of its own: %+v, %q", r, RemoteLoginCommand(r, "new"))
	}
}
