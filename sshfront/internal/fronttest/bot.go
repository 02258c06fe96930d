package fronttest

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/fake"
)

// Bot is a bot on the subsystem. All that it sends and gets is checked against the schema.
type Bot struct {
	T      testing.TB
	Client *ssh.Client
	Ch     ssh.Channel
	Out    fake.Tape
	exit   chan int
	Read   int // lines that were looked at
}

// Types writes text without checking it.
func (b *Bot) Types(text string) {
	b.T.Helper()
	if _, err := io.WriteString(b.Ch, text); err != nil {
		b.T.Fatal(err)
	}
}

// Ends waits for the exit status. It returns -1 if there was none.
func (b *Bot) Ends() int { return <-b.exit }

// BotLine is a line that a bot gets.
type BotLine struct {
	Event, ID, Request, Error, Text, Nick, Room, Command, After, Node string
	Private                                                           bool
	Places                                                            []struct{ Room, Until string }
}

// Sends writes a request that must fit the schema.
func (b *Bot) Sends(request string) {
	b.T.Helper()
	fitSchema(b.T, FromBot, request+"\n")
	b.Types(request + "\n")
}

// Next returns the next line.
func (b *Bot) Next() (l BotLine) {
	b.T.Helper()
	all, _ := b.Out.Await(func(s string) bool { return strings.Count(s, "\n") > b.Read })
	lines := strings.Split(all, "\n")
	if len(lines) <= b.Read+1 {
		b.T.Fatalf("there is no line after\n%s", all)
	}
	text := lines[b.Read]
	b.Read++
	if err := json.Unmarshal([]byte(text), &l); err != nil {
		b.T.Fatal(err)
	}
	return l
}

// Gets returns the next line about an event, and leaves out others.
func (b *Bot) Gets(event string) BotLine {
	b.T.Helper()
	for {
		if l := b.Next(); l.Event == event {
			return l
		}
	}
}
