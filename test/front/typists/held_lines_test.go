package typists

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/test/support/long"
)

// TestAttentiveTypistIsHeldOnlyInDoubt checks that a user who reads the prompt before each line is held exactly once
// after a failed switch, a kick or a lost place, and never otherwise, whatever the round trip.
func TestAttentiveTypistIsHeldOnlyInDoubt(t *testing.T) {
	for _, client := range terminalClients[:long.Size(2, 4, len(terminalClients))] {
		for _, roundTrip := range []time.Duration{600 * time.Millisecond, 150 * time.Millisecond, 0}[:long.Size(1, 1, 3)] {
			t.Run(fmt.Sprint(client, "/", roundTrip), func(t *testing.T) {
				forEachSeed(t, long.Size(1, 1, 5), func(t *testing.T, seed uint64) {
					synctest.Test(t, func(t *testing.T) {
						d := newSimulation(t, seed)
						d.roundTrip = roundTrip
						runAttentiveTypist(d, client)
					})
				})
			})
		}
	}
}

// ownRoom has no member but the typist, so /part asks for confirmation.
const ownRoom = "#own"

// attentiveTypist begins each line 50 to 300 ms after the screen shows the result of the last action.
type attentiveTypist struct {
	typist
	lines int // the number of lines written
}

func runAttentiveTypist(d *simulation, client clientSetup) {
	a := d.addActor("alice", client.kind, "#dev")
	p := &attentiveTypist{typist: typist{simTerminal: newSimTerminal(d, a, client.model, scrollWidth, scrollHeight)}}
	p.start()
	d.spawn(p.receiveMessages)
	d.spawn(func() {
		p.writeWithoutDoubt()
		p.writeInDoubt()
		p.done = true
	})
	d.run()
}

// receiveMessages keeps output and keepalives in flight, with messages that the current place shows.
func (p *attentiveTypist) receiveMessages() {
	for !p.done {
		place := p.screen.prompt().place
		if place == "@boss" || place == ownRoom {
			p.d.commit(p.d.roomOperator, fsm.Post{To: p.name, Text: "news"})
		} else if p.rooms[place] {
			p.d.commit(p.d.roomOperator, fsm.Post{Room: place, Text: "news"})
		}
		p.d.pause(100, 700)
	}
}

func (p *attentiveTypist) writeWithoutDoubt() {
	d, sam := p.d, p.d.backgroundUsers[0]
	p.awaitPrompt("#dev")
	p.expectSent("login", "", "#dev")
	p.enterAndAwaitNotice("/next")
	p.expectSent("/next with nothing unread", "", "#dev")

	d.commit(sam, fsm.Post{Room: room.Lobby, Text: "unread"})
	p.press("\x1ba")
	p.awaitPrompt(room.Lobby)
	p.expectSent("Alt-A", "", room.Lobby)
	p.enter("/query boss")
	p.awaitPrompt("@boss")
	p.expectSent("/query", "", p.conversationPlace(d.roomOperator.who))
	p.join(ownRoom)
	p.expectSent("/join", "", ownRoom)
	p.enterAndAwaitNotice("/part")
	p.expectSent("the question of /part", "", ownRoom)
	p.press("\x1b2")
	p.awaitPrompt("#dev")
	p.expectSent("Alt-2", "", "#dev")
	p.enter("/part")
	p.awaitPrompt(room.Lobby)
	p.expectSent("/part", "", room.Lobby)

	d.commit(sam, fsm.Post{To: p.name, Text: "lunch?"})
	p.await("the direct message", func() bool { return p.showsMessage("lunch?") })
	p.expectSent("a direct message", "/reply ", p.conversationPlace(sam.who))
}

