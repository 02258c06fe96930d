package app

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // so that users' time zones are known on every machine

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/lineage"
	"moniker/cmd/moniker/internal/memlimit"
	"moniker/cmd/moniker/internal/monitor"
	"moniker/cmd/moniker/internal/nodebackup"
	"moniker/cmd/moniker/internal/nodekeys"
	"moniker/cmd/moniker/internal/nodelog"
	"moniker/cmd/moniker/metrics"
	"moniker/cmd/moniker/page"
	"moniker/cmd/moniker/socket"
	"moniker/fsm"
	"moniker/sshfront"
	"moniker/transport"
)

// parts is what a node needs. Serve has it complete before it creates the node.
type parts struct {
	folder  *folder.Folder
	record  folder.Record
	keys    folder.Keys
	network transport.Network // its Listen returns the listener for --peer
	clock   cluster.Clock
	ssh     net.Listener        // nil: it is opened when the node admits users
	secret  transport.JoinToken // that the nodes share; may be zero
	metrics *metrics.Exporter
	scrape  net.Listener // for --metrics; nil: there is none
	out     *nodelog.Reporter
	log     hclog.Logger // out.log
	hints   []string     // addresses at which other members may be

	hostKeys *nodekeys.HostKeys
}

// Serve runs a node until ctx ends or the node must stop. It locks the folder and opens
// every port first, so that conflicts are reported at once. All goroutines have ended when
// it returns, unless one of them hangs: see awaitEnd.
func Serve(ctx context.Context, c Config) error {
	return clierror.WithExitStatus(serve(ctx, config.Config(c)))
}

func serve(ctx context.Context, c config.Config) (err error) {
	if err := c.Validate(); err != nil {
		return err
	}
	if err := folder.CheckUser(c.Dir, c.AsCommand(), ""); err != nil {
		return err
	}
	if err := folder.FinishReplacing(c.Dir); err != nil {
		return err
	}
	was, known, err := folder.ReadRecord(c.Dir)
	if err != nil {
		return err
	}
	r, err := c.Merge(was, known)
	if err != nil {
		return err
	}
	warnings, err := config.CheckPlaceholders(was, r)
	if err != nil {
		return err
	}
	f, err := folder.Open(c.Dir, folder.Node)
	if err != nil {
		return err
	}
	defer f.Close()
	out, err := nodelog.Open(c, f, r)
	if err != nil {
		return err
	}
	defer func() { out.Close(err) }()
	for _, warning := range warnings {
		out.Log.Warn(warning)
	}
	if lacks := c.DroppedOptions(was, r); len(lacks) > 0 {
		out.Log.Warn("options of the last start do not count, because a command line with --peers is complete: " + strings.Join(lacks, " "))
	}
	return withPeersAdvice(serveFolder(ctx, c, f, was, r, out), r)
}

