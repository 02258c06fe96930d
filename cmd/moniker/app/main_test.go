package app

import (
	"flag"
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	// The parallel tests mostly wait for elections and timeouts of real nodes, so that more of them
	// than there are processors can run at a time. The command line overrides this.
	if err := flag.Set("test.parallel", "16"); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}
