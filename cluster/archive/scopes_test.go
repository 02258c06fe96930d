package archive

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/test/memarchive"
)

func guest(n int) id.Identity { return id.Guest(fmt.Sprint(n)) }

// pile returns erasures of each kind that users can repeat, with versions from first on. None includes another.
func pile(first, rounds int) (all []archival.Erasure) {
	for i := first; i < first+4*rounds; i += 4 {
		stranger := id.Identity(fmt.Sprint("stranger", i))
		for _, e := range []archival.Erasure{
			{Place: "#x", After: at(i)},
			{Place: fmt.Sprint("#x", i), After: at(i)},
			{Place: "#y", Who: "ann", After: at(i)},
			{Place: "#y", Who: stranger, After: at(i)},
			{Place: room.Conversation("ann", guest(i))},
			{Place: room.Conversation("zoe", guest(i))},
			{Who: stranger + "gone"},
		} {
			e.Version, e.Through = at(i+1), at(i+1)
			all = append(all, e)
		}
	}
	return all
}

// Each record that is read allocates, so allocations count the work without a clock.
func TestWorkDoesNotGrowWithErasures(t *testing.T) {
	measure := func(rounds int) map[string]float64 {
		d := open(t, t.TempDir(), 1<<rowBits)
		var old []archival.Row
		for i := range 60 {
			old = append(old, row(100+i, []string{"#x", "#y", room.Conversation("ann", "zoe")}[i%3], "ann", "text"))
		}
		write(t, d, old...)
		erasures := pile(1000, rounds)
		erase(t, d, erasures...)
		now := 100_000
		page := func(q archival.Query) func() {
			q.Limit = 100
			return func() { selectAll(t, d, q) }
		}
		work := map[string]float64{}
		for name, act := range map[string]func(){
			"a page of a name":         page(archival.Query{Spans: []archival.Span{{Place: "#x"}, {Place: "#y"}}}),
			"conversations as one":     page(archival.Query{Partner: "ann"}),
			"conversations as another": page(archival.Query{Partner: "zoe"}),
			"an export":                page(archival.Query{Everywhere: true, Forward: true}.From("ann")),
			"old rows again":           func() { write(t, d, old...) },
			"old erasures again":       func() { erase(t, d, erasures[:7]...) },
			"new erasures":             func() { erase(t, d, pile(now, 1)...) },
			"a line that is not kept": func() {
				erase(t, d, archival.Erasure{Version: at(now), Place: "#y", After: at(now - 1), Through: at(now)})
			},
			"retention": func() { erase(t, d, archival.Erasure{Version: at(now), Place: "#y", Through: at(50)}) },
		} {
			work[name] = testing.AllocsPerRun(2, func() {
				now += 4
				act()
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

func TestOverlappingErasuresInAnyOrder(t *testing.T) {
	t.Parallel()
	places := []string{"#x", room.Conversation("ann", guest(1))}
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var b archival.Batch
		for i := 1; i < 200; i++ {
			b.Rows = append(b.Rows, row(i, places[i%2], []id.Identity{"ann", "bob"}[random.IntN(2)], "text"))
		}
		for _, n := range random.Perm(200)[:70] {
			through := max(1, n+1-random.IntN(2)*random.IntN(30))
			b.Erasures = append(b.Erasures, archival.Erasure{
				Version: at(n + 1), After: at(max(0, through+1-random.IntN(12))), Through: at(through),
				Place: places[random.IntN(2)], Who: []id.Identity{"", "", "ann"}[random.IntN(3)],
			})
		}
		d, model := open(t, t.TempDir(), 1<<rowBits), new(memarchive.Archive)
		write(t, d, b.Rows...)
		erase(t, d, b.Erasures...)
		must(t, model.Write(sorted(b), archival.Coverage{}))
		for _, q := range []archival.Query{
			{Everywhere: true}, {Everywhere: true, Forward: true}, {Partner: "ann"}, {Spans: []archival.Span{{Place: places[0]}, {Place: places[1]}}},
		} {
			q.Limit = 30
			same(t, fmt.Sprintf("seed %d, %+v", seed, q), fmt.Sprint(selectAll(t, d, q)), fmt.Sprint(selectAll(t, model, q)))
		}
		got, _, err := d.Changes(t.Context(), id.Event{}, end(), 1<<20)
		want, _, modelErr := model.Changes(t.Context(), id.Event{}, end(), 1<<20)
		must(t, errors.Join(err, modelErr))
		same(t, fmt.Sprint("seed ", seed), sorted(got), sorted(want))
	}
}

func TestRowThatAPurgeHasMissedStaysHidden(t *testing.T) {
	t.Parallel()
	for _, e := range []archival.Erasure{{Place: "#x"}, {Place: "#x", Who: "ann"}, {Who: "ann"}} {
		dir := t.TempDir()
		d := open(t, dir, 8)
		write(t, d, row(1, "#x", "ann", "secret"))
		e.Version, e.Through = at(2), at(2)
		erase(t, d, e)
		d.file.exec("UPDATE erasures SET purged = NULL")
		same(t, "rows", everything(t, d), []archival.Row{})

		for _, index := range []string{"scope", "place_through", "floor_one", "floor_other"} {
			d.file.exec("DROP INDEX erasures_" + index)
		}
		must(t, errors.Join(d.file.done(), d.Close()))
		same(t, "rows of a file with the indexes of 0.3.0", everything(t, open(t, dir, 8)), []archival.Row{})
	}
}
