package session

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
)

// failingSeat fails its first command with err, and all later ones with ErrUnsent.
type failingSeat struct {
	Seat
	err error
}

func (s *failingSeat) Do(_ func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	done(fsm.Answer{}, s.err)
	s.err = ErrUnsent
}

// A script may repeat a message that was not sent. So a retry that is not sent must not hide that
// the first try may have been.
func TestMessageThatMayHaveBeenSentIsNotReportedAsUnsent(t *testing.T) {
	for first, wrong := range map[error]error{ErrUnknown: ErrUnsent, ErrUnsent: ErrUnknown} {
		lagTest(t, func(t *testing.T, r *run, _ *user) {
			script := r.host.NewClient(id.Fingerprint(idOf("ci")), "ci", &net.TCPAddr{})
			script.Identify()
			s, err := script.NewSender(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			s.seat = &failingSeat{Seat: s.seat, err: first}
			ctx, cancel := context.WithTimeout(t.Context(), 3*againPause+time.Millisecond) // it ends between two tries
			defer cancel()
			if _, err := s.Send(ctx, "#lobby", "hello"); !errors.Is(err, first) || errors.Is(err, wrong) {
				t.Errorf("the first try failed with %q, and Send returns %q", first, err)
			}
		})
	}
}
