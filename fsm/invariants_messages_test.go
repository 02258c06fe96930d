package fsm

import (
	"fmt"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/turn"
	"moniker/fsm/users"
)

func TestSnapshotIsUnaffectedByLaterEntries(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	a := st.attach(sessionID(incB, 1), bob, nick("bob"))
	st.mustApply(incB, Post{Session: sessionID(incB, 1), Token: a.Token, To: "alice", Text: "psst", IdempotencyKey: "1"})
	im := st.s.Image()
	want := st.s.Digest()
	st.mustApply(incB, Post{Session: sessionID(incB, 1), Token: a.Token, Room: "#lobby", Text: "later", IdempotencyKey: "2"})
	back, err := Restore(im.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if back.Digest() != want {
		t.Fatal("the restored state has another digest")
	}
}

func TestAcknowledgedMessagesAreRetained(t *testing.T) {
	st := newHarness(t)
	st.setSetting(setting.LimitRoomMessages, 20)
	s := sessionID(incA, 1)
	token := st.attach(s, alice, nick("alice")).Token
	st.attach(sessionID(incB, 1), bob, nick("bob"))
	var posted []id.Event
	for i := range 50 {
		a := st.mustApply(incA, Post{Session: s, Token: token, Room: "#lobby", Text: fmt.Sprint(i)})
		posted = append(posted, a.Event)
		if i%7 == 0 {
			st.reloadFromSnapshot()
		}
		kept := st.s.History().Last("#lobby", 1000)
		if want := min(20, i+1); len(kept) != want {
			t.Fatalf("after %d posts %d are kept, want %d", i+1, len(kept), want)
		}
		for j, m := range kept {
			if k := i + 1 - len(kept) + j; m.ID != posted[k] || m.Text != fmt.Sprint(k) || m.From != alice || m.Nick != "alice" {
				t.Fatalf("place %d has %+v, want post %d", j, m, k)
			}
		}
	}
	// Messages remain after their author releases the nickname and the node exits.
	st.mustApply(incA, Release{Session: s})
	st.mustApply(0, Exit{incA})
	st.reloadFromSnapshot()
	if got := len(st.s.History().Last("#lobby", 100)); got != 20 {
		t.Fatalf("%d are kept after she left", got)
	}
}

func TestDirectMessagesAreStoredForOfflineUsers(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	token := st.attach(sessionID(incB, 1), bob, nick("bob")).Token
	st.mustApply(incA, Detach{Session: sessionID(incA, 1)})
	a := st.mustApply(incB, Post{Session: sessionID(incB, 1), Token: token, To: "alice", Text: "psst", Emote: true})
	st.wantEvents(turn.Said)
	if e := st.last.Events[0]; e.To != alice || e.ToNick != "alice" || e.Identity != bob || !e.Emote || e.ID != a.Event {
		t.Fatalf("it was told as %+v", e)
	}
	st.reloadFromSnapshot()
	place := st.last.Events[0].Place
	if got := st.s.History().After(place, id.Event{}); len(got) != 1 || got[0].Text != "psst" || got[0].To != alice {
		t.Fatalf("kept is %+v", got)
	}
	st.wantRefused(incB, Post{Session: sessionID(incB, 1), Token: token, To: "nobody", Text: "x"}, NoSuchNick)
}

func TestDuplicateAndOutOfOrderProposalsAreNotExecuted(t *testing.T) {
	st := newHarness(t)
	s := sessionID(incA, 1)
	first := st.attach(s, alice, nick("alice"))
	n := first.Number
	for range stream.Window - 1 {
		st.mustApply(incA, Post{Session: s, Token: first.Token, Room: "#lobby", Text: "x"})
	}
	count := st.s.History().Len()
	for _, reloaded := range []bool{false, true} {
		if reloaded {
			st.reloadFromSnapshot()
		}
		for _, c := range []struct {
			number  uint64
			verdict stream.Verdict
			code    Code
			event   id.Event
			token   id.Token
		}{
			{n, stream.Repeat, OK, first.Event, first.Token}, // the oldest answer that is still cached
			{n - 1, stream.Repeat, 0, id.Event{}, 0},         // the answer is no longer cached, but the command is not executed again
			{st.next[incA], stream.Repeat, OK, id.Event{Index: st.s.History().Last("#lobby", 1)[0].ID.Index, Sub: 1}, 0},
			{st.next[incA] + 2, stream.Gap, 0, id.Event{}, 0},
			{^uint64(0), stream.Gap, 0, id.Event{}, 0},
		} {
			out := st.applyEntry(Proposal{From: incA, Number: c.number, Command: Post{Session: s, Token: first.Token, Room: "#lobby", Text: "again"}})
			a := out.Answers[0]
			if a.Verdict != c.verdict || a.Code != c.code || a.Event != c.event || a.Token != c.token {
				t.Fatalf("number %d was answered %+v, want %+v", c.number, a, c)
			}
			if a.From != incA || a.Number != c.number {
				t.Fatalf("the answer is for %x.%d", a.From, a.Number)
			}
			if len(out.Events) > 0 || st.s.History().Len() != count {
				t.Fatalf("number %d was executed", c.number)
			}
		}
	}
	a, ok := st.s.Streams().Answer(incA, n)
	if !ok || a.Code != uint16(OK) || a.Event != first.Event || a.Token != first.Token {
		t.Fatalf("the ring has %+v, %v", a, ok)
	}
	if _, ok := st.s.Streams().Answer(incA, n-1); ok {
		t.Fatal("the ring has more than its window")
	}
}

func TestDuplicateProposalGetsOriginalRefusal(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	p := st.nextProposal(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("alice")})
	if a := st.applyEntry(p).Answers[0]; a.Code != Taken {
		t.Fatalf("answered %d", a.Code)
	}
	st.mustApply(incA, Release{Session: sessionID(incA, 1)})
	if a := st.applyEntry(p).Answers[0]; a.Code != Taken || a.Verdict != stream.Repeat {
		t.Fatalf("the repeat was answered %+v", a)
	}
	st.wantNick("alice", lease.Free, "")
}

