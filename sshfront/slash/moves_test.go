package slash

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm/id"
)

func TestTableDeclaresExactlyTheCommandsThatSwitchPlaces(t *testing.T) {
	w := newBusyRoom(t)
	for _, name := range []string{"#on", "#off", "#no"} {
		w.join("alice", name)
	}
	inRoom := w.newCall("alice")
	inRoom.NextUnread = func() (place, with string) { return "#dev", "" }
	w.runAndApply("alice", "/query carol")
	inDM := w.newCall("alice")
	arguments := append([]string{"dev", "#new", "＃new", `"#new"`, `"bob" `, "on", "no", "OFF", `"off"`}, sampleArguments...)
	for _, cmd := range Commands() {
		declared, switched := false, false
		for _, name := range append(cmd.Also, cmd.Name) {
			for _, args := range arguments {
				l := Parse("/" + name + " " + args)
				l.Target.Shown = id.Event{Index: w.Index + 1}
				goes := l.Run(inRoom).Go != "" || l.Run(inDM).Go != ""
				if goes && !l.Moves() {
					t.Errorf("%s switches places, but Moves is false", l.Typed)
				}
				declared = declared || l.Moves()
				switched = switched || goes
			}
		}
		if declared && !switched {
			t.Errorf("/%s switches places with none of the sample arguments", cmd.Name)
		}
	}
	for _, key := range NextKey + "123456789" {
		if l, _ := ParseKey(string(key), ""); !l.Moves() {
			t.Errorf("%s: Moves is false", l.Typed)
		}
	}
	for _, line := range []string{"/msg", "/msg bob hi", "/private", "/focus", "/focus off"} {
		if Parse(line).Moves() {
			t.Errorf("%s: Moves is true", line)
		}
	}
}

func TestSwitchCommandsOfIRCClientsCountAsSwitches(t *testing.T) {
	w := newBusyRoom(t)
	if got, want := w.describeOutcome("/q bob"), w.describeOutcome("/query bob"); got != want {
		t.Errorf("/q bob: %s, want %s", got, want)
	}
	for _, line := range []string{"/buffer #dev", "/WIN 2", "/window goto bob"} {
		out := w.run("alice", line)
		if !Parse(line).Moves() || !out.Refused || !strings.Contains(out.Answer, "/join #ROOM or /query NAME") {
			t.Errorf("%s: Moves is %v, and the answer is %q", line, Parse(line).Moves(), out.Answer)
		}
	}
}

func TestSwitchCommandsOfIRCClientsTakeNoNamesFromBots(t *testing.T) {
	w := newBotCluster(t)
	names := []string{"buffer", "win", "window", "qa", "sq"}
	w.connectBot("tea", names...)
	for _, name := range names {
		if line := "/" + name + " 2"; w.receivingBot("alice", line) != "tea" || !Parse(line).NeedsPlace() {
			t.Errorf("%s does not reach the bot of the current place: %q", line, w.run("alice", line).Answer)
		}
	}
}

func TestChangingResultOfCommandsLeavesTableIntact(t *testing.T) {
	all := Commands()
	join := &all[slices.IndexFunc(all, func(cmd Command) bool { return cmd.Name == "join" })]
	join.Name = ""
	clear(join.Also)
	clear(join.Synonyms)
	for _, name := range []string{"join", "j", "enter"} {
		if !isBuiltIn(name) {
			t.Errorf("/%s is gone", name)
		}
	}
}
