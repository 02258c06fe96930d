package compat

import (
	"fmt"
	"slices"
	"testing"

	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
)

// TestRecordedDataHasTapsAndCallsInARow checks the data of feature level 8 in a data directory and in the backup. The
// snapshot must have only the early data, so that the late data comes from log entries.
func TestRecordedDataHasTapsAndCallsInARow(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.9.0"), func(t *testing.T, r release) {
		states := readRecordedStates(t, r)
		t.Run("snapshot", func(t *testing.T) {
			checkLevel8Data(t, states.snapshot, "early")
			if _, found := states.snapshot.Rooms().Room("#late-taps"); found {
				t.Error("the snapshot has the late data")
			}
		})
		for source, state := range states.final {
			t.Run(source, func(t *testing.T) {
				checkLevel8Data(t, state, "early")
				checkLevel8Data(t, state, "late")
			})
		}
	})
}

func checkLevel8Data(t *testing.T, s *fsm.State, prefix string) {
	user := func(name string) id.Identity { return id.Identity(fingerprint(prefix + "-" + name)) }
	for _, want := range []struct {
		place    string
		messages []string
		tappers  []string // who has tapped the button of the first message
	}{
		{
			"#" + prefix + "-taps",
			[]string{"the disk is full: call true", "is coming: call false", "is coming: call false", "the database is down: call true"},
			[]string{"tapper", "typist"},
		},
		{room.Conversation(user("asker"), user("phoned")), []string{"wake up: call true", "is coming: call false"}, []string{"phoned"}},
	} {
		messages := s.History().Last(want.place, 10)
		var got []string
		for _, m := range messages {
			got = append(got, fmt.Sprintf("%s: call %t", m.Text, m.Call))
		}
		if !slices.Equal(got, want.messages) {
			t.Fatalf("%q has %q, want %q", want.place, got, want.messages)
		}
		for _, name := range want.tappers {
			if !s.HasTapped(user(name), messages[0].ID) {
				t.Errorf("the state lacks the tap of %s-%s", prefix, name)
			}
		}
	}
}

func TestRecordedDataHasSavedPushOptions(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.9.0"), func(t *testing.T, r release) {
		readRecord := func(file string) datadir.Record {
			dir := t.TempDir()
			unpackDataDir(t, r.dataPath(file), dir)
			record, _, err := datadir.ReadRecord(dir)
			must(t, err)
			return record
		}
		if got := readRecord("n2.tar.gz").PushText; got != "true" {
			t.Errorf("n2 has saved --push-text as %q", got)
		}
		if !readRecord("inherited.tar.gz").PushOff {
			t.Error("the single server has not saved --push off")
		}
	})
}

// checkRecordedTaps checks that a node shows the recorded taps, in a room and in a conversation.
func checkRecordedTaps(t *testing.T, n *node) {
	t.Helper()
	for _, prefix := range []string{"early", "late"} {
		sshExec(t, n.SSH, prefix+"-asker", "history "+prefix+"-taps").Want(t, 0, prefix+"-tapper is coming")
		sshExec(t, n.SSH, prefix+"-asker", "history @"+prefix+"-phoned").Want(t, 0, prefix+"-phoned is coming")
	}
}
