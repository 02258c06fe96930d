package app

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/monitor"
	"moniker/cmd/moniker/node/nodelog"
	"moniker/fsm"
	"moniker/sshfront"
)

const (
	announceDelay = time.Second // delay before the wait reason is announced, so that the brief waits of a normal start are not reported
	warnInterval  = time.Minute
)

// standbyNode is a placeholder for a node that is not in a cluster yet. It responds to admin commands, health probes
// and systemd, so that a waiting node is not mistaken for a hung one.
type standbyNode struct {
	name       string
	out        *nodelog.Reporter
	waitReason atomic.Value // a string that describes what the node is waiting for

	// These fields are accessed only by the goroutine that calls setWaitReason.
	nextReport time.Time
	announced  bool
}

// setWaitReason records what the node is waiting for. Once the reason has stayed the same for announceDelay,
// setWaitReason prints it. Later calls periodically log the reason as a warning.
func (s *standbyNode) setWaitReason(reason string) {
	switch now := time.Now(); {
	case s.waitReason.Swap(reason) != reason:
		s.nextReport, s.announced = now.Add(announceDelay), false
	case now.Before(s.nextReport):
	case s.announced:
		s.nextReport = now.Add(warnInterval)
		s.out.Log.Warn(reason)
	default:
		s.nextReport, s.announced = now.Add(warnInterval/2), true
		s.out.Announce("%s", reason)
	}
}

// View implements monitor.Node. It does nothing, because the node has no state yet.
func (*standbyNode) View(func(*fsm.State)) {}

// Ready implements monitor.Node. It returns a nil channel, because a standby node never becomes ready.
func (*standbyNode) Ready() <-chan struct{} { return nil }

// Health implements monitor.Node.
func (*standbyNode) Health() cluster.Health { return cluster.Health{State: cluster.Starting} }

// Copies implements monitor.Node. It returns false, because a standby node is not copying a cluster's data.
func (*standbyNode) Copies() bool { return false }

// Awaits implements monitor.Node. It describes what the node is waiting for.
func (s *standbyNode) Awaits() string {
	if reason, ok := s.waitReason.Load().(string); ok {
		return reason
	}
	return "it is looking for a cluster that knows its address"
}

// serveWhileEnrolling calls enroll and returns its error. Meanwhile it serves the admin socket and health probes, and
// notifies systemd. It closes metricsListener, which may be nil.
func (s *standbyNode) serveWhileEnrolling(ctx context.Context, f *datadir.Directory, metricsListener net.Listener, enroll func() error) error {
	local, err := socket.Listen(f)
	if err != nil {
		return err
	}
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	// errors are ignored, because the real node reopens its ports and reports any failure
	wg.Go(func() { socket.Server{Run: s.rejectAdminCommand}.Serve(serving, local) })
	wg.Go(func() { monitor.NotifySystemd(s, ctx.Done(), serving.Done()) })
	if metricsListener != nil {
		pages := monitor.NewExporter() // no node metrics are registered, so that alerts count the node as down
		pages.Handle("/", monitor.ReadinessHandler(s, ctx.Done()))
		pages.Handle("/healthz", monitor.LivenessHandler(s))
		pages.Handle("/readyz", monitor.ReadinessHandler(s, ctx.Done()))
		wg.Go(func() { pages.Serve(serving, metricsListener) })
	}
	err = enroll()
	stop()
	return cmp.Or(err, waitForShutdown(&wg))
}

// rejectAdminCommand answers any admin command with an error that explains what the node is waiting for.
func (s *standbyNode) rejectAdminCommand(_ context.Context, r sshfront.AdminRequest, _ func(string)) (exit int) {
	return cli.Print(r.Stderr, &cli.Error{Exit: cli.NoLeader, What: s.name + " is in no cluster yet.", Do: s.Awaits()})
}
