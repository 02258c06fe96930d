package slash

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/lang"
)

func TestSlashNamesRequiresRoomMembership(t *testing.T) {
	w := newOpsRoom(t)
	for line, want := range map[string]string{
		"/names": "#ops, 2: alice, bob", "/names lobby": "#lobby, 3: alice, bob, carol", "/names #nowhere": "You are not in #nowhere. /join #nowhere",
	} {
		w.wantAnswer("alice", line, want)
	}
}

func TestNamesListIsBounded(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for n := range maxNamesListed + 1203 {
		w.connect(fmt.Sprint("p", n), 1)
	}
	c := w.newCall("alice")
	c.Width = 0
	got := Parse("/names").Run(c).Answer
	if !strings.HasPrefix(got, "#lobby, 1,404: alice, p0, p1, p10") || !strings.HasSuffix(got, " and 1,204 more") || strings.Count(got, ", ") != maxNamesListed {
		t.Errorf("/names = %q, want %d names and a count of the rest", got, maxNamesListed)
	}
}

func TestWhoCommandListsUsersOfAllNodes(t *testing.T) {
	w := newTestCluster(t, 3)
	w.connect("bob", 2)
	w.setClock("10:46:00")
	w.renew(1, 2, 3)
	w.connect("alice", 1)
	w.connect("alice", 3)
	w.join("alice", "#ops")
	w.connect("carol", 1)
	w.disconnect("carol")
	w.runAndApply("bob", "/away lunch")
	w.setClock("10:49:30")
	want := "NAME   CONNECTED  NODES   AWAY\nalice      3 min  n1, n3\nbob       19 min  n2      3 min"
	if got := w.run("bob", "/who").Answer; got != want {
		t.Errorf("/who =\n%s\nwant\n%s", got, want)
	}
}

func TestUserListsAreSortedCaseInsensitively(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "Wert", "bob"} {
		w.connect(name, 1)
	}
	if got := w.run("bob", "/names").Answer; got != "#lobby, 3: alice, bob, Wert" {
		t.Errorf("/names = %q, want alice, bob and Wert", got)
	}
	if got := HereIn(lang.English, w.State, "#lobby"); strings.Join(got, " ") != "alice bob Wert" {
		t.Errorf("HereIn = %q, want alice, bob and Wert", got)
	}
	var in []string
	for row := range strings.Lines(w.run("bob", "/who").Answer) {
		in = append(in, strings.Fields(row)[0])
	}
	if strings.Join(in, " ") != "NAME alice bob Wert" {
		t.Errorf("the first column is %q, want NAME, alice, bob and Wert", in)
	}
}

func TestWhoCommandOutputIsBounded(t *testing.T) {
	w := newTestCluster(t, 1)
	w.setSetting(setting.LimitAllSessions, 1000)
	for i := range maxNamesListed + 7 {
		w.connect(fmt.Sprintf("p%d", i), 1)
	}
	got := w.run("p0", "/who").Answer
	if rows := strings.Split(got, "\n"); len(rows) != maxNamesListed+2 || rows[len(rows)-1] != "and 7 more" {
		t.Errorf("%d rows, the last is %q", len(rows), rows[len(rows)-1])
	}
}

// Long lists are built in batches, because no log entry can be applied while the state is locked.
func TestLongListsAreBuiltInBatchesToReleaseStateLock(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.join("alice", "#ops")
	for n := range 2*lookup.MembersPerLock + 1 {
		w.connect(fmt.Sprint("p", n), 1)
		w.join(fmt.Sprint("p", n), "#ops")
	}
	for line, want := range map[string]struct {
		place, starts string
		looks         int
	}{
		"/names":       {"#lobby", "#lobby, 1,002: alice, p0, p1, p10", 3 + lease.Groups + 1},
		"/who":         {"#lobby", "NAME   CONNECTED", lease.Groups + 1},
		"/rooms":       {"#lobby", "ROOM    YOU ", 5 + 2*2 + lease.Groups}, // two rooms
		"/op somebody": {"#ops", "No user has the nickname somebody", 1 + 2 + 1 + 3 + 1},
	} {
		c, looks := w.newCall("alice"), 0
		c.Place = want.place
		view := c.View
		c.View = func(f func(*fsm.State)) { looks++; view(f) }
		if got := Parse(line).Run(c).Answer; !strings.HasPrefix(got, want.starts) || looks != want.looks {
			t.Errorf("%s: %d looks, %.60s", line, looks, got)
		}
	}
}

