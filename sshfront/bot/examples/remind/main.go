// Command remind is a bot that offers the slash command /remind. After a delay, it posts the given text in the room
// where the command was typed. It joins the rooms to which it is invited.
//
//	go run ./sshfront/bot/examples/remind -F none -p 2222 -o IdentityFile=bot.key -o IdentitiesOnly=yes remind@chat1
//
// Reminders are stored in the bot's memory. They survive node failures, but are lost when the bot exits.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"time"

	"moniker/sshfront/bot/client"
)

// withoutSigns keeps other people's text from alerting a room with @all or @here.
var withoutSigns = strings.NewReplacer("@", "(at)", "＠", "(at)")

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: remind [OPTION OF SSH ...] NAME@HOST[,HOST ...]")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	config := client.OpenSSH(os.Args[1:]...)
	config.Persist, config.Trouble = true, client.LogTo(os.Stderr)
	c := client.New(config)
	ended := make(chan error)
	go func() { ended <- c.Run(ctx) }()
	own := ""
	for e := range c.Events(ctx) {
		switch {
		case e.Event == "hello":
			own = e.Owner
			c.Send(client.Request{Do: "offer", Commands: []client.Command{{
				Name: "remind", Usage: "TIME TEXT", Help: "send TEXT here after TIME, such as 10m or 1h30m",
			}}}, logError)
		case e.Event == "called":
			scheduleReminder(c, e)
		case e.Event == "invited" && e.ToOwner == own:
			c.Send(client.Request{Do: "join", Room: e.Room}, logError)
		}
	}
	logError(client.Event{}, <-ended)
}

func logError(_ client.Event, err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}

// scheduleReminder acknowledges a /remind command and starts a timer that posts the reminder.
func scheduleReminder(c *client.Client, e client.Event) {
	post := func(text string) {
		r := client.Request{Do: "say", Room: e.Room, Text: withoutSigns.Replace(text)}
		if e.Private {
			r.To, r.ToOwner = e.Nick, e.Owner
		}
		c.Send(r, logError)
	}
	delay, text, _ := strings.Cut(strings.TrimSpace(e.Text), " ")
	after, err := time.ParseDuration(delay)
	if err != nil || after < 0 || text == "" {
		post(e.Nick + ": /remind TIME TEXT, such as /remind 10m the tea is ready")
		return
	}
	time.AfterFunc(after, func() { post(e.Nick + ": " + text) })
	post(fmt.Sprintf("%s: in %s", e.Nick, after))
}
