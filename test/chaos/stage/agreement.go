package stage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// AwaitRecovery waits until all repairs are finished and all nodes have applied the same entries. Its error names the
// nodes that did not recover.
func (s *Stage) AwaitRecovery(ctx context.Context) error {
	var pending []*node
	if poll(ctx, func(context.Context) bool { pending = s.pendingRepairs(); return len(pending) == 0 }) != nil {
		return fmt.Errorf("the repair of %s did not succeed", formatNodeList(pending))
	}
	_, err := s.awaitAgreement(ctx)
	return err
}

// awaitAgreement waits until every member is running, is a voter, and has applied the same entries. It returns the
// applied index.
func (s *Stage) awaitAgreement(ctx context.Context) (uint64, error) {
	return pollAgreement(ctx, func(ctx context.Context) (uint64, error) {
		return agreedIndex(nodeNames(s.members()), s.fetchStatuses(ctx, 5*time.Second))
	})
}

// pollAgreement calls check until it succeeds or ctx is done. On failure it returns the error of the last call that
// ctx did not interrupt, because an interrupted call would wrongly report nodes as unresponsive.
func pollAgreement(ctx context.Context, check func(context.Context) (uint64, error)) (index uint64, lastErr error) {
	lastErr = errors.New("there was no time to ask the nodes")
	if poll(ctx, func(ctx context.Context) bool {
		var err error
		index, err = check(ctx)
		if ctx.Err() == nil {
			lastErr = err
		}
		return err == nil
	}) != nil {
		return 0, lastErr
	}
	return index, nil
}

// agreedIndex returns the applied index if it is the same on all members. Otherwise it returns an error that names
// the members that differ from the leader.
func agreedIndex(members []string, all map[string]status) (uint64, error) {
	var lead status
	for name, st := range all {
		if st.Leader == name && st.Quorum && st.Term >= lead.Term {
			lead = st
		}
	}
	var problems []string
	for _, name := range members {
		own, answers := all[name]
		row, listed := lead.row(name)
		switch {
		case !answers:
			problems = append(problems, name+" does not answer")
		case own.Leader == "" || !own.Quorum:
			problems = append(problems, name+" reaches no leader")
		case lead.Leader == "":
		case !listed:
			problems = append(problems, name+" is not a member")
		case !row.Reachable || row.Applied == nil:
			problems = append(problems, name+" is not reachable for the leader")
		case !row.Voter:
			problems = append(problems, name+" is not a voter")
		}
	}
	for _, row := range lead.Nodes {
		if !slices.Contains(members, row.Name) {
			problems = append(problems, row.Name+" is still a member")
		}
	}
	switch {
	case len(problems) > 0:
		return 0, errors.New(strings.Join(problems, ", "))
	case lead.Leader == "":
		return 0, errors.New("no node leads")
	}
	last, newest := lead.Nodes[0], uint64(0)
	for _, row := range lead.Nodes {
		newest = max(newest, *row.Applied)
		if *row.Applied < *last.Applied {
			last = row
		}
	}
	if *last.Applied < newest {
		return 0, fmt.Errorf("%s has applied entry %d, another node entry %d", last.Name, *last.Applied, newest)
	}
	return newest, nil
}
