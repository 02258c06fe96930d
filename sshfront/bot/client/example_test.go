package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"

	"moniker/sshfront/bot/client"
)

// This bot replies to the first message that mentions it, and then quits.
func Example() {
	// For a real cluster:
	// client.OpenSSH("-F", "none", "-p", "2222", "-o", "IdentityFile=bot.key", "-o", "IdentitiesOnly=yes", "echo@chat1,chat2")
	config := client.Config{Nodes: func() []string { return []string{"n1"} }, Dial: dialScriptedNode}
	c, ctx := client.New(config), context.Background()
	ended := make(chan error)
	go func() { ended <- c.Run(ctx) }()

	for e := range c.Events(ctx) {
		switch {
		case e.Event == "hello":
			fmt.Println("logged in as", e.Nick)
		case e.Event == "message" && e.Mention && !e.Bot:
			fmt.Printf("%s in %s: %s\n", e.Nick, e.Room, e.Text)
			if _, err := c.Do(ctx, client.Request{Do: "say", Room: e.Room, ReplyTo: e.ID, Text: "pong"}); err != nil {
				fmt.Println("not said:", err)
			}
			c.Send(client.Request{Do: "quit"}, nil)
		}
	}
	if err := <-ended; err != nil {
		fmt.Println(err)
	}
	// Output:
	// logged in as echo
	// alice in #lobby: echo: ping
	// echo replies to 8-1: pong
}

// dialScriptedNode connects to a fake node that delivers one message and prints the messages that the client posts.
func dialScriptedNode(context.Context, string) (io.ReadWriteCloser, error) {
	node, conn := net.Pipe()
	go func() {
		for in := json.NewDecoder(node); ; {
			var r client.Request
			if in.Decode(&r) != nil {
				return
			}
			switch r.Do {
			case "hello":
				fmt.Fprintln(node, `{"event":"hello","version":1,"id":"7-1","nick":"echo"}`)
				fmt.Fprintln(node, `{"event":"message","id":"8-1","room":"#lobby","nick":"alice","text":"echo: ping","mention":true}`)
				continue
			case "say":
				fmt.Printf("echo replies to %s: %s\n", r.ReplyTo, r.Text)
			}
			fmt.Fprintf(node, `{"event":"done","request":%q}`+"\n", r.ID)
		}
	}()
	return conn, nil
}
