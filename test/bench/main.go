// Command bench measures moniker's performance on this machine. It prints each result next to a baseline from the
// same run: the raw disk, raw Raft, a bare SSH server or plain SQLite doing the same work.
//
//	go run ./test/bench                        run all scenarios
//	go run ./test/bench -only crowd,room       run selected scenarios
//	go run ./test/bench -runs 5 -o json        print the medians of five runs as JSON
//	go run ./test/bench -only room -profile D  write a CPU profile of each process to directory D
//	go run ./test/bench -snapshots 10000       print only the table of snapshot costs
//	go run ./test/bench -only search,start,fill,posts -messages 1000000 -archive D
//	                                           use a large archive, and retain it in directory D
//
// Every server runs in its own process on loopback, with fsync enabled. The clients run in this process. Absolute
// results depend on the machine and its load, so compare the ratios. The command enforces no thresholds.
//
// The scenarios are in these files:
//
//	commands.go    nickname claims, posts and failover, on nodes without SSH (node.go)
//	users.go       logins and messages, on full servers (servers.go, clients.go)
//	room.go        traffic in a large room and in a busy room, also at ten times the rate
//	largeroom.go   many users in one room: a quarter leaves or arrives, or one user acts in another room
//	loginburst.go  more simultaneous logins than the limits allow
//	unread.go      users who return to many unread messages
//	chat.go        moniker chat when its node is killed
//	size.go        logins and messages with a large state (state.go), also during snapshots and a backup
//	reads.go       tab completion and state lock contention with a large state
//	scale.go       the same users on 3, 5 and 9 nodes, and an idle server
//	search.go      history pages and searches in a generated archive (generate.go)
//	archive.go     startup, memory, backfill and posts on nodes with the generated archive
//	erasures.go    archive reads and writes after many erasures
//	searchers.go   search latency while many other users search
//	repair.go      a full archive check, and the repair of one row
//	snapshots.go   writing and reading snapshots
//
// The baselines are in baseline_raft.go, baseline_ssh.go and baseline_sqlite.go. process.go runs the child processes,
// probe.go measures their resource use, and report.go prints the results. ghosts.py is a separate program that
// measures two other chat servers.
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

// bench holds the command's options and the results collected so far.
type bench struct {
	duration   time.Duration // base duration of each load
	kills      int
	users      int
	messages   int      // number of messages in the generated archive
	archiveDir string   // directory of the generated archive
	profileDir string   // directory for CPU profiles; "" disables profiling
	only       []string // names of the selected scenarios
	report
}

// scenario is a named benchmark that starts and stops its own servers. The flags and the output refer to a scenario
// as a "part".
type scenario struct {
	name string
	run  func(*bench) error
}

func scenarios() []scenario {
	return []scenario{
		{"commands", measureCommands}, {"failover", measureFailover}, {"chat", measureChatFailover}, {"front", measurePerUserCost},
		{"room", measureRooms}, {"overload", measureOverload}, {"storm", measureReconnectStorm}, {"rush", measureLoginBurst},
		{"crowd", measureLargeRoom}, {"elsewhere", measureOutsideLargeRoom},
		{"morning", measureUnreadBacklog}, {"size", measureLargeState}, {"reads", measureReads}, {"scale", measureScale}, {"idle", measureIdle},
		{"generate", (*bench).generateArchive}, {"search", measureSearch}, {"start", measureStartup}, {"fill", measureBackfill}, {"posts", measurePosts},
		{"erasures", measureErasures}, {"searchers", measureSearchContention}, {"repair", measureRepair},
	}
}

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(args []string, out io.Writer) error {
	if len(args) > 1 && args[0] == childArg {
		return runChild(args[1], args[2:])
	}
	var names []string
	for _, p := range scenarios() {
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
	flags.StringVar(&b.archiveDir, "archive", "", "folder in which the generated archive is kept, used again and extended")
	flags.StringVar(&b.profileDir, "profile", "", "folder for a CPU profile of each process in each load")
	_ = flags.Parse(args) // Parse exits on error
	if *front > 0 {
		*only, b.users = "front", max(*front, minUsers)
	}
	b.duration = time.Duration(*seconds * float64(time.Second))
	switch {
	case flags.NArg() > 0:
		return fmt.Errorf("unexpected argument: %s", flags.Arg(0))
	case *format != "table" && *format != "json":
		return errors.New("-o is table or json")
	case *runs < 1 || b.duration <= 0 || b.messages < 1 || b.users < minUsers:
		return fmt.Errorf("-runs, -seconds and -messages must be positive, and -users at least %d", minUsers)
	case *snapshots != "" && *format == "json":
		return errors.New("-snapshots prints a table only")
	case *snapshots != "":
		return runSnapshotBenchmark(*snapshots, out)
	}
	var chosen []scenario
	for name := range strings.SplitSeq(*only, ",") {
		i := slices.Index(names, strings.TrimSpace(name))
		if i < 0 {
			return fmt.Errorf("there is no part %q, only %s", name, strings.Join(names, ", "))
		}
		chosen, b.only = append(chosen, scenarios()[i]), append(b.only, names[i])
	}
	if b.archiveDir == "" {
		dir, err := os.MkdirTemp("", "moniker-bench")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		b.archiveDir = dir
	}
	return errors.Join(b.runScenarios(chosen, *runs), b.print(out, *format == "json"))
}

// runScenarios runs each chosen scenario the given number of times. It interleaves the scenarios, so that a load
// spike on the machine does not skew all runs of one scenario. A failing scenario does not stop the others.
func (b *bench) runScenarios(chosen []scenario, runs int) (failed error) {
	began := time.Now()
	for i := range runs {
		for _, p := range chosen {
			fmt.Fprintf(os.Stderr, "%4.0f s, run %d of %d: %s\n", time.Since(began).Seconds(), i+1, runs, p.name)
			b.scenario = p.name
			if err := p.run(b); err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s: %w", p.name, err))
			}
		}
	}
	return failed
}
