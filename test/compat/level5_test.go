package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/test/chaos/autopsy"
	"moniker/test/support/long"
)

// TestRecordedDataHasCertificatesDefaultRoomsAndPush checks the data of feature level 5 in a data directory and in the
// backup. The snapshot must have only the early data, so that the late data comes from log entries.
func TestRecordedDataHasCertificatesDefaultRoomsAndPush(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.5.0"), func(t *testing.T, r release) {
		states := readRecordedStates(t, r)
		t.Run("snapshot early", func(t *testing.T) { checkLevel5State(t, r, states.snapshot, "early") })
		if _, found := states.snapshot.Rooms().Room("#late-welcome"); found {
			t.Error("the snapshot has the late data")
		}
		for source, state := range states.final {
			for _, prefix := range []string{"early", "late"} {
				t.Run(source+" "+prefix, func(t *testing.T) { checkLevel5State(t, r, state, prefix) })
			}
		}
	})
}

func checkLevel5State(t *testing.T, r release, s *fsm.State, prefix string) {
	accounts, principal := readListing(t, r.dataPath("accounts.txt")), prefix+"-sso@"+currentAuthority
	sso := id.Identity(accounts["identity of "+principal])
	if name, _ := s.TeamNick(sso); name.Display != nickOf(principal) {
		t.Errorf("the team nickname of %s is %q", principal, name.Display)
	}
	for _, want := range []struct {
		who          id.Identity
		value, topic string
	}{
		{sso, "text", accounts["topic of "+principal]},
		{id.Identity(fingerprint(prefix + "-pushed")), "on", accounts["topic of "+prefix+"-pushed"]},
		{id.Identity(fingerprint(prefix + "-robbed")), "on", ""},
	} {
		if got := s.Profiles().OfUser(want.who); got.Get(profile.Push) != want.value || got.PushTopic != want.topic {
			t.Errorf("push is %q with the topic %q, want %+v", got.Get(profile.Push), got.PushTopic, want)
		}
	}
	for name, want := range map[string]bool{"#" + prefix + "-welcome": true, "#" + prefix + "-ordinary": false} {
		if room, found := s.Rooms().Room(name); !found || room.Default != want {
			t.Errorf("%s exists: %t, and is a default room: %t, want %t", name, found, room.Default, want)
		}
	}
}

// checkRecordedCertificates checks that a certificate for a new key logs in to the recorded account, and that a
// certificate of the replaced authority does not.
func checkRecordedCertificates(t *testing.T, r release, n *node) {
	t.Helper()
	accounts, d := readListing(t, r.dataPath("accounts.txt")), clusterDriver{t, n}
	for _, prefix := range []string{"early", "late"} {
		principal := prefix + "-sso@" + currentAuthority
		sshExec(t, n.SSH, principal, "history @pete").Want(t, 0, "signed by the first authority")
		if got, want := d.identityOf(principal), accounts["identity of "+principal]; got != want {
			t.Errorf("%s logs in as %q, want %q", principal, got, want)
		}
		sshExec(t, n.SSH, prefix+"-sso@"+retiredAuthority, "history @pete").Want(t, 1)
	}
}

// checkRecordedDefaultRooms checks which rooms a user joins at their first login.
func checkRecordedDefaultRooms(t *testing.T, n *node) {
	t.Helper()
	for _, user := range []string{"early-newcomer", "late-newcomer"} {
		b := connectBot(t, n, user)
		b.request(`{"do":"hello","version":1,"person":true}`)
		var rooms []string
		for _, place := range b.request(`{"do":"rooms","joined":true}`)["places"].([]any) {
			rooms = append(rooms, place.(map[string]any)["room"].(string))
		}
		b.close()
		slices.Sort(rooms)
		if want := []string{"#early-welcome", "#late-welcome", "#lobby"}; !slices.Equal(rooms, want) {
			t.Errorf("%s is in %v, want %v", user, rooms, want)
		}
	}
}

// checkRecordedPush checks that users are shown their recorded topics, and that the node publishes to those topics.
func checkRecordedPush(t *testing.T, r release, n *node) {
	t.Helper()
	accounts, d := readListing(t, r.dataPath("accounts.txt")), clusterDriver{t, n}
	for _, prefix := range []string{"early", "late"} {
		for _, user := range []string{prefix + "-sso@" + currentAuthority, prefix + "-pushed"} {
			topic := accounts["topic of "+user]
			if out := d.sendLines(user, "/set push", "/notify test").Out; !slices.Contains(strings.Fields(out), n.push.url+"/"+topic) {
				t.Fatalf("%s is not shown the topic %s:\n%s", user, topic, out)
			}
			n.push.await(t, topic)
		}
		if topic := d.pushTopic(prefix + "-robbed"); topic != "" {
			t.Errorf("a user whose topic was revoked has the topic %s", topic)
		}
	}
}

// TestRecordedDataHasInheritedKeys checks the server that a release has upgraded from feature level 3.
func TestRecordedDataHasInheritedKeys(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.5.0"), func(t *testing.T, r release) {
		dir, recorded := t.TempDir(), readRecordedOutputs(t, r.dataPath("inherited.json"))
		unpackDataDir(t, r.dataPath("inherited.tar.gz"), dir)
		replayed, err := autopsy.Replay(dir, recorded.Index)
		must(t, err)
		checkRecordedOutputs(t, replayed, recorded)
		keepsMark := r.level >= 7 // From 0.8.0 on, `allow add` does not list a listed key again.
		for source, state := range map[string]*fsm.State{"n1": replayed, "backup": readBackup(t, r.dataPath("inherited-backup"))} {
			for key, want := range map[string]bool{"heir": true, "heir-phone": true, "heir-listed": keepsMark, "bob": false} {
				if entry, listed := state.Listing(id.Fingerprint(fingerprint(key))); !listed || entry.Inherited != want {
					t.Errorf("%s lists the key %q: %t, as inherited: %t, want %t", source, key, listed, entry.Inherited, want)
				}
			}
		}
	})
}

// TestRecordedInheritedKeysLogInUntilSyncOmitsThem syncs a file that has only the first key of a user, on the recorded
// server and on its restored backup.
func TestRecordedInheritedKeysLogInUntilSyncOmitsThem(t *testing.T) {
	skipIfShort(t)
	long.Only(t, "it starts two further nodes")
	t.Parallel()
	forEachRelease(t, releasesSince("0.5.0"), func(t *testing.T, r release) {
		recorded := newNode(t, t.TempDir(), "n1")
		unpackDataDir(t, r.dataPath("inherited.tar.gz"), recorded.Dir)
		recorded.start(t, program, "--init") // With a flag, the node also gets its new addresses.
		file := filepath.Join(t.TempDir(), "authorized_keys")
		must(t, os.WriteFile(file, []byte(publicKeyLine("heir")), 0o600))
		for _, n := range []*node{recorded, restoreCluster(t, program, r.dataPath("inherited-backup"))} {
			expectedAccess{listed: []string{"heir", "heir-phone", "heir-listed", "bob"}}.check(t, n)
			n.RetryAdmin(t, "allow", "sync", file)
			expectedAccess{listed: []string{"heir"}, refused: []string{"heir-phone", "heir-listed", "bob"}}.check(t, n)
		}
	})
}
