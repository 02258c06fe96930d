package exec

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/record"
	"moniker/sshfront/safe"
)

const (
	tailed     = 10  // messages that tail shows unless it is told otherwise
	tailEvents = 256 // events that are written at once
)

// errNotIn is the error for a room that the user could join.
var errNotIn = errors.New("You are not in")

// reading is what a user has asked to read.
type reading struct {
	c      command
	place  string
	last   int
	after  record.ID
	follow bool
	json   bool
}

func (c command) history() int { return c.read(math.MaxInt, false) }

func (c command) tail() int { return c.read(tailed, true) }

func (c command) read(last int, mayFollow bool) int {
	r := reading{c: c}
	after := ""
	args, exit, ok := c.options(func(f *pflag.FlagSet) {
		if mayFollow {
			f.BoolVarP(&r.follow, "follow", "f", false, "go on with all that follows")
		}
		f.IntVarP(&r.last, "lines", "n", last, "show only the last `N` messages")
		f.Lookup("lines").DefValue = "0" // the help does not name it
		f.StringVar(&after, "after", "", "show all messages after the event `ID`, as --json shows it")
		f.BoolVar(&r.json, "json", false, "print one JSON object a line")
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
	if after != "" && r.last == last {
		r.last = math.MaxInt
	}
	var err error
	if r.place, err = c.place(args[0]); err != nil {
		return c.refuse("%v", err)
	}
	c.warnIfCutOff()
	return r.run()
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
	return "", fmt.Errorf("There is no room %s that you can see.", name)
}

// warnIfCutOff tells the user that an answer may be out of date.
func (c command) warnIfCutOff() {
	if text := c.Host.CutOff(); text != "" {
		fmt.Fprintf(c.Err, "moniker: %s. This is what it knew before.\n", text)
	}
}

// run shows the messages that are kept, and then those that follow.
func (r *reading) run() int {
	feed := r.c.Host.Cluster.Feed()
	news, unwatch := newsOf(feed)
	defer unwatch()
	at, err := r.catchUp()
	for err == nil && r.follow {
		events, next, skipped := feed.Next(at, tailEvents)
		switch {
		case skipped > 0:
			if err = r.write(record.Event{Event: record.Skipped, Events: skipped}); err == nil {
				at, err = r.catchUp()
			}
			continue
		case len(events) > 0:
			at, err = next, r.show(events)
			continue
		}
		select {
		case <-news:
		case <-r.c.ctx.Done():
			if r.c.Server.Err() != nil {
				return r.c.refuse("%s stops. Run this again, through any node.", r.c.Host.NodeName)
			}
			return exitRefused
		}
	}
	if err != nil {
		return r.c.refuse("%v", err)
	}
	return exitDone
}

// catchUp shows the kept messages that were not shown yet, and returns the cursor of the feed
// behind them.
func (r *reading) catchUp() (at uint64, err error) {
	var kept []history.Message
	allowed := false
	who := r.c.Client.Identity()
	r.c.Host.View(func(st *fsm.State) {
		at, allowed = r.c.Host.Cluster.Feed().Head(), r.c.Client.Reads(st, r.place)
		if r.after == (record.ID{}) {
			kept = chat.LastHeard(st, who, r.place, r.last)
		} else {
			kept = chat.Heard(st, who, st.History().After(r.place, id.Event(r.after)))
		}
		r.after = record.ID{Index: st.Applied(), Sub: math.MaxUint32}
	})
	if !allowed {
		return at, r.closed()
	}
	for _, m := range kept[max(0, len(kept)-r.last):] {
		if err := r.write(record.OfMessage(r.place, m)); err != nil {
			return at, err
		}
	}
	r.last = math.MaxInt
	return at, nil
}

// show shows events of the place. It looks first whether the user may still read there, because
// they may have lost that before the events happened.
func (r *reading) show(events []turn.Event) error {
	who := r.c.Client.Identity()
	allowed := r.c.Client.NotAllowed() == ""
	var own profile.Row
	r.c.Host.View(func(st *fsm.State) {
		allowed, own = allowed && r.c.Client.Reads(st, r.place), st.Profiles().Of(who)
	})
	if !allowed {
		return r.closed()
	}
	for i := range events {
		e := &events[i]
		r.after = record.ID(e.ID)
		if e.Place != r.place || own.Ignoring(e.Identity) {
			continue
		}
		if told, is := record.OfEvent(e, who); is {
			if err := r.write(told); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *reading) closed() error {
	return fmt.Errorf("You may not read %s any more.", r.place)
}

func (r *reading) write(e record.Event) error {
	if r.json {
		return r.c.writeJSON(e)
	}
	text := logLine(e)
	if text == "" {
		return nil
	}
	_, err := fmt.Fprint(r.c.Out, text)
	return err
}

// writeJSON writes an object on a line of its own.
func (c command) writeJSON(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("exec: %T does not become JSON: %v", v, err))
	}
	_, err = c.Out.Write(append(b, '\n'))
	return err
}

// logLine returns an event as a line of text, or "" if it is shown only as JSON. Further rows of a
// message are indented, so that each line that begins with a time is an event.
func logLine(e record.Event) string {
	text := ""
	switch {
	case e.Event == record.Skipped:
		return fmt.Sprintf("-- %d events skipped --\n", e.Events)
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
