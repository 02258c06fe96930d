// Package client is what the example bots in Go share: a connection to a chat that comes back by
// itself. It runs OpenSSH, and speaks the protocol that README.md explains.
package client

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Event is a line that a node sends.
type Event struct {
	Event, ID, Request, Error, Text  string
	Room, Nick, Owner, Command, Node string
	Private, Emote, Edited, Deleted  bool
	Incomplete                       bool
	ToOwner                          string `json:"to_owner"`
}

// Request is a line that a bot sends. Say sets Do and ID.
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

// pause is how long a bot waits before it connects again.
const pause = time.Second

// Client is the connection of a bot. Its methods are safe for concurrent use.
type Client struct {
	SSH   []string    // the arguments of ssh: options, and then NAME@HOST or NAME@HOST,HOST,... which take turns
	First func()      // called after each login, before anything else; it may call Do
	Told  func(Event) // called for each event that is not of the bot itself
	Owner string      // the bot's own key, which each login sets; for First and Told

	run        string // begins the ids of all requests
	after      string // the last event that was handled
	turn       int    // the number of connections so far
	erased     bool   // to connect again would make the bot again
	mu         sync.Mutex
	number     int
	unanswered []Request
	in         io.Writer // of ssh; nil while there is no connection
}

// Run serves the bot until ctx ends, or the bot is erased.
func (c *Client) Run(ctx context.Context) {
	c.mu.Lock()
	c.run = rand.Text()[:16]
	c.mu.Unlock()
	for ctx.Err() == nil && !c.erased {
		if err := c.connect(ctx); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "the connection has ended:", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// Do sends a request, and sends it again after each login until it is answered.
func (c *Client) Do(r Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.number++
	r.ID = c.run + "-" + strconv.Itoa(c.number)
	c.unanswered = append(c.unanswered, r)
	if len(c.unanswered) <= window {
		c.sendLocked(r)
	}
}

// window is how many requests are in flight at a time. A node remembers the last ids of a bot, and
// at least so many.
const window = 4

func (c *Client) sendLocked(r Request) {
	if c.in == nil {
		return
	}
	line, err := json.Marshal(r)
	if err != nil {
		panic(err)
	}
	_, _ = c.in.Write(append(line, '\n')) // if that fails, the connection ends, and it is sent again
}

// arguments returns the arguments of ssh for the next connection.
func (c *Client) arguments() []string {
	last := len(c.SSH) - 1
	name, hosts, _ := strings.Cut(c.SSH[last], "@")
	all := strings.Split(hosts, ",")
	host := all[c.turn%len(all)]
	c.turn++
	args := append([]string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=5", "-o", "ServerAliveInterval=5"}, c.SSH[:last]...)
	return append(args, "-s", name+"@"+host, "moniker-json")
}

// connect serves one connection until it ends.
func (c *Client) connect(ctx context.Context) error {
	ssh := exec.CommandContext(ctx, "ssh", c.arguments()...)
	ssh.Stderr = os.Stderr
	in, err := ssh.StdinPipe()
	if err != nil {
		return err
	}
	out, err := ssh.StdoutPipe()
	if err != nil {
		return err
	}
	if err := ssh.Start(); err != nil {
		return err
	}
	defer c.leave()
	if err := json.NewEncoder(in).Encode(Request{Do: "hello", Version: 1, After: c.after}); err != nil {
		return err
	}
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var e Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			break
		}
		if e.Incomplete {
			fmt.Fprintln(os.Stderr, "this node lacks older messages for now")
			break // the next one is asked for the same events
		}
		switch {
		case e.Event == "hello":
			c.Owner = e.Owner
			if c.after == "" {
				c.after = e.ID
			}
			c.enter(in)
		case e.Event == "done" || e.Event == "refused":
			c.answered(e)
		case e.Event == "bye":
			fmt.Fprintln(os.Stderr, e.Text)
			c.erased = e.Error == "erased"
		case e.ID != "":
			if e.Owner != c.Owner {
				c.Told(e)
			}
			c.after = e.ID // only now, so that nothing is lost
		}
	}
	in.Close()
	_ = ssh.Process.Kill()
	return ssh.Wait()
}

// enter sends what was not answered on the last connection, and then what the bot wants first.
func (c *Client) enter(in io.Writer) {
	c.mu.Lock()
	c.in = in
	for _, r := range c.unanswered[:min(window, len(c.unanswered))] {
		c.sendLocked(r)
	}
	c.mu.Unlock()
	c.First()
}

func (c *Client) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.in = nil
}

// answered forgets a request, and sends the next one that waits.
func (c *Client) answered(e Event) {
	if e.Event == "refused" {
		fmt.Fprintln(os.Stderr, "refused:", e.Text)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.unanswered, func(r Request) bool { return r.ID == e.Request })
	if i < 0 {
		return
	}
	c.unanswered = slices.Delete(c.unanswered, i, i+1)
	if len(c.unanswered) >= window {
		c.sendLocked(c.unanswered[window-1])
	}
}
