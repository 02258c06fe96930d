package sshfront_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/fake"
)

var (
	pingPattern    = regexp.MustCompile(`^(?:@\S+ )?PING (.*)`)
	timeTagPattern = regexp.MustCompile(`^@(?:\S*;)?time=([^; ]+)`)
)

// readingIRC is an IRC client with a window for each place. It answers PING by itself.
type readingIRC struct {
	r       *readingDay
	v       *device
	conn    *fake.Conn
	input   fake.Tape
	handled int  // bytes of input
	marks   bool // it has draft/read-marker
	windows map[string][]*sentLine
	times   map[*sentLine]string
}

func startReadingIRC(r *readingDay, v *device) {
	c := &readingIRC{r: r, v: v, marks: r.d.chance(40), windows: map[string][]*sentLine{}, times: map[*sentLine]string{}}
	c.conn = r.d.dialBridge(v.actor, &c.input)
	v.client, v.end = c, func() { c.conn.Close() }
	v.actor.shows = func() string {
		lines := strings.Split(c.input.String(), "\r\n")
		return strings.Join(lines[max(0, len(lines)-scrollHeight):], "\n")
	}
	caps := "server-time"
	if c.marks {
		caps += " draft/read-marker"
	}
	c.send("CAP REQ :" + caps + "\r\nNICK " + v.login + "\r\nUSER u 0 * :u\r\nCAP END")
	r.idle(time.Second)
}

func (c *readingIRC) send(line string) {
	c.r.record("%s sends %q", c.v.label, line)
	fmt.Fprintf(c.conn, "%s\r\n", line)
}

func (c *readingIRC) receive() {
	input := c.input.String()[c.handled:]
	c.handled += len(input)
	c.r.print(c.v.sight, input, false)
	for line := range strings.SplitSeq(input, "\r\n") {
		if ping := pingPattern.FindStringSubmatch(line); ping != nil {
			fmt.Fprintf(c.conn, "PONG %s\r\n", ping[1])
		}
		for _, l := range c.r.linesIn(line) {
			c.windows[l.place] = append(c.windows[l.place], l)
			c.times[l] = timeTagPattern.FindStringSubmatch(line)[1]
		}
	}
}

func (c *readingIRC) use() {
	d, target := c.r.d, c.r.anyTarget()
	place, name := c.r.places[target], strings.TrimPrefix(target, "@")
	window := c.windows[place]
	switch {
	case d.chance(25): // clients send these by themselves
		c.send(oneOf(d, "WHOIS sam", "WHO "+name, "MODE #dev", "JOIN #dev", "PING lag", "AWAY :idle", "MARKREAD "+name, "NOTICE sam :\x01VERSION 1\x01"))
	case c.marks && len(window) > 0 && d.chance(70):
		last := oneOf(d, window[len(window)-1], oneOf(d, window...))
		c.r.record("%s is scrolled to %s", c.v.label, last.word)
		c.send("MARKREAD " + name + " timestamp=" + c.times[last])
		c.see(place, slices.DeleteFunc(slices.Clone(window), func(l *sentLine) bool { return l.id.After(last.id) }))
	default:
		c.send("PRIVMSG " + name + " :ok")
		c.see(place, window)
	}
	c.r.settle()
}

func (c *readingIRC) see(place string, lines []*sentLine) {
	c.r.see(c.v.sight, lines, seenOnIRC)
	c.r.expect(c.v.sight, place, true)
}
