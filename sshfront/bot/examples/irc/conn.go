package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// idleTimeout is how long the IRC server may be silent before the connection is considered lost. The bot sends a PING
// after half of this time.
const idleTimeout = 4 * time.Minute

// ircConn is the connection to an IRC server.
type ircConn struct {
	address, nick, channel string
	onMessage              func(who, text string, emote bool)

	mu     sync.Mutex
	conn   net.Conn      // nil unless the bot is in the channel
	joined chan struct{} // closed once the bot has joined the channel
}

// send writes a line to the channel as a PRIVMSG or a NOTICE. It blocks until the bot has joined the channel.
func (c *ircConn) send(ctx context.Context, command, text string) {
	for ctx.Err() == nil {
		c.mu.Lock()
		conn, up := c.conn, c.joined
		c.mu.Unlock()
		if conn != nil {
			if _, err := fmt.Fprintf(conn, "%s %s :%s\r\n", command, c.channel, text); err == nil {
				return
			}
			c.dropConn(conn)
			continue
		}
		select {
		case <-up:
		case <-ctx.Done():
		}
	}
}

// dropConn records that a connection is lost.
func (c *ircConn) dropConn(conn net.Conn) {
	conn.Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn == conn {
		c.conn, c.joined = nil, make(chan struct{})
	}
}

// connect serves one connection until it ends.
func (c *ircConn) connect(ctx context.Context) error {
	dialer := net.Dialer{Timeout: 10 * time.Second}
	conn, err := dialer.DialContext(ctx, "tcp", c.address)
	if err != nil {
		return err
	}
	defer c.dropConn(conn)
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	ping := time.AfterFunc(idleTimeout/2, func() { fmt.Fprint(conn, "PING :moniker\r\n") })
	defer ping.Stop()
	nick := c.nick
	fmt.Fprintf(conn, "NICK %s\r\nUSER %s 0 * :a bot of moniker\r\n", nick, c.nick)
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		_ = conn.SetReadDeadline(time.Now().Add(idleTimeout))
		ping.Reset(idleTimeout / 2)
		from, command, args := parseIRCLine(lines.Text())
		switch command {
		case "PING":
			fmt.Fprintf(conn, "PONG :%s\r\n", args[len(args)-1])
		case "001": // welcome
			nick = args[0] // the server may have shortened the nickname
			fmt.Fprintf(conn, "JOIN %s\r\n", c.channel)
		case "433": // nickname in use
			nick += "_"
			fmt.Fprintf(conn, "NICK %s\r\n", nick)
		case "366": // the end of the list of names: the bot is in the channel
			c.mu.Lock()
			if c.conn == nil { // a server may send the list again
				c.conn = conn
				close(c.joined)
			}
			c.mu.Unlock()
		case "PRIVMSG":
			if len(args) == 2 && strings.EqualFold(args[0], c.channel) {
				text, emote := strings.CutPrefix(args[1], "\x01ACTION ")
				if emote || !strings.HasPrefix(text, "\x01") { // ignore CTCP queries other than ACTION
					c.onMessage(from, text, emote)
				}
			}
		case "NICK":
			if strings.EqualFold(from, nick) {
				nick = args[0]
			}
		case "KICK":
			if len(args) > 1 && strings.EqualFold(args[1], nick) {
				return fmt.Errorf("KICK %s", strings.Join(args, " "))
			}
		case "ERROR":
			return fmt.Errorf("ERROR %s", strings.Join(args, " "))
		}
	}
	return lines.Err()
}

// parseIRCLine returns the sender, command and arguments of an IRC line. It always returns at least one argument.
func parseIRCLine(line string) (from, command string, args []string) {
	if strings.HasPrefix(line, ":") {
		from, line, _ = strings.Cut(line[1:], " ")
		from, _, _ = strings.Cut(from, "!")
	}
	line, last, trailing := strings.Cut(line, " :")
	args = strings.Fields(line)
	if len(args) > 0 {
		command, args = args[0], args[1:]
	}
	if trailing || len(args) == 0 {
		args = append(args, last)
	}
	return from, command, args
}
