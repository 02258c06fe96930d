package irc_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cmd/moniker/client/irc"
	"moniker/sshfront/bot/client"
	"moniker/test/support/rig"
)

// parseAdvertisedTokens extracts the ISUPPORT tokens and the multiline limits of CAP LS from lines.
func parseAdvertisedTokens(lines []string) map[string]string {
	tokens := map[string]string{}
	for _, l := range lines {
		var words []string
		if start, is := strings.CutSuffix(l, " :are supported by this server"); is {
			words = strings.Fields(start)[3:]
		} else if _, rest, is := strings.Cut(l, "draft/multiline="); is {
			words = strings.Split(strings.Fields(rest)[0], ",")
		}
		for _, word := range words {
			name, value, _ := strings.Cut(word, "=")
			tokens[name] = value
		}
	}
	return tokens
}

func parseLimitToken(t *testing.T, tokens map[string]string, name string) int {
	t.Helper()
	n, err := strconv.Atoi(tokens[name])
	if err != nil {
		t.Fatal(name, err)
	}
	return n
}

// buildLobbyMultilineBatch returns a multiline batch addressed to #lobby. Every line except the first gets the given
// tag.
func buildLobbyMultilineBatch(tag string, rows ...string) string {
	return "BATCH +x draft/multiline #lobby\r\n@batch=x PRIVMSG #lobby :" + strings.Join(rows, "\r\n@batch=x"+tag+" PRIVMSG #lobby :") + "\r\nBATCH -x"
}

func TestAdvertisedLimitsMatchEnforcedLimits(t *testing.T) {
	n := startNode(t)
	n.runAdmin("setting", "set", "limit.topic", "77", "--yes")
	bob, alice := n.logIn("bob"), n.connect("alice", "alice")
	tokens := parseAdvertisedTokens(alice.sync("CAP LS 302", "JOIN #ops"))
	bob.sync("JOIN #ops")
	alice.sync()
	x := func(n int) string { return strings.Repeat("x", n) }
	han := func(n int) string { return strings.Repeat("漢", n) }
	for _, c := range []struct {
		token    string
		line     func(size int) string
		at, past string
	}{
		{"AWAYLEN", func(n int) string { return "AWAY :" + han(n) }, " 306 ", " 400 "},
		{"TOPICLEN", func(n int) string { return "TOPIC #ops :" + han(n) }, " TOPIC #ops ", " 400 "},
		{"KICKLEN", func(n int) string { return "KICK #ops bob :" + x(n) }, "xxx…", " 400 "},
		{"CHANNELLEN", func(n int) string { return "JOIN #" + han((n-1)/3) + x((n-1)%3) }, " JOIN ", " 476 "},
		{"NICKLEN", func(n int) string { return "NICK _4" + x(n-2) }, " NICK ", " 432 "},
		{"NICKLEN", func(n int) string { return "NICK " + han(n-len("_")) }, " NICK ", " 432 "},
		{"max-lines", func(n int) string { return buildLobbyMultilineBatch("", numberedLines("%d", 0, n)...) }, " PRIVMSG ", "MAX_LINES"},
		{"max-bytes", func(n int) string {
			return buildLobbyMultilineBatch(";draft/multiline-concat", strings.Fields(strings.Repeat(x(400)+" ", n/400)+x(n%400))...)
		}, " PRIVMSG ", "MAX_BYTES"},
	} {
		alice.sync("CAP REQ :echo-message cap-notify")
		limit := parseLimitToken(t, tokens, c.token)
		for i, want := range []string{c.past, c.at} {
			if got := alice.sync(c.line(limit + 1 - i)); len(got) == 0 || !strings.Contains(got[0], want) {
				t.Errorf("%s=%d, and %d gets %q, want %q", c.token, limit, limit+1-i, got, want)
			}
		}
	}

	// weechat computes the maximum message size from the advertised lengths. The text must arrive complete even
	// though this nick has more than NICKLEN bytes.
	source := parseLimitToken(t, tokens, "NICKLEN") + parseLimitToken(t, tokens, "USERLEN") + parseLimitToken(t, tokens, "HOSTLEN")
	size := 510 - source - len(":!@ PRIVMSG #lobby :")
	bob.sync()
	alice.sync("PRIVMSG #lobby :" + strings.Repeat("%", size))
	if got := strings.Count(strings.Join(bob.sync(), ""), "%"); got != size || size < 440 {
		t.Errorf("%d of %d bytes arrive", got, size)
	}
}

