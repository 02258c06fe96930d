package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"

	"moniker/cluster"
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/memlimit"
	"moniker/cmd/moniker/internal/monitor"
	"moniker/cmd/moniker/metrics"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/sshfront"
	"moniker/sshfront/session"
)

// newFront returns the SSH server of a node.
func newFront(p parts, n *cluster.Node, commands *admin.Commands) (*sshfront.Server, error) {
	balancers, err := config.ParseBalancers(p.record.ProxyFrom)
	if err != nil {
		return nil, err
	}
	server, err := sshfront.New(sshfront.Config{
		HostKeys: p.hostKeys.Get, Admin: commands.Run, ClientMemory: memlimit.ClientMemory(), OpenFiles: memlimit.OpenFiles(os.DirFS("/")), ProxyFrom: balancers,
		HostKeysChanged: p.hostKeys.Changes(),
		Config: session.Config{
			NodeName: p.record.Name, Cluster: frontCluster{n}, Archive: n.Archive(), Logger: p.log.Named("ssh"), Now: p.clock.Now,
			Health: func() session.Health { return frontHealth(n.Health()) },
			Others: func(name, user string) []string { return otherNodes(n, p.record, name, user) },
		},
	})
	if err == nil {
		p.metrics.Add(func() []metrics.Metric { return monitor.FrontMetrics(server.Counts()) })
	}
	return server, err
}

// otherNodes returns the ssh commands that reach the other nodes. A demo's ssh_config finds
// the key by the user name of the login, which may differ from the current name. Nodes behind one
// load balancer have the same address, which is listed once.
func otherNodes(n admin.Node, self folder.Record, name, user string) []string {
	var commands []string
	n.View(func(s *fsm.State) {
		for _, m := range s.Members().Members() {
			host, port, err := net.SplitHostPort(m.SSH)
			switch {
			case m.ID == id.Node(self.Node) || m.Role == member.Removed || err != nil:
			case self.SSHConfig != "":
				commands = append(commands, "ssh -F "+cli.QuoteArg(self.SSHConfig)+" "+user+"@"+m.Name)
			default:
				if command := "ssh -p " + port + " " + name + "@" + host; !slices.Contains(commands, command) {
					commands = append(commands, command)
				}
			}
		}
	})
	return commands
}

// The types below adapt a cluster.Node to the interfaces of sshfront, which must not import
// cluster.

func frontHealth(h cluster.Health) session.Health {
	standings := [...]session.Standing{
		cluster.Starting: session.Starting, cluster.Serving: session.Serving, cluster.Waiting: session.Waiting,
		cluster.ReadOnly: session.ReadOnly, cluster.Lost: session.Lost,
	}
	return session.Health{Standing: standings[h.Standing], For: h.For, Away: h.Away, Removed: h.Removed, Leader: h.Leader}
}

type frontCluster struct{ *cluster.Node }

func (c frontCluster) Open(who id.Identity, key id.Fingerprint, wake func()) session.Seat {
	return frontSeat{c.Node.Open(who, key, wake)}
}

func (c frontCluster) Propose(ctx context.Context, command fsm.Command) (fsm.Answer, error) {
	a, err := c.Node.Propose(ctx, command)
	return a, frontError(err)
}

func (c frontCluster) Feed() session.Feed { return c.Node.Feed() }

type frontSeat struct{ *cluster.Seat }

func (s frontSeat) Take(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	a, err := s.Seat.Take(ctx, n)
	return a, frontError(err)
}

func (s frontSeat) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	s.Seat.Do(build, func(a fsm.Answer, err error) { done(a, frontError(err)) })
}

func (s frontSeat) Leave(ctx context.Context, how fsm.Parting) (fsm.Answer, error) {
	a, err := s.Seat.Leave(ctx, how)
	return a, frontError(err)
}

func (s frontSeat) Holds() session.Holding { return session.Holding(s.Seat.Holds()) }

// frontError turns an error of cluster into one that sshfront distinguishes.
func frontError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrDiskFull):
		return fmt.Errorf("%w: %w", session.ErrUnsent, session.ErrDiskFull)
	case errors.Is(err, cluster.ErrBusy):
		return fmt.Errorf("%w: %w", session.ErrUnsent, session.ErrBusy)
	case errors.Is(err, cluster.ErrUnsent), errors.Is(err, cluster.ErrNoLeader):
		return fmt.Errorf("%w: %w", session.ErrUnsent, err)
	}
	return fmt.Errorf("%w: %w", session.ErrUnknown, err)
}
