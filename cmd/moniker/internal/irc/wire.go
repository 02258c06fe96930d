package irc

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/ergochat/irc-go/ircmsg"
)

const (
	serverName = "moniker.local"
	maxBody    = 512  // bytes of a line without its tags, and with its end
	maxWaiting = 4096 // lines that are read ahead, so that a PING after a long paste is seen
	maxEarly   = 32   // lines that are read before the password
	pongTime   = 5 * time.Second
)

// line is a line of the client.
type line struct {
	ircmsg.Message
	err  error       // why it is no command
	rest string      // of MONIKER: all after the command
	late *time.Timer // of a PING: answers it, unless it is stopped before
}

// param returns a parameter, or "" if the line has fewer.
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

// wire is the connection of a client. Its methods are safe for concurrent use.
type wire struct {
	conn  io.ReadWriteCloser
	known chan struct{} // closed when the client has given the password
	mu    sync.Mutex    // keeps lines whole
}

// read passes on lines until the end of the input or of stop.
func (w *wire) read(stop <-chan struct{}, lines chan<- line) {
	defer close(lines)
	r := bufio.NewReaderSize(w.conn, ircmsg.MaxlenTagsFromClient+maxBody)
	for n := 0; ; n++ {
		if n == maxEarly {
			select {
			case <-w.known:
			case <-stop:
				return
			}
		}
		text, err := r.ReadSlice('\n')
		if n == 0 {
			text = bytes.TrimPrefix(text, []byte("\ufeff"))
		}
		var l line
		l.Message, l.err = ircmsg.ParseLineStrict(string(text), true, maxBody)
		if l.Command == "MONIKER" {
			l.rest = afterCommand(string(text), l.Command)
		}
		for err == bufio.ErrBufferFull {
			l.err = ircmsg.ErrorBodyTooLong
			_, err = r.ReadSlice('\n')
		}
		if err != nil { // a line without its end may be cut
			return
		} else if l.err == ircmsg.ErrorLineIsEmpty {
			continue
		}
		if l.Command == "PING" && l.err == nil && len(l.Params) > 0 {
			w.pongInTime(&l)
		}
		select {
		case lines <- l:
		case <-stop:
			return
		}
	}
}

// afterCommand returns the parameters of a line as one text, in which only a first colon is syntax.
func afterCommand(text, command string) string {
	for word := ""; text != "" && !strings.EqualFold(word, command); {
		word, text, _ = strings.Cut(strings.TrimSpace(text), " ")
	}
	return strings.TrimPrefix(strings.TrimSpace(text), ":")
}

// pongInTime answers a PING out of turn if earlier commands take long, as they do while the cluster has no majority.
// The client would hang up otherwise.
func (w *wire) pongInTime(l *line) {
	pong := fromServer("PONG", serverName, l.Params[0])
	if label := l.tag("label"); label != "" {
		pong.SetTag("label", label)
	}
	l.late = time.AfterFunc(pongTime, func() { w.write(pong) })
}

func (w *wire) write(all ...ircmsg.Message) {
	var out []byte
	for _, m := range all {
		out = append(out, encode(m)...)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	_, _ = w.conn.Write(out) // the reader notices the end
}

// encode returns exactly one line, whatever the parameters are. It cuts a line that is too long, and marks the cut.
func encode(m ircmsg.Message) []byte {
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
	out, err := m.LineBytesStrict(false, maxBody) // nil for a bad source or tag, which names.go does not make
	if err == ircmsg.ErrorBodyTooLong {
		const end = "…\r\n"
		out = append(bytes.ToValidUTF8(out[:len(out)-len(end)], nil), end...)
	}
	return out
}

func fromServer(command string, params ...string) ircmsg.Message {
	return from(serverName, command, params...)
}

// from returns a line. Its last parameter has a colon if it is text, because simple clients need that.
func from(source, command string, params ...string) ircmsg.Message {
	m := ircmsg.MakeMessage(nil, source, command, params...)
	switch command {
	case "JOIN", "PART", "MODE", "BATCH", "MARKREAD", "CHATHISTORY", "TAGMSG", "REDACT", "AUTHENTICATE", "324", "329", "333", "341":
	default:
		m.ForceTrailing()
	}
	return m
}

// timeFormat is that of server-time.
const timeFormat = "2006-01-02T15:04:05.000Z"

func stamp(at time.Time) string { return at.UTC().Format(timeFormat) }

// parseStamp reads timestamp=TIME.
func parseStamp(param string) (time.Time, bool) {
	text, is := strings.CutPrefix(param, "timestamp=")
	at, err := time.Parse(time.RFC3339, text)
	if at.UnixMilli() <= 0 { // a node takes the zero times of Go and Unix for open bounds
		at = time.UnixMicro(1)
	}
	return at, is && err == nil && at.Year() < 9999
}