// serveFolder runs the node of an open folder. was is the record of its last start, and r that of this one.
func serveFolder(ctx context.Context, c config.Config, f *folder.Folder, was, r folder.Record, out *nodelog.Reporter) error {
	secret, err := c.SecretForStart(r, out.Log)
	if err != nil {
		return err
	}
	ssh, err := listen(transport.TCP{}, r.SSH, "--ssh")
	if err != nil {
		return err
	}
	defer ssh.Close()
	warnOfLoopback(out.Log, ssh, r.SSH, "--ssh")
	if r.Peers != "" { // the node may wait for long, and clients and load balancers should pass it over
		ssh.Close()
		ssh = nil
	}
	peerNetwork, clock := networkAndClock(c)
	peer, err := listen(peerNetwork, r.Peer, "--peer")
	if err != nil {
		return err
	}
	warnOfLoopback(out.Log, peer, r.Peer, "--peer")
	network := &boundNetwork{Network: peerNetwork, l: peer}
	defer network.Close()
	p := parts{
		folder: f, network: network, clock: clock, ssh: ssh, secret: secret.Token, metrics: metrics.New(), hostKeys: nodekeys.NewHostKeys(),
		out: out, log: out.Log,
	}
	scrape, err := listenForMetrics(r)
	if err != nil {
		return err
	}
	defer closeIfOpen(scrape)
	warnOfLoopback(out.Log, scrape, r.Metrics, "--metrics")
	waiting := &standby{name: r.Name, out: out}
	enrol := func() (err error) {
		p.record, p.keys, err = enrolment{config: c, folder: f, was: was, network: network, secret: secret, standby: waiting}.enrol(ctx, r)
		return err
	}
	if config.IsNew(r) && (c.HasPeers() || (c.Init && c.InitWait > 0)) {
		if err = waiting.during(ctx, f, scrape, enrol); err == nil {
			scrape, err = listenForMetrics(r)
			defer closeIfOpen(scrape)
		}
	} else {
		err = enrol()
	}
	if errors.Is(err, context.Canceled) { // it was stopped while it waited for its peers
		return nil
	} else if err != nil {
		return err
	}
	p.scrape = scrape
	f.Remove(folder.InitRefusedFile)
	if p.record.Founder && r.Cluster != p.record.Cluster {
		p.log.Info("made a new cluster", "cluster", p.record.Cluster)
	}
	p.hints = c.OthersToJoin(p.record)
	join, err := checkJoin(ctx, p.hints, p)
	if err != nil {
		return err
	}
	out.Announce("%s is starting: %s", p.record.Name, config.CommandLine(c.Dir, p.record))
	return markRemoved(f, run(ctx, p, join))
}

// markRemoved creates a file in the folder if err says that the node was removed from its
// cluster. A demo looks for the file.
func markRemoved(f *folder.Folder, err error) error {
	if errors.Is(err, cluster.ErrRemoved) {
		return errors.Join(err, f.Write(folder.RemovedFile, nil))
	}
	return err
}

func networkAndClock(c config.Config) (transport.Network, cluster.Clock) {
	network, clock := c.Network, c.Clock
	if network == nil {
		network = transport.TCP{}
	}
	if clock == nil {
		clock = cluster.SystemClock()
	}
	return network, clock
}

// run runs the node and its servers. The SSH server stops first, while the node can still
// report to the cluster that its users left. The node stops next. The local socket and the
// metrics stop last, so that operators can follow the end.
func run(ctx context.Context, p parts, join *joinCheck) error {
	node, err := newNode(&p)
	if err != nil {
		return err
	}
	sshCtx, stopSSH := context.WithCancel(ctx)
	defer stopSSH()
	backups := nodebackup.New(node, nodebackup.Config{Folder: p.folder, Record: p.record, Release: buildVersion(), Now: p.clock.Now, Logger: p.log.Named("backup")})
	p.metrics.Add(func() []metrics.Metric { return monitor.BackupMetrics(backups.Counts()) })
	commands := admin.New(node, node, admin.Config{
		Archive: node.Archive(), Stored: node.Archive().Stored(),
		Self: p.record.Name, Feed: node.Feed(), Stopping: sshCtx.Done(), Ready: node.Ready(),
		Age:    func() time.Duration { return node.Health().Away },
		Backup: backups.WriteState, BackupAll: backups.WriteAll, BackupEnded: backups.RecordResult,
		Logger: p.log.Named("admin"), FetchHostKeys: node.FetchHostKeys, Secret: p.secret.Fingerprint(),
		Repairer: node.Archive(), Spool: backups.Spool,
		Ancestors: func() []string { return lineage.Load(p.folder) },
	})
	front, err := newFront(p, node, commands)
	if err != nil {
		return closeNode(node, err)
	}
	p.metrics.Handle("/", page.Handler(monitor.StatusPage(node, p.clock.Boot)))
	p.metrics.Handle("/healthz", monitor.Liveness(node))
	p.metrics.Handle("/readyz", monitor.Readiness(node, sshCtx.Done()))
	local, err := socket.Listen(p.folder)
	if err != nil {
		return closeNode(node, err)
	}
	nodeCtx, stopNode := context.WithCancel(context.WithoutCancel(ctx))
	defer stopNode()
	operatorCtx, stopOperators := context.WithCancel(context.WithoutCancel(ctx))
	defer stopOperators()

	var all sync.WaitGroup
	var frontErr, nodeErr, joinErr error
	nodeEnded, listening := make(chan struct{}), make(chan struct{})
	all.Go(func() {
		defer stopNode()
		frontErr = serveUsers(sshCtx, p, node, front, listening)
	})
	all.Go(func() {
		defer stopOperators()
		defer stopSSH() // the node may end by itself
		defer close(nodeEnded)
		nodeErr = node.Run(nodeCtx)
	})
	all.Go(func() {
		if err := (socket.Server{Run: commands.RunLocal, Ready: node.Ready()}).Serve(operatorCtx, local); err != nil {
			p.log.Error("the local socket failed: admin commands work only over SSH", "error", err)
		}
	})
	all.Go(func() {
		joinErr = join.run(sshCtx, node.IsOnlyMember)
		if joinErr != nil {
			stopSSH()
		}
	})
	all.Go(func() { backups.RunSchedule(sshCtx) })
	all.Go(func() { memlimit.TrimWhenIdle(sshCtx, func() int64 { return node.Counts().Messages }) })
	all.Go(func() { rememberAncestors(sshCtx, node, p) })
	all.Go(func() { recordLevel(operatorCtx, node, p) })
	all.Go(func() { monitor.NotifySystemd(node, sshCtx.Done(), operatorCtx.Done()) })
	if p.scrape != nil {
		all.Go(func() {
			if err := p.metrics.Serve(operatorCtx, p.scrape); err != nil {
				p.log.Error("the metrics port failed", "error", err)
			}
		})
	}
	all.Go(func() {
		if await(sshCtx, listening) && await(sshCtx, node.Ready()) {
			sayReady(p, node)
		}
	})
	<-nodeEnded
	if err := awaitEnd(&all); err != nil { // frontErr and joinErr may still be written
		return errors.Join(nodeErr, err)
	}
	return errors.Join(nodeErr, frontErr, joinErr)
}

