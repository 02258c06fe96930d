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
	"moniker/cluster/store"
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/metrics"
	"moniker/cmd/moniker/page"
	"moniker/cmd/moniker/socket"
	"moniker/transport"
)

// parts is what a node needs. Serve has it complete before it creates the node.
type parts struct {
	folder  *folder.Folder
	record  folder.Record
	keys    folder.Keys
	network transport.Network // its Listen returns the listener for --peer
	clock   cluster.Clock
	ssh     net.Listener
	metrics *metrics.Exporter
	scrape  net.Listener // for --metrics; nil: there is none
	out     *reporter
	log     hclog.Logger // out.log
	hints   []string     // addresses at which other members may be

	hostKeys *hostKeys
}

// Serve runs a node until ctx ends or the node must stop. It locks the folder and opens
// every port first, so that conflicts are reported at once. All goroutines have ended when
// it returns, unless one of them hangs: see awaitEnd.
func Serve(ctx context.Context, c Config) error { return withExitStatus(serve(ctx, c)) }

// withExitStatus turns every other error into a cli.Error with exit status Failed.
func withExitStatus(err error) error {
	var known *cli.Error
	if err == nil || errors.As(err, &known) {
		return err
	}
	var twin cluster.TwinError
	if errors.As(err, &twin) {
		return cli.Failf("A folder is one node and runs once. For another node, use an empty folder and a new token: moniker admin token create", "%s.", twin.Error())
	}
	var unusable *store.Error
	if errors.As(err, &unusable) {
		return cli.Failf(unusable.Do, "%s.", unusable.What)
	}
	if errors.Is(err, cluster.ErrRemoved) {
		return &cli.Error{
			Exit: cli.Removed, What: cluster.ErrRemoved.Error() + ".",
			Do: "To let this machine join again, use an empty folder and a new token: moniker admin token create",
		}
	}
	return cli.Failf("", "%s.", strings.TrimRight(err.Error(), "."))
}

func serve(ctx context.Context, c Config) (err error) {
	if err := c.Validate(); err != nil {
		return err
	}
	if err := folder.CheckUser(c.Dir, "serve --dir "+cli.QuoteArg(c.Dir), ""); err != nil {
		return err
	}
	if err := folder.FinishReplacing(c.Dir); err != nil {
		return err
	}
	was, known, err := folder.ReadRecord(c.Dir)
	if err != nil {
		return err
	}
	r, err := c.merge(was, known)
	if err != nil {
		return err
	}
	f, err := folder.Open(c.Dir, folder.Node)
	if err != nil {
		return err
	}
	defer f.Close()
	out, err := openReporter(c, f, r)
	if err != nil {
		return err
	}
	defer func() { out.close(err) }()
	ssh, err := listen(transport.TCP{}, r.SSH, "--ssh")
	if err != nil {
		return err
	}
	defer ssh.Close()
	peerNetwork, clock := c.networkAndClock()
	peer, err := listen(peerNetwork, r.Peer, "--peer")
	if err != nil {
		return err
	}
	network := &boundNetwork{Network: peerNetwork, l: peer}
	defer network.Close()
	var scrape net.Listener
	if r.Metrics != "" {
		if scrape, err = listen(transport.TCP{}, r.Metrics, "--metrics"); err != nil {
			return err
		}
		defer scrape.Close()
	}
	if c.Init && r.Cluster == "" && !r.Initialised {
		if err := checkNoClusterCalls(ctx, c, f, r, network, out); err != nil {
			return err
		}
	}
	p := parts{
		folder: f, network: network, clock: clock, ssh: ssh, metrics: metrics.New(), scrape: scrape, hostKeys: new(hostKeys),
		out: out, log: out.log,
	}
	if p.record, p.keys, err = enrol(ctx, c, f, r, network); err != nil {
		return err
	}
	f.Remove(folder.InitRefusedFile)
	if c.Init && r.Cluster != p.record.Cluster {
		p.log.Info("made a new cluster", "cluster", p.record.Cluster)
	}
	p.hints = c.othersToJoin(p.record)
	join, err := checkJoin(ctx, p.hints, p)
	if err != nil {
		return err
	}
	out.say("%s is starting: %s", p.record.Name, commandLine(c.Dir, p.record))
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

func (c Config) networkAndClock() (transport.Network, cluster.Clock) {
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
	backups := newBackups(p, node)
	commands := admin.New(node, node, admin.Config{
		Self: p.record.Name, Feed: node.Feed(), Stopping: sshCtx.Done(),
		Age:    func() time.Duration { return node.Health().Away },
		Backup: backups.write, BackupEnded: backups.ended,
		Logger: p.log.Named("admin"), FetchHostKeys: node.FetchHostKeys,
	})
	front, err := newFront(p, node, commands)
	if err != nil {
		return closeNode(node, err)
	}
	p.metrics.Handle("/", page.Handler(lookAtCluster(node, p.clock.Boot)))
	p.metrics.Handle("/healthz", alive(node))
	p.metrics.Handle("/readyz", readiness(node, sshCtx.Done()))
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
	nodeEnded := make(chan struct{})
	all.Go(func() {
		defer stopNode()
		frontErr = front.Serve(sshCtx, p.ssh)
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
		if joinErr = join.run(sshCtx, node.IsOnlyMember); joinErr != nil {
			stopSSH()
		}
	})
	all.Go(func() { backups.schedule(sshCtx) })
	all.Go(func() { recordLevel(operatorCtx, node, p) })
	all.Go(func() { systemd().follow(node, sshCtx.Done(), operatorCtx.Done()) })
	if p.scrape != nil {
		all.Go(func() {
			if err := p.metrics.Serve(operatorCtx, p.scrape); err != nil {
				p.log.Error("the metrics port failed", "error", err)
			}
		})
	}
	all.Go(func() {
		select {
		case <-node.Ready():
			host, port, _ := net.SplitHostPort(sshAddress(p.record))
			p.out.say("%s is ready: ssh -p %s %s", p.record.Name, port, host)
		case <-sshCtx.Done():
		}
	})
	<-nodeEnded
	if err := awaitEnd(&all); err != nil { // frontErr and joinErr may still be written
		return errors.Join(nodeErr, err)
	}
	return errors.Join(nodeErr, frontErr, joinErr)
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
