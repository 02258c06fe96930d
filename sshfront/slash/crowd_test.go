package slash

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/lookup"
)

// newCrowdedCluster returns a cluster with alice and the given number of lobby members, named p0, p1 and so on. The
// lowest-numbered members are connected, and are spread over the rooms #r0, #r1 and so on. alice joins the first 49
// rooms.
func newCrowdedCluster(t testing.TB, members, connected, rooms int) *testCluster {
	w := newTestCluster(t, 1)
	w.setSetting(setting.LimitAllRooms, int64(rooms+2))
	w.setSetting(setting.LimitPeopleBytes, 1<<30)
	w.connect("alice", 1)
	inc := w.incs[0]
	var body []byte
	count := 0
	flush := func() {
		w.Index++
		if _, err := w.State.Apply(w.Index, 1, fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Wall: id.Wall(w.Wall().UnixMicro())}, count, body)); err != nil {
			t.Fatal(err)
		}
		body, count = nil, 0
	}
	add := func(c fsm.Command) {
		w.Numbers[inc]++
		body, count = (fsm.Proposal{From: inc, Number: w.Numbers[inc], Command: c}).Encode(body), count+1
		if count == fsm.MaxBatch {
			flush()
		}
	}
	first := w.State.Lease().Last() + 1
	for n := range members {
		name, s := fmt.Sprint("p", n), id.Session{Incarnation: inc, Number: w.Numbers[inc] + 1}
		add(fsm.Attach{Session: s, Identity: crowdMemberIdentity(n), Nick: lease.Nick{Display: name, Key: name, Skeletons: [2]string{name, name}}})
		if n >= connected {
			add(fsm.Detach{Session: s})
		} else if rooms > 0 {
			add(chat.JoinCommand(fmt.Sprint("#r", n%rooms)).By(s, first+id.Token(n)))
		}
	}
	flush()
	for n := range min(rooms, 49) {
		w.join("alice", fmt.Sprint("#r", n))
	}
	if names, sessions := w.State.Lease().Counts(); names != members+1 || sessions != connected+1 || w.State.Rooms().Len() != rooms+1 {
		t.Fatalf("%d names, %d sessions and %d rooms", names, sessions, w.State.Rooms().Len())
	}
	return w
}

func crowdMemberIdentity(n int) id.Identity { return id.Identity(fmt.Sprintf("SHA256:%043d", n)) }

func TestNickListingAndCompletionWorkInVeryLargeRoom(t *testing.T) {
	w := newCrowdedCluster(t, chat.MaxMembersScanned, 12, 2)
	w.connectWithIdentity("p1", crowdMemberIdentity(1), 1) // a second session
	w.connect("pat", 1)
	w.join("pat", "#other")
	w.mustRunAndApply("pat", "/part #lobby")
	w.connect("paul", 1)
	w.post("paul", "#lobby", "bye")
	w.disconnect("paul")
	for typed, want := range map[string]string{"p1": "p1: |p10: |p11: ", "pa": "paul: ", "p4000": ""} {
		if got := w.complete("alice", typed); got != want {
			t.Errorf("Tab after %s: %q, want %q", typed, got, want)
		}
	}
	w.wantAnswer("alice", "/names", "#lobby, 13: alice, p0, p1, p10, p11, p2, p3, p4, p5, p6, p7, p8, p9")
	if got := strings.Join(strings.Fields(w.run("alice", "/rooms").Answer), " "); !strings.Contains(got, "#lobby here 5,002 13 ") ||
		!strings.Contains(got, "#r1 in 7 7 ") {
		t.Errorf("/rooms: %s", got)
	}
}

func TestFormerNickLookupDoesNotScanLargeRoom(t *testing.T) {
	w := newCrowdedCluster(t, chat.MaxMembersScanned, 0, 0)
	w.connect("lena", 1)
	w.join("lena", "#other")
	w.mustRunAndApply("lena", "/part #lobby")
	w.releaseNick("lena")
	had := w.connect("paul", 1)
	w.releaseNick("paul")
	c, views := w.newCall("alice"), 0
	c.View = func(f func(*fsm.State)) { views++; f(w.State) }
	for typed, want := range map[string]id.Identity{"Paul": had.who, "lena": "", "nobdy": ""} {
		views = 0
		if who, err := c.ResolveMember(typed); who.ID != want {
			t.Errorf("%s means %q (%v), want %q", typed, who.ID, err, want)
		}
		if views >= chat.MaxMembersScanned/lookup.MembersPerLock {
			t.Errorf("%s: the state is locked %d times, which is enough to visit all members", typed, views)
		}
	}
}
