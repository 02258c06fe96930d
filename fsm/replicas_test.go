package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/test/support/long"
)

// dumpQueryResults formats the results of the state's query methods, including those that use secondary indexes.
func dumpQueryResults(s *State) string {
	due, hasDue := s.Due()
	out := fmt.Sprintln(dumpVisibleState(s), s.Check(), s.Time(), s.Clock(), s.Term(), due, hasDue, s.NeedsTimestamps())
	for _, who := range []id.Identity{alice, bob, "SHA256:carol", "SHA256:dave", "SHA256:eve"} {
		draft, _ := s.Drafts().NewestOf(who)
		mark, _ := s.Bots().Get(who)
		out += fmt.Sprintln(draft, mark)
		weakest := s.Lease().WeakestFirst(who)
		person, known := s.Users().Get(who)
		out += fmt.Sprintln(who, s.Lease().Owned(who), s.Lease().SessionsOf(who), weakest, person, known)
		out += fmt.Sprintln(s.Rooms().OfUser(who), s.Rooms().Reads(who))
		for n := range 10 {
			conflict, _ := s.Lease().Conflict(numberedNick(n), who)
			out += fmt.Sprintln(conflict)
		}
		for _, p := range append(s.Rooms().Reads(who), s.Rooms().OfUser(who)...) {
			out += fmt.Sprintln(p, s.Rooms().ReadAt(participant(p, who)), s.History().Last(p, 1000))
		}
	}
	out += fmt.Sprintln(s.AuditLog().Entries(), summarizeState(s).values)
	for _, i := range s.Lease().Incarnations() {
		last, open := s.Streams().Last(i.ID)
		answer, _ := s.Streams().Answer(i.ID, last)
		out += fmt.Sprintln(i, s.Lease().Carried(i.ID), last, open, answer)
	}
	return out
}

// formatOutcome returns an outcome as text.
func formatOutcome(out Outcome) string {
	text := ""
	for _, a := range out.Answers {
		if a.Refusal != nil {
			text += fmt.Sprintln(*a.Refusal)
			a.Refusal = nil
		}
		text += fmt.Sprintln(a)
	}
	return text + fmt.Sprintln(out.Events)
}

func cloneViaSnapshot(t rapid.TB, s *State) *State {
	t.Helper()
	data := s.Image().Encode()
	back, err := Restore(data)
	if err != nil {
		t.Fatal(err)
	}
	if again := back.Image().Encode(); !bytes.Equal(again, data) {
		t.Fatal("what was restored is encoded otherwise")
	}
	return back
}

func TestSameLogProducesSameStateOnAllReplicas(t *testing.T) {
	long.ReduceRandomCases()
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		begin := newHarnessFoundedAt(t, 1)
		if level := rapid.SampledFrom([]uint64{Newest, 1, Newest - 1}).Draw(rt, "level"); level > 1 {
			begin = newHarnessAtLevel(t, level)
		}
		c := newLogGenerator(rapidSource(rt), begin)
		if c.oneIn(3) {
			begin.admitOnlySomeUsers()
		}
		replicas := []*State{begin.s, cloneViaSnapshot(rt, begin.s), cloneViaSnapshot(rt, begin.s)}
		type taken struct {
			im   *Image
			want []byte
		}
		var images []taken
		for index := begin.index + 1; index < begin.index+45; index++ {
			term, data, _, _ := c.randomEntry()
			var first string
			for i, s := range replicas {
				out, err := s.Apply(index, term, bytes.Clone(data))
				if err != nil {
					rt.Fatalf("entry %d: %v", index, err)
				}
				if i == 0 {
					first = formatOutcome(out)
				} else if got := formatOutcome(out); got != first {
					rt.Fatalf("entry %d: replica %d answers\n%s, replica 0\n%s", index, i, got, first)
				}
			}
			if err := c.s.Invariants(); err != nil {
				rt.Fatal(err)
			}
			for i, s := range replicas[1:] {
				if s.Check() != c.s.Check() {
					rt.Fatalf("entry %d: replica %d has another hash", index, i+1)
				}
				if index%8 != 0 {
					continue
				}
				if s.Digest() != c.s.Digest() {
					rt.Fatalf("entry %d: replica %d is in another state", index, i+1)
				}
				if got, want := dumpQueryResults(s), dumpQueryResults(c.s); got != want {
					rt.Fatalf("entry %d: of replica %d one reads\n%s, of replica 0\n%s", index, i+1, got, want)
				}
			}
			switch rapid.IntRange(0, 11).Draw(rt, "restore") {
			case 0:
				replicas[1] = cloneViaSnapshot(rt, replicas[1])
			case 1:
				replicas[2] = cloneViaSnapshot(rt, replicas[1])
			case 2:
				im := c.s.Image()
				images = append(images, taken{im, im.Encode()})
			}
		}
		for _, i := range images {
			if !bytes.Equal(i.im.Encode(), i.want) {
				rt.Fatal("what was changed since shows in an image")
			}
		}
	})
}
