package compat

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// botRequests has a bot send the requests that botTraffic leaves out, and see the events of feature level 3.
// earlier is the list of botTraffic. The test fails if the node knows a request that neither has.
func botRequests(t *testing.T, earlier list) list {
	t.Helper()
	n := newNode(t, t.TempDir(), "n1")
	n.start(t, program, "--init")
	r := recorder{t, n}
	r.local("setting set rate.burst 10000")
	bob := connectBot(t, n, "bob")
	bob.ask(`{"do":"hello","version":1}`)
	c := &traffic{connectBot(t, n, "alice"), list{}}
	hello := c.bot.ask(`{"do":"hello","version":1,"nick":"ada"}`)
	c.gets(`{"do":"hello","version":1,"nick":"ada"}`, "joined")
	c.sends(`{"do":"join","id":1,"room":"#ops","rooom":"x"}`, "joined")
	c.sends(`{"do":"invite","room":"#ops","nick":"bob"}`)
	bob.ask(`{"do":"join","room":"#ops"}`)
	c.gets("bob joins", "joined")
	c.messages(bob)
	c.moderation(bob)
	c.sends(`{"do":"away","text":"lunch"}`)
	c.sends(`{"do":"back"}`)
	c.sends(`{"do":"nick","nick":"bob"}`)
	c.sends(`{"do":"nick","nick":"alice"}`, "named", "renamed")
	for _, step := range [][2]string{
		{"message delete bob --room #ops", "cleared"}, {"room delete #lobby --yes", "room deleted"}, {"person forget bob --yes", "forgotten"},
	} {
		r.local(step[0])
		c.gets("admin "+step[0], step[1])
	}
	c.note("bob is erased", bob.next("bye"))
	c.sends(`{"do":"sync"}`)
	c.sends(`{"do":"quit"}`)

	sent := fmt.Sprint(slices.Collect(maps.Keys(earlier)), slices.Collect(maps.Keys(c.lines)))
	for _, request := range hello["requests"].([]any) {
		if !strings.Contains(sent, fmt.Sprintf(`"do":%q`, request)) {
			t.Errorf("%s: no such request of a bot is recorded", request)
		}
	}
	return c.lines
}

// sendsAbout records a request in which EVENT stands for the id of an event.
func (c *traffic) sendsAbout(event any, request string, events ...string) {
	c.bot.t.Helper()
	c.note(request, c.bot.ask(strings.ReplaceAll(request, "EVENT", fmt.Sprint(event))))
	c.gets(request, events...)
}

// messages sends the requests that write, change and list messages.
func (c *traffic) messages(bob *bot) {
	bob.ask(`{"do":"say","room":"#ops","text":"ada: the *disk* is full","verbatim":true}`)
	question := c.gets("bob mentions ada", "message")["id"]
	bob.ask(`{"do":"say","to":"ada","text":"the disk of n3"}`)
	c.gets("bob writes to ada", "message")
	for _, request := range []string{
		`{"do":"rooms"}`, `{"do":"rooms","room":"#ops"}`, `{"do":"rooms","joined":true}`, `{"do":"conversations"}`,
		`{"do":"members","room":"#ops"}`, `{"do":"who"}`, `{"do":"whois","nick":"bob"}`, `{"do":"mentions"}`,
		`{"do":"search","text":"disk"}`, `{"do":"search","text":"disk","to":"bob","limit":5}`,
	} {
		c.sends(request)
	}
	c.sendsAbout(question, `{"do":"mentions","after":"EVENT"}`)
	c.sendsAbout(question, `{"do":"read","room":"#ops","of":"EVENT"}`)
	c.sendsAbout(question, `{"do":"react","room":"#ops","of":"EVENT","text":"👍"}`, "reacted")
	c.sendsAbout(question, `{"do":"say","room":"#ops","text":"wich one?","reply_to":"EVENT"}`)
	reply := c.gets("the reply", "message")["id"]
	c.sendsAbout(reply, `{"do":"edit","room":"#ops","of":"EVENT","text":"which one?"}`, "edited")
	c.sendsAbout(question, `{"do":"edit","room":"#ops","of":"EVENT","text":"not mine"}`)
	c.sends(`{"do":"history","room":"#ops","since":"2020-01-01T00:00:00Z","until":"2100-01-01T00:00:00Z"}`)
	c.sendsAbout(reply, `{"do":"history","room":"#ops","before":"EVENT"}`)
	const paged = `{"do":"history","room":"#ops","limit":1,"first":true`
	first := c.bot.ask(paged + `}`)
	c.note(paged+`}`, first)
	c.sendsAbout(first["next"], paged+`,"page":"EVENT"}`)
	c.sendsAbout(question, `{"do":"unreact","room":"#ops","of":"EVENT","text":"👍"}`, "unreacted")
	c.sendsAbout(reply, `{"do":"delete","room":"#ops","of":"EVENT"}`, "deleted")
	c.sends(`{"do":"command","text":"/me is in the lobby"}`, "message")
	c.sends(`{"do":"join","room":"#alone"}`, "joined")
	c.sends(`{"do":"say","room":"#alone","text":"this closes with the room"}`, "message")
	c.sends(`{"do":"leave","room":"#alone"}`, "left")
}

// moderation sends the requests of a room's operator.
func (c *traffic) moderation(bob *bot) {
	c.sends(`{"do":"topic","room":"#ops","text":"disks"}`, "topic")
	c.sends(`{"do":"topic","room":"#lobby","text":"disks"}`)
	c.sends(`{"do":"op","room":"#ops","nick":"bob"}`, "room given")
	c.sends(`{"do":"deop","room":"#ops","owner":"`+fingerprint("bob")+`"}`, "room taken")
	c.sends(`{"do":"mute","room":"#ops","nick":"bob","reason":"noise","for_ms":3600000}`)
	c.note("bob is muted", bob.next("muted"))
	c.sends(`{"do":"unmute","room":"#ops","nick":"bob"}`)
	c.sends(`{"do":"command","room":"#ops","text":"/keep 30d"}`, "retention")
	c.sends(`{"do":"command","room":"#ops","text":"/readonly"}`)
	c.note("bob writes in a read-only room", bob.ask(`{"do":"say","room":"#ops","text":"hello"}`))
	c.sends(`{"do":"kick","room":"#ops","nick":"bob","reason":"noise"}`, "left")
	bob.ask(`{"do":"join","room":"#ops"}`)
	c.sends(`{"do":"ban","room":"#ops","nick":"bob","reason":"spam"}`)
	c.note("bob is banned", bob.next("banned"))
	c.sends(`{"do":"bans","room":"#ops"}`)
	c.sends(`{"do":"unban","room":"#ops","nick":"bob"}`)
}
