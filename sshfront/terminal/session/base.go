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
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/queue"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/terminal/timeline"
)

const drainTimeout = time.Second // timeout for writing pending output, and for the client's final acknowledgement

// receiptTimeout is how long a session waits for its client to acknowledge output before it asks again.
const receiptTimeout = 5 * time.Second

// Conn is the SSH connection that carries a session.
type Conn interface {
	Heard()                           // records activity from the client
	Answers(limit time.Duration) bool // pings the client and reports whether it replied in time; false if the channel is closed
	Stuck()                           // closes the connection because a write is blocked
}

// receiptConn is a Conn that can ping the client without waiting for the answer to an earlier ping.
type receiptConn interface {
	Receipt(limit time.Duration) bool
}

// base holds the state that all components of a session share.
type base struct {
	host      *host.Host
	client    *host.Client
	conn      Conn
	kind      clientkind.Kind
	ctx       context.Context // canceled when the SSH channel closes
	tasks     sync.WaitGroup  // goroutines that wait for the cluster or the client
	inbox     inbox
	onReceipt []func() // functions that wait for the output of this iteration
	lifecycle lifecycle

	hostKeys func() slash.HostKeys // returns the connection's host key status; may be nil

	user     *host.Attachment
	screen   *screen.Screen
	queue    *queue.Queue
	timeline *timeline.Timeline
	view     view
	selector messageSelector

	calls ownCalls

	id                  id.Session  // the cluster session under which the queued lines were typed
	outage              host.Outage // the outage that the user has been notified of
	requestedNick       string      // the nickname in the most recent claim
	suggestedNick       string      // the nickname that is claimed if the user enters an empty line
	cycleStart          string      // the place where /next started cycling through the unread places
	pendingConfirmation string      // the warning that the previous line produced; the next line may confirm the action that the warning was about
}

// callAsync runs the given function on another goroutine with a timeout of host.Limits.Commit. If the function returns a
// non-nil callback, the session loop runs that callback.
func (b *base) callAsync(call func(context.Context) (then func())) {
	ctx, cancel := context.WithTimeout(b.ctx, b.host.Limits.Commit)
	b.tasks.Go(func() {
		defer cancel()
		if then := call(ctx); then != nil {
			b.inbox.post(then)
		}
	})
}

// afterOutputReceived makes the session loop call f once the client has received all output of the current iteration.
func (b *base) afterOutputReceived(f func()) { b.onReceipt = append(b.onReceipt, f) }

// requestReceipt pings the client behind the output of this iteration, if a function waits for that output. The
// functions share one ping, because pings wait for each other.
func (b *base) requestReceipt() {
	waiting := b.onReceipt
	if len(waiting) == 0 {
		return
	}
	b.onReceipt = nil
	ping := b.conn.Answers
	if c, has := b.conn.(receiptConn); has {
		ping = c.Receipt
	}
	b.inbox.post(func() {
		b.tasks.Go(func() {
			for b.ctx.Err() == nil {
				if b.screen.Out.WaitDrained(drainTimeout) && ping(receiptTimeout) {
					for _, f := range waiting {
						b.inbox.post(f)
					}
					return
				}
			}
		})
	})
}

// finishRequest records that the request in flight has been answered. It also schedules a check of the seat, because
// seat changes are deferred while a request is in flight.
func (b *base) finishRequest() {
	b.queue.FinishRequest()
	b.inbox.notify(wakeSeatChange)
	b.lifecycle.extendLinger(time.Now())
}

// mustHoldInput reports whether entered lines have to stay in the queue. That is the case if the node is cut off, the
// session is detached, or the session was reattached and the user has not been notified yet.
func (b *base) mustHoldInput() bool {
	if b.outage.Level > 0 || !b.user.HasNick() {
		return b.outage.Level > 0
	}
	h := b.user.Seat().Holds()
	return !h.Attached || h.Session != b.id
}

// returnQueuedLinesToPrompt puts all queued lines back into the prompt, so that the user can decide whether to resend
// them. It leaves the lines of a "moniker chat" client queued. They are safe to send later, because they have
// idempotency keys and the user is still at this terminal.
func (b *base) returnQueuedLinesToPrompt() {
	isFirst := len(b.queue.Returned()) == 0
	if b.kind == clientkind.Resumable || !b.queue.HoldWaiting() || !isFirst {
		return
	}
	if b.screen.Editor.Blank() {
		b.screen.ShowUnsent(b.screen.Text("Not sent while %s was cut off. Enter sends it, Ctrl-C drops it.", b.host.NodeName))
	} else {
		b.screen.ShowUnsent(b.screen.Text("Not sent while %s was cut off. It comes next in the prompt.", b.host.NodeName))
	}
}

// clearNick records that the session no longer holds a nickname. No events are shown until it claims one again.
func (b *base) clearNick(cause string) {
	b.user.DropNick(cause)
	b.timeline.Stop()
}

// denyAccess shows the explanation and ends the session because an admission rule rejects the user. It does nothing
// if the session is already ending or the explanation is empty.
func (b *base) denyAccess(explanation string) {
	if explanation == "" || b.lifecycle.phase == ending {
		return
	}
	b.user.TurnAway()
	if b.user.HasNick() {
		b.screen.ShowSystem(explanation, true)
	} else {
		b.screen.ShowRefusal(explanation)
	}
	b.lifecycle.finish(endByCluster)
}

