// Package verdict decides which laws held in a chaos run. It uses only the record of the run. Each
// law has a file. The other files are
//
//	bounds.go     limits and cluster time
//	holds.go      which session held which name, and within which bounds
//	steps.go      the operations on each name
//	model.go      the possible states of a name
//	search.go     whether the history of a name is possible
//	ownership.go  the search for all names and sets of rules
//	screens.go    the messages on screens and their common order
//
// Package test/linear also judges who owned a name and which posts were accepted, but with another
// model. Its clients run inside the simulation and know the incarnation, token and cluster time of
// every operation, so its model is exact. This package sees only what SSH clients saw, so its
// model works with bounds on when a session ended. The two share too little to be one package.
package verdict

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

// Finding is the verdict on one law.
type Finding struct {
	Law     string // the law's name
	Held    bool
	What    string // one sentence: what held, or the first breach
	Picture string // file in the folder of artifacts; empty if there is none
	Numbers string // measurements; may be empty

	Undecided bool // neither held nor broken, because the time limit was reached
	Unchecked bool // neither held nor broken, because data is missing
}

// Broken reports whether the law was checked and did not hold.
func (f Finding) Broken() bool { return !f.Held && !f.Undecided && !f.Unchecked }

// Judge checks the run against every law. Pictures are written to the folder artifacts, or not at
// all if it is empty.
func Judge(run *record.Run, artifacts string) []Finding {
	run = withDefaults(run)
	w := newRunView(run)
	o := judgeOwnership(run, artifacts)
	kept, erased := archives(run)
	return []Finding{
		o.oneOwner(), o.neverEarly(), o.neverLate(),
		ownerReturns(run), fenced(w), tokensGrow(run),
		oneOrder(w), noGaps(w), exactlyOnce(w), acknowledgedIsKept(w), private(w), kept, erased,
		comesBack(run), available(run), majorityProgresses(run), nobodyWaits(run), crowdsDoNoHarm(run),
		electionsAreBounded(run), statusIsTrue(run), logCoversApplied(run),
		oneState(run), oneConfiguration(run), nothingLeaks(run), logsAreClean(run),
	}
}

// withDefaults returns the run with the product's defaults for missing settings.
func withDefaults(run *record.Run) *record.Run {
	r := *run
	usual := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	usual(&r.TTL, 10*time.Second)
	usual(&r.Grace, 10*time.Minute)
	usual(&r.Silence, 9*time.Second)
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
	minReturns  = 3
	minReads    = 15
)

// Enough returns an error if the run is inconclusive, because it had too little traffic or faults
// without any effect.
func Enough(run *record.Run) error {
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
	want("returning owners", len(nameReturns(run)), minReturns)
	want("reads of names", reads, minReads)
	for _, f := range run.Faults {
		if !hadEffect(run, f) {
			errs = append(errs, fmt.Errorf("the fault %s (%s) at %s had no visible effect", f.Kind, f.What, roundMS(f.From)))
		}
	}
	return errors.Join(errs...)
}

// hadEffect reports whether the record shows an effect of the fault. Clients should not notice
// maintenance, so the stage confirms its effect. Other faults may prevent that, so one confirmed
// fault counts for all of its kind.
func hadEffect(run *record.Run, f record.Fault) bool {
	if f.Effect != "" {
		return slices.ContainsFunc(run.Faults, func(g record.Fault) bool { return g.Kind == f.Kind && g.Effect == record.Confirmed })
	}
	end := repairedAt(run, f) + aftermath
	within := func(at time.Duration) bool { return at >= f.From && at <= end }
	if byClients(f) {
		if !slices.Contains([]string{"kill", "cable"}, strings.TrimPrefix(f.Kind, "client-")) {
			return true
		}
		end = max(end, f.From+45*time.Second) // until the clients notice
		return slices.ContainsFunc(run.Ops, func(op record.Op) bool {
			return op.Kind == record.Drop && op.Why != record.Closed && (within(op.Call) || within(op.Return))
		}) || f.From+45*time.Second > run.Took
	}
	var usual []time.Duration
	for _, op := range run.Ops {
		if op.Kind == record.Post && op.Outcome == record.OK && op.Return < f.From {
			usual = append(usual, op.Return-op.Call)
		}
	}
	slow := 3*quantile(usual, 0.5) + 20*time.Millisecond
	if slices.ContainsFunc(run.Ops, func(op record.Op) bool {
		switch {
		case !within(op.Call) && !within(op.Return):
			return false
		case op.Outcome == record.Unknown, op.Outcome == record.Unsent:
			return true
		case op.Kind == record.Drop && op.Why == record.Ended:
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

// percentiles describes the measured durations.
func percentiles(what string, all []time.Duration) string {
	if len(all) == 0 {
		return what + ": none"
	}
	return fmt.Sprintf("%s: p50 %s, p99 %s, max %s of %d", what,
		roundMS(quantile(all, 0.5)), roundMS(quantile(all, 0.99)), roundMS(quantile(all, 1)), len(all))
}

// unchecked returns the finding for a law whose data is missing.
func unchecked(f Finding, what string) Finding {
	f.Held, f.Unchecked, f.What = false, true, what+", so this law was not checked"
	return f
}

func lawHeld(law, what string) Finding { return Finding{Law: law, Held: true, What: what} }

// withBreaches returns the finding with the first breach and the number of others. Without
// breaches, the law held.
func withBreaches(f Finding, breaches []string) Finding {
	if len(breaches) == 0 {
		return f
	}
	f.Held, f.What = false, breaches[0]
	if n := len(breaches) - 1; n > 0 {
		f.What += fmt.Sprintf("; and %d more", n)
	}
	return f
}
