package chat

import (
	"context"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/clientkind"
)

func TestProgramIsRefusedIfNickHasPassedSinceLastConversation(t *testing.T) {
	pass := func(w *testCluster) { w.transferNick("bob", "eve") }
	passBack := func(w *testCluster) {
		w.mustApply(testIncarnation, fsm.Release{Session: w.sessions["eve"]})
		w.connect("bob", "bob")
	}
	write := func(from, to string) func(*testCluster) { return func(w *testCluster) { w.post(from, to, "hi") } }
	renameBob := func(w *testCluster) { w.connect("bob", "robert") }
	trimOwnerLog := func(w *testCluster) {
		for range w.State.Settings().Get(setting.LimitNameTrail) {
			w.mustApply(testIncarnation, fsm.Detach{Session: w.sessions["eve"]})
			w.connect("eve", "bob")
		}
	}
	evict := func(w *testCluster) {
		renameBob(w)
		w.mustApply(testIncarnation, fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
		for range 30 {
			w.post("alice", "robert", "hi")
		}
	}
	type steps = []func(*testCluster)
	for name, tc := range map[string]struct {
		steps          steps
		archiveIsDown  bool
		refusesProgram bool
	}{
		"no contact":                     {steps: steps{pass}},
		"same owner":                     {steps: steps{write("alice", "bob")}},
		"wrote to earlier owner":         {steps: steps{write("alice", "bob"), pass}, refusesProgram: true},
		"heard from earlier owner":       {steps: steps{write("bob", "alice"), pass}, refusesProgram: true},
		"new owner has written":          {steps: steps{write("alice", "bob"), pass, write("eve", "alice")}},
		"knew only another nickname":     {steps: steps{pass, renameBob, write("alice", "robert")}},
		"nickname returns":               {steps: steps{write("alice", "bob"), pass, passBack}},
		"returns after a conversation":   {steps: steps{write("alice", "bob"), pass, write("eve", "alice"), passBack}, refusesProgram: true},
		"owner log is trimmed":           {steps: steps{write("alice", "bob"), pass, trimOwnerLog}, refusesProgram: true},
		"message is only in the archive": {steps: steps{write("alice", "bob"), pass, evict, trimOwnerLog}, refusesProgram: true},
		"archive is down":                {steps: steps{write("alice", "bob"), pass, evict}, archiveIsDown: true, refusesProgram: true},
		"archive is down, same owner":    {steps: steps{write("alice", "bob"), evict}, archiveIsDown: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestCluster(t)
			a := w.beginLine("#lobby")
			a.Kind = clientkind.Bot
			if tc.archiveIsDown {
				a.Archive = unreadableArchive{}
			}
			for _, step := range tc.steps {
				step(w)
			}
			if _, err := a.ResolveRecipient("BOB"); tc.refusesProgram {
				if r := wantRefusal(t, err, "has passed to another user"); r.ConfirmationKey != "" {
					t.Error("a repetition would confirm")
				}
			} else if err != nil {
				t.Error(err)
			}
			if _, err := a.ResolveReadablePlace("@bob"); err != nil {
				t.Errorf("reading is refused: %v", err)
			}
		})
	}
}

func TestRefusedProgramLearnsHowNewOwnerCanReachIt(t *testing.T) {
	w := newTestCluster(t)
	w.post("alice", "bob", "hi")
	w.transferNick("bob", "eve")
	a := w.beginLine("#lobby")
	a.Kind = clientkind.Command
	wantRefusal(t, errorOf(a.ResolveRecipient("bob")), "echo /register | ssh -T alice@HOST")
	w.do("alice", fsm.KeepNick{Keep: true}.By)
	if r := wantRefusal(t, errorOf(a.ResolveRecipient("bob")), "has passed"); strings.Contains(r.Error(), "/register") {
		t.Errorf("the refusal of a registered user is: %v", r)
	}
}

type countingArchive struct{ queries int }

func (a *countingArchive) Select(context.Context, archival.Query) (archival.Page, error) {
	a.queries++
	return archival.Page{}, context.DeadlineExceeded
}

func TestFirstDirectMessageOfPersonDoesNotWaitForArchive(t *testing.T) {
	w := newTestCluster(t)
	w.mustApply(testIncarnation, fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
	for range 30 {
		w.post("alice", "carol", "hi")
	}
	a, archive := w.beginLine("#lobby"), new(countingArchive)
	a.Archive = archive
	if _, err := a.ResolveRecipient("bob"); err != nil || archive.queries > 0 {
		t.Errorf("got %v after %d queries", err, archive.queries)
	}
}
