package stage

import (
	"os"
	"strings"
	"testing"
)

// With another text in the product, no crowd would ever be found to make a node read-only.
func TestNodesLogTheEntryThatCrowdsLookFor(t *testing.T) {
	source, err := os.ReadFile("../../../cluster/internal/incarnation/health.go")
	if err != nil || !strings.Contains(string(source), `Warn("`+readOnlyEntry) {
		t.Errorf("no warning begins with %q: %v", readOnlyEntry, err)
	}
}
