package stage

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/rig"
)

const (
	prober = "probe" // the user who sends the lines

	// ProbeRoom has the lines of probes, which are not among the operations of a record.
	ProbeRoom = "#" + prober

	probeWithin = 6 * time.Second // for a status, and for a line
)

// ProbeStatus runs `admin status --strict` on every node, and sends a line through each voter of a status that
// passes. No fault may begin or end meanwhile. A status needs time to notice a fault, so ProbeStatus
// does it all again if a voter accepts no line.
func (s *Stage) ProbeStatus(ctx context.Context, what string) {
	p := record.Probe{What: what, From: s.elapsed()}
	p.First = s.probeRound(ctx)
	if len(p.First.Refused) > 0 {
		p.Second = s.probeRound(ctx)
	}
	if ctx.Err() != nil {
		return // the nodes did not get their time
	}
	s.cfg.Logf("status --strict and lines: %+v, then %+v", p.First, p.Second)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.probes = append(s.probes, p)
}

// Probes returns the results of ProbeStatus so far.
func (s *Stage) Probes() []record.Probe {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.probes)
}

// demandAndProbe demands progress, and then probes the status even if there was none.
func (c *scene) demandAndProbe(ctx context.Context) error {
	err := c.demand(ctx)
	c.ProbeStatus(ctx, c.story())
	return err
}

func (s *Stage) probeRound(ctx context.Context) record.ProbeRound {
	var voters sync.Map
	passed := s.membersThat(ctx, func(ctx context.Context, n *node) bool {
		var st status
		data, err := n.admin(ctx, "status", "--strict", "-o", "json")
		if err != nil || json.Unmarshal(data, &st) != nil {
			return false
		}
		for _, row := range st.Nodes {
			if row.Voter {
				voters.Store(row.Name, true)
			}
		}
		return true
	})
	refused := s.membersThat(ctx, func(ctx context.Context, n *node) bool {
		_, votes := voters.Load(n.name)
		return votes && poll(ctx, func(ctx context.Context) bool { return s.sendLine(ctx, n) == nil }) != nil
	})
	return record.ProbeRound{Passed: passed, Refused: refused}
}

// membersThat tests all members at once, and returns the names of those for which the test is true.
func (s *Stage) membersThat(ctx context.Context, test func(context.Context, *node) bool) []string {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	nodes := s.members()
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() {
			if !test(ctx, n) {
				nodes[i] = nil
			}
		})
	}
	all.Wait()
	return names(slices.DeleteFunc(nodes, func(n *node) bool { return n == nil }))
}

// sendLine posts a line through a node, by SSH. It returns nil if the line was acknowledged.
func (s *Stage) sendLine(ctx context.Context, n *node) error {
	conn, err := s.clientMachine.dial(ctx, n.machine.ssh())
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	client, err := rig.Login{User: prober, Key: rig.Key(prober), HostKey: s.hostKey, Within: probeWithin}.Handshake(conn)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, command := range []string{"join " + prober, "send " + prober + " hello"} {
		session, err := client.NewSession()
		if err != nil {
			return err
		}
		if err := session.Run(command); err != nil {
			return err
		}
	}
	return nil
}
