package compat

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"moniker/test/rig"
)

// contests are races for new names. In each, one new key a node logs in with the name and says a line.
type contests struct {
	count   int
	running sync.WaitGroup
	winners sync.Map // the name of each rival whose line was acknowledged under it
}

// start begins a race in the background.
func (c *contests) start(nodes []*node) {
	c.count++
	name := fmt.Sprint("prize", c.count)
	for _, n := range nodes {
		rival := name + " through " + n.name
		c.running.Go(func() {
			client, err := rig.Login{User: name, Key: rig.Key(rival), Within: deadline}.Dial(n.ssh)
			if err != nil {
				return
			}
			defer client.Close()
			r, err := typeLines(client, rival)
			if err == nil && r.Exit == 0 && strings.Contains(r.Out, rival) {
				c.winners.Store(rival, name)
			}
		})
	}
}

// check verifies that each winner owns its name according to a node. Two winners of one name cannot both pass.
func (c *contests) check(t *testing.T, n *node) {
	t.Helper()
	c.running.Wait()
	owners := tokens(t, n)
	won := 0
	for rival, name := range c.winners.Range {
		won++
		if owner := fmt.Sprint(owners[name.(string)]); !strings.HasPrefix(owner, fingerprint(rival.(string))+" ") {
			t.Errorf("the claim of %s was granted, and %s has the owner and token %s", rival, n.name, owner)
		}
	}
	if won == 0 {
		t.Errorf("none of %d names was granted", c.count)
	}
	t.Logf("%s has the owners of %d contested names", n.name, won)
}
