package exec

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/amount"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/record"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// tailed is how many messages tail shows without -n.
const tailed = 10

// errNotIn is the error for a room that the user could join.
var errNotIn = errors.New("You are not in")

// reading is one run of tail or history.
type reading struct {
	c      command
	place  string
	last   int
	after  record.ID
	json   bool
	raw    bool
	outage host.Outage
}

// notice is an event about the command itself. It has no id, because it is no position to continue at.
type notice struct {
	Event  string    `json:"event"`
	Events int       `json:"events,omitempty"` // how many were skipped, if that is known
	After  record.ID `json:"after,omitzero"`   // messages after this one may be missing
	Until  record.ID `json:"until,omitzero"`   // up to this one, which is the oldest that is kept
	Text   string    `json:"text,omitempty"`   // for people
}

// The events for a node that has lost the majority and that has it again, as bots get them.
const (
	cutOff  = "cut off"
	serving = "serving"
)

func (c command) history() int { return c.read(math.MaxInt, false) }

func (c command) tail() int { return c.read(tailed, true) }

func (c command) read(last int, mayFollow bool) int {
	r := reading{c: c}
	after, follow := "", false
	args, exit, ok := c.options(func(f *pflag.FlagSet) {
		if mayFollow {
			f.BoolVarP(&follow, "follow", "f", false, "go on with all that follows")
		}
		r.last = last
		f.VarP((*amount.NumberFlag)(&r.last), "lines", "n", "show only the last `N` messages")
		f.Lookup("lines").DefValue = "0" // the help does not name it
		f.StringVar(&after, "after", "", "show all messages after the event `ID`, as --json shows it")
		f.BoolVar(&r.json, "json", false, "print one JSON object a line")
		f.BoolVar(&r.raw, "raw", false, "print only the texts, as they were sent")
	}, 1, 1)
	if !ok {
		return exit
	}
	if err := r.after.UnmarshalText([]byte(after)); err != nil {
		return c.misused("%v.", err)
	}
	if r.last < 0 {
		return c.misused("-n takes a number of messages.")
	}
	if r.json && r.raw {
		return c.misused("give --json or --raw, not both.")
	}
	if after != "" && r.last == last {
		r.last = math.MaxInt
	}
	if follow {
		return c.exit(r.follow(args[0]))
	}
	return c.exit(r.showKept(args[0]))
}

// place returns the place that a user names, if they may read it: a room with # or without, or
// the conversation with @NAME.
func (c command) place(typed string) (string, error) {
	who := c.Client.Identity()
	if name, is := strings.CutPrefix(typed, "@"); is {
		other, err := chat.Owner(c.Host.View, name)
		if err != nil {
			return "", err
		}
		if other.Owner == who {
			return "", fmt.Errorf("%s is you.", other.Display)
		}
		return room.Conversation(who, other.Owner), nil
	}
	name, err := chat.Room(typed)
	if err != nil {
		return "", err
	}
	in, sees := false, false
	c.Host.View(func(st *fsm.State) { in, sees = c.Client.Reads(st, name), st.Sees(name, who) })
	switch {
	case in:
		return name, nil
	case sees:
		return "", fmt.Errorf("%w %s. To join it: ssh HOST join %s", errNotIn, name, strings.TrimPrefix(name, "#"))
	}
	return "", fmt.Errorf("There is no room %s that you can see. To make a new one: ssh HOST join %s", name, strings.TrimPrefix(name, "#"))
}

// showKept shows the messages that the history has of a place.
func (r *reading) showKept(typed string) (err error) {
	if err := r.c.beginRead(); err != nil {
		return err
	}
	if r.place, err = r.c.place(typed); err != nil {
		return err
	}
	return r.showBacklog(r.backlog(), 0)
}

// backlog returns the messages that the user has asked for.
func (r *reading) backlog() *host.Backlog {
	if r.after == (record.ID{}) {
		return r.c.Client.Last(r.place, r.last)
	}
	return r.c.Client.After(r.place, id.Event(r.after), r.last)
}

// follow shows the messages that are kept of a place, and then all its events. On a node without a
// majority it begins without a session.
func (r *reading) follow(typed string) (err error) {
	if err := r.c.Client.Throttle(r.c.ctx, host.Read); err != nil {
		return err
	}
	if r.place, err = r.c.place(typed); err != nil {
		return err
	}
	return r.c.withSession(true, func(s *session) error {
		r.c = s.c
		reader := s.NewReader()
		if err := s.keep(); err != nil {
			return err
		}
		if _, err := r.showHealth(); err != nil {
			return err
		}
		backlog := r.backlog()
		reader.Seek(backlog.End)
		err := r.showBacklog(backlog, 0)
		for err == nil {
			err = r.showNext(s, reader)
		}
		return err
	})
}

// showNext shows the next page of events, or waits for one.
func (r *reading) showNext(s *session, reader *host.Reader) error {
	if err := s.keep(); err != nil {
		return err
	}
	if shown, err := r.showHealth(); shown {
		return err
	}
	batch, more := reader.Next(reader.Head())
	switch {
	case s.Access.Live && !s.Access.Reads(r.place):
		return r.closed()
	case !more:
		s.rest(r.outage.Next)
		return nil
	case batch.Lost > 0:
		r.after, r.last = record.ID(batch.After), math.MaxInt
		backlog := r.backlog()
		reader.Seek(backlog.End)
		return r.showBacklog(backlog, batch.Lost)
	}
	var page []byte
	for _, e := range batch.Events {
		if shown, is := record.OfEvent(e, r.c.Client.Identity()); is && e.Place == r.place {
			page = r.appendEvent(page, shown)
		}
	}
	return r.write(page)
}

