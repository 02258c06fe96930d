package reconnect

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"moniker/sshfront/wakeup"
)

const (
	// Stagger is how long a node may take to answer before the next node is dialled beside it.
	Stagger = 500 * time.Millisecond

	// Patience is how long a client waits for an answer before it tells its user and looks for another node.
	Patience = time.Second

	minBackoff = 250 * time.Millisecond // the delay before a failed node is dialled again; doubles with each failure
	maxBackoff = 5 * time.Second
)

// Dial connects to a node. It must return soon after ctx ends. The connection must outlive ctx, which ends with the
// search.
type Dial[T io.Closer] func(ctx context.Context, node string) (T, error)

// First tries each node once, and returns the first connection, or else the joined errors in the order of the nodes.
// It dials the next node when an attempt fails, or after Stagger. It ends all other attempts before it returns.
//
// If no attempt has succeeded after Patience, First calls waiting with the nodes that it still waits for. waiting may
// be nil, and runs in the caller's goroutine.
func First[T io.Closer](ctx context.Context, nodes []string, dial Dial[T], waiting func(nodes []string)) (T, error) {
	return Persist(ctx, nodes, dial, waiting, func(string, error) bool { return false })
}

// attempt is the result of dialling the node with the given index.
type attempt[T io.Closer] struct {
	index int
	conn  T
	err   error
}

// Persist is like First, but calls failed after each failed attempt, in the caller's goroutine. If failed returns true,
// that node is dialled again after a backoff of its own, so that a node that recovers is found while another is silent.
func Persist[T io.Closer](ctx context.Context, nodes []string, dial Dial[T], waiting func(nodes []string), failed func(node string, err error) (again bool)) (none T, _ error) {
	if len(nodes) == 0 {
		return none, errors.New("there is no node")
	}
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan attempt[T], len(nodes)) // a node has at most one attempt at a time
	var running sync.WaitGroup
	defer func() {
		cancel()
		running.Wait()
		closeAll(results)
	}()
	begin := func(i int, delay time.Duration) {
		running.Go(func() {
			if delay > 0 && !wakeup.Sleep(ctx, delay) {
				results <- attempt[T]{index: i, err: ctx.Err()}
				return
			}
			conn, err := dial(ctx, nodes[i])
			results <- attempt[T]{index: i, conn: conn, err: err}
		})
	}

	errs := make([]error, len(nodes))
	backoffs := make([]time.Duration, len(nodes))
	next := time.NewTimer(0)
	defer next.Stop()
	impatient := time.After(Patience)
	for begun, ended := 0, 0; ended < len(nodes); {
		select {
		case <-next.C:
			if begun < len(nodes) {
				begin(begun, 0)
				begun++
				next.Reset(Stagger)
			}
		case <-impatient:
			if silent := withoutError(nodes[:begun], errs); waiting != nil && len(silent) > 0 {
				waiting(silent)
			}
		case a := <-results:
			if a.err == nil {
				return a.conn, nil
			}
			errs[a.index] = a.err
			if ctx.Err() != nil { // dial no further node
				return none, errors.Join(errs...)
			}
			next.Reset(0)
			if !failed(nodes[a.index], a.err) {
				ended++
				continue
			}
			wait := min(max(2*backoffs[a.index], minBackoff), maxBackoff)
			backoffs[a.index] = wait
			begin(a.index, wait/2+rand.N(wait)) // jitter, so that a failed node's users do not retry in lockstep
		}
	}
	return none, errors.Join(errs...)
}

// closeAll closes the connections of the attempts that have succeeded too late.
func closeAll[T io.Closer](results chan attempt[T]) {
	close(results)
	for a := range results {
		if a.err == nil {
			a.conn.Close()
		}
	}
}

// withoutError returns the nodes that have no error at their index.
func withoutError(nodes []string, errs []error) (rest []string) {
	for i, node := range nodes {
		if errs[i] == nil {
			rest = append(rest, node)
		}
	}
	return rest
}