func TestBridgeBehavesAsItsISupportTokensAdvertise(t *testing.T) {
	n := startNode(t)
	bob, alice := n.logIn("bob"), n.connect("alice", "alice")
	tokens := parseAdvertisedTokens(alice.sync("JOIN #a,#b"))
	bob.sync("JOIN #a,#b")
	alice.sync("CAP REQ echo-message")
	twice := map[string][2]string{
		"JOIN": {"#c,#d", " JOIN "}, "KICK": {"#a,#b bob,bob", " KICK "}, "LIST": {"#a,#b", " 322 "}, "NAMES": {"#a,#b", " 353 "},
		"NOTICE": {"#a,#b :hi", "hi"}, "PART": {"#c,#d", " PART "}, "PRIVMSG": {"#a,#b :hi", ":hi"},
		"WHOIS": {"alice,bob", " 311 "}, "WHOWAS": {"x,y", " 406 "},
	}
	for command := range strings.SplitSeq(strings.ReplaceAll(tokens["TARGMAX"], ":", ""), ",") {
		c, matching := twice[command], 0
		all := alice.sync(command + " " + c[0])
		for _, l := range all {
			if strings.Contains(l, c[1]) {
				matching++
			}
		}
		if matching != 2 {
			t.Errorf("%s with two targets gets %q", command, all)
		}
	}
	for letter := range strings.SplitSeq("abcdefghijklmnpqrstuvwxyzIR", "") {
		all := strings.Join(alice.sync("MODE #a +"+letter), "\n")
		if strings.Contains(all, " 472 ") == strings.Contains(tokens["CHANMODES"], letter) {
			t.Errorf("CHANMODES=%s, and +%s gets %s", tokens["CHANMODES"], letter, all)
		}
	}
	bob.sync("JOIN #b", "NICK Émile|B")
	alice.sync()
	if all := alice.sync("MODE #B " + strings.Repeat("+o-o", 10) + strings.Repeat(" éMILE|b", 20)); len(all) != 20 || tokens["MODES"] != "" {
		t.Errorf("MODES=%s, and 20 get %q", tokens["MODES"], all)
	}
	alice.sendAndExpect("ISON ａlice éMILE|b", "303 alice :alice Émile|B")
	alice.sendAndExpect(`ISON Émile\B`, "303 alice :") // this nick would match under the rfc1459 case mapping
}

func TestErrorTextsHiddenByClientsAreRepeatedAsNotices(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	bob.sendAndExpect("NICK a1ice", "433 bob a1ice :...", "NOTICE bob :...alice...")
	bob.sendAndExpect("PRIVMSG a1ice :hi", "401 bob a1ice :...", "NOTICE bob :...looks like it...")
	bob.sendAndExpect("JOIN #0ps", "476 bob #0ps :...", "NOTICE bob :...#ops...")
	bob.sendAndExpect("WHOIS a1ice", "401 ...", "318 ...")
	bob.sendAndExpect("PART #none", "403 bob #none :No such channel")
	alice.sendAndExpect("MODE #ops -o alice", "400 alice MODE :...", "NOTICE #ops :...moderator...")
	n.connect("carol", "a1ice").readUntil("NOTICE * :a1ice")
	alice.sync("JOIN #more")
	n.runAdmin("setting", "set", "limit.rooms", "2", "--yes")
	bob.sendAndExpect("JOIN #more", "405 bob #more :...", "NOTICE bob :...limit...")
}

func TestUserQueriesAndUserModesReturnStandardReplies(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	alice.sendAndExpect("MODE alice +iw", "221 alice :+")
	alice.sendAndExpect("MODE alice +iBx", "501 ...", ":alice MODE alice +B")
	alice.sendAndExpect("WHO #ops", "352 ... alice H@B :0 alice", "352 ... bob H :0 bob", "315 ...")
	alice.sendAndExpect("MODE ALICE +i-B", ":alice MODE alice -B")
	alice.sendAndExpect("WHO * o", "315 ...")
	alice.sendAndExpect("WHOIS :", "431 ...")
	alice.sendAndExpect("WHOWAS", "431 ...")
	alice.sendAndExpect("WHOWAS bob 1", "406 alice bob ...", "369 alice bob ...")
	alice.sendAndExpect("OPER a b", "421 alice OPER :...MONIKER help")
	bob.sync("JOIN #other")
	alice.sendAndExpect("WHO #other", "442 ...", "315 ...")
	alice.sendAndExpect("WHO #none", "315 ...")

	bob.sync("PRIVMSG alice :hi")
	bob.quit()
	alice.readUntil("QUIT")
	later := n.takeNick("later", "bob")
	later.sync("AWAY :lunch", "MONIKER register")
	alias, _, _ := strings.Cut(alice.expect(":bob[...] JOIN #lobby")[0][1:], "!")
	host := alias[len("bob[") : len(alias)-1]
	alice.sendAndExpect("ISON bob", "303 alice :")
	alice.sendAndExpect("USERHOST "+alias, "302 alice :"+alias+"=-user@"+host)
	alice.sendAndExpect("WHO "+host, "352 ... "+alias+" G ...", "315 ...")
	alice.sendAndExpect("MODE "+alias, "502 ...")
	alice.sendAndExpect("WHOIS "+alias, "311 ...", "319 ...", "301 alice "+alias+" :lunch", "312 ...", "320 ...", "318 ...")
	alice.sendAndExpect("WHOIS bob", "311 ...", "319 ...", "301 ...", "312 ...", "320 ...", "320 alice bob :is another user ... "+alias, "318 ...")
	later.quit()
	alice.readUntil("QUIT")
	alice.sendAndExpect("WHOWAS BOB", "314 alice bob user "+host+" * :bob", "369 alice BOB ...")
}

