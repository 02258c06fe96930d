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
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/monitor"
	"moniker/cmd/moniker/node/resources"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
)

// newSSHServer returns the SSH server of a node.
func newSSHServer(p nodeDeps, n *cluster.Node, commands *admin.Commands) (*sshfront.Server, error) {
	balancers, err := config.ParseProxyNetworks(p.record.ProxyFrom)
	if err != nil {
		return nil, err
	}
	server, err := sshfront.New(sshfront.Config{
		HostKeys: p.hostKeys.Get, Admin: commands.Run, ClientMemory: resources.ClientMemoryBudget(),
		OpenFiles: resources.MaxOpenFiles(os.DirFS("/")), ProxyFrom: balancers,
		HostKeysChanged: p.hostKeys.Changes(),
		Config: host.Config{
			NodeName: p.record.Name, Cluster: clusterAdapter{n}, Archive: n.Archive(), Logger: p.log.Named("ssh"), Now: p.clock.Now,
			PushURL: p.record.Push, PushToken: p.pushToken, PushTransport: p.pushTransport,
			Health: func() host.Health { return toSessionHealth(n.Health()) },
			Others: func(name, user string) []string { return sshCommandsForOtherNodes(n, p.record, name, user) },
		},
	})
	if err == nil {
		p.metrics.Add(func() []monitor.Metric {
			counts := server.Counts()
			return append(monitor.SSHMetrics(counts), monitor.PushMetrics(counts, p.record.Push != "")...)
		})
	}
	return server, err
}

// sshCommandsForOtherNodes returns the ssh commands with which a user can connect to the other nodes. In a demo, the
// commands use the SSH login name instead of the current nickname, because the demo's ssh_config selects the key by
// login name. An address that several nodes share behind a load balancer is listed once.
func sshCommandsForOtherNodes(n admin.Node, self datadir.Record, name, user string) []string {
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

func toSessionHealth(h cluster.Health) host.Health {
	standings := [...]host.Standing{
		cluster.Starting: host.Starting, cluster.Serving: host.Serving, cluster.Waiting: host.Waiting,
		cluster.ReadOnly: host.ReadOnly, cluster.Lost: host.Lost,
	}
	return host.Health{Standing: standings[h.Standing], For: h.For, Away: h.Away, Removed: h.Removed, Leader: h.Leader, DiskStalled: h.DiskStalled}
}

type clusterAdapter struct{ *cluster.Node }

func (c clusterAdapter) Open(identity id.Identity, key id.Fingerprint, wake func()) host.Seat {
	return seatAdapter{c.Node.Open(identity, key, wake)}
}

func (c clusterAdapter) Propose(ctx context.Context, command fsm.Command) (fsm.Answer, error) {
	a, err := c.Node.Propose(ctx, command)
	return a, toSessionError(err)
}

func (c clusterAdapter) Feed() host.Feed { return c.Node.Feed() }

type seatAdapter struct{ *cluster.Seat }

func (s seatAdapter) Take(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	a, err := s.Seat.Take(ctx, n)
	return a, toSessionError(err)
}

func (s seatAdapter) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	s.Seat.Do(build, func(a fsm.Answer, err error) { done(a, toSessionError(err)) })
}

func (s seatAdapter) Leave(ctx context.Context, how fsm.Parting) (fsm.Answer, error) {
	a, err := s.Seat.Leave(ctx, how)
	return a, toSessionError(err)
}

func (s seatAdapter) Holds() host.Holding { return host.Holding(s.Seat.Holds()) }

// toSessionError translates an error from package cluster into one of the errors that package session defines.
func toSessionError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrDiskFull):
		return fmt.Errorf("%w: %w", host.ErrUnsent, host.ErrDiskFull)
	case errors.Is(err, cluster.ErrBusy):
		return fmt.Errorf("%w: %w", host.ErrUnsent, host.ErrBusy)
	case errors.Is(err, cluster.ErrUnsent), errors.Is(err, cluster.ErrNoLeader):
		return fmt.Errorf("%w: %w", host.ErrUnsent, err)
	}
	return fmt.Errorf("%w: %w", host.ErrUnknown, err)
}
