package load

import (
	"slices"
	"testing"

	"moniker/test/chaos/record"
)

func TestScreenRowsAreParsed(t *testing.T) {
	s := newScreenParser()
	got := s.feed([]byte("Welcome back, alice. #lobby on n2. Here: alice, bob.\n" +
		"10:30    carol  c3-1-0001\n" +
		"-- 1,212 messages since you left at 10:31, here the last 200 ---\n" +
		"Tue 10:33>     bob  c2-1-0002\n" +
		"6 Jan 11:43        *  alice pours coffee\n" +
		"11:43       --  carol left, mallory joined and left\n"))
	got = append(got, s.feed([]byte("11:45    [bob]  c2-2-0003\n11:45 [to bob]  c1-1-0004\n"))...)
	got = append(got, s.feed([]byte("-- 312 messages skipped, /history ---\n11:46 averylongname  c9-"))...)
	got = append(got, s.feed([]byte("9-0005\n#ops on n2, which 1,200 users are in. /names shows who is connected.\n"))...)
	got = append(got, s.feed([]byte("-- for you ---\n11:45    [bob]  c2-2-0003\n"))...)
	got = append(got, s.feed([]byte("-- 1 message for you; /mentions ---\n11:47    [bob]  c2-3-0006\n-- at least 7 messages skipped, /history\n"))...)
	want := []screenEvent{
		{kind: roomEntered, place: "#lobby"},
		{kind: messageShown, from: "carol", text: "c3-1-0001", isHistory: true},
		{kind: unreadMarker, count: 1212},
		{kind: messageShown, from: "bob", text: "c2-1-0002", isHistory: true, belowMarker: true},
		{kind: messageShown, from: "*", text: "alice pours coffee", isHistory: true, belowMarker: true},
		{kind: systemNotice},
		{kind: messageShown, from: "bob", place: "@bob", text: "c2-2-0003", direct: true},
		{kind: messageShown, place: "@bob", text: "c1-1-0004", direct: true, own: true},
		{kind: messagesSkipped, count: 312},
		{kind: messageShown, from: "averylongname", text: "c9-9-0005"},
		{kind: roomEntered, place: "#ops"},
		{kind: otherRow},
		{kind: messageShown, from: "bob", place: "@bob", text: "c2-2-0003", direct: true, isHistory: true, inMentionList: true},
		{kind: otherRow},
		{kind: messageShown, from: "bob", place: "@bob", text: "c2-3-0006", direct: true},
		{kind: messagesSkipped, count: 7},
	}
	for i := range got {
		if got[i].kind != messageShown {
			got[i].text = ""
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%+v\nwant\n%+v", got, want)
	}
}

func TestNicknameStateIsParsedFromErrorMessage(t *testing.T) {
	for row, want := range map[string]string{
		"alice belongs to another key, and its owner is connected.":                            "held",
		"alice belongs to another key; its owner left 2 s ago.":                                "grace",
		"alice belongs to another key; it is registered.":                                      "reserved",
		"a1ice looks like alice, which belongs to another key.":                                "",
		"You have 5 nicknames already, which is the limit: a, b. Log in as one of them.":       "limit",
		"No more nicknames or users fit into this cluster. Its operators can raise the limit.": "limit",
	} {
		if got := parseNameState(row); got != want {
			t.Errorf("%q: got %q, want %q", row, got, want)
		}
	}
}

func TestOpenSSHDisconnectMessageIsNotTreatedAsRefusal(t *testing.T) {
	for _, row := range []string{"Connection to 127.0.0.1 closed by remote host.", "client_loop: send disconnect: Broken pipe"} {
		s := &session{pending: &record.Op{Kind: record.Direct}, marker: "/marker"}
		s.handleStderrLine(row)
		if s.refusal != "" {
			t.Errorf("%q is taken for a refusal", row)
		}
	}
}
