package app

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster/archive"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/match"
)

// randomMultilingualText returns random sequences of letters and combining marks from many writing systems.
func randomMultilingualText(random *rand.Rand) (text string) {
	alphabets := []string{
		"aeszEéßŁıİﬁ\u0301’'–-3", "σςΣοόΗή", "еёЁийт", "اأحمدةى\u064e\u0640", "שלוםמ\u05b8", "會会議议靑青𠮷，Ａ3",
		"かがカｶﾞー\u3099", "회의가ㅋ\u1100\u1161\u11a8", "นขาำ\u0e49\u0e38", "कलज\u093c\u0941\u094d\u200d", "  \n\u00a0🎉\ufe0f",
	}
	for range 1 + random.IntN(4) {
		letters := []rune(alphabets[random.IntN(len(alphabets))])
		for range 1 + random.IntN(5) {
			text += string(letters[random.IntN(len(letters))])
		}
	}
	return text
}

func TestIndexedSearchMatchesFullScanForMultilingualText(t *testing.T) {
	t.Parallel()
	const messages, searches = 1_100, 200 // the archive starts indexing once it has 1,025 unindexed messages
	seed := rand.Uint64()
	random := rand.New(rand.NewPCG(seed, 0))
	db, err := archive.Open(t.TempDir(), "owner", match.Searchable, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var rows []archival.Row
	folded := map[id.Event]string{}
	for i := range id.Index(messages) {
		m := history.Message{ID: id.Event{Index: i + 1}, From: "ann", Nick: "ann", Text: randomMultilingualText(random), Emote: i%5 == 0}
		rows = append(rows, archival.Row{Place: "#lobby", Version: m.ID, Message: m})
		folded[m.ID] = match.Searchable(m.Sentence())
	}
	err = db.Write(archival.Batch{Rows: rows}, archival.Coverage{Through: messages})
	for more := true; more && err == nil; {
		more, err = db.Work(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	examined := 0
	for range searches {
		text := []rune(rows[random.IntN(messages)].Sentence())
		n := min(2+random.IntN(5), len(text))
		typed := string(text[random.IntN(len(text)-n+1):][:n])
		terms := strings.Fields(match.Fold(strings.ToUpper(typed)))
		misses := func(r archival.Row) bool {
			return slices.ContainsFunc(terms, func(term string) bool { return !strings.Contains(folded[r.ID], term) })
		}
		page, err := db.Select(t.Context(), archival.Query{Everywhere: true, Limit: messages, Terms: terms, Match: func(r *archival.Row) bool {
			examined++
			return !misses(*r)
		}})
		if want := slices.DeleteFunc(slices.Clone(rows), misses); err != nil || len(page.Rows) != len(want) {
			t.Fatalf("seed %d: %+q finds %d messages, and a scan %d: %v", seed, typed, len(page.Rows), len(want), err)
		}
	}
	if examined > messages*searches*2/3 {
		t.Errorf("seed %d: the searches examined %d messages, so they hardly used the index", seed, examined)
	}
}

// The search index's fingerprint is computed from only a sample of the emoji codes, so it does not change
// automatically when codes are added. This test is a reminder to update the sample by hand.
func TestAddingEmojiCodesRequiresNewIndexFingerprint(t *testing.T) {
	t.Parallel()
	const known = 4437
	if n := len(markup.Codes(":", math.MaxInt)); n != known {
		t.Errorf("there are %d emoji codes, not %d: add a changed one to computeFingerprint in cluster/archive, and update this test", n, known)
	}
}
