package stage

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestClockKeepsItsSkewAfterFault(t *testing.T) {
	for i, want := range []string{"0s", "7.3s", "-7.3s", "14.6s"} {
		n := &node{member: true, clockFile: filepath.Join(t.TempDir(), "clock"), clockSkew: Config{ClockSkew: 7300 * time.Millisecond}.clockSkew(i)}
		if err := n.setClockOffset(0); err != nil {
			t.Fatal(err)
		}
		s, d := &Stage{nodes: []*node{n}}, &faultRand{rand.New(rand.NewPCG(1, 1))}
		fault, err := setWrongClock(t.Context(), s, d)
		if err != nil {
			t.Fatalf("node %d: the skew prevents a fault: %v", i, err)
		}
		if _, err := setWrongClock(t.Context(), s, d); err != ErrBusy {
			t.Errorf("node %d: a second fault returns %v, want ErrBusy", i, err)
		}
		if err := fault.repair(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(n.clockFile); string(got) != want {
			t.Errorf("node %d is off by %q, want %s: %v", i, got, want, err)
		}
	}
}