// newScriptedNodeConfig returns a client configuration for a fake node that logs the user in as a guest. The respond
// callback returns the JSON fields of the response to each request, or "" to send no response.
func newScriptedNodeConfig(respond func(client.Request) string) client.Config {
	serve := func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			var r client.Request
			_ = json.Unmarshal(lines.Bytes(), &r) // the client always sends valid JSON
			if r.Do == "hello" {
				fmt.Fprintln(conn, `{"event":"hello","version":1,"id":"1-1","nick":"alice","owner":"guest:1","person":true,"max_topic":300}`)
			} else if fields := respond(r); fields != "" {
				fmt.Fprintf(conn, "{\"request\":%q,%s}\n", r.ID, fields)
			}
		}
	}
	return client.Config{
		Nodes: func() []string { return []string{"n1"} },
		Dial: func(context.Context, string) (io.ReadWriteCloser, error) {
			near, far := net.Pipe()
			go serve(far)
			return near, nil
		},
	}
}

const answerDone = `"event":"done"`

// sendAndHangUp logs in, sends lines and disconnects, all in virtual time. It returns the bridge's output and the
// number of lines reported as unsent.
func sendAndHangUp(t *testing.T, cluster client.Config, lines string) (output string, lost int) {
	synctest.Test(t, func(t *testing.T) {
		var out rig.Output
		srv := &irc.Server{Cluster: cluster, OnUnsentLines: func(n int) { lost = n }}
		_ = srv.ServeConn(t.Context(), struct { // the error also appears in the output
			io.ReadCloser
			io.Writer
		}{io.NopCloser(strings.NewReader("NICK alice\nUSER u 0 * :u\n" + lines + "\n")), &out})
		output = out.String()
	})
	return output, lost
}

func TestAdvertisedLimitsAreCorrectForGuest(t *testing.T) {
	out, _ := sendAndHangUp(t, newScriptedNodeConfig(func(client.Request) string { return answerDone }), "")
	lines := strings.Split(out, "\r\n")
	tokens := parseAdvertisedTokens(lines)
	_, address, _ := strings.Cut(lines[0], "!")
	name, host, _ := strings.Cut(address, "@")
	if len(name) != parseLimitToken(t, tokens, "USERLEN") || len(host) != parseLimitToken(t, tokens, "HOSTLEN") || tokens["TOPICLEN"] != "300" {
		t.Errorf("the client got %q, want USERLEN and HOSTLEN to match the user, and a TOPICLEN of 300", out)
	}
}

func TestLongUserhostReplyIsNotTruncated(t *testing.T) {
	users := strings.Join(numberedLines(`{"nick":"user%d","owner":"guest:2"}`, 0, 50), ",")
	cluster := newScriptedNodeConfig(func(client.Request) string { return answerDone + `,"users":[` + users + `]` })
	out, _ := sendAndHangUp(t, cluster, "USERHOST :"+strings.Join(numberedLines("user%d", 0, 50), " "))
	if strings.Count(out, "=+user@guest-") != 50 {
		t.Errorf("the client got %q, want 50 guests", out)
	}
}

