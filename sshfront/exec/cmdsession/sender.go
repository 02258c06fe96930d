package cmdsession

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/users"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/limit/ratelimit"
	"moniker/sshfront/text/fsmtime"
)

// Sender posts messages and applies other changes on behalf of an exec command. Its login and logout are not
// announced and do not affect the user's terminals. It is not safe for concurrent use.
//
// The errors of a Sender match host.Refusal with errors.As, or match ErrIdempotencyKeyReused or an error of package
// propose with errors.Is.
type Sender struct {
	Form    fsm.Form      // format of the messages
	Note    func() string // returns what a terminal would show after the last message or command; may be nil
	ReplyTo id.Event      // message that the first sent message replies to; may be zero
	Call    bool          // the first sent message asks for a call
	ToNick  string        // nickname that direct messages are addressed to while the partner owns it; may be empty

	SkippedFirst id.Event // the first message, if an earlier command has sent it and the cluster remembers that

	user           *Session
	pause          func(context.Context, time.Duration) error // called to wait out a room's slow mode
	idempotencyKey string                                     // chosen by the user; may be empty
	keys           *idempotencyKeys                           // nil until the Begin method has run
}

// NewSender returns a Sender that uses this session, which the caller must open and end. In a room in slow mode the
// sender calls wait, which must either sleep for the given duration and leave the session open, or return an error.
func (s *Session) NewSender(idempotencyKey string, wait func(context.Context, time.Duration) error) *Sender {
	return &Sender{user: s, pause: wait, idempotencyKey: idempotencyKey}
}

// Begin determines which messages an earlier command with the same idempotency key has sent, and returns how many
// Send will skip. The ahead sequence yields the first messages, and complete means that no more follow. If Begin is
// not called, Send decides from the first message alone. A different text under the same key is sent completely, unless
// it begins with all messages of the earlier text.
func (s *Sender) Begin(place string, ahead iter.Seq[string], complete bool) (skipped int) {
	var remembered []users.KeyedPost
	s.user.host.View(func(st *fsm.State) {
		p, _ := st.Users().Get(s.user.Client().Identity())
		remembered = p.KeyedPosts
	})
	s.keys = newIdempotencyKeys(s.idempotencyKey, place, remembered, ahead, complete)
	s.SkippedFirst = s.keys.findFirst(remembered)
	return s.keys.sent
}

// Behind checks, at the end of the input, that a retried command had all the messages of the earlier command with the
// same idempotency key. It returns ErrIdempotencyKeyReused if Send has skipped fewer messages than the earlier
// command sent, because the two texts must then differ.
func (s *Sender) Behind() error {
	if s.keys != nil && s.keys.number < s.keys.sent {
		return ErrIdempotencyKeyReused
	}
	return nil
}

// Nick returns the nickname that the messages are sent under.
func (s *Sender) Nick() string { return s.user.Nick().Display }

// Wait returns how long the rate limit delays the next message. It does not block.
func (s *Sender) Wait() time.Duration {
	if s.Behind() != nil {
		return 0
	}
	now := time.Now()
	if at := s.user.TakeRateToken(ratelimit.Write, now); !at.IsZero() {
		return at.Sub(now)
	}
	return 0
}

// Send posts a message to a place. The caller must first call Wait until it returns zero. Send returns the message
// ID, or zero if a command with the same idempotency key has already sent the message.
func (s *Sender) Send(ctx context.Context, place, text string) (id.Event, error) {
	if s.keys == nil {
		s.Begin(place, slices.Values([]string{text}), false)
	}
	messageKey, err := s.keys.next(text)
	if messageKey == "" {
		return id.Event{}, err
	}
	message := chat.Message{Text: text, Form: s.Form}
	if s.keys.number == 1 {
		message.ReplyTo = s.ReplyTo
		message.Call = s.Call
	}
	actor := s.user.Actor().WithPlace(place)
	actor.PartnerNick = cmp.Or(s.ToNick, actor.PartnerNick)
	change, err := actor.Post(message)
	if err != nil {
		return id.Event{}, host.Refusal(actor.Lang.Error(err))
	}
	for {
		switch a, err := s.user.applyWithRetries(ctx, messageKey, change); {
		case err != nil:
			return id.Event{}, err
		case a.Code == fsm.OK:
			s.Note = change.Note
			return a.Event, nil
		case a.Code == fsm.NotThere:
			return id.Event{}, host.Refusal(texts.RepliedMessageGone.In(actor.Lang))
		case a.Code != fsm.TooSoon || a.Refusal == nil:
			return id.Event{}, host.Refusal(s.user.Texts().Refused(a))
		default: // the room is in slow mode
			if err := s.pause(ctx, fsmtime.ToDuration(a.Refusal.Wait)); err != nil {
				return id.Event{}, err
			}
		}
	}
}

// Do performs an operation other than posting a message. Each step counts as one message against the rate limit.
func (s *Sender) Do(ctx context.Context, operation func(chat.Actor) (chat.Change, error)) error {
	if err := s.user.Client().Throttle(ctx, ratelimit.Write); err != nil {
		return err
	}
	change, err := operation(s.user.Actor())
	if err := change.Check(err); err != nil {
		return host.Refusal(s.user.Client().Lang().Error(err))
	}
	if change.Command == nil || change.NoOpReason != nil {
		return nil
	}
	for change.Command != nil {
		a, err := s.user.applyWithRetries(ctx, "", change)
		if err != nil {
			return err
		}
		step, ok := chat.Advance(change, a, s.user.Texts())
		if !ok {
			return host.Refusal(change.ExplainRefusal(s.user.Texts().Refused(a)))
		}
		if step.NextStep == nil {
			break
		}
		change, err = s.user.NextStep(step)
		if err != nil {
			return err
		}
	}
	s.Note = change.Note
	return nil
}
