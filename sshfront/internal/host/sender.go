package host

import (
	"context"
	"iter"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/people"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/ops"
)

// Sender acts in the cluster for a command without a terminal. Its login and logout are not
// announced, and the user's terminals stay as they are. It belongs to one goroutine.
//
// Its errors are a Refusal by errors.As, a result of Declined, or ErrOtherText, ErrUnsent or ErrUnknown by errors.Is.
type Sender struct {
	Form    fsm.Form      // of its messages
	Note    func() string // returns what a terminal would show after the last message or command; may be nil
	ReplyTo id.Event      // the message that the first one answers; may be zero

	user   *CommandSession
	pause  func(context.Context, time.Duration) error // waits in slow mode
	again  string                                     // the id that the user has chosen; may be empty
	series *series                                    // nil before Begin
}

// NewSender is Client.NewSender for a session that the caller opens and ends. In a room in slow mode
// the sender calls wait, which returns after the given time with the session open, or with an error.
func (s *CommandSession) NewSender(again string, wait func(context.Context, time.Duration) error) *Sender {
	return &Sender{user: s, pause: wait, again: again}
}

// Begin finds out which messages a command with the same id has sent, and returns how many Send will
// skip. ahead are the first messages, and all reports that no more follow. Without a call of Begin,
// the first message alone decides.
func (s *Sender) Begin(place string, ahead iter.Seq[string], all bool) (skipped int) {
	var remembered []people.Line
	c := s.user.client
	c.host.View(func(st *fsm.State) {
		p, _ := st.People().Get(c.who)
		remembered = p.Lines
	})
	s.series = newSeries(s.again, place, remembered, ahead, all)
	return s.series.sent
}

// Behind returns ErrOtherText if Send has skipped messages and not come to the last one that was sent
// before. At the end of the text, that means that they were others.
func (s *Sender) Behind() error {
	if s.series != nil && s.series.number < s.series.sent {
		return ErrOtherText
	}
	return nil
}

// Name returns the name that the messages are sent under.
func (s *Sender) Name() string { return s.user.name.Display }

// Wait returns how long the next message has to wait, because many were sent before.
func (s *Sender) Wait() time.Duration {
	if s.Behind() != nil {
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
	if s.series == nil {
		s.Begin(place, slices.Values([]string{text}), false)
	}
	line, err := s.series.next(text)
	if line == "" {
		return id.Event{}, err
	}
	message := ops.Message{Text: text, Form: s.Form}
	if s.series.number == 1 {
		message.ReplyTo = s.ReplyTo
	}
	actor := s.user.Actor().In(place)
	change, err := actor.Say(message)
	if err != nil {
		return id.Event{}, Refusal(actor.Lang.Error(err))
	}
	for {
		switch a, err := s.user.Do(ctx, s.user.Wake, line, change); {
		case err != nil:
			return id.Event{}, err
		case a.Code == fsm.OK:
			s.Note = change.Note
			return a.Event, nil
		case a.Code == fsm.NotThere:
			return id.Event{}, Refusal(actor.Lang.Text("The message that you reply to is not here any more."))
		case a.Code != fsm.TooSoon || a.Refusal == nil:
			return id.Event{}, Refusal(s.user.Texts().Refused(a))
		default: // the room is in slow mode
			if err := s.pause(ctx, fsmtime.ToDuration(a.Refusal.Wait)); err != nil {
				return id.Event{}, err
			}
		}
	}
}

// Do does an operation other than a message. It costs a line.
func (s *Sender) Do(ctx context.Context, operation func(ops.Actor) (ops.Change, error)) error {
	if err := s.user.client.Throttle(ctx, Line); err != nil {
		return err
	}
	change, err := operation(s.user.Actor())
	if err := change.Check(err); err != nil {
		return Refusal(s.user.client.Lang().Error(err))
	}
	if change.Command == nil || change.Needless != nil {
		return nil
	}
	a, err := s.user.Do(ctx, s.user.Wake, "", change)
	if err == nil && a.Code != fsm.OK {
		return Refusal(s.user.Texts().Refused(a))
	}
	if err == nil {
		s.Note = change.Note
	}
	return err
}
