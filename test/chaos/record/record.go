// Package record defines the record of a chaos run: what clients requested, what answers and messages they saw, and
// which faults were in effect. The record is plain data that can be saved to a file and checked again later.
package record

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"moniker/test/support/ledger"
)

// Outcome is the result of an operation as its client knows it.
type Outcome string

// These are the possible outcomes. All but Unknown are definite. An operation with an unknown outcome may have taken
// effect, or may still take effect later.
const (
	OK      Outcome = "ok"      // the client saw that the operation was accepted
	Refused Outcome = "refused" // definitely refused
	Unsent  Outcome = "unsent"  // not executed and never will be
	Unknown Outcome = "unknown" // no answer
)

// Kinds of operations.
const (
	Claim  = "claim"  // claims the nickname in Op.Name, by logging in with it or with /nick
	Quit   = "quit"   // releases the nickname in Op.Name with /release
	Drop   = "drop"   // the connection ended without /release, which starts the nickname's grace period
	Post   = "post"   // posts Op.Text in the room Op.Place
	Direct = "direct" // sends Op.Text as a direct message to the nickname in Op.Name
	Read   = "read"   // a linearizable read of who owns the nickname in Op.Name
)

// Op is one operation of a client. The Call and Return fields are its start and end times, relative to the start of
// the run. The Return field is zero if there was no answer.
type Op struct {
	ID       int           `json:"id"`
	Client   int           `json:"client"`
	Identity string        `json:"identity"` // fingerprint of the client's key
	Session  int           `json:"session"`  // sequence number of the connection within its client
	Kind     string        `json:"kind"`
	Node     string        `json:"node"` // the node that the client was connected to
	Name     string        `json:"name,omitempty"`
	Place    string        `json:"place,omitempty"`
	Text     string        `json:"text,omitempty"` // unique for each post
	Call     time.Duration `json:"call"`
	Return   time.Duration `json:"return"`
	Outcome  Outcome       `json:"outcome"`
	Token    string        `json:"token,omitempty"` // the fencing token that a read operation returned
	Owner    string        `json:"owner,omitempty"` // the owner's identity that a read operation returned; empty if the nickname is free
	State    string        `json:"state,omitempty"` // the state that a read operation returned ("held", "grace" or "reserved"); empty if the nickname is free

	Began        time.Duration `json:"began,omitempty"` // when the client began to connect; set only for a login
	PreviousName string        `json:"left,omitempty"`  // the nickname before the rename; set only for /nick
	Reason       string        `json:"why,omitempty"`   // the error shown to the client or, in a Drop operation, how the connection ended
	LastAcked    time.Duration `json:"proof,omitempty"` // when the client sent the most recently acknowledged data; set only in a Drop operation
}

// Values of Op.Reason for a Drop operation.
const (
	Closed = "closed" // the client closed the connection, and the server was notified
	Silent = "silent" // the client stopped sending at Op.Call, but did not close the connection
	Ended  = "ended"  // The server or the network ended the connection. Op.Call is when data last arrived, or zero if none did. Op.Return is when the client noticed.
)

// ScreenMessage is a message on a client's screen.
type ScreenMessage struct {
	Client    int           `json:"client"`
	Session   int           `json:"session"`
	At        time.Duration `json:"at"`
	Place     string        `json:"place"`
	From      string        `json:"from"` // the author's nickname as shown
	Text      string        `json:"text"`
	IsHistory bool          `json:"old"` // part of the history shown when entering a room
	// BelowMarker is set if the message is history and appears below the unread marker.
	BelowMarker   bool `json:"below"`
	InMentionList bool `json:"listed,omitempty"` // the message appears in the list of unread mentions, which may repeat messages
	RoomEntries   int  `json:"arrival"`          // how many times the session had entered a room
}

// SkipNotice records the server's notice that a session missed messages because it read too slowly.
type SkipNotice struct {
	Client  int           `json:"client"`
	Session int           `json:"session"`
	At      time.Duration `json:"at"`
	Count   int           `json:"count"`
}

// Fault records an injected fault and the interval in which it was in effect.
type Fault struct {
	Kind string        `json:"kind"` // kill, pause, cut, slow, clock, disk, ...
	What string        `json:"what"` // description, for example "n2 is killed"
	Node []string      `json:"node"` // the affected nodes; empty for client faults
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"`

	Effect FaultEffect  `json:"effect,omitempty"` // whether the harness confirmed the fault's effect; empty if the effect must be inferred from client operations
	Impact CrowdImpact  `json:"harm,omitzero"`    // set only for the faults of the "crowd" family
	Steady SteadyPeriod `json:"steady,omitzero"`
}

