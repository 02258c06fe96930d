package compat

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// recordRemainingBotRequests records the bot requests that recordBotTranscript omits, and the events of feature levels
// 3 to 8. Its argument is the transcript from recordBotTranscript. The test fails if the node supports a request that
// appears in neither transcript.
func recordRemainingBotRequests(t *testing.T, earlier listing) listing {
	t.Helper()
	n := newNode(t, t.TempDir(), "n1")
	n.enablePush(t)
	n.startOpen(t, program)
	r := clusterDriver{t, n}
	r.runLocalAdmin("setting set rate.burst 10000")
	bob := connectBot(t, n, "bob")
	bob.request(`{"do":"hello","version":1}`)
	c := &botTranscript{connectBot(t, n, "alice"), listing{}}
	hello := c.bot.request(`{"do":"hello","version":1,"nick":"ada"}`)
	c.recordEvents(`{"do":"hello","version":1,"nick":"ada"}`, "joined")
	c.recordRequest(`{"do":"join","id":1,"room":"#ops","rooom":"x"}`, "joined")
	c.recordRequest(`{"do":"invite","room":"#ops","nick":"bob"}`)
	bob.request(`{"do":"join","room":"#ops"}`)
	c.recordEvents("bob joins", "joined")
	c.recordMessageRequests(bob)
	c.recordModerationRequests(bob)
	c.recordRequest(`{"do":"away","text":"lunch"}`)
	c.recordRequest(`{"do":"back"}`)
	c.recordRequest(`{"do":"nick","nick":"bob"}`)
	c.recordRequest(`{"do":"nick","nick":"alice"}`, "named", "renamed")
	r.runLocalAdmin("message delete bob --room #ops --yes")
	c.recordEvents("admin message delete bob --room #ops", "cleared")
	for _, step := range [][2]string{{"room delete #lobby --yes", "room deleted"}, {"person forget bob --yes", "forgotten"}} {
		r.runLocalAdmin(step[0])
		c.recordEvents("admin "+step[0], step[1])
	}
	c.recordLine("bob is erased", bob.nextEvent("bye"))
	c.recordRequest(`{"do":"sync"}`)
	c.recordRequest(`{"do":"quit"}`)
	c.recordInteractiveRequests(n)
	c.recordLevel5Requests(n)
	c.recordLevel6Requests(n)
	c.recordLevel7Requests(n)
	c.recordLevel8Requests(n)

	sent := fmt.Sprint(slices.Collect(maps.Keys(earlier)), slices.Collect(maps.Keys(c.lines)))
	for _, request := range hello["requests"].([]any) {
		if !strings.Contains(sent, fmt.Sprintf(`"do":%q`, request)) {
			t.Errorf("%s: no such request of a bot is recorded: add one to requests_test.go", request)
		}
	}
	return c.lines
}

// recordRequestWithEventID sends and records a request, substituting the given event ID for the placeholder EVENT.
func (b *botTranscript) recordRequestWithEventID(event any, request string, events ...string) {
	b.bot.t.Helper()
	b.recordLine(request, b.bot.request(strings.ReplaceAll(request, "EVENT", fmt.Sprint(event))))
	b.recordEvents(request, events...)
}

// recordMessageRequests records the requests that post, change and list messages.
func (b *botTranscript) recordMessageRequests(bob *bot) {
	bob.request(`{"do":"say","room":"#ops","text":"ada: the *disk* is full","verbatim":true}`)
	question := b.recordEvents("bob mentions ada", "message")["id"]
	bob.request(`{"do":"say","to":"ada","text":"the disk of n3"}`)
	b.recordEvents("bob writes to ada", "message")
	for _, request := range []string{
		`{"do":"rooms"}`, `{"do":"rooms","room":"#ops"}`, `{"do":"rooms","joined":true}`, `{"do":"conversations"}`,
		`{"do":"members","room":"#ops"}`, `{"do":"who"}`, `{"do":"whois","nick":"bob"}`, `{"do":"mentions"}`,
		`{"do":"search","text":"disk"}`, `{"do":"search","text":"disk","to":"bob","limit":5}`,
	} {
		b.recordRequest(request)
	}
	b.recordRequestWithEventID(question, `{"do":"mentions","after":"EVENT"}`)
	b.recordRequestWithEventID(question, `{"do":"read","room":"#ops","of":"EVENT"}`)
	b.recordRequestWithEventID(question, `{"do":"react","room":"#ops","of":"EVENT","text":"👍"}`, "reacted")
	b.recordRequestWithEventID(question, `{"do":"say","room":"#ops","text":"wich one?","reply_to":"EVENT"}`)
	reply := b.recordEvents("the reply", "message")["id"]
	b.recordRequestWithEventID(reply, `{"do":"edit","room":"#ops","of":"EVENT","text":"which one?"}`, "edited")
	b.recordRequestWithEventID(question, `{"do":"edit","room":"#ops","of":"EVENT","text":"not mine"}`)
	b.recordRequest(`{"do":"history","room":"#ops","since":"2020-01-01T00:00:00Z","until":"2100-01-01T00:00:00Z"}`)
	b.recordRequestWithEventID(reply, `{"do":"history","room":"#ops","before":"EVENT"}`)
	const paged = `{"do":"history","room":"#ops","limit":1,"first":true`
	first := b.bot.request(paged + `}`)
	b.recordLine(paged+`}`, first)
	b.recordRequestWithEventID(first["next"], paged+`,"page":"EVENT"}`)
	b.recordRequestWithEventID(question, `{"do":"unreact","room":"#ops","of":"EVENT","text":"👍"}`, "unreacted")
	b.recordRequestWithEventID(reply, `{"do":"delete","room":"#ops","of":"EVENT"}`, "deleted")
	b.recordRequest(`{"do":"command","text":"/me is in the lobby"}`, "message")
	b.recordRequest(`{"do":"join","room":"#alone"}`, "joined")
	b.recordRequest(`{"do":"say","room":"#alone","text":"this closes with the room"}`, "message")
	b.recordRequest(`{"do":"leave","room":"#alone"}`, "left")
}

