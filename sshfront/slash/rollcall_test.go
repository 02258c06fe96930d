package slash

import (
	"fmt"
	"testing"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/sshfront/chat/record"
)

// newCalledCluster returns a cluster in which alice has called #ops. bob is its other member.
func newCalledCluster(t *testing.T) (w *testCluster, callID string) {
	w = newBotCluster(t)
	w.connect("bob", 1)
	w.join("alice", "#ops")
	w.join("bob", "#ops")
	call := w.mustApplyAsUser("alice", fsm.Post{Room: "#ops", Text: "@all", Form: fsm.Here | fsm.Call}.By).Event
	return w, record.ID(call).String()
}

func TestRollcallTakesRoomAndID(t *testing.T) {
	w, callID := newCalledCluster(t)
	const roll = "0 of 1 have answered alice's call of 10:30 in #ops.\nMissing: bob."
	w.mustRunAndApply("alice", "/join #ops")
	w.wantAnswer("alice", "/rollcall", roll)
	w.wantAnswer("alice", "/rollcall "+callID, roll)

	w.mustRunAndApply("alice", "/join #inc-db")
	w.wantAnswer("alice", "/rollcall", roll)
	w.wantRefusal("alice", "/rollcall #inc-db", "No call was found in #inc-db. For a call in another room: /rollcall #ROOM")
	for _, args := range []string{"#ops", "OPS", "＃ops", "#ops " + callID} {
		w.wantAnswer("alice", "/rollcall "+args, roll)
	}
	w.wantRefusal("alice", "/rollcall #other", "You are not in #other. /rooms lists the rooms.")
	if out := w.run("alice", "/rollcall #ops #lobby"); !out.Refused {
		t.Errorf("two rooms get %q", out.Answer)
	}
}

// callInDM returns alice's context in her DM with another user.
func (w *testCluster) callInDM(with string) Call {
	c := w.newCall("alice")
	c.Place, c.PartnerNick = room.Conversation(c.Who, w.users[with].who), with
	return c
}

func TestRollcallInDMNeedsRoomOrOwnCall(t *testing.T) {
	w, callID := newCalledCluster(t)
	for line, refused := range map[string]bool{"/rollcall": false, "/rollcall #ops": false, "/rollcall " + callID: true} {
		if out := Parse(line).Run(w.callInDM("bob")); out.Refused != refused {
			t.Errorf("%s gets %q", line, out.Answer)
		}
	}
	w.mustApplyAsUser("alice", fsm.Part{Room: "#ops"}.By)
	if out := Parse("/rollcall").Run(w.callInDM("bob")); out.Answer != "A DM has no roll call. For a call in a room: /rollcall #ROOM" {
		t.Errorf("after she has left the room, /rollcall gets %q", out.Answer)
	}
}

func TestRollcallYieldsToBot(t *testing.T) {
	w, _ := newCalledCluster(t)
	w.connectBot("standup", "rollcall", "rollcalls")
	for _, line := range []string{"/rollcall", "/RollCall #ops", "/rollcall at ten o'clock sharp", "/rollcall@standup", "/rollcalls"} {
		if w.receivingBot("alice", line) != "standup" || Parse(line).Reads() || !Parse(line).NeedsPlace() {
			t.Errorf("%s is not a write that reaches the bot: %q", line, w.run("alice", line).Answer)
		}
	}
	if out := Parse("/rollcall").Run(w.callInDM("standup")); out.Command == nil {
		t.Errorf("in the bot's DM, /rollcall gets %q", out.Answer)
	}
	w.wantAnswer("alice", "/help rollcall", "/rollcall TEXT   does (limit.text} things. A command of the bot standup")
	if got := fmt.Sprint(Complete("", "/roll", w.newCall("alice"))); got != "[{/rollcall  } {/rollcalls  }]" {
		t.Errorf("/roll becomes %s", got)
	}

	w.mustRunAndApply("alice", "/join #ops")
	if out := w.run("alice", "/rollcall"); out.Command != nil || out.Refused {
		t.Errorf("in a room without the bot, /rollcall gets %q", out.Answer)
	}
}

func TestCommandWithPrivateTextNeverYieldsToBot(t *testing.T) {
	for _, cmd := range commandTable {
		if cmd.yieldsToBots && (cmd.Private || cmd.takesKeyCode) {
			t.Errorf("/%s would send private text to a bot", cmd.Name)
		}
	}
}
