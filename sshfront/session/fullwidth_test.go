package session_test

import (
	"strings"
	"testing"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

// fullWidth returns s as an input method types it in full-width mode.
func fullWidth(s string) string {
	return strings.Map(func(r rune) rune {
		if r == ' ' {
			return '\u3000'
		}
		return r + 0xfee0
	}, s)
}

func TestFullWidthCodeIsNotTakenForAName(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	for key, typed := range map[string]func(code string) string{
		"phone":  fullWidth,
		"tablet": func(code string) string { return strings.ReplaceAll(code, " ", "") + "。" },
		"laptop": func(code string) string { return "、key " + code },
		"watch":  func(code string) string { return "key: " + code },
	} {
		p := h.Come("alice", key, true)
		p.Sees("If alice is you, type the code")
		p.Types(typed(codeOf(alice)) + "\r")
		p.Sees("This key is one of alice's now")
	}
	p := h.Come(strings.ReplaceAll(codeOf(alice), " ", ""), "car", true)
	p.Sees("This key is one of alice's now")
}

// The slash key types 、 or ／ while an input method is in Chinese mode.
func TestCommandWithAFullWidthSlashIsNotSent(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob, carol := h.InLobby("alice"), h.InLobby("bob"), h.InLobby("carol")
	code := codeOf(alice)
	alice.Types("、msg carol secret one\r／ｍｓｇ　＠carol secret two\r、w carol secret three\r")
	carol.Sees("[alice]  secret one")
	carol.Sees("[alice]  secret two")
	carol.Sees("[alice]  secret three")
	alice.Types("the code is " + code + "\r")
	alice.Sees("That has a code of /key add in it")
	alice.Types("\x15、你好\r")
	read := bob.Sees("alice  、你好")   // as bob: once he is alice, he reads what she said
	bob.Types("、key " + code + "\r") // bob has no other key, and his name goes with him
	bob.Sees("This key is one of alice's now")
	if s := read + carol.Out.String(); strings.Count(s, "secret") != 3 || strings.Contains(s, "the code is") {
		t.Errorf("others read %s", s)
	}
}
