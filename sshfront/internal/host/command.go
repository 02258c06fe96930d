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
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/lang"
)

// loginPause is how often a command without a session looks whether its node can give it one.
const loginPause = time.Second

// CommandSession is the attachment of a command, which can run for days. The command has a session
// while its client answers and its node serves, and gets a new one after an interruption. It belongs
// to one goroutine.
type CommandSession struct {
	*Attachment
	Wake Signal // is raised when Keep is due, and when there may be events

	passive bool       // the command only reads
	idle    id.Session // the session that was marked as idle
}

// NewCommandSession returns an attachment that has no session yet. A passive command only reads, so
// it does not make its user look active, and any name will do for it. The caller calls End.
func (c *Client) NewCommandSession(passive bool) *CommandSession {
	s := &CommandSession{Wake: NewSignal(), passive: passive}
	s.Attachment = c.Attach(Command, s.Wake.Raise, s.Wake.Raise)
	return s
}

// End logs the client out.
func (s *CommandSession) End() { s.Leave("the command has ended") }

// Leave is End with another reason for the log.
func (s *CommandSession) Leave(because string) {
	_ = s.Close(fsm.Finished, because, s.client.host.Limits.Goodbye)
}

// release gives up the session, and prepares for the next one.
func (s *CommandSession) release(because string) {
	s.Leave(because)
	s.Reopen()
	s.Look()
}

// Open logs the client in, unless it has a session. An error is an *End, or ErrUnsent by errors.Is.
func (s *CommandSession) Open(ctx context.Context) error {
	if s.Named() {
		return nil
	}
	if text := s.client.host.CutOffIn(s.client.Lang()); text != "" {
		return lang.New("%s: %s", text, ErrUnsent)
	}
	answer, err := s.Login(ctx, s.client.DefaultName())
	if s.passive && (answer.Code == fsm.Taken || answer.Code == fsm.Unwanted || answer.Code == fsm.BadName) {
		_, err = s.Login(ctx, s.client.spareName())
	}
	if errors.Is(err, ErrUnsent) {
		s.release("no answer") // the cluster may still attach this seat
	}
	return err
}

// sparePrefix begins the name of a passive command whose user has no other.
const sparePrefix = "reader-"

func isSpare(key string) bool {
	digits, is := strings.CutPrefix(key, sparePrefix)
	return is && len(digits) == 6 && strings.Trim(digits, "0123456789") == ""
}

// spareName returns the spare name that the user has, or a new one. No message is sent under it.
func (c *Client) spareName() lease.Nick {
	name, _ := ops.Name(fmt.Sprintf("%s%06d", sparePrefix, rand.N(1_000_000)))
	c.host.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(c.who) {
			if isSpare(key) {
				name = st.Lease().Name(key).Nick
			}
		}
	})
	return name
}

// Keep gives up the session while the client is suspended or the node has lost its names, and logs in
// when that is over. It returns when to call it again though Wake is not raised, or zero. An error
// means that the command has to end.
func (s *CommandSession) Keep(ctx context.Context, suspended bool) (again time.Time, err error) {
	health := s.client.host.Health()
	if !s.Named() && !suspended && health.Standing == Serving {
		if err := s.Open(ctx); err != nil && !errors.Is(err, ErrUnsent) {
			return again, err
		}
	}
	if s.Named() {
		switch err := s.Check(); {
		case errors.Is(err, ErrUnsent):
			s.release("the node is cut off")
		case err != nil:
			return again, err
		case suspended:
			s.release("the client is suspended")
		default:
			s.keepIdle()
			return again, nil
		}
	}
	if health.Removed {
		return again, &End{Cause: Unreachable, Text: s.client.Lang().Text("%s was removed from the cluster. Connect to another node.", s.client.host.NodeName)}
	}
	if !suspended {
		again = time.Now().Add(loginPause)
	}
	return again, nil
}

// keepIdle marks each session of a passive command as idle. A node that has lost its lease attaches a
// new one.
func (s *CommandSession) keepIdle() {
	if holds := s.Seat().Holds(); s.passive && holds.Attached && holds.Session != s.idle {
		s.idle = holds.Session
		s.MarkIdle()
	}
}