// reportLoginUnanswered notifies a user who has no nickname that the cluster is not responding, and returns the
// reason for ending the session. sent is true if a claim or a code was proposed and may have been applied.
func (b *base) reportLoginUnanswered(sent bool) endReason {
	noAnswer := b.host.NoAnswer()
	cause, text := endClusterUnreachable, b.screen.Text("%s, so it cannot give out nicknames now.", noAnswer)
	switch {
	case sent && b.lifecycle.isAtLoginPrompt():
		cause, text = endOutcomeUnknown, b.screen.Text("%s, so nobody knows yet whether you have a nickname now.", noAnswer)
	case sent:
		cause, text = endOutcomeUnknown, b.screen.Text("%s, so nobody knows yet whether you are %s now.", noAnswer, b.requestedNick)
	}
	b.screen.ShowRefusal(text + b.otherNodesHint(b.screen.Text(" Through another node:")))
	if motd := b.client.Motd(); motd.Text != "" {
		b.screen.ShowHint(texts.FormatMotd(b.screen.Prefs.Lang, motd.Nick, motd.Text))
	}
	return cause
}

// otherNodesHint returns instructions for connecting through the other nodes, prefixed with introduction.
func (b *base) otherNodesHint(introduction string) string {
	return b.host.OtherNodes(introduction, cmp.Or(b.user.Nick().Display, b.client.User()), b.client.User())
}

// texts returns a message formatter for the user's language and time zone.
func (b *base) texts() texts.User {
	u, s := b.user.Texts(), b.screen
	u.Kind = b.kind
	u.Clock = func(at id.Wall) string { return s.FormatTime(at) + " " + s.Zone() }
	return u
}

// commandContext returns the information about the session that slash commands need.
func (b *base) commandContext() slash.Call {
	c := b.timeline.CommandContext()
	c.Leader, c.Trouble = b.host.Health().Leader, b.outageText()
	c.NextUnread = b.timeline.NextUnread
	c.Drafts = b.titlesOfPlacesWithDrafts
	c.Round = b.cycleStart
	c.PendingConfirmation = b.pendingConfirmation
	c.LastSent = b.selector.sent
	if b.hostKeys != nil {
		c.HostKeys = b.hostKeys()
	}
	return c
}

// placeTitle returns the display name of a place, such as "#ops" or "@bob".
func (b *base) placeTitle(place string) string {
	who := b.client.Identity()
	with := fsm.Query(b.host.View, func(st *fsm.State) string { return chat.PartnerNick(st, place, who) })
	switch _, private := chat.Partner(place, who); {
	case with != "":
		return "@" + with
	case private:
		return b.screen.Text("a DM")
	case place == queue.UnknownPlace:
		return unreachedPlaceTitle.In(b.screen.Prefs.Lang)
	}
	return place
}

// titlesOfPlacesWithDrafts returns the display names of the other places that have a draft.
func (b *base) titlesOfPlacesWithDrafts() (all []string) {
	for _, d := range b.queue.Stashed() {
		all = append(all, b.placeTitle(d.Place))
	}
	return all
}

// outageText says why and for how long the node has not served. It returns "" if there is no outage.
func (b *base) outageText() string { return b.outage.Text(b.screen.Prefs.Lang, b.host.NodeName) }

// prompt returns the text of the prompt.
func (b *base) prompt() string {
	switch p := b.lifecycle.lastActivePhase(); {
	case p == needsCode:
		return b.screen.Text("Code: ")
	case p == choosingNick && b.suggestedNick != "":
		return b.screen.Text("Another nickname [%s]: ", b.suggestedNick)
	case p == choosingNick:
		return b.screen.Text("Another nickname: ")
	case p != attached:
		return ""
	case b.screen.IsDumb():
		return formatPrompt(b.timeline.Title(), b.user.Nick().Display, math.MaxInt)
	}
	return formatPrompt(b.timeline.Title(), b.user.Nick().Display, b.screen.Columns())
}

// echoCommand prints an entered command, which would otherwise not appear in the scrollback.
func (b *base) echoCommand(text string) {
	if !b.screen.IsDumb() {
		b.screen.ShowResponse(b.prompt() + strings.ReplaceAll(text, "\n", "⏎"))
	}
}

// reportRequestError notifies the user that the cluster did not answer a request. err is the error returned by the
// host.Seat.
func (b *base) reportRequestError(what string, err error) {
	switch {
	case errors.Is(err, propose.ErrUnsent):
		b.screen.ShowRefusal(b.screen.Text("Not done: %s was not asked for; nothing was changed.", what))
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded), errors.Is(err, propose.ErrUnknown):
		b.screen.ShowRefusal(b.screen.Text("Not done: %s was asked for, and nobody has answered yet.", what))
	default:
		b.screen.ShowRefusal(b.screen.Text("Not done: %s was not answered.", what))
	}
}

// isDue reports whether a deadline is set and has been reached.
func isDue(at, now time.Time) bool { return !at.IsZero() && !now.Before(at) }