func (p *attentiveTypist) writeInDoubt() {
	d := p.d
	kick := func() { d.commit(d.roomOperator, fsm.RoomKick{Room: "#dev", Who: p.who}) }
	p.enterAndAwaitNotice("/query bsos")
	p.expectHeldOnce("a failed switch")
	p.enterAndAwaitNotice("/join #a!b")
	d.pause(4000, 4000)
	p.expectHeldOnce("a failed switch and a pause")

	p.join("#dev")
	kick()
	p.awaitPrompt(room.Lobby)
	p.expectHeldOnce("a kick")

	p.join("#dev")
	conn := d.currentConn(p.actor).conn
	conn.Suspend(true)
	for range 13 { // long enough for the missed keepalives to end the session
		d.pause(1000, 1000)
	}
	kick()
	conn.Suspend(false)
	p.awaitPrompt(room.Lobby)
	p.expectHeldOnce("a place lost while suspended")

	if p.clientKind == monikerChat { // with ssh, a new connection is a new login
		p.join("#dev")
		d.currentConn(p.actor).conn.Close()
		kick()
		p.awaitPrompt(room.Lobby)
		p.expectHeldOnce("a place lost while disconnected")
	}
}

// await pauses until 50 to 300 ms after the screen shows a result.
func (p *attentiveTypist) await(result string, isShown func() bool) {
	for range 300 {
		if isShown() {
			p.d.pause(50, 250)
			return
		}
		p.d.pause(50, 50)
	}
	p.d.t.Errorf("the screen does not show %s:\n%s", result, p.screen)
}

func (p *attentiveTypist) awaitPrompt(place string) {
	p.await("the prompt of "+place, func() bool { return p.screen.prompt().place == place })
}

func (p *attentiveTypist) showsMessage(text string) bool {
	return slices.ContainsFunc(p.screen.lastRows(8), func(row scrollRow) bool {
		return strings.HasSuffix(row.String(), text) && timedPattern.MatchString(row.String())
	})
}

func (p *attentiveTypist) enter(line string) {
	p.typeText(line)
	p.press("\r")
}

func (p *attentiveTypist) join(place string) {
	p.enter("/join " + place)
	p.awaitPrompt(place)
}

func (p *attentiveTypist) enterAndAwaitNotice(command string) {
	p.enter(command)
	entered := time.Now()
	p.await("the response to "+command, func() bool { return p.screen.hasNoticeSince(entered) })
}

// writeLine enters a new text after an optional command, and waits for the result.
func (p *attentiveTypist) writeLine(command string) (text string) {
	p.lines++
	text = fmt.Sprint("t", p.lines)
	p.enter(command + text)
	p.awaitResult(text)
	return text
}

// awaitResult waits until the screen shows an entered text as a message, or a notice about it.
func (p *attentiveTypist) awaitResult(text string) {
	earliest := time.Now().Add(p.d.roundTrip)
	p.await("the result of "+text, func() bool {
		return time.Now().After(earliest) && (p.showsMessage(text) || p.screen.hasNoticeSince(earliest))
	})
}

func (p *attentiveTypist) isPosted(text, place string) bool {
	return slices.Contains(p.d.cluster.PostedTexts(place), text)
}

func (p *attentiveTypist) expectSent(after, command, place string) {
	if text := p.writeLine(command); !p.isPosted(text, place) || p.screen.prompt().draft != "" {
		p.fail("after %s, %s is not sent at once", after, text)
	}
}

// expectHeldOnce checks that a line returns to the lobby's prompt, that a later Enter sends it, and that the next
// is not held.
func (p *attentiveTypist) expectHeldOnce(after string) {
	text := p.writeLine("")
	if p.isPosted(text, room.Lobby) || p.screen.prompt().draft != text {
		p.fail("after %s, %s does not return to the prompt", after, text)
		return
	}
	p.d.pause(glanceMillis, glanceMillis)
	p.press("\r")
	p.awaitResult(text)
	if !p.isPosted(text, room.Lobby) {
		p.fail("after %s, Enter does not send the held %s", after, text)
		return
	}
	p.expectSent(after+" and a confirmation", "", room.Lobby)
}

// fail reports an error and clears the prompt, so that the remaining cases can run.
func (p *attentiveTypist) fail(format string, args ...any) {
	p.d.t.Errorf("%s:\n%s", fmt.Sprintf(format, args...), p.screen)
	p.d.pause(2000, 2000)
	p.clearPrompt()
	p.d.pause(2000, 2000)
}
