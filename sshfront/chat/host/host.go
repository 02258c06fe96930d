package host

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/admission"
	"moniker/sshfront/chat/calls/push"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/fanout"
	"moniker/sshfront/limit/loglimit"
	"moniker/sshfront/limit/ratelimit"
	"moniker/sshfront/limit/scheduler"
)

// Config holds the settings and dependencies that sessions need from their node.
type Config struct {
	NodeName string // name shown to users, such as "n1"
	Cluster  Cluster
	Archive  chathistory.Archive
	Health   func() Health                    // must be cheap; if nil, the node is always Serving
	Others   func(name, user string) []string // returns commands for connecting to other nodes, given a nickname and SSH user; may be nil
	Logger   hclog.Logger                     // if nil, nothing is logged
	Now      func() time.Time                 // wall clock for times shown to users; defaults to time.Now
	Limits   Limits
	Push     push.Options
}

// Limits holds the timeouts that bound how long clients can make the server wait. Zero means the default. Limits on
// the number of clients are replicated settings, see fsm/setting.
type Limits struct {
	Handshake time.Duration // timeout for the SSH handshake; default 2 min, to allow for typing a passphrase
	Idle      time.Duration // timeout for a connection without a session; default 1 day, for connection sharing
	Login     time.Duration // timeout for choosing a free nickname; default 60 s
	Commit    time.Duration // timeout for the answer to Seat.Claim or Seat.Leave; default 10 s
	Stall     time.Duration // timeout after which a blocked write closes the connection; default 30 s
	Goodbye   time.Duration // timeout for notifying and detaching users at shutdown; default 3 s
	Gather    time.Duration // window in which joins and leaves are merged into one line; default 1 min
	Return    time.Duration // how long the status row reports that the user reconnected after a node failure; default 10 s
	Glance    time.Duration // time that a person needs at least to notice a line in the prompt; default 500 ms
	Paste     time.Duration // pause after which input no longer counts as part of a paste; default 1 s
}

// Validate returns an error if a required field of c is unset or a value is out of range.
func (c Config) Validate() error {
	l := c.Limits
	switch {
	case c.NodeName == "":
		return errors.New("sshfront: the node has no name")
	case c.Cluster == nil:
		return errors.New("sshfront: no cluster")
	case c.Archive == nil:
		return errors.New("sshfront: no archive")
	case min(l.Handshake, l.Idle, l.Login, l.Commit, l.Stall, l.Goodbye, l.Gather, l.Return, l.Glance, l.Paste) < 0:
		return errors.New("sshfront: a negative time limit")
	}
	return nil
}

// withDefaults returns a copy of c in which each unset field has its default value.
func (c Config) withDefaults() Config {
	setDefault := func(d *time.Duration, usual time.Duration) {
		if *d == 0 {
			*d = usual
		}
	}
	l := &c.Limits
	setDefault(&l.Handshake, 2*time.Minute)
	setDefault(&l.Idle, 24*time.Hour)
	setDefault(&l.Login, 60*time.Second)
	setDefault(&l.Commit, 10*time.Second)
	setDefault(&l.Stall, 30*time.Second)
	setDefault(&l.Goodbye, 3*time.Second)
	setDefault(&l.Gather, time.Minute)
	setDefault(&l.Return, 10*time.Second)
	setDefault(&l.Glance, 500*time.Millisecond)
	setDefault(&l.Paste, time.Second)
	if c.Health == nil {
		c.Health = func() Health { return Health{State: Serving} }
	}
	if c.Others == nil {
		c.Others = func(string, string) []string { return nil }
	}
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}

// Host holds the state that all clients of a node share. Its methods are safe for concurrent use.
type Host struct {
	Config      // with defaults applied
	Scheduler   *scheduler.Scheduler
	RateLimiter *ratelimit.Limiter
	PushNode    *push.Node

	counts       counters
	admission    admission.Checker
	logLimiter   loglimit.Limiter
	fanout       *fanout.Fanout
	archiveLocks userLocks
}

// New returns a new Host. The Config must be valid.
func New(c Config) *Host {
	h := &Host{Config: c.withDefaults(), Scheduler: scheduler.New()}
	h.RateLimiter = ratelimit.New(h.View)
	h.fanout = fanout.New(h.View, c.Cluster.Feed(), h.Scheduler)
	h.PushNode = push.New(push.Config{
		Options: h.Push, NodeName: h.NodeName, Leader: h.leader,
		Cluster: h.Cluster, Feed: h.Cluster.Feed(), Archive: h.Archive, Now: h.Now, Logger: h.Logger.Named("push"),
	})
	return h
}

func (h *Host) leader() (name string, isServing bool) {
	health := h.Health()
	return health.Leader, health.State == Serving
}

// MaxLines is the maximum number of lines in a message. A longer message would push all other messages off the screen.
const MaxLines = 60

// TextLimit returns how many characters a message may have.
func (h *Host) TextLimit() int {
	return int(fsm.QuerySetting(h.View, setting.LimitText))
}

// View runs f on the newest state that this node has applied. f must copy any data that it retains.
func (h *Host) View(f func(*fsm.State)) { h.Cluster.View(f) }

// Counts holds monotonically increasing counters of session activity.
type Counts struct {
	Begun, Ended  int64 // logins and logouts, across all interfaces
	NicksRefused  int64
	TurnedAway    int64 // sessions and commands rejected by a ban or the allowlist
	CodesWrong    int64 // attempts to use an invalid /key add code
	LinesSaid     int64 // messages that were committed
	LinesHeldBack int64 // requests that the rate limit delayed
	Skipped       int64 // events that sessions missed because they read too slowly
}

type counters struct {
	begun, ended, namesRefused, rejected, codesWrong, linesPosted, throttled, skipped atomic.Int64
}

// Counts returns the current counter values. Each counter is read atomically, but together they are not a consistent
// snapshot.
func (h *Host) Counts() Counts {
	c := &h.counts
	return Counts{
		Begun: c.begun.Load(), Ended: c.ended.Load(), NicksRefused: c.namesRefused.Load(), TurnedAway: c.rejected.Load(),
		CodesWrong: c.codesWrong.Load(), LinesSaid: c.linesPosted.Load(), LinesHeldBack: c.throttled.Load(), Skipped: c.skipped.Load(),
	}
}

// LogSeldom writes a rate-limited log line about an event that any client can trigger at will. See
// loglimit.Limiter.Log.
func (h *Host) LogSeldom(level hclog.Level, message string, reason any, args ...any) {
	h.logLimiter.Log(h.Logger, level, message, reason, args)
}
