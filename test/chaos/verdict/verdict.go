// Package verdict decides which invariants held in a chaos run. It uses only the record of the run. Most files check
// one invariant or a few related ones. The supporting files are:
//
//	bounds.go     limits and cluster time
//	holds.go      which session held which nickname, and within which time bounds
//	steps.go      the operations on each nickname
//	model.go      the possible states of a nickname
//	search.go     whether the history of a nickname is linearizable
//	ownership.go  runs the search for all nicknames and rule sets
//	screens.go    the messages on screens and their total order
//
// Package test/linear also checks who owned a nickname and which posts were accepted, but with a different model. Its
// clients run inside the simulation and know the incarnation, token and cluster time of every operation, so its model
// is exact. This package sees only what SSH clients saw, so its model works with bounds on when a session ended. The
// two share too little to be one package.
package verdict

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

// Finding is the result of checking one invariant.
type Finding struct {
	Law     string // the name of the invariant
	Held    bool
	What    string // one sentence that describes what held, or the first violation
	Picture string // name of a visualization file in the artifact directory; empty if there is none
	Numbers string // measurements; may be empty

	Undecided bool // there is no result, because time ran out or the run had too little traffic
	Unchecked bool // there is no result, because data is missing
}

// Broken reports whether the invariant was checked and found violated.
func (f Finding) Broken() bool { return !f.Held && !f.Undecided && !f.Unchecked }

// CheckInvariants checks the run against every invariant. It writes visualizations of violations to artifactDir,
// unless artifactDir is "".
func CheckInvariants(run *record.Run, artifactDir string) []Finding {
	run = withDefaults(run)
	w := newMessageIndex(run)
	o := checkOwnership(run, artifactDir)
	kept, erased := checkArchives(run)
	return []Finding{
		o.checkOneOwner(), o.checkNoEarlyExpiry(), o.checkNoLateExpiry(),
		checkOwnerReclaims(run), checkFencing(w), checkTokensIncrease(run),
		checkTotalOrder(w), checkNoGapsOrRepeats(w), checkExactlyOnce(w), checkDurability(w), checkPrivacyAndAttribution(w), kept, erased,
		checkRecovery(run), checkAvailability(run), checkMajorityProgress(run), checkClientIsolation(run), checkCrowdImpact(run),
		checkElectionCount(run), checkStatusAccuracy(run), checkLogCoversAppliedIndex(run),
		checkReplicasAgree(run), checkConfigurationsAgree(run), checkNoLeaks(run), checkNoPanicsOrRaces(run),
	}
}

// withDefaults returns the run with the product's defaults for missing settings.
func withDefaults(run *record.Run) *record.Run {
	r := *run
	setDefault := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	setDefault(&r.TTL, 10*time.Second)
	setDefault(&r.Grace, 10*time.Minute)
	setDefault(&r.KeepaliveTimeout, 9*time.Second)
	for _, op := range r.Ops {
		r.Took = max(r.Took, op.Call, op.Return)
	}
	for _, l := range r.Lines {
		r.Took = max(r.Took, l.At)
	}
	return &r
}

// Minimum traffic of a conclusive run.
const (
	minPosts    = 40
	minClaims   = 15
	minRefusals = 2
	minReclaims = 3
	minReads    = 15
)

// CheckConclusive returns an error if the run is inconclusive, because it had too little traffic, lacks a required
// fault, had faults without any effect, or did not mix its two releases.
func CheckConclusive(run *record.Run) error {
	run = withDefaults(run)
	var posts, claims, denials, reads int
	for _, op := range run.Ops {
		switch {
		case op.Kind == record.Post && op.Outcome == record.OK:
			posts++
		case op.Kind == record.Claim && op.Outcome == record.OK:
			claims++
		case op.Kind == record.Claim && op.Outcome == record.Refused:
			denials++
		case op.Kind == record.Read && op.Outcome == record.OK:
			reads++
		}
	}
	var errs []error
	want := func(what string, got, least int) {
		if got < least {
			errs = append(errs, fmt.Errorf("only %d %s, at least %d are required", got, what, least))
		}
	}
	want("posts accepted", posts, minPosts)
	want("names claimed", claims, minClaims)
	want("names refused", denials, minRefusals)
	want("returning owners", len(findNameReclaims(run)), minReclaims)
	want("reads of names", reads, minReads)
	errs = append(errs, CheckRequiredFaults(run), checkReleasesMixed(run))
	for _, f := range run.Faults {
		if !hadEffect(run, f) {
			errs = append(errs, fmt.Errorf("the fault %s (%s) at %s had no visible effect", f.Kind, f.What, formatDuration(f.From)))
		}
	}
	return errors.Join(errs...)
}