// showHealth reports that the node has lost the majority, or has it again. It returns whether it did.
func (r *reading) showHealth() (shown bool, err error) {
	node, was := r.c.Host, r.outage.Level
	switch worse, over, _ := r.outage.Follow(node.Health(), time.Now()); {
	case worse && was == 0:
		return true, r.notify(notice{Event: cutOff, Text: cmp.Or(node.CutOff(), node.NoMajority()) + ". New messages wait."})
	case over:
		return true, r.notify(notice{Event: serving, Text: node.NodeName + " has a majority again."})
	}
	return false, nil
}

// showBacklog shows kept messages a page at a time, after a report of what is missing before them.
// lost is how many events the reader has missed.
func (r *reading) showBacklog(b *host.Backlog, lost int) error {
	if missing := (notice{Event: record.Skipped, Events: lost}); lost > 0 || len(b.Gaps) > 0 {
		for _, gap := range b.Gaps {
			missing.After, missing.Until = r.after, record.ID(gap.Oldest.ID)
			missing.Text = fmt.Sprintf("messages may be missing, because the history of %s does not reach back to %s.", r.title(), r.after)
		}
		if err := r.notify(missing); err != nil {
			return err
		}
	}
	for {
		messages, more, err := b.Next()
		if err != nil {
			return r.closed()
		}
		if !more {
			return nil
		}
		if n := messages.Dropped; n > 0 {
			text := "missing: " + render.Plural(n, "message") + ", which the history has dropped meanwhile."
			if err := r.notify(notice{Event: record.Skipped, Events: n, Text: text}); err != nil {
				return err
			}
		}
		var page []byte
		for _, m := range messages.Messages {
			page = r.appendEvent(page, record.OfMessage(m.Place, m.Message))
		}
		if err := r.write(page); err != nil {
			return err
		}
	}
}

// title returns the place as users name it.
func (r *reading) title() string {
	if _, _, private := room.Partners(r.place); private {
		return "this conversation"
	}
	return r.place
}

// closed returns the error for a place that the user may not read any more.
func (r *reading) closed() error {
	if why := r.c.Client.NotAllowed(); why != "" {
		r.c.Cancel(exclusion(why))
	}
	text := "You may not read " + r.title() + " any more."
	if banned := (texts.User{View: r.c.Host.View, Who: r.c.Client.Identity()}).BannedFrom(r.place); banned != "" {
		text += " " + banned
	}
	return errors.New(text)
}

// notify shows a notice among the events, and its text on stderr.
func (r *reading) notify(n notice) (err error) {
	switch {
	case r.json:
		err = r.c.writeJSON(n)
	case r.raw && n.Events > 0 && n.Text == "":
		n.Text = render.Plural(n.Events, "event") + " skipped."
	case n.Events > 0 && !r.raw:
		_, err = fmt.Fprintf(r.c.Out, "-- %d events skipped --\n", n.Events)
	}
	if err == nil && n.Text != "" {
		_, err = fmt.Fprintf(r.c.Err, "moniker: %s\n", n.Text)
	}
	return err
}

func (r *reading) appendEvent(page []byte, e record.Event) []byte {
	switch {
	case r.json:
		return appendJSON(page, e)
	case !r.raw:
		return append(page, logLine(e)...)
	case e.Event == record.Message && !e.Deleted:
		return append(append(page, safe.Text(e.Text)...), '\n')
	}
	return page
}

func (r *reading) write(page []byte) (err error) {
	if len(page) > 0 {
		_, err = r.c.Out.Write(page)
	}
	return err
}

// writeJSON writes an object on a line of its own.
func (c command) writeJSON(v any) error {
	_, err := c.Out.Write(appendJSON(nil, v))
	return err
}

func appendJSON(b []byte, v any) []byte {
	line, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("exec: %T does not become JSON: %v", v, err))
	}
	return append(append(b, line...), '\n')
}

// logLine returns an event as a line of text, or "" if it is shown only as JSON. Further rows of a
// message are indented, so that each line that begins with a time is an event.
func logLine(e record.Event) string {
	text := ""
	switch {
	case e.Deleted:
		return ""
	case e.Event == record.Message && e.Emote:
		text = "* " + e.Nick + " " + e.Text
	case e.Event == record.Message:
		text = e.Nick + ": " + e.Text
	case e.Event == record.Edited:
		text = "-- " + e.Nick + " has changed a message to: " + e.Text
	case e.Event == record.Deleted:
		text = "-- a message of " + e.Nick + " was deleted"
	case e.Event == record.Topic:
		text = "-- " + e.Nick + " set the topic: " + e.Text
	default:
		return ""
	}
	at := time.UnixMicro(int64(e.Time)).UTC().Format(time.DateTime)
	return at + " " + strings.ReplaceAll(safe.Text(text), "\n", "\n    ") + "\n"
}
