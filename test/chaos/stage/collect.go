package stage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"moniker/test/chaos/autopsy"
	"moniker/test/chaos/record"
)

// RemainingSessions returns how many sessions each node still has, and which nicknames are still held. It is called
// after all clients are gone and their sessions should have ended.
func (s *Stage) RemainingSessions(ctx context.Context) (sessions map[string]int, held []string, err error) {
	sessions = map[string]int{}
	members := s.members()
	st, err := members[0].status(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, n := range st.Nodes {
		if n.Sessions != nil {
			sessions[n.Name] = *n.Sessions
		}
	}
	data, err := s.runAdminOnAnyNode(ctx, nil, "nick", "list", "-o", "json")
	if err != nil {
		return nil, nil, err
	}
	var nicks []struct {
		Nick  string `json:"nick"`
		State string `json:"state"`
	}
	if err := json.Unmarshal(data, &nicks); err != nil {
		return nil, nil, err
	}
	for _, n := range nicks {
		if n.State == "held" {
			held = append(held, n.Nick)
		}
	}
	return sessions, held, nil
}

// StopAndRead stops the cluster and reads the nodes' data directories. It rebuilds each node's state from the node's
// own snapshot and log, at the index that all nodes had applied.
//
// If the nodes do not reach the same applied index before ctx is done, StopAndRead reads only their log output and
// returns an error.
func (s *Stage) StopAndRead(ctx context.Context) (record.FinalState, error) {
	end := record.FinalState{
		Applied: map[string]uint64{}, Digest: map[string]string{}, Views: map[string]record.NodeView{}, Configurations: map[string][]record.Configuration{},
	}
	index, err := s.awaitAgreement(ctx)
	if err != nil {
		end.Logs = append(s.unexpectedExits(), s.scanLogs()...)
		return end, err
	}
	for name, st := range s.fetchStatuses(ctx, 5*time.Second) {
		end.Views[name] = st.view(name, func(row statusRow) string { return row.ID })
	}
	for _, n := range s.members() {
		n.mu.Lock()
		n.lockedBy = "the end"
		n.mu.Unlock()
	}
	for _, err := range s.stopAll() {
		end.Logs = append(end.Logs, err.Error())
	}
	for _, n := range s.members() {
		state, err := n.readStoredState(ctx, index)
		if err != nil {
			end.Logs = append(end.Logs, fmt.Sprintf("the data of %s cannot be read: %v", n.name, err))
			continue
		}
		end.Applied[n.name], end.Digest[n.name], end.Configurations[n.name] = state.Applied, state.Digest, state.Configurations
		if state.BrokenInvariant != "" {
			end.Logs = append(end.Logs, fmt.Sprintf("the state of %s breaks an invariant: %s", n.name, state.BrokenInvariant))
		}
		if end.History == nil {
			end.History = state.History
		}
	}
	end.Logs = append(append(end.Logs, s.unexpectedExits()...), s.scanLogs()...)
	return end, nil
}

// FindErasedTexts repeatedly searches the members' data directories for the texts, until no file contains any of them
// or ctx is done. It returns the matches and the read errors of the last search.
func (s *Stage) FindErasedTexts(ctx context.Context, texts []string) (traces []string, readErr error) {
	_ = poll(ctx, func(context.Context) bool {
		traces, readErr = nil, nil
		for _, n := range s.members() {
			found, err := autopsy.FindWords(n.dir, texts...)
			readErr = errors.Join(readErr, err)
			for _, text := range slices.Sorted(maps.Keys(found)) {
				traces = append(traces, fmt.Sprintf("the erased text %s is still in %s", text, strings.Join(found[text], ", ")))
			}
		}
		return len(traces) == 0 && readErr == nil
	})
	return traces, readErr
}

// stopAll gracefully stops all nodes in parallel.
func (s *Stage) stopAll() []error {
	var mu sync.Mutex
	var errs []error
	var all sync.WaitGroup
	for _, n := range s.nodes {
		all.Go(func() {
			if err := n.stop(); err != nil {
				mu.Lock()
				errs = append(errs, err)
				mu.Unlock()
			}
		})
	}
	all.Wait()
	return errs
}

// unexpectedExits describes each time that a node exited or hung without an injected fault as the cause.
func (s *Stage) unexpectedExits() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.exits...)
}

const readStateTimeout = time.Minute // applies per node, because replaying a long log takes time

// readStoredState runs the program that the node ran last, to read its state at an index.
func (n *node) readStoredState(ctx context.Context, at uint64) (b autopsy.NodeState, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), readStateTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, n.latestProcess().program.path, "--dir", n.dir, "--autopsy", strconv.FormatUint(at, 10))
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return b, errors.New(strings.TrimSpace(string(exit.Stderr)))
	}
	if err != nil {
		return b, err
	}
	return b, json.Unmarshal(out, &b)
}

// scanLogs searches the output and logs of all nodes for panics, data races and diverged replicas.
func (s *Stage) scanLogs() []string {
	var found []string
	for _, n := range s.nodes {
		for _, path := range []string{n.outputFile, filepath.Join(n.dir, "log"), filepath.Join(n.dir, "log.old")} {
			data, err := os.ReadFile(path)
			if err != nil {
				continue
			}
			if excerpt := findCrash(string(data)); excerpt != "" {
				found = append(found, fmt.Sprintf("%s of %s says: %s", filepath.Base(path), n.name, excerpt))
			}
		}
	}
	return found
}

var crashPattern = regexp.MustCompile(`.*(panic|DATA RACE|fatal error|has diverged)`)

// findCrash returns the first report of a panic, a data race or a diverged replica in a log, or "". The excerpt begins
// with the line that names the cause, because a summary may show only one line.
func findCrash(log string) string {
	const maxBytes = 3000
	at := crashPattern.FindStringIndex(log)
	if at == nil {
		return ""
	}
	return log[at[0]:min(len(log), at[1]+maxBytes)]
}

// SaveLogs copies the nodes' logs to the report directory. If includeData is set, it also copies their data
// directories.
func (s *Stage) SaveLogs(includeData bool) error {
	var err error
	for _, n := range s.nodes {
		for _, f := range []string{"log", "log.old"} {
			text, e := os.ReadFile(filepath.Join(n.dir, f))
			if e == nil {
				err = errors.Join(err, os.WriteFile(filepath.Join(s.cfg.Logs, n.name+"."+f), text, 0o600))
			}
		}
		os.Remove(filepath.Join(n.dir, ballastFile))
		if entries, _ := os.ReadDir(n.dir); includeData && len(entries) > 0 {
			err = errors.Join(err, os.CopyFS(filepath.Join(s.cfg.Logs, n.name), regularFilesFS{os.DirFS(n.dir)}))
		}
	}
	return err
}
