package typists

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/room"
)

// glanceMillis is how long no Enter may have come before the Enter that confirms a held line.
const glanceMillis = 500

// clientSetup is a kind of client, and the terminal in which it runs.
type clientSetup struct {
	kind  string
	model terminalModel
}

func (c clientSetup) String() string { return c.kind + "," + c.model.name }

var (
	// terminalClients hold their lines in doubt.
	terminalClients = []clientSetup{
		{plainSSH, xterm}, {monikerChat, xterm}, {plainSSH, dumbTerminal}, {plainSSH, silentTerminal},
		{monikerChat, dumbTerminal}, {monikerChat, silentTerminal},
	}
	// programClients have piped input, and their lines in doubt are refused.
	programClients = []clientSetup{{scriptWithPty, silentTerminal}, {withoutPty, silentTerminal}}
)

// TestOnlyADeliberateActEndsADoubt checks for each kind of client that neither a pause nor a hasty Enter publishes a
// line after a failed switch, and that each way back works.
func TestOnlyADeliberateActEndsADoubt(t *testing.T) {
	for _, client := range slices.Concat(terminalClients, programClients) {
		t.Run(client.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newSimulation(t, 1)
				a := d.addActor("alice", client.kind, "#dev")
				p := &doubtingClient{
					simTerminal: newSimTerminal(d, a, client.model, scrollWidth, scrollHeight),
					holdsLines:  slices.Contains(terminalClients, client),
				}
				p.start()
				d.spawn(func() {
					d.pause(1000, 1000)
					p.checkPauses()
					p.checkHastyEnters()
					p.checkWaysBack()
				})
				d.run()
			})
		})
	}
}

// doubtingClient sends whole lines, and pauses for exact durations.
type doubtingClient struct {
	*simTerminal
	holdsLines bool
	lines      int // the number of texts written
}

// send sends keys in one chunk, and then pauses.
func (p *doubtingClient) send(keys string, pauseMillis int) {
	if p.clientKind == withoutPty {
		keys = strings.ReplaceAll(keys, "\r", "\n")
	}
	p.keys <- []byte(keys)
	p.d.pause(pauseMillis, pauseMillis)
}

func (p *doubtingClient) newText() string {
	p.lines++
	return fmt.Sprintf("text%dx", p.lines)
}

// failSwitch goes to the lobby, and then enters a switch that fails.
func (p *doubtingClient) failSwitch(command string, pauseMillis int) {
	p.send("/join "+room.Lobby+"\r", 1000)
	p.send(command+"\r", pauseMillis)
}

// expectPlaces checks in which places a text was posted. It checks each copy of the text.
func (p *doubtingClient) expectPlaces(after, text string, want ...string) {
	var got []string
	for _, place := range []string{room.Lobby, "#dev", p.conversationPlace(p.d.roomOperator.who)} {
		for _, posted := range p.d.cluster.PostedTexts(place) {
			if strings.Contains(posted, text) {
				got = append(got, place)
			}
		}
	}
	if !slices.Equal(got, want) {
		p.d.t.Errorf("after %s, %s is posted in %q, want %q:\n%s", after, text, got, want, p.screen)
	}
}

// checkPauses checks that no pause ends a doubt, neither before the first line nor between lines.
func (p *doubtingClient) checkPauses() {
	for i, command := range []string{"/query bsos", "/join #a!b", "/win 2"} {
		pause := []int{glanceMillis + 100, 3000, 20_000}[i]
		p.failSwitch(command, pause)
		for range 2 {
			after, text, entered := fmt.Sprint(command, " and ", pause, " ms"), p.newText(), time.Now()
			p.send(text+"\r", pause)
			p.expectPlaces(after, text)
			if !p.screen.hasRowSince(entered, "Not sent") {
				p.d.t.Errorf("after %s, %s gets no notice:\n%s", after, text, p.screen)
			}
			if isHeld := p.screen.prompt().draft == text; isHeld != p.holdsLines {
				p.d.t.Errorf("after %s, %s is held: %t\n%s", after, text, isHeld, p.screen)
			}
		}
	}
}

// checkHastyEnters checks that only an Enter after a wait sends a held line, and that none sends a program's line.
func (p *doubtingClient) checkHastyEnters() {
	for _, habit := range []struct {
		name             string
		count, gapMillis int
	}{
		{"a script's empty line", 1, 0},
		{"a double Enter", 1, 150},
		{"a key that is held down", 40, 30},
		{"Enters that are just too early", 4, glanceMillis - 40},
	} {
		p.failSwitch("/query bsos", 1000)
		text := p.newText()
		p.send(text, 1000)
		for range habit.count {
			p.send("\r", habit.gapMillis)
		}
		p.send("\r", glanceMillis+40)
		p.expectPlaces(habit.name, text)

		p.send("\r", 1000)
		if p.holdsLines {
			p.expectPlaces(habit.name+", a wait and Enter", text, room.Lobby)
		} else {
			p.expectPlaces(habit.name+", a wait and an empty line", text)
		}
	}
}

// checkWaysBack checks that the next line is sent after each act that ends a doubt, and that the line in doubt is sent
// only if the user confirms it.
func (p *doubtingClient) checkWaysBack() {
	const ctrlC, enter = "\x03", "\r"
	for _, way := range []struct{ keys, place string }{
		{"/join #dev\r", "#dev"},
		{"/join " + room.Lobby + "\r", room.Lobby},
		{"/query boss\r", p.conversationPlace(p.d.roomOperator.who)},
		{ctrlC, room.Lobby},
		{enter, room.Lobby},
	} {
		if (way.keys == ctrlC && p.clientKind == withoutPty) || (way.keys == enter && !p.holdsLines) {
			continue
		}
		p.failSwitch("/query bsos", 1000)
		after, doubted, next := fmt.Sprintf("%q", way.keys), p.newText(), p.newText()
		p.send(doubted+"\r", 1000)
		p.send(way.keys, 1000)
		p.send(next+"\r", 1000)
		p.expectPlaces(after, next, way.place)
		p.send("\r", 1000)
		if way.keys == enter {
			p.expectPlaces(after, doubted, room.Lobby)
		} else {
			p.expectPlaces(after, doubted)
		}
	}
}

func TestDoubleEnterAcrossFailoverPublishesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newSimulation(t, 1)
		p := &doubtingClient{simTerminal: newSimTerminal(d, d.addActor("alice", monikerChat), xterm, scrollWidth, scrollHeight)}
		p.start()
		d.spawn(func() {
			d.pause(1000, 1000)
			p.failSwitch("/query bsos", 1000)
			text := p.newText()
			p.send(text+"\r", 100)
			d.cluster.PauseCommits() // as during an election
			d.currentConn(p.actor).conn.Close()
			p.send("\r", 2000)
			d.cluster.ResumeCommits()
			d.pause(3000, 3000)
			p.expectPlaces("a double Enter across a failover", text)
			p.send("\r", 1000)
			p.expectPlaces("a failover, a wait and Enter", text, room.Lobby)
		})
		d.run()
	})
}