func TestDuplicatesWithinEntryExecuteOnce(t *testing.T) {
	st := newHarness(t)
	s := sessionID(incA, 1)
	p := st.nextProposal(incA, Attach{Session: s, Identity: alice, Nick: nick("alice")})
	q := st.nextProposal(incA, Detach{Session: s})
	out := st.applyEntry(q, p, p, q, q)
	var got []stream.Verdict
	for _, a := range out.Answers {
		got = append(got, a.Verdict)
	}
	if fmt.Sprint(got) != fmt.Sprint([]stream.Verdict{stream.Gap, stream.Next, stream.Repeat, stream.Next, stream.Repeat}) {
		t.Fatalf("verdicts are %v", got)
	}
	st.wantEvents(turn.Granted, turn.RoomJoined, turn.Detached, turn.Graced)
}

func TestIdempotencyKeyDeduplicatesPostsAcrossNodes(t *testing.T) {
	st := newHarness(t)
	token := st.attach(sessionID(incA, 1), alice, nick("alice")).Token
	post := func(s id.Session, line string) Answer {
		return st.mustApply(s.Incarnation, Post{Session: s, Token: token, Room: "#lobby", Text: "x", IdempotencyKey: line})
	}
	posted := post(sessionID(incA, 1), "l0")
	st.mustApply(0, Exit{incA})
	st.attach(sessionID(incB, 1), alice, nick("alice"))
	if a := post(sessionID(incB, 1), "l0"); a.Event != posted.Event || len(st.last.Events) > 0 {
		t.Fatalf("said again as %+v", a)
	}
	st.reloadFromSnapshot()
	for i := 1; i < users.MaxKeyedPosts; i++ {
		post(sessionID(incB, 1), fmt.Sprint("l", i))
	}
	if a := post(sessionID(incB, 1), "l0"); a.Event != posted.Event {
		t.Fatalf("the oldest line remembered was said again as %+v", a)
	}
	post(sessionID(incB, 1), "one more")
	if a := post(sessionID(incB, 1), "l0"); a.Event == posted.Event {
		t.Fatal("more lines than the bound are remembered")
	}
	// Posts without an idempotency key are never deduplicated, and keys of different users do not collide.
	if a := post(sessionID(incB, 1), ""); a.Event == post(sessionID(incB, 1), "").Event {
		t.Fatal("a line without an id was taken for another")
	}
	bobToken := st.attach(sessionID(incB, 2), bob, nick("bob")).Token
	a := st.mustApply(incB, Post{Session: sessionID(incB, 2), Token: bobToken, Room: "#lobby", Text: "x", IdempotencyKey: "one more"})
	if a.Event.Index != st.index {
		t.Fatal("bob's line was taken for alice's")
	}
}

