package main

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/transport"
)

// nodeConfig configures a node that runs without the SSH front end. The node reads it from configFile in its data
// directory.
type nodeConfig struct {
	Name, Peer     string
	Bootstrap      bool
	Backfills      bool // the node starts without an archive, and its backfill is measured
	Key, Authority []byte
}

const (
	configFile   = "bench.json"
	benchCluster = "bench"
)

// startNodes starts a cluster of three nodes without SSH.
func startNodes(g *processGroup) error { return g.addNodes(3, nil) }

// addNodes starts count more nodes without SSH. seed is nil for a cluster without history.
func (g *processGroup) addNodes(count int, seed *initialClusterData) error {
	if g.authority == nil {
		authority, err := transport.NewAuthority(benchCluster, cryptorand.Reader)
		if err != nil {
			return err
		}
		if g.authority, err = authority.MarshalPEM(); err != nil {
			return err
		}
	}
	for range count {
		key, err := transport.NewNodeKey(cryptorand.Reader)
		if err != nil {
			return err
		}
		i := len(g.nodes)
		c := nodeConfig{Name: nodeName(i), Peer: g.peerAddr(i), Bootstrap: i == 0, Authority: g.authority}
		c.Backfills = i > 0 && seed != nil && seed.archiveDir == ""
		if c.Key, err = key.MarshalPEM(); err != nil {
			return err
		}
		text, err := json.Marshal(c)
		if err := errors.Join(err, os.Mkdir(g.dataDir(i), 0o700), os.WriteFile(filepath.Join(g.dataDir(i), configFile), text, 0o600)); err != nil {
			return err
		}
		if seed != nil {
			if err := seed.prepareDataDir(g.dataDir(i), id.Node(key.ID()), c); err != nil {
				return err
			}
		}
		if i > 0 {
			if _, err := g.nodes[0].call(fmt.Sprintf("admit %s %s %s", key.ID(), c.Name, c.Peer)); err != nil {
				return err
			}
		}
		if err := g.start("node", g.dataDir(i)); err != nil {
			return err
		}
	}
	return nil
}

// runNode is the main function of a child process that runs one node and generates load at the parent's request.
func runNode(dir string) error {
	var c nodeConfig
	text, err := os.ReadFile(filepath.Join(dir, configFile))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &c); err != nil {
		return err
	}
	n, err := openNode(dir, c)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	done := make(chan error, 1)
	all := commandHandlers{}
	if c.Backfills {
		all["fill-rate"] = withDurationArg(watchBackfill(n.Archive()))
	}
	go func() { done <- n.Run(ctx) }()
	if c.Backfills { // do not wait for Ready, which fires only after the backfill
		go serveParent(all)
		return <-done
	}
	select {
	case <-n.Ready():
	case err := <-done:
		return err
	}
	for _, set := range openSettings() {
		if err := checkAccepted(n.Propose(ctx, set)); err != nil {
			return err
		}
	}
	l := &loadGenerator{node: n, prefix: fmt.Sprint("u", os.Getpid(), "-")}
	l.poster = sync.OnceValues(l.claimNick)
	all["leads"], all["admit"] = l.handleLeaderCheck, l.handleAddMember
	all.addLoadCommands("claim", func() error { _, err := l.claimNick(); return err })
	post := func() error { return l.post(sampleMessage) }
	all.addLoadCommands("post", post)
	all.addOutageCommands(post)
	all.addArchiveCommands(n.Archive(), l.post)
	all.addRepairCommands(n.Archive())
	go serveParent(all)
	return <-done
}

func openNode(dir string, c nodeConfig) (*cluster.Node, error) {
	key, err := transport.ParseNodeKey(c.Key)
	if err != nil {
		return nil, err
	}
	authority, err := transport.ParseAuthority(c.Authority)
	if err != nil {
		return nil, err
	}
	cert, err := authority.Sign(key.Public(), c.Name)
	if err != nil {
		return nil, err
	}
	log := hclog.New(&hclog.LoggerOptions{Level: hclog.Off})
	disk, err := store.Open(dir, benchCluster+"/"+key.ID(), true, log)
	if err != nil {
		return nil, err
	}
	db, err := openArchive(dir)
	if err != nil {
		return nil, err
	}
	return cluster.New(cluster.Config{
		Name: c.Name, Cluster: benchCluster, Peer: c.Peer, Bootstrap: c.Bootstrap, Self: id.Node(key.ID()), Authority: authority,
		Port: func(removed, stranger func(string) bool) (*transport.Port, error) {
			return transport.NewPort(transport.Config{
				Network: transport.TCP{}, Addr: c.Peer, Denied: removed, IsUnknownPeer: stranger, Logger: log,
				Credentials: transport.Credentials{Key: key, Cert: cert, CA: authority.Cert(), ClusterID: benchCluster},
			})
		},
		Store: disk, Archive: db, Clock: cluster.SystemClock(), Random: rand.Uint64, Logger: log,
	})
}

// checkAccepted returns an error if a proposal failed or the state machine rejected it.
func checkAccepted(a fsm.Answer, err error) error {
	if err == nil && a.Code != fsm.OK {
		return fmt.Errorf("a command was refused: %v", a.Code)
	}
	return err
}

// loadGenerator proposes commands on a node. It sets no timeouts, because the parent process enforces them.
type loadGenerator struct {
	node       *cluster.Node
	prefix     string        // prefix of the generated nicknames
	identities atomic.Uint64 // number of identities created so far
	poster     func() (*cluster.Seat, error)
}

// handleLeaderCheck implements the "leads" command. It returns 1 if this node is the leader and three voters are
// reachable, and 0 otherwise.
func (l *loadGenerator) handleLeaderCheck(string) (float64, error) {
	status, voters := l.node.Status(context.Background()), 0
	for _, n := range status.Nodes {
		if n.Voter && n.Reachable {
			voters++
		}
	}
	if voters == 3 && status.Leader == l.node.Name() {
		return 1, nil
	}
	return 0, nil
}

// handleAddMember implements the "admit ID NAME ADDR" command, which adds a member to the cluster.
func (l *loadGenerator) handleAddMember(args string) (float64, error) {
	f, ctx := strings.Fields(args), context.Background()
	token, c, err := cluster.NewToken(member.Voter, time.Hour, "")
	if err != nil {
		return 0, err
	}
	return 0, errors.Join(checkAccepted(l.node.Propose(ctx, c)),
		checkAccepted(l.node.Propose(ctx, fsm.AddMember{Token: token.ID, Node: id.Node(f[0]), Name: f[1], Peer: f[2]})))
}

// claimNick claims a new nickname for a new identity.
func (l *loadGenerator) claimNick() (*cluster.Seat, error) {
	name := fmt.Sprint(l.prefix, l.identities.Add(1))
	seat := l.node.Open(id.Identity("SHA256:"+name), "", func() {})
	return seat, checkAccepted(seat.Claim(context.Background(), lease.Nick{Display: name, Key: name, Skeletons: [2]string{name, name}}))
}

// post posts a message in the lobby and waits until it is accepted.
func (l *loadGenerator) post(text string) error {
	seat, err := l.poster()
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	seat.Do(func(s id.Session, t id.Token) fsm.Command {
		return fsm.Post{Session: s, Token: t, Room: "#lobby", Text: text}
	}, func(a fsm.Answer, err error) { done <- checkAccepted(a, err) })
	return <-done
}