// ElectionsMax is how much the raft term may increase in a SteadyPeriod. It allows for one election caused by an
// overloaded test machine, and a second election after a split vote.
const ElectionsMax = 2

// HasExtraElections reports whether the term rose by more than ElectionsMax in the fault's steady period, or at all
// beside its crowd.
func (f Fault) HasExtraElections() bool {
	return f.Steady.Elections > ElectionsMax || f.Impact.Elections > 0
}

// SteadyPeriod is an interval during a long-lasting fault in which a majority of the nodes was healthy, so that no
// election should have occurred.
type SteadyPeriod struct {
	From      time.Duration `json:"from"`
	To        time.Duration `json:"to"`
	Elections int           `json:"elections"` // how much the raft term increased during the period
}

// CrowdImpact describes how the cluster was affected by a crowd of clients while no other fault was active.
type CrowdImpact struct {
	Elections int      `json:"elections"` // how much the raft term increased during the fault
	ReadOnly  []string `json:"read_only"` // the nodes that became read-only
}

// FaultEffect records whether the harness observed the intended effect of a fault, for example that a joining node
// became a voter.
type FaultEffect string

// Values of Effect.
const (
	Confirmed FaultEffect = "confirmed"
	NoEffect  FaultEffect = "none"
)

// ProgressMax is how long each node in a connected majority may take to accept a command. It is long enough for an
// election among nodes with slow disks.
const ProgressMax = 30 * time.Second

// StallMax is how long the other nodes may take to accept a command when the leader's disk stalls.
const StallMax = 3 * time.Second

// RepeatedStallMax replaces StallMax for a leader that has stalled before, which may fall silent only after 5 s.
const RepeatedStallMax = 6500 * time.Millisecond

// ProgressCheck records whether each node of a majority accepted a command while faults were active.
type ProgressCheck struct {
	What  string                   `json:"what"` // description of the preceding faults
	From  time.Duration            `json:"from"`
	Nodes []string                 `json:"through"` // the running and connected nodes, which form a majority
	Took  map[string]time.Duration `json:"took"`    // time until each node accepted a command; no entry if it accepted none
	Limit time.Duration            `json:"limit"`   // zero means ProgressMax
}

// StatusProbe records one check of whether `admin status --strict` is accurate. The check compares the command's
// result with actual attempts to post through each voter. No fault begins or ends during a probe.
type StatusProbe struct {
	What   string        `json:"what"` // description of the preceding faults
	From   time.Duration `json:"from"`
	First  ProbeRound    `json:"first"`
	Second ProbeRound    `json:"second,omitzero"` // set only if a voter accepted no message in the first round
}

// ProbeRound is the result of one round of a status probe. A round runs `admin status --strict` on each node. If the
// command succeeds on any node, the round then posts a message through each voter.
type ProbeRound struct {
	Passed  []string `json:"passed"`  // the nodes on which the status exited with 0
	Refused []string `json:"refused"` // the voters that accepted no message
}

// RaftIndexes holds the log indexes that the raft library reports on one node.
type RaftIndexes struct {
	Applied uint64 `json:"applied"`
	Last    uint64 `json:"last"` // last index in the node's log or snapshot
}

// NodeView is a node's applied index and voter list, as reported by its own status.
type NodeView struct {
	Applied uint64   `json:"applied"`
	Voters  []string `json:"voters"` // sorted node names in a Sample, sorted node IDs in FinalState
}

// Configuration is a raft configuration found in a node's log or snapshot. According to that node's data, the
// configuration was in effect from log index From through log index To.
type Configuration struct {
	From    uint64   `json:"from"`
	To      uint64   `json:"to"`
	Servers []Server `json:"servers"` // sorted by id
}

// Server is a node in a Configuration.
type Server struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Voter   bool   `json:"voter"`
}

// ProcessLifetime is the lifetime of one node process.
type ProcessLifetime struct {
	Node string        `json:"node"`
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"` // zero if the process had not exited
	// StopRequested is when the process was asked to stop, up to a few seconds before it exited. It is zero if no
	// stop was requested or if the time was not recorded.
	StopRequested time.Duration `json:"asked,omitempty"`
	End           string        `json:"end"`                // how the process ended: "killed", "stopped" or "itself"; a graceful stop notifies clients and starts grace periods immediately
	Previous      bool          `json:"previous,omitempty"` // the process ran the previous release
}

