package bot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/scheduler"
	"moniker/sshfront/record"
	"moniker/sshfront/session"
)

// Channel is what a bot is served on.
type Channel struct {
	Name   string // that the bot logged in with
	Input  io.Reader
	Output io.Writer       // a write that is stuck fails
	Silent <-chan struct{} // closed when the client does not answer any more
	Server context.Context // ends when the server is to stop
	Go     func(func())    // starts a goroutine that the connection waits for

	HostKeys func() chat.HostKeys // of the connection; may be nil
}

// link is the connection of a bot. The goroutine that calls Run owns it.
type link struct {
	host    *host.Host
	client  *host.Client
	ch      Channel
	user    *host.Attachment
	wake    host.Signal
	in      <-chan input
	answers chan result
	events  events
	outage  host.Outage // what the bot knows of its node
	name    string      // what the bot knows as its name
	memory  memory
	parting fsm.Parting

	now  *job      // the request that is being done
	next time.Time // when to continue with it; zero: at the next wake-up
}

// memory holds the state that requests share on a connection.
type memory struct {
	positions positions
	slash     slashMemory
	question  question // that the next request can confirm
}

// question is a refusal that the same request confirms: see ops.Refusal.
type question struct {
	key   string
	asked time.Time
}

// questionTTL is how long a person can confirm. Their client may show the question in a window that they never read.
const questionTTL = 5 * time.Minute

// take ends the question, and returns its key unless it has expired.
func (q *question) take(now time.Time) (key string) {
	if now.Sub(q.asked) < questionTTL {
		key = q.key
	}
	*q = question{}
	return key
}

// result is what the cluster has answered.
type result struct {
	answer fsm.Answer
	err    error
}

// ending is the reason for the end, and the exit status.
type ending struct {
	err, text string
	status    int
}

// Error implements error.
func (e ending) Error() string { return e.text }

// Run serves a bot until it leaves or ctx ends, and returns the exit status.
func Run(ctx context.Context, node *session.Host, client *session.Client, ch Channel) int {
	b := &link{host: node.Host, client: client, ch: ch, wake: host.NewSignal(), answers: make(chan result, 1)}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b.memory.slash.hostKeys = ch.HostKeys
	b.in = b.read(ctx.Done())
	err := b.serve(ctx)
	var end ending
	if !errors.As(err, &end) {
		return 0 // the bot is gone, or has said all that it had to say
	}
	_ = b.write(answer{Event: bye, Error: end.err, Text: end.text})
	return end.status
}

// read passes on the requests of the bot, one at a time, until the end of input or quit.
func (b *link) read(quit <-chan struct{}) <-chan input {
	all := make(chan input)
	b.ch.Go(func() {
		defer close(all)
		r := newReader(b.ch.Input)
		for {
			in, ok := r.next()
			if !ok {
				return
			}
			b.host.Scheduler.Wait(scheduler.Input, scheduler.Shared)
			select {
			case all <- in:
			case <-quit:
				return
			}
			if in.last {
				return
			}
		}
	})
	return all
}

// serve logs the bot in, and does what it asks for. It returns nil if the bot has left.
func (b *link) serve(ctx context.Context) (err error) {
	if err := b.admit(); err != nil {
		return err
	}
	first, err := b.hello(ctx)
	if err != nil || first == nil {
		return err
	}
	if err := b.admit(); err != nil { // the hello may have taken a minute
		return err
	}
	b.user = b.client.Attach(host.Bot, b.wake.Raise, b.wake.Raise)
	b.client.Person = first.Person
	defer func() { _ = b.user.Close(b.parting, because(err), b.host.Limits.Goodbye) }()
	if end := b.user.ErasedSince(id.Event(first.After)); end != nil {
		return endingOf(end)
	}
	at, err := b.login(ctx, b.nameFor(first))
	if err != nil {
		return err
	}
	if err := b.write(b.greeting(at, first)); err != nil {
		return err
	}
	if first.After != (record.ID{}) && !id.Event(first.After).After(at) {
		at = id.Event(first.After)
	}
	b.events = newEvents(b.user, at)
	return b.loop(ctx)
}

// greeting returns the answer to a hello.
func (b *link) greeting(at id.Event, first *request) greeting {
	b.name = b.user.Name().Display
	g := greeting{
		Event: hello, Version: Version, ID: record.ID(at), Node: b.host.NodeName, Nick: b.name, Owner: b.client.Identity(),
		Person: first.Person, Ignored: first.ignored, Requests: kindNames(), MaxText: b.host.TextLimit(), MaxLines: host.MaxRows,
	}
	b.host.View(func(st *fsm.State) {
		g.Motd = st.Settings().Motd().Text
		g.MaxTopic = int(st.Settings().Get(setting.LimitTopic))
	})
	return g
}

// because returns why serve has ended with err, for the log.
func because(err error) string {
	var end ending
	switch {
	case !errors.As(err, &end), end.status == 0:
		return "the bot has left"
	case end.err == stopping:
		return "this node stops"
	}
	return end.err
}

// admit returns an error if the client may not log in.
func (b *link) admit() error {
	if why := b.client.NotAdmitted(); why != "" {
		b.client.TurnedAway()
		return ending{notAllowed, why, 1}
	}
	return nil
}

