package host

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/limit/gate"
	"moniker/sshfront/limit/scheduler"
	"moniker/sshfront/text/lang"
)

// CommandBuilder builds a state machine command from a session ID and the fencing token of the session's nickname.
type CommandBuilder = func(id.Session, id.Token) fsm.Command

// Attachment is a client's session in the cluster. Except for the Seat method, it must be used by only one goroutine.
type Attachment struct {
	Access Access // refreshed by RefreshAccess

	client     *Client
	seat       atomic.Pointer[Seat]
	name       lease.Nick // nickname as shown to the user; zero until a claim is granted
	onSeat     func()
	subscriber subscriber
	hasReader  bool   // a Reader exists, so messages wake the subscriber
	place      string // place that the session is viewing or following, see Reader.LookAt
	throttled  bool   // the pending request was already counted as throttled
	rejected   bool   // the client was already counted as rejected
	auditor    auditor
	abandoned  []SessionName // the sessions that the login must end, see Replace
}

// NewAttachment opens a local seat for an identified client and returns an attachment without a nickname. It proposes
// nothing: fsm.Attach is proposed only when Login or PrepareClaim claims the first nickname. onSeat is called when
// the seat or the node's health changes, and onEvents when there may be events for the user. Neither callback may
// block. The caller must call Close.
func (c *Client) NewAttachment(kind clientkind.Kind, onSeat, onEvents func()) *Attachment {
	c.kind = kind
	a := &Attachment{client: c, onSeat: onSeat, subscriber: subscriber{wake: onEvents}}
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
	case a.usesBotProtocol() && knows:
		s.ForBot()
	case c.kind == clientkind.Pipe && knows:
		s.ForPipe()
	}
	a.seat.Store(&seat)
}

func (a *Attachment) usesBotProtocol() bool {
	return a.client.kind == clientkind.Bot || a.client.kind == clientkind.Bridge
}

// Client returns the client that is attached.
func (a *Attachment) Client() *Client { return a.client }

// Seat returns the current seat. Any goroutine may call it.
func (a *Attachment) Seat() Seat { return *a.seat.Load() }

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
	a.StopListening()
	a.auditor.stop()
	a.DropNick(reason)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := a.Seat().Leave(ctx, how)
	a.client.host.Scheduler.Wait(scheduler.Departure, scheduler.SharedQueue) // pace the logouts, because one log entry can complete many at once
	return err
}

// StopListening stops calls to the onEvents callback until RefreshAccess is called again.
func (a *Attachment) StopListening() { a.client.host.fanout.unsubscribe(&a.subscriber) }

// RefreshAccess refreshes Access from the newest applied state and updates the session's event subscriptions.
func (a *Attachment) RefreshAccess() {
	c, session := a.client, a.Seat().Holds().Session
	c.host.View(func(st *fsm.State) { a.Access.load(st, c, session) })
	a.Access.lapsed = !a.Access.Live && a.HasNick() && a.EndReason() == nil
	a.updateSubscriptions()
}

// updateSubscriptions subscribes the session to the groups whose events it needs.
func (a *Attachment) updateSubscriptions() {
	who := a.client.who
	groups := append(make([]subscriberGroup, 0, 8), subscriberGroup{}, userGroup(who))
	terminal := a.client.kind.HasPrompt() || a.client.kind == clientkind.Pipe
	if a.hasReader {
		for _, name := range a.Access.Rooms {
			if terminal || a.place == "" || a.place == name {
				groups = append(groups, subscriberGroup{groupMessages, name})
			}
			switch {
			case terminal && a.place == name:
				groups = append(groups, subscriberGroup{groupScreen, name})
			case a.usesBotProtocol() || a.place == name:
				groups = append(groups, subscriberGroup{groupRecords, name})
			}
		}
	}
	if partner, private := chat.Partner(a.place, who); private && terminal {
		groups = append(groups, subscriberGroup{groupScreen, string(partner)})
	}
	if a.usesBotProtocol() {
		groups = append(groups, subscriberGroup{kind: groupLogins})
	}
	a.client.host.fanout.subscribe(&a.subscriber, groups)
}

// Again schedules another call of the onEvents callback. A session uses it to yield while it still has unread events.
func (a *Attachment) Again() {
	a.client.host.Scheduler.Wake(scheduler.Events, scheduler.SharedQueue, a.subscriber.wake)
}

// Wait checks the rate limit without blocking. If a request is allowed now, Wait counts it and returns the zero time.
// Otherwise it returns the time at which the request will be allowed.
func (a *Attachment) Wait(cost Cost, now time.Time) time.Time {
	h := a.client.host
	at := h.tryAcquireToken(limiterKey{a.client.who, cost, !a.client.kind.HasPrompt()}, now)
	if !at.IsZero() && !a.throttled {
		h.counts.throttled.Add(1)
	}
	a.throttled = !at.IsZero()
	return at
}

// Propose sends a command to the cluster. If the command is a message and idempotencyKey is not empty, the cluster
// does not post a retry with the same key a second time. done is called once, on any goroutine, and must not block.
func (a *Attachment) Propose(idempotencyKey string, build CommandBuilder, done func(fsm.Answer, error)) {
	message := false
	a.Seat().Do(func(s id.Session, token id.Token) fsm.Command {
		c := build(s, token)
		if post, is := c.(fsm.Post); is {
			post.IdempotencyKey, message = idempotencyKey, true
			return post
		}
		return c
	}, func(answer fsm.Answer, err error) {
		if err == nil && answer.Code == fsm.OK && message {
			a.client.host.counts.linesPosted.Add(1)
		}
		if message && DeclineReason(err) != nil {
			if earlier, found := a.findAnswerByIdempotencyKey(idempotencyKey); found {
				answer, err = earlier, nil
			}
		}
		done(answer, err)
	})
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
	args := []any{"name", a.name.Display, "key", id.Short(a.client.who), "session", a.Seat().Holds().Session.Short(), "from", a.client.addr}
	if !a.client.kind.HasPrompt() {
		args = append(args, "way", string(a.client.kind))
	}
	a.client.host.Logger.Info(what, append(args, more...)...)
}

