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

	"moniker/cmd/moniker/internal/irc"
	"moniker/sshfront/bot/client"
	"moniker/test/rig"
)

// tokensIn returns the tokens of ISUPPORT, and the bounds of multiline in CAP LS.
func tokensIn(lines []string) map[string]string {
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

func limitIn(t *testing.T, tokens map[string]string, name string) int {
	t.Helper()
	n, err := strconv.Atoi(tokens[name])
	if err != nil {
		t.Fatal(name, err)
	}
	return n
}

// lobbyBatch returns a message to the lobby. tag is added to each of its rows but the first.
func lobbyBatch(tag string, rows ...string) string {
	return "BATCH +x draft/multiline #lobby\r\n@batch=x PRIVMSG #lobby :" + strings.Join(rows, "\r\n@batch=x"+tag+" PRIVMSG #lobby :") + "\r\nBATCH -x"
}

func TestAdvertisedLimitsAreTheRealOnes(t *testing.T) {
	n := startNode(t)
	n.admin("setting", "set", "limit.topic", "77", "--yes")
	bob, alice := n.logIn("bob"), n.connect("alice", "alice")
	tokens := tokensIn(alice.sync("CAP LS 302", "JOIN #ops"))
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
		{"max-lines", func(n int) string { return lobbyBatch("", numbered("%d", 0, n)...) }, " PRIVMSG ", "MAX_LINES"},
		{"max-bytes", func(n int) string {
			return lobbyBatch(";draft/multiline-concat", strings.Fields(strings.Repeat(x(400)+" ", n/400)+x(n%400))...)
		}, " PRIVMSG ", "MAX_BYTES"},
	} {
		alice.sync("CAP REQ :echo-message cap-notify")
		limit := limitIn(t, tokens, c.token)
		for i, want := range []string{c.past, c.at} {
			if got := alice.sync(c.line(limit + 1 - i)); len(got) == 0 || !strings.Contains(got[0], want) {
				t.Errorf("%s=%d, and %d gets %q, want %q", c.token, limit, limit+1-i, got, want)
			}
		}
	}

	// weechat fills a line by the lengths, although this nick has more bytes.
	source := limitIn(t, tokens, "NICKLEN") + limitIn(t, tokens, "USERLEN") + limitIn(t, tokens, "HOSTLEN")
	size := 510 - source - len(":!@ PRIVMSG #lobby :")
	bob.sync()
	alice.sync("PRIVMSG #lobby :" + strings.Repeat("%", size))
	if got := strings.Count(strings.Join(bob.sync(), ""), "%"); got != size || size < 440 {
		t.Errorf("%d of %d bytes arrive", got, size)
	}
}

