// Package record is the record of a chaos run: what clients requested, what answers and messages
// they saw, and which faults were in effect. It is plain data that can be saved to a file and
// judged again later.
package record

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"moniker/test/ledger"
)

// Outcome is the result of an operation as its client knows it.
type Outcome string

// Outcomes. OK, Refused and Unsent are definite. After Unknown, the operation may have happened or
// may still happen.
const (
	OK      Outcome = "ok"      // accepted, and the client saw it
	Refused Outcome = "refused" // definitely refused
	Unsent  Outcome = "unsent"  // not executed and never will be
	Unknown Outcome = "unknown" // no answer
)

// Kinds of operations.
const (
	Claim  = "claim"  // take Name, by logging in with it or with /nick
	Quit   = "quit"   // release Name with /release
	Drop   = "drop"   // the connection ended without /quit, so that the grace period of Name begins
	Post   = "post"   // post Text in Place
	Direct = "direct" // send Text to Name privately
	Read   = "read"   // a linearizable read of the owner of Name
)

// Op is one operation of a client. Call and Return are times since the start of the run. Return is
// zero if there was no answer.
type Op struct {
	ID       int           `json:"id"`
	Client   int           `json:"client"`
	Identity string        `json:"identity"` // fingerprint of the client's key
	Session  int           `json:"session"`  // counts the connections of the client
	Kind     string        `json:"kind"`
	Node     string        `json:"node"` // the node that the client was connected to
	Name     string        `json:"name,omitempty"`
	Place    string        `json:"place,omitempty"`
	Text     string        `json:"text,omitempty"` // unique for each post
	Call     time.Duration `json:"call"`
	Return   time.Duration `json:"return"`
	Outcome  Outcome       `json:"outcome"`
	Token    string        `json:"token,omitempty"` // fencing token seen by a Read
	Owner    string        `json:"owner,omitempty"` // Read: the owner's identity, empty if the name is free
	State    string        `json:"state,omitempty"` // Read: held, grace or reserved, empty if the name is free

	Began time.Duration `json:"began,omitempty"` // Claim by login: when the client began to connect
	Left  string        `json:"left,omitempty"`  // Claim by /nick: the previous name
	Why   string        `json:"why,omitempty"`   // Drop: how the connection ended; other operations: the message shown to the client
	Proof time.Duration `json:"proof,omitempty"` // Drop: when the client sent the last data that the server answered
}

// Values of Why of a Drop.
const (
	Closed = "closed" // the client closed the connection, and the server was told
	Silent = "silent" // the client sends nothing from Call on, but does not close the connection
	Ended  = "ended"  // the server or the network ended it: noticed at Return, last data received at Call, which is zero if none was
)

// Line is a message on a client's screen.
type Line struct {
	Client  int           `json:"client"`
	Session int           `json:"session"`
	At      time.Duration `json:"at"`
	Place   string        `json:"place"`
	From    string        `json:"from"` // the author's name as shown
	Text    string        `json:"text"`
	Old     bool          `json:"old"` // part of the history shown when entering a room
	// Old, and below the marker for unread messages
	Below   bool `json:"below"`
	Listed  bool `json:"listed,omitempty"` // Old, and in the list of unread messages for the user, which may repeat it
	Arrival int  `json:"arrival"`          // counts the times that the session entered a room
}

// Skip records that a session was told how many messages it skipped because it was too slow.
type Skip struct {
	Client  int           `json:"client"`
	Session int           `json:"session"`
	At      time.Duration `json:"at"`
	Count   int           `json:"count"`
}

// Fault is a fault that was in effect from From until To.
type Fault struct {
	Kind string        `json:"kind"` // kill, pause, cut, slow, clock, disk, ...
	What string        `json:"what"` // description, for example "n2 is killed"
	Node []string      `json:"node"` // the affected nodes; empty for faults by clients
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"`

	Effect Effect `json:"effect,omitempty"` // empty if only the clients' operations can show an effect
	Harm   Harm   `json:"harm,omitzero"`    // of a crowd
	Steady Steady `json:"steady,omitzero"`
}

// Steady is a part of a lasting fault in which a majority was healthy and had no reason to change its leader.
type Steady struct {
	From      time.Duration `json:"from"`
	To        time.Duration `json:"to"`
	Elections int           `json:"elections"` // by how much the term rose
}

// Harm is what happened to the cluster while only a crowd acted.
type Harm struct {
	Elections int      `json:"elections"` // by how much the term rose
	ReadOnly  []string `json:"read_only"` // the nodes that became read-only
}

// Effect says whether the stage saw that a fault did what it should, for example that a node which
// joined became a voter.
type Effect string

// Effects.
const (
	Confirmed Effect = "confirmed"
	NoEffect  Effect = "none"
)

// ProgressMax is the time within which each node of a majority must accept a command. It allows for
// elections among nodes with slow disks.
const ProgressMax = 30 * time.Second

// Demand is a request for progress while faults last.
type Demand struct {
	What    string                   `json:"what"` // what had happened to the cluster
	From    time.Duration            `json:"from"`
	Through []string                 `json:"through"` // the nodes that ran and could talk, which are a majority
	Took    map[string]time.Duration `json:"took"`    // until a node accepted a command; missing if it accepted none
}

