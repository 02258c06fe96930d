package fsm_test

import (
	"fmt"
	"log"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// This example drives one replica as a leader does. A name stays with its owner after the session
// has ended, until a Tick finds that the grace period is over.
func Example() {
	const node, process = id.Node("SHA256:n1"), id.Incarnation(1)
	state := fsm.New()
	var now id.Time // cluster time is an input

	apply := func(p fsm.Proposal) fsm.Answer {
		entry := fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Now: now}, 1, p.Encode(nil))
		outcome, err := state.Apply(state.Applied()+1, 1, entry)
		if err != nil {
			log.Fatal(err)
		}
		return outcome.Answers[0]
	}
	apply(fsm.Proposal{Command: fsm.Found{Cluster: "example", Node: node, Name: "n1", Peer: "n1:7201", SSH: "n1:2222"}})
	apply(fsm.Proposal{Command: fsm.Register{Node: node, Incarnation: process, Version: 1}})

	// Commands of sessions are numbered, so that each takes effect once.
	name := lease.Nick{Display: "Alice", Key: "alice", Skeletons: [2]string{"alice", "alice"}}
	first, second := id.Session{Incarnation: process, Number: 1}, id.Session{Incarnation: process, Number: 2}
	apply(fsm.Proposal{From: process, Number: 1, Command: fsm.Attach{Session: first, Identity: "SHA256:alice", Nick: name}})
	apply(fsm.Proposal{From: process, Number: 2, Command: fsm.Detach{Session: first}})

	rival := apply(fsm.Proposal{From: process, Number: 3, Command: fsm.Attach{Session: second, Identity: "SHA256:bob", Nick: name}})
	fmt.Println("refused:", rival.Code == fsm.Taken, "owner:", rival.Refusal.Rival.Owner)

	now = now.Add(11 * id.Minute)
	fmt.Println("free before the tick:", state.Lease().Name("alice").State == lease.Free)
	apply(fsm.Proposal{Command: fsm.Tick{}})
	fmt.Println("free after the tick:", state.Lease().Name("alice").State == lease.Free)

	// Output:
	// refused: true owner: SHA256:alice
	// free before the tick: false
	// free after the tick: true
}

func ExampleRestore() {
	state := fsm.New()
	found := fsm.Proposal{Command: fsm.Found{Cluster: "example", Node: "SHA256:n1", Name: "n1", Peer: "n1:7201", SSH: "n1:2222"}}
	if _, err := state.Apply(1, 1, fsm.EncodeEntry(nil, fsm.Stamp{Term: 1}, 1, found.Encode(nil))); err != nil {
		log.Fatal(err)
	}

	restored, err := fsm.Restore(state.Image().Encode())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(restored.Cluster(), restored.Applied(), restored.Check() == state.Check())
	// Output: example 1 true
}
