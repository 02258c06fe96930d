package stage

import (
	"os"
	"strings"
	"testing"
)

// Crowd scenarios detect a read-only node by a message in its log. If the server's wording changed, they would
// silently detect nothing.
func TestReadOnlyLogMessageMatchesServerSource(t *testing.T) {
	source, err := os.ReadFile("../../../cluster/internal/incarnation/health.go")
	if err != nil || !strings.Contains(string(source), `Warn("`+readOnlyLogMessage) {
		t.Errorf("no warning begins with %q: %v", readOnlyLogMessage, err)
	}
}
