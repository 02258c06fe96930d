package stage

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/cmd/moniker/socket"
	"moniker/test/chaos/record"
	"moniker/test/rig"
)

// status is the part of `admin status -o json` that is used here.
type status struct {
	Leader string      `json:"leader"`
	Term   uint64      `json:"term"`
	Quorum bool        `json:"quorum"`
	Nodes  []statusRow `json:"nodes"`
}

// statusRow is one node in a status.
type statusRow struct {
	Name      string  `json:"name"`
	ID        string  `json:"id"`
	Peer      string  `json:"peer"`
	Voter     bool    `json:"voter"`
	Sessions  *int    `json:"sessions"`
	Reachable bool    `json:"reachable"`
	Applied   *uint64 `json:"applied_index"`
}

func (st status) row(name string) (statusRow, bool) {
	for _, row := range st.Nodes {
		if row.Name == name {
			return row, true
		}
	}
	return statusRow{}, false
}

// view returns what the status of the node self says about it. label returns how to list a voter.
func (st status) view(self string, label func(statusRow) string) (v record.View) {
	for _, row := range st.Nodes {
		if row.Name == self && row.Applied != nil {
			v.Applied = *row.Applied
		}
		if row.Voter {
			v.Voters = append(v.Voters, label(row))
		}
	}
	slices.Sort(v.Voters)
	return v
}

// admin runs an admin command on a node through its socket.
func (n *node) admin(ctx context.Context, words ...string) ([]byte, error) {
	conn, ok := socket.Dial(n.dir)
	if !ok {
		return nil, fmt.Errorf("%s does not answer", n.name)
	}
	var out, errs bytes.Buffer
	exit, err := socket.Do(ctx, conn, socket.Call{Args: words}, socket.Streams{Out: &out, Err: &errs})
	if err != nil {
		return nil, err
	}
	if exit != 0 {
		return nil, fmt.Errorf("%s: admin %s: %s", n.name, strings.Join(words, " "), strings.TrimSpace(errs.String()))
	}
	return out.Bytes(), nil
}

func (n *node) status(ctx context.Context) (s status, err error) {
	data, err := n.admin(ctx, "status", "-o", "json")
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(data, &s)
}

// Set changes a setting of the cluster.
func (s *Stage) Set(ctx context.Context, name, value string) error {
	_, err := s.adminAny(ctx, nil, "setting", "set", name, value)
	return err
}

// adminAny runs an admin command on one running node after the other until one succeeds. Nodes
// that are cut off refuse commands that other nodes accept.
func (s *Stage) adminAny(ctx context.Context, but *node, words ...string) ([]byte, error) {
	err := errors.New("no node runs")
	for _, n := range s.members() {
		if n == but || n.process() == nil {
			continue
		}
		var out []byte
		once, cancel := context.WithTimeout(ctx, 8*time.Second)
		out, err = n.admin(once, words...)
		cancel()
		if err == nil {
			return out, nil
		}
	}
	return nil, err
}

// statuses asks all nodes at once for their status. Nodes that do not answer in time are missing.
func (s *Stage) statuses(ctx context.Context, within time.Duration) map[string]status {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	type answer struct {
		name string
		s    status
		err  error
	}
	nodes := s.members()
	answers := make(chan answer, len(nodes))
	for _, n := range nodes {
		go func() {
			st, err := n.status(ctx)
			answers <- answer{n.name, st, err}
		}()
	}
	all := map[string]status{}
	for range nodes {
		select {
		case a := <-answers:
			if a.err == nil {
				all[a.name] = a.s
			}
		case <-ctx.Done():
			return all
		}
	}
	return all
}

// statusReport is a node's status and the time when it was received.
type statusReport struct {
	status
	at time.Time
}

const reportMaxAge = 2500 * time.Millisecond // a node needs a second to answer while another node is silent

// pollStatus keeps the newest status of a node. Callers that need the leader use it, because a
// direct answer can take too long.
func (s *Stage) pollStatus(n *node) {
	look := time.NewTicker(250 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-look.C:
		}
		if n.process() == nil {
			continue
		}
		once, cancel := context.WithTimeout(s.ctx, 3*time.Second)
		st, err := n.status(once)
		cancel()
		if err == nil {
			s.mu.Lock()
			s.reports[n.name] = statusReport{st, time.Now()}
			s.mu.Unlock()
		}
	}
}

// leaderName returns the leader with the highest term in recent reports, or "" if none is known.
func (s *Stage) leaderName() (name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var term uint64
	for _, r := range s.reports {
		if r.Leader != "" && r.Term >= term && time.Since(r.at) < reportMaxAge {
			name, term = r.Leader, r.Term
		}
	}
	return name
}

// leader returns the node that leads, or nil if none is known.
func (s *Stage) leader() *node { return s.member(s.leaderName()) }

// views returns the views in recent reports.
func (s *Stage) views() map[string]record.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]record.View{}
	for name, r := range s.reports {
		if time.Since(r.at) < reportMaxAge {
			all[name] = r.view(name, func(row statusRow) string { return row.Name })
		}
	}
	return all
}

// leaderRow returns what the leader's status says about a node. It is empty if no leader with a
// majority answers.
func (s *Stage) leaderRow(ctx context.Context, n *node) statusRow {
	leader := s.leader()
	if leader == nil {
		return statusRow{}
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	st, err := leader.status(ctx)
	if err != nil || !st.Quorum {
		return statusRow{}
	}
	row, _ := st.row(n.name)
	return row
}

// poll calls try until it returns true or ctx ends.
func poll(ctx context.Context, try func(context.Context) bool) error {
	return rig.Poll(ctx, 50*time.Millisecond, func() bool { return try(ctx) })
}
