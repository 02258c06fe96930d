package session

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/exec/cmdsession"
	"moniker/sshfront/slash"
)

// failingCluster is a cluster whose seats fail every command.
type failingCluster struct {
	host.Cluster
	err error
}

func (f failingCluster) Open(who id.Identity, key id.Fingerprint, wake func()) host.Seat {
	return &failingSeat{f.Cluster.Open(who, key, wake), f.err}
}

// failingSeat fails its first command with err, and all later ones with propose.ErrUnsent.
type failingSeat struct {
	host.Seat
	err error
}

func (s *failingSeat) Do(_ func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	done(fsm.Answer{}, s.err)
	s.err = propose.ErrUnsent
}

// openSender logs a client in as an exec command does. The returned function logs it out.
func openSender(t *testing.T, node *host.Host, c *host.Client) (s *cmdsession.Sender, end func()) {
	t.Helper()
	c.Identify()
	user := cmdsession.New(node, c, false)
	if err := user.Open(t.Context()); err != nil {
		user.End()
		t.Fatal(err)
	}
	return user.NewSender("", func(context.Context, time.Duration) error { return errors.New("unexpected slow mode") }), user.End
}

// A script may resend a message that is reported as unsent. If the first attempt may have succeeded, Send must
// therefore not return propose.ErrUnsent, even if a later retry fails with that error.
func TestMessageThatMayHaveBeenSentIsNotReportedAsUnsent(t *testing.T) {
	for first, wrong := range map[error]error{propose.ErrUnknown: propose.ErrUnsent, propose.ErrUnsent: propose.ErrUnknown} {
		withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
			node := NewHost(host.Config{NodeName: "n2", Cluster: failingCluster{r.cluster, first}, Archive: r.host.Archive})
			script := node.NewClient(id.Fingerprint(idOf("ci")), "ci", &net.TCPAddr{})
			s, end := openSender(t, node.Host, script)
			defer end()
			ctx, cancel := context.WithTimeout(t.Context(), 3*propose.RetryInterval+time.Millisecond) // The context expires between two attempts.
			defer cancel()
			if _, err := s.Send(ctx, "#lobby", "hello"); !errors.Is(err, first) || errors.Is(err, wrong) {
				t.Errorf("the first try failed with %q, and Send returns %q", first, err)
			}
		})
	}
}

func TestSenderRunsAllStepsOfChange(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		program := r.host.NewClient(id.Fingerprint(idOf("ci")), "ci", &net.TCPAddr{})
		s, end := openSender(t, r.host.Host, program)
		defer end()
		err := s.Do(t.Context(), func(actor chat.Actor) (chat.Change, error) {
			return slash.Parse("/private #new").Run(slash.Call{Actor: actor}).Change, nil
		})
		if created, _ := r.cluster.Leader.Rooms().Room("#new"); err != nil || !created.Private {
			t.Errorf("the room is %+v: %v", created, err)
		}
	})
}
