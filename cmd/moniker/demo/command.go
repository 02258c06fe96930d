package demo

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"moniker/sshfront/amount"
)

// order is a parsed command line.
type order struct {
	command
	nodes []int // indexes of the nodes
	lasts time.Duration
	seed  uint32
}

// command is a command of the prompt.
type command struct {
	name    string
	example string
	does    string
	read    func(o *order, args []string, nodes int) string // parses args; returns what is wrong, or ""
	run     func(c *control, ctx context.Context, o order)
}

// commands returns all commands in the order of help. The console itself handles those that
// leave.
func commands() []command {
	return []command{
		{"kill", "kill 1", "kill n1 at once, like kill -9", readNode, func(c *control, ctx context.Context, o order) { c.kill(ctx, o.nodes[0]) }},
		{"start", "start 1", "start n1 again, or continue it after pause", readNode, func(c *control, ctx context.Context, o order) { c.start(ctx, o.nodes[0]) }},
		{"pause", "pause 1", "suspend the process of n1", readNode, func(c *control, ctx context.Context, o order) { c.pause(ctx, o.nodes[0]) }},
		{"go", "go 1", "continue n1; the same as start 1", readNode, func(c *control, ctx context.Context, o order) { c.start(ctx, o.nodes[0]) }},
		{"cut", "cut 2", "cut n2 off from all others; cut 1 2: only these two", readNodes, func(c *control, ctx context.Context, o order) { c.cut(ctx, o.nodes) }},
		{"heal", "heal", "reconnect everything; delayed data arrives", readNothing, func(c *control, ctx context.Context, _ order) { c.heal(ctx) }},
		{"status", "status", "the same as moniker admin status", readNothing, func(c *control, ctx context.Context, _ order) { c.status(ctx) }},
		{"chaos", "chaos 30s", "kill, pause and cut nodes at random, then undo it", readChaos, func(c *control, ctx context.Context, o order) { c.chaos(ctx, o.lasts, o.seed) }},
		{"help", "help", "show this list", readNothing, func(c *control, _ context.Context, _ order) { c.printf("%s", help()) }},
	}
}

func help() string {
	var out strings.Builder
	for _, c := range commands() {
		fmt.Fprintf(&out, "%-11s %s\n", c.example, c.does)
	}
	out.WriteString("Ctrl-C stops the demo. Tab completes. For long tests: go run ./test/chaos\n")
	return out.String()
}

// parse parses a line that is not blank, for a demo with this number of nodes. wrong is the
// message for the user, or "" if the line is correct.
func parse(line string, nodes int) (o order, wrong string) {
	words := strings.Fields(strings.ToLower(line))
	if words[0] == "?" {
		words[0] = "help"
	}
	for _, c := range commands() {
		if c.name == words[0] {
			o.command = c
			return o, c.read(&o, words[1:], nodes)
		}
	}
	if near := nearest(words[0]); near != "" {
		return o, fmt.Sprintf("unknown command: %s. Did you mean %s?", words[0], near)
	}
	return o, fmt.Sprintf("unknown command: %s. To list all commands: help", words[0])
}

// nearest returns the command that the user probably meant, or "". A command that begins
// with typed comes first, then one that cobra suggests.
func nearest(typed string) string {
	if begins := complete("", typed, 0); len(begins) > 0 {
		return begins[0]
	}
	all := &cobra.Command{SuggestionsMinimumDistance: 2}
	for _, c := range commands() {
		all.AddCommand(&cobra.Command{Use: c.name, Run: func(*cobra.Command, []string) {}})
	}
	near := all.SuggestionsFor(typed)
	if len(near) == 0 {
		return ""
	}
	return near[0]
}

func unexpected(o *order, arg string) string {
	return fmt.Sprintf("unexpected argument: %s. Example: %s", arg, o.example)
}

func readNothing(o *order, args []string, _ int) string {
	if len(args) > 0 {
		return unexpected(o, args[0])
	}
	return ""
}

func readNode(o *order, args []string, nodes int) string {
	if len(args) > 1 {
		return unexpected(o, args[1])
	}
	return readNodes(o, args, nodes)
}

func readNodes(o *order, args []string, nodes int) string {
	if len(args) == 0 {
		return fmt.Sprintf("%s requires a node. Example: %s", o.name, o.example)
	}
	for _, arg := range args {
		n, err := amount.Number(strings.TrimPrefix(arg, "n"))
		switch {
		case (err != nil || n < 1 || n > int64(nodes)) && nodes == 1:
			return fmt.Sprintf("there is no node %s. The only node is n1.", arg)
		case err != nil || n < 1 || n > int64(nodes):
			return fmt.Sprintf("there is no node %s. The nodes are n1 to n%d.", arg, nodes)
		case len(o.nodes) > 0 && o.nodes[0] == int(n)-1:
			return fmt.Sprintf("n%d cannot be cut off from itself.", n)
		}
		o.nodes = append(o.nodes, int(n)-1)
	}
	if nodes == 1 && o.name == "cut" {
		return "there is no other node to cut n1 off from."
	}
	return ""
}

const (
	chaosDefault = 30 * time.Second
	chaosMax     = time.Hour
)

func readChaos(o *order, args []string, nodes int) string {
	o.lasts = chaosDefault
	if nodes < 3 {
		return "chaos requires three nodes or more, so that a majority stays up."
	}
	if len(args) == 0 {
		return ""
	}
	n := len(args) // words of the duration, which is the longest beginning that is one
	d, err := amount.Span(strings.Join(args, " "))
	for ; err != nil && n > 1; n-- {
		d, err = amount.Span(strings.Join(args[:n-1], " "))
	}
	switch {
	case err != nil:
		return fmt.Sprintf("%v. It is between 1s and 1h.", err)
	case d < time.Second || d > chaosMax:
		return fmt.Sprintf("invalid duration: %s. It is between 1s and 1h. Example: %s", strings.Join(args[:n], " "), o.example)
	case len(args) > n+1:
		return unexpected(o, args[n+1])
	}
	o.lasts = d
	if len(args) > n {
		seed, err := amount.Number(args[n])
		if err != nil || seed < 1 || seed > math.MaxUint32 {
			return fmt.Sprintf("invalid seed: %s. It is a number. Example: %s 4711", args[n], o.example)
		}
		o.seed = uint32(seed)
	}
	return ""
}

// complete returns the words that begin with prefix and can follow before.
func complete(before, prefix string, nodes int) []string {
	var all []string
	if strings.TrimSpace(before) == "" {
		for _, c := range commands() {
			all = append(all, c.name)
		}
	} else if o, _ := parse(before, nodes); strings.Contains(o.example, " ") && o.name != "chaos" {
		for i := range nodes {
			all = append(all, strconv.Itoa(i+1))
		}
	}
	var matching []string
	for _, w := range all {
		if strings.HasPrefix(w, prefix) {
			matching = append(matching, w)
		}
	}
	return matching
}
