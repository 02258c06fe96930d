// Command bench measures moniker's performance on this machine. It prints each result next to a baseline from the
// same run: the raw disk, raw Raft, a bare SSH server or plain SQLite doing the same work.
//
//	go run ./test/bench                        run all scenarios except "push" and those that compare programs
//	go run ./test/bench -only crowd,room       run selected scenarios
//	go run ./test/bench -runs 5 -o json        print the medians of five runs as JSON
//	go run ./test/bench -only room -profile D  write a CPU profile of each process to directory D
//	go run ./test/bench -snapshots 10000       print only the table of snapshot costs
//	go run ./test/bench -only search,start,fill,posts -messages 1000000 -archive D
//	                                           use a large archive, and retain it in directory D
//	go run ./test/bench -runs 5 -only compare -previous PROGRAM -ssh-chat PROGRAM
//	                                           compare one node and three nodes with another release and with ssh-chat
//	go run ./test/bench -only compare -nodes 1 -rows '^200 users|capacity'
//	                                           measure only some loads, on one node
//	go run ./test/bench -runs 5 -only lone,return,replay,restore -previous PROGRAM
//	                                           compare lone posts, a returning crowd and starts with another release
//	go run ./test/bench -only far -rows silent -client PROGRAM
//	                                           measure one fault with the clients of another moniker program
//
// Every server runs in its own process on loopback, with fsync enabled. The clients run in this process. Absolute
// results depend on the machine and its load, so compare the ratios. The command enforces no thresholds.
//
// # Baselines
//
// Raw Raft is hashicorp/raft with boltdb and no state. Bare SSH is one x/crypto/ssh server that only relays bytes.
// Plain SQLite reads the archive's file with one statement, and scans the room because it cannot use the search index.
// It inserts into a table without an index, 1,000 rows per transaction.
//
// # Workloads
//
// Clients use chacha20-poly1305, as OpenSSH does. The connection and rate limits are raised, because the clients share
// an address and a few of them send all messages. A delay runs from the sender's keyboard to the reader's terminal,
// and a room scenario fails unless every message reaches every user. Throughput is measured with 512 commands in
// flight. Live memory is measured after a garbage collection, whereas RSS includes garbage. Lock times come from Go's
// mutex profile, which misses waits below about 2 ms. An idle node's disk writes are extrapolated from 40 s.
//
// A generated message has about 80 bytes and one of 200 authors. Word frequencies resemble those of a language, and
// one message in ten is Chinese. The room #noisy has half of the messages, #quiet has one in 1,000, and 100 other
// rooms share the rest. A search queries the archive without SSH until it has 50 hits or reaches the oldest message.
// Very short words can be slower: a word of three letters has only one hash in the index, which a frequent word may
// share, and a single character has none. The time of a repair excludes rebuilding the search index.
//
// # Push
//
// The scenario "push" runs the large room of "room" on five new clusters. Three have no --push. Their median is the
// baseline, and their spread is the noise. Between them, two clusters push to a stand-in for ntfy in this process, and
// all listeners have typed "/set push text". The stand-in uses HTTP without TLS, and answers either at once or never.
//
// In all five, each message mentions the next listener, and stays unread because listeners press no more keys. The
// measurement starts after 30 s of traffic, when the first push is due, and lasts 15 times -seconds. With the defaults,
// about one push is due for each message. A hanging server gets few requests, because the leader waits for each to time
// out and then pauses. The scenario fails if the stand-in receives no request during the measurement.
//
// The scenario "call" sends @all through a follower to a tenth of -users and to all of them. Every member has push, and
// one in ten is connected. The stand-in answers after 50 ms. The time runs from the caller's keyboard to the last answer,
// and its baseline is the same requests from a bare HTTP client, 16 at a time. The room has 25 messages a second.
// The caller then rings one offline member with /call, on a quiet server.
//
// The scenario "alerts" has a team of -users, who are offline and have push, and the same stand-in. A person calls the
// lobby, and the time runs until that call is pushed to every member. A bot on the leader has called the lobby 100 times
// before, and continues as fast as its calls are accepted. The baseline has no bot's calls. Both measurements have a new
// cluster, because a phone gets only one call of a person a minute.
//
// # Roll call
//
// The scenario "rollcall" calls a team of -users members on three nodes, and then a team ten times as large. Nine in
// ten members answer, with as many messages as the team has members. A room keeps only 1,000 messages in memory, so the
// roll reads the rest from the archive. Its time is that of "rollcall --json" on an open connection to a follower, in 11
// repetitions. The limits beside it are meant for the default -users. The scenario fails if a roll has wrong counts.
//
// Ten scripts then start "rollcall --wait" together on that follower, and time out after 10 times -seconds. The room has
// 25 messages a second, and a tenth of -users have a terminal. The baseline is the same traffic before the scripts start.
//
// # Taps
//
// The scenario "tap" calls a team that is offline and has push, and presses the buttons of the pushes. The stand-in passes
// a tap on to the nodes at once. First, 21 members tap 100 ms apart, and each time runs until the caller's terminal
// on a follower shows the tap. The baseline is a message that a colleague types on the other follower after each tap.
// Half of -users then tap together, with 50 requests in flight. That time ends when "rollcall --json" lists all of them
// as coming, and the scenario asks every 100 ms.
//
// # A distant client
//
// The scenario "far" needs Linux. It runs `moniker chat` on a terminal, and then `moniker webhook`, behind proxies that
// add a round trip of 150 ms, also to TCP's handshake. The nodes advertise the proxies, and have no delay between them.
// A client is given both followers, and already knows the host key. Each row is one new client, measured once without
// the fault and once with it. A start ends at the prompt, or when the webhook serves. A post ends when a user on the
// leader has it on the screen, and the webhook has answered 200. The scenario fails if a line is lost or repeated.
//
// A silent or frozen node has received SIGSTOP. A host that drops packets is a socket with a full accept queue. A pause
// holds the data of all proxies, and delivers it at its end, whereas real TCP would wait for its next retransmission.
//
// # Comparing programs
//
// The scenarios "compare", "lone", "return", "replay" and "restore" run only if -only names them, and all but "lone" need
// Linux. They run real programs, each with its own settings of the garbage collector. The first program is built from the
// working directory's module, unless -program names one. The program of -previous is its baseline. The programs take
// turns on new servers, and each run begins with the next program. A ratio is the ratio of two medians.
//
// The other scenarios run the moniker inside this benchmark, which tunes the garbage collector as moniker does. To compare
// two releases in those scenarios, run the benchmarks of their checkouts in turn.
//
// # Rooms, and ssh-chat
//
// The scenario "compare" runs three rooms on one node and on three, and on an unmodified ssh-chat if -ssh-chat names one.
// The rooms have a twentieth, a fifth and all of -users, but at least 10 users, and 25, 100 and 25 messages a second. The
// largest room then continues with 5 messages a second, and with the search for its capacity. All users have a terminal,
// and take turns to send a whole line. The rate is lowered if a user would send more than once in 2 s, because ssh-chat
// rejects a user's fourth line in 3 s. Its users type /quiet at login, because it would otherwise deliver 500,000 join
// announcements to 1,000 users before the measurement. moniker syncs each message to disk before it delivers the message,
// whereas ssh-chat writes nothing to disk.
//
// One user in 16 is a probe, which reads at once and measures the delay. The others read four times a second, so that they
// leave the cores to the server, as clients on other machines would. "Cores in use" is for the whole machine. Near 100%,
// the delays measure a backlog and grow with -seconds.
//
// A room warms up for 1.5 times -seconds, and each load lasts 5 times -seconds. A delivery is the first appearance of a
// message on a terminal other than its author's. After the last message, the scenario waits until all deliveries have
// arrived, or none has arrived for 6 s. The missing deliveries of all users are reported as lost. The CPU time is the
// total of the nodes, includes that wait, and is divided by the deliveries that arrived. One slow message can decide the
// p99 of a run, so several runs also report the p99 of all their deliveries together.
//
// A node's own memory is its RssAnon, as a mean over the nodes and over a room's first load. The memory of a connection
// is the growth of all nodes beyond idle nodes without users, divided by the users. If a node has finished only a few
// garbage collections during a load, its memory and p99 are not yet steady. Raise -seconds in that case. An idle node
// returns the garbage of its start only slowly, so the memory of a connection is too low unless -seconds is at least 8.
//
// The capacity is the highest rate with a p99 under 250 ms and no lost delivery, to within a tenth. Each try lasts twice
// -seconds. The first run doubles the rate and then bisects, and a later run begins at the previous result. The search
// ends at the rate limit, which for ssh-chat is a line from each user in 2 s. At a high rate, moniker combines messages
// into one write, and the clients take much of the machine. A server with cores of its own would reach more.
//
// # A lone post
//
// The scenario "lone" runs a cluster of each program side by side. A bot on the leader and a bot on a follower of each
// cluster take turns in a random order, with pauses of 10 ms. Each bot posts 100 times for each of -seconds, in a room of
// its own. A time runs from the request to its answer "done".
//
// # A returning crowd
//
// The scenario "return" connects -users, and then 5 times as many, to the leader of three nodes, and kills it. All users
// connect to the other nodes at once, each from another address. After a failure, a user waits about a second and tries
// the other node. The times run from the kill, and a user is back at the prompt.
//
// Real clients have a processor each. If they queued for the processor here, all logins would advance together and end
// late, whatever the server did. The nodes therefore run with a nice value of 19, so that the clients run first and the
// queue forms in the nodes. Each node uses half of the cores, because two nodes that preempt each other delay each
// step of a commit. "A client's wait for this process" estimates how long one client's goroutines waited to run. The
// order of the logins is the nodes' own only if that wait is a small part of the time until half are back.
//
// # Replay and restore
//
// The scenario "replay" lets up to 100 bots post on a single node, kills it before its first snapshot, and starts it
// again. The scenario "restore" runs "moniker restore" and starts the node. This release writes the backup, so the previous
// one must be able to read it. The time until a node is ready includes a random election timeout, and its CPU time does not.
//
// # Profiling
//
// Read the files of -profile with "go tool pprof -top -cum". The scenarios that compare programs write no profiles. To
// judge a change to a hot path, run this command before and after the change, and compare the outputs with benchstat:
//
//	go test -run '^$' -bench 'Apply|Snapshot$|FanOut|CachedMessage|IncomingLine$' -count 10 ./fsm ./cluster/... ./sshfront/...
//
// # Files
//
// The scenarios are in these files:
//
//	commands.go    nickname claims, posts and failover, on nodes without SSH (node.go)
//	users.go       logins and messages, on full servers (servers.go, clients.go)
//	room.go        traffic in a large room and in a busy room, also at ten times the rate
//	push.go        the large room with push off, and with an ntfy server that answers or hangs
//	call.go        the pushes of an @all and of a /call
//	alerts.go      a person's call during a storm of a bot's calls
//	rollcall.go    the roll of a call, and the room while scripts wait for it
//	tap.go         taps of the button in a call's push, until the caller and the roll have them
//	compare.go     the same rooms on each program (conversation.go, lightconn.go), and their capacity (capacity.go)
//	lone.go        a single post through the leader and through a follower
//	return.go      the users of a killed leader return to the other nodes
//	restart.go     the replay of a log, and the restore of a backup
//	largeroom.go   many users in one room: a quarter talks, leaves or arrives, or one user acts in another room
//	loginburst.go  more simultaneous logins than the limits allow
//	unread.go      users who return to many unread messages
//	chat.go        moniker chat when its node is killed
//	far.go         a distant chat and webhook (far_clients.go, far_network.go) while a node or the network fails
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
// probe.go measures their resource use, and report.go prints the results. programs.go lets other programs take turns,
// and usage.go measures them through /proc. ghosts.py is a separate program that measures two other chat servers.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// bench holds the command's options and the results collected so far.
type bench struct {
	duration   time.Duration // base duration of each load
	kills      int
	users      int
	messages   int            // number of messages in the generated archive
	archiveDir string         // directory of the generated archive
	profileDir string         // directory for CPU profiles; "" disables profiling
	only       []string       // names of the selected scenarios
	rows       *regexp.Regexp // selects the rows of "far", "compare" and "return"
	runs, run  int            // number of runs, and index of the current one

	programs   []program               // this release, and the previous one if it was given
	sshChat    string                  // the ssh-chat program for "compare"; may be ""
	nodeCounts []int                   // sizes of the clusters in "compare" and "lone"
	earlier    map[string]*earlierRuns // results of "compare", by load and server

	clientProgram string // the moniker program whose clients "far" runs; "" for those of this program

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
		{"erasures", measureErasures}, {"searchers", measureSearchContention}, {"repair", measureRepair}, {"push", measurePush},
		{"call", measureCalls}, {"alerts", measureAlertStorms}, {"rollcall", measureRollCalls}, {"tap", measureTaps},
		{"far", measureFarClients}, {"compare", measureComparison}, {"lone", measureLonePosts}, {"return", measureReturns},
		{"replay", measureReplay}, {"restore", measureRestore},
	}
}