// recordInteractiveRequests records the requests of an interactive client whose user is on a team.
func (b *botTranscript) recordInteractiveRequests(n *node) {
	t := b.bot.t
	r := clusterDriver{t, n}
	r.runLocalAdmin("team sync --yes " + writeTeamFile(t, "carol", "dave"))
	b.bot = connectBot(t, n, "carol")
	b.recordRequest(`{"do":"hello","version":1,"person":true}`)
	b.recordRequest(`{"do":"whois","nick":"carol"}`)
	b.recordRequest(`{"do":"command","text":"/me has no default room"}`)
	b.recordRequest(`{"do":"command","text":"/private #team"}`)
	b.recordRequest(`{"do":"say","room":"#team","text":"carol: a note to myself"}`, "message")
	b.recordRequest(`{"do":"leave","room":"#team"}`)
	b.recordRequest(`{"do":"invite","room":"#team","nick":"dave"}`)
	r.mustExec("dave", "join team")
	b.recordRequest(`{"do":"rooms","room":"#team"}`)
	b.recordRequest(`{"do":"command","room":"#team","text":"/open"}`)
	b.recordRequest(`{"do":"command","room":"#team","text":"/open"}`, "public")
	r.runLocalAdmin("team sync --yes " + writeTeamFile(t, "carol"))
	b.recordRequest(`{"do":"whois","owner":"` + fingerprint("dave") + `"}`)
	r.runLocalAdmin("team sync --yes " + writeTeamFile(t, "dave"))
	b.recordEvents("carol leaves the team", "bye")
}

// recordLevel5Requests records what a client with a certificate learns about default rooms, the readers of a private
// room, and push.
func (b *botTranscript) recordLevel5Requests(n *node) {
	t := b.bot.t
	r := clusterDriver{t, n}
	const erin = "erin@" + currentAuthority
	team := []string{erin, "dave", "frank", "grace"}
	r.runLocalAdmin("room default #welcome")
	r.runLocalAdmin("team sync --yes " + writeTeamFile(t, append(team, "heidi")...))
	b.bot = connectBot(t, n, erin)
	b.recordRequest(`{"do":"hello","version":1,"person":true}`)
	b.recordRequest(`{"do":"rooms","room":"#welcome"}`)
	b.recordRequest(`{"do":"command","text":"/private #board"}`)
	for _, nick := range []string{"frank", "grace", "heidi"} {
		b.bot.request(`{"do":"invite","room":"#board","nick":"` + nick + `"}`)
	}
	r.sendLines("grace", "/join #board")
	r.sendLines("heidi", "/join #board")
	r.runLocalAdmin("bot add grace")
	r.runLocalAdmin("team sync --yes " + writeTeamFile(t, team...))
	awaitOffline(t, n, "grace")
	awaitOffline(t, n, "heidi")
	b.recordRequest(`{"do":"members","room":"#board"}`)
	b.recordRequest(`{"do":"nick","nick":"NickServ"}`)

	b.recordRequest(`{"do":"command","text":"/set push on"}`)
	r.runLocalAdmin("ban add erin")
	b.bot.nextEvent("bye")
	r.runLocalAdmin("ban remove erin")
	b.bot = connectBot(t, n, erin)
	b.recordRequest(`{"do":"hello","version":1,"person":true}`) // The text says that push has stopped.
}

