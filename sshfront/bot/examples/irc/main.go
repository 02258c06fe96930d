// Command irc is a bot that bridges a moniker room and an IRC channel. It relays messages in both directions.
//
//	go run ./sshfront/bot/examples/irc -irc irc.example.org:6667 -channel '#tea' -room '#tea' \
//		-- -F none -p 2222 -o IdentityFile=bot.key -o IdentitiesOnly=yes irc@chat1
//
// Message content is always relayed as text and never interpreted as a command (see text.go). While IRC is
// unreachable, the room's messages are queued.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"time"

	"moniker/sshfront/bot/client"
)

func main() {
	server := flag.String("irc", "localhost:6667", "`address` of the IRC server")
	nick := flag.String("nick", "moniker", "`nickname` of the bot there")
	channel := flag.String("channel", "#moniker", "`channel` there")
	room := flag.String("room", "#lobby", "`room` here")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: irc [-irc ADDRESS] [-nick NAME] [-channel CHANNEL] [-room ROOM] [-- OPTION OF SSH ...] NAME@HOST[,HOST ...]")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	config := client.OpenSSH(flag.Args()...)
	config.Persist, config.Trouble = true, client.LogTo(os.Stderr)
	c := client.New(config)
	remote := &ircConn{address: *server, nick: *nick, channel: *channel, joined: make(chan struct{})}
	remote.onMessage = func(who, text string, emote bool) {
		text = fromIRC(text)
		if text != "" {
			// The text is verbatim, because IRC has no markup.
			c.Send(client.Request{Do: "say", Room: *room, Text: prefixAuthor(who, text, emote), Verbatim: true}, logError)
		}
	}
	go func() { logError(client.Event{}, c.Run(ctx)) }()
	go relayToIRC(ctx, c, *room, remote)
	for ctx.Err() == nil {
		if err := remote.connect(ctx); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "the connection to IRC has ended:", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// relayToIRC forwards the messages of a room to the IRC channel.
func relayToIRC(ctx context.Context, c *client.Client, room string, remote *ircConn) {
	own := ""
	for e := range c.Events(ctx) {
		switch {
		case e.Event == "hello":
			own = e.Owner
			c.Send(client.Request{Do: "join", Room: room}, logError)
			c.Send(client.Request{Do: "offer"}, logError)
		case e.Event == "message" && strings.EqualFold(e.Room, room) && !e.Deleted && e.Owner != own:
			command := "PRIVMSG"
			// Messages from bots and notices are relayed as a NOTICE to prevent loops. IRC bots do not reply to a
			// NOTICE, and a second bridge does not relay a NOTICE back.
			if e.Bot || strings.HasSuffix(e.Text, "(notice)") {
				command = "NOTICE"
			}
			for _, line := range toIRC(prefixAuthor(e.Nick, e.Text, e.Emote)) {
				remote.send(ctx, command, line)
			}
		}
	}
}

func logError(_ client.Event, err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}
