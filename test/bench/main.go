// Command bench measures moniker on this machine. It prints each figure beside what a raw disk, raw
// raft, a bare SSH server or plain SQLite needs for the same work in the same run.
//
//	go run ./test/bench                        everything
//	go run ./test/bench -only crowd,room       some parts
//	go run ./test/bench -runs 5 -o json        the medians of five runs, for a program
//	go run ./test/bench -only room -profile D  with a CPU profile of each process in the folder D
//	go run ./test/bench -snapshots 10000       the table of snapshots instead
//	go run ./test/bench -only search,start,fill,posts -messages 1000000 -archive D
//	                                           a large archive, which stays in the folder D
//
// Every server is a process of its own on loopback, with fsync. The clients are in this process.
// Figures depend on the machine and its load, so compare ratios. The command checks no limits.
//
// What is measured:
//
//	commands.go   claims, posts and failover, on nodes without SSH (node.go)
//	users.go      logins and lines, on the whole program (servers.go, crowd.go)
//	room.go       a conversation in a large room and in a fast one, also with ten times the lines
//	hall.go       many users in one room: a quarter leaves or arrives, and one user acts elsewhere
//	rush.go       more logins at once than the limits allow
//	morning.go    users who return to many unread messages
//	chat.go       moniker chat on a node that is killed
//	size.go       logins and lines with a large state (state.go), also during snapshots and a backup
//	reads.go      Tab and the state's lock with a large state
//	scale.go      the same users on 3, 5 and 9 nodes, and a server without users
//	search.go     pages of history and searches, in a generated archive (generate.go)
//	archive.go    nodes with that archive: their start, their memory, filling a new one, and posts
//	erasures.go   posts and pages in that archive after many erasures
//	searchers.go  a search in it while many users search
//	repair.go     a full check of it, and the repair of one row
//	snapshots.go  writing and reading a state
//
// What it is compared with is in raft.go, bare.go and plain.go. process.go runs the processes, probe.go
// looks into them, and report.go prints the figures. ghosts.py is a program of its own, which measures two other chats.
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
	messages int      // in the generated archive
	archive  string   // its folder
	profiles string   // the folder for CPU profiles; "": none are written
	only     []string // the names of the parts to measure
	report
}

// part is a measurement that starts and stops its own servers.
type part struct {
	name string
	run  func(*bench) error
}

func parts() []part {
	return []part{
		{"commands", measureCommands}, {"failover", measureFailover}, {"chat", measureChat}, {"front", measureFront},
		{"room", measureRooms}, {"overload", measureOverload}, {"storm", measureStorm}, {"rush", measureRush}, {"crowd", measureHall}, {"elsewhere", measureElsewhere},
		{"morning", measureMorning}, {"size", measureSize}, {"reads", measureReads}, {"scale", measureScale}, {"idle", measureIdle},
		{"generate", (*bench).generate}, {"search", measureSearch}, {"start", measureStart}, {"fill", measureFill}, {"posts", measurePosts},
		{"erasures", measureErasures}, {"searchers", measureSearchers}, {"repair", measureRepair},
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
	seconds := flags.Float64("seconds", 2, "duration of each load")
	front := flags.Int("front", 0, "short for -only front -users N")
	snapshots := flags.String("snapshots", "", "print the table of snapshots instead, for states with so many names, such as 10000,100000")
	flags.IntVar(&b.kills, "kills", 5, "how often the leader is killed, frozen and stopped gracefully")
	flags.IntVar(&b.users, "users", 1000, "users in a room; rush has 3 times as many, crowd, elsewhere and scale 5 times, size 10 times, and size and reads 100 times as many names; erasures has 30 erasures for each")
	flags.IntVar(&b.messages, "messages", 10_000, "messages in the generated archive")
	flags.StringVar(&b.archive, "archive", "", "folder in which the generated archive is kept, used again and extended")
	flags.StringVar(&b.profiles, "profile", "", "folder for a CPU profile of each process in each load")
	_ = flags.Parse(args) // it exits on an error
	if *front > 0 {
		*only, b.users = "front", max(*front, fewestUsers)
	}
	b.length = time.Duration(*seconds * float64(time.Second))
	switch {
	case flags.NArg() > 0:
		return fmt.Errorf("unexpected argument: %s", flags.Arg(0))
	case *format != "table" && *format != "json":
		return errors.New("-o is table or json")
	case *runs < 1 || b.length <= 0 || b.messages < 1 || b.users < fewestUsers:
		return fmt.Errorf("-runs, -seconds and -messages must be positive, and -users at least %d", fewestUsers)
	case *snapshots != "" && *format == "json":
		return errors.New("-snapshots prints a table only")
	case *snapshots != "":
		return runSnapshots(*snapshots, out)
	}
	var chosen []part
	for name := range strings.SplitSeq(*only, ",") {
		i := slices.Index(names, strings.TrimSpace(name))
		if i < 0 {
			return fmt.Errorf("there is no part %q, only %s", name, strings.Join(names, ", "))
		}
		chosen, b.only = append(chosen, parts()[i]), append(b.only, names[i])
	}
	if b.archive == "" {
		dir, err := os.MkdirTemp("", "moniker-bench")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		b.archive = dir
	}
	return errors.Join(b.measure(chosen, *runs), b.print(out, *format == "json"))
}

// measure runs the parts in turn, so that a busy minute of the machine does not spoil all runs of
// one part. A part that fails does not keep the others from running.
func (b *bench) measure(chosen []part, runs int) (failed error) {
	began := time.Now()
	for i := range runs {
		for _, p := range chosen {
			fmt.Fprintf(os.Stderr, "%4.0f s, run %d of %d: %s\n", time.Since(began).Seconds(), i+1, runs, p.name)
			b.part = p.name
			if err := p.run(b); err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s: %w", p.name, err))
			}
		}
	}
	return failed
}
