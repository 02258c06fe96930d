package cmdsession

import (
	"context"
	"errors"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/admission"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/wakeup"
)

// loginRetryInterval is how often a command without a session checks whether it can log in.
const loginRetryInterval = time.Second

// Session is the attachment of an exec command, which can run for days. The command has a session while its
// client is responsive and its node is serving, and gets a new session after an interruption. It is not safe for
// concurrent use.
type Session struct {
	*host.Attachment
	Wake wakeup.Signal // raised when the Keep method should be called or there may be new events

	host    *host.Host
	passive bool       // the command only reads
	idle    id.Session // the session that was marked as idle
}

// New returns a session that is not logged in yet. A passive command only reads, so it does not
// make its user look active and can use any nickname. The caller must call End.
func New(h *host.Host, c *host.Client, passive bool) *Session {
	s := &Session{Wake: wakeup.NewSignal(), host: h, passive: passive}
	s.Attachment = c.NewAttachment(clientkind.Command, s.Wake.Raise, s.Wake.Raise)
	return s
}

// End logs the client out.
func (s *Session) End() { s.Leave("the command has ended") }

// Leave logs the client out and writes the given reason to the log.
func (s *Session) Leave(reason string) {
	_ = s.Close(fsm.Finished, reason, s.host.Limits.Goodbye)
}

// resetSession ends the current session and opens a new seat for the next login.
func (s *Session) resetSession(reason string) {
	s.Leave(reason)
	s.Reopen()
	s.Events.RefreshAccess()
}

// Open logs the client in, unless it already has a session. Any error is a *host.End or wraps propose.ErrUnsent.
func (s *Session) Open(ctx context.Context) error {
	if s.HasNick() {
		return nil
	}
	if text := s.host.CutOffIn(s.Client().Lang()); text != "" {
		return lang.New("%s: %s", text, propose.ErrUnsent)
	}
	answer, err := s.Login(ctx, s.Client().DefaultNick())
	if s.passive && (answer.Code == fsm.Taken || answer.Code == fsm.Unwanted || answer.Code == fsm.BadName) {
		_, err = s.Login(ctx, s.fallbackNick())
	}
	var end *host.End
	if _, invalid := chat.ParseNewNick(s.Client().User()); invalid != nil && errors.As(err, &end) && end.Code == fsm.BadName {
		end.Text = s.Client().Lang().Error(invalid) // the cluster only saw an empty nickname
	}
	if errors.Is(err, propose.ErrUnsent) {
		s.resetSession("no answer") // the cluster may still attach this seat
	}
	return err
}

func (s *Session) fallbackNick() lease.Nick {
	return fsm.Query(s.host.View, func(st *fsm.State) lease.Nick { return admission.FallbackNick(st, s.Client().Identity()) })
}

// Keep maintains the session. It logs out while the client is suspended or the node's health is Lost, and logs in
// again afterwards. If retryAt is not zero, the caller must call Keep again at that time even if Wake is not raised.
// An error means that the command must exit.
func (s *Session) Keep(ctx context.Context, suspended bool) (retryAt time.Time, err error) {
	health := s.host.Health()
	if !s.HasNick() && !suspended && health.State == host.Serving {
		if err := s.Open(ctx); err != nil && !errors.Is(err, propose.ErrUnsent) {
			return retryAt, err
		}
	}
	if s.HasNick() {
		switch err := s.Check(); {
		case errors.Is(err, propose.ErrUnsent):
			s.resetSession("the node is cut off")
		case err != nil:
			return retryAt, err
		case suspended:
			s.resetSession("the client is suspended")
		default:
			s.markIdleIfPassive()
			return retryAt, nil
		}
	}
	if health.Removed {
		return retryAt, s.Client().NodeRemovedError()
	}
	if !suspended {
		retryAt = time.Now().Add(loginRetryInterval)
	}
	return retryAt, nil
}

// markIdleIfPassive marks the session of a read-only command as idle. It marks each session ID once. The ID changes
// when the node loses its lease and attaches a new session.
func (s *Session) markIdleIfPassive() {
	if holds := s.Seat().Holds(); s.passive && holds.Attached && holds.Session != s.idle {
		s.idle = holds.Session
		s.MarkIdle()
	}
}
