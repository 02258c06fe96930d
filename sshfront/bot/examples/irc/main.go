// Command irc is a bot that joins a room here to a channel of IRC: what is said in one is said in
// the other.
//
//	go run ./sshfront/bot/examples/irc -irc irc.example.org:6667 -channel '#tea' -room '#tea' irc@host
//
// A message is text on both sides, whatever is in it: see text.go. While IRC cannot be reached, the
// messages of the room wait.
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
	nick := flag.String("nick", "moniker", "`name` of the bot there")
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
	far := &link{address: *server, nick: *nick, channel: *channel, up: make(chan struct{})}
	far.heard = func(who, text string, emote bool) {
		text = fromIRC(text)
		if text != "" {
			c.Send(client.Request{Do: "say", Room: *room, Text: attributed(who, text, emote)}, report)
		}
	}
	go func() { report(client.Event{}, c.Run(ctx)) }()
	go relay(ctx, c, *room, far)
	for ctx.Err() == nil {
		if err := far.connect(ctx); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "the connection to IRC has ended:", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// relay says the messages of a room on IRC.
func relay(ctx context.Context, c *client.Client, room string, far *link) {
	own := ""
	for e := range c.Events(ctx) {
		switch {
		case e.Event == "hello":
			own = e.Owner
			c.Send(client.Request{Do: "join", Room: room}, report)
			c.Send(client.Request{Do: "offer"}, report)
		case e.Event == "message" && strings.EqualFold(e.Room, room) && !e.Deleted && e.Owner != own:
			command := "PRIVMSG"
			// Programs on IRC do not answer a notice, and a second relay does not bring it back.
			if e.Bot || strings.HasSuffix(e.Text, "(notice)") {
				command = "NOTICE"
			}
			for _, line := range toIRC(attributed(e.Nick, e.Text, e.Emote)) {
				far.say(ctx, command, line)
			}
		}
	}
}

func report(_ client.Event, err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}
