package host

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/text/lang"
)

// loginRetryInterval is how often a command without a session checks whether it can log in.
const loginRetryInterval = time.Second

// CommandSession is the attachment of an exec command, which can run for days. The command has a session while its
// client is responsive and its node is serving, and gets a new session after an interruption. It is not safe for
// concurrent use.
type CommandSession struct {
	*Attachment
	Wake Signal // raised when the Keep method should be called or there may be new events

	passive bool       // the command only reads
	idle    id.Session // the session that was marked as idle
}

// NewCommandSession returns an attachment that is not logged in yet. A passive command only reads, so it does not
// make its user look active and can use any nickname. The caller must call End.
func (c *Client) NewCommandSession(passive bool) *CommandSession {
	s := &CommandSession{Wake: NewSignal(), passive: passive}
	s.Attachment = c.NewAttachment(clientkind.Command, s.Wake.Raise, s.Wake.Raise)
	return s
}

// End logs the client out.
func (s *CommandSession) End() { s.Leave("the command has ended") }

// Leave logs the client out and writes the given reason to the log.
func (s *CommandSession) Leave(reason string) {
	_ = s.Close(fsm.Finished, reason, s.client.host.Limits.Goodbye)
}

// resetSession ends the current session and opens a new seat for the next login.
func (s *CommandSession) resetSession(reason string) {
	s.Leave(reason)
	s.Reopen()
	s.RefreshAccess()
}

// Open logs the client in, unless it already has a session. Any error is an *End or wraps ErrUnsent.
func (s *CommandSession) Open(ctx context.Context) error {
	if s.HasNick() {
		return nil
	}
	if text := s.client.host.CutOffIn(s.client.Lang()); text != "" {
		return lang.New("%s: %s", text, ErrUnsent)
	}
	answer, err := s.Login(ctx, s.client.DefaultNick())
	if s.passive && (answer.Code == fsm.Taken || answer.Code == fsm.Unwanted || answer.Code == fsm.BadName) {
		_, err = s.Login(ctx, s.client.fallbackNick())
	}
	var end *End
	if _, invalid := chat.ParseNewNick(s.client.user); invalid != nil && errors.As(err, &end) && end.Code == fsm.BadName {
		end.Text = s.client.Lang().Error(invalid) // the cluster only saw an empty nickname
	}
	if errors.Is(err, ErrUnsent) {
		s.resetSession("no answer") // the cluster may still attach this seat
	}
	return err
}

// fallbackNickPrefix is the prefix of the generated nickname that a passive command claims if its default nickname is
// unavailable.
const fallbackNickPrefix = "reader-"

func isFallbackNick(key string) bool {
	digits, is := strings.CutPrefix(key, fallbackNickPrefix)
	return is && len(digits) == 6 && strings.Trim(digits, "0123456789") == ""
}

// fallbackNick returns the user's existing fallback nickname, or generates a new one. Messages are never sent under
// this nickname.
func (c *Client) fallbackNick() lease.Nick {
	name, _ := chat.ParseNewNick(fmt.Sprintf("%s%06d", fallbackNickPrefix, rand.N(1_000_000)))
	c.host.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(c.who) {
			if isFallbackNick(key) {
				name = st.Lease().Nick(key).Nick
			}
		}
	})
	return name
}

// Keep maintains the session. It logs out while the client is suspended or the node's health is Lost, and logs in
// again afterwards. If retryAt is not zero, the caller must call Keep again at that time even if Wake is not raised.
// An error means that the command must exit.
func (s *CommandSession) Keep(ctx context.Context, suspended bool) (retryAt time.Time, err error) {
	health := s.client.host.Health()
	if !s.HasNick() && !suspended && health.State == Serving {
		if err := s.Open(ctx); err != nil && !errors.Is(err, ErrUnsent) {
			return retryAt, err
		}
	}
	if s.HasNick() {
		switch err := s.Check(); {
		case errors.Is(err, ErrUnsent):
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
		return retryAt, s.client.nodeRemovedError()
	}
	if !suspended {
		retryAt = time.Now().Add(loginRetryInterval)
	}
	return retryAt, nil
}

// markIdleIfPassive marks the session of a read-only command as idle. It marks each session ID once. The ID changes
// when the node loses its lease and attaches a new session.
func (s *CommandSession) markIdleIfPassive() {
	if holds := s.Seat().Holds(); s.passive && holds.Attached && holds.Session != s.idle {
		s.idle = holds.Session
		s.MarkIdle()
	}
}