func TestMessageOrderIsSameInResultsEventsAndHistory(t *testing.T) {
	st := newHarness(t)
	var tokens []id.Token
	incs := []id.Incarnation{incA, incB}
	for i, who := range []id.Identity{alice, bob} {
		tokens = append(tokens, st.attach(sessionID(incs[i], 1), who, nick(string(who[7:]))).Token)
	}
	var last id.Event
	var posted []id.Event
	for i := range 40 {
		var ps []Proposal
		for j := range 1 + i%5 {
			k := (i + j) % 2
			ps = append(ps, st.nextProposal(incs[k], Post{Session: sessionID(incs[k], 1), Token: tokens[k], Room: "#lobby", Text: fmt.Sprint(i, j)}))
		}
		out := st.applyEntry(ps...)
		for j, e := range out.Events {
			if !e.ID.After(last) || e.ID.Index != st.index || e.ID.Sub != uint32(j+1) {
				t.Fatalf("event %+v follows %v", e.ID, last)
			}
			if out.Answers[j].Event != e.ID {
				t.Fatalf("the author was told %v, everybody %v", out.Answers[j].Event, e.ID)
			}
			last = e.ID
			posted = append(posted, e.ID)
		}
	}
	kept := st.s.History().Last("#lobby", 1000)
	if len(kept) != len(posted) {
		t.Fatalf("%d kept of %d", len(kept), len(posted))
	}
	for i, m := range kept {
		if m.ID != posted[i] {
			t.Fatalf("place %d in history is %v, event %v", i, m.ID, posted[i])
		}
	}
	for i := range posted {
		if got := st.s.History().After("#lobby", posted[i]); len(got) != len(posted)-i-1 {
			t.Fatalf("after %v come %d, want %d", posted[i], len(got), len(posted)-i-1)
		}
	}
}

func TestDivergedReplicaStops(t *testing.T) {
	st := newHarness(t)
	st.attach(sessionID(incA, 1), alice, nick("alice"))
	at := st.s.Check()
	for range 30 {
		st.applyEntry()
	}
	digest, applied := st.s.Digest(), st.s.Applied()
	bad := Stamp{Term: 1, Now: 99, Check: Check{Index: at.Index, Hash: at.Hash ^ 1}}
	_, err := st.s.Apply(st.index+1, 1, EncodeEntry(nil, bad, 0, nil))
	if d, ok := err.(Diverged); !ok || d.Index != at.Index || d.Have != at.Hash {
		t.Fatalf("it goes on: %v", err)
	}
	if st.s.Digest() != digest || st.s.Applied() != applied {
		t.Fatal("the entry it stopped at changed it")
	}
	for _, unknown := range []id.Index{0, st.index + 5} { // the replica has no hash for these indexes
		bad.Check.Index = unknown
		if _, err := st.s.Apply(st.s.Applied()+1, 1, EncodeEntry(nil, bad, 0, nil)); err != nil {
			t.Fatal(err)
		}
	}
	defer func() {
		if recover() == nil {
			t.Fatal("an entry was applied twice")
		}
	}()
	st.s.Apply(st.s.Applied(), 1, EncodeEntry(nil, Stamp{}, 0, nil))
}

func TestFirstDirectMessageToOfflineUserIsUnread(t *testing.T) {
	st := newHarness(t)
	st.mustApply(incA, Attach{Session: sessionID(incA, 1), Identity: alice, Nick: nick("alice")})
	b := st.mustApply(incB, Attach{Session: sessionID(incB, 1), Identity: bob, Nick: nick("bob")})
	st.mustApply(incA, Detach{Session: sessionID(incA, 1)})
	p := st.mustApply(incB, Post{Session: sessionID(incB, 1), Token: b.Token, To: "alice", Text: "between us"})
	place := room.Conversation(alice, bob)
	if got := st.s.Rooms().Reads(alice); len(got) != 2 || got[1] != place {
		t.Fatalf("alice has read positions in %v", got)
	}
	unread := st.s.History().After(place, st.s.Rooms().ReadAt(room.Participant{Place: place, Who: alice}))
	if len(unread) != 1 || unread[0].ID != p.Event {
		t.Fatalf("unread is %v", unread)
	}
}

// A direct message must not reach a later owner of the recipient's nickname.
func TestDirectMessageIsRefusedAfterNickChangesOwner(t *testing.T) {
	st := newHarness(t)
	a, b := sessionID(incA, 1), sessionID(incB, 1)
	token := st.attach(a, alice, nick("alice")).Token
	st.attach(b, bob, nick("bob"))
	st.mustApply(incA, Post{Session: a, Token: token, To: "bob", Owner: bob, Text: "psst"})
	st.mustApply(incB, Release{Session: b})
	st.attach(sessionID(incB, 2), "SHA256:carol", nick("bob"))
	st.wantRefused(incA, Post{Session: a, Token: token, To: "bob", Owner: bob, Text: "the key is under the mat"}, NotTheirs)
}
