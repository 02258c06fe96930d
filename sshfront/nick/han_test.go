package nick

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// The state stores skeletons. If a character were folded differently, a stored name would no longer
// exclude the names that look like it.
func TestFoldingOfHanNeverChanges(t *testing.T) {
	const want = "a4e7138d0abd97c977e2af48b67328ce61f2f0ef1d6108b7d4149882da9136b4"
	hash := sha256.New()
	for r := range unicode.MaxRune + 1 {
		if simplify(r) != r || commonVariant(r) != r {
			fmt.Fprintf(hash, "%c%c%c\n", r, simplify(r), commonVariant(r))
		}
	}
	if got := fmt.Sprintf("%x", hash.Sum(nil)); got != want {
		t.Errorf("the folding has the hash %s, want %s", got, want)
	}
}

// Git may check the file out with these line endings on Windows.
func TestHanTableMayHaveCRLF(t *testing.T) {
	text := strings.ReplaceAll(hanTables, "\n", "\r\n")
	if !slices.Equal(parseHan(text, "[simplified]"), simplifiedForms()) {
		t.Error("the table depends on its line endings")
	}
}
