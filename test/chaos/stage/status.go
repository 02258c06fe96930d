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

	"moniker/cmd/moniker/admin/socket"
	"moniker/test/chaos/record"
	"moniker/test/support/rig"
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

// view extracts the applied index of the named node and the sorted voters from a status. The label function returns
// the string that identifies a voter.
func (st status) view(self string, label func(statusRow) string) (v record.NodeView) {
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

// runAdmin runs an admin command on a node through its socket.
func (n *node) runAdmin(ctx context.Context, args ...string) ([]byte, error) {
	conn, ok := socket.Dial(n.dir)
	if !ok {
		return nil, fmt.Errorf("%s does not answer", n.name)
	}
	var out, errs bytes.Buffer
	exit, err := socket.Do(ctx, conn, socket.Call{Args: args}, socket.Streams{Out: &out, Err: &errs})
	if err != nil {
		return nil, err
	}
	if exit != 0 {
		return nil, fmt.Errorf("%s: admin %s: %s", n.name, strings.Join(args, " "), strings.TrimSpace(errs.String()))
	}
	return out.Bytes(), nil
}

func (n *node) status(ctx context.Context) (s status, err error) {
	data, err := n.runAdmin(ctx, "status", "-o", "json")
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(data, &s)
}

// ChangeSetting changes a setting of the cluster.
func (s *Stage) ChangeSetting(ctx context.Context, name, value string) error {
	_, err := s.runAdminOnAnyNode(ctx, nil, "setting", "set", name, value)
	return err
}

// runAdminOnAnyNode tries an admin command on each running node until the command succeeds. It tries several nodes
// because a partitioned node refuses commands that the other nodes accept.
func (s *Stage) runAdminOnAnyNode(ctx context.Context, excluded *node, args ...string) ([]byte, error) {
	err := errors.New("no node runs")
	for _, n := range s.members() {
		if n == excluded || n.runningProcess() == nil {
			continue
		}
		var out []byte
		attemptCtx, cancel := context.WithTimeout(ctx, 8*time.Second)
		out, err = n.runAdmin(attemptCtx, args...)
		cancel()
		if err == nil {
			return out, nil
		}
	}
	return nil, err
}

// fetchStatuses requests the status of all nodes concurrently. The result omits nodes that do not answer in time.
func (s *Stage) fetchStatuses(ctx context.Context, timeout time.Duration) map[string]status {
	ctx, cancel := context.WithTimeout(ctx, timeout)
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

const reportMaxAge = 2500 * time.Millisecond // a node takes a second to answer while another node is unresponsive

// pollStatus periodically fetches and caches the status of a node. The leader is looked up in this cache, because
// querying a node directly can take too long.
func (s *Stage) pollStatus(n *node) {
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-ticker.C:
		}
		if n.runningProcess() == nil {
			continue
		}
		attemptCtx, cancel := context.WithTimeout(s.ctx, 3*time.Second)
		st, err := n.status(attemptCtx)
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

// recentNodeViews returns the applied index and voters of each node that reported its status recently.
func (s *Stage) recentNodeViews() map[string]record.NodeView {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]record.NodeView{}
	for name, r := range s.reports {
		if time.Since(r.at) < reportMaxAge {
			all[name] = r.view(name, func(row statusRow) string { return row.Name })
		}
	}
	return all
}

// statusRowFromLeader returns a node's row in the leader's status. The row is empty if no leader with a quorum
// answers.
func (s *Stage) statusRowFromLeader(ctx context.Context, n *node) statusRow {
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

// poll calls cond until it returns true or ctx is done.
func poll(ctx context.Context, cond func(context.Context) bool) error {
	return rig.Poll(ctx, 50*time.Millisecond, func() bool { return cond(ctx) })
}
