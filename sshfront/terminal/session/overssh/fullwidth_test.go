package overssh

import (
	"strings"
	"testing"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// toFullWidth returns s as an input method types it in full-width mode.
func toFullWidth(s string) string {
	return strings.Map(func(r rune) rune {
		if r == ' ' {
			return '\u3000'
		}
		return r + 0xfee0
	}, s)
}

func TestFullWidthPairingCodeIsNotMistakenForNickname(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	for key, typed := range map[string]func(code string) string{
		"phone":  toFullWidth,
		"tablet": func(code string) string { return strings.ReplaceAll(code, " ", "") + "。" },
		"laptop": func(code string) string { return "、key " + code },
		"watch":  func(code string) string { return "key: " + code },
	} {
		p := h.LogInWithKey("alice", key, true)
		p.WaitForText("If alice is you, type /key add on your other device and enter the code here.")
		p.Type(typed(requestPairingCode(alice)) + "\r")
		p.WaitForText("This key now logs in as alice")
	}
	p := h.LogInWithKey(strings.ReplaceAll(requestPairingCode(alice), " ", ""), "car", true)
	p.WaitForText("This key now logs in as alice")
}

// The slash key types 、 or ／ while an input method is in Chinese mode.
func TestCommandWithFullWidthSlashIsNotPostedToRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob, carol := h.LogInToLobby("alice"), h.LogInToLobby("bob"), h.LogInToLobby("carol")
	code := requestPairingCode(alice)
	alice.Type("、msg carol secret one\r／ｍｓｇ　＠carol secret two\r、w carol secret three\r")
	carol.WaitForText("[alice]  secret one")
	carol.WaitForText("[alice]  secret two")
	carol.WaitForText("[alice]  secret three")
	alice.Type("the code is " + code + "\r")
	alice.WaitForText("That has a code of /key add in it")
	alice.Type("\x15、你好\r")
	read := bob.WaitForText("alice  、你好") // Capture bob's output now. Once his key has been added to alice's identity, he can read her messages.
	bob.Type("、key " + code + "\r")       // This is bob's only key, so his identity and nickname cease to exist.
	bob.WaitForText("This key now logs in as alice")
	if s := read + carol.Out.String(); strings.Count(s, "secret") != 3 || strings.Contains(s, "the code is") {
		t.Errorf("others read %s", s)
	}
}
