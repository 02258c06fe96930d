package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"moniker/test/chaos/sabotage"
)

const (
	exitOK       = 0 // no invariant was violated
	exitViolated = 1 // an invariant was violated
	exitInvalid  = 2 // the run failed, lacks data or a fault of -each, or is inconclusive with -strict
)

func main() {
	runtime.LockOSThread() // Pin the thread, because Linux kills a child process when the thread that started it exits.
	o, err := parseOptions(os.Args[1:])
	if err == flag.ErrHelp {
		os.Exit(exitOK)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
		os.Exit(exitInvalid)
	}
	if o.list {
		listFaults(os.Stdout)
		os.Exit(exitOK)
	}
	if o.recordPath != "" {
		exit, err := checkRecordedRun(o.recordPath)
		if err != nil {
			fmt.Fprintln(os.Stderr, "chaos:", err)
		}
		os.Exit(exit)
	}
	if exit, done := runInMountNamespace(); done {
		os.Exit(exit)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the program and its nodes at once
	do := run
	if o.prove {
		do = runPlantedBugs
	}
	exit, err := do(ctx, o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaos:", err)
	}
	os.Exit(exit)
}

// options are the command line flags.
type options struct {
	duration   time.Duration
	seed       int64
	faults     string
	nodes      int
	clients    int
	beside     string
	skew       time.Duration
	out        string
	each       bool
	strict     bool
	quick      bool
	race       bool
	loopback   bool
	keepData   bool
	list       bool
	recordPath string
	sabotage   string
	prove      bool
}

const usage = `Starts a cluster of real nodes, injects faults, repairs them, and reports which invariants held.

  go run ./test/chaos                                one minute with all faults
  go run ./test/chaos -for 10m -nodes 5 -clients 60
  go run ./test/chaos -seed 7 -faults kill,cut-leader,client
  go run ./test/chaos -faults all,-damage            all faults except the damage family
  go run ./test/chaos -each -quick -for 20m          each fault at least once
  go run ./test/chaos -beside REVISION -skew 7.3s    with nodes of the previous release, and wall clocks that disagree
  go run ./test/chaos -prove                         run the builds with a planted bug; each must be detected
  go run ./test/chaos -list                          list all faults and all builds with a planted bug

Exit status: 0 if no invariant was broken, 1 if one was, 2 if the run failed, lacks data or, with -strict, is inconclusive.

`

func parseOptions(args []string) (options, error) {
	o := options{}
	f := flag.NewFlagSet("chaos", flag.ContinueOnError)
	f.Usage = func() {
		fmt.Fprint(f.Output(), usage)
		f.PrintDefaults()
	}
	f.DurationVar(&o.duration, "for", time.Minute, "how long new faults are injected")
	f.Int64Var(&o.seed, "seed", 0, "seed for the choice and timing of faults (default: a new one each time)")
	f.StringVar(&o.faults, "faults", "all", "faults to inject: names or families, separated by commas; a - excludes one")
	f.IntVar(&o.nodes, "nodes", 3, "number of nodes")
	f.IntVar(&o.clients, "clients", 24, "number of SSH clients")
	f.StringVar(&o.beside, "beside", "", "git revision of the previous release: every other node begins with it, and each restart switches a node's release")
	f.DurationVar(&o.skew, "skew", 0, "the nodes' wall clocks are off by 0, +1, -1, +2, ... times this for the whole run")
	f.StringVar(&o.out, "out", "", "folder for the report (default: a new temporary folder)")
	f.BoolVar(&o.each, "each", false, "end when each fault has been injected, and fail if -for is too short for that")
	f.BoolVar(&o.strict, "strict", false, "for a seed that is known to pass: also fail if the run is inconclusive")
	f.BoolVar(&o.quick, "quick", false, "a short run: 30s, fewer clients, short faults")
	f.BoolVar(&o.race, "race", false, "build the nodes with the race detector")
	f.BoolVar(&o.loopback, "loopback", false, "connect the nodes over loopback with proxies, even if network namespaces are available")
	f.BoolVar(&o.keepData, "keep", false, "keep the nodes' data directories even if every invariant held")
	f.StringVar(&o.recordPath, "judge", "", "judge a recorded run again, from its run.json, and exit")
	f.StringVar(&o.sabotage, "sabotage", "", "build the nodes with this planted bug; -list shows the names")
	f.BoolVar(&o.prove, "prove", false, "run every build with a planted bug under the faults that expose it; each must be detected")
	f.BoolVar(&o.list, "list", false, "list all faults and planted bugs, and exit")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	given := map[string]bool{}
	f.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if o.quick && !given["for"] {
		o.duration = 30 * time.Second
	}
	if o.quick && !given["clients"] {
		o.clients = 12
	}
	if !given["seed"] {
		o.seed = time.Now().UnixNano() % 1_000_000
	}
	return o, o.validate(f.NArg())
}

func (o options) validate(extraArgs int) error {
	switch {
	case extraArgs > 0:
		return fmt.Errorf("unexpected argument: only flags are accepted")
	case o.nodes < 1 || o.nodes > 9:
		return fmt.Errorf("-nodes must be between 1 and 9")
	case o.beside != "" && o.nodes < 2:
		return fmt.Errorf("-beside needs at least 2 nodes")
	case o.clients < 1:
		return fmt.Errorf("-clients must be at least 1")
	case o.duration < 5*time.Second:
		return fmt.Errorf("-for must be at least 5s")
	}
	if o.sabotage != "" {
		if _, err := sabotage.Find(o.sabotage); err != nil {
			return err
		}
	}
	_, err := selectFaults(allFaults(), o.faults)
	return err
}

// command returns the command line that repeats the run.
func (o options) command() string {
	line := fmt.Sprintf("go run ./test/chaos -for %s -seed %d -faults %s -nodes %d -clients %d", o.duration, o.seed, o.faults, o.nodes, o.clients)
	for _, f := range []struct {
		name string
		on   bool
	}{{" -each", o.each}, {" -strict", o.strict}, {" -quick", o.quick}, {" -race", o.race}, {" -loopback", o.loopback}} {
		if f.on {
			line += f.name
		}
	}
	if o.beside != "" {
		line += " -beside " + o.beside
	}
	if o.skew != 0 {
		line += " -skew " + o.skew.String()
	}
	if o.sabotage != "" {
		line += " -sabotage " + o.sabotage
	}
	return line
}
