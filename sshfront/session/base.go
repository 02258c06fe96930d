package session

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strings"
	"sync"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/timeline"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const maxSettle = time.Second // to write what waits, and then to hear from the client

// maxRoundTrip is how long a session that needs an answer of its client waits before it asks again.
const maxRoundTrip = 5 * time.Second

// Conn is the connection under a session.
type Conn interface {
	Heard()                           // records a sign of life
	Answers(limit time.Duration) bool // asks the client for one, and waits for it; false if it has closed the channel
	Stuck()                           // closes the connection, because a write does not end
}

// kind is what is at the other end of a session.
type kind byte

const (
	terminal  kind = iota // a person with an SSH client
	pipe                  // a program, which answers no questions and has no prompt
	resumable             // a person with moniker chat, which continues on another node
)

// base is what all parts of a session work on.
type base struct {
	host   *host.Host
	client *Client
	conn   Conn
	kind   kind
	ctx    context.Context // ends with the channel
	tasks  sync.WaitGroup  // goroutines that wait for the cluster or the client
	inbox  inbox
	life   life

	hostKeys func() chat.HostKeys // may be nil

	user     *host.Attachment
	screen   *screen.Screen
	queue    *queue.Queue
	timeline *timeline.Timeline
	pick     picker

	id        id.Session  // the session in the cluster for which the waiting lines were typed
	outage    host.Outage // that the user knows of
	asked     string      // the name that the cluster was asked for last
	suggested string      // the name that an empty line takes
	mayOffer  bool        // a returned line may be put into the prompt once the queue is idle
	round     string      // the place from which /next has begun to go through the unread ones
	doomed    string      // what the last line has warned the user of
}

// ask calls the cluster on another goroutine, for Limits.Commit at most. The loop then calls the
// function that call returns, unless that is nil.
func (b *base) ask(call func(context.Context) (then func())) {
	ctx, cancel := context.WithTimeout(b.ctx, b.host.Limits.Commit)
	b.tasks.Go(func() {
		defer cancel()
		if then := call(ctx); then != nil {
			b.inbox.post(then)
		}
	})
}

// whenReceived makes the loop call f once the client has received all that this turn draws.
func (b *base) whenReceived(f func()) {
	b.inbox.post(func() {
		b.tasks.Go(func() {
			for b.ctx.Err() == nil {
				if b.screen.Out.Settle(maxSettle) && b.conn.Answers(maxRoundTrip) {
					b.inbox.post(f)
					return
				}
			}
		})
	})
}

// requestDone records that the request in flight is answered. The seat is looked at again, because
// its changes have waited for that.
func (b *base) requestDone() {
	b.queue.Done()
	b.inbox.notify(ofSeat)
	b.life.lingerFrom(time.Now())
}

// held reports whether what is typed has to wait: because the node is cut off, or has no
// session for the user, or has a new one of which they do not know yet.
func (b *base) held() bool {
	if b.outage.Level > 0 || !b.user.Named() {
		return b.outage.Level > 0
	}
	h := b.user.Seat().Holds()
	return !h.Attached || h.Session != b.id
}

// offer puts the oldest returned line into the prompt. It waits until all that was entered is
// done, because a command may lead to another place, and the line is not for that.
func (b *base) offer() {
	b.mayOffer = !b.queue.Idle()
	if !b.mayOffer && b.life.phase == attached && !b.life.closing() && !b.held() {
		b.queue.Offer()
	}
}

// typedAhead reports whether the user has begun another line after the one that runs.
func (b *base) typedAhead() bool { return len(b.queue.Waiting()) > 0 || !b.screen.Editor.Blank() }

// giveBack returns all lines that wait, so that their author decides about them. Those of moniker
// chat stay, because its user is here and the lines have ids.
func (b *base) giveBack() {
	if b.kind != resumable {
		b.queue.ReturnAfterOutage(b.host.NodeName, missedPlace.In(b.screen.Prefs.Lang))
		b.offer()
	}
}

// dropName records that the session has no name any more. No events are shown until it has one.
func (b *base) dropName(because string) {
	b.user.DropName(because)
	b.timeline.Stop()
}

// turnAway ends the session because a rule of admission says so, unless it ends already or why is "".
func (b *base) turnAway(why string) {
	if why == "" || b.life.phase == ending {
		return
	}
	b.user.TurnAway()
	if b.user.Named() {
		b.screen.System(why, true)
	} else {
		b.screen.Refuse(why)
	}
	b.life.finish(sessionEnded)
}