// serveUsers runs the SSH server from when the node admits users until ctx ends. It closes listening when
// the port is open.
func serveUsers(ctx context.Context, p parts, node *cluster.Node, front *sshfront.Server, listening chan<- struct{}) (err error) {
	if p.ssh == nil {
		if !await(ctx, node.Admits()) {
			return nil
		}
		if p.ssh, err = listen(transport.TCP{}, p.record.SSH, "--ssh"); err != nil {
			return err
		}
	}
	close(listening)
	return front.Serve(ctx, p.ssh)
}

// await reports whether done is closed before ctx ends.
func await(ctx context.Context, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// endWithin is the time that everything else has to end after the node has ended.
const endWithin = 5 * time.Second

var errHangs = errors.New("parts of the node are still running, probably because the disk hangs")

// awaitEnd waits for all, and returns errHangs if that takes longer than endWithin. The
// process ends then, and the goroutines with it.
func awaitEnd(all *sync.WaitGroup) error {
	ended := make(chan struct{})
	go func() {
		all.Wait()
		close(ended)
	}()
	late := time.NewTimer(endWithin)
	defer late.Stop()
	select {
	case <-ended:
		return nil
	case <-late.C:
		return errHangs
	}
}

// closeNode closes the ports and stores of a node that never ran, and returns why.
func closeNode(node *cluster.Node, why error) error {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return errors.Join(why, node.Run(ended))
}

// sayReady reports how to log in. A single server adds the first steps for its owner.
func sayReady(p parts, node *cluster.Node) {
	host, port, _ := net.SplitHostPort(config.SSHAddress(p.record))
	p.out.Announce("%s is ready: ssh -p %s %s", p.record.Name, port, host)
	if !node.IsOnlyMember() || p.record.Peers != "" {
		return
	}
	if login := config.RemoteLogin(p.record, config.HostName()); login != "" {
		p.out.Announce("From other machines: %s", login)
	}
	operators := fsm.Query(node.View, func(s *fsm.State) int { return s.Members().OperatorsLen() })
	if operators == 0 {
		p.out.Announce("To become an operator, with your public key: moniker admin --dir %s operator add ~/.ssh/id_ed25519.pub", cli.QuoteArg(p.folder.Dir()))
	}
}
