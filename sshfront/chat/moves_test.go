package chat

import (
	"slices"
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

func TestChangingResultOfCommandsLeavesTableIntact(t *testing.T) {
	all := Commands()
	join := &all[slices.IndexFunc(all, func(cmd Command) bool { return cmd.Name == "join" })]
	join.Name = ""
	clear(join.Also)
	clear(join.Synonyms)
	for _, name := range []string{"join", "j", "enter"} {
		if !BuiltIn(name) {
			t.Errorf("/%s is gone", name)
		}
	}
}