// runsPrograms reports whether a scenario runs the programs of -program and -previous instead of this benchmark's
// copy of moniker.
func runsPrograms(scenario string) bool {
	return slices.Contains([]string{"compare", "lone", "return", "replay", "restore"}, scenario)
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
	b, flags := &bench{earlier: map[string]*earlierRuns{}}, flag.NewFlagSet("bench", flag.ExitOnError)
	defaults := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "push" || runsPrograms(name) })
	only := flags.String("only", strings.Join(defaults, ","), "the parts to measure; push, compare, lone, return, replay and restore run only if named")
	runs := flags.Int("runs", 1, "how often to measure; the medians are printed")
	format := flags.String("o", "table", "table or json")
	seconds := flags.Float64("seconds", 2, "duration of each load")
	front := flags.Int("front", 0, "short for -only front -users N")
	snapshots := flags.String("snapshots", "", "print the table of snapshots instead, for states with so many names, such as 10000,100000")
	flags.IntVar(&b.kills, "kills", 5, "how often the leader is killed, frozen and stopped gracefully")
	flags.IntVar(&b.users, "users", 1000, "users in a room; rush has 3 times as many, crowd, elsewhere, return and scale 5 times, size and rollcall 10 times, and size and reads 100 times as many names; for each user, erasures has 30 erasures, replay 30 messages and restore 30 names")
	flags.IntVar(&b.messages, "messages", 10_000, "messages in the generated archive")
	flags.StringVar(&b.archiveDir, "archive", "", "directory in which the generated archive is kept, used again and extended")
	flags.StringVar(&b.profileDir, "profile", "", "directory for a CPU profile of each process in each load")
	flags.StringVar(&b.sshChat, "ssh-chat", "", "the ssh-chat `program` that the part compare runs")
	flags.StringVar(&b.clientProgram, "client", "", "another moniker `program`, whose chat and webhook the part far runs")
	current := flags.String("program", "", "the moniker `program` that compare, lone, return, replay and restore run; by default it is built")
	previous := flags.String("previous", "", "the `program` of another release, which takes turns with -program")
	nodes := flags.Int("nodes", 0, "1 or 3, to measure only clusters of that size in the parts compare and lone")
	rows := flags.String("rows", "", "measure only the rows of the parts far, compare and return that match this regular `expression`")
	_ = flags.Parse(args) // Parse exits on error
	if *front > 0 {
		*only, b.users = "front", max(*front, minUsers)
	}
	b.duration = time.Duration(*seconds * float64(time.Second))
	b.nodeCounts = []int{1, maxVoters}
	var err error
	b.rows, err = regexp.Compile(*rows)
	switch {
	case err != nil:
		return fmt.Errorf("-rows: %w", err)
	case *nodes != 0 && !slices.Contains(b.nodeCounts, *nodes):
		return errors.New("-nodes is 1 or 3")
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
	if *nodes != 0 {
		b.nodeCounts = []int{*nodes}
	}
	var chosen []scenario
	for name := range strings.SplitSeq(*only, ",") {
		i := slices.Index(names, strings.TrimSpace(name))
		if i < 0 {
			return fmt.Errorf("there is no part %q, only %s", name, strings.Join(names, ", "))
		}
		chosen, b.only = append(chosen, scenarios()[i]), append(b.only, names[i])
	}
	if b.sshChat != "" && !slices.Contains(b.only, "compare") {
		return errors.New("-ssh-chat needs -only compare")
	}
	if slices.ContainsFunc(b.only, runsPrograms) {
		remove, err := b.preparePrograms(*current, *previous)
		if err != nil {
			return err
		}
		defer remove()
	} else if *current != "" || *previous != "" {
		return errors.New("-program and -previous need -only with compare, lone, return, replay or restore")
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
	b.runs = runs
	for i := range runs {
		b.run = i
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
