package session

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/host"
)

// failing is a cluster whose seats are failingSeats.
type failing struct {
	Cluster
	err error
}

func (f failing) Open(who id.Identity, key id.Fingerprint, wake func()) Seat {
	return &failingSeat{f.Cluster.Open(who, key, wake), f.err}
}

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
			script := NewHost(Config{NodeName: "n2", Cluster: failing{r.cluster, first}}).NewClient(id.Fingerprint(idOf("ci")), "ci", &net.TCPAddr{})
			script.Identify()
			s, err := script.NewSender(t.Context(), "")
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 3*host.RetryPause+time.Millisecond) // it ends between two tries
			defer cancel()
			if _, err := s.Send(ctx, "#lobby", "hello"); !errors.Is(err, first) || errors.Is(err, wrong) {
				t.Errorf("the first try failed with %q, and Send returns %q", first, err)
			}
		})
	}
}
