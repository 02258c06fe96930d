package exec

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/record"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
	"moniker/sshfront/when"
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

func (c command) history() int { return (&reading{c: c}).run(host.All, false) }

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
	define := func(f *pflag.FlagSet) {
		if mayFollow {
			f.BoolVarP(&follow, "follow", "f", false, "go on with all that follows")
		} else {
			f.StringVar(&before, "before", "", "show only the messages before the event `ID`")
			f.StringVar(&since, "since", "", "begin with `DATE`: 2026-03-05, 2026-03-05T08:00, yesterday, or 2d ago (UTC)")
			f.StringVar(&until, "until", "", "end with `DATE`")
		}
		r.last = last
		f.VarP((*amount.NumberFlag)(&r.last), "lines", "n", "show only the last `N` messages")
		f.Lookup("lines").DefValue = "0" // the help does not name it
		f.StringVar(&after, "after", "", "show all messages after the event `ID`, as --json shows it")
		f.BoolVar(&r.json, "json", false, "print one JSON object a line")
		f.BoolVar(&r.raw, "raw", false, "print only the texts, as they were sent")
	}
	if f := c.flags(define); f.Parse(c.args) == nil && f.NArg() > places {
		c.args = joinTimes(c.args, f.NArg()-places)
	}
	args, exit, ok := c.options(define, places, places)
	if !ok {
		return exit
	}
	from, _, notSince := when.Range(since, "", c.nowFor(since))
	_, to, notUntil := when.Range("", until, c.nowFor(until))
	r.period = search.Period{Since: from, Until: to}
	if err := cmp.Or(c.readID(&r.after, after), c.readID(&r.before, before), notSince, notUntil); err != nil {
		return c.misused("%v", err)
	}
	if r.last < 0 {
		return c.misused("-n takes a number of messages.")
	}
	if r.json && r.raw {
		return c.misused("give --json or --raw, not both.")
	}
	if after != "" && r.last == last {
		r.last = host.All
	}
	if follow {
		return c.exit(r.follow(args))
	}
	return c.exit(r.showKept(args))
}

// placeOf returns the place that an actor has named. For a room that they are not in, the error names the command that
// joins it.
func placeOf(a ops.Actor, err error) (string, error) {
	if err == nil || ops.RefusalOf(err).Code != fsm.NotInRoom {
		return a.Place, err
	}
	word := strings.TrimPrefix(a.Place, "#")
	sees := fsm.Query(a.View, func(st *fsm.State) bool { return st.Sees(a.Place, a.Who) })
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
	backlog := r.c.Client.OpenBacklog(r.selection(), r.last)
	for {
		page, err := backlog.Next()
		if err != nil {
			return r.closed()
		}
		if err := r.showPage(page, 0, backlog.Done()); err != nil || backlog.Done() {
			return err
		}
	}
}

// selection returns the messages that the user has asked for.
func (r *reading) selection() host.Selection {
	return host.Selection{
		Place: r.place, Mentions: r.mentions,
		After: id.Event(r.after), Before: id.Event(r.before), Since: r.period.Since, Until: r.period.Until,
	}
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
		follower := reader.Follow(r.selection(), r.last)
		reader.LookAt(r.place)
		for {
			if err := r.showNext(s, follower); err != nil {
				return err
			}
		}
	})
}

// showNext shows the next page of old messages or of events, or waits for one.
func (r *reading) showNext(s *session, follower *host.Follower) error {
	if follower.Live() { // old messages need no session
		if err := s.keep(); err != nil {
			return err
		}
		if shown, err := r.showHealth(); shown {
			return err
		}
	}
	u, more, err := follower.Next()
	switch {
	case err != nil, !r.mentions && s.Access.Live && !s.Access.Reads(r.place):
		return r.closed()
	case !more:
		s.rest(r.outage.Next)
		return nil
	case u.Old:
		return r.showPage(u.Page, u.Lost, follower.Live())
	}
	if r.mentions {
		u.Events = r.c.Client.Meant(u.Events)
	}
	var page []byte
	for _, e := range u.Events {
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

// showPage shows old messages, after a report of what is missing before them. lost is how many events they stand in for.
func (r *reading) showPage(p host.Page, lost int, last bool) error {
	for _, n := range r.notices(p, lost) {
		if err := r.notify(n); err != nil {
			return err
		}
	}
	var out []byte
	r.quoter.Page = p.Messages
	for _, m := range p.Messages {
		out = r.appendEvent(out, record.OfMessage(m.Place, m.Message))
	}
	if err := r.write(out); err != nil || last || len(p.Messages) > 0 {
		return err
	}
	select { // the client's pace does not hold this search back
	case <-time.After(time.Until(r.c.Host.Scheduler.NextScan())):
		return nil
	case <-r.c.ctx.Done():
		return context.Cause(r.c.ctx)
	}
}

// notices returns the reports of lost events, and of the messages that may be missing before a page.
func (r *reading) notices(p host.Page, lost int) (all []notice) {
	skipped := notice{Event: record.Skipped, After: record.ID(p.After)}
	for _, gap := range p.Missing.Gaps {
		skipped.Until = record.ID(r.c.Client.Past().FirstAfter(gap).ID)
		n := skipped
		n.says = past.ExplainInLog(gap, r.title(), n.After, n.Until)
		if r.mentions {
			n.says = past.ExplainInMentions(gap)
		}
		if r.mentions && room.Valid(gap.Place) {
			n.Room = gap.Place
		}
		all = append(all, n)
	}
	switch {
	case p.Missing.Flags().Incomplete:
		skipped.Incomplete, skipped.says = true, p.Missing.Note()
		all = []notice{skipped}
	case r.mentions, lost == 0: // old messages replace all that mentions has lost
		return all
	case len(all) == 0:
		all = []notice{{Event: record.Skipped}}
	}
	all[0].Events = lost
	return all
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
	return fsmtime.ToTime(id.Wall(e.Time)).UTC().Format(time.DateTime), safe.Text(text)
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
