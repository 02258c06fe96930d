package verdict

import (
	"errors"
	"slices"
	"time"

	"moniker/test/chaos/record"
)

// checkReleasesMixed returns an error if a run with two releases did not let each of them lead beside the other.
func checkReleasesMixed(run *record.Run) (err error) {
	if !slices.ContainsFunc(run.Lifetimes, func(p record.ProcessLifetime) bool { return p.Previous }) {
		return nil
	}
	previous, current := MixedSamples(run)
	if previous == 0 {
		err = errors.New("the previous release never led a node of the current release")
	}
	if current == 0 {
		err = errors.Join(err, errors.New("the current release never led a node of the previous release"))
	}
	return err
}

// MixedSamples counts the samples in which nodes of both releases ran, by the release of the leader.
func MixedSamples(run *record.Run) (previous, current int) {
	for _, s := range run.Samples {
		running := processesAt(run, s.At)
		i := slices.IndexFunc(running, func(p record.ProcessLifetime) bool { return p.Node == s.Leader })
		if i < 0 || !slices.ContainsFunc(running, func(p record.ProcessLifetime) bool { return p.Previous != running[i].Previous }) {
			continue
		}
		if running[i].Previous {
			previous++
		} else {
			current++
		}
	}
	return previous, current
}

func processesAt(run *record.Run, at time.Duration) []record.ProcessLifetime {
	return slices.DeleteFunc(slices.Clone(run.Lifetimes), func(p record.ProcessLifetime) bool {
		return at < p.From || (p.To != 0 && p.To < at)
	})
}
