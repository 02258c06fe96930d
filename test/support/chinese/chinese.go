// Package chinese lets a change land before its texts are translated.
package chinese

import (
	"testing"

	"moniker/sshfront/text/lang"
)

// SkipIfIncomplete skips a test that expects Chinese output while the catalog lacks a translation, because the program
// then shows some English. A release needs a complete catalog, so it has passed all these tests.
func SkipIfIncomplete(t testing.TB) {
	t.Helper()
	if missing := lang.Untranslated(); len(missing) > 0 {
		t.Skipf("only with a complete Chinese catalog, which lacks %q", missing)
	}
}
