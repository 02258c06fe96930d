package host

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat/keycode"
)

// viewCountingCluster has an empty state, and counts how often it is read.
type viewCountingCluster struct {
	feedOnlyCluster
	views int
}

func (c *viewCountingCluster) View(f func(*fsm.State)) {
	c.views++
	f(fsm.New())
}

// A code's proof takes milliseconds under the state's lock, so a client that guesses must not get that far.
func TestThrottledCodeAttemptDoesNotReadTheState(t *testing.T) {
	cluster := &viewCountingCluster{}
	client := New(Config{Cluster: cluster}).NewClient("SHA256:mallory", "mallory", nil)
	now := time.Now()
	allowed := 0
	for range 10 {
		if _, wait := client.TryCode(keycode.New(), now); wait == 0 {
			allowed++
		}
	}
	if allowed != 3 || cluster.views != allowed {
		t.Errorf("%d of 10 attempts are allowed, and the state is read %d times", allowed, cluster.views)
	}
}
