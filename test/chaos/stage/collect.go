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
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"moniker/test/chaos/autopsy"
	"moniker/test/chaos/record"
)

// Remaining returns how many sessions each node still has, and which names are still held. It is
// called after all clients are gone and their sessions should have ended.
func (s *Stage) Remaining(ctx context.Context) (sessions map[string]int, held []string, err error) {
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
	data, err := s.adminAny(ctx, nil, "nick", "list", "-o", "json")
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

// StopAndRead stops the cluster and reads the nodes' data folders. Each node's own snapshot and
// log give its state at the index that all nodes had applied.
//
// It returns an error and reads only the logs if the nodes do not agree before ctx ends.
func (s *Stage) StopAndRead(ctx context.Context) (record.End, error) {
	end := record.End{
		Applied: map[string]uint64{}, Digest: map[string]string{}, Views: map[string]record.View{}, Configurations: map[string][]record.Configuration{},
	}
	index, err := s.awaitAgreement(ctx)
	if err != nil {
		end.Logs = append(s.unexpectedExits(), s.scanLogs()...)
		return end, err
	}
	for name, st := range s.statuses(ctx, 5*time.Second) {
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
		body, err := n.autopsy(ctx, index)
		if err != nil {
			end.Logs = append(end.Logs, fmt.Sprintf("the data of %s cannot be read: %v", n.name, err))
			continue
		}
		end.Applied[n.name], end.Digest[n.name], end.Configurations[n.name] = body.Applied, body.Digest, body.Configurations
		if body.BrokenInvariant != "" {
			end.Logs = append(end.Logs, fmt.Sprintf("the state of %s breaks an invariant: %s", n.name, body.BrokenInvariant))
		}
		if end.Final == nil {
			end.Final = body.Final
		}
	}
	end.Logs = append(append(end.Logs, s.unexpectedExits()...), s.scanLogs()...)
	return end, nil
}

// Traces looks for texts in all bytes of the members' folders, until none has one or ctx ends. It returns the
// files that had one in the end, and why some could not be read.
func (s *Stage) Traces(ctx context.Context, texts []string) (traces []string, unread error) {
	_ = poll(ctx, func(context.Context) bool {
		traces, unread = nil, nil
		for _, n := range s.members() {
			found, err := autopsy.FindWords(n.dir, texts...)
			unread = errors.Join(unread, err)
			for _, text := range slices.Sorted(maps.Keys(found)) {
				traces = append(traces, fmt.Sprintf("the erased text %s is still in %s", text, strings.Join(found[text], ", ")))
			}
		}
		return len(traces) == 0 && unread == nil
	})
	return traces, unread
}

// stopAll stops all nodes at once and gracefully.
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

// unexpectedExits returns the exits and hangs that no fault explains.
func (s *Stage) unexpectedExits() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.exits...)
}

const autopsyWithin = time.Minute // for each node, because the log may be long

// autopsy runs the node's own program to read its state at an index.
func (n *node) autopsy(ctx context.Context, at uint64) (b autopsy.Body, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), autopsyWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, n.program, "--dir", n.dir, "--autopsy", strconv.FormatUint(at, 10))
	out, err := cmd.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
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
			for _, bad := range []string{"panic", "DATA RACE", "fatal error", "has diverged"} {
				const before, after = 200, 3000
				if i := strings.Index(string(data), bad); i >= 0 {
					found = append(found, fmt.Sprintf("%s of %s contains %q: %s", filepath.Base(path), n.name, bad, data[max(0, i-before):min(len(data), i+after)]))
					break
				}
			}
		}
	}
	return found
}

// SaveLogs copies the nodes' logs to the report folder. With data it copies their data folders,
// too.
func (s *Stage) SaveLogs(data bool) error {
	var err error
	for _, n := range s.nodes {
		for _, f := range []string{"log", "log.old"} {
			text, e := os.ReadFile(filepath.Join(n.dir, f))
			if e == nil {
				err = errors.Join(err, os.WriteFile(filepath.Join(s.cfg.Logs, n.name+"."+f), text, 0o600))
			}
		}
		os.Remove(filepath.Join(n.dir, ballast))
		if entries, _ := os.ReadDir(n.dir); data && len(entries) > 0 {
			err = errors.Join(err, os.CopyFS(filepath.Join(s.cfg.Logs, n.name), regularFiles{os.DirFS(n.dir)}))
		}
	}
	return err
}
