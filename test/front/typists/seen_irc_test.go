package typists

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"moniker/test/support/fake"
)

var (
	pingPattern    = regexp.MustCompile(`^(?:@\S+ )?PING (.*)`)
	timeTagPattern = regexp.MustCompile(`^@(?:\S*;)?time=([^; ]+)`)
)

// ircDevice is an IRC client with a window for each place. It replies to PING automatically.
type ircDevice struct {
	r       *readPositionSim
	v       *device
	conn    *fake.Conn
	input   fake.Tape
	handled int  // number of input bytes already handled
	marks   bool // the client has the draft/read-marker capability
	windows map[string][]*sentMessage
	times   map[*sentMessage]string
}

func startIRCDevice(r *readPositionSim, v *device) {
	c := &ircDevice{r: r, v: v, marks: r.d.chance(40), windows: map[string][]*sentMessage{}, times: map[*sentMessage]string{}}
	v.confirmsLate = true
	c.conn = r.d.dialBridge(v.actor, &c.input)
	v.client, v.end = c, func() { c.conn.Close() }
	v.actor.screenText = func() string {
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

func (c *ircDevice) send(line string) {
	c.r.record("%s sends %q", c.v.label, line)
	fmt.Fprintf(c.conn, "%s\r\n", line)
}

func (c *ircDevice) receive() {
	input := c.input.String()[c.handled:]
	c.handled += len(input)
	c.r.recordOutput(c.v.deviceView, input, false)
	for line := range strings.SplitSeq(input, "\r\n") {
		if ping := pingPattern.FindStringSubmatch(line); ping != nil {
			fmt.Fprintf(c.conn, "PONG %s\r\n", ping[1])
		}
		for _, l := range c.r.findMessagesInText(line) {
			c.windows[l.place] = append(c.windows[l.place], l)
			c.times[l] = timeTagPattern.FindStringSubmatch(line)[1]
		}
	}
}

func (c *ircDevice) doRandomAction() {
	d, target := c.r.d, c.r.randomTarget()
	place, name := c.r.places[target], strings.TrimPrefix(target, "@")
	window := c.windows[place]
	switch {
	case d.chance(25): // IRC clients send these commands without any user action
		c.send(oneOf(d, "WHOIS sam", "WHO "+name, "MODE #dev", "JOIN #dev", "PING lag", "AWAY :idle", "MARKREAD "+name, "NOTICE sam :\x01VERSION 1\x01"))
	case c.marks && len(window) > 0 && d.chance(70):
		last := oneOf(d, window[len(window)-1], oneOf(d, window...))
		c.r.record("%s is scrolled to %s", c.v.label, last.word)
		c.send("MARKREAD " + name + " timestamp=" + c.times[last])
		c.recordSeen(place, slices.DeleteFunc(slices.Clone(window), func(l *sentMessage) bool { return l.id.After(last.id) }))
	default:
		c.send("PRIVMSG " + name + " :ok")
		c.recordSeen(place, window)
	}
	c.r.waitForOutput()
}

func (c *ircDevice) recordSeen(place string, lines []*sentMessage) {
	c.r.recordSeen(c.v.deviceView, lines, seenOnIRC)
	c.r.expectRead(c.v.deviceView, place, true)
}
