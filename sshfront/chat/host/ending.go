package host

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/ownerlog"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/admission"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/chat/record"
)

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

// Unwrap returns propose.ErrUnsent if the node is unreachable, and a Refusal otherwise.
func (e *End) Unwrap() error {
	if e.Cause == Unreachable {
		return propose.ErrUnsent
	}
	return Refusal(e.Text)
}

// Refusal is an error that explains why the cluster refused the request of an exec command.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// HasEnded implements delivery.Session.
func (a *Attachment) HasEnded() bool { return !a.HasNick() || a.EndReason() != nil }

// EndReason returns the reason why the session has ended or must end, according to the state. It returns nil if the
// session is live. It also returns nil if the node has only lost its lease and will reattach the session.
func (a *Attachment) EndReason() *End {
	c, holds := a.client, a.Seat().Holds()
	var v admission.Verdict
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
	case v.UsesAuthority && c.certifiedKey != "": // A session outlives its certificate, so the client probably has one from the new authority.
		text := c.Lang().Text("The certificate of this session is no longer accepted. Connect again with a new one.")
		return &End{Cause: Unreachable, Text: text, logReason: v.LogReason()}
	case v.CertifiedRevoked:
		return &End{Cause: KeyRemoved, Text: v.Exclusion(c.refusalTexts()), logReason: v.LogReason()}
	case v.Removed:
		return &End{Cause: KeyRemoved, Text: a.Texts().SessionEnded(turn.KeyGone), logReason: v.LogReason()}
	case v.Who != c.who:
		cause := KeyMoved
		if c.who != c.key.Own() { // the key was disowned, and a terminal must not take the old account's drafts along
			cause = KeyRemoved
		}
		return &End{Cause: cause, Text: a.Texts().Refused(fsm.Answer{Code: fsm.NotByKey}), logReason: "the key belongs to another user"}
	case !v.MayStay():
		return &End{Cause: Excluded, Text: v.Exclusion(c.refusalTexts()), Denied: open || v.Unlisted, logReason: v.LogReason()}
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
