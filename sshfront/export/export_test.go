package export_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fronttest"
)

func TestUserExportsOnlyWhatTheyWrote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("export"))
		at := s.Says("alice", "ops", "mine")
		s.As("bob", fsm.React{Place: "#ops", Of: at, Text: "classified", On: true})
		s.As("bob", fsm.Post{To: fake.Name("alice").Key, Text: "classified"})
		s.As("alice", fsm.Post{To: fake.Name("bob").Key, Text: "in private"})
		s.As("alice", fsm.Part{Room: "#ops"})
		v := s.Command("export")
		v.Shows(`^\{"event":"person","owner":`, `"room":"#ops",.*"text":"mine"`, `"private":true,"text":"in private"`)
		v.Hides("classified")
		if got := v.Statuses(); len(got) != 1 || got[0] != 0 {
			t.Errorf("the exit statuses are %v", got)
		}
	})
}

func TestSendReportsAMessageThatIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("send"))
		s.As("bob", fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
		if out := s.Command("send --json ops gone").Out.String(); !strings.Contains(out, `"room":"#ops","nick":"alice"`) || !strings.Contains(out, `"text":"gone"`) {
			t.Errorf("send prints %q", out)
		}
	})
}

func TestExportsOfOneUserOccupyOneReaderOfTheArchive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("export"))
		s.Says("alice", "ops", "mine")
		var readers atomic.Int64
		release := make(chan struct{})
		s.World.BeforeSelect = func() { readers.Add(1); <-release }
		first, second := s.Command("export"), s.Command("export")
		if n := readers.Load(); n != 1 {
			t.Errorf("%d readers are occupied", n)
		}
		close(release)
		s.Settle()
		first.Shows(`"text":"mine"`)
		second.Shows(`"text":"mine"`)
	})
}
