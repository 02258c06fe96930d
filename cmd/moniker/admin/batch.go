package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"moniker/cmd/moniker/cli"
)

// maxInFlight limits the changes that are proposed together, and so share entries.
const maxInFlight = 128

// inBatches calls propose for the changes of one group after the other, and for several of a group at a time. It
// returns the changes that were made, and stops after a batch with a failure. An unknown result outranks other errors.
func inBatches[T any](ctx context.Context, propose func(T) error, groups ...[]T) (made []T, err error) {
	for _, group := range groups {
		for batch := range slices.Chunk(group, maxInFlight) {
			if ctx.Err() != nil {
				return made, cli.Failf("", "the command was interrupted.")
			}
			for i, failure := range concurrently(batch, propose) {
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

// concurrently calls f for all items at the same time, and returns the result of each.
func concurrently[T any](items []T, f func(T) error) []error {
	results := make([]error, len(items))
	var all sync.WaitGroup
	for i, item := range items {
		all.Go(func() { results[i] = f(item) })
	}
	all.Wait()
	return results
}

// unfinished returns the error of a command that may have made some of its changes, with new advice.
func unfinished(err error, do string) error {
	var e *cli.Error
	if errors.As(err, &e) {
		e.Do = do
		if e.Exit == cli.NoLeader { // that status promises that nothing was changed
			e.Exit = cli.Failed
		}
	}
	return err
}

// nothingChanged returns the refusal of a command with several changes, and adds that none was made.
func nothingChanged(err error) error {
	var e *cli.Error
	if errors.As(err, &e) {
		e.Do = strings.TrimSpace("Nothing was changed. " + e.Do)
	}
	return err
}
