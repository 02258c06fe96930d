package compat

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"moniker/test/support/rig"
)

// nickRaces makes users compete for unclaimed nicknames. In each race, a different new user connects to each node,
// logs in with the same nickname and posts a message.
type nickRaces struct {
	count   int
	running sync.WaitGroup
	winners sync.Map // maps each contender whose message was acknowledged to its nickname
}

// start begins a race in the background.
func (c *nickRaces) start(nodes []*node) {
	c.count++
	name := fmt.Sprint("prize", c.count)
	for _, n := range nodes {
		contender := name + " through " + n.Name
		c.running.Go(func() {
			client, err := rig.Login{User: name, Key: rig.Key(contender), Timeout: waitTimeout}.Dial(n.SSH)
			if err != nil {
				return
			}
			defer client.Close()
			r, err := pipeLines(client, contender)
			if err == nil && r.Exit == 0 && strings.Contains(r.Out, contender) {
				c.winners.Store(contender, name)
			}
		})
	}
}

// check verifies that every user who won a nickname race owns that nickname according to node n. The check fails if
// two users won the same race, because only one of them can be the owner.
func (c *nickRaces) check(t *testing.T, n *node) {
	t.Helper()
	c.running.Wait()
	owners := nickOwnersAndTokens(t, n)
	won := 0
	for contender, name := range c.winners.Range {
		won++
		if owner := fmt.Sprint(owners[name.(string)]); !strings.HasPrefix(owner, fingerprint(contender.(string))+" ") {
			t.Errorf("the claim of %s was granted, and %s has the owner and token %s", contender, n.Name, owner)
		}
	}
	if won == 0 {
		t.Errorf("none of %d names was granted", c.count)
	}
	t.Logf("%s has the owners of %d contested names", n.Name, won)
}