// hello waits for the bot's hello. It returns nil if the bot has left.
func (b *link) hello(ctx context.Context) (*request, error) {
	late := time.NewTimer(b.host.Limits.Login)
	defer late.Stop()
	select {
	case in, ok := <-b.in:
		version, _ := in.request.Version.Float64()
		switch {
		case !ok:
			return nil, nil
		case in.err != nil:
			return nil, ending{badRequest, in.err.Error(), 2}
		case in.request.Do != doHello:
			return nil, ending{badRequest, `The first request must be {"do":"hello","version":1}.`, 2}
		case in.request.Version == "":
			return nil, ending{badVersion, in.request.explain(`The field version is missing: {"do":"hello","version":1}.`), 2}
		case version != Version:
			return nil, ending{badVersion, fmt.Sprintf("%s speaks version %d of the protocol.", b.host.NodeName, Version), 2}
		}
		return &in.request, nil
	case <-late.C:
		return nil, ending{silent, "No hello came.", 1}
	case <-b.ch.Server.Done():
		return nil, b.stops()
	case <-ctx.Done():
		return nil, nil
	}
}

// nameFor returns the name to log in with. A program has chosen the name of its SSH login, so only a name that it cannot
// get gives way to its name in the team.
func (b *link) nameFor(hello *request) string {
	asked := cmp.Or(hello.Nick, b.ch.Name)
	possible := false
	b.host.View(func(st *fsm.State) {
		n, err := ops.NameFor(st, b.client.Identity(), asked)
		possible = err == nil && !ops.HasOther(st, b.client.Identity(), n)
	})
	if !hello.Person && (hello.Nick != "" || possible) {
		return asked
	}
	return b.client.LoginName(asked)
}

// login gives the bot a name, and returns the event of that.
func (b *link) login(ctx context.Context, name string) (at id.Event, err error) {
	n, err := b.user.Actor().NewName(name)
	if err != nil {
		return at, ending{badRequest, err.Error(), 1}
	}
	a, err := b.user.Login(ctx, n)
	var end *host.End
	if errors.As(err, &end) && end.Cause == host.NameRefused {
		return at, ending{errorOf(end.Code), end.Text, 1}
	}
	b.host.View(func(st *fsm.State) { at = b.host.PositionOf(st).Event })
	return cmp.Or(a.Event, at), endingOf(err)
}

// endingOf returns the end of a session in the words of the protocol. Other errors stay as they are.
func endingOf(err error) error {
	var end *host.End
	if !errors.As(err, &end) {
		return err
	}
	switch {
	case end.Cause == host.Unreachable:
		return ending{unreachable, end.Text, 3}
	case end.Cause == host.Erased:
		return ending{erased, end.Text, 1}
	case end.ByNode:
		return ending{notAllowed, end.Text, 1}
	}
	return ending{sessionEnded, end.Text, 1}
}

func (b *link) stops() error {
	return ending{stopping, b.host.NodeName + " is stopping. Connect to another node.", 3}
}

// loop does what the bot asks for and reports what happens. Events and requests take turns.
func (b *link) loop(ctx context.Context) error {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		if err := b.turn(ctx, time.Now()); err != nil {
			return err
		}
		if b.now == nil && b.in == nil {
			return nil
		}
		in, due := b.in, time.Time{}
		if b.now != nil {
			in = nil // the next request waits
		}
		for _, at := range []time.Time{b.next, b.outage.Next, b.memory.positions.next} {
			if !at.IsZero() && (due.IsZero() || at.Before(due)) {
				due = at
			}
		}
		if !due.IsZero() {
			timer.Reset(time.Until(due))
		}
		select {
		case r, ok := <-in:
			if !ok {
				b.in = nil
				continue
			}
			b.now = &job{input: r, host: b.host, user: b.user, memory: &b.memory}
		case r := <-b.answers:
			if err := b.answered(r); err != nil {
				return err
			}
		case <-timer.C:
		case <-b.wake:
		case <-b.ch.Silent:
			return ending{silent, "The bot did not answer.", 1}
		case <-b.ch.Server.Done():
			return b.stops()
		case <-ctx.Done():
			return nil
		}
	}
}

// turn does what is possible now.
func (b *link) turn(ctx context.Context, now time.Time) error {
	if err := b.user.Check(); err != nil {
		return endingOf(err)
	}
	if err := b.reportHealth(now); err != nil {
		return err
	}
	page, more, err := b.events.next()
	if err != nil {
		return cmp.Or(endingOf(b.user.Check()), error(ending{notAllowed, "The bot may not read any more.", 1}))
	}
	if more {
		b.user.Again()
	}
	if err := b.write(slices.Concat(b.renamed(), page, b.memory.positions.news(b.client, now))...); err != nil {
		return err
	}
	return b.advance(ctx, time.Now())
}

// renamed returns the event named, if the bot does not know the name of its session.
func (b *link) renamed() []any {
	if name := b.user.Name().Display; name != b.name {
		b.name = name
		return []any{answer{Event: named, Nick: name}}
	}
	return nil
}

// reportHealth reports that the node has lost the majority, or has it again.
func (b *link) reportHealth(now time.Time) error {
	was := b.outage.Level
	switch worse, over, _ := b.outage.Follow(b.host.Health(), now); {
	case worse && was == 0:
		return b.write(answer{Event: cutOff, Text: cmp.Or(b.host.CutOff(), b.host.NoMajority()) + ". Requests wait."})
	case over:
		return b.write(answer{Event: serving})
	}
	return nil
}

// write sends objects, one a line, in one write. An error means that the bot is gone.
func (b *link) write(objects ...any) error {
	var out []byte
	for _, o := range objects {
		line, err := json.Marshal(o)
		if err != nil {
			panic(fmt.Sprintf("bot: %T does not become JSON: %v", o, err))
		}
		out = append(append(out, line...), '\n')
	}
	if len(out) == 0 {
		return nil
	}
	if _, err := b.ch.Output.Write(out); err != nil {
		return errGone
	}
	return nil
}

var errGone = errors.New("the bot is gone")
