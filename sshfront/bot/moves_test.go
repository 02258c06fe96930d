package bot

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
)

func TestChangeOfMovingBotStaysInSessionOfGreeting(t *testing.T) {
	greeted := id.Session{Incarnation: 1, Number: 1}
	reattached := id.Session{Incarnation: 2, Number: 1}
	for moves, want := range map[bool]id.Session{true: greeted, false: reattached} {
		change := binding{moves: moves, session: greeted}.fence(chat.Change{Command: fsm.SetAway{}.By})
		if got := change.Command(reattached, 1).(fsm.SetAway).Session; got != want {
			t.Errorf("moves is %t, and the command has the session %v, want %v", moves, got, want)
		}
	}
}
