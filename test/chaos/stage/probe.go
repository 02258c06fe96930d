package stage

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/support/rig"
)

const (
	probeUser = "probe" // the user who posts the probe messages

	// ProbeRoom is the room in which probe messages are posted. These messages are not recorded as client operations.
	ProbeRoom = "#" + probeUser

	probeTimeout = 6 * time.Second // applies separately to the status command and to the probe message
)

// ProbeStatus records whether `admin status --strict` is accurate. It runs the command on every node and, if the
// command succeeds, posts a message through each listed voter. If a voter accepts no message, ProbeStatus repeats
// both steps, because the status needs time to reflect a fault. No fault may begin or end during the probe.
func (s *Stage) ProbeStatus(ctx context.Context, what string) {
	p := record.StatusProbe{What: what, From: s.elapsed()}
	p.First = s.runProbeRound(ctx)
	if len(p.First.Refused) > 0 {
		p.Second = s.runProbeRound(ctx)
	}
	if ctx.Err() != nil {
		return // an interrupted probe is not recorded, because the nodes had too little time
	}
	s.cfg.Logf("status --strict and lines: %+v, then %+v", p.First, p.Second)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.probes = append(s.probes, p)
}

// Probes returns the results of ProbeStatus so far.
func (s *Stage) Probes() []record.StatusProbe {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.probes)
}

// checkProgressAndStatus checks that the live nodes accept commands and then calls ProbeStatus. It calls ProbeStatus
// even if the first check fails.
func (s *scenario) checkProgressAndStatus(ctx context.Context) error {
	err := s.checkProgress(ctx)
	s.ProbeStatus(ctx, s.describeSteps())
	return err
}

func (s *Stage) runProbeRound(ctx context.Context) record.ProbeRound {
	var voters sync.Map
	passed := s.matchingMemberNames(ctx, func(ctx context.Context, n *node) bool {
		var st status
		data, err := n.runAdmin(ctx, "status", "--strict", "-o", "json")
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
	refused := s.matchingMemberNames(ctx, func(ctx context.Context, n *node) bool {
		_, votes := voters.Load(n.name)
		return votes && poll(ctx, func(ctx context.Context) bool { return s.postProbeMessage(ctx, n) == nil }) != nil
	})
	return record.ProbeRound{Passed: passed, Refused: refused}
}

// matchingMemberNames evaluates a predicate on all members concurrently, and returns the names of the members that
// satisfy it.
func (s *Stage) matchingMemberNames(ctx context.Context, test func(context.Context, *node) bool) []string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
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
	return nodeNames(slices.DeleteFunc(nodes, func(n *node) bool { return n == nil }))
}

// postProbeMessage posts a message through a node over SSH. It returns nil if the message was acknowledged.
func (s *Stage) postProbeMessage(ctx context.Context, n *node) error {
	conn, err := s.clientMachine.dial(ctx, n.machine.sshAddress())
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	client, err := rig.Login{User: probeUser, Key: rig.Key(probeUser), HostKey: s.hostKey, Timeout: probeTimeout}.Handshake(conn)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, command := range []string{"join " + probeUser, "send " + probeUser + " hello"} {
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
