package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/node/datadir"
)

const (
	testPushURL   = "https://ntfy.example.org"
	testPushToken = "tk_0123456789abcdefghijklmnopqrs"
)

func writePushToken(t *testing.T, text string) (option string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "@" + path
}

func TestPushURLIsSavedWithoutFinalSlash(t *testing.T) {
	const before = "http://before"
	for given, want := range map[string]string{
		testPushURL: testPushURL, testPushURL + "/": testPushURL, "http://[::1]:8080/": "http://[::1]:8080", "": before, "off": "",
	} {
		c := Config{Push: given}
		got := c.ApplyOptions(datadir.Record{Further: datadir.Further{Push: before}}).Push
		if err := c.checkOptions(); got != want || err != nil {
			t.Errorf("%q is saved as %q: %v", given, got, err)
		}
	}
}

func TestPushOffIsSavedUntilAnotherChoice(t *testing.T) {
	single := Config{Dir: t.TempDir(), Name: "n1", Init: true}
	member := single
	member.Init, member.Peers, member.SecretText = false, "a:1,b:1,c:1", "a secret"
	var saved datadir.Record
	for i, start := range []struct {
		config  Config
		given   string
		wantOff bool
	}{
		{single, "", false},
		{single, offValue, true},
		{single, "", true},
		{single, testPushURL, false},
		{member, offValue, true},
		{member, "", false}, // a start with --peers remembers nothing
	} {
		start.config.Push = start.given
		r, err := start.config.Merge(saved, true)
		line := CommandLine("data", r)
		if err != nil || r.PushOff != start.wantOff || strings.Contains(line, " --push off") != start.wantOff {
			t.Fatalf("start %d has PushOff %t and the command %q: %v", i, r.PushOff, line, err)
		}
		saved = r
	}
}

func TestPushTextIsSavedUntilItIsCleared(t *testing.T) {
	saved := datadir.Record{Name: "n1", SSH: ":2222", Peer: ":7201"}
	for _, start := range []struct {
		args, variable string
		want           bool
	}{
		{"", "", false},
		{"--push-text", "", true},
		{"", "", true},
		{"--push-text=off", "true", false},
		{"", "", false},
		{"", "Yes", true},
		{"", "off", false},
		{"--push-text=on", "off", true},
		{"--push-text=false", "", false},
	} {
		t.Setenv("MONIKER_PUSH_TEXT", start.variable)
		saved = parseOptions(t, start.args).ApplyOptions(saved)
		if got := saved.PushText != ""; got != start.want {
			t.Fatalf("%+v saves %q", start, saved.PushText)
		}
		t.Setenv("MONIKER_PUSH_TEXT", "")
		printed := strings.TrimPrefix(CommandLine("data", saved), "moniker serve --dir data")
		if again := parseOptions(t, printed).ApplyOptions(datadir.Record{}); again.PushText != saved.PushText {
			t.Errorf("after %+v, the printed options %q save %q", start, printed, again.PushText)
		}
	}
}

// parseOptions returns the options that a command line and the environment give.
func parseOptions(t *testing.T, args string) (c Config) {
	t.Helper()
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	c.DefineOptions(flags)
	if err := errors.Join(flags.Parse(strings.Fields(args)), ReadEnvironment(flags)); err != nil || flags.NArg() > 0 {
		t.Fatalf("%q leaves the arguments %q: %v", args, flags.Args(), err)
	}
	return c
}

func TestStartWithPeersReportsDroppedPushText(t *testing.T) {
	prev := datadir.Record{Further: datadir.Further{PushText: switchOn}}
	c := Config{Peers: "a:1,b:1", SecretText: "secret"}
	if got := strings.Join(c.DroppedOptions(prev, c.EffectiveNodeSettings(prev)), " "); got != "--push-text" {
		t.Errorf("the dropped options are %q", got)
	}
}

