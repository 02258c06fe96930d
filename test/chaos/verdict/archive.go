package verdict

import (
	"fmt"
	"slices"
	"strings"

	"moniker/test/chaos/record"
	"moniker/test/ledger"
)

// minKept is how many messages the archives of a conclusive run had to keep.
const minKept = 50

// archives judges the two laws of the archive by the acts of the scribe and the posts of all other clients.
func archives(run *record.Run) (kept, erased Finding) {
	l := ledger.Ledger{Acts: slices.Concat(run.Archives.Acts, postsInRooms(run)), Looks: run.Archives.Looks}
	if len(run.End.Final) == 0 { // the room of a post is not known
		l.Looks = slices.DeleteFunc(slices.Clone(l.Looks), func(l ledger.Look) bool { return l.Place == "#lobby" })
	}
	v := l.Judge()
	kept = lawHeld(ledger.Kept, "every accepted message was in every complete archive with its newest text, and all archives became complete")
	kept.Numbers = fmt.Sprintf("%d messages in %d whole answers", v.Kept, v.Whole)
	erased = lawHeld(ledger.Erased, "no history, search or export showed an erased text, and no file had one at the end")
	erased.Numbers = fmt.Sprintf("%d erased texts, %d answers", v.Gone, len(l.Looks))
	kept = withBreaches(kept, slices.Concat(v.Breaches[ledger.Kept], run.Archives.Incomplete))
	erased = withBreaches(erased, slices.Concat(v.Breaches[ledger.Erased], run.Archives.Traces))

	why := ""
	if !run.Archives.ReadAtEnd {
		why = "the archives were not read at the end"
	} else if err := v.Enough(minKept, ledger.Kinds()...); err != nil {
		why = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	for _, f := range []*Finding{&kept, &erased} {
		if f.Held && why != "" {
			*f = unchecked(*f, why)
		}
	}
	return kept, erased
}

// postsInRooms returns the posts of the clients. The final history says in which room each was posted, because
// another terminal of its author may just have left the room that it was typed for.
func postsInRooms(run *record.Run) (acts []ledger.Act) {
	places := map[string]string{}
	for _, l := range run.End.Final {
		places[l.Text] = l.Place
	}
	for _, op := range run.Ops {
		a := ledger.Act{Span: ledger.Span{From: int64(op.Call), To: ledger.Never}, Kind: ledger.Post, Who: op.Identity, Place: places[op.Text], Text: op.Text}
		if op.Outcome == record.OK {
			a.To, a.Outcome = int64(op.Return), ledger.Done
		}
		if op.Kind == record.Post && a.Place != "" {
			acts = append(acts, a)
		}
	}
	return acts
}
