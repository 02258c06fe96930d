package irc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ergochat/irc-go/ircmsg"
	"pgregory.net/rapid"

	"moniker/sshfront/bot/client"
	rules "moniker/sshfront/text/nick"
)

func TestIRCNickConversionRoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, err := rules.Parse(rapid.StringMatching(`[aZ1é_.|-]{1,4}`).Draw(t, "name"))
		if nick := toIRCNick(n.Display); err == nil && (fromIRCNick(nick) != n.Display || strings.Contains(nick, ".") || unicode.IsDigit(rune(nick[0]))) {
			t.Fatalf("%q becomes %q", n.Display, nick)
		}
	})
}

func TestSplitTextRespectsSizeAndPreservesText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text, size := rapid.StringMatching("[a \n\r\x01é\u0301👍]{0,60}").Draw(t, "text"), rapid.IntRange(4, 20).Draw(t, "size")
		joined := ""
		for _, p := range splitText(text, size) {
			if len(p.text) > size || !utf8.ValidString(p.text) || strings.ContainsAny(p.text, "\r\n\x01") || p.continues && p.text == "" {
				t.Fatalf("a piece is %+v", p)
			} else if !p.continues {
				joined += "\n"
			}
			joined += p.text
		}
		if joined[1:] != strings.NewReplacer("\r", "", "\x01", "").Replace(text) {
			t.Fatalf("the pieces are %q", joined[1:])
		}
	})
}

func TestEncodeLineProducesOneValidLineForAnyParams(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		params := rapid.SliceOfN(rapid.StringMatching("[a: \r\n\x00]{0,4}"), 1, 3).Draw(t, "params")
		out := encodeLine(serverLine("NOTICE", params...))
		if m, err := ircmsg.ParseLine(string(out)); err != nil || len(m.Params) != len(params) {
			t.Fatalf("%q: %v", out, err)
		}
	})
}

// The node accepts the login, answers the initial queries, and then dies. The bridge must keep answering PINGs and
// report the outage.
func TestClientStaysConnectedDuringOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dials := 0
		srv := Server{Cluster: client.Config{
			Nodes: func() []string { return []string{"n1"} },
			Dial: func(context.Context, string) (io.ReadWriteCloser, error) {
				dials++
				if dials > 1 {
					return nil, errors.New("connection refused")
				}
				ours, theirs := net.Pipe()
				go func() {
					defer theirs.Close()
					for lines := bufio.NewScanner(theirs); lines.Scan() && !strings.Contains(lines.Text(), `"say"`); {
						_, id, _ := strings.Cut(lines.Text(), `"id":`)
						if id == "" {
							fmt.Fprintln(theirs, `{"event":"hello","id":"1-1","nick":"alice","owner":"SHA256:a","person":true}`)
						} else {
							fmt.Fprintf(theirs, `{"event":"done","request":%s}`+"\n", id[:strings.IndexAny(id, ",}")])
						}
					}
				}()
				return ours, nil
			},
		}}
		ours, theirs := net.Pipe()
		ended := make(chan error)
		go func() { ended <- srv.ServeConn(t.Context(), theirs) }()
		fmt.Fprint(ours, "NICK alice\r\nUSER a 0 * :a\r\nPRIVMSG #lobby :waits\r\nPING early\r\n")
		seen, began := "", time.Now()
		for lines := bufio.NewScanner(ours); (!strings.Contains(seen, "PONG") || !strings.Contains(seen, "No node is available")) && lines.Scan(); {
			seen += lines.Text() + "\n"
		}
		if time.Since(began) > 2*maxPongDelay || strings.Contains(seen, "ERROR") {
			t.Errorf("after %s:\n%s", time.Since(began), seen)
		}
		ours.Close()
		if err := <-ended; err == nil || time.Since(began) < drainTimeout {
			t.Errorf("the line has waited %s: %v", time.Since(began), err)
		}
	})
}

func TestInputIsLimitedBeforeAuthentication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		go (&Server{Password: "secret"}).ServeConn(t.Context(), theirs)
		n := 0
		for ; n < maxQueuedLines; n++ {
			if _, err := fmt.Fprint(ours, "CAP LS\r\n"); err != nil {
				break
			}
		}
		if n != maxLinesBeforeAuth {
			t.Errorf("%d lines were read", n)
		}
	})
}

func TestGuestsWithSameNickGetDistinctAliases(t *testing.T) {
	r := newRoster()
	first, second := r.makeAlias("gus", "guest:1"), r.makeAlias("gus", "guest:2")
	if r.identityForNick(first) != "guest:1" || r.identityForNick(second) != "guest:2" || r.makeAlias("gus", "guest:2") != second {
		t.Errorf("%s and %s mean %v", first, second, r.partners)
	}
}

func TestGuestsHaveDistinctHosts(t *testing.T) {
	if hostForIdentity("guest:1") == hostForIdentity("guest:2") {
		t.Error("irssi would give the window of one guest to the other")
	}
	if user, _, _ := parseBanMask(hostmask("gus", "guest:1")); user != "gus" {
		t.Errorf("the mask of a guest means %q", user)
	}
}
