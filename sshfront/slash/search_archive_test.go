package slash

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/setting"
	"moniker/sshfront/text/match"
)

// newArchivedOpsRoom returns a cluster with alice and bob in #ops. Only the last 20 messages of a room stay in
// memory.
func newArchivedOpsRoom(t *testing.T) *testCluster {
	w := newOpsRoom(t)
	w.setSetting(setting.LimitRoomMessages, 20)
	return w
}

func (w *testCluster) postFillerMessages(messages int) {
	for range messages {
		w.post("bob", "#ops", "alert")
	}
}

// indexedArchive simulates an archive with an index by prefiltering rows on a query's terms, authors and names. It
// counts the pages that could not use the index.
type indexedArchive struct {
	*testCluster
	fullScans int // number of pages that could not use the index
}

func (a *indexedArchive) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if slices.ContainsFunc(q.Terms, func(term string) bool { return term == "" || strings.ContainsAny(term, " \n") }) {
		a.t.Errorf("the terms are %q", q.Terms)
	}
	if isHit := q.Match; isHit != nil {
		if len(q.Terms)+len(q.Nicks) == 0 && q.After.IsZero() {
			a.fullScans++
		}
		q.Match = func(r *archival.Row) bool {
			return !slices.ContainsFunc(q.Terms, func(term string) bool { return !strings.Contains(match.Searchable(r.Sentence()), term) }) &&
				(len(q.Authors)+len(q.Nicks) == 0 || slices.Contains(q.Authors, r.From) || slices.Contains(q.Nicks, match.Searchable(r.Nick))) && isHit(r)
		}
	}
	return a.Archive.Select(ctx, q)
}

func TestSearchResultsAreSameInArchiveAndInMemory(t *testing.T) {
	w := newArchivedOpsRoom(t)
	for _, text := range []string{"Disk\n  full again", "the disk is full", "磁盘又满了", "ÜBER ｃａｆé", `see from:alice "x" in:#ops`} {
		w.post("bob", "#ops", text)
	}
	w.post("alice", "#ops", "my disk")
	w.rename("bob", "robert")
	archive := &indexedArchive{testCluster: w}
	find := func(typed string) string {
		c := w.newCall("alice")
		c.Archive = archive
		return formatShownMessages(Parse("/search " + typed).Run(c))
	}
	inMemory := map[string]string{}
	for _, typed := range []string{
		"isk FULL", `"disk full"`, "磁盘", "满", "über CAFÉ", "disk from:bob", "disk from:robert", "from:me", "from:alice", `"x"`, "see in:#ops", "all disk on:today",
	} {
		inMemory[typed] = find(typed)
		if inMemory[typed] == "" {
			t.Errorf("%s finds nothing", typed)
		}
	}
	w.postFillerMessages(120)
	for typed, want := range inMemory {
		if got := find(typed); got != want {
			t.Errorf("%s: %q, want %q", typed, got, want)
		}
	}
	if archive.fullScans > 0 {
		t.Errorf("%d pages could not use an index", archive.fullScans)
	}
}

func TestSearchResumesAfterWorkLimitWithoutLosingHits(t *testing.T) {
	w := newArchivedOpsRoom(t)
	w.Archive.PageWork = 1
	var want, got []string
	for n := range 4 { // the from: filter matches the first message, and the literal search matches the second
		want = append(want, fmt.Sprint("needle ", n), fmt.Sprint("needle from:alice ", n))
		w.post("alice", "#ops", want[2*n])
		w.post("bob", "#ops", want[2*n+1])
		w.postFillerMessages(70)
	}
	out, _ := w.runAndApply("alice", "/search needle from:alice")
	if !strings.HasPrefix(out.Answer, "Nothing found for from:alice with the text \"needle\".\nSearched #ops back to 10:30. For older ones, type /search more.") {
		t.Errorf("/search = %q, want nothing found, and a hint to /search more", out.Answer)
	}
	for ; !out.Refused; out, _ = w.runAndApply("alice", "/search") {
		got = append(textsShown(out), got...)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the searches found %q, want %q", got, want)
	}
}

