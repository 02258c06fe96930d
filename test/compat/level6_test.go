package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/test/support/rig"
)

// TestRecordedDataHasCallsAndRetiredAndMovedKeys checks the data of feature level 6 in a data directory and in the
// backup. The snapshot must have only the early data, so that the late data comes from log entries.
func TestRecordedDataHasCallsAndRetiredAndMovedKeys(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.6.0"), func(t *testing.T, r release) {
		check := func(source string, s *fsm.State, prefix string) {
			t.Run(source+" "+prefix, func(t *testing.T) {
				checkLevel6Keys(t, r, s, prefix)
				checkLevel6Topics(t, r, s, prefix)
				checkLevel6Calls(t, r, s, prefix)
			})
		}
		states := readRecordedStates(t, r)
		check("snapshot", states.snapshot, "early")
		if _, found := states.snapshot.Rooms().Room("#late-calls"); found {
			t.Error("the snapshot has the late data")
		}
		for source, state := range states.final {
			check(source, state, "early")
			check(source, state, "late")
		}
	})
}

// retiresKeys reports whether a sync of the release has left a removed key usable inside a certificate. Later releases
// revoke such a key.
func (r release) retiresKeys() bool { return r.level == 6 }

func checkLevel6Keys(t *testing.T, r release, s *fsm.State, prefix string) {
	key := func(name string) id.Fingerprint { return id.Fingerprint(fingerprint(prefix + "-" + name)) }
	for _, want := range []struct {
		key, owner string
		removed    bool
		cause      keyring.Cause
	}{
		{"retired", "holder", true, keyring.Retired},
		{"stolen", "holder", true, keyring.Revoked},
		{"misfiled", "chief", true, keyring.Misfiled},
		{"moved", "taker", false, 0},
		{"refiled", "taker", false, 0},
	} {
		if !r.retiresKeys() {
			want.cause = keyring.Revoked
		}
		got, _ := s.Keys().Key(key(want.key))
		if got.Who != key(want.owner).Own() || got.Removed != want.removed || got.Cause != want.cause {
			t.Errorf("the key is %+v, want %+v", got, want)
		}
	}
	if keys := s.Keys().OfUser(key("giver").Own()); len(keys) > 0 {
		t.Errorf("the user whose last key has moved has the keys %+v", keys)
	}
}

func checkLevel6Topics(t *testing.T, r release, s *fsm.State, prefix string) {
	accounts := readListing(t, r.dataPath("accounts.txt"))
	for user, exposed := range map[string]bool{prefix + "-holder": true, prefix + "-chief": false} {
		got, topic := s.Profiles().OfUser(id.Identity(fingerprint(user))), accounts["topic of "+user]
		if got.PushTopic != topic || got.PushTopicExposed != exposed {
			t.Errorf("%s has the topic %q, exposed: %t, want %q and %t", user, got.PushTopic, got.PushTopicExposed, topic, exposed)
		}
	}
}

// hereText returns the recorded message that is an @here but no call. Below level 8, a second call counted as an @here.
func (r release) hereText() string {
	if r.level < 8 {
		return "@all too soon"
	}
	return "@here no call"
}

func checkLevel6Calls(t *testing.T, r release, s *fsm.State, prefix string) {
	name := "#" + prefix + "-calls"
	var got []string
	for _, m := range s.History().Last(name, 10) {
		got = append(got, fmt.Sprintf("%s: here %t, call %t", m.Text, m.Here, m.Call))
	}
	want := []string{"@all a call: here true, call true", r.hereText() + ": here true, call false", "a call of a bot: here true, call true"}
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", name, got, want)
	}
	if room, _ := s.Rooms().Room(name); room.Called.ByPerson == 0 || room.Called.ByBot <= room.Called.ByPerson {
		t.Errorf("%s was called at %+v, want by a person and then by a bot", name, room.Called)
	}
}

// checkRecordedKeyChanges checks as which user the retired, revoked and moved keys log in.
func checkRecordedKeyChanges(t *testing.T, rel release, n *node) {
	t.Helper()
	retiredExit := exitRefused
	if rel.retiresKeys() {
		retiredExit = 0
	}
	for _, prefix := range []string{"early", "late"} {
		withCertificate := func(key string) rig.Result {
			certified, err := certifyKey(rig.Key(key), prefix+"-holder@"+currentAuthority)
			must(t, err)
			client, err := dialWithKey(n.SSH, prefix+"-holder", certified)
			must(t, err)
			defer client.Close()
			r, err := runSession(client, func(s *ssh.Session) error { return s.Run("rooms") })
			must(t, err)
			return r
		}
		withCertificate(prefix+"-retired").Want(t, retiredExit)
		withCertificate(prefix+"-stolen").Want(t, 1)
		sshExec(t, n.SSH, prefix+"-retired", "rooms").Want(t, 1)
		if got, want := (clusterDriver{t, n}).identityOf(prefix+"-moved"), fingerprint(prefix+"-taker"); got != want {
			t.Errorf("the moved key logs in as %q, want %q", got, want)
		}
	}
}

// checkRecordedCalls checks that the recorded calls mention a member who was offline, and that the @here does not.
func checkRecordedCalls(t *testing.T, rel release, n *node) {
	t.Helper()
	for _, prefix := range []string{"early", "late"} {
		r := sshExec(t, n.SSH, prefix+"-taker", "mentions --after 1-1").Want(t, 0, "@all a call", "a call of a bot")
		if strings.Contains(r.Out, rel.hereText()) {
			t.Errorf("an @here mentions a member who was offline: %s", r)
		}
	}
}

// checkRecordedRollCalls checks who has answered the calls of createRollCall.
func checkRecordedRollCalls(t *testing.T, n *node) {
	t.Helper()
	for _, prefix := range []string{"early", "late"} {
		answered := fmt.Sprintf(`"answered":["%s-reactor","%[1]s-writer"]`, prefix)
		r := sshExec(t, n.SSH, prefix+"-caller", "rollcall --json "+prefix+"-roll").Want(t, 1)
		if !strings.Contains(r.Out, answered) || !strings.Contains(r.Out, prefix+"-sleeper") {
			t.Errorf("want %s, and the sleeper missing: %s", answered, r)
		}
	}
}

// checkRecordedExposedTopics checks that a new call reaches the exposed topics, and names no author, room or text.
func checkRecordedExposedTopics(t *testing.T, r release, n *node) {
	t.Helper()
	accounts, d := readListing(t, r.dataPath("accounts.txt")), clusterDriver{t, n}
	holders := []string{"early-holder", "late-holder"}
	for _, holder := range holders {
		d.mustExec(holder, "join drill")
	}
	d.sendLines("frank", "/join #drill", "@all this is a drill")
	for _, holder := range holders {
		push := n.push.await(t, accounts["topic of "+holder])
		if strings.Contains(push.Message, "drill") || strings.Contains(push.Message, "frank") {
			t.Errorf("the exposed topic of %s gets details: %q", holder, push.Message)
		}
	}
}

// checkRecordedHeldDrafts checks that a line that was held for its audience returns to the prompt.
func checkRecordedHeldDrafts(t *testing.T, n *node) {
	t.Helper()
	for _, prefix := range []string{"early", "late"} {
		c := openTerminalSession(t, n, prefix+"-chief")
		c.awaitOutput(prefix + "-chief> a secret of " + prefix)
	}
}
