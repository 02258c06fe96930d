package fsm_test

import (
	"bytes"
	"fmt"
	"log"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// This example follows a nickname through a claim, a renewal, a release and its expiry. It applies log entries to one
// replica, as raft does on every node.
func Example() {
	const node, incarnation = id.Node("SHA256:n1"), id.Incarnation(1)
	nick := lease.Nick{Display: "ada", Key: "ada", Skeletons: [2]string{"ada", "ada"}}
	state := fsm.New()

	var now id.Time // the leader stamps this time on each entry
	apply := func(p fsm.Proposal) fsm.Answer {
		entry := fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Now: now}, 1, p.Encode(nil))
		outcome, err := state.Apply(state.Applied()+1, 1, entry)
		if err != nil {
			log.Fatal(err)
		}
		return outcome.Answers[0]
	}
	var number uint64 // a node numbers the commands of its sessions, so that each takes effect once
	propose := func(c fsm.Command) fsm.Answer {
		number++
		return apply(fsm.Proposal{From: incarnation, Number: number, Command: c})
	}
	tickAfter := func(d id.Duration) {
		now = now.Add(d)
		apply(fsm.Proposal{Command: fsm.Tick{}})
	}
	states := map[lease.State]string{lease.Free: "free", lease.Held: "held", lease.Grace: "grace"}
	show := func(step string) {
		status := state.Lease().Nick(nick.Key)
		fmt.Printf("%s: %s, owner %q\n", step, states[status.State], status.Owner)
	}
	apply(fsm.Proposal{Command: fsm.Bootstrap{Cluster: "example", Node: node, Name: "n1", Peer: "n1:7201", SSH: "n1:2222", Level: fsm.Newest}})
	apply(fsm.Proposal{Command: fsm.Register{Node: node, Incarnation: incarnation, Version: fsm.Newest}})
	propose(fsm.SetSetting{Name: setting.Allowlist, Value: 0}) // a new cluster admits only listed keys
	alice := id.Session{Incarnation: incarnation, Number: 1}
	bob := id.Session{Incarnation: incarnation, Number: 2}

	// Claim: the first claim in the log wins.
	first := propose(fsm.Attach{Session: alice, Identity: "alice", Nick: nick})
	show("alice claims")
	refused := propose(fsm.Attach{Session: bob, Identity: "bob", Nick: nick})
	fmt.Println("bob is refused:", refused.Code == fsm.Taken)

	// Renew: the nickname outlives the TTL of 10 s, because its node renews the lease.
	tickAfter(6 * id.Second)
	apply(fsm.Proposal{Command: fsm.Renew{Incarnation: incarnation, Counter: 1}})
	tickAfter(6 * id.Second)
	show("the node renews")

	// Release: the nickname is free at once, and its next owner gets a larger fencing token.
	propose(fsm.Release{Session: alice})
	show("alice releases")
	second := propose(fsm.Attach{Session: bob, Identity: "bob", Nick: nick})
	show("bob claims")
	fmt.Println("his token is larger:", second.Token > first.Token)

	// Expiry: the node stops renewing. First its lease expires, and then the grace period of 10 minutes.
	tickAfter(11 * id.Second)
	show("the lease expires")
	tickAfter(11 * id.Minute)
	show("the grace period expires")

	// Output:
	// alice claims: held, owner "alice"
	// bob is refused: true
	// the node renews: held, owner "alice"
	// alice releases: free, owner ""
	// bob claims: held, owner "bob"
	// his token is larger: true
	// the lease expires: grace, owner "bob"
	// the grace period expires: free, owner ""
}

// This example writes a snapshot and restores a replica from it.
func ExampleRead() {
	state := fsm.New()
	found := fsm.Proposal{Command: fsm.Bootstrap{Cluster: "example", Node: "SHA256:n1", Name: "n1", Peer: "n1:7201", SSH: "n1:2222", Level: fsm.Newest}}
	if _, err := state.Apply(1, 1, fsm.EncodeEntry(nil, fsm.Stamp{Term: 1}, 1, found.Encode(nil))); err != nil {
		log.Fatal(err)
	}

	var snapshot bytes.Buffer
	err := state.Image().Write(func(piece []byte) error {
		_, err := snapshot.Write(piece)
		return err
	})
	if err != nil {
		log.Fatal(err)
	}

	restored, err := fsm.Read(func() ([]byte, error) { return snapshot.Next(4096), nil })
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(restored.Cluster(), restored.Applied(), restored.Check() == state.Check())
	// Output: example 1 true
}
