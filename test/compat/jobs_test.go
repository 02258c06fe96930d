package compat

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// jobs runs the scripts and jobs that the previous release's manual describes. They stand for existing installations,
// so adapt them to the current code only for an intended break.
type jobs struct {
	t         *testing.T
	nodes     []*node
	webhook   string       // URL
	installed sync.Map     // maps each node to the binary on its machine
	keyFile   atomic.Value // the input of the sync job, a string
	all       []*job

	periodic, readers *jobGroup
	tail, mentions    reader
	echo              *echoBot

	// Each of these fields belongs to one job until that job has stopped.
	sent, alerts   []string // acknowledged lines
	monitoredLevel uint64
}

// jobGroup is a set of jobs that stop together.
type jobGroup struct {
	ctx     context.Context
	cancel  func()
	running sync.WaitGroup
}

func newJobGroup(t *testing.T) *jobGroup {
	g := &jobGroup{}
	g.ctx, g.cancel = context.WithCancel(t.Context())
	t.Cleanup(g.stop)
	return g
}

func (g *jobGroup) stop() {
	g.cancel()
	g.running.Wait()
}

// startJobs starts all jobs. The nodes must still run the release.
func startJobs(t *testing.T, nodes []*node, keyFile string) *jobs {
	webhook, backupDir := startWebhook(t, buildPreviousRelease(t), nodes...), t.TempDir()
	s := &jobs{t: t, nodes: nodes, webhook: webhook, periodic: newJobGroup(t), readers: newJobGroup(t)}
	s.keyFile.Store(keyFile)
	for _, n := range nodes {
		s.installed.Store(n, n.Program)
		n.OnLaunch = func(p *rig.Process) {
			rig.KillOnCleanup(t, p)
			s.installed.Store(n, n.Program)
		}
	}
	first := readLobby(t, nodes[0], "logger")[0]
	s.tail = reader{user: "logger", command: "tail -f --json --after %s lobby", parse: parseEvent, got: []event{first}}
	s.mentions = reader{user: "carol", command: "mentions -f --after=%s", parse: parseMention}
	for _, r := range []*reader{&s.tail, &s.mentions} {
		s.start(s.readers, r.command, 100*time.Millisecond, func(j *job) error { return r.follow(s.readers.ctx, j) })
	}
	s.schedule("send", 250*time.Millisecond, s.sendFile)
	s.schedule("webhook", 250*time.Millisecond, func(*job) error { return s.sendAlert() })
	s.schedule("sync", 500*time.Millisecond, func(j *job) error { return j.ssh("alice", "admin team sync", s.keyFile.Load().(string)) })
	s.schedule("backup", time.Second, func(j *job) error { return s.backUp(j, backupDir) })
	s.schedule("monitor", 500*time.Millisecond, s.monitor)
	s.schedule("members", time.Second, auditReaders)
	s.echo = startEchoBot(t, nodes)
	s.schedule("echo bot", 250*time.Millisecond, s.echo.ask)
	s.schedule("team list", time.Second, auditTeam)
	s.schedule("team file", time.Second, exportTeamFile)
	s.schedule("call", time.Second, callColleague)
	return s
}

// start repeats run in the background until the group stops. An error ends the job and fails the test.
func (s *jobs) start(g *jobGroup, name string, interval time.Duration, run func(*job) error) {
	j := &job{t: s.t, name: name, nodes: s.nodes}
	s.all = append(s.all, j)
	g.running.Go(func() {
		var err error
		rig.Poll(g.ctx, interval, func() bool {
			err = run(j)
			return err != nil || g.ctx.Err() != nil
		})
		if err != nil && s.t.Context().Err() == nil {
			s.t.Errorf("%s the job %q fails: %v", time.Now().Format("15:04:05.000"), name, err)
		}
	})
}

// errPostponed means that a fault has prevented a run from succeeding, in a way that the manual describes.
var errPostponed = errors.New("postponed")