func TestInvalidPushURLIsRefusedAndNotShown(t *testing.T) {
	for reason, all := range map[string][]string{
		"is not a valid": {"hidden", "ntfy://host/hidden", "https:hidden", "https://:80", "http://host:hidden", "http://host:99999", "http://a,hidden", "https://me:hidden/@host"},
		"a password":     {"https://me:hidden@host", "https://hidden@host/", "https://host?auth=hidden", "https://host/?", "https://host#"},
		"has a path":     {"https://host/hidden", "https://host//hidden/", "https://host/%2F"},
	} {
		for _, given := range all {
			if err := fmt.Sprintf("%#v", Config{Push: given}.checkOptions()); !strings.Contains(err, reason) || strings.Contains(err, "hidden") {
				t.Errorf("%s: %s", given, err)
			}
		}
	}
}

func TestPushTokenIsLoadedButNeverSaved(t *testing.T) {
	wide := "\xff\xfe" + strings.Join(strings.Split(testPushToken+"\r\n", ""), "\x00") + "\x00"
	prev := datadir.Record{Further: datadir.Further{Push: testPushURL, PushToken: writePushToken(t, "tk_saved")}}
	for _, tc := range []struct{ flag, variable, want string }{
		{"", "", "tk_saved"},
		{"", "off", ""},
		{"off", testPushToken, ""},
		{"", testPushToken + "\r", testPushToken},
		{"", writePushToken(t, wide), testPushToken},
		{writePushToken(t, "\ufeff'"+testPushToken+"' \r\n\r\n"), "tk_other", testPushToken},
	} {
		t.Setenv("MONIKER_PUSH_TOKEN", tc.variable)
		c := Config{PushToken: tc.flag}
		c.ReadSecretsFromEnv()
		r := c.ApplyOptions(prev)
		if got := c.LoadPushToken(r, hclog.NewNullLogger()); got != tc.want {
			t.Errorf("%q: the token is %q", tc, got)
		}
		if shown := fmt.Sprint(r, c.RedactedArgs()); strings.Contains(shown, "tk_") {
			t.Errorf("%q: the token is in %s", tc, shown)
		}
	}
}

func TestUnusablePushTokenIsLoggedAndLeftOut(t *testing.T) {
	for _, option := range []string{
		writePushToken(t, "") + ".missing",
		"@/run/credentials/missing.service/token",
		"Bearer " + testPushToken,
		writePushToken(t, ""),
		writePushToken(t, "${NTFY_TOKEN}"),
		writePushToken(t, testPushToken+"\xa7\n"),
		writePushToken(t, "token "+testPushToken+" created for user moniker, never expires\n"),
	} {
		t.Setenv("MONIKER_PUSH_TOKEN", option)
		first := Config{Push: testPushURL}
		first.ReadSecretsFromEnv()
		if err := first.checkOptions(); err != nil {
			t.Errorf("%s stops the node: %v", option, err)
		}
		r := first.ApplyOptions(datadir.Record{})
		for i, c := range []Config{first, {PushTokenText: first.PushTokenText}} { // only a file's name is saved
			var output strings.Builder
			token := c.LoadPushToken(r, hclog.New(&hclog.LoggerOptions{Output: &output}))
			if token != "" || !strings.Contains(output.String(), "without a token") || strings.Contains(output.String(), testPushToken) {
				t.Errorf("%s: start %d has the token %q and the log %q", option, i+1, token, &output)
			}
		}
	}
}

func TestStartWithPeersReportsDroppedPushToken(t *testing.T) {
	prev := datadir.Record{Further: datadir.Further{Secret: "@/secret", PushToken: "@/token"}}
	for literal, want := range map[string]string{"": "--push-token @/token", testPushToken: ""} {
		c := Config{Peers: "a:1,b:1", SecretText: "secret", PushTokenText: literal}
		if got := strings.Join(c.DroppedOptions(prev, c.EffectiveNodeSettings(prev)), " "); got != want {
			t.Errorf("dropped %q, want %q", got, want)
		}
	}
}
