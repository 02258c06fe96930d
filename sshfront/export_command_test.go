package sshfront

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/room"
)

func TestUserExportsOnlyWhatTheyWrote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("export"))
		at := s.says("alice", "ops", "mine")
		s.as("bob", fsm.React{Place: "#ops", Of: at, Text: "classified", On: true})
		s.as("bob", fsm.Post{To: nameOf("alice").Key, Text: "classified"})
		s.as("alice", fsm.Post{To: nameOf("bob").Key, Text: "in private"})
		s.as("alice", fsm.Part{Room: "#ops"})
		v := s.command("export")
		v.shows(`^\{"event":"person","owner":`, `"room":"#ops",.*"text":"mine"`, `"private":true,"text":"in private"`)
		v.hides("classified")
		if got := v.statuses(); len(got) != 1 || got[0] != 0 {
			t.Errorf("the exit statuses are %v", got)
		}
	})
}

func TestSendReportsAMessageThatIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("send"))
		s.as("bob", fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
		if out := s.command("send --json ops gone").out.String(); !strings.Contains(out, `"room":"#ops","nick":"alice"`) || !strings.Contains(out, `"text":"gone"`) {
			t.Errorf("send prints %q", out)
		}
	})
}

func TestExportsOfOneUserOccupyOneReaderOfTheArchive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("export"))
		s.says("alice", "ops", "mine")
		var readers atomic.Int64
		release := make(chan struct{})
		s.w.beforeSelect = func() { readers.Add(1); <-release }
		first, second := s.command("export"), s.command("export")
		if n := readers.Load(); n != 1 {
			t.Errorf("%d readers are occupied", n)
		}
		close(release)
		s.settle()
		first.shows(`"text":"mine"`)
		second.shows(`"text":"mine"`)
	})
}
