package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strconv"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/people"
	"moniker/sshfront/chat"
	"moniker/sshfront/resume"
	"moniker/sshfront/safe"
)

// carried is what a session keeps whose terminal belongs to `moniker chat`, which carries it to
// another node when this one dies: see package resume. Its methods accept nil, which stands for
// any other client.
type carried struct {
	who      resume.Who
	taken    int64     // bytes that the editor was fed, on all nodes
	partial  int64     // the last of them, which may be the beginning of a key
	rest     []byte    // what came with them, while there are too many lines
	under    chat.Line // the line under way
	begun    string    // the id of a line that may be done only once, and may have been
	unproven int       // messages sent since the client was last known to have the state
	asking   bool      // the client, whether it has the state
	arriving bool      // another node had the terminal, and there is no name here yet
	unsure   []string  // commands that another node may have done
	gone     time.Duration
	told     resume.State
}

const (
	// seatsKept is how many sessions of a terminal are remembered, to tell them from those of the
	// user's other terminals.
	seatsKept = 8
	// readsKept is of how many places it is known what was shown there.
	readsKept = 1000
	// longGone is after what time without a node a user is told how long it was.
	longGone = time.Minute
)

// carry makes the session continue what another node has begun, if was is not empty.
func (s *Session) carry(was resume.State) {
	c := &carried{}
	s.carried, s.screen.frames = c, s.frames
	if was.Who != nil {
		c.who = *was.Who
		c.who.Sessions = c.who.Sessions[:min(len(c.who.Sessions), seatsKept)]
	}
	if n := len(c.who.Stream); n == 0 || n > people.MaxLine/2 {
		c.who.Stream = rand.Text()[:people.MaxLine/2]
	}
	if was.Typed != nil {
		c.taken = max(0, was.Typed.Taken)
	}
	var name lease.Nick
	var err error
	s.host.View(func(st *fsm.State) { name, err = chat.NameFor(st, s.client.who, c.who.Name) })
	if err != nil || was.Where == nil || was.Shown == nil || was.Typed == nil || was.Live == nil {
		return // nobody had a name, so the login begins anew
	}
	c.arriving = true
	if was.Gone != nil {
		c.gone = time.Duration(min(max(0, *was.Gone), 1e9)) * time.Second
	}
	s.still = standstill{phase: returning, since: time.Now().Add(-c.gone), was: name}
	s.view.where = where{place: was.Where.Place, room: was.Where.Room, with: safe.Line(was.Where.With), focus: was.Where.Focus}
	s.view.past = was.Shown.Past
	for _, r := range was.Shown.Reads[:min(len(was.Shown.Reads), readsKept)] {
		s.view.seen = append(s.view.seen, mark{r.Place, r.At})
	}
	if was.History != nil {
		s.ed.SetHistory(*was.History)
	}
	s.ed.GoOn(*was.Live)
	s.ed.SetPrompt(safe.Line(was.Live.Prompt)) // until there is a name
	for _, l := range was.Typed.Lines[:min(len(was.Typed.Lines), 2*mostLines)] {
		if l.Begun {
			c.unsure = append(c.unsure, l.Text)
			continue
		}
		line := chat.Parse(safe.Text(l.Text))
		line.ID = l.ID[:min(len(l.ID), people.MaxLine)]
		s.input.queue = append(s.input.queue, line)
	}
	for _, text := range was.Typed.Back[:min(len(was.Typed.Back), 2*mostLines)] {
		s.input.back = append(s.input.back, safe.Text(text))
	}
}

// feeds notes a byte that the editor is about to be fed, and fed whether a key may go on after it.
func (c *carried) feeds() { c.taken, c.partial = c.taken+1, c.partial+1 }

func (c *carried) fed(atRest bool) {
	if c != nil && atRest {
		c.partial = 0
	}
}

// takeRest returns what could not be taken in before, or nil.
func (c *carried) takeRest() (rest []byte) {
	if c != nil {
		rest, c.rest = c.rest, nil
	}
	return rest
}

