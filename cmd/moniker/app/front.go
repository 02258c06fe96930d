package app

import (
	"net"
	"os"
	"slices"

	"moniker/cluster"
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/frontadapter"
	"moniker/cmd/moniker/node/monitor"
	"moniker/cmd/moniker/node/resources"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/sshfront"
	"moniker/sshfront/chat/calls/push"
	"moniker/sshfront/chat/host"
)

// newSSHServer returns the SSH server of a node.
func newSSHServer(p nodeDeps, n *cluster.Node, commands *admin.Commands) (*sshfront.Server, error) {
	balancers, err := config.ParseProxyNetworks(p.record.ProxyFrom)
	if err != nil {
		return nil, err
	}
	pushes := push.Options{
		URL: p.record.Push, Off: p.record.PushOff, Token: p.pushToken, Transport: p.pushTransport,
		CallText: p.record.PushText != "", ClusterID: p.record.Cluster, Reports: frontadapter.PushReports(n),
	}
	server, err := sshfront.New(sshfront.Config{
		HostKeys: p.hostKeys.Get, Admin: commands.Run, ClientMemory: resources.ClientMemoryBudget(),
		OpenFiles: resources.MaxOpenFiles(os.DirFS("/")), ProxyFrom: balancers,
		HostKeysChanged: p.hostKeys.Changes(),
		Config: host.Config{
			NodeName: p.record.Name, Cluster: frontadapter.Cluster(n), Archive: n.Archive(), Logger: p.log.Named("ssh"), Now: p.clock.Now,
			Push:   pushes,
			Health: func() host.Health { return frontadapter.Health(n) },
			Others: func(name, user string) []string { return sshCommandsForOtherNodes(n, p.record, name, user) },
		},
	})
	if err == nil {
		p.metrics.Add(func() []monitor.Metric {
			counts := server.Counts()
			own := pushes.Reports.OfVoters()[p.record.Name] // a non-voter has no report here, because it need not push
			return slices.Concat(monitor.SSHMetrics(counts), monitor.PushMetrics(counts, p.record.Push != ""), monitor.PushStateMetrics(own.State))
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
