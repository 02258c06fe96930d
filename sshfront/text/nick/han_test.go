package nick

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// The mapping of Chinese characters to canonical forms must not change, because the replicated state stores skeletons
// computed with it. After a change, a look-alike of an existing nickname would no longer match the stored skeleton
// and could be claimed.
func TestHanFoldingIsStable(t *testing.T) {
	const want = "a4e7138d0abd97c977e2af48b67328ce61f2f0ef1d6108b7d4149882da9136b4"
	hash := sha256.New()
	for r := range unicode.MaxRune + 1 {
		if toSimplified(r) != r || commonVariant(r) != r {
			fmt.Fprintf(hash, "%c%c%c\n", r, toSimplified(r), commonVariant(r))
		}
	}
	if got := fmt.Sprintf("%x", hash.Sum(nil)); got != want {
		t.Errorf("the folding has the hash %s, want %s", got, want)
	}
}

// On Windows, Git may check out han.txt with CRLF line endings.
func TestHanTableParsesWithCRLF(t *testing.T) {
	text := strings.ReplaceAll(hanTables, "\n", "\r\n")
	if !slices.Equal(parseHanTable(text, "[simplified]"), simplifiedForms()) {
		t.Error("the table depends on its line endings")
	}
}

func TestRegionalHanVariantsFoldToSameCharacter(t *testing.T) {
	for pair := range strings.FieldsSeq("查査 妍姸 俞兪 屏屛 宽寛 稻稲 净浄 曾曽 兔兎") {
		if p := []rune(pair); FoldHan(p[0]) != FoldHan(p[1]) {
			t.Errorf("%s are two", pair)
		}
	}
}
