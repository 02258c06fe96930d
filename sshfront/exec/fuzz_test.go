package exec_test

import (
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/fronttest"
	"moniker/test/support/long"
)

func FuzzCommandLine(f *testing.F) {
	long.SkipIfShort(f, "its seeds wait in real time")
	for _, line := range []string{
		"send --json --id 'a b' lobby text", "send --lines @alice", "tail -f -n 3 --after 1.0 lobby", `history --json "#lobby"`,
		"join a", "part lobby", "rooms --json", "who --jsonl", `whois al\ice`, "admin status", "help send", "tail -n 2000000000 lobby",
	} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		fronttest.WithFuzzFixture(t, len(line), func(f fronttest.FuzzFixture) {
			f.Must(f.Ch.Start(line))
			if strings.Contains(line, "f") { // with -f the command would run forever
				defer time.AfterFunc(50*time.Millisecond, func() { _ = f.Ch.Signal(ssh.SIGINT) }).Stop()
			}
			f.Feed([]byte("piped\n"))
		})
	})
}
