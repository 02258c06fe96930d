package rig

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"moniker/test/long"
)

// Unavailable skips a test that this machine cannot run. With MONIKER_CI=1 the test fails instead.
func Unavailable(t testing.TB, why string) {
	t.Helper()
	if os.Getenv("MONIKER_CI") == "1" {
		t.Fatal(why)
	}
	t.Skip("NOT TESTED: " + why)
}

// RequireTools makes the test a long run, so that the other tests need only Go. It calls Unavailable
// if one of the programs is not installed.
func RequireTools(t testing.TB, tools ...string) {
	t.Helper()
	long.Only(t, "it runs "+strings.Join(tools, ", "))
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			Unavailable(t, tool+" is not installed")
		}
	}
}
