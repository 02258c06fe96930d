package host

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
)

const senderIDLen = 16

// Sender acts in the cluster for a command without a terminal. Its login and logout are not
// announced, and the user's terminals stay as they are. It belongs to one goroutine.
//
// Its errors are a Refusal by errors.As, or ErrUnsent or ErrUnknown by errors.Is.
type Sender struct {
	user   *CommandSession
	pause  func(context.Context, time.Duration) error // waits in slow mode
	id     string                                     // begins the ids of its messages
	number int                                        // of the last message
	sent   int                                        // the last message that a command with the same id has sent
}

// NewSender logs the client in. If that fails, there is nothing to close. again is an id that the
// user has chosen for all messages of the command, so that a repeated command sends none of them
// twice; it may be empty.
func (c *Client) NewSender(ctx context.Context, again string) (*Sender, error) {
	user := c.NewCommandSession(false)
	if err := user.Open(ctx); err != nil {
		user.End()
		return nil, err
	}
	return user.NewSender(again, func(ctx context.Context, d time.Duration) error {
		if !pause(ctx, d, nil) {
			return ErrUnsent
		}
		return nil
	}), nil
}

// NewSender is Client.NewSender for a session that the caller opens and ends. In a room in slow mode
// the sender calls wait, which returns after the given time with the session open, or with an error.
func (s *CommandSession) NewSender(again string, wait func(context.Context, time.Duration) error) *Sender {
	to := &Sender{user: s, pause: wait, id: rand.Text()[:senderIDLen]}
	if again != "" {
		to.repeats(again)
	}
	return to
}

// repeats gives the messages ids that are the same in each command with the id again, and finds out
// how many of them were sent. The cluster remembers only the last ones.
func (s *Sender) repeats(again string) {
	sum := sha256.Sum256([]byte(again))
	s.id = hex.EncodeToString(sum[:])[:senderIDLen]
	c := s.user.client
	c.host.View(func(st *fsm.State) {
		p, _ := st.People().Get(c.who)
		for _, l := range p.Lines {
			if number, ours := strings.CutPrefix(l.ID, s.id+"-"); ours {
				n, _ := strconv.Atoi(number)
				s.sent = max(s.sent, n)
			}
		}
	})
}

// Close logs the client out.
func (s *Sender) Close() { s.user.End() }

// Name returns the name that the messages are sent under.
func (s *Sender) Name() string { return s.user.name.Display }

// Wait returns how long the next message has to wait, because many were sent before.
func (s *Sender) Wait() time.Duration {
	if s.number < s.sent {
		return 0
	}
	now := time.Now()
	if at := s.user.Wait(Line, now); !at.IsZero() {
		return at.Sub(now)
	}
	return 0
}

// Send sends a message to a place, after Wait has returned zero. It returns the event, or zero if a
// command with the same id has sent the message before.
func (s *Sender) Send(ctx context.Context, place, text string) (id.Event, error) {
	if s.number++; s.number <= s.sent {
		return id.Event{}, nil
	}
	call := s.user.Call(place)
	call.View(func(st *fsm.State) { call.With = chat.With(st, place, call.Who) })
	out := chat.Say(call, text, false)
	if out.Refused {
		return id.Event{}, Refusal(out.Answer)
	}
	for {
		switch a, err := s.user.Do(ctx, s.user.Wake, s.id+"-"+strconv.Itoa(s.number), out.Propose); {
		case err != nil:
			return id.Event{}, err
		case a.Code == fsm.OK:
			return a.Event, nil
		case a.Code != fsm.TooSoon || a.Refusal == nil:
			return id.Event{}, Refusal(s.user.Texts().Refused(a))
		default: // the room is in slow mode
			if err := s.pause(ctx, time.Duration(a.Refusal.Wait)*time.Microsecond); err != nil {
				return id.Event{}, err
			}
		}
	}
}

// Run runs a slash command that changes something. It costs a line.
func (s *Sender) Run(ctx context.Context, line string) error {
	if err := s.user.client.Throttle(ctx, Line); err != nil {
		return err
	}
	out := chat.Parse(line).Run(s.user.Call(""))
	if out.Refused {
		return Refusal(out.Answer)
	}
	if out.Propose == nil {
		return nil
	}
	a, err := s.user.Do(ctx, s.user.Wake, "", out.Propose)
	if err == nil && a.Code != fsm.OK {
		return Refusal(s.user.Texts().Refused(a))
	}
	return err
}
