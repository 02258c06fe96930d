package export_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
)

func TestUserExportContainsOnlyOwnMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("export"))
		at := s.Post("alice", "ops", "mine")
		s.ApplyAsUser("bob", fsm.React{Place: "#ops", Of: at, Text: "classified", On: true})
		s.ApplyAsUser("bob", fsm.Post{To: fake.Name("alice").Key, Text: "classified"})
		s.ApplyAsUser("alice", fsm.Post{To: fake.Name("bob").Key, Text: "in private"})
		s.ApplyAsUser("alice", fsm.Part{Room: "#ops"})
		v := s.RunCommand("export")
		v.AssertShown(`^\{"event":"person","owner":`, `"room":"#ops",.*"text":"mine"`, `"private":true,"text":"in private"`)
		v.AssertNotShown("classified")
		if got := v.ExitStatuses(); len(got) != 1 || got[0] != 0 {
			t.Errorf("the exit statuses are %v", got)
		}
	})
}

func TestSendCommandPrintsMessageEvenIfRoomHasNoHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("send"))
		s.ApplyAsUser("bob", fsm.RoomRetain{Room: "#ops", Retention: room.RetainNothing})
		if out := s.RunCommand("send --json ops gone").Out.String(); !strings.Contains(out, `"room":"#ops","nick":"alice"`) ||
			!strings.Contains(out, `"text":"gone"`) {
			t.Errorf("send prints %q", out)
		}
	})
}

func TestConcurrentExportsOfOneUserShareOneArchiveReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("export"))
		s.Post("alice", "ops", "mine")
		var readers atomic.Int64
		release := make(chan struct{})
		s.Cluster.BeforeSelect = func() { readers.Add(1); <-release }
		first, second := s.RunCommand("export"), s.RunCommand("export")
		if n := readers.Load(); n != 1 {
			t.Errorf("%d readers are occupied", n)
		}
		close(release)
		s.WaitIdle()
		first.AssertShown(`"text":"mine"`)
		second.AssertShown(`"text":"mine"`)
	})
}