// nameless says that the other nodes do not answer a user without a name, and returns why the
// session ends. sent reports that a name or a code was sent, so that it may have been applied.
func (b *base) nameless(sent bool) reason {
	node := b.host.NodeName
	why, text := noAnswer, b.screen.Text("%s has no answer from the other nodes, so it cannot give out names now.", node)
	switch {
	case sent && b.life.asks():
		why, text = unsure, b.screen.Text("%s has no answer from the other nodes, so nobody knows yet whether you have a name now.", node)
	case sent:
		why, text = unsure, b.screen.Text("%s has no answer from the other nodes, so nobody knows yet whether you are %s now.", node, b.asked)
	}
	b.screen.Refuse(text + b.otherNodes(b.screen.Text(" Through another node:")))
	return why
}

// otherNodes is Host.OtherNodes for this user.
func (b *base) otherNodes(introduction string) string {
	return b.host.OtherNodes(introduction, cmp.Or(b.user.Name().Display, b.client.User()), b.client.User())
}

// texts returns the user as the reader of texts, in their language and time zone.
func (b *base) texts() texts.User {
	u, s := b.user.Texts(), b.screen
	u.Terminal = b.kind != pipe
	u.Clock = func(at id.Wall) string { return s.Clock(at) + " " + s.Zone() }
	return u
}

// call returns what a slash command may know of the session.
func (b *base) call() chat.Call {
	c := b.timeline.Call()
	c.Leader, c.Trouble = b.host.Health().Leader, b.trouble()
	c.NextUnread = b.timeline.NextUnread
	c.Drafts = b.draftTitles
	c.Round = b.round
	c.Warned = b.doomed
	c.Sent = b.pick.sent
	if b.hostKeys != nil {
		c.HostKeys = b.hostKeys()
	}
	return c
}

// title returns a place as the user knows it.
func (b *base) title(place string) string {
	who := b.client.Identity()
	with := fsm.Query(b.host.View, func(st *fsm.State) string { return ops.With(st, place, who) })
	switch _, private := ops.Partner(place, who); {
	case with != "":
		return "@" + with
	case private:
		return b.screen.Text("a private conversation")
	case place == queue.Unknown:
		return missedPlace.In(b.screen.Prefs.Lang)
	}
	return place
}

// draftTitles returns the other places in which a draft waits.
func (b *base) draftTitles() (all []string) {
	for _, d := range b.queue.Parked() {
		all = append(all, b.title(d.Place))
	}
	return all
}

// trouble says for how long the node has been cut off, or "" if it is not.
func (b *base) trouble() string {
	if b.outage.Level == 0 {
		return ""
	}
	return b.screen.Text("%s has no majority for %s", b.host.NodeName, lang.Span(render.Ago(time.Since(b.outage.Began))))
}

// prompt returns the text of the prompt.
func (b *base) prompt() string {
	switch p := b.life.reached(); {
	case p == needsCode:
		return b.screen.Text("Code: ")
	case p == naming && b.suggested != "":
		return b.screen.Text("Another name [%s]: ", b.suggested)
	case p == naming:
		return b.screen.Text("Another name: ")
	case p != attached:
		return ""
	case b.screen.Dumb():
		return promptFor(b.timeline.Title(), b.user.Name().Display, math.MaxInt)
	}
	return promptFor(b.timeline.Title(), b.user.Name().Display, b.screen.Columns())
}

// echo leaves a command in the scrollback, because its author sees it nowhere else.
func (b *base) echo(text string) {
	if !b.screen.Dumb() {
		b.screen.Answer(b.prompt() + strings.ReplaceAll(text, "\n", "⏎"))
	}
}

// notDone says that the cluster has not answered a request, with the error of a Seat.
func (b *base) notDone(what string, err error) {
	switch {
	case errors.Is(err, ErrUnsent):
		b.screen.Refuse(b.screen.Text("Not done: %s was not asked for; nothing was changed.", what))
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, ErrUnknown):
		b.screen.Refuse(b.screen.Text("Not done: %s was asked for, and nobody has answered yet.", what))
	default:
		b.screen.Refuse(b.screen.Text("Not done: %s was not answered.", what))
	}
}

// due reports whether a time is set and has come.
func due(at, now time.Time) bool { return !at.IsZero() && !now.Before(at) }
