package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"moniker/cmd/moniker/cli"
)

// maxInFlight is the maximum number of changes that are proposed concurrently. Concurrent proposals share Raft log
// entries.
const maxInFlight = 128

// proposeInBatches calls propose for each change and returns the changes that succeeded. The groups run in order, and
// the changes within a group run in concurrent batches. It stops after the first batch with a failure. An error with
// an unknown outcome takes precedence over other errors.
func proposeInBatches[T any](ctx context.Context, propose func(T) error, groups ...[]T) (made []T, err error) {
	for _, group := range groups {
		for batch := range slices.Chunk(group, maxInFlight) {
			if ctx.Err() != nil {
				return made, cli.Failf("", "the command was interrupted.")
			}
			for i, failure := range runConcurrently(batch, propose) {
				var e *cli.Error
				if failure == nil {
					made = append(made, batch[i])
				} else if err == nil || (errors.As(failure, &e) && e.Exit == cli.Unknown) {
					err = failure
				}
			}
			if err != nil {
				return made, err
			}
		}
	}
	return made, nil
}

// runConcurrently calls f for all items at the same time, and returns the result of each.
func runConcurrently[T any](items []T, f func(T) error) []error {
	results := make([]error, len(items))
	var all sync.WaitGroup
	for i, item := range items {
		all.Go(func() { results[i] = f(item) })
	}
	all.Wait()
	return results
}

// partialFailureError adapts err for a command that may have applied only some of its changes. It replaces the hint
// and changes the exit status cli.NoLeader to cli.Failed.
func partialFailureError(err error, hint string) error {
	if e, ok := errors.AsType[*cli.Error](err); ok {
		e.Do = hint
		if e.Exit == cli.NoLeader { // the exit status cli.NoLeader would wrongly indicate that nothing was changed
			e.Exit = cli.Failed
		}
	}
	return err
}

// withNothingChangedHint prepends "Nothing was changed." to the hint of err. It is used when a command with several
// changes is rejected as a whole.
func withNothingChangedHint(err error) error {
	if e, ok := errors.AsType[*cli.Error](err); ok {
		e.Do = strings.TrimSpace("Nothing was changed. " + e.Do)
	}
	return err
}
