package compat

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// bot is a connection that speaks moniker-json.
type bot struct {
	*interactiveSession
	consumed map[int]bool // indexes of the lines that nextEvent has already returned
}

func connectBot(t *testing.T, n *node, user string) *bot {
	t.Helper()
	return &bot{openSession(t, n, user, func(s *ssh.Session) error { return s.RequestSubsystem("moniker-json") }), map[int]bool{}}
}

// nextEvent waits for an event of one of the given types, and returns the oldest such event that has not been
// consumed yet.
func (b *bot) nextEvent(events ...string) (found map[string]any) {
	b.t.Helper()
	rig.Eventually(b.t, waitTimeout, fmt.Sprintf("the bot gets one of %q", events), func() bool {
		lines := strings.Split(b.out.String(), "\n")
		for i, line := range lines[:len(lines)-1] {
			found, _ = parseJSON(b.t, []byte(line)).(map[string]any)
			if event, _ := found["event"].(string); !b.consumed[i] && slices.Contains(events, event) {
				b.consumed[i] = true
				return true
			}
		}
		return false
	})
	return found
}

// request sends a request and returns the response.
func (b *bot) request(request string) map[string]any {
	b.t.Helper()
	b.typeText(request + "\n")
	return b.nextEvent("hello", "done", "refused")
}

// botTranscript records a bot's exchange with a node. Each entry maps a numbered step to a line that the bot received
// in that step.
type botTranscript struct {
	bot   *bot
	lines listing
}

// recordBotTranscript returns the transcript of a bot that sends requests of all kinds, observes a user's actions and
// reconnects.
func recordBotTranscript(t *testing.T) listing {
	t.Helper()
	n := newNode(t, t.TempDir(), "n1")
	n.startOpen(t, program)
	r := clusterDriver{t, n}
	r.runLocalAdmin("setting set rate.burst 10000")
	alice := openTerminalSession(t, n, "alice")
	c := &botTranscript{connectBot(t, n, "remind"), listing{}}
	userTypes := func(line string, events ...string) {
		t.Helper()
		alice.typeText(line + "\r")
		c.recordEvents("alice> "+line, events...)
	}
	c.recordRequest(`{"do":"hello","version":1}`, "joined")
	c.recordRequest(`{"do":"offer","id":"1","commands":[{"name":"remind","usage":"TIME TEXT","help":"say TEXT after TIME"}]}`)
	c.recordRequest(`{"do":"say","id":"2","room":"#lobby","text":"/the build is green 🎉"}`, "message")
	c.recordRequest(`{"do":"say","id":"2","room":"#lobby","text":"/the build is green 🎉"}`) // The retry is not posted a second time.
	c.recordRequest(`{"do":"say","id":"3","room":"#lobby","text":"waves","emote":true}`, "message")
	userTypes("/react remind tada", "reacted")
	userTypes("/react remind tada", "unreacted")
	userTypes("大家好", "message")
	userTypes("/edit hello", "edited")
	userTypes("/delete", "deleted")
	userTypes("/remind 10m tea", "called")
	userTypes("/msg remind between us", "message")
	c.recordRequest(`{"do":"say","id":"4","to":"alice","text":"two\nlines"}`, "message")
	c.recordRequest(`{"do":"say","id":"5","to":"alice","to_owner":"` + fingerprint("bob") + `","text":"for bob"}`)
	c.recordRequest(`{"do":"say","id":"6","to":"nobody","text":"hello"}`)
	c.recordRequest(`{"do":"say","id":"7","room":"#ops","text":"hello"}`)
	c.recordRequest(`{"do":"say","id":"8","room":"#lobby"}`)
	c.recordRequest(`{"do":"dance","id":"9"}`)
	c.recordRequest(`no JSON`)
	alice.typeText("/join #ops\r")
	alice.awaitOutput("#ops alice> ")
	c.recordRequest(`{"do":"join","id":"10","room":"#ops"}`, "joined")
	userTypes("/topic disks", "topic")
	userTypes("/op remind", "room given")
	userTypes("/deop remind", "room taken")
	userTypes("/mute remind 1h noise", "muted")
	userTypes("/unmute remind", "unmuted")
	userTypes("/slow 1h", "slow")
	c.recordRequest(`{"do":"say","id":"11","room":"#ops","text":"one"}`, "message")
	c.recordRequest(`{"do":"say","id":"12","room":"#ops","text":"two"}`)
	userTypes("/private", "private")
	alice.typeText("/open\r")
	alice.awaitOutput("This lets everybody enter #ops") // An interactive user is asked to confirm.
	userTypes("/open", "public")
	c.recordRequest(`{"do":"leave","id":"13","room":"#ops"}`, "left")
	userTypes("/nick alicia", "renamed")
	r.runLocalAdmin("motd set hello")
	last := c.recordEvents("admin motd set hello", "motd")

	c.bot.close()
	r.requireSuccess("send", sshExec(t, n.SSH, "bob", "send lobby while the bot was away"))
	c.bot = connectBot(t, n, "remind")
	c.recordLine(`{"do":"hello","version":1,"after":"EVENT"}`, c.bot.request(fmt.Sprintf(`{"do":"hello","version":1,"after":%q}`, last["id"])))
	c.recordEvents("what was missed", "message")
	c.recordRequest(`{"do":"offer","id":"14","bot":false}`)
	r.runLocalAdmin("ban add remind")
	c.recordEvents("admin ban add remind", "bye")
	return c.lines
}

// recordRequest sends a request, and records the response and the resulting events.
func (b *botTranscript) recordRequest(request string, events ...string) {
	b.bot.t.Helper()
	b.recordLine(request, b.bot.request(request))
	b.recordEvents(request, events...)
}

// recordEvents records the events that a step causes, and returns the last one.
func (b *botTranscript) recordEvents(step string, events ...string) (last map[string]any) {
	b.bot.t.Helper()
	for _, event := range events {
		last = b.bot.nextEvent(event)
		b.recordLine(step, last)
	}
	return last
}

// recordLine adds a line to the transcript. It substitutes placeholders for human-readable texts and for values that
// differ between runs.
func (b *botTranscript) recordLine(step string, line map[string]any) {
	if _, explains := line["text"].(string); explains && (line["error"] != nil || line["event"] == "done" || line["event"] == "hello") {
		line["text"] = "TEXT"
	}
	data, _ := json.Marshal(line)
	text := string(data)
	for pattern, placeholder := range map[string]string{
		`"\d+-\d+"`: `"EVENT"`, `"\d{4}-\d\d-\d\dT[\d:.]+Z"`: `"TIME"`,
		`"(wait_ms|expires_in_ms|time_us|last_us)":\d+`: `"$1":"NUMBER"`,
		`"session":"[^"]+"`:                             `"session":"SESSION"`,
	} {
		text = regexp.MustCompile(pattern).ReplaceAllString(text, placeholder)
	}
	b.lines[fmt.Sprintf("%02d %s", len(b.lines)+1, step)] = text
}

// isCompatibleBotLine reports whether a JSON line sent to a bot is compatible with the recorded line. The current
// line may have additional fields, and a hello may list additional requests.
func isCompatibleBotLine(recorded, current string) bool {
	var before, now map[string]any
	if json.Unmarshal([]byte(recorded), &before) != nil || json.Unmarshal([]byte(current), &now) != nil {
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
	return isJSONSuperset("", before, now)
}