func TestWhoisFindsSimilarName(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	for _, typed := range []string{"alice", "ALICE", "@alice", "a1ice", "аlice"} { // the last has a Cyrillic а
		if got := w.run("bob", "/whois "+typed); !strings.HasPrefix(got.Answer, "alice   connected\n") {
			t.Errorf("%s: %q", typed, got.Answer)
		}
	}
	if got := w.run("bob", "/whois"); !strings.HasPrefix(got.Answer, "bob   connected\n") {
		t.Errorf("/whois = %q, want bob connected", got.Answer)
	}
	for typed, want := range map[string]string{
		"zed": "No user has the nickname zed.", "root": "No user has the nickname root.",
		":": `":" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.`,
	} {
		if got := w.run("bob", "/whois "+typed); got.Answer != want || !got.Refused {
			t.Errorf("%s: %+v", typed, got)
		}
	}
}

func TestWhoisShowsProfile(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	for _, line := range []string{"/set pronouns they/them", "/set bio " + chineseText(150), "/set zone berlin", "/away"} {
		w.runAndApply("alice", line)
	}
	for _, width := range []int{80, 60, 40} {
		c := w.newCall("bob")
		c.Width = width
		got := Parse("/whois alice").Run(c).Answer
		for _, want := range []string{"alice   away, since 10:30\n", "\n  called  they/them\n", "\n  bio     界", "local time 11:30"} {
			if !strings.Contains(got, want) {
				t.Errorf("at %d no %q in\n%s", width, want, got)
			}
		}
	}
}

func TestWhoisShowsLastContactWithUnresponsiveNode(t *testing.T) {
	w := newTestCluster(t, 1)
	w.setSetting(setting.LeaseTTL, int64(9*id.Second))
	w.connect("alice", 1)
	w.Now = w.Now.Add(3500 * id.Millisecond)
	w.propose(0, fsm.Renew{})
	if got := w.run("alice", "/whois").Answer; strings.Contains(got, "last heard") {
		t.Errorf("/whois = %q, want no time last heard", got)
	}
	w.Now = w.Now.Add(id.Millisecond)
	w.propose(0, fsm.Renew{})
	if got := w.run("alice", "/whois").Answer; !strings.Contains(got, "here    n1 since 10:30 (3 s), last heard 3 s ago") {
		t.Errorf("/whois = %q, want the session last heard 3 s ago", got)
	}
}

func TestWhoisShowsLeaseAndGracePeriod(t *testing.T) {
	w := newTestCluster(t, 2)
	w.connect("alice", 1)
	w.connect("bob", 2)
	w.setSetting(setting.LeaseGrace, 0)
	if got := w.run("bob", "/whois alice").Answer; !strings.HasSuffix(got, "not registered, free when its owner leaves") {
		t.Errorf("/whois alice = %q, want the nickname free when its owner leaves", got)
	}
	w.setSetting(setting.LeaseGrace, int64(90*id.Second))
	w.disconnect("alice")
	w.setClock("10:31:20")
	if got := w.run("bob", "/whois alice").Answer; !strings.HasSuffix(got, "not registered, free in 10.0 s unless its owner returns") {
		t.Errorf("/whois alice = %q, want the nickname free in 10.0 s", got)
	}
	w.setClock("10:40:00") // no tick has expired the nickname yet
	if got := w.run("bob", "/whois alice").Answer; !strings.HasSuffix(got, "not registered, free in 0.0 s unless its owner returns") {
		t.Errorf("/whois alice = %q, want the nickname free in 0.0 s", got)
	}
}

func TestWhoisUsesTimeFormatOfCallingUser(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	c := w.newCall("alice")
	c.Clock = func(id.Wall) string { return "Tue 12:30" }
	if got := Parse("/whois").Run(c).Answer; !strings.Contains(got, "n1 since Tue 12:30 (0 s)") {
		t.Errorf("/whois = %q, want a session since Tue 12:30", got)
	}
}

func TestWhoisListsNewestSessions(t *testing.T) {
	w := newTestCluster(t, 1)
	w.setSetting(setting.LimitSessions, 60)
	for n := range 60 {
		w.connect("alice", 1)
		w.Now = w.Now.Add(id.Second / 100)
		if n == 4 {
			if got := w.run("alice", "/whois").Answer; strings.Count(got, "n1 since") != 5 || strings.Contains(got, "more") {
				t.Errorf("of 5: %q", got)
			}
		}
	}
	w.Now = w.Now.Add(id.Second)
	w.propose(0, fsm.Renew{})
	got := w.run("alice", "/whois").Answer
	if strings.Count(got, "n1 since 10:30 (1 s)") != 5 || !strings.Contains(got, "; and 55 more\n") {
		t.Errorf("/whois = %q, want 5 sessions listed and 55 counted", got)
	}
}
