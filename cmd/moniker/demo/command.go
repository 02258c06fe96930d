package demo

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"moniker/sshfront/text/amount"
)

// invocation is a parsed command line.
type invocation struct {
	command
	nodes    []int // indexes of the nodes given as arguments
	duration time.Duration
	seed     uint32
}

// command describes a command that the user can type at the demo prompt.
type command struct {
	name      string
	example   string
	summary   string
	parseArgs func(o *invocation, args []string, nodes int) string // returns an error message, or "" if args are valid
	run       func(c *controller, ctx context.Context, o invocation)
}

// commands returns all commands in the order that the help text lists them. The console handles "quit" and "exit"
// itself.
func commands() []command {
	return []command{
		{"kill", "kill 1", "kill n1 at once, like kill -9", parseNodeArg, func(c *controller, ctx context.Context, o invocation) { c.kill(ctx, o.nodes[0]) }},
		{"start", "start 1", "start n1 again, or continue it after pause", parseNodeArg,
			func(c *controller, ctx context.Context, o invocation) { c.start(ctx, o.nodes[0]) }},
		{"pause", "pause 1", "suspend the process of n1", parseNodeArg, func(c *controller, ctx context.Context, o invocation) { c.pause(ctx, o.nodes[0]) }},
		{"go", "go 1", "continue n1; the same as start 1", parseNodeArg, func(c *controller, ctx context.Context, o invocation) { c.start(ctx, o.nodes[0]) }},
		{"cut", "cut 2", "cut n2 off from all others; cut 1 2: only these two", parseNodeArgs,
			func(c *controller, ctx context.Context, o invocation) { c.cut(ctx, o.nodes) }},
		{"heal", "heal", "reconnect everything; delayed data arrives", parseNoArgs, func(c *controller, ctx context.Context, _ invocation) { c.heal(ctx) }},
		{"status", "status", "the same as moniker admin status", parseNoArgs, func(c *controller, ctx context.Context, _ invocation) { c.printStatus(ctx) }},
		{"chaos", "chaos 30s", "kill, pause and cut nodes at random, then undo it", parseChaosArgs,
			func(c *controller, ctx context.Context, o invocation) { c.runChaos(ctx, o.duration, o.seed) }},
		{"help", "help", "show this list", parseNoArgs, func(c *controller, _ context.Context, _ invocation) { c.printf("%s", helpText(c.shell)) }},
	}
}

// CommandList returns one line for each command of the demo's prompt. Each line begins with indent.
func CommandList(indent string) string {
	var out strings.Builder
	for _, c := range commands() {
		fmt.Fprintf(&out, "%s%-11s %s\n", indent, c.example, c.summary)
	}
	return out.String()
}

func helpText(s userShell) string {
	return CommandList("") + "Ctrl-C stops the demo. Tab completes.\n" +
		"To watch owners, in another terminal: moniker admin watch\n" + s.longChaosHint()
}

// parse parses a non-blank command line for a demo with the given number of nodes. errMsg is the error message for
// the user, or "" if the line is valid.
func parse(line string, nodes int) (o invocation, errMsg string) {
	if command := shellCommandFor(line); command != "" {
		return o, "run this in another terminal: " + command
	}
	words := strings.Fields(strings.ToLower(line))
	if words[0] == "?" {
		words[0] = "help"
	}
	for _, c := range commands() {
		if c.name == words[0] {
			o.command = c
			return o, c.parseArgs(&o, words[1:], nodes)
		}
	}
	if near := suggestCommand(words[0]); near != "" {
		return o, fmt.Sprintf("unknown command: %s. Did you mean %s?", words[0], near)
	}
	return o, fmt.Sprintf("unknown command: %s. To list all commands: help", words[0])
}

// shellCommandFor returns the shell command that a non-blank line stands for, or "". Users type admin commands at the
// prompt, and paste the commands of the welcome screen there.
func shellCommandFor(line string) string {
	words := strings.Fields(line)
	admin := slices.Index(words, "admin")
	switch {
	case strings.Contains(line, "/"+configFile):
		return line
	case admin >= 0:
		return "moniker " + strings.Join(words[admin:], " ")
	case words[0] == "watch" || words[0] == "nick":
		return "moniker admin " + line
	}
	return ""
}

// suggestCommand returns the command that the user probably intended, or "". It prefers a prefix match and falls back
// to cobra's suggestions.
func suggestCommand(typed string) string {
	if begins := completions("", typed, 0); len(begins) > 0 {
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

func unexpectedArgMessage(o *invocation, arg string) string {
	return fmt.Sprintf("unexpected argument: %s. Example: %s", arg, o.example)
}

func parseNoArgs(o *invocation, args []string, _ int) string {
	if len(args) > 0 {
		return unexpectedArgMessage(o, args[0])
	}
	return ""
}

func parseNodeArg(o *invocation, args []string, nodes int) string {
	if len(args) > 1 {
		return unexpectedArgMessage(o, args[1])
	}
	return parseNodeArgs(o, args, nodes)
}

func parseNodeArgs(o *invocation, args []string, nodes int) string {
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
	defaultChaosDuration = 30 * time.Second
	maxChaosDuration     = time.Hour
)

func parseChaosArgs(o *invocation, args []string, nodes int) string {
	o.duration = defaultChaosDuration
	if nodes < 3 {
		return "chaos requires three nodes or more, so that a majority stays up."
	}
	if len(args) == 0 {
		return ""
	}
	n := len(args) // n is the number of arguments that form the duration; it is reduced until the first n arguments parse
	d, err := amount.Span(strings.Join(args, " "))
	for ; err != nil && n > 1; n-- {
		d, err = amount.Span(strings.Join(args[:n-1], " "))
	}
	switch {
	case err != nil:
		return fmt.Sprintf("%v. It is between 1s and 1h.", err)
	case d < time.Second || d > maxChaosDuration:
		return fmt.Sprintf("invalid duration: %s. It is between 1s and 1h. Example: %s", strings.Join(args[:n], " "), o.example)
	case len(args) > n+1:
		return unexpectedArgMessage(o, args[n+1])
	}
	o.duration = d
	if len(args) > n {
		seed, err := amount.Number(args[n])
		if err != nil || seed < 1 || seed > math.MaxUint32 {
			return fmt.Sprintf("invalid seed: %s. It is a number. Example: %s 4711", args[n], o.example)
		}
		o.seed = uint32(seed)
	}
	return ""
}

// completions returns the tab completions for a word that starts with prefix, given the preceding text on the line.
func completions(preceding, prefix string, nodes int) []string {
	var all []string
	if strings.TrimSpace(preceding) == "" {
		for _, c := range commands() {
			all = append(all, c.name)
		}
	} else if o, _ := parse(preceding, nodes); strings.Contains(o.example, " ") && o.name != "chaos" {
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