func TestAdvertisedTargetsModesAndCasesHold(t *testing.T) {
	n := startNode(t)
	bob, alice := n.logIn("bob"), n.connect("alice", "alice")
	tokens := tokensIn(alice.sync("JOIN #a,#b"))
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
	for _, letter := range strings.Split("abcdefghijklmnpqrstuvwxyzIR", "") {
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
	alice.does("ISON ａlice éMILE|b", "303 alice :alice Émile|B")
	alice.does(`ISON Émile\B`, "303 alice :") // it would be the same under rfc1459
}

func TestReasonsThatClientsHideComeAsNotices(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	bob.does("NICK a1ice", "433 bob a1ice :...", "NOTICE bob :...alice...")
	bob.does("PRIVMSG a1ice :hi", "401 bob a1ice :...", "NOTICE bob :...looks like it...")
	bob.does("JOIN #0ps", "476 bob #0ps :...", "NOTICE bob :...#ops...")
	bob.does("WHOIS a1ice", "401 ...", "318 ...")
	bob.does("PART #none", "403 bob #none :No such channel")
	alice.does("MODE #ops -o alice", "400 alice MODE :...", "NOTICE #ops :...operator...")
	n.connect("carol", "a1ice").until("NOTICE * :a1ice")
	alice.sync("JOIN #more")
	n.admin("setting", "set", "limit.rooms", "2", "--yes")
	bob.does("JOIN #more", "405 bob #more :...", "NOTICE bob :...limit...")
}

func TestQuestionsAboutUsers(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	alice.does("MODE alice +iw", "221 alice :+")
	alice.does("MODE alice +iBx", "501 ...", ":alice MODE alice +B")
	alice.does("WHO #ops", "352 ... alice H@B :0 alice", "352 ... bob H :0 bob", "315 ...")
	alice.does("MODE ALICE +i-B", ":alice MODE alice -B")
	alice.does("WHO * o", "315 ...")
	alice.does("WHOIS :", "431 ...")
	alice.does("WHOWAS", "431 ...")
	alice.does("WHOWAS bob 1", "406 alice bob ...", "369 alice bob ...")
	alice.does("OPER a b", "421 alice OPER :...MONIKER help")
	bob.sync("JOIN #other")
	alice.does("WHO #other", "442 ...", "315 ...")
	alice.does("WHO #none", "315 ...")

	bob.sync("PRIVMSG alice :hi")
	bob.quits()
	alice.until("QUIT")
	later := n.connect("later", "bob")
	later.sync("AWAY :lunch", "MONIKER register")
	apart, _, _ := strings.Cut(alice.gets(":bob[...] JOIN #lobby")[0][1:], "!")
	host := apart[len("bob[") : len(apart)-1]
	alice.does("ISON bob", "303 alice :")
	alice.does("USERHOST "+apart, "302 alice :"+apart+"=-user@"+host)
	alice.does("WHO "+host, "352 ... "+apart+" G ...", "315 ...")
	alice.does("MODE "+apart, "502 ...")
	alice.does("WHOIS "+apart, "311 ...", "319 ...", "301 alice "+apart+" :lunch", "312 ...", "320 ...", "318 ...")
	alice.does("WHOIS bob", "311 ...", "319 ...", "301 ...", "312 ...", "320 ...", "320 alice bob :is another user ... "+apart, "318 ...")
	later.quits()
	alice.until("QUIT")
	alice.does("WHOWAS BOB", "314 alice bob user "+host+" * :bob", "369 alice BOB ...")
}

// scriptedNode returns a node at which a guest logs in. answer returns the fields of the answer to a request, or "" for no answer.
func scriptedNode(answer func(client.Request) string) client.Config {
	serve := func(conn net.Conn) {
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			var r client.Request
			_ = json.Unmarshal(lines.Bytes(), &r) // the client writes JSON
			if r.Do == "hello" {
				fmt.Fprintln(conn, `{"event":"hello","version":1,"id":"1-1","nick":"alice","owner":"guest:1","person":true,"requests":["sync"]}`)
			} else if fields := answer(r); fields != "" {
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

// sendAndHangUp logs in and sends lines in virtual time. It returns the output, and the number of lines that are reported as lost.
func sendAndHangUp(t *testing.T, cluster client.Config, lines string) (output string, lost int) {
	synctest.Test(t, func(t *testing.T) {
		var out rig.Output
		srv := &irc.Server{Cluster: cluster, Unsent: func(n int) { lost = n }}
		_ = srv.ServeConn(t.Context(), struct { // the output has the error
			io.ReadCloser
			io.Writer
		}{io.NopCloser(strings.NewReader("NICK alice\nUSER u 0 * :u\n" + lines + "\n")), &out})
		output = out.String()
	})
	return output, lost
}

func TestLimitsHoldForAGuestAtAnOlderNode(t *testing.T) {
	out, _ := sendAndHangUp(t, scriptedNode(func(client.Request) string { return answerDone }), "")
	lines := strings.Split(out, "\r\n")
	tokens := tokensIn(lines)
	_, address, _ := strings.Cut(lines[0], "!")
	name, host, _ := strings.Cut(address, "@")
	if len(name) != limitIn(t, tokens, "USERLEN") || len(host) != limitIn(t, tokens, "HOSTLEN") || tokens["TOPICLEN"] != "300" {
		t.Error(out)
	}
}

func TestLongListsOfUsersAreNotCut(t *testing.T) {
	users := strings.Join(numbered(`{"nick":"user%d","owner":"guest:2"}`, 0, 50), ",")
	cluster := scriptedNode(func(client.Request) string { return answerDone + `,"users":[` + users + `]` })
	out, _ := sendAndHangUp(t, cluster, "USERHOST :"+strings.Join(numbered("user%d", 0, 50), " "))
	if strings.Count(out, "=+user@guest-") != 50 {
		t.Error(out)
	}
}

func TestEachRefusalHasItsReasonAndNoFalseNumeric(t *testing.T) {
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
			if slices.Contains([]string{"confirm", "other owner", "not in room"}, code) { // the bridge has its own words for these
				continue
			}
			out, _ := sendAndHangUp(t, scriptedNode(func(r client.Request) string {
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
				t.Errorf("%s, %s: %s", line, code, found[0])
			}
		}
	}
}

func TestLinesThatAreLostAfterAHangUpAreCounted(t *testing.T) {
	for _, line := range []string{"PRIVMSG #ops :hi", "NICK bob", "JOIN #ops", "MODE #ops +m", "TOPIC #ops :hi", "REDACT #ops 1-1", "MONIKER register"} {
		// after returns a node that has an outage from the request back on.
		after := func(outage time.Duration, fields string) client.Config {
			down := false
			return scriptedNode(func(r client.Request) string {
				if down {
					<-time.After(outage)
					return fields
				}
				down = r.Do == "back"
				return answerDone
			})
		}
		unreachable := scriptedNode(nil)
		unreachable.Dial = func(context.Context, string) (io.ReadWriteCloser, error) {
			<-time.After(time.Second)
			return nil, io.EOF
		}
		for name, cluster := range map[string]client.Config{
			"before the login":       unreachable,
			"without an end":         after(0, ""),
			"that ends in a refusal": after(time.Second, `"event":"refused","error":"muted","text":"You are muted."`),
		} {
			if out, lost := sendAndHangUp(t, cluster, "AWAY\n"+line+"\nISON bob"); lost != 1 {
				t.Errorf("%s in an outage %s: %d lines are reported\n%s", line, name, lost, out)
			}
		}
	}
}

func TestLoginOfAClientThatDoesNotWait(t *testing.T) {
	n := startNode(t)
	n.logIn("alice")
	u := n.connect("carol", "alice")
	u.sync()
	u.does("METADATA * SUB x", "421 * METADATA ...")
	u.does("NICK alice_", "432 * alice_ :The name alice is taken. ...cannot be first or last...")
	u.does("NICK carol_", `432 * carol_ :"_" cannot be ...`)
	u.sends("NICK carol")
	welcome := u.until(" 004 ")
	if version := strings.Fields(welcome[3])[4]; !strings.HasSuffix(welcome[1], " "+version) {
		t.Errorf("002 does not end in the version of 004: %q", welcome)
	}
}

func TestNoticeThatTheBridgeRefusesAfterAHangUpIsCounted(t *testing.T) {
	slow := scriptedNode(func(client.Request) string {
		<-time.After(time.Second)
		return answerDone
	})
	if out, lost := sendAndHangUp(t, slow, "NOTICE @#ops :hi"); lost != 1 {
		t.Errorf("%d lines are reported\n%s", lost, out)
	}
}
