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

// silence is after how long without a word from the IRC server the connection counts as lost. The
// bot asks for one in half of that.
const silence = 4 * time.Minute

// link is the connection to an IRC server.
type link struct {
	address, nick, channel string
	heard                  func(who, text string, emote bool)

	mu   sync.Mutex
	conn net.Conn      // nil unless the bot is in the channel
	up   chan struct{} // closed when it is
}

// say sends a line to the channel, as a PRIVMSG or a NOTICE. It waits while the bot is not there.
func (l *link) say(ctx context.Context, command, text string) {
	for ctx.Err() == nil {
		l.mu.Lock()
		conn, up := l.conn, l.up
		l.mu.Unlock()
		if conn != nil {
			if _, err := fmt.Fprintf(conn, "%s %s :%s\r\n", command, l.channel, text); err == nil {
				return
			}
			l.drop(conn)
			continue
		}
		select {
		case <-up:
		case <-ctx.Done():
		}
	}
}

// drop records that a connection is lost.
func (l *link) drop(conn net.Conn) {
	conn.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == conn {
		l.conn, l.up = nil, make(chan struct{})
	}
}

// connect serves one connection until it ends.
func (l *link) connect(ctx context.Context) error {
	dialer := net.Dialer{Timeout: 10 * time.Second}
	conn, err := dialer.DialContext(ctx, "tcp", l.address)
	if err != nil {
		return err
	}
	defer l.drop(conn)
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	ping := time.AfterFunc(silence/2, func() { fmt.Fprint(conn, "PING :moniker\r\n") })
	defer ping.Stop()
	nick := l.nick
	fmt.Fprintf(conn, "NICK %s\r\nUSER %s 0 * :a bot of moniker\r\n", nick, l.nick)
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		_ = conn.SetReadDeadline(time.Now().Add(silence))
		ping.Reset(silence / 2)
		from, command, args := split(lines.Text())
		switch command {
		case "PING":
			fmt.Fprintf(conn, "PONG :%s\r\n", args[len(args)-1])
		case "001": // welcome
			fmt.Fprintf(conn, "JOIN %s\r\n", l.channel)
		case "433": // the name is in use
			nick += "_"
			fmt.Fprintf(conn, "NICK %s\r\n", nick)
		case "366": // the end of the list of names: the bot is in the channel
			l.mu.Lock()
			if l.conn == nil { // a server may send the list again
				l.conn = conn
				close(l.up)
			}
			l.mu.Unlock()
		case "PRIVMSG":
			if len(args) == 2 && strings.EqualFold(args[0], l.channel) {
				text, emote := strings.CutPrefix(args[1], "\x01ACTION ")
				if emote || !strings.HasPrefix(text, "\x01") { // else it is a question to a program
					l.heard(from, text, emote)
				}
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

// split returns who sent a line of IRC, the command and its arguments, of which there is at least
// one.
func split(line string) (from, command string, args []string) {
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
