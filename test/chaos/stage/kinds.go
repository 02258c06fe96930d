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

// Kind is a fault that can be injected.
type Kind struct {
	Name      string // as in -faults; the part before the first - is its family
	Summary   string // one line for the list of faults
	Shortest  time.Duration
	Longest   time.Duration // a fault lasts between Shortest and Longest, and in long runs up to ten times Longest
	Alone     bool          // no other fault may be in effect beside it, and Inject takes as long as its steps
	ByClients bool          // it leaves the nodes alone, and asks for no snapshot

	unavailable func(*Stage) string // returns why this machine cannot inject it; nil: every machine can
	inject      func(context.Context, *Stage, *random) (*ActiveFault, error)
}

// Kinds returns all faults.
func Kinds() []Kind {
	return slices.Concat(killFaults(), powerFaults(), pauseFaults(), cutFaults(), slowLinkFaults(), clockFaults(), diskFaults(), damageFaults(), archiveFaults(), maintenanceFaults(),
		dnsFaults(), snapshotFaults(), lateFaults(), lastingFaults(), crowdFaults())
}

// Unavailable returns why the fault cannot be injected on this stage, or "" if it can.
func (s *Stage) Unavailable(k Kind) string {
	if k.unavailable == nil {
		return ""
	}
	return k.unavailable(s)
}

// atLeast returns a check for faults that require a number of nodes.
func atLeast(nodes int) func(*Stage) string {
	return func(s *Stage) string {
		if s.cfg.Nodes < nodes {
			return fmt.Sprintf("this fault requires %d nodes", nodes)
		}
		return ""
	}
}

// ErrBusy means that another fault already affects the nodes.
var ErrBusy = errors.New("another fault already affects these nodes")

// ActiveFault is a fault that is in effect.
type ActiveFault struct {
	What  string
	Nodes []string

	kind   string
	from   time.Duration
	locked []*node
	repair func(context.Context) error // nil if there is nothing to repair
	effect record.Effect               // final after the repair
	harm   record.Harm
	steady record.Steady
	id     int
}

// Inject injects a fault. The seed determines its random choices. The fault is in effect until
// Repair is called.
func (s *Stage) Inject(ctx context.Context, k Kind, seed int64) (*ActiveFault, error) {
	d := &random{rand.New(rand.NewPCG(uint64(seed), 0x6d6f6e696b6572))}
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
	s.cfg.Logf("%s: %s", b.kind, b.What)
	return b, nil
}

// Repair undoes a fault. Some repairs continue in the background; see AwaitRecovery.
func (s *Stage) Repair(ctx context.Context, b *ActiveFault) (record.Fault, error) {
	s.mu.Lock()
	_, there := s.active[b.id]
	delete(s.active, b.id)
	s.mu.Unlock()
	var err error
	if there && b.repair != nil {
		err = b.repair(ctx)
	}
	for _, n := range b.locked {
		s.unlockNode(n)
	}
	s.cfg.Logf("%s ended: %s", b.kind, b.What)
	if err != nil {
		err = fmt.Errorf("repair %s (%s): %w", b.kind, b.What, err)
	}
	return record.Fault{Kind: b.kind, What: b.What, Node: b.Nodes, From: b.from, To: s.elapsed(), Effect: b.effect, Harm: b.harm, Steady: b.steady}, err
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

// random makes the random choices of one fault.
type random struct{ *rand.Rand }

// between returns a duration in [low, high).
func (d *random) between(low, high time.Duration) time.Duration {
	return low + time.Duration(d.Int64N(int64(high-low)))
}

// lockNodes chooses random nodes that run and are not locked, and locks them for a fault. If first
// is not nil, it must be one of them. It returns ErrBusy if there are not enough.
func (s *Stage) lockNodes(d *random, why string, count int, first *node) ([]*node, error) {
	all := s.members()
	d.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if first != nil {
		all = slices.Insert(slices.DeleteFunc(all, func(n *node) bool { return n == first }), 0, first)
	}
	var taken []*node
	for _, n := range all {
		n.mu.Lock()
		if len(taken) < count && n.lockedBy == "" && n.current != nil && !n.current.Ended() {
			n.lockedBy = why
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

// unlockNode unlocks a node, unless a repair is pending for it.
func (s *Stage) unlockNode(n *node) {
	s.mu.Lock()
	_, owed := s.repairs[n]
	s.mu.Unlock()
	if owed {
		return
	}
	n.mu.Lock()
	n.lockedBy = ""
	n.mu.Unlock()
}

// minority returns how many nodes may fail without losing the majority, and at least 1.
func (s *Stage) minority() int { return max((len(s.members())-1)/2, 1) }

func names(nodes []*node) []string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.name)
	}
	slices.Sort(all)
	return all
}

// nodeList returns the names as text, for example "n1, n2 and n3".
func nodeList(nodes []*node) string {
	all := names(nodes)
	if len(all) < 2 {
		return strings.Join(all, "")
	}
	return strings.Join(all[:len(all)-1], ", ") + " and " + all[len(all)-1]
}

// isOrAre returns the verb that follows nodeList.
func isOrAre(nodes []*node) string {
	if len(nodes) == 1 {
		return " is "
	}
	return " are "
}

// repeat calls do again and again in the background, with the pause that it returns. stop ends
// that and waits for the last call.
func (s *Stage) repeat(do func(ctx context.Context) (next time.Duration)) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			pause(ctx, do(ctx))
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// pause waits for d or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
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
