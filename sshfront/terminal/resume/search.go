package resume

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/reconnect"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/safe"
)

const readyTimeout = 10 * time.Second // how long a node has to reply to ReadyRequest

// node is a connection to a node that is ready to serve the terminal.
type node struct {
	address string // the node's address, as in Config.Nodes
	conn    *ssh.Client
	ch      ssh.Channel // a session channel in which nothing has been sent
}

// Close implements io.Closer.
func (n *node) Close() error { return n.conn.Close() }

// dialNode connects to a node and checks that it is ready to serve the terminal.
func (c *client) dialNode(ctx context.Context, address string) (*node, error) {
	conn, err := c.Dial(ctx, address)
	if err != nil {
		return nil, &NodeError{address, err}
	}
	n := &node{address: address, conn: conn}
	defer context.AfterFunc(ctx, func() { n.Close() })()
	defer time.AfterFunc(readyTimeout, func() { n.Close() }).Stop()
	opened := make(chan error, 1)
	c.running.Go(func() { opened <- c.openChannel(n) }) // in parallel with ReadyRequest, which saves a round trip
	err = askIfReady(conn)
	if err == nil {
		err = <-opened
	}
	if err != nil {
		n.Close()
		return nil, &NodeError{address, err}
	}
	return n, nil
}

func askIfReady(conn ssh.Conn) error {
	var ready Ready
	switch ok, answer, err := conn.SendRequest(ReadyRequest, true, nil); {
	case err != nil:
		return errNoAnswer
	case !ok || ssh.Unmarshal(answer, &ready) != nil:
		return &RefusedError{lang.New("is not a moniker node")}
	case ready.Trouble != "":
		return troubleOf(ready)
	}
	return nil
}

func (c *client) openChannel(n *node) error {
	ch, requests, err := n.conn.OpenChannel("session", nil)
	if refusal, ok := errors.AsType[*ssh.OpenChannelError](err); ok {
		return DisconnectError(safe.Line(refusal.Message))
	} else if err != nil {
		return errNoAnswer
	}
	n.ch = ch
	c.running.Go(func() { ssh.DiscardRequests(requests) })
	return nil
}

// findFirstNode tries each configured node once. It returns the first that is ready, or else the errors of all.
func (c *client) findFirstNode() (*node, nodeErrors) {
	s := newNodeSearch(c.Nodes, nil)
	n, err := reconnect.Persist(c.ctx, c.Nodes, c.dialNode, c.Waiting, func(address string, err error) bool {
		s.failures[address] = err
		return false
	})
	if errs := s.errorsOf(c.Nodes); err == nil || len(errs) > 0 {
		return n, errs
	}
	return nil, nodeErrors{err}
}

// nodeSearch holds what the client knows while it looks for another node.
type nodeSearch struct {
	configured, learned []string
	failures            map[string]error // the latest error of each node that has failed
	stop                context.CancelFunc
}

func newNodeSearch(configured, learned []string) *nodeSearch {
	return &nodeSearch{configured: configured, learned: learned, failures: map[string]error{}}
}

// order returns the nodes in the order in which they are tried. Learned nodes follow the configured ones, because the
// client's network may not reach them, as behind a load balancer. A lost node that is silent comes last of all.
func (s *nodeSearch) order(lost string, isSilent bool) []string {
	nodes := slices.Concat(reconnect.ShuffleNodes(s.configured, lost), reconnect.ShuffleNodes(s.learned, lost))
	if i := slices.Index(nodes, lost); isSilent && i >= 0 {
		return append(slices.Delete(nodes, i, i+1), lost)
	}
	return nodes
}

func (s *nodeSearch) errorsOf(nodes []string) (errs nodeErrors) {
	for _, address := range nodes {
		if err := s.failures[address]; err != nil {
			errs = append(errs, err)
		}
	}
	return errs
}

// refusal returns the errors of the configured nodes if waiting is pointless, and otherwise nil. It is pointless when
// all those nodes refuse the client permanently, and no learned node has reported a temporary problem.
func (s *nodeSearch) refusal() nodeErrors {
	configured, learned := s.errorsOf(s.configured), s.errorsOf(s.learned)
	allFailed := len(configured) == len(s.configured) && len(learned) == len(s.learned)
	if !allFailed || !configured.isRefusedByAll() || errors.As(learned, new(notReadyError)) {
		return nil
	}
	return configured
}

func (c *client) learnedNodes() []string {
	if c.Learned == nil {
		return nil
	}
	return c.Learned()
}

// beginNodeSearch starts looking for a node to replace the lost one, unless a search is running or has succeeded.
func (c *client) beginNodeSearch(lost string, isSilent bool) {
	if c.search != nil || c.next != nil {
		return
	}
	ctx, stop := context.WithCancel(c.ctx)
	s := newNodeSearch(c.Nodes, c.learnedNodes())
	s.stop = stop
	c.search = s
	nodes := s.order(lost, isSilent)
	c.running.Go(func() {
		n, err := reconnect.Persist(ctx, nodes, c.dialNode, nil, func(address string, err error) bool {
			return c.post(ctx, func() { c.handleNodeFailed(s, address, err) })
		})
		if err == nil && !c.post(ctx, func() { c.handleNodeFound(s, n) }) {
			n.Close()
		}
	})
}

func (c *client) endNodeSearch() {
	if c.search != nil {
		c.search.stop()
		c.search = nil
	}
}

// handleNodeFound switches to a node that is ready to serve the terminal.
func (c *client) handleNodeFound(s *nodeSearch, n *node) {
	if s != c.search { // the search has ended meanwhile
		n.Close()
		return
	}
	c.endNodeSearch()
	if c.link != nil { // close the unhealthy node's session first, so that it processes no more input
		c.next = n
		c.link.Close()
		return
	}
	c.resumeOnNode(n)
}

// handleNodeFailed shows why a node has not accepted the terminal, and gives up if no node ever will.
func (c *client) handleNodeFailed(s *nodeSearch, address string, err error) {
	if s != c.search {
		return
	}
	s.failures[address] = err
	if c.local != nil {
		c.local.explain(s.errorsOf(s.learned).withoutNetworkErrors(), s.errorsOf(s.configured))
		c.printLongError(err)
	}
	if refusal := s.refusal(); refusal != nil {
		c.endNodeSearch()
		if c.link == nil {
			c.exitOffline(exitFailed, refusal)
		}
	}
}