// lineID returns the id of the line that was just entered. It is the same one when the client
// sends what was typed to another node.
func (c *carried) lineID() string {
	if c == nil {
		return ""
	}
	return c.who.Stream + "." + strconv.FormatInt(c.taken, 36)
}

// begins notes the line under way, and ends that it is done.
func (c *carried) begins(l chat.Line) {
	if c != nil {
		c.under = l
	}
}

// arrives reports whether another node had the terminal and there is no name here yet, and
// loses that this user does not get the name.
func (c *carried) arrives() bool { return c != nil && c.arriving }

func (c *carried) loses() {
	if c != nil {
		c.arriving = false
	}
}

func (c *carried) ends() {
	if c != nil {
		c.under, c.begun = chat.Line{}, ""
	}
}

// had reports whether a session was one of this terminal's, on another node.
func (c *carried) had(s id.Session) bool { return c != nil && slices.Contains(c.who.Sessions, s) }

// withID returns build with the id of a line in the message that it makes. The cluster then does
// not say it twice.
func withID(line string, build func(id.Session, id.Token) fsm.Command) func(id.Session, id.Token) fsm.Command {
	if line == "" {
		return build
	}
	return func(s id.Session, t id.Token) fsm.Command {
		c := build(s, t)
		if post, is := c.(fsm.Post); is {
			post.Line = line
			return post
		}
		return c
	}
}

// fullOfLines reports whether what is typed has to wait. Such a client may send much at once, and
// each line of it is a message of its own.
func (s *Session) fullOfLines() bool {
	return s.carried != nil && len(s.input.queue) >= mostLines && !s.held()
}

// mayBegin reports whether the next line may be done now. The client may send it to another node
// again. That does no harm to a message, as long as the cluster remembers its id, nor to a command
// that changes nothing. Anything else waits until the client knows that it has begun.
func (s *Session) mayBegin(l chat.Line) bool {
	c := s.carried
	if c == nil || s.me.Key == "" || c.begun != "" && c.begun == l.ID && !c.asking {
		return true
	}
	if c.asking {
		return false
	}
	once := s.changes(l)
	if !once && (!l.Says() || c.unproven < people.FewLines) {
		if l.Says() {
			c.unproven++
		}
		return true
	}
	c.asking = true
	if once {
		c.begun = l.ID
	}
	s.inbox.post(s.askCarrier) // after this turn, which writes the state
	return false
}

// changes reports whether a line is a command that changes something and is no message.
func (s *Session) changes(l chat.Line) bool {
	if !l.Command {
		return false
	}
	out := l.Run(s.call())
	if out.Propose == nil {
		return false
	}
	_, post := out.Propose(id.Session{}, 0).(fsm.Post)
	return !post
}

// askCarrier waits until the client has the state that was written last.
func (s *Session) askCarrier() {
	s.input.tasks.Go(func() {
		for s.ch.Context.Err() == nil {
			if s.out.settle(settleMost) && s.conn.Answers(settleMost) {
				s.inbox.post(func() { s.carried.asking, s.carried.unproven = false, 0 })
				return
			}
		}
	})
}

// frames returns what is drawn as frames, with what has changed of the state. It returns nothing
// if nobody typed anything and nothing is drawn.
func (s *Session) frames(drawn []byte) []byte {
	now := s.state()
	changed, more := now.Since(s.carried.told)
	if len(drawn) == 0 && !more {
		return nil
	}
	s.carried.told = now
	out := make([]byte, 0, len(drawn)+512)
	if len(drawn) > 0 {
		out = resume.AppendFrame(out, resume.Output, drawn)
	}
	return resume.AppendJSON(out, resume.Fields, changed)
}

