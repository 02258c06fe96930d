package adminclient

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cmd/moniker/cli/cmdio"
)

func TestClientReadsFileOperandsLocally(t *testing.T) {
	a, b := "SHA256:"+strings.Repeat("a", 43), "SHA256:"+strings.Repeat("b", 43)
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"a.pub": a, "ben": "\ufeff" + b + "\r\n", "empty": "", "secret": "-----BEGIN RSA PRIVATE KEY-----"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	// the expected result is the call sent to the node ("ARGS < STDIN"), an error message, or "" if the arguments are
	// unchanged
	for _, c := range []struct{ line, want string }{
		{"allow add a.pub --note x @ben", "allow add --note=x -- - < " + a + " " + b},
		{"--json key add ben ben", "key add --json=true -- ben - < " + b},
		{"allow sync --dry-run", "allow sync --dry-run=true -- - < " + b},
		{"operator remove a.pub -", "operator remove -- - < " + a + " " + b},
		{"ban add ./a.pub", "ban add -- - < " + a},
		{"motd set", "motd set -- - < " + b},
		{"motd set -", "motd set -- - < " + b},
		{"allow add a.pub lost", "cannot read lost: no such file or directory."},
		{"allow sync a.pub empty", "empty has no key."},
		{"allow add secret", "secret: this is a private key, which must stay secret."},
		{"allow add " + a, ""}, {"allow add alice", ""}, {"ban add ben", ""}, {"ban add a.pub", ""}, {"ban add 192.0.2.0/24", ""}, {"ban add", ""},
		{"motd set a.pub", ""}, {"key add", ""}, {"allow add --loud", ""}, {"status", ""}, {"allow add a.pub --note --json", ""},
	} {
		if c.want == "" {
			c.want = c.line + " < " + b
		}
		args, in, err := readOperand(t.Context(), strings.Fields(c.line), cmdio.Streams{In: strings.NewReader(b), Err: io.Discard})
		var input []byte
		if in != nil {
			input, _ = io.ReadAll(in)
		}
		got := strings.Join(args, " ") + " < " + strings.Join(strings.Fields(string(input)), " ")
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: %s", c.line, got)
		}
	}
}

func TestWaitingForStdinPrintsNoticeAndIsInterruptible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		defer out.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var stderr strings.Builder
		_, _, err := readOperand(ctx, []string{"allow", "sync"}, cmdio.Streams{In: in, Err: &stderr})
		synctest.Wait()
		if err == nil || !strings.HasPrefix(stderr.String(), "Reading standard input.") {
			t.Errorf("%v, after %q", err, stderr.String())
		}
	})
}
