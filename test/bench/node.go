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

// nodeConfig is what a node without SSH reads from the file configFile in its folder.
type nodeConfig struct {
	Name, Peer     string
	Found          bool
	Fills          bool // it is measured while it fills its archive
	Key, Authority []byte
}

const (
	configFile   = "bench.json"
	benchCluster = "bench"
)

// startNodes starts a cluster of three nodes without SSH.
func startNodes(g *group) error { return g.addNodes(3, nil) }

// addNodes starts so many nodes without SSH. past is nil for a new cluster.
func (g *group) addNodes(count int, past *restored) error {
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
		c := nodeConfig{Name: nodeName(i), Peer: g.peerAddr(i), Found: i == 0, Authority: g.authority}
		c.Fills = i > 0 && past != nil && past.archive == ""
		if c.Key, err = key.MarshalPEM(); err != nil {
			return err
		}
		text, err := json.Marshal(c)
		if err := errors.Join(err, os.Mkdir(g.folder(i), 0o700), os.WriteFile(filepath.Join(g.folder(i), configFile), text, 0o600)); err != nil {
			return err
		}
		if past != nil {
			if err := past.prepare(g.folder(i), id.Node(key.ID()), c); err != nil {
				return err
			}
		}
		if i > 0 {
			if _, err := g.nodes[0].ask(fmt.Sprintf("admit %s %s %s", key.ID(), c.Name, c.Peer)); err != nil {
				return err
			}
		}
		if err := g.start("node", g.folder(i)); err != nil {
			return err
		}
	}
	return nil
}

// runNode runs a child process with one node, which produces load on command.
func runNode(dir string) error {
	var c nodeConfig
	text, err := os.ReadFile(filepath.Join(dir, configFile))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &c); err != nil {
		return err
	}
	n, err := open(dir, c)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	done := make(chan error, 1)
	all := commands{}
	if c.Fills {
		all["fill-rate"] = timed(watchFilling(n.Archive()))
	}
	go func() { done <- n.Run(ctx) }()
	if c.Fills { // it is ready only when it has copied everything
		go obey(all)
		return <-done
	}
	select {
	case <-n.Ready():
	case err := <-done:
		return err
	}
	for _, limit := range wideLimits() {
		if err := accepted(n.Propose(ctx, limit)); err != nil {
			return err
		}
	}
	l := &load{node: n, prefix: fmt.Sprint("u", os.Getpid(), "-")}
	l.poster = sync.OnceValues(l.claim)
	all["leads"], all["admit"] = l.leads, l.admit
	all.addLoad("claim", func() error { _, err := l.claim(); return err })
	post := func() error { return l.post(sentence) }
	all.addLoad("post", post)
	all.addGap(post)
	all.addArchive(n.Archive(), l.post)
	all.addRepair(n.Archive())
	go obey(all)
	return <-done
}

func open(dir string, c nodeConfig) (*cluster.Node, error) {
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
		Name: c.Name, Cluster: benchCluster, Peer: c.Peer, Found: c.Found, Self: id.Node(key.ID()), Authority: authority,
		Port: func(removed, stranger func(string) bool) (*transport.Port, error) {
			return transport.NewPort(transport.Config{
				Network: transport.TCP{}, Addr: c.Peer, Denied: removed, Stranger: stranger, Logger: log,
				Credentials: transport.Credentials{Key: key, Cert: cert, CA: authority.Cert(), ClusterID: benchCluster},
			})
		},
		Store: disk, Archive: db, Clock: cluster.SystemClock(), Random: rand.Uint64, Logger: log,
	})
}

// accepted turns a refusal into an error.
func accepted(a fsm.Answer, err error) error {
	if err == nil && a.Code != fsm.OK {
		return fmt.Errorf("a command was refused: %v", a.Code)
	}
	return err
}

// load produces load on a node. The parent process limits how long it may take.
type load struct {
	node   *cluster.Node
	prefix string        // of names
	made   atomic.Uint64 // number of identities so far
	poster func() (*cluster.Seat, error)
}

// leads answers 1 if this node leads three voters.
func (l *load) leads(string) (float64, error) {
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

// admit adds a member by its id, name and address.
func (l *load) admit(args string) (float64, error) {
	f, ctx := strings.Fields(args), context.Background()
	token, c, err := cluster.NewToken(member.Voter, time.Hour, "")
	if err != nil {
		return 0, err
	}
	return 0, errors.Join(accepted(l.node.Propose(ctx, c)),
		accepted(l.node.Propose(ctx, fsm.AddMember{Token: token.ID, Node: id.Node(f[0]), Name: f[1], Peer: f[2]})))
}

// claim claims a new name for a new identity.
func (l *load) claim() (*cluster.Seat, error) {
	name := fmt.Sprint(l.prefix, l.made.Add(1))
	seat := l.node.Open(id.Identity("SHA256:"+name), "", func() {})
	return seat, accepted(seat.Take(context.Background(), lease.Nick{Display: name, Key: name, Skeletons: [2]string{name, name}}))
}

// post posts a line in the lobby and waits until it is accepted.
func (l *load) post(text string) error {
	seat, err := l.poster()
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	seat.Do(func(s id.Session, t id.Token) fsm.Command {
		return fsm.Post{Session: s, Token: t, Room: "#lobby", Text: text}
	}, func(a fsm.Answer, err error) { done <- accepted(a, err) })
	return <-done
}
