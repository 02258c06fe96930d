package stage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

// FaultKind is a kind of fault that can be injected.
type FaultKind struct {
	Name        string // the name used in -faults; the part before the first "-" is the fault's family
	Summary     string // one line for the list of faults
	MinDuration time.Duration
	MaxDuration time.Duration // a fault lasts between MinDuration and MaxDuration, and in long runs up to ten times MaxDuration
	Exclusive   bool          // no other fault may be active at the same time, and Inject blocks until all steps are done
	ClientsOnly bool          // the fault involves only clients; it does not disturb any node or trigger a snapshot

	unavailable func(*Stage) string // returns why this machine cannot inject the fault; nil if every machine can
	inject      func(context.Context, *Stage, *faultRand) (*ActiveFault, error)
}

// FaultKinds returns all faults.
func FaultKinds() []FaultKind {
	return slices.Concat(killFaults(), powerFaults(), pauseFaults(), partitionFaults(), slowLinkFaults(), clockFaults(),
		diskFaults(), damageFaults(), archiveFaults(), maintenanceFaults(),
		dnsFaults(), snapshotFaults(), delayFaults(), longLastingFaults(), crowdFaults())
}

// needsRoot is the reason for each fault that only root can inject, whatever else the fault needs.
const needsRoot = "root on Linux is required"

// UnavailableReason returns why the fault cannot be injected on this stage, or "" if it can.
func (s *Stage) UnavailableReason(k FaultKind) string {
	if k.unavailable == nil {
		return ""
	}
	return k.unavailable(s)
}

// requireNodes returns an availability check for a fault that needs at least the given number of nodes.
func requireNodes(nodes int) func(*Stage) string {
	return func(s *Stage) string {
		if s.cfg.Nodes < nodes {
			return fmt.Sprintf("%d nodes are required", nodes)
		}
		return ""
	}
}

// ErrBusy means that another fault already affects the nodes.
var ErrBusy = errors.New("another fault already affects these nodes")

// ActiveFault is a fault that is in effect.
type ActiveFault struct {
	Description string
	Nodes       []string

	kind   string
	from   time.Duration
	locked []*node
	repair func(context.Context) error // nil if there is nothing to repair
	effect record.FaultEffect          // whether the fault had its intended effect; may change until the repair has finished
	impact record.CrowdImpact
	steady record.SteadyPeriod
	id     int
}

// Inject injects a fault. The seed determines its random choices. The fault is in effect until
// Repair is called.
func (s *Stage) Inject(ctx context.Context, k FaultKind, seed int64) (*ActiveFault, error) {
	d := &faultRand{rand.New(rand.NewPCG(uint64(seed), 0x6d6f6e696b6572))}
	from := s.elapsed()
	b, err := k.inject(ctx, s, d)
	if err != nil {
		return nil, err
	}
	b.kind, b.from = k.Name, from
	slices.Sort(b.Nodes)
	s.mu.Lock()
	s.lastID++
	b.id = s.lastID
	s.active[b.id] = b
	s.mu.Unlock()
	s.cfg.Logf("%s: %s", b.kind, b.Description)
	return b, nil
}

// Repair undoes a fault. Some repairs continue in the background; see AwaitRecovery.
func (s *Stage) Repair(ctx context.Context, b *ActiveFault) (record.Fault, error) {
	s.mu.Lock()
	_, active := s.active[b.id]
	delete(s.active, b.id)
	s.mu.Unlock()
	var err error
	if active && b.repair != nil {
		err = b.repair(ctx)
	}
	for _, n := range b.locked {
		s.unlockNode(n)
	}
	s.cfg.Logf("%s ended: %s", b.kind, b.Description)
	if err != nil {
		err = fmt.Errorf("repair %s (%s): %w", b.kind, b.Description, err)
	}
	return record.Fault{Kind: b.kind, What: b.Description, Node: b.Nodes, From: b.from, To: s.elapsed(), Effect: b.effect, Impact: b.impact, Steady: b.steady}, err
}

// RepairAll undoes all active faults and returns them.
func (s *Stage) RepairAll(ctx context.Context) (faults []record.Fault, err error) {
	s.mu.Lock()
	var all []*ActiveFault
	for _, b := range s.active {
		all = append(all, b)
	}
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b *ActiveFault) int { return a.id - b.id })
	for _, b := range all {
		f, e := s.Repair(ctx, b)
		faults, err = append(faults, f), errors.Join(err, e)
	}
	return faults, err
}

func (s *Stage) elapsed() time.Duration { return time.Since(s.cfg.Began) }

// faultRand makes the random choices of one fault.
type faultRand struct{ *rand.Rand }

// durationBetween returns a duration in [low, high).
func (r *faultRand) durationBetween(low, high time.Duration) time.Duration {
	return low + time.Duration(r.Int64N(int64(high-low)))
}

// lockNodes selects random nodes that are running and unlocked, and locks them for a fault. If first is not nil, the
// selection must include that node. lockNodes returns ErrBusy if too few nodes are available.
func (s *Stage) lockNodes(d *faultRand, faultName string, count int, first *node) ([]*node, error) {
	all := s.members()
	d.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if first != nil {
		all = slices.Insert(slices.DeleteFunc(all, func(n *node) bool { return n == first }), 0, first)
	}
	var taken []*node
	for _, n := range all {
		n.mu.Lock()
		if len(taken) < count && n.lockedBy == "" && n.current != nil && !n.current.Ended() {
			n.lockedBy = faultName
			taken = append(taken, n)
		}
		n.mu.Unlock()
	}
	if len(taken) < count || (first != nil && taken[0] != first) {
		for _, n := range taken {
			s.unlockNode(n)
		}
		return nil, ErrBusy
	}
	return taken, nil
}

// unlockNode makes a node available to other faults again, unless a repair is still pending for the node.
func (s *Stage) unlockNode(n *node) {
	s.mu.Lock()
	_, pending := s.repairs[n]
	s.mu.Unlock()
	if pending {
		return
	}
	n.mu.Lock()
	n.lockedBy = ""
	n.mu.Unlock()
}

// minoritySize returns how many nodes can fail before the cluster loses its majority. The result is never less than
// 1.
func (s *Stage) minoritySize() int { return max((len(s.members())-1)/2, 1) }

func nodeNames(nodes []*node) []string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.name)
	}
	slices.Sort(all)
	return all
}

// formatNodeList returns the names as text, for example "n1, n2 and n3".
func formatNodeList(nodes []*node) string {
	all := nodeNames(nodes)
	if len(all) < 2 {
		return strings.Join(all, "")
	}
	return strings.Join(all[:len(all)-1], ", ") + " and " + all[len(all)-1]
}

// isOrAre returns " is " for one node and " are " otherwise.
func isOrAre(nodes []*node) string {
	if len(nodes) == 1 {
		return " is "
	}
	return " are "
}

// repeatInBackground calls the function in a loop, and sleeps for the returned duration after each call. Calling stop
// ends the loop and waits for the last call to return.
func (s *Stage) repeatInBackground(do func(ctx context.Context) (next time.Duration)) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			sleep(ctx, do(ctx))
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// sleep waits for d or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// startAll starts all nodes, even if one of them fails to start.
func startAll(nodes []*node) (err error) {
	for _, n := range nodes {
		err = errors.Join(err, n.start())
	}
	return err
}
