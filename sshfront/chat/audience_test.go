package chat

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/clientkind"
)

// wantReturned checks that err returns the line to its author, with a reason that contains text.
func wantReturned(t *testing.T, err error, text string) *Refusal {
	t.Helper()
	r := wantRefusal(t, err, text)
	if !r.AmbiguousAudience {
		t.Errorf("the line is not returned to its author: %v", err)
	}
	return r
}

// show posts messages of the form "AUTHOR DESTINATION TEXT", and returns alice as she begins a line below them.
func (w *testCluster) show(place string, messages ...string) Actor {
	var s Screen
	for _, m := range messages {
		f := strings.Fields(m)
		at := w.post(f[0], f[1], f[2])
		if f[0] == "alice" {
			s.Target.Own = at
			s.LastSent = at
		} else {
			s.Target.Other = at
		}
		if f[1] == "alice" {
			s.Target.Private = at
			s.LastDirectMessage = DirectMessageRef{testUser(f[0]).ID, f[0], at}
		}
	}
	a := w.beginLine(place)
	s.Target.Shown = a.Target.Shown
	a.Screen = s
	return a
}

func TestNewOwnerOfNickNeedsConfirmationIfEarlierOwnerMayBeMeant(t *testing.T) {
	for name, tc := range map[string]struct {
		before, after []string // messages before and after eve takes the nickname bob
		unseen        []string // messages after alice has begun typing
		asks          bool
	}{
		"no contact":               {},
		"wrote to earlier owner":   {before: []string{"alice bob hi"}, asks: true},
		"heard from earlier owner": {before: []string{"bob alice hi"}, asks: true},
		"wrote to new owner since": {before: []string{"alice bob hi"}, after: []string{"alice bob hi"}},
		"new owner wrote unseen":   {before: []string{"alice bob hi"}, unseen: []string{"eve alice hi"}, asks: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(t)
			w.show("#lobby", tc.before...)
			w.transferNick("bob", "eve")
			a := w.show("#lobby", tc.after...)
			w.show("#lobby", tc.unseen...)
			if _, err := a.ResolveRecipient("bob"); tc.asks {
				wantReturned(t, err, "new owner")
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}

func TestConfirmedNewOwnerCoversOneCommandAndOneOwner(t *testing.T) {
	w := newTestCluster(t)
	a := w.beginLine("#lobby")
	w.transferNick("bob", "eve")
	w.transferNick("carol", "dave")
	a.PendingConfirmation = wantReturned(t, errorOf(a.ResolveRecipient("bob")), "new owner").ConfirmationKey
	if to, err := a.ResolveRecipient("bob"); err != nil || to.Owner != testUser("eve").ID {
		t.Errorf("after the confirmation: %v, %v", to.Owner, err)
	}
	wantReturned(t, errorOf(a.ResolveRecipient("carol")), "new owner")
	wantReturned(t, errorOf(a.ResolveInvitee("bob")), "new owner")
	w.mustApply(testIncarnation, fsm.Release{Session: w.sessions["eve"]})
	w.connect("frank", "bob")
	wantReturned(t, errorOf(a.ResolveRecipient("bob")), "new owner")
}

func TestReplyGoesToAuthorOfLastSeenDirectMessage(t *testing.T) {
	carolWrites := func(w *testCluster, a *Actor) {
		a.LastDirectMessage = w.show("#lobby", "carol alice late").LastDirectMessage
	}
	for name, tc := range map[string]struct {
		whileTyping func(*testCluster, *Actor)
		to, refusal string
	}{
		"another user writes": {carolWrites, "bob", ""},
		"program": {func(w *testCluster, a *Actor) {
			carolWrites(w, a)
			a.Kind = clientkind.Bot
		}, "carol", ""},
		"message is only in the history": {func(w *testCluster, a *Actor) {
			carolWrites(w, a)
			a.Target.Private = id.Event{}
		}, "bob", ""},
		"author is ignored": {func(w *testCluster, _ *Actor) {
			w.do("alice", fsm.SetIgnored{Who: testUser("bob").ID, On: true}.By)
		}, "carol", ""},
		"nickname changes owner": {func(w *testCluster, _ *Actor) { w.transferNick("bob", "eve") }, "", "bob"},
		"message cannot be read": {func(_ *testCluster, a *Actor) {
			a.Target.Private = id.Event{Index: 1}
			a.Archive = unreadableArchive{}
		}, "", "is gone"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(t)
			a := w.show("#lobby", "carol alice first", "bob alice second")
			tc.whileTyping(w, &a)
			if to, err := a.ReplyRecipient(); tc.refusal != "" {
				wantRefusal(t, err, tc.refusal)
			} else if err != nil || to.Owner != testUser(tc.to).ID {
				t.Errorf("got %s, %v, want %s", to.Display, err, tc.to)
			}
		})
	}
}

func TestCommandActsOnlyOnMessageThatUserMustMean(t *testing.T) {
	own := MessageSelector{N: 1, Author: testUser("alice").ID}
	others := MessageSelector{N: 1, SkipOwn: true}
	for name, tc := range map[string]struct {
		selector      MessageSelector
		shown         []string // below "alice #crew mine" and "bob #crew theirs"
		whileTyping   func(*testCluster, *Actor)
		text, refusal string
	}{
		"own":                  {selector: own, text: "mine"},
		"of another user":      {selector: others, shown: []string{"alice #crew x"}, text: "theirs"},
		"own DM is lower":      {selector: own, shown: []string{"alice bob x"}, refusal: "your message to bob"},
		"incoming DM is lower": {selector: others, shown: []string{"bob alice x"}, refusal: "direct message of bob"},
		"other room is lower":  {selector: own, shown: []string{"alice #lobby x"}, refusal: "a message in #lobby"},
		"DM is higher":         {selector: own, shown: []string{"alice bob x", "alice #crew last"}, text: "last"},
		"display only":         {selector: MessageSelector{N: 1, DisplayOnly: true}, shown: []string{"bob alice x"}, text: "theirs"},
		"counting passes a DM": {
			selector: MessageSelector{N: 2, Author: own.Author}, shown: []string{"alice bob x", "alice #crew last"}, refusal: "your message to bob",
		},
		"message arrives": {selector: others, text: "theirs", whileTyping: func(w *testCluster, _ *Actor) {
			w.post("bob", "#crew", "late")
		}},
		"another terminal posts": {selector: own, text: "mine", whileTyping: func(w *testCluster, _ *Actor) {
			w.post("alice", "#crew", "late")
		}},
		"typed ahead of own message": {selector: own, text: "late", whileTyping: func(w *testCluster, a *Actor) {
			a.LastSent = w.post("alice", "#crew", "late")
		}},
		"typed ahead of own DM": {selector: own, refusal: "your message to bob", whileTyping: func(w *testCluster, a *Actor) {
			a.LastSent = w.post("alice", "bob", "late")
		}},
		"lowest message cannot be read": {selector: own, refusal: "gone or elsewhere", whileTyping: func(_ *testCluster, a *Actor) {
			a.Target.Own = id.Event{Index: 1}
			a.Archive = unreadableArchive{}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(t)
			w.join("#crew", "alice", "bob")
			a := w.show("#crew", append([]string{"alice #crew mine", "bob #crew theirs"}, tc.shown...)...)
			if tc.whileTyping != nil {
				tc.whileTyping(w, &a)
			}
			if m, err := a.ResolveMessage(tc.selector); tc.refusal != "" {
				wantReturned(t, err, tc.refusal)
			} else if err != nil || m.Text != tc.text {
				t.Errorf("got %q, %v, want %q", m.Text, err, tc.text)
			}
		})
	}
}

func TestDeletionWhileTypingDoesNotShiftTarget(t *testing.T) {
	w := newTestCluster(t)
	w.join("#crew", "alice", "bob")
	a := w.show("#crew", "bob #crew first", "bob #crew second")
	a.LastDeletion = w.do("bob", fsm.Amend{Place: "#crew", Of: a.Target.Other}.By)
	wantRefusal(t, errorOf(a.ResolveMessage(MessageSelector{N: 1})), "deleted while you typed")
	a.Target.Pick = a.Target.Other
	wantRefusal(t, errorOf(a.SelectedMessage()), "no longer available")
}
