package compat

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/rig"
)

// bot is a connection that speaks moniker-json.
type bot struct {
	*conversation
	taken map[int]bool // the lines that next has returned
}

func connectBot(t *testing.T, n *node, user string) *bot {
	t.Helper()
	return &bot{converse(t, n, user, func(s *ssh.Session) error { return s.RequestSubsystem("moniker-json") }), map[int]bool{}}
}

// next waits for the oldest line with one of these events that it has not returned before.
func (b *bot) next(events ...string) (found map[string]any) {
	b.t.Helper()
	rig.Eventually(b.t, deadline, fmt.Sprintf("the bot gets one of %q", events), func() bool {
		lines := strings.Split(b.out.String(), "\n")
		for i, line := range lines[:len(lines)-1] {
			found, _ = parse(b.t, []byte(line)).(map[string]any)
			if event, _ := found["event"].(string); !b.taken[i] && slices.Contains(events, event) {
				b.taken[i] = true
				return true
			}
		}
		return false
	})
	return found
}

// ask sends a request and returns its answer.
func (b *bot) ask(request string) map[string]any {
	b.t.Helper()
	b.types(request + "\n")
	return b.next("hello", "done", "refused")
}

// traffic is a bot's conversation with a node. Its entries are numbered steps, each with a line that
// the bot got for it.
type traffic struct {
	bot   *bot
	lines list
}

// botTraffic has a bot send requests of all kinds, see what a user does, and come back.
func botTraffic(t *testing.T) list {
	t.Helper()
	n := newNode(t, t.TempDir(), "n1")
	n.start(t, program, "--init")
	r := recorder{t, n}
	r.local("setting set rate.burst 10000")
	alice := atTerminal(t, n, "alice")
	c := &traffic{connectBot(t, n, "remind"), list{}}
	types := func(line string, events ...string) {
		t.Helper()
		alice.types(line + "\r")
		c.gets("alice> "+line, events...)
	}
	c.sends(`{"do":"hello","version":1}`, "joined")
	c.sends(`{"do":"offer","id":"1","commands":[{"name":"remind","usage":"TIME TEXT","help":"say TEXT after TIME"}]}`)
	c.sends(`{"do":"say","id":"2","room":"#lobby","text":"/the build is green 🎉"}`, "message")
	c.sends(`{"do":"say","id":"2","room":"#lobby","text":"/the build is green 🎉"}`) // it is not said again
	c.sends(`{"do":"say","id":"3","room":"#lobby","text":"waves","emote":true}`, "message")
	types("/react remind tada", "reacted")
	types("/react remind tada", "unreacted")
	types("大家好", "message")
	types("/edit hello", "edited")
	types("/delete", "deleted")
	types("/remind 10m tea", "called")
	types("/msg remind between us", "message")
	c.sends(`{"do":"say","id":"4","to":"alice","text":"two\nlines"}`, "message")
	c.sends(`{"do":"say","id":"5","to":"alice","to_owner":"` + fingerprint("bob") + `","text":"for bob"}`)
	c.sends(`{"do":"say","id":"6","to":"nobody","text":"hello"}`)
	c.sends(`{"do":"say","id":"7","room":"#ops","text":"hello"}`)
	c.sends(`{"do":"say","id":"8","room":"#lobby"}`)
	c.sends(`{"do":"dance","id":"9"}`)
	c.sends(`no JSON`)
	alice.types("/join #ops\r")
	alice.sees("#ops alice> ")
	c.sends(`{"do":"join","id":"10","room":"#ops"}`, "joined")
	types("/topic disks", "topic")
	types("/op remind", "room given")
	types("/deop remind", "room taken")
	types("/mute remind 1h noise", "muted")
	types("/unmute remind", "unmuted")
	types("/slow 1h", "slow")
	c.sends(`{"do":"say","id":"11","room":"#ops","text":"one"}`, "message")
	c.sends(`{"do":"say","id":"12","room":"#ops","text":"two"}`)
	types("/private", "private")
	alice.types("/open\r")
	alice.sees("This lets everybody enter #ops") // a person is asked first
	types("/open", "public")
	c.sends(`{"do":"leave","id":"13","room":"#ops"}`, "left")
	types("/nick alicia", "renamed")
	r.local("motd set hello")
	last := c.gets("admin motd set hello", "motd")

	c.bot.close()
	r.succeeded("send", execute(t, n.ssh, "bob", "send lobby while the bot was away"))
	c.bot = connectBot(t, n, "remind")
	c.note(`{"do":"hello","version":1,"after":"EVENT"}`, c.bot.ask(fmt.Sprintf(`{"do":"hello","version":1,"after":%q}`, last["id"])))
	c.gets("what was missed", "message")
	c.sends(`{"do":"offer","id":"14","bot":false}`)
	r.local("ban add remind")
	c.gets("admin ban add remind", "bye")
	return c.lines
}

// sends records the answer to a request, and the events that it causes.
func (c *traffic) sends(request string, events ...string) {
	c.bot.t.Helper()
	c.note(request, c.bot.ask(request))
	c.gets(request, events...)
}

// gets records the events that a step causes, and returns the last one.
func (c *traffic) gets(step string, events ...string) (last map[string]any) {
	c.bot.t.Helper()
	for _, event := range events {
		last = c.bot.next(event)
		c.note(step, last)
	}
	return last
}

// note records a line. Words stand for what differs from run to run and for texts that are for people.
func (c *traffic) note(step string, line map[string]any) {
	if _, explains := line["text"].(string); explains && (line["error"] != nil || line["event"] == "done") {
		line["text"] = "TEXT"
	}
	data, _ := json.Marshal(line)
	text := string(data)
	for pattern, word := range map[string]string{
		`"\d+-\d+"`: `"EVENT"`, `"\d{4}-\d\d-\d\dT[\d:.]+Z"`: `"TIME"`,
		`"(wait_ms|expires_in_ms|time_us|last_us)":\d+`: `"$1":"NUMBER"`,
	} {
		text = regexp.MustCompile(pattern).ReplaceAllString(text, word)
	}
	c.lines[fmt.Sprintf("%02d %s", len(c.lines)+1, step)] = text
}

// acceptsLine allows a line to a bot to have further fields, and a hello to list further requests.
func acceptsLine(was, is string) bool {
	var before, now map[string]any
	if json.Unmarshal([]byte(was), &before) != nil || json.Unmarshal([]byte(is), &now) != nil {
		return false
	}
	required, _ := before["requests"].([]any)
	known, _ := now["requests"].([]any)
	for _, request := range required {
		if !slices.Contains(known, request) {
			return false
		}
	}
	delete(before, "requests")
	return keeps("", before, now)
}
