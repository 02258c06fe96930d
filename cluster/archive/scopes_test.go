package archive

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/test/support/long"
	"moniker/test/support/memarchive"
)

func guestIdentity(n int) id.Identity { return id.Guest(fmt.Sprint(n)) }

// generateErasures returns several rounds of each kind of erasure that users can trigger repeatedly. Their versions
// start after the given log index. No erasure subsumes another.
func generateErasures(first, rounds int) (all []archival.Erasure) {
	for i := first; i < first+4*rounds; i += 4 {
		otherUser := id.Identity(fmt.Sprint("stranger", i))
		for _, e := range []archival.Erasure{
			{Place: "#x", After: eventAt(i)},
			{Place: fmt.Sprint("#x", i), After: eventAt(i)},
			{Place: "#y", Who: "ann", After: eventAt(i)},
			{Place: "#y", Who: otherUser, After: eventAt(i)},
			{Place: room.Conversation("ann", guestIdentity(i))},
			{Place: room.Conversation("zoe", guestIdentity(i))},
			{Who: otherUser + "gone"},
		} {
			e.Version, e.Through = eventAt(i+1), eventAt(i+1)
			all = append(all, e)
		}
	}
	return all
}

// The test measures cost by counting allocations rather than time. This works because reading a record always
// allocates.
func TestOperationCostDoesNotGrowWithErasureCount(t *testing.T) {
	measure := func(rounds int) map[string]float64 {
		d := openTestDB(t, t.TempDir(), 1<<rowBits)
		var old []archival.Row
		for i := range 60 {
			old = append(old, newRow(100+i, []string{"#x", "#y", room.Conversation("ann", "zoe")}[i%3], "ann", "text"))
		}
		writeRows(t, d, old...)
		erasures := generateErasures(1000, rounds)
		writeErasures(t, d, erasures...)
		now := 100_000
		page := func(q archival.Query) func() {
			q.Limit = 100
			return func() { selectAll(t, d, q) }
		}
		work := map[string]float64{}
		for name, operation := range map[string]func(){
			"a page of a name":         page(archival.Query{Spans: []archival.Span{{Place: "#x"}, {Place: "#y"}}}),
			"conversations as one":     page(archival.Query{Partner: "ann"}),
			"conversations as another": page(archival.Query{Partner: "zoe"}),
			"an export":                page(archival.Query{Everywhere: true, Forward: true}.From("ann")),
			"old rows again":           func() { writeRows(t, d, old...) },
			"old erasures again":       func() { writeErasures(t, d, erasures[:7]...) },
			"new erasures":             func() { writeErasures(t, d, generateErasures(now, 1)...) },
			"a line that is not kept": func() {
				writeErasures(t, d, archival.Erasure{Version: eventAt(now), Place: "#y", After: eventAt(now - 1), Through: eventAt(now)})
			},
			"retention": func() {
				writeErasures(t, d, archival.Erasure{Version: eventAt(now), Place: "#y", Through: eventAt(50)})
			},
		} {
			work[name] = testing.AllocsPerRun(2, func() {
				now += 4
				operation()
			})
		}
		return work
	}
	few := measure(3)
	for name, many := range measure(400) {
		if many > 1.5*few[name] {
			t.Errorf("%s: %.0f allocations with many erasures, and %.0f with few", name, many, few[name])
		}
	}
}

func TestOverlappingErasuresGiveSameResultInAnyOrder(t *testing.T) {
	t.Parallel()
	places := []string{"#x", room.Conversation("ann", guestIdentity(1))}
	for seed := range long.Size[uint64](2, 5, 20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var b archival.Batch
		for i := 1; i < 200; i++ {
			b.Rows = append(b.Rows, newRow(i, places[i%2], []id.Identity{"ann", "bob"}[random.IntN(2)], "text"))
		}
		for _, n := range random.Perm(200)[:70] {
			through := max(1, n+1-random.IntN(2)*random.IntN(30))
			b.Erasures = append(b.Erasures, archival.Erasure{
				Version: eventAt(n + 1), After: eventAt(max(0, through+1-random.IntN(12))), Through: eventAt(through),
				Place: places[random.IntN(2)], Who: []id.Identity{"", "", "ann"}[random.IntN(3)],
			})
		}
		d, model := openTestDB(t, t.TempDir(), 1<<rowBits), new(memarchive.Archive)
		writeRows(t, d, b.Rows...)
		writeErasures(t, d, b.Erasures...)
		must(t, model.Write(sortBatch(b), archival.Coverage{}))
		for _, q := range []archival.Query{
			{Everywhere: true}, {Everywhere: true, Forward: true}, {Partner: "ann"}, {Spans: []archival.Span{{Place: places[0]}, {Place: places[1]}}},
		} {
			q.Limit = 30
			assertEqual(t, fmt.Sprintf("seed %d, %+v", seed, q), fmt.Sprint(selectAll(t, d, q)), fmt.Sprint(selectAll(t, model, q)))
		}
		got, _, err := d.Changes(t.Context(), id.Event{}, maxEvent(), 1<<20)
		want, _, modelErr := model.Changes(t.Context(), id.Event{}, maxEvent(), 1<<20)
		must(t, errors.Join(err, modelErr))
		assertEqual(t, fmt.Sprint("seed ", seed), sortBatch(got), sortBatch(want))
	}
}

func TestErasedRowMissedByPurgeStaysHidden(t *testing.T) {
	t.Parallel()
	for _, e := range []archival.Erasure{{Place: "#x"}, {Place: "#x", Who: "ann"}, {Who: "ann"}} {
		dir := t.TempDir()
		d := openTestDB(t, dir, 8)
		writeRows(t, d, newRow(1, "#x", "ann", "secret"))
		e.Version, e.Through = eventAt(2), eventAt(2)
		writeErasures(t, d, e)
		d.file.exec("UPDATE erasures SET purged = NULL")
		assertEqual(t, "rows", allRows(t, d), []archival.Row{})

		for _, index := range []string{"scope", "place_through", "floor_one", "floor_other"} {
			d.file.exec("DROP INDEX erasures_" + index)
		}
		must(t, errors.Join(d.file.takeErr(), d.Close()))
		assertEqual(t, "rows of a file with the indexes of 0.3.0", allRows(t, openTestDB(t, dir, 8)), []archival.Row{})
	}
}

func TestErasingMiddleOfHistoryDoesNotRaiseLowWatermark(t *testing.T) {
	d := openTestDB(t, t.TempDir(), 1<<rowBits)
	writeErasures(t, d, archival.Erasure{Version: eventAt(6), Through: eventAt(5)},
		archival.Erasure{Version: eventAt(20), After: eventAt(10), Through: eventAt(20)})
	p, err := d.Select(t.Context(), archival.Query{Everywhere: true, Limit: 1})
	if err != nil || len(p.Watermarks) != 1 || p.Watermarks[0].Through != eventAt(5) {
		t.Errorf("Select returned the watermarks %v and %v, want one through entry 5", p.Watermarks, err)
	}
}
