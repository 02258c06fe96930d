package e2e

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"moniker/test/sources"
)

// program is the path of the binary under test. Only TestMain sets it.
var program string

// shared is a demo for tests that do not harm its nodes.
var shared struct {
	once sync.Once
	demo *demo
	err  error
}

func TestMain(m *testing.M) { os.Exit(runAll(m)) }

func runAll(m *testing.M) int {
	dir, err := os.MkdirTemp("", "e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	program = filepath.Join(dir, "moniker")
	args := []string{"build", "-o", program}
	if raceDetector {
		args = append(args, "-race")
	}
	build := exec.Command("go", append(args, "moniker/cmd/moniker")...)
	if said, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "%v\n%s", err, said)
		return 1
	}
	if err := flag.Set("test.parallel", strconv.Itoa(together)); err != nil {
		panic(err)
	}
	exit := sources.Run(m, "moniker/cmd/moniker", "moniker/test/chaos/node")
	if shared.demo != nil {
		if err := shared.demo.end(); err != nil {
			fmt.Fprintln(os.Stderr, "the shared demo:", err)
			exit = max(exit, 1)
		}
		os.RemoveAll(shared.demo.base)
	}
	if err := endFaults(); err != nil {
		fmt.Fprintln(os.Stderr, "the cluster that clients were hurt on:", err)
		exit = max(exit, 1)
	}
	if testing.Verbose() {
		fmt.Print(faults.String())
	}
	return exit
}

// requireTools skips the test if a tool is missing. In CI it fails instead.
func requireTools(t *testing.T, tools ...string) {
	t.Helper()
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err == nil {
			continue
		}
		skipOrFail(t, tool+" is not installed")
	}
}

// skipOrFail skips the test with a message. In CI it fails instead.
func skipOrFail(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("MONIKER_CI") == "1" {
		t.Fatal(why)
	}
	t.Skip("NOT TESTED: " + why)
}