// schedule starts a periodic job, and counts its successful runs.
func (s *jobs) schedule(name string, interval time.Duration, run func(*job) error) {
	s.start(s.periodic, name, interval, func(j *job) error {
		err := run(j)
		if errors.Is(err, errPostponed) {
			return nil
		}
		if err == nil {
			j.successes.Add(1)
		}
		return err
	})
}

// awaitSuccesses waits until each job has finished the run that is in flight, and one further run has succeeded.
// For a reader, each message counts as a run.
func (s *jobs) awaitSuccesses() {
	var goals []int64
	for _, j := range s.all {
		goals = append(goals, j.successes.Load()+2)
	}
	for i, j := range s.all {
		rig.Eventually(s.t, waitTimeout, j.name+" succeeds", func() bool { return s.t.Failed() || j.successes.Load() >= goals[i] })
	}
	if s.t.Failed() {
		s.t.FailNow()
	}
}

// sendFile sends a file with --id. Faults rarely hit the moment before an acknowledgement, so the job sends every
// second file again through the next node, as if the acknowledgement were lost.
func (s *jobs) sendFile(j *job) error {
	build := j.successes.Load()
	lines := []string{fmt.Sprintf("build %d is done", build), fmt.Sprintf("carol: deploy build %d", build)}
	for range 1 + build%2 {
		if err := j.ssh("ci", fmt.Sprintf("send --id build-%d --lines lobby", build), strings.Join(lines, "\n")+"\n"); err != nil {
			return err
		}
	}
	s.sent = append(s.sent, lines...)
	return nil
}

// sendAlert posts the next alert. If the post is delayed, the next run repeats it, which the webhook recognizes.
func (s *jobs) sendAlert() error {
	text := fmt.Sprint("alert ", len(s.alerts))
	status, body, err := postAlert(s.webhook, text)
	switch {
	case err != nil:
		return err
	case status == http.StatusOK:
		s.alerts = append(s.alerts, text)
		return nil
	case status == http.StatusServiceUnavailable && strings.Contains(body, "The post waits"):
		return errPostponed
	}
	return fmt.Errorf("the webhook answers %d: %s", status, body)
}

// auditReaders checks who can read the private room that staff.setUp has created.
func auditReaders(j *job) error {
	out, err := j.sshOutput("alice", "members --json ops", "")
	if err != nil {
		return err
	}
	var readers []string
	for line := range strings.Lines(out) {
		var reader struct{ Nick, Status string }
		if err := json.Unmarshal([]byte(line), &reader); err != nil {
			return err
		}
		readers = append(readers, reader.Nick+" "+reader.Status)
	}
	if !slices.Equal(readers, []string{"alice offline", "bob invited"}) {
		return fmt.Errorf("the readers of #ops are %s", out)
	}
	return nil
}

// auditTeam checks that the team's operator could log in if single sign-on failed.
func auditTeam(j *job) error {
	out, err := j.sshOutput("alice", "admin team list -o json", "")
	if err != nil {
		return err
	}
	type member struct {
		Nick       string
		Operator   bool
		LogsInWith []string `json:"logs_in_with"`
	}
	var team []member
	if err := json.Unmarshal([]byte(out), &team); err != nil {
		return err
	}
	isAlice := func(m member) bool {
		return m.Nick == "alice" && m.Operator && slices.Equal(m.LogsInWith, []string{"key"})
	}
	if !slices.ContainsFunc(team, isAlice) {
		return fmt.Errorf("the team is %s", out)
	}
	return nil
}

// exportTeamFile checks that the printed team file has the operator's key.
func exportTeamFile(j *job) error {
	out, err := j.sshOutput("alice", "admin team list --file", "")
	if err == nil && !strings.Contains(out, fingerprint("alice")) {
		return fmt.Errorf("the team file is %s", out)
	}
	return err
}

// callColleague calls one user. The job fails unless the message has become a call. bob has no push, so a current node
// exits with 1, which is an intended break.
func callColleague(j *job) error {
	err := j.ssh("pager", fmt.Sprintf("send --call --id page-%d @bob db%[1]d is down", j.successes.Load()), "")
	if err != nil && strings.Contains(err.Error(), alertedNobody) {
		return nil
	}
	return err
}

