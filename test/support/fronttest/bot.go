package fronttest

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/fake"
)

// Bot is a test client of the moniker-json subsystem. Its requests and the lines it receives are validated against
// the schema.
type Bot struct {
	T         testing.TB
	Client    *ssh.Client
	Ch        ssh.Channel
	Out       fake.Tape
	exit      chan int
	LinesRead int // number of output lines already consumed
}

// Type writes raw text without validating it against the schema.
func (b *Bot) Type(text string) {
	b.T.Helper()
	if _, err := io.WriteString(b.Ch, text); err != nil {
		b.T.Fatal(err)
	}
}

// WaitExit waits for the bot's exit status. It returns -1 if the server sent no exit status.
func (b *Bot) WaitExit() int { return <-b.exit }

// BotLine is a decoded JSON line that a bot receives.
type BotLine struct {
	Event, ID, Request, Error, Text, Nick, Room, Command, After, Node, Session string
	Private                                                                    bool
	Places                                                                     []struct{ Room, Until string }
}

// Send validates a request against the schema and writes it.
func (b *Bot) Send(request string) {
	b.T.Helper()
	assertMatchesSchema(b.T, FromBot, request+"\n")
	b.Type(request + "\n")
}

// Next returns the next line.
func (b *Bot) Next() (l BotLine) {
	b.T.Helper()
	all, _ := b.Out.Await(func(s string) bool { return strings.Count(s, "\n") > b.LinesRead })
	lines := strings.Split(all, "\n")
	if len(lines) <= b.LinesRead+1 {
		b.T.Fatalf("there is no line after\n%s", all)
	}
	text := lines[b.LinesRead]
	b.LinesRead++
	if err := json.Unmarshal([]byte(text), &l); err != nil {
		b.T.Fatal(err)
	}
	return l
}

// WaitForEvent returns the next line with the given event type, skipping other lines.
func (b *Bot) WaitForEvent(event string) BotLine {
	b.T.Helper()
	for {
		if l := b.Next(); l.Event == event {
			return l
		}
	}
}
