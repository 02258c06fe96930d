package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// TestRecordedDataHasDirectCallsAndKeptTopics checks the data of feature level 7 in a data directory and in the backup.
// The snapshot must have only the early data, so that the late data comes from log entries.
func TestRecordedDataHasDirectCallsAndKeptTopics(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.8.0"), func(t *testing.T, r release) {
		states := readRecordedStates(t, r)
		t.Run("snapshot", func(t *testing.T) {
			checkLevel7Data(t, r, states.snapshot, "early")
			if got := directCalls(states.snapshot, "late"); len(got) > 0 {
				t.Errorf("the snapshot has the late data: %q", got)
			}
		})
		for source, state := range states.final {
			t.Run(source, func(t *testing.T) {
				checkLevel7Data(t, r, state, "early")
				checkLevel7Data(t, r, state, "late")
			})
		}
	})
}

func checkLevel7Data(t *testing.T, r release, s *fsm.State, prefix string) {
	want := []string{"wake up: call true", "no hurry: call false", "a call of a script: call true"}
	if got := directCalls(s, prefix); !slices.Equal(got, want) {
		t.Errorf("%s-rung has got %q, want %q", prefix, got, want)
	}
	returner := prefix + "-returner"
	topic := readListing(t, r.dataPath("accounts.txt"))["topic of "+returner]
	if got := s.Profiles().OfUser(id.Identity(fingerprint(returner))).PushTopic; got != topic {
		t.Errorf("%s has the topic %q, want %q", returner, got, topic)
	}
}

// directCalls describes the messages between the users ringer and rung of createLevel7Data.
func directCalls(s *fsm.State, prefix string) (all []string) {
	place := room.Conversation(id.Identity(fingerprint(prefix+"-ringer")), id.Identity(fingerprint(prefix+"-rung")))
	for _, m := range s.History().Last(place, 10) {
		all = append(all, fmt.Sprintf("%s: call %t", m.Text, m.Call))
	}
	return all
}

// checkRecordedDirectCalls checks that a node shows the recorded calls as calls, and pushes a new call to the topic that
// a member has kept through a lockout.
func checkRecordedDirectCalls(t *testing.T, r release, n *node) {
	t.Helper()
	accounts, d := readListing(t, r.dataPath("accounts.txt")), clusterDriver{t, n}
	for _, prefix := range []string{"early", "late"} {
		got := d.mustExec(prefix+"-rung", "history --json @"+prefix+"-ringer")
		if strings.Count(got.Out, `"call":true`) != 2 {
			t.Errorf("want two calls: %s", got)
		}
		d.mustExec(prefix+"-ringer", "send --call @"+prefix+"-returner welcome back")
		n.push.await(t, accounts["topic of "+prefix+"-returner"])
	}
}