func TestEveryRefusalHasReasonAndMatchingNumeric(t *testing.T) {
	var schema struct {
		Defs struct{ Error struct{ Enum []string } } `json:"$defs"`
	}
	data, err := os.ReadFile("../../../../sshfront/bot/schema.json")
	if err := errors.Join(err, json.Unmarshal(data, &schema)); err != nil || len(schema.Defs.Error.Enum) == 0 {
		t.Fatal("the schema lists no errors", err)
	}
	meanings := map[string][]string{
		"401": {"no such name"}, "405": {"limit"}, "417": {"too long"}, "432": {"bad request", "name refused"}, "433": {"name taken"},
		"441": {"not there"}, "443": {"exists"}, "473": {"private room"}, "474": {"banned"},
		"476": {"bad request", "looks like another room"}, "477": {"not registered"}, "482": {"not operator"},
	}
	for do, line := range map[string]string{
		"join": "JOIN #ops", "nick": "NICK bob", "say": "PRIVMSG #ops :hi", "topic": "TOPIC #ops :hi", "kick": "KICK #ops bob",
		"invite": "INVITE bob #ops", "unban": "MODE #ops -b bob", "away": "AWAY :lunch",
	} {
		for _, code := range schema.Defs.Error.Enum {
			if slices.Contains([]string{"confirm", "other owner", "not in room"}, code) { // the bridge uses its own texts for these codes
				continue
			}
			out, _ := sendAndHangUp(t, newScriptedNodeConfig(func(r client.Request) string {
				if r.Do == do {
					return fmt.Sprintf(`"event":"refused","error":%q,"text":"The reason."`, code)
				}
				return answerDone + `,"places":[{"room":"#ops"}]`
			}), line)
			found := regexp.MustCompile(` (4\d\d) .*The reason`).FindStringSubmatch(out)
			switch {
			case found == nil:
				t.Errorf("%s, %s: no error has the reason:\n%s", line, code, out)
			case found[1] == "400", found[1] == "404" && do == "say" && code != "unknown":
			case !slices.Contains(meanings[found[1]], code), found[1] == "441" && do == "unban":
				t.Errorf("%s was refused with the code %s, which this numeric does not mean: %s", line, code, found[0])
			}
		}
	}
}

func TestCommandsLostAfterClientDisconnectAreCounted(t *testing.T) {
	for _, line := range []string{"PRIVMSG #ops :hi", "NICK bob", "JOIN #ops", "MODE #ops +m", "TOPIC #ops :hi", "REDACT #ops 1-1", "MONIKER register"} {
		// nodeWithOutage returns a node whose outage begins after the "back" request.
		nodeWithOutage := func(outage time.Duration, fields string) client.Config {
			down := false
			return newScriptedNodeConfig(func(r client.Request) string {
				if down {
					<-time.After(outage)
					return fields
				}
				down = r.Do == "back"
				return answerDone
			})
		}
		unreachable := newScriptedNodeConfig(nil)
		unreachable.Dial = func(context.Context, string) (io.ReadWriteCloser, error) {
			<-time.After(time.Second)
			return nil, io.EOF
		}
		for name, cluster := range map[string]client.Config{
			"before the login":       unreachable,
			"without an end":         nodeWithOutage(0, ""),
			"that ends in a refusal": nodeWithOutage(time.Second, `"event":"refused","error":"muted","text":"You are muted."`),
		} {
			if out, lost := sendAndHangUp(t, cluster, "AWAY\n"+line+"\nISON bob"); lost != 1 {
				t.Errorf("%s in an outage %s: %d lines are reported\n%s", line, name, lost, out)
			}
		}
	}
}

func TestRegistrationHandlesEarlyCommandsAndNickRetries(t *testing.T) {
	n := startNode(t)
	n.logIn("alice")
	u := n.connect("carol", "alice")
	u.sync()
	u.sendAndExpect("METADATA * SUB x", "421 * METADATA ...")
	u.sendAndExpect("NICK alice_", "432 * alice_ :The nickname alice is taken. ...cannot be first or last...")
	u.sendAndExpect("NICK carol_", `432 * carol_ :"_" cannot be ...`)
	u.send("NICK carol")
	welcome := u.readUntil(" 004 ")
	if version := strings.Fields(welcome[3])[4]; !strings.HasSuffix(welcome[1], " "+version) {
		t.Errorf("002 does not end in the version of 004: %q", welcome)
	}
}

func TestIRCNoticeRefusedAfterDisconnectCountsAsUnsent(t *testing.T) {
	slow := newScriptedNodeConfig(func(client.Request) string {
		<-time.After(time.Second)
		return answerDone
	})
	if out, lost := sendAndHangUp(t, slow, "NOTICE @#ops :hi"); lost != 1 {
		t.Errorf("%d lines are reported\n%s", lost, out)
	}
}