// Probe compares `admin status --strict` with what the voters do, while no fault begins or ends.
type Probe struct {
	What   string        `json:"what"` // what had happened to the cluster
	From   time.Duration `json:"from"`
	First  ProbeRound    `json:"first"`
	Second ProbeRound    `json:"second,omitzero"` // only if a voter accepted no line in the first round
}

// ProbeRound is a status on each node, and then a line through each voter if any status has passed.
type ProbeRound struct {
	Passed  []string `json:"passed"`  // the nodes on which the status exited with 0
	Refused []string `json:"refused"` // the voters that accepted no line
}

// Indexes are raft's own indexes on one node.
type Indexes struct {
	Applied uint64 `json:"applied"`
	Last    uint64 `json:"last"` // of its log or its snapshot
}

// View is what the status of a node says about the node itself.
type View struct {
	Applied uint64   `json:"applied"`
	Voters  []string `json:"voters"` // sorted: their names in a Sample, and their ids in End
}

// Configuration is a configuration of raft in a node's log or snapshot. According to that node, it
// holds from the entry From to the entry To at least.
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

// Life is the lifetime of one node process.
type Life struct {
	Node string        `json:"node"`
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"` // zero if it had not ended
	// Asked is when the process was asked to stop, which is up to some seconds before To. It is
	// zero if the process was not asked or if that was not recorded.
	Asked time.Duration `json:"asked,omitempty"`
	End   string        `json:"end"` // "killed", "stopped" (gracefully: clients are told, and grace periods begin at once) or "itself"
}

// Sample is the state of the cluster at one moment.
type Sample struct {
	At       time.Duration    `json:"at"`
	Leader   string           `json:"leader"`
	Accepted int              `json:"accepted"` // posts accepted since the last sample
	Failed   int              `json:"failed"`
	Latency  time.Duration    `json:"latency"` // of the slowest post accepted since the last sample
	RSS      map[string]int64 `json:"rss"`     // memory in bytes, by node
	Files    map[string]int   `json:"files"`   // open files, by node

	Goroutines map[string]int     `json:"goroutines,omitempty"`
	Views      map[string]View    `json:"views,omitempty"`   // of the nodes that answered recently
	Indexes    map[string]Indexes `json:"indexes,omitempty"` // of the nodes that have just reported them
}

// End is what was read from every node at the end, after all faults were repaired.
type End struct {
	Applied map[string]uint64 `json:"applied"`
	Digest  map[string]string `json:"digest"`
	Final   []Line            `json:"final"` // the history of every room, in order
	Logs    []string          `json:"logs"`  // log lines that report a panic, a data race or an unexpected exit

	Sessions     map[string]int `json:"sessions,omitempty"` // sessions that each node still had after all clients were gone
	Held         []string       `json:"held,omitempty"`     // names that were still held then
	NotRecovered string         `json:"hurt,omitempty"`     // why the cluster did not recover in time; empty if it did

	Views          map[string]View            `json:"views,omitempty"`          // right before the nodes stopped
	Configurations map[string][]Configuration `json:"configurations,omitempty"` // in each node's folder
}

// Archives is what is known of the nodes' archives. The axis of the ledger is the time since the start of the run.
type Archives struct {
	ledger.Ledger
	ReadAtEnd  bool     `json:"read"`                 // all archives and all files were read after the last repair
	Incomplete []string `json:"incomplete,omitempty"` // archives that did not become complete in time
	Traces     []string `json:"traces,omitempty"`     // files that had an erased text in the end
}

// Run is the record of a whole run.
type Run struct {
	Command     string        `json:"command"` // the command that repeats the run
	Seed        int64         `json:"seed"`
	Began       time.Time     `json:"began"`
	Took        time.Duration `json:"took"`
	Environment string        `json:"where"` // how the nodes were connected
	TTL         time.Duration `json:"ttl"`
	Grace       time.Duration `json:"grace"`
	Unavailable []string      `json:"cannot,omitempty"` // faults that this machine cannot inject, and why
	Silence     time.Duration `json:"silence"`          // a client that sends nothing for this long is disconnected
	Ops         []Op          `json:"ops"`
	Lines       []Line        `json:"lines"`
	Skips       []Skip        `json:"skips"`
	Faults      []Fault       `json:"faults"`
	Nodes       int           `json:"nodes,omitempty"` // size of the cluster, without nodes that join for a while
	Demands     []Demand      `json:"demands,omitempty"`
	Probes      []Probe       `json:"probes,omitempty"`
	Lives       []Life        `json:"lives,omitempty"`
	Samples     []Sample      `json:"samples"`
	End         End           `json:"end"`
	Archives    Archives      `json:"archives,omitzero"`
}

// Write writes the run as JSON.
func (r *Run) Write(w io.Writer) error {
	if err := json.NewEncoder(w).Encode(r); err != nil {
		return fmt.Errorf("record: write the run: %w", err)
	}
	return nil
}

// Parse reads a run that Write wrote.
func Parse(r io.Reader) (*Run, error) {
	var run Run
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	if err := d.Decode(&run); err != nil {
		return nil, fmt.Errorf("record: read a run: %w", err)
	}
	return &run, nil
}