func TestSlashContextReadsArchivedMessages(t *testing.T) {
	w := newArchivedOpsRoom(t)
	for n := range 13 {
		w.post("bob", "#ops", fmt.Sprint("n", n))
	}
	w.postFillerMessages(60)
	if out, _ := w.runAndApply("alice", "/search n6"); strings.Contains(out.Answer, "no longer") {
		t.Errorf("/search = %q, want no messages reported as no longer kept", out.Answer)
	}
	if out := w.run("alice", "/context"); strings.Join(textsShown(out), " ") != "n1 n2 n3 n4 n5 n6 n7 n8 n9 n10 n11" || out.Answer != "" {
		t.Errorf("/context shows %q and answers %q, want n1 to n11 and no answer", textsShown(out), out.Answer)
	}
}

func TestSearchReportsExpiredMessages(t *testing.T) {
	for place, everywhere := range map[string]string{"#ops": "Older messages of #ops are", "": "Older messages are"} {
		w := newArchivedOpsRoom(t)
		w.post("bob", "#ops", "the old contract")
		lowWatermark := archival.End(w.Index)
		w.setClock("10:30:05")
		w.post("bob", "#ops", "the new contract")
		w.postFillerMessages(20)
		w.Archive.Apply(w.Index, archival.Changes{Batch: archival.Batch{Erasures: []archival.Erasure{{Version: lowWatermark, Place: place, Through: lowWatermark}}}})
		w.setClock("10:30:07")
		for typed, want := range map[string]string{
			"contract": "Older messages of #ops are no longer kept.", "all contract": everywhere, "contract after:5s": "no longer kept",
		} {
			if out, _ := w.runAndApply("alice", "/search "+typed); formatShownMessages(out) != "#ops the new contract" || !strings.Contains(out.Answer, want) {
				t.Errorf("%s: %q, %q", typed, formatShownMessages(out), out.Answer)
			}
		}
		w.wantAnswer("alice", "/context", "Older messages of #ops are no longer kept.")
		if got := w.run("alice", "/search contract after:1s").Answer; strings.Contains(got, "no longer") {
			t.Errorf("a period after the floor: %q", got)
		}
	}
}

func TestSearchReportsWhyArchiveIsUnavailable(t *testing.T) {
	for fault, want := range map[error]string{archival.ErrIncomplete: "lacks a part of its archive", errors.New("disk"): "cannot read its archive"} {
		w := newArchivedOpsRoom(t)
		w.post("bob", "#ops", "the old contract")
		w.postFillerMessages(20)
		w.post("bob", "#ops", "the new contract")
		w.runAndApply("alice", "/search contract")
		w.Archive.Fail(fault)
		if out := w.run("alice", "/search contract"); formatShownMessages(out) != "#ops the new contract" ||
			!strings.Contains(out.Answer, want) || strings.Contains(out.Answer, "no longer") {
			t.Errorf("/search shows %q and answers %q, want only the new contract and %q", formatShownMessages(out), out.Answer, want)
		}
		if out := w.run("alice", "/context 2"); !out.Refused || !strings.Contains(out.Answer, want) {
			t.Errorf("the context: %q", out.Answer)
		}
	}
}

func TestPhraseIsFoundAcrossMarkupAndLineBreaks(t *testing.T) {
	for _, c := range []struct {
		text, phrase string
		found        bool
	}{
		{"run `make` again", "run make again", true},
		{"run `make` again", "run `make` again", true},
		{"**run** `make_all`, _again_", "run make_all, again", true},
		{"run\n```sh\nmake\n```\nagain", "run make again", true},
		{"> run\n> - make\n12. again", "run make again", true},
		{"run [make](https://x.example/a_(b)) again", "run make again", true},
		{"请运行`make`再看[文档](https://x.example)里的说明", "运行make再看文档里", true},
		{"run - make > again", "run make again", false},
		{"run make (twice) again", "run make again", false},
		{"again `run` make", "run make again", false},
	} {
		w := newArchivedOpsRoom(t)
		w.post("bob", "#ops", c.text)
		for _, where := range []string{"memory", "the archive"} {
			call := w.newCall("alice")
			call.Archive = &indexedArchive{testCluster: w}
			if out := Parse(`/search "` + c.phrase + `"`).Run(call); (len(out.Shown) == 1) != c.found {
				t.Errorf("%q in %s: %s", c.text, where, out.Answer)
			}
			w.postFillerMessages(30)
		}
	}
}