// runOn runs the binary that is installed on a node's machine.
func (s *jobs) runOn(n *node, args ...string) rig.Result {
	binary, _ := s.installed.Load(n)
	return runLocal(s.t.Context(), append([]string{binary.(string)}, args...)...)
}

// hasLostNode reports whether a local admin query has failed because its node ended after a part of the answer.
func hasLostNode(r rig.Result) bool {
	return r.Exit == exitRefused && strings.Contains(r.Err, "the node ended before it answered")
}

// backUp writes a backup of the next node to a new file, and verifies the file. A node that shuts down abandons its
// backup, which then exits with 1.
func (s *jobs) backUp(j *job, dir string) error {
	file := filepath.Join(dir, fmt.Sprint(j.successes.Load(), ".backup"))
	n := j.nextNode()
	var r rig.Result
	interrupted := n.overlapsShutdown(func() { r = s.runOn(n, "admin", "--dir", n.Dir, "backup", "--to", file) })
	if isRetryable(r) || hasLostNode(r) || (interrupted && r.Exit == exitRefused) {
		return errPostponed
	}
	if r.Exit == 0 {
		r = s.runOn(n, "restore", "--check", file)
	}
	if r.Exit != 0 {
		return fmt.Errorf("%s answers with %s", n.Name, r)
	}
	return nil
}

// monitor succeeds if the next node reports a healthy cluster. The JSON must agree with the exit status. No backup
// or push fails, so only its nodes can degrade the cluster.
func (s *jobs) monitor(j *job) error {
	n := j.nextNode()
	r := s.runOn(n, "admin", "--dir", n.Dir, "status", "--strict", "-o", "json")
	if isRetryable(r) || hasLostNode(r) {
		return errPostponed
	}
	var status struct {
		Quorum, Degraded bool
		NodesHealthy     bool `json:"nodes_healthy"`
		Leader           string
		Level            uint64 `json:"feature_level"`
		Nodes            []struct{ Name string }
	}
	err := json.Unmarshal([]byte(r.Out), &status)
	valid := err == nil && status.Quorum && status.NodesHealthy != status.Degraded && len(status.Nodes) == len(s.nodes) && status.Level >= previousRelease().level
	switch {
	case valid && r.Exit == exitDegraded && status.Degraded:
		return errPostponed
	case valid && r.Exit == 0 && !status.Degraded && status.Leader != "":
		s.monitoredLevel = status.Level
		return nil
	}
	return fmt.Errorf("%s answers with %s", n.Name, r)
}

// finish stops the jobs. Each node must have every acknowledged line once and in order, and so must the readers.
func (s *jobs) finish() {
	t := s.t
	s.periodic.stop()
	rig.Eventually(t, waitTimeout, "the webhook has no delayed post", func() bool { return s.sendAlert() == nil })
	awaitAllApplied(t, s.nodes[0])
	var lobby []event
	for _, n := range s.nodes {
		lobby = readLobby(t, n, "logger")
		lines := map[string][]string{}
		for _, m := range lobby {
			lines[m.Nick] = append(lines[m.Nick], strings.Split(m.Text, "\n")...) // A webhook combines queued posts.
		}
		checkSequence(t, "the files on "+n.Name, lines["ci"], s.sent)
		checkSequence(t, "the alerts on "+n.Name, lines["alerts"], s.alerts)
	}
	s.tail.check(t, lobby)
	s.mentions.check(t, slices.DeleteFunc(lobby, func(m event) bool { return !strings.HasPrefix(m.Text, "carol:") }))
	s.readers.stop()
	s.echo.check(t, s.nodes)
}

// checkSequence reports the first difference between two sequences.
func checkSequence[T comparable](t *testing.T, what string, got, want []T) {
	t.Helper()
	for len(got) > 0 && len(want) > 0 && got[0] == want[0] {
		got, want = got[1:], want[1:]
	}
	if len(got)+len(want) > 0 {
		t.Errorf("%s continue with %v, want %v", what, got[:min(3, len(got))], want[:min(3, len(want))])
	}
}
