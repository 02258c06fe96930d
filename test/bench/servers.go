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
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"moniker/cmd/moniker/app"
)

// voters is how many nodes of a cluster vote. Further nodes are non-voters.
const voters = 3

// startMoniker starts a cluster of the whole program. It restores a backup, unless that is "".
func startMoniker(g *group, nodes int, backup string) error {
	for i := range nodes {
		args := []string{"--dir", g.folder(i), "--name", nodeName(i), "--ssh", g.clientAddr(i), "--peer", g.peerAddr(i)}
		switch {
		case i > 0:
			file := filepath.Join(g.dir, "token")
			create := "token create"
			if i >= voters {
				create += " --non-voter"
			}
			token, err := g.admin(create)
			if err := errors.Join(err, os.WriteFile(file, regexp.MustCompile(`\S{40,}`).Find(token), 0o600)); err != nil {
				return err
			}
			args = append(args, "--join", g.peerAddr(0), "--token", "@"+file)
		case backup == "":
			args = append(args, "--init", "--init-wait=0")
		default:
			if _, err := moniker(append([]string{"restore", "--from", backup}, args...)...); err != nil {
				return err
			}
		}
		if i == 0 {
			args = append(args, "--metrics", g.metricsAddr())
		}
		if err := g.start("moniker", args...); err != nil {
			return err
		}
		if err := retry(g.allJoined); err != nil {
			return err
		}
	}
	// All clients come from one address, and a few of them say all lines.
	return g.set("limit.connections 100000", "limit.address 100000", "limit.address.unproven 10000", "rate.lines 60000", "rate.burst 1000")
}

// startWith starts a cluster of the whole program from a state. Its users are in grace.
func startWith(g *group, nodes int, state *builder) error {
	file := filepath.Join(g.dir, "backup")
	state.apply()
	if state.err != nil {
		return state.err
	}
	if err := writeBackup(file, state.state); err != nil {
		return err
	}
	return startMoniker(g, nodes, file)
}

// runMoniker runs a child process with moniker serve.
func runMoniker(args []string) error {
	go obey(commands{})
	exit := app.Main(context.Background(), append([]string{"serve"}, args...), app.Streams{Out: io.Discard, Err: io.Discard})
	return fmt.Errorf("moniker serve %s has ended with exit status %d", strings.Join(args, " "), exit)
}

// moniker runs a command of the program in this process, and returns what it prints.
func moniker(args ...string) ([]byte, error) {
	var out, errs bytes.Buffer
	if app.Main(context.Background(), args, app.Streams{In: new(bytes.Buffer), Out: &out, Err: &errs}) != 0 {
		return nil, fmt.Errorf("moniker %s: %s", strings.Join(args, " "), errs.String())
	}
	return out.Bytes(), nil
}

// admin runs an admin command on the first node, again and again until it succeeds.
func (g *group) admin(command string) (out []byte, err error) {
	err = retry(func() error {
		out, err = moniker(append([]string{"admin", "--dir", g.folder(0)}, strings.Fields(command)...)...)
		return err
	})
	return out, err
}

func (g *group) set(settings ...string) error {
	for _, s := range settings {
		if _, err := g.admin("setting set " + s); err != nil {
			return err
		}
	}
	return nil
}

// calmKeepalives makes keepalives so rare that they are not measured. That holds for each session from its next one on.
func (g *group) calmKeepalives() error { return g.set("lease.ttl 3m", "keepalive.interval 1m") }

// metric returns a metric of the first node.
func (g *group) metric(name string) (value float64, err error) {
	r, err := (&http.Client{Timeout: patience}).Get("http://" + g.metricsAddr() + "/metrics")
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

// allJoined returns an error unless all nodes are members, and the first ones vote.
func (g *group) allJoined() error {
	var status struct{ Nodes []struct{ Voter bool } }
	text, err := g.admin("status -o json")
	if err := errors.Join(err, json.Unmarshal(text, &status)); err != nil {
		return err
	}
	if len(status.Nodes) < len(g.nodes) || slices.Contains(status.Nodes[:min(voters, len(g.nodes))], struct{ Voter bool }{false}) {
		return fmt.Errorf("not all nodes have joined: %s", text)
	}
	return nil
}

// elections returns by how much the term rises during a load.
func (g *group) elections(load func() error) (float64, error) {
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

// clientAddrs returns the addresses of all nodes, for users.
func (g *group) clientAddrs() (all []string) {
	for i := range g.nodes {
		all = append(all, g.clientAddr(i))
	}
	return all
}
