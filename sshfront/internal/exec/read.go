package exec

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/record"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

// tailed is how many messages tail shows without -n.
const tailed = 10

// notIn is the error for a room that the user could join.
type notIn struct{ *lang.Phrase }

// reading is one run of tail, history or mentions.
type reading struct {
	c      command
	place  string
	last   int
	after  record.ID
	before record.ID
	period search.Period
	quoter host.Quoter // of the page that is written
	json   bool
	raw    bool
	outage host.Outage

	mentions bool // it shows what is meant for the user, and has no place
}

// notice is an event about the command itself. It has no id, because it is no position to continue at.
type notice struct {
	Event  string    `json:"event"`
	Room   string    `json:"room,omitempty"`   // in which mentions may be missing
	Events int       `json:"events,omitempty"` // how many were skipped, if that is known
	After  record.ID `json:"after,omitzero"`   // messages after this one may be missing
	Until  record.ID `json:"until,omitzero"`   // up to this one, which is the oldest that is kept

	Incomplete bool `json:"incomplete,omitempty"` // another node, or this one later, may have what is missing

	Text string `json:"text,omitempty"` // for people; notify sets it

	says *lang.Phrase // Text is its English; may be nil
}

// The events for a node that has lost the majority and that has it again, as bots get them.
const (
	cutOff  = "cut off"
	serving = "serving"
)

func (c command) history() int { return (&reading{c: c}).run(math.MaxInt, false) }

func (c command) tail() int { return (&reading{c: c}).run(tailed, true) }

// run reads the options and shows the messages. last is how many it shows without -n.
func (r *reading) run(last int, mayFollow bool) int {
	c := r.c
	after := ""
	follow := false
	places := 1
	var before, since, until string
	if r.mentions {
		places = 0
	}
	args, exit, ok := c.options(func(f *pflag.FlagSet) {
		if mayFollow {
			f.BoolVarP(&follow, "follow", "f", false, "go on with all that follows")
		} else {
			f.StringVar(&before, "before", "", "show only the messages before the event `ID`")
			f.StringVar(&since, "since", "", "begin with `DATE`: 2026-03-05, 2026-03, yesterday, or 2d ago")
			f.StringVar(&until, "until", "", "end with `DATE`")
		}
		r.last = last
		f.VarP((*amount.NumberFlag)(&r.last), "lines", "n", "show only the last `N` messages")
		f.Lookup("lines").DefValue = "0" // the help does not name it
		f.StringVar(&after, "after", "", "show all messages after the event `ID`, as --json shows it")
		f.BoolVar(&r.json, "json", false, "print one JSON object a line")
		f.BoolVar(&r.raw, "raw", false, "print only the texts, as they were sent")
	}, places, places)
	if !ok {
		return exit
	}
	if err := cmp.Or(r.after.UnmarshalText([]byte(after)), r.before.UnmarshalText([]byte(before))); err != nil {
		return c.misused("%v.", err)
	}
	if err := r.setPeriod(since, until); err != nil {
		return c.misused("%v", err)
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
		return c.exit(r.follow(args))
	}
	return c.exit(r.showKept(args))
}

// setPeriod takes the dates of --since and --until, which may be empty. They are in UTC, as the output is.
func (r *reading) setPeriod(since, until string) error {
	var periods [2]search.Period
	for i, word := range []string{since, until} {
		var is bool
		var err error
		if periods[i], is, err = search.Date(word, r.c.Host.Now().UTC()); err != nil {
			return err
		} else if !is && word != "" {
			return lang.New("%.40s is not a date. Write it as in 2026-03-05.", word)
		}
	}
	r.period = search.Period{Since: periods[0].Since, Until: cmp.Or(periods[1].Until, periods[1].Since)}
	return nil
}

// placeOf returns the place that an actor has named. For a room that they are not in, the error names the command that
// joins it.
func placeOf(a ops.Actor, err error) (string, error) {
	if err == nil || ops.RefusalOf(err).Code != fsm.NotInRoom {
		return a.Place, err
	}
	sees, word := false, strings.TrimPrefix(a.Place, "#")
	a.View(func(st *fsm.State) { sees = st.Sees(a.Place, a.Who) })
	if sees {
		return a.Place, notIn{lang.New("You are not in %s. To join it: ssh HOST join %s", a.Place, word)}
	}
	return "", lang.New("There is no room %s that you can see. To make a new one: ssh HOST join %s", a.Place, word)
}

