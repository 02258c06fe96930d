package host

import (
	"context"
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/auditlog"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/limit/gate"
	"moniker/sshfront/limit/scheduler"
	"moniker/sshfront/text/lang"
)

// Attachment is a client's session in the cluster. Except for the Seat method, it must be used by only one goroutine.
type Attachment struct {
	Events *delivery.Subscription

	client    *Client
	seat      atomic.Pointer[Seat]
	name      lease.Nick // nickname as shown to the user; zero until a claim is granted
	onSeat    func()
	throttled bool // the pending request was already counted as throttled
	rejected  bool // the client was already counted as rejected
	audit     auditlog.Writer
	abandoned []SessionName // the sessions that the login must end, see Replace
}

// NewAttachment opens a local seat for an identified client and returns an attachment without a nickname. It proposes
// nothing: fsm.Attach is proposed only when Login or PrepareClaim claims the first nickname. onSeat is called when
// the seat or the node's health changes, and onEvents when there may be events for the user. Neither callback may
// block. The caller must call Close.
func (c *Client) NewAttachment(kind clientkind.Kind, onSeat, onEvents func()) *Attachment {
	c.kind = kind
	a := &Attachment{client: c, onSeat: onSeat, audit: auditlog.Writer{Cluster: c.host.Cluster, Logger: c.host.Logger}}
	a.Events = delivery.NewSubscription(a, c.host.fanout, onEvents, &c.host.counts.skipped)
	a.openSeat()
	return a
}

// botOrPipeSeat is implemented by seats that can be marked as belonging to a bot or a pipe.
type botOrPipeSeat interface {
	ForBot()
	ForPipe()
}

// seatsQueue is the scheduler queue that notifies sessions of changes to their seats. These notifications have their
// own queue, because a leader change affects all seats at once.
const seatsQueue = "seats"

// Reopen leaves the old seat and opens a new one for the client's current identity. Even a seat without a nickname
// must be left, because the cluster may still grant a claim that it has not answered. Reopen does not wait: the node
// proposes the end of the old session before any claim of the new one.
func (a *Attachment) Reopen() {
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	_, _ = a.Seat().Leave(noWait, fsm.LinkLost)
	a.openSeat()
}

func (a *Attachment) openSeat() {
	c := a.client
	seat := c.host.Cluster.Open(c.who, c.key, func() { c.host.Scheduler.Wake(scheduler.Events, seatsQueue, a.onSeat) })
	if from, ok := gate.AddressOf(c.addr); ok {
		seat.From(from.String())
	}
	switch s, knows := seat.(botOrPipeSeat); {
	case c.kind == clientkind.Command:
		seat.ForCommand()
	case c.kind.UsesBotProtocol() && knows:
		s.ForBot()
	case c.kind == clientkind.Pipe && knows:
		s.ForPipe()
	}
	a.seat.Store(&seat)
}

// Client returns the client that is attached.
func (a *Attachment) Client() *Client { return a.client }

// Seat returns the current seat. Any goroutine may call it.
func (a *Attachment) Seat() Seat { return *a.seat.Load() }

// SessionID returns the current session of the seat.
func (a *Attachment) SessionID() id.Session { return a.Seat().Holds().Session }

// Recipient returns the session's user as a reader of events and history pages.
func (a *Attachment) Recipient() delivery.Recipient { return a.client.Recipient() }

// Nick returns the session's nickname as shown to its user. It is zero if the session has no nickname.
func (a *Attachment) Nick() lease.Nick { return a.name }

// HasNick reports whether the session has a nickname.
func (a *Attachment) HasNick() bool { return a.name.Key != "" }

// SetNick records the session's nickname, in the spelling that other users see. A user who logs in as ALICE is still
// alice, because only /nick changes the spelling.
func (a *Attachment) SetNick(n lease.Nick) {
	a.client.host.View(func(st *fsm.State) {
		if is := st.Lease().Nick(n.Key); is.Owner == a.client.who {
			n = is.Nick
		}
	})
	a.name = n
}

