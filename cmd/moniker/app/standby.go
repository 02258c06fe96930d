package app

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/monitor"
	"moniker/cmd/moniker/internal/nodelog"
	"moniker/cmd/moniker/metrics"
	"moniker/cmd/moniker/socket"
	"moniker/fsm"
)

const (
	sayAfter  = time.Second // so that a node says nothing of the steps of an ordinary start
	warnEvery = time.Minute
)

// standby stands for a node that is in no cluster yet. It answers admin, the probes and systemd, so that a
// node that waits is not taken for one that hangs.
type standby struct {
	name string
	out  *nodelog.Reporter
	why  atomic.Value // a string

	// These belong to the caller of waits.
	sayAt time.Time
	said  bool
}

// waits records what the node waits for. It says that if it lasts, and then warns of it now and then.
func (s *standby) waits(why string) {
	switch now := time.Now(); {
	case s.why.Swap(why) != why:
		s.sayAt, s.said = now.Add(sayAfter), false
	case now.Before(s.sayAt):
	case s.said:
		s.sayAt = now.Add(warnEvery)
		s.out.Log.Warn(why)
	default:
		s.sayAt, s.said = now.Add(warnEvery/2), true
		s.out.Announce("%s", why)
	}
}

// View implements monitor.Node. There is no state.
func (*standby) View(func(*fsm.State)) {}

// Ready implements monitor.Node. The channel is never ready.
func (*standby) Ready() <-chan struct{} { return nil }

// Health implements monitor.Node.
func (*standby) Health() cluster.Health { return cluster.Health{Standing: cluster.Starting} }

// Copies implements monitor.Node.
func (*standby) Copies() bool { return false }

// Awaits implements monitor.Node.
func (s *standby) Awaits() string {
	if why, ok := s.why.Load().(string); ok {
		return why
	}
	return "it is looking for a cluster that knows its address"
}

// during answers while enrol runs, and returns the error of that. It closes scrape, which may be nil.
func (s *standby) during(ctx context.Context, f *folder.Folder, scrape net.Listener, enrol func() error) error {
	local, err := socket.Listen(f)
	if err != nil {
		return err
	}
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	var all sync.WaitGroup
	all.Go(func() { socket.Server{Run: s.refuse}.Serve(serving, local) }) // the node opens its ports anew, and reports failures then
	all.Go(func() { monitor.NotifySystemd(s, ctx.Done(), serving.Done()) })
	if scrape != nil {
		pages := metrics.New() // without those of a node, so that the alerts count it as down
		pages.Handle("/", monitor.Readiness(s, ctx.Done()))
		pages.Handle("/healthz", monitor.Liveness(s))
		pages.Handle("/readyz", monitor.Readiness(s, ctx.Done()))
		all.Go(func() { pages.Serve(serving, scrape) })
	}
	err = enrol()
	stop()
	return cmp.Or(err, awaitEnd(&all))
}

// refuse answers each command of admin.
func (s *standby) refuse(_ context.Context, r admin.Request, _ func(string)) (exit int) {
	return cli.Print(r.Stderr, &cli.Error{Exit: cli.NoLeader, What: s.name + " is in no cluster yet.", Do: s.Awaits()})
}