// findPlace sets the place that the arguments name, if there are any.
func (r *reading) findPlace(args []string) (err error) {
	if len(args) > 0 {
		r.place, err = placeOf(r.c.Client.Actor().PlaceToRead(args[0]))
	}
	return err
}

// showKept shows the messages that the history has of a place.
func (r *reading) showKept(args []string) error {
	if err := r.c.beginRead(); err != nil {
		return err
	}
	if err := r.findPlace(args); err != nil {
		return err
	}
	return r.showBacklog(r.backlog(), 0)
}

// backlog returns the messages that the user has asked for.
func (r *reading) backlog() *host.Backlog {
	asked := host.Range{After: id.Event(r.after), Before: id.Event(r.before), Since: r.period.Since, Until: r.period.Until, Last: r.last}
	if r.mentions {
		return r.c.Client.Mentions(asked)
	}
	return r.c.Client.Backlog(r.place, asked)
}

// follow shows the messages that are kept of a place, and then all its events. On a node without a
// majority it begins without a session.
func (r *reading) follow(args []string) error {
	if err := r.c.awaitRead(); err != nil {
		return err
	}
	if err := r.findPlace(args); err != nil {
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
		reader.LookAt(r.place)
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
	case !r.mentions && s.Access.Live && !s.Access.Reads(r.place):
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
	if r.mentions {
		batch.Events = r.c.Client.Meant(batch.Events)
	}
	var page []byte
	for _, e := range batch.Events {
		if shown, is := record.OfEvent(e, r.c.Client.Identity()); is && (r.mentions || e.Place == r.place || e.Kind == turn.Forgotten) {
			page = r.appendEvent(page, shown)
		}
	}
	if err := r.write(page); err != nil {
		return err
	}
	s.Again() // the next page waits for the other sessions
	s.rest(r.outage.Next)
	return nil
}

// showHealth reports that the node has lost the majority, or has it again. It returns whether it did.
func (r *reading) showHealth() (shown bool, err error) {
	node, was := r.c.Host, r.outage.Level
	switch worse, over, _ := r.outage.Follow(node.Health(), time.Now()); {
	case worse && was == 0:
		return true, r.notify(notice{Event: cutOff, says: lang.New("%s. New messages wait.", noMajority{node})})
	case over:
		return true, r.notify(notice{Event: serving, says: lang.New("%s has a majority again.", node.NodeName)})
	case r.mentions && was > 0 && time.Since(r.outage.Began) >= maxCutOff:
		return true, &host.End{Cause: host.Unreachable, Text: r.c.Client.Lang().Text("%s has been cut off for too long. Connect to another node.", node.NodeName)}
	}
	return false, nil
}

// noMajority is an argument of a text, which says that a node is cut off.
type noMajority struct{ *host.Host }

func (n noMajority) In(l lang.Lang) string {
	return cmp.Or(n.CutOffIn(l), l.Text("%s cannot reach a majority", n.NodeName))
}

// showBacklog shows kept messages a page at a time, after a report of what is missing before them.
// lost is how many events the reader has missed.
func (r *reading) showBacklog(b *host.Backlog, lost int) error {
	for ; ; lost = 0 {
		kept, more, err := b.Next()
		if err != nil {
			return r.closed()
		}
		if err := r.reportMissing(kept, lost); err != nil || !more {
			return err
		}
		var page []byte
		r.quoter.Page = kept.Messages
		for _, m := range kept.Messages {
			page, r.after = r.appendEvent(page, record.OfMessage(m.Place, m.Message)), record.ID(m.ID)
		}
		if err := r.write(page); err != nil || b.Done() {
			return err
		}
		if len(kept.Messages) == 0 { // the client's pace does not hold this search back
			select {
			case <-time.After(time.Until(r.c.Host.ScanTurn())):
			case <-r.c.ctx.Done():
				return context.Cause(r.c.ctx)
			}
		}
	}
}

// reportMissing reports lost events, and the messages that may be missing before a page.
func (r *reading) reportMissing(p host.Page, lost int) error {
	missing := notice{Event: record.Skipped, Events: lost}
	for _, gap := range p.Gaps {
		missing.After, missing.Until = r.after, record.ID(gap.Oldest.ID)
		missing.says = lang.New("older messages of %s are no longer kept.", r.title())
		if r.after != (record.ID{}) {
			missing.says = lang.New("messages may be missing, because the history of %s does not reach back to %s.", r.title(), r.after)
		}
	}
	switch {
	case p.Partial != nil:
		missing.After = r.after
		missing.Incomplete = true
		missing.says = p.Partial
	case r.mentions: // the history has replaced the lost events, unless it has gaps
		return r.reportGaps(p.Gaps)
	case lost == 0 && len(p.Gaps) == 0:
		return nil
	}
	return r.notify(missing)
}

// title returns the place as users name it, as an argument of a text.
func (r *reading) title() any {
	if r.mentions {
		return lang.New("your mentions")
	}
	if _, _, private := room.Partners(r.place); private {
		return lang.New("this conversation")
	}
	return r.place
}

// closed returns the error for a place that the user may not read any more.
func (r *reading) closed() error {
	if why := r.c.Client.NotAllowed(); why != "" {
		r.c.Cancel(exclusion(why))
	}
	text := lang.New("You may not read %s any more.", r.title())
	if banned := (texts.User{View: r.c.Host.View, Who: r.c.Client.Identity(), Lang: r.c.Client.Lang()}).BannedFrom(r.place); banned != "" {
		return lang.New("%s %s", text, banned)
	}
	return text
}

// notify shows a notice among the events, and its text on stderr.
func (r *reading) notify(n notice) (err error) {
	if n.says != nil {
		n.Text = n.says.In(lang.English)
	}
	switch {
	case r.json:
		err = r.c.writeJSON(n)
	case r.raw && n.Events > 0 && n.says == nil:
		n.says = lang.New("%s skipped.", lang.Count(n.Events, "event"))
	case n.Events > 0 && !r.raw && !r.mentions:
		_, err = fmt.Fprintf(r.c.Out, "-- %d events skipped --\n", n.Events)
	}
	if err == nil && n.says != nil {
		_, err = fmt.Fprintf(r.c.Err, "moniker: %s\n", n.says.In(r.c.Client.Lang()))
	}
	return err
}

func (r *reading) appendEvent(page []byte, e record.Event) []byte {
	place := r.place
	if r.mentions {
		place = cmp.Or(e.Room, room.Conversation(e.Owner, e.ToOwner))
	}
	r.quoter.Client = r.c.Client
	e = r.quoter.Quoted(place, e)
	switch {
	case r.mentions && e.Deleted:
	case r.json:
		return appendJSON(page, e)
	case r.mentions && !r.raw:
		return append(page, mentionLine(e)...)
	case !r.raw:
		return append(page, logLine(e)...)
	case e.Event == record.Message && !e.Deleted:
		return append(append(page, safe.Text(e.Text)...), '\n')
	}
	return page
}

func (r *reading) write(page []byte) (err error) {
	r.quoter = host.Quoter{}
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
	at, text := logParts(e)
	if text == "" {
		return ""
	}
	return at + " " + strings.ReplaceAll(text, "\n", "\n    ") + "\n" + quoteLine(e.Quote)
}

// logParts returns the time and the text of logLine.
func logParts(e record.Event) (at, text string) {
	switch {
	case e.Deleted:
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
	}
	return time.UnixMicro(int64(e.Time)).UTC().Format(time.DateTime), safe.Text(text)
}

// quoteLine returns the row below a reply, or "". It is indented less than the rows of a text, so that no
// text can imitate it.
func quoteLine(q record.Quote) string {
	const cells = 64
	text := q.Nick + ": " + q.Text
	switch {
	case q == record.Quote{}:
		return ""
	case q.Missing != "":
		text = "(" + q.Missing + ")"
	}
	return "  " + render.QuoteSign + render.Style{}.Excerpt(text, cells) + "\n"
}
