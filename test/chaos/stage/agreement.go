package stage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// AwaitRecovery returns when all repairs are finished and all nodes agree. Its error names the
// nodes that did not come back.
func (s *Stage) AwaitRecovery(ctx context.Context) error {
	var pending []*node
	if poll(ctx, func(context.Context) bool { pending = s.pendingRepairs(); return len(pending) == 0 }) != nil {
		return fmt.Errorf("the repair of %s did not succeed", nodeList(pending))
	}
	_, err := s.awaitAgreement(ctx)
	return err
}

// awaitAgreement returns the applied index when every member runs, votes, and has applied the same
// entries.
func (s *Stage) awaitAgreement(ctx context.Context) (uint64, error) {
	return pollAgreement(ctx, func(ctx context.Context) (uint64, error) {
		return agreedIndex(names(s.members()), s.statuses(ctx, 5*time.Second))
	})
}

// pollAgreement calls look until it succeeds or ctx ends. It returns the error of the last look
// that ctx did not cut short, because no node answers a request that has no time left.
func pollAgreement(ctx context.Context, look func(context.Context) (uint64, error)) (index uint64, why error) {
	why = errors.New("there was no time to ask the nodes")
	if poll(ctx, func(ctx context.Context) bool {
		var err error
		index, err = look(ctx)
		if ctx.Err() == nil {
			why = err
		}
		return err == nil
	}) != nil {
		return 0, why
	}
	return index, nil
}

// agreedIndex returns the index that all members have applied. If there is none, the error names the
// members that differ from the leader.
func agreedIndex(members []string, all map[string]status) (uint64, error) {
	var lead status
	for name, st := range all {
		if st.Leader == name && st.Quorum && st.Term >= lead.Term {
			lead = st
		}
	}
	var wrong []string
	for _, name := range members {
		own, answers := all[name]
		row, listed := lead.row(name)
		switch {
		case !answers:
			wrong = append(wrong, name+" does not answer")
		case own.Leader == "" || !own.Quorum:
			wrong = append(wrong, name+" reaches no leader")
		case lead.Leader == "":
		case !listed:
			wrong = append(wrong, name+" is not a member")
		case !row.Reachable || row.Applied == nil:
			wrong = append(wrong, name+" is not reachable for the leader")
		case !row.Voter:
			wrong = append(wrong, name+" is not a voter")
		}
	}
	for _, row := range lead.Nodes {
		if !slices.Contains(members, row.Name) {
			wrong = append(wrong, row.Name+" is still a member")
		}
	}
	switch {
	case len(wrong) > 0:
		return 0, errors.New(strings.Join(wrong, ", "))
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