// Sample is the state of the cluster at one moment.
type Sample struct {
	At       time.Duration    `json:"at"`
	Leader   string           `json:"leader"`
	Accepted int              `json:"accepted"` // posts accepted since the last sample
	Failed   int              `json:"failed"`
	Latency  time.Duration    `json:"latency"` // latency of the slowest post accepted since the last sample
	RSS      map[string]int64 `json:"rss"`     // memory in bytes, by node
	Files    map[string]int   `json:"files"`   // open files, by node

	Goroutines map[string]int         `json:"goroutines,omitempty"`
	Views      map[string]NodeView    `json:"views,omitempty"`   // keyed by node name; includes only nodes that answered recently
	Indexes    map[string]RaftIndexes `json:"indexes,omitempty"` // keyed by node name; includes only nodes that reported their indexes recently
}

// FinalState is the data read from every node at the end of a run, after all faults were repaired.
type FinalState struct {
	Applied map[string]uint64 `json:"applied"`
	Digest  map[string]string `json:"digest"`
	History []ScreenMessage   `json:"final"` // the history of every room, in order
	Logs    []string          `json:"logs"`  // log lines that report a panic, a data race or an unexpected exit

	Sessions     map[string]int `json:"sessions,omitempty"` // sessions that each node still had after all clients were gone
	Held         []string       `json:"held,omitempty"`     // nicknames that were still held after all clients were gone
	NotRecovered string         `json:"hurt,omitempty"`     // why the cluster did not recover in time; empty if it did

	Views          map[string]NodeView        `json:"views,omitempty"`          // each node's view right before the nodes stopped
	Configurations map[string][]Configuration `json:"configurations,omitempty"` // the configurations stored in each node's data directory
}

// ArchiveResults holds the observations of the nodes' archives. Times in the ledger are relative to the start of the
// run.
type ArchiveResults struct {
	ledger.Ledger
	ReadAtEnd  bool     `json:"read"`                 // all archives and all files were read after the last repair
	Incomplete []string `json:"incomplete,omitempty"` // archives that did not become complete in time
	Traces     []string `json:"traces,omitempty"`     // files that still contained an erased text at the end
}

// Run is the record of a whole run.
type Run struct {
	Command          string            `json:"command"` // the command that repeats the run
	Seed             int64             `json:"seed"`
	Began            time.Time         `json:"began"`
	Took             time.Duration     `json:"took"`
	Environment      string            `json:"where"` // how the nodes were connected
	TTL              time.Duration     `json:"ttl"`
	Grace            time.Duration     `json:"grace"`
	Strict           bool              `json:"strict,omitempty"`   // the run also fails if it is inconclusive
	Required         []string          `json:"required,omitempty"` // faults without which the run fails
	Unavailable      []string          `json:"cannot,omitempty"`   // faults that this machine cannot inject, and why
	KeepaliveTimeout time.Duration     `json:"silence"`            // a client that sends nothing for this long is disconnected
	Ops              []Op              `json:"ops"`
	Lines            []ScreenMessage   `json:"lines"`
	Skips            []SkipNotice      `json:"skips"`
	Faults           []Fault           `json:"faults"`
	Nodes            int               `json:"nodes,omitempty"` // size of the cluster, excluding temporary spare nodes
	ProgressChecks   []ProgressCheck   `json:"demands,omitempty"`
	Probes           []StatusProbe     `json:"probes,omitempty"`
	Lifetimes        []ProcessLifetime `json:"lives,omitempty"`
	Samples          []Sample          `json:"samples"`
	End              FinalState        `json:"end"`
	Archives         ArchiveResults    `json:"archives,omitzero"`
}

// Write writes the run as JSON.
func (r *Run) Write(w io.Writer) error {
	if err := json.NewEncoder(w).Encode(r); err != nil {
		return fmt.Errorf("record: write the run: %w", err)
	}
	return nil
}

// Parse decodes the JSON record of a run, as written by Run.Write.
func Parse(r io.Reader) (*Run, error) {
	var run Run
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	if err := d.Decode(&run); err != nil {
		return nil, fmt.Errorf("record: read a run: %w", err)
	}
	return &run, nil
}