// CheckRequiredFaults returns an error if a required fault was not injected, or if the harness saw it fail each time.
func CheckRequiredFaults(run *record.Run) (err error) {
	for _, kind := range run.Required {
		if !slices.ContainsFunc(run.Faults, func(f record.Fault) bool { return f.Kind == kind && f.Effect != record.NoEffect }) {
			err = errors.Join(err, fmt.Errorf("the fault %s was not injected, or never had an effect", kind))
		}
	}
	return err
}

// hadEffect reports whether the record shows that the fault had an effect. Maintenance faults should be invisible to
// clients, so for them hadEffect relies on a confirmation recorded by package stage. One confirmation is enough for
// all faults of the same kind, because concurrent faults can prevent a confirmation.
func hadEffect(run *record.Run, f record.Fault) bool {
	if f.Effect != "" {
		return slices.ContainsFunc(run.Faults, func(g record.Fault) bool { return g.Kind == f.Kind && g.Effect == record.Confirmed })
	}
	end := faultEndTime(run, f) + faultAftermath
	within := func(at time.Duration) bool { return at >= f.From && at <= end }
	if isClientFault(f) {
		if !slices.Contains([]string{"kill", "cable"}, strings.TrimPrefix(f.Kind, "client-")) {
			return true
		}
		end = max(end, f.From+45*time.Second) // allow time for the clients to notice
		return slices.ContainsFunc(run.Ops, func(op record.Op) bool {
			return op.Kind == record.Drop && op.Reason != record.Closed && (within(op.Call) || within(op.Return))
		}) || f.From+45*time.Second > run.Took
	}
	var baseline []time.Duration
	for _, op := range run.Ops {
		if op.Kind == record.Post && op.Outcome == record.OK && op.Return < f.From {
			baseline = append(baseline, op.Return-op.Call)
		}
	}
	slow := 3*quantile(baseline, 0.5) + 20*time.Millisecond
	if slices.ContainsFunc(run.Ops, func(op record.Op) bool {
		switch {
		case !within(op.Call) && !within(op.Return):
			return false
		case op.Outcome == record.Unknown, op.Outcome == record.Unsent:
			return true
		case op.Kind == record.Drop && op.Reason == record.Ended:
			return slices.Contains(f.Node, op.Node)
		}
		return op.Kind == record.Post && op.Return-op.Call > slow
	}) {
		return true
	}
	leader := ""
	for _, s := range run.Samples {
		if within(s.At) && (s.Failed > 0 || (leader != "" && s.Leader != leader)) {
			return true
		}
		if s.At <= end {
			leader = s.Leader
		}
	}
	return false
}

// quantile returns a quantile of the durations, or zero if there are none.
func quantile(all []time.Duration, q float64) time.Duration {
	if len(all) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(all))
	return sorted[min(int(q*float64(len(sorted))), len(sorted)-1)]
}

// formatPercentiles formats the median, 99th percentile and maximum of the durations.
func formatPercentiles(what string, all []time.Duration) string {
	if len(all) == 0 {
		return what + ": none"
	}
	return fmt.Sprintf("%s: p50 %s, p99 %s, max %s of %d", what,
		formatDuration(quantile(all, 0.5)), formatDuration(quantile(all, 0.99)), formatDuration(quantile(all, 1)), len(all))
}

// markUnchecked returns f marked as unchecked because the data for its invariant is missing.
func markUnchecked(f Finding, what string) Finding {
	f.Held, f.Unchecked, f.What = false, true, what+", so this invariant was not checked"
	return f
}

func passingFinding(invariant, what string) Finding {
	return Finding{Law: invariant, Held: true, What: what}
}

// withViolations marks the finding f as violated and returns it. The finding's text gives the first violation and how
// many more there are. If there are no violations, f is returned unchanged.
func withViolations(f Finding, violations []string) Finding {
	if len(violations) == 0 {
		return f
	}
	f.Held, f.What = false, violations[0]
	if n := len(violations) - 1; n > 0 {
		f.What += fmt.Sprintf("; and %d more", n)
	}
	return f
}