// recordLevel6Requests records the calls of a bot and of a person, and what a user learns about an exposed push topic.
func (b *botTranscript) recordLevel6Requests(n *node) {
	t := b.bot.t
	r := clusterDriver{t, n}
	r.runLocalAdmin("team sync --yes " + writeTeamFile(t, "ivan", "judy tablet"))
	r.runLocalAdmin("bot add ivan")
	r.sendLines("judy", "/set push on", "/join #outage")
	awaitOffline(t, n, "judy")
	b.bot = connectBot(t, n, "ivan")
	b.bot.request(`{"do":"hello","version":1}`)
	b.bot.request(`{"do":"join","room":"#outage"}`)
	b.recordRequest(`{"do":"say","room":"#outage","text":"a log with @all in it","verbatim":true}`, "message")
	b.recordRequest(`{"do":"say","room":"#outage","text":"the database is down","call":true}`, "message")
	b.recordRequest(`{"do":"say","room":"#outage","text":"a second call","call":true}`, "message")
	b.recordRequest(`{"do":"say","to":"judy","text":"a direct message","call":true}`, "message")
	r.sendLines("judy", "/join #outage", "@all I am on it")
	b.recordEvents("judy calls", "message")
	b.recordRequest(`{"do":"history","room":"#outage"}`)
	b.recordRequest(`{"do":"mentions"}`)

	awaitOffline(t, n, "judy")
	r.runLocalAdmin("team sync --yes " + writeTeamFile(t, "ivan", "judy"))
	b.bot = connectBot(t, n, "judy")
	b.recordRequest(`{"do":"hello","version":1,"person":true}`) // The text says that pushes have no details.
}

// recordLevel7Requests records a direct message to a user whom a bot names by their identity, and a call of one user.
func (b *botTranscript) recordLevel7Requests(n *node) {
	t := b.bot.t
	r := clusterDriver{t, n}
	r.runLocalAdmin("team sync --yes " + writeTeamFile(t, "kim", "lena"))
	r.sendLines("lena", "/set push on")
	awaitOffline(t, n, "lena")
	b.bot = connectBot(t, n, "kim")
	b.bot.request(`{"do":"hello","version":1}`)
	b.recordRequest(`{"do":"say","to_owner":"`+fingerprint("lena")+`","text":"db2 is down","call":true}`, "message")
	r.sendLines("lena", "/call kim I am on it")
	b.recordEvents("lena calls kim", "message")
	b.recordRequest(`{"do":"history","to":"lena"}`)
}

// recordLevel8Requests records a text whose call word calls nobody, and a bot that replaces its earlier session.
func (b *botTranscript) recordLevel8Requests(n *node) {
	t := b.bot.t
	clusterDriver{t, n}.runLocalAdmin("team sync --yes " + writeTeamFile(t, "mia"))
	b.bot = connectBot(t, n, "mia")
	session := b.bot.request(`{"do":"hello","version":1,"replaces":""}`)["session"]
	b.bot.request(`{"do":"join","room":"#late"}`)
	b.recordRequest(`{"do":"say","room":"#late","text":"a late @all"}`, "message")
	b.bot = connectBot(t, n, "mia")
	const hello = `{"do":"hello","version":1,"replaces":"SESSION"}`
	b.recordLine(hello, b.bot.request(strings.ReplaceAll(hello, "SESSION", fmt.Sprint(session))))
}

// recordModerationRequests records the requests of a room operator.
func (b *botTranscript) recordModerationRequests(bob *bot) {
	b.recordRequest(`{"do":"topic","room":"#ops","text":"disks"}`, "topic")
	b.recordRequest(`{"do":"topic","room":"#lobby","text":"disks"}`)
	b.recordRequest(`{"do":"op","room":"#ops","nick":"bob"}`, "room given")
	b.recordRequest(`{"do":"deop","room":"#ops","owner":"`+fingerprint("bob")+`"}`, "room taken")
	b.recordRequest(`{"do":"mute","room":"#ops","nick":"bob","reason":"noise","for_ms":3600000}`)
	b.recordLine("bob is muted", bob.nextEvent("muted"))
	b.recordRequest(`{"do":"unmute","room":"#ops","nick":"bob"}`)
	b.recordRequest(`{"do":"command","room":"#ops","text":"/keep 30d"}`, "retention")
	b.recordRequest(`{"do":"command","room":"#ops","text":"/readonly"}`)
	b.recordLine("bob writes in a read-only room", bob.request(`{"do":"say","room":"#ops","text":"hello"}`))
	b.recordRequest(`{"do":"kick","room":"#ops","nick":"bob","reason":"noise"}`, "left")
	bob.request(`{"do":"join","room":"#ops"}`)
	b.recordRequest(`{"do":"ban","room":"#ops","nick":"bob","reason":"spam"}`)
	b.recordLine("bob is banned", bob.nextEvent("banned"))
	b.recordRequest(`{"do":"bans","room":"#ops"}`)
	b.recordRequest(`{"do":"unban","room":"#ops","nick":"bob"}`)
}
