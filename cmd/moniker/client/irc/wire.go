package irc

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/sshfront/text/plain"
)

const (
	serverName         = "moniker.local"
	maxBody            = 512  // max bytes per line, excluding tags and including CRLF
	maxQueuedLines     = 4096 // max lines read ahead, so that a PING after a long paste is still seen
	maxLinesBeforeAuth = 32   // max lines read before the password is accepted
	maxPongDelay       = 5 * time.Second
)

// line is a parsed line received from the client.
type line struct {
	ircmsg.Message
	err       error       // the parse error, if any
	rawParams string      // the unparsed text after the command; set only for a MONIKER line
	pongTimer *time.Timer // timer that answers a PING line if the session does not handle the line in time
}

// param returns parameter i, or "" if the line has no such parameter.
func (l line) param(i int) string {
	if i < len(l.Params) {
		return l.Params[i]
	}
	return ""
}

func (l line) tag(name string) string {
	_, value := l.GetTag(name)
	return value
}

// lineConn reads and writes IRC lines on a client connection. Its methods are safe for concurrent use.
type lineConn struct {
	conn          io.ReadWriteCloser
	authenticated chan struct{} // closed when the client has sent the correct password
	mu            sync.Mutex    // serializes writes, so that lines do not interleave
}

// readLines parses the input and sends each line on the channel until the input ends or stop is closed.
func (c *lineConn) readLines(stop <-chan struct{}, lines chan<- line) {
	defer close(lines)
	r := bufio.NewReaderSize(plain.NewReader(c.conn), ircmsg.MaxlenTagsFromClient+maxBody)
	for n := 0; ; n++ {
		if n == maxLinesBeforeAuth {
			select {
			case <-c.authenticated:
			case <-stop:
				return
			}
		}
		text, err := r.ReadSlice('\n')
		var l line
		l.Message, l.err = ircmsg.ParseLineStrict(string(text), true, maxBody)
		if l.Command == "MONIKER" {
			l.rawParams = textAfterCommand(string(text), l.Command)
		}
		for err == bufio.ErrBufferFull {
			l.err = ircmsg.ErrorBodyTooLong
			_, err = r.ReadSlice('\n')
		}
		if err != nil { // drop an unterminated line, because it may be truncated
			return
		} else if l.err == ircmsg.ErrorLineIsEmpty {
			continue
		}
		if l.Command == "PING" && l.err == nil && len(l.Params) > 0 {
			c.scheduleFallbackPong(&l)
		}
		select {
		case lines <- l:
		case <-stop:
			return
		}
	}
}

// textAfterCommand returns the parameters of a raw line as a single string. It strips a leading colon and preserves
// all other colons.
func textAfterCommand(text, command string) string {
	for word := ""; text != "" && !strings.EqualFold(word, command); {
		word, text, _ = strings.Cut(strings.TrimSpace(text), " ")
	}
	return strings.TrimPrefix(strings.TrimSpace(text), ":")
}

// scheduleFallbackPong starts a timer that answers a PING out of order if earlier commands are slow, as they are
// while the cluster has no quorum. The client would otherwise disconnect.
func (c *lineConn) scheduleFallbackPong(l *line) {
	pong := serverLine("PONG", serverName, l.Params[0])
	if label := l.tag("label"); label != "" {
		pong.SetTag("label", label)
	}
	l.pongTimer = time.AfterFunc(maxPongDelay, func() { c.write(pong) })
}

func (c *lineConn) write(all ...ircmsg.Message) {
	var out []byte
	for _, m := range all {
		out = append(out, encodeLine(m)...)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _ = c.conn.Write(out) // the read loop detects a broken connection
}

// encodeLine serializes m as exactly one IRC line, whatever its parameters contain. An overlong line is truncated and
// ends with an ellipsis.
func encodeLine(m ircmsg.Message) []byte {
	params := make([]string, len(m.Params))
	for i, p := range m.Params {
		p = strings.Map(func(r rune) rune {
			if r == 0 || r == '\r' || r == '\n' {
				return ' '
			}
			return r
		}, p)
		if i < len(params)-1 && (p == "" || p[0] == ':' || strings.Contains(p, " ") || len(p) > maxBody/2) {
			p = "*"
		}
		params[i] = p
	}
	m.Params = params
	out, err := m.LineBytesStrict(false, maxBody) // returns nil for an invalid source or tag, which names.go never produces
	if err == ircmsg.ErrorBodyTooLong {
		const end = "…\r\n"
		out = append(bytes.ToValidUTF8(out[:len(out)-len(end)], nil), end...)
	}
	return out
}

func serverLine(command string, params ...string) ircmsg.Message {
	return makeLine(serverName, command, params...)
}

// makeLine builds an IRC line with the given source. A last parameter that is free text always gets a leading colon,
// because simple clients require it.
func makeLine(source, command string, params ...string) ircmsg.Message {
	m := ircmsg.MakeMessage(nil, source, command, params...)
	switch command {
	case "JOIN", "PART", "MODE", "BATCH", "MARKREAD", "CHATHISTORY", "TAGMSG", "REDACT", "AUTHENTICATE", "324", "329", "333", "341":
	default:
		m.ForceTrailing()
	}
	return m
}

// timeFormat is the timestamp layout of the IRCv3 server-time extension.
const timeFormat = "2006-01-02T15:04:05.000Z"

func formatServerTime(at time.Time) string { return at.UTC().Format(timeFormat) }

// parseTimestamp parses a parameter of the form timestamp=TIME.
func parseTimestamp(param string) (time.Time, bool) {
	text, is := strings.CutPrefix(param, "timestamp=")
	at, err := time.Parse(time.RFC3339, text)
	if at.UnixMilli() <= 0 { // clamp to just after the Unix epoch, because a node treats the epoch and Go's zero time as "no bound"
		at = time.UnixMicro(1)
	}
	return at, is && err == nil && at.Year() < 9999
}
