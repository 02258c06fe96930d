package rig

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"moniker/test/support/long"
)

// SkipUnavailable skips a test that this machine cannot run. With MONIKER_CI=1 the test fails instead.
func SkipUnavailable(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("MONIKER_CI") == "1" {
		t.Fatal(reason)
	}
	t.Skip("NOT TESTED: " + reason)
}

// RequireTools calls SkipUnavailable if one of the external programs is not installed. It also restricts the test to
// the long test suite, so that the default suite needs only Go.
func RequireTools(t testing.TB, tools ...string) {
	t.Helper()
	long.Only(t, "it runs "+strings.Join(tools, ", "))
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			SkipUnavailable(t, tool+" is not installed")
		}
	}
}
