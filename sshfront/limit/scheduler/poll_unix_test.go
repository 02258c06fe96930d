//go:build unix

package scheduler

import (
	"os"
	"runtime"
	"testing"
)

// A pipe simulates a Raft connection, and each of many logins writes one byte to it. The reader must get to run
// between rounds.
func TestNetworkIsPolledBetweenSchedulerPasses(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const crowd = 1000
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var wakes []func()
	for range crowd {
		wakes = append(wakes, func() { _, _ = w.WriteString("x") }) // a failed write shows up as too few reads
	}
	New().Wake(Login, SharedQueue, append(wakes, func() { w.Close() })...)
	reads := 0
	for buf := make([]byte, crowd); err == nil; reads++ {
		_, err = r.Read(buf)
	}
	if reads < crowd/5 {
		t.Errorf("the connection was read %d times in %d rounds", reads, crowd)
	}
}
