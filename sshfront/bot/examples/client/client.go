// Package client is a compatibility wrapper for existing bots. New programs should use moniker/sshfront/bot/client,
// which it wraps and which supports the full protocol.
//
// Deprecated: Use moniker/sshfront/bot/client.
package client

import (
	"context"
	"fmt"
	"os"
	"sync"

	whole "moniker/sshfront/bot/client"
)

// Event is a line that a node sends.
type Event struct {
	Event, ID, Request, Error, Text  string
	Room, Nick, Owner, Command, Node string
	Private, Emote, Edited, Deleted  bool
	ToOwner                          string `json:"to_owner"`
}

// Request is a line that a bot sends. Client.Do sets ID.
type Request struct {
	Do       string    `json:"do"`
	ID       string    `json:"id,omitempty"`
	Version  int       `json:"version,omitempty"`
	After    string    `json:"after,omitempty"`
	Room     string    `json:"room,omitempty"`
	To       string    `json:"to,omitempty"`
	ToOwner  string    `json:"to_owner,omitempty"`
	Text     string    `json:"text,omitempty"`
	Emote    bool      `json:"emote,omitempty"`
	Commands []Command `json:"commands,omitempty"`
}

// Command is a slash command that a bot offers.
type Command struct {
	Name  string `json:"name"`
	Usage string `json:"usage,omitempty"`
	Help  string `json:"help,omitempty"`
}

// Client is the connection of a bot. Its methods are safe for concurrent use.
type Client struct {
	SSH   []string    // the arguments of ssh: options, and then NAME@HOST or NAME@HOST,HOST,...
	First func()      // called after each login; it may call Do
	Told  func(Event) // called for each event that does not come from the bot itself

	once  sync.Once
	inner *whole.Client
}

func (c *Client) innerClient() *whole.Client {
	c.once.Do(func() {
		config := whole.OpenSSH(c.SSH...)
		config.Persist, config.Trouble = true, whole.LogTo(os.Stderr)
		c.inner = whole.New(config)
	})
	return c.inner
}

// Run serves the bot until ctx ends, or the bot is erased.
func (c *Client) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { logError(c.innerClient().Run(ctx)) })
	own := ""
	for e := range c.innerClient().Events(ctx) {
		if e.Event == "hello" {
			own = e.Owner
			c.First()
		} else if e.ID != "" && e.Owner != own {
			c.Told(Event{
				Event: e.Event, ID: e.ID, Text: e.Text, Room: e.Room, Nick: e.Nick, Owner: e.Owner, Command: e.Command,
				Private: e.Private, Emote: e.Emote, Edited: e.Edited, Deleted: e.Deleted, ToOwner: e.ToOwner,
			})
		}
	}
}

// Do sends a request. Until the request is answered, it is resent after each login.
func (c *Client) Do(r Request) {
	out := whole.Request{Do: r.Do, Room: r.Room, To: r.To, ToOwner: r.ToOwner, Text: r.Text, Emote: r.Emote}
	for _, one := range r.Commands {
		out.Commands = append(out.Commands, whole.Command(one))
	}
	c.innerClient().Send(out, func(_ whole.Event, err error) { logError(err) })
}

func logError(err error) {
	if err != nil && err != whole.ErrClosed {
		fmt.Fprintln(os.Stderr, "refused:", err)
	}
}
