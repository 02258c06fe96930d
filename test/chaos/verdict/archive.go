package verdict

import (
	"fmt"
	"slices"
	"strings"

	"moniker/test/chaos/record"
	"moniker/test/support/ledger"
)

// minRetainedMessages is the minimum number of archived messages that a run must verify to be conclusive.
const minRetainedMessages = 50

// checkArchives checks that the archives retained all accepted messages and exposed no erased ones. It uses the
// actions of the archive workload and the posts of all other clients.
func checkArchives(run *record.Run) (kept, erased Finding) {
	l := ledger.Ledger{Ops: slices.Concat(run.Archives.Ops, postsInRooms(run)), Looks: run.Archives.Looks}
	if len(run.End.History) == 0 { // without the final history, the room of each post is unknown
		l.Looks = slices.DeleteFunc(slices.Clone(l.Looks), func(l ledger.Observation) bool { return l.Place == "#lobby" })
	}
	v := l.Check()
	kept = passingFinding(ledger.Kept, "every accepted message was in every complete archive with its newest text, and all archives became complete")
	kept.Numbers = fmt.Sprintf("%d messages in %d whole answers", v.RequiredMessages, v.CompleteObservations)
	erased = passingFinding(ledger.Erased, "no history, search or export showed an erased text, and no file had one at the end")
	erased.Numbers = fmt.Sprintf("%d erased texts, %d answers", v.ForbiddenTexts, len(l.Looks))
	kept = withViolations(kept, slices.Concat(v.Violations[ledger.Kept], run.Archives.Incomplete))
	erased = withViolations(erased, slices.Concat(v.Violations[ledger.Erased], run.Archives.Traces))

	tooLittle := v.RequireCoverage(minRetainedMessages, ledger.Kinds()...)
	for _, f := range []*Finding{&kept, &erased} {
		switch {
		case !f.Held:
		case !run.Archives.ReadAtEnd:
			*f = markUnchecked(*f, "the archives were not read at the end")
		case tooLittle != nil:
			f.Held = false
			f.Undecided = true
			f.What = strings.ReplaceAll(tooLittle.Error(), "\n", "; ")
		}
	}
	return kept, erased
}

// postsInRooms returns the clients' posts as ledger entries. It takes the room of each post from the final history,
// because a post may land in a different room than the client intended. That happens if the author has just left the
// intended room from another terminal.
func postsInRooms(run *record.Run) (acts []ledger.Op) {
	places := map[string]string{}
	for _, l := range run.End.History {
		places[l.Text] = l.Place
	}
	for _, op := range run.Ops {
		a := ledger.Op{Span: ledger.Span{From: int64(op.Call), To: ledger.Never}, Kind: ledger.Post, Who: op.Identity, Place: places[op.Text], Text: op.Text}
		if op.Outcome == record.OK {
			a.To, a.Outcome = int64(op.Return), ledger.Done
		}
		if op.Kind == record.Post && a.Place != "" {
			acts = append(acts, a)
		}
	}
	return acts
}
