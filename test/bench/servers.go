package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"moniker/cmd/moniker/app"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/fsm"
	"moniker/fsm/setting"
)

// maxVoters is the maximum number of voters in a cluster. Additional nodes join as non-voters.
const maxVoters = 3

// raisedLinesPerMinute is the rate limit of each user.
const raisedLinesPerMinute = 60_000

// startMoniker starts a cluster of full moniker servers. If state is nil, the cluster is new and admits any key.
// Otherwise it is restored from that state. The options are passed to each `moniker serve`.
func startMoniker(g *processGroup, nodes int, state *fsm.State, options ...string) error {
	var allowlist int64
	if state != nil {
		allowlist = state.Settings().Get(setting.Allowlist)
	}
	for i := range nodes {
		args := g.nodeOptions(i)
		switch {
		case i > 0:
			file := filepath.Join(g.dir, "token")
			create := "token create"
			if i >= maxVoters {
				create += " --non-voter"
			}
			token, err := g.runAdmin(create)
			if err := errors.Join(err, os.WriteFile(file, regexp.MustCompile(`\S{40,}`).Find(token), 0o600)); err != nil {
				return err
			}
			args = append(args, "--join", g.peerAddr(0), "--token", "@"+file)
		case state == nil:
			args = append(args, "--init", "--init-wait=0")
		default:
			backup := filepath.Join(g.dir, "backup")
			if err := writeBackup(backup, state); err != nil {
				return err
			}
			if _, err := g.runCLI(append([]string{"restore", "--from", backup}, args...)...); err != nil {
				return err
			}
		}
		if g.advertised != nil {
			args = append(args, "--advertise-ssh", g.advertised[i])
		}
		if i == 0 {
			args = append(args, "--metrics", g.metricsAddr())
		}
		if err := g.serve(append(args, options...)...); err != nil {
			return err
		}
		if err := retry(g.checkAllJoined); err != nil {
			return err
		}
	}
	// A new server and a restored team admit no user until the allowlist is set.
	if err := g.applySettings(fmt.Sprint("allowlist ", allowlist)); err != nil {
		return err
	}
	// Raise the limits, because all clients connect from one address and a few of them post all messages.
	return g.applySettings("limit.connections 100000", "limit.address 100000", "limit.address.unproven 10000",
		fmt.Sprint("rate.lines ", raisedLinesPerMinute), "rate.burst 1000")
}

// nodeOptions returns the options that give node i its directory, name and addresses.
func (g *processGroup) nodeOptions(i int) []string {
	return []string{"--dir", g.dataDir(i), "--name", nodeName(i), "--ssh", g.clientAddr(i), "--peer", g.peerAddr(i)}
}

// serve adds a process that runs `moniker serve` with the options. It takes no scheduled backup, which would disturb
// a measurement.
func (g *processGroup) serve(options ...string) error {
	options = append([]string{"--backup-dir=off"}, options...)
	if g.program == "" {
		return g.start("moniker", options...)
	}
	return g.startProgram(" is ready", append([]string{"serve"}, options...)...)
}

// startClusterFromState starts a cluster of full moniker servers from a prebuilt state. The users in that state begin
// in their grace period. The options are passed to each `moniker serve`.
func startClusterFromState(g *processGroup, nodes int, state *stateBuilder, options ...string) error {
	state.flush()
	if state.err != nil {
		return state.err
	}
	return startMoniker(g, nodes, state.state, options...)
}

// runMoniker is the main function of a child process that runs `moniker serve`.
func runMoniker(args []string) error {
	go serveParent(commandHandlers{})
	exit := app.Main(context.Background(), append([]string{"serve"}, args...), cmdio.Streams{Out: io.Discard, Err: io.Discard})
	return fmt.Errorf("moniker serve %s has ended with exit status %d", strings.Join(args, " "), exit)
}

// runCLI runs a moniker command with the group's program, and returns its standard output.
func (g *processGroup) runCLI(args ...string) ([]byte, error) {
	var out, errs bytes.Buffer
	if g.program != "" {
		cmd := exec.Command(g.program, args...)
		cmd.Stdout, cmd.Stderr = &out, &errs
		if err := cmd.Run(); err != nil {
			return nil, fmt.Errorf("%s: %w: %s", cmd, err, &errs)
		}
		return out.Bytes(), nil
	}
	if app.Main(context.Background(), args, cmdio.Streams{In: new(bytes.Buffer), Out: &out, Err: &errs}) != 0 {
		return nil, fmt.Errorf("moniker %s: %s", strings.Join(args, " "), errs.String())
	}
	return out.Bytes(), nil
}

// runAdmin runs an admin command on the first node, retrying until it succeeds or times out.
func (g *processGroup) runAdmin(command string) (out []byte, err error) {
	err = retry(func() error {
		out, err = g.runCLI(append([]string{"admin", "--dir", g.dataDir(0)}, strings.Fields(command)...)...)
		return err
	})
	return out, err
}

func (g *processGroup) applySettings(settings ...string) error {
	for _, s := range settings {
		if _, err := g.runAdmin("setting set " + s); err != nil {
			return err
		}
	}
	return nil
}

// slowDownKeepalives raises the keepalive interval so that keepalives do not affect measurements. Each session adopts
// the new interval at its next keepalive.
func (g *processGroup) slowDownKeepalives() error {
	return g.applySettings("lease.ttl 3m", "keepalive.interval 1m")
}

// metric returns a metric of the first node.
func (g *processGroup) metric(name string) (value float64, err error) {
	r, err := (&http.Client{Timeout: defaultTimeout}).Get("http://" + g.metricsAddr() + "/metrics")
	if err != nil {
		return 0, err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	m := regexp.MustCompile(`(?m)^` + name + `(?:\{.*\})? (\S+)$`).FindSubmatch(text)
	if m == nil {
		return 0, errors.Join(err, fmt.Errorf("there is no metric %s", name))
	}
	return strconv.ParseFloat(string(m[1]), 64)
}

// checkAllJoined returns an error unless all nodes are members and the first three are voters.
func (g *processGroup) checkAllJoined() error {
	var status struct{ Nodes []struct{ Voter bool } }
	text, err := g.runAdmin("status -o json")
	if err := errors.Join(err, json.Unmarshal(text, &status)); err != nil {
		return err
	}
	if len(status.Nodes) < len(g.nodes) || slices.Contains(status.Nodes[:min(maxVoters, len(g.nodes))], struct{ Voter bool }{false}) {
		return fmt.Errorf("not all nodes have joined: %s", text)
	}
	return nil
}

// countElections runs the given workload and returns how much the Raft term increased meanwhile.
func (g *processGroup) countElections(load func() error) (float64, error) {
	before, err := g.metric("moniker_term")
	if err != nil {
		return 0, err
	}
	if err := load(); err != nil {
		return 0, err
	}
	after, err := g.metric("moniker_term")
	return after - before, err
}

// clientAddrs returns the SSH addresses of all nodes.
func (g *processGroup) clientAddrs() (all []string) {
	for i := range g.nodes {
		all = append(all, g.clientAddr(i))
	}
	return all
}