// Cause is why a session has ended, or could not begin.
type Cause byte

// These are the values of Cause.
const (
	Excluded    Cause = iota + 1 // the user is banned or not on the allowlist
	KeyRemoved                   // the key was removed
	KeyMoved                     // the key belongs to another user
	Ended                        // an operator or a move ended the session, or the user has too many sessions
	NickRefused                  // the nickname claim was refused, see End.Code
	Unreachable                  // a new connection may succeed, for example because this node gets no answer from the others
	Erased                       // the user was erased
)

// End is an error that explains why a session has ended or could not begin.
type End struct {
	Cause Cause
	Text  string // explanation for the user
	Code  fsm.Code

	// Denied is set if the key is not on the allowlist, or if this node ends a session that still exists in the
	// state. Bots then get the code "not allowed".
	Denied bool

	logReason string // reason to write to the log; set by EndReason
}

func (e *End) Error() string { return e.Text }

// Unwrap returns ErrUnsent if the node is unreachable, and a Refusal otherwise.
func (e *End) Unwrap() error {
	if e.Cause == Unreachable {
		return ErrUnsent
	}
	return Refusal(e.Text)
}

// EndReason returns the reason why the session has ended or must end, according to the state. It returns nil if the
// session is live. It also returns nil if the node has only lost its lease and will reattach the session.
func (a *Attachment) EndReason() *End {
	c, holds := a.client, a.Seat().Holds()
	var v admissionResult
	var ending ownerlog.Entry
	var open, erased bool
	c.host.View(func(st *fsm.State) {
		v = c.checkAdmission(st)
		ending = sessionEnding(st, c.who, holds.Session, a.name.Key)
		erased = st.Forgotten(c.who, holds.Token)
		_, open = st.Lease().Session(holds.Session)
	})
	switch {
	case erased:
		return a.erasedError()
	case v.usesAuthority && c.certifiedKey != "": // A session outlives its certificate, so the client probably has one from the new authority.
		text := c.Lang().Text("The certificate of this session is no longer accepted. Connect again with a new one.")
		return &End{Cause: Unreachable, Text: text, logReason: v.rejectionReason()}
	case v.certifiedRevoked:
		return &End{Cause: KeyRemoved, Text: c.accessRevokedText(v), logReason: v.rejectionReason()}
	case v.removed:
		return &End{Cause: KeyRemoved, Text: a.Texts().SessionEnded(turn.KeyGone), logReason: v.rejectionReason()}
	case v.who != c.who:
		cause := KeyMoved
		if c.who != c.key.Own() { // the key was disowned, and a terminal must not take the old account's drafts along
			cause = KeyRemoved
		}
		return &End{Cause: cause, Text: a.Texts().Refused(fsm.Answer{Code: fsm.NotByKey}), logReason: "the key belongs to another user"}
	case !v.canStayConnected():
		return &End{Cause: Excluded, Text: c.accessRevokedText(v), Denied: open || v.unlisted, logReason: v.rejectionReason()}
	case ending.By == record.ByMove:
		text := c.Lang().Text("This session has ended, because its client has moved to another node.")
		return &End{Cause: Ended, Text: text, logReason: "the client has moved"}
	}
	reason, ended := map[turn.Cause]string{turn.Evicted: "too many sessions", turn.ByOperator: "ended by an operator", turn.WasBanned: "banned"}[ending.Cause]
	if !ended {
		return nil
	}
	return &End{Cause: Ended, Text: a.Texts().SessionEnded(ending.Cause), logReason: reason}
}

// ErasedSince returns an End if the user was erased after the last event that the client has seen, and nil otherwise.
// The check prevents an automatic reconnect from recreating an erased user.
func (a *Attachment) ErasedSince(seen id.Event) *End {
	erased := fsm.Query(a.client.host.View, func(st *fsm.State) bool { return st.ForgottenSince(a.client.who, seen) })
	if erased {
		return a.erasedError()
	}
	return nil
}

func (a *Attachment) erasedError() *End {
	return &End{Cause: Erased, Text: a.Texts().SessionEnded(turn.Erased), logReason: "erased"}
}

// TurnAway records in the statistics and the log that an admission rule rejected the client. Only the first call has
// an effect.
func (a *Attachment) TurnAway() {
	if !a.rejected {
		a.rejected = true
		a.client.TurnedAway()
	}
}

// sessionEnding returns the record of why a user's session ended, or zero if the state has no such record. It searches
// the log of the session's last known nickname. It also searches the logs of the user's other nicknames, because an
// operator may have renamed the user.
func sessionEnding(st *fsm.State, who id.Identity, session id.Session, name string) ownerlog.Entry {
	for _, key := range append([]string{name}, st.Lease().Owned(who)...) {
		for _, e := range slices.Backward(st.OwnerLog().OfNick(key)) {
			if e.Kind == turn.Detached && e.Session == session {
				return e
			}
		}
	}
	return ownerlog.Entry{}
}
