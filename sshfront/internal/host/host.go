package host

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/scheduler"
)

// Config is what sessions need to know of their node.
type Config struct {
	NodeName string // as users see it: n1
	Cluster  Cluster
	Archive  Archive                          // nil: there are only the messages that the state has
	Health   func() Health                    // of the node; cheap; nil: it always serves
	Others   func(name, user string) []string // the commands by which name, who logged in as user, reaches the other nodes; may be nil
	Logger   hclog.Logger                     // nil: nothing is logged
	Now      func() time.Time                 // the wall clock, for what users read; nil: time.Now
	Limits   Limits
}

// Limits bound how long clients can make the server wait. Zero means the default.
// How many clients there may be is replicated: see fsm/setting.
type Limits struct {
	Handshake time.Duration // from the connection to the end of the handshake: 2 min, for a passphrase
	Idle      time.Duration // a connection without a session may stay: 1 day, for clients that share connections
	Login     time.Duration // to find a name that is free: 60 s
	Commit    time.Duration // to wait for the answer to a Take or Leave: 10 s
	Stall     time.Duration // a write that is stuck for so long ends the connection: 30 s
	Goodbye   time.Duration // to notify users and to detach them when the server stops: 3 s
	Gather    time.Duration // in which joins and leaves share a line: 1 min
	Return    time.Duration // for which the status row says that a user is back from a lost node: 10 s
	Glance    time.Duration // text typed so soon after a line came back was not meant to follow it: 500 ms
	Paste     time.Duration // a key pressed so long after the last byte of a paste is not part of it: 1 s
}

// Validate returns an error if something is missing or out of range.
func (c Config) Validate() error {
	l := c.Limits
	switch {
	case c.NodeName == "":
		return errors.New("sshfront: the node has no name")
	case c.Cluster == nil:
		return errors.New("sshfront: no cluster")
	case min(l.Handshake, l.Idle, l.Login, l.Commit, l.Stall, l.Goodbye, l.Gather, l.Return, l.Glance, l.Paste) < 0:
		return errors.New("sshfront: a negative time limit")
	}
	return nil
}

// withDefaults returns c with each zero replaced by its default.
func (c Config) withDefaults() Config {
	span := func(d *time.Duration, usual time.Duration) {
		if *d == 0 {
			*d = usual
		}
	}
	l := &c.Limits
	span(&l.Handshake, 2*time.Minute)
	span(&l.Idle, 24*time.Hour)
	span(&l.Login, 60*time.Second)
	span(&l.Commit, 10*time.Second)
	span(&l.Stall, 30*time.Second)
	span(&l.Goodbye, 3*time.Second)
	span(&l.Gather, time.Minute)
	span(&l.Return, 10*time.Second)
	span(&l.Glance, 500*time.Millisecond)
	span(&l.Paste, time.Second)
	if c.Health == nil {
		c.Health = func() Health { return Health{Standing: Serving} }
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

// Host is what all clients of a node share. Its methods are safe for concurrent use.
type Host struct {
	Config    // with all defaults
	Scheduler *scheduler.Scheduler
	RunSlash  SlashRunner

	// Deprecated: They do nothing.
	Input, Logins Turnstile

	counts   counters
	limiters limiters
	wrong    *rate.Limiter // of all wrong codes
	logins   logins
	networks networks
	floods   logLimiter
	audience audience
	turns    turns
}

// New returns a host with a valid Config.
func New(c Config) *Host {
	h := &Host{Config: c.withDefaults(), wrong: rate.NewLimiter(rate.Every(wrongPause), wrongBurst)}
	h.Scheduler = scheduler.New()
	h.audience.cluster = c.Cluster
	h.audience.scheduler = h.Scheduler
	h.audience.groups = map[group]*members{}
	h.audience.routes.view = h.View
	h.turns.reading = map[id.Identity]*userTurn{}
	return h
}

// MaxRows is how many rows a message has at most. More would push all others off the screen.
const MaxRows = 60

// TextLimit returns how many characters a message may have.
func (h *Host) TextLimit() int {
	return int(fsm.QuerySetting(h.View, setting.LimitText))
}

// View runs f on the newest state that this node has applied. f copies what it needs.
func (h *Host) View(f func(*fsm.State)) { h.Cluster.View(f) }

// Counts are numbers of what has happened in sessions. They only grow.
type Counts struct {
	Begun, Ended  int64 // sessions of every way in that got a name, and those that left it
	NamesRefused  int64
	TurnedAway    int64 // sessions and commands of users who are banned, or not on the allowlist
	CodesWrong    int64 // codes for another key that are not open
	LinesSaid     int64 // lines that were committed
	LinesHeldBack int64 // lines that waited because their author was fast
	Skipped       int64 // events that a session was too slow for
}

type counters struct {
	begun, ended, namesRefused, turnedAway, codesWrong, linesSaid, heldBack, skipped atomic.Int64
}

// Counts returns the numbers so far. Each is right by itself.
func (h *Host) Counts() Counts {
	c := &h.counts
	return Counts{
		Begun: c.begun.Load(), Ended: c.ended.Load(), NamesRefused: c.namesRefused.Load(), TurnedAway: c.turnedAway.Load(),
		CodesWrong: c.codesWrong.Load(), LinesSaid: c.linesSaid.Load(), LinesHeldBack: c.heldBack.Load(), Skipped: c.skipped.Load(),
	}
}

// LogSeldom logs an event that any client can cause at will. It limits the lines of each message for
// each address and for all together, and adds the number of lines that were left out. The address is the
// value of the key "from". It stands first in the line, before any text that a client has chosen.
func (h *Host) LogSeldom(level hclog.Level, message string, reason any, args ...any) {
	h.floods.log(h.Logger, level, message, reason, args)
}