// state returns what another node needs to go on.
func (s *Session) state() resume.State {
	c := s.carried
	who := c.who
	who.Name = cmp.Or(s.me.Display, s.still.was.Display)
	if s.me.Key != "" && !slices.Contains(who.Sessions, s.sid) {
		c.who.Sessions = append(slices.Clip(who.Sessions[max(0, len(who.Sessions)-seatsKept+1):]), s.sid)
		who.Sessions = c.who.Sessions
	}
	shown := resume.Shown{Past: s.view.past, Reads: make([]resume.Read, 0, len(s.view.seen))}
	for _, m := range s.view.seen {
		shown.Reads = append(shown.Reads, resume.Read{Place: m.place, At: m.at})
	}
	typed := resume.Typed{Taken: c.taken - c.partial, Back: slices.Clone(s.input.back)}
	for _, text := range c.unsure {
		typed.Lines = append(typed.Lines, resume.Line{Text: text, Begun: true})
	}
	if c.under.Typed != "" {
		typed.Lines = append(typed.Lines, resume.Line{ID: c.under.ID, Text: c.under.Typed, Begun: c.begun != "" && c.begun == c.under.ID})
	}
	for _, l := range s.input.queue {
		typed.Lines = append(typed.Lines, resume.Line{ID: l.ID, Text: l.Typed, Begun: c.begun != "" && c.begun == l.ID})
	}
	live, trouble := s.ed.Live(), ""
	if s.cutoff.level > 0 {
		trouble = s.host.noMajority()
	}
	st := resume.State{
		Who: &who, Where: &resume.Where{Place: s.view.place, Room: s.view.room, With: s.view.with, Focus: s.view.focus},
		Shown: &shown, Typed: &typed, Live: &live, Trouble: &trouble, History: c.told.History,
	}
	if c.told.History == nil || c.told.Typed.Taken != typed.Taken { // else it is the same
		h := s.ed.History()
		st.History = &h
	}
	return st
}

// arriveCarried shows what was said since another node has last shown something.
func (s *Session) arriveCarried() {
	c := s.carried
	c.arriving = false
	if !s.client.stillThere(s.view.place) {
		s.input.setAside(s.view.title())
		s.view.where = inRoom(s.client.firstRoom(false))
	}
	if d, _, kept := s.client.draft(); kept && d.Kept > s.view.past.Index {
		s.forgetDraft(d) // the other node kept it when it lost this terminal
	}
	if c.gone >= longGone {
		s.resume()
	} else {
		a := s.arriveAnew()
		s.still = standstill{}
		s.showMissed(a.recap, "")
		s.goLive()
		s.offer()
	}
	for _, text := range c.unsure {
		s.screen.refuse("It is not known whether this was done: " + text)
	}
	c.unsure = nil
	s.terminals.returned(true)
	s.screen.askBackground()
}

// movesOn reports whether the client is to go on at another node, because this one cannot.
func (s *Session) movesOn() bool {
	if s.carried == nil {
		return false
	}
	switch s.over.why {
	case serverStops, noAnswer, unsure, nodeLost:
		return true
	}
	return false
}

// handOver ends the session on this node only. What has changed since the last turn is not
// written, so that the next node does it.
func (s *Session) handOver() int {
	s.log("moves on", "because", s.over.why.String())
	s.out.put(resume.AppendJSON(nil, resume.End, resume.Ending{MoveOn: true}), nil, nil)
	s.out.close()
	if s.me.Key != "" {
		s.host.counts.ended.Add(1)
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.host.Limits.Goodbye)
	defer cancel()
	_, _ = s.seat.Leave(ctx, fsm.LinkLost) // without an answer the session ends with the node's lease
	return 0
}

// lastFrames returns the last of what is drawn, and how the session ends.
func (s *Session) lastFrames(drawn []byte, status int) []byte {
	return resume.AppendJSON(s.frames(drawn), resume.End, resume.Ending{Status: status})
}

// elsewhere reports whether the terminal of a session that lost its connection is at another node
// already, with its draft.
func (s *Session) elsewhere() (is bool) {
	if s.carried == nil {
		return false
	}
	s.host.View(func(st *fsm.State) { is = len(st.Lease().Of(s.client.who)) > 1 })
	return is
}

// Trouble returns why a node cannot take a terminal now, or "".
func (h *Host) Trouble() string {
	is := h.Health()
	if is.level() > 0 || is.Standing == Starting {
		return h.noMajority()
	}
	return ""
}

func (h *Host) noMajority() string { return h.NodeName + " cannot reach a majority" }