// PrepareClaim returns a function that claims a nickname for the current seat. Any goroutine may call the function.
// The goroutine that owns the attachment must then pass the answer to RecordClaim.
//
// The function ends abandoned sessions only after the claim. This node has then applied their logins even if it was
// behind, and the user never appears to have left.
func (a *Attachment) PrepareClaim(n lease.Nick) func(context.Context) (fsm.Answer, error) {
	seat, who, abandoned := a.Seat(), a.client.who, a.abandoned
	return func(ctx context.Context) (fsm.Answer, error) {
		answer, err := seat.Claim(ctx, n)
		if err != nil || answer.Code != fsm.OK || len(abandoned) == 0 {
			return answer, err
		}
		return answer, a.client.host.endSessions(ctx, who, seat.Holds().Session, abandoned)
	}
}

// RecordClaim records whether the claim made through PrepareClaim was granted. After a successful login it blocks
// until the scheduler lets the session proceed.
func (a *Attachment) RecordClaim(n lease.Nick, answer fsm.Answer) {
	counts := &a.client.host.counts
	switch {
	case answer.Code != fsm.OK:
		counts.namesRefused.Add(1)
		a.Log("name refused", "wanted", n.Display, "because", answer.Code)
	case a.HasNick():
		a.Log("changed name", "to", n.Display)
		a.SetNick(n)
	default:
		a.client.host.Scheduler.Wait(scheduler.Login, scheduler.SharedQueue) // pace the logins, because one log entry can grant many at once
		a.SetNick(n)
		counts.begun.Add(1)
		a.Log("joined")
		if a.HasAbandonedSessions() {
			a.Log("moved") // the old node usually loses the connection before it learns why
			a.abandoned = nil
		}
	}
}

// DropNick clears the attachment's nickname and logs the logout with the given reason. It does not release the
// nickname in the cluster. If the state records why the session ended, for example a ban, the recorded reason is
// logged instead of the given reason.
func (a *Attachment) DropNick(reason string) {
	if a.HasNick() {
		if end := a.EndReason(); end != nil {
			reason = end.logReason
		}
		a.Log("left", "because", reason)
		a.client.host.counts.ended.Add(1)
		a.name = lease.Nick{}
	}
}

// Close ends the session and waits for the cluster's answer, up to the timeout. Without an answer, the session ends
// when the node's lease expires. Before it returns, Close also waits for a slot from the scheduler.
func (a *Attachment) Close(how fsm.EndReason, reason string, timeout time.Duration) error {
	a.Events.Stop()
	a.audit.Stop()
	a.DropNick(reason)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := a.Seat().Leave(ctx, how)
	a.client.host.Scheduler.Wait(scheduler.Departure, scheduler.SharedQueue) // pace the logouts, because one log entry can complete many at once
	return err
}

// Actor returns a chat.Actor for the session's user, with no place set.
func (a *Attachment) Actor() chat.Actor {
	actor := a.client.Actor()
	actor.Nick, actor.Kind = a.name, a.client.kind
	return actor
}

// Texts returns a formatter for user-facing texts that uses the client's language and UTC.
func (a *Attachment) Texts() texts.User {
	c := a.client
	u := texts.User{View: c.host.Cluster.View, Node: c.host.NodeName, Who: c.who, Key: c.key, Nick: a.name, Lang: c.Lang()}
	u.CertificateFault = c.certificateFault
	if h := a.Seat().Holds(); h.Attached {
		u.Held = h.Nick
	}
	return u
}

// SetLang sets the language of the client's error messages.
func (a *Attachment) SetLang(l lang.Lang) { a.client.SetLang(l) }

// Log logs what the user did, or what happened to their session.
func (a *Attachment) Log(what string, more ...any) {
	args := []any{"name", a.name.Display, "key", id.Short(a.client.who), "session", a.SessionID().Short(), "from", a.client.addr}
	if !a.client.kind.HasPrompt() {
		args = append(args, "way", string(a.client.kind))
	}
	a.client.host.Logger.Info(what, append(args, more...)...)
}

// TurnAway records in the statistics and the log that an admission rule rejected the client. Only the first call has
// an effect.
func (a *Attachment) TurnAway() {
	if !a.rejected {
		a.rejected = true
		a.client.TurnedAway()
	}
}
