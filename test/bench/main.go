// Command bench measures moniker on this machine. It prints each figure beside what a raw disk, raw
// raft, a bare SSH server or etcd needs for the same work in the same run.
//
//	go run ./test/bench                        everything, in a few minutes
//	go run ./test/bench -only idle,room        some parts
//	go run ./test/bench -runs 5 -o json        the medians of five runs, for a program
//	go run ./test/bench -only room -profile D  with a CPU profile of each process in the folder D
//	go run ./test/bench -snapshots 10000       the table of snapshots instead
//
// Every server is a process of its own on loopback, with fsync. The clients are in this process.
// Figures depend on the machine and its load, so compare ratios. The command checks no limits.
//
// What is measured:
//
//	commands.go   claims, posts and failover, on nodes without SSH (node.go)
//	users.go      idle nodes, logins and lines, on the whole program (servers.go, crowd.go)
//	size.go       the same with a large state (state.go)
//	snapshots.go  writing and reading a state
//
// What it is compared with is in raft.go, etcd.go and bare.go. process.go runs the processes, and
// report.go prints the figures.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// bench is one call of the command: its options, and what it has measured so far.
type bench struct {
	length   time.Duration // of each load
	kills    int
	users    int
	profiles string // the folder for CPU profiles; "": none are written
	report
}

// part is a measurement that starts and stops its own servers.
type part struct {
	name string
	run  func(*bench) error
}

func parts() []part {
	return []part{
		{"commands", measureCommands}, {"failover", measureFailover}, {"idle", measureIdle}, {"front", measureFront},
		{"room", measureRooms}, {"storm", measureStorm}, {"size", measureSize},
	}
}

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(args []string, out io.Writer) error {
	if len(args) > 1 && args[0] == asChild {
		return runChild(args[1], args[2:])
	}
	var names []string
	for _, p := range parts() {
		names = append(names, p.name)
	}
	b, flags := &bench{}, flag.NewFlagSet("bench", flag.ExitOnError)
	only := flags.String("only", strings.Join(names, ","), "the parts to measure")
	runs := flags.Int("runs", 1, "how often to measure; the medians are printed")
	format := flags.String("o", "table", "table or json")
	seconds := flags.Float64("seconds", 3, "duration of each load")
	front := flags.Int("front", 0, "short for -only front -users N")
	snapshots := flags.String("snapshots", "", "print the table of snapshots instead, for states with so many names, such as 10000,100000")
	flags.IntVar(&b.kills, "kills", 5, "how often the leader is killed and stopped gracefully")
	flags.IntVar(&b.users, "users", 1000, "users in a room; the part size has 10 times as many sessions and 100 times as many names")
	flags.StringVar(&b.profiles, "profile", "", "folder for a CPU profile of each process in each load")
	_ = flags.Parse(args) // it exits on an error
	if *front > 0 {
		*only, b.users = "front", max(*front, fewestUsers)
	}
	switch b.length = time.Duration(*seconds * float64(time.Second)); {
	case flags.NArg() > 0:
		return fmt.Errorf("unexpected argument: %s", flags.Arg(0))
	case *format != "table" && *format != "json":
		return errors.New("-o is table or json")
	case *runs < 1 || b.length <= 0 || b.users < fewestUsers:
		return fmt.Errorf("-runs and -seconds must be positive, and -users at least %d", fewestUsers)
	case *snapshots != "" && *format == "json":
		return errors.New("-snapshots prints a table only; -only size has a snapshot among its figures")
	case *snapshots != "":
		return runSnapshots(*snapshots, out)
	}
	var chosen []part
	for name := range strings.SplitSeq(*only, ",") {
		i := slices.Index(names, strings.TrimSpace(name))
		if i < 0 {
			return fmt.Errorf("there is no part %q, only %s", name, strings.Join(names, ", "))
		}
		chosen = append(chosen, parts()[i])
	}
	return errors.Join(b.measure(chosen, *runs), b.print(out, *format == "json"))
}

// measure runs the parts in turn, so that a busy minute of the machine does not spoil all runs of
// one part.
func (b *bench) measure(chosen []part, runs int) error {
	for i := range runs {
		for _, p := range chosen {
			fmt.Fprintf(os.Stderr, "run %d of %d: %s\n", i+1, runs, p.name)
			b.part = p.name
			if err := p.run(b); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
		}
	}
	return nil
}
