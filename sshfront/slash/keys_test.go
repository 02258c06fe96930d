package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/keycode"
)

func extractPairingCode(t *testing.T, answer string) keycode.Code {
	t.Helper()
	first, _, _ := strings.Cut(answer, "\n")
	code, ok := keycode.Parse(first)
	if !ok {
		t.Fatalf("there is no code in %q", answer)
	}
	return code
}

func TestKeyCanBeAddedWithOneTimeCodeAndThenRemoved(t *testing.T) {
	w := newTestCluster(t, 2)
	w.connect("alice", 1)
	wantReply := func(line, want string) {
		t.Helper()
		if got := w.runAndGetReply("alice", line); got != want {
			t.Errorf("%s: %q", line, got)
		}
	}
	one := string(identityOf("alice"))
	wantReply("/key", one+"\nThis is your only key. To log in from another device as well: /key add")
	wantReply("/key remove "+one, "This is your only key, so you cannot remove it. To log in from another device as well: /key add")
	got := w.runAndGetReply("alice", "/key add")
	code := extractPairingCode(t, got)
	if want := "  " + code.String() + "\nConnect from the new device within 10 min, and enter this code as the nickname or " +
		"as /key CODE. It works once. Keep it secret: it gives access to your account."; got != want {
		t.Errorf("/key add: %q", got)
	}
	phone := id.Fingerprint(identityOf("phone"))
	out := w.run("alice", "/key "+strings.ToLower(code.String()))
	if out.Code != code || out.Command != nil {
		t.Errorf("a code comes to %+v", out)
	}
	w.setClock("10:35:00")
	w.mustApply(w.incs[1], fsm.AddKey{Key: phone, Proof: code.Proof("c")})
	wantReply("/key", one+"  first key; this one, on n1\n"+string(phone)+"  added 10:35; last used 10:35")
	wantReply("/key list", one+"  first key; this one, on n1\n"+string(phone)+"  added 10:35; last used 10:35")
	if got := w.runAndGetReply("alice", "/whois"); !strings.Contains(got, one+" one of 2\n") {
		t.Errorf("/whois: %q", got)
	}
	if got := Complete("/key remove ", "SHA256:ph", w.newCall("alice")); len(got) != 1 || got[0].Text != string(phone) {
		t.Errorf("completes to %v", got)
	}
	if got := Complete("/key ", "", w.newCall("alice")); len(got) != 3 {
		t.Errorf("completes to %v", got)
	}
	wantReply("/key remove zed", "None of your keys begins with zed. /key lists them.")
	wantReply("/key remove SHA256:", "2 keys of yours begin with SHA256:. Type more of the fingerprint.")
	wantReply("/key remove phone", "This key can no longer log in, and its sessions are closed:\n  "+string(phone))
	wantReply("/key remove phone", "None of your keys begins with phone. /key lists them.")
	for line, want := range map[string]string{
		"/key frob":         "frob is not add, list or remove, and not a code. A code has 12 letters and digits.",
		"/key K7QM 2XWD 9F": "K7QM 2XWD 9F is not add, list or remove, and not a code. A code has 12 letters and digits.",
		"/key add phone":    "/key add takes no arguments.",
		"/key remove":       "/key remove needs the start of a key's fingerprint. /key lists your keys.",
	} {
		if out := w.run("alice", line); !out.Refused || !strings.HasPrefix(out.Answer, want+"\n/key [add | remove KEY | CODE]   ") {
			t.Errorf("%s: %q", line, out.Answer)
		}
	}
}

func TestKeyListWrapsOnNarrowTerminal(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	code := extractPairingCode(t, w.runAndGetReply("alice", "/key add"))
	w.mustApply(w.incs[0], fsm.AddKey{Key: id.Fingerprint(identityOf("phone")), Proof: code.Proof("c")})
	c := w.newCall("alice")
	c.Width = 60
	want := string(identityOf("alice")) + "\n  first key; this one, on n1\n" + string(identityOf("phone")) + "\n  added 10:30; last used 10:30"
	if got := Parse("/key").Run(c).Answer; got != want {
		t.Errorf("/key = %q, want %q", got, want)
	}
}

func TestPairingCodeIsNotPostedAsMessage(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	if out := postText(w.newCall("alice"), "TEST RUN2 DONE", false); out.Refused {
		t.Errorf("no code is open, and it comes to %+v", out)
	}
	w.mustRunAndApply("alice", "/key add")
	const want = "That looks like a code of /key add. To use it: /key K7QM 2XWD 9FHT\nTo send it as a message, put a word before it."
	for _, emote := range []bool{false, true} {
		if out := postText(w.newCall("alice"), "k7qm 2xwd 9fht", emote); !out.Refused || out.Command != nil || out.Answer != want {
			t.Errorf("it comes to %+v", out)
		}
	}
	if out := postText(w.newCall("alice"), "mine was K7QM 2XWD 9FHT", false); out.Refused || out.Command == nil {
		t.Errorf("it comes to %+v", out)
	}
}

func TestGuestIsMarkedAndHasNoKeys(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.mustApply(w.incs[0], fsm.SetSetting{Name: "guests", Value: 1})
	carol := id.Guest("c")
	w.mustApply(w.incs[0], fsm.Attach{Session: id.Session{Incarnation: w.incs[0], Number: 99}, Identity: carol, Nick: mustParseNick(t, "carol")})
	for line, want := range map[string]string{
		"/names": "#lobby, 2: alice, carol (guest)",
		"/who":   "carol (guest)",
	} {
		if got := w.run("alice", line).Answer; !strings.Contains(got, want) {
			t.Errorf("%s: %q", line, got)
		}
	}
	if got := w.run("alice", "/whois carol").Answer; !strings.Contains(got, "free when its owner leaves") || !strings.Contains(got, "key     none: a guest\n") {
		t.Errorf("/whois: %q", got)
	}
	c := w.newCall("alice")
	c.Who, c.Key, c.Nick = carol, carol.First(), mustParseNick(t, "carol")
	for _, line := range []string{"/key", "/key add", "/key K7QM 2XWD 9FHT", "/register", "/unregister"} {
		if out := Parse(line).Run(c); !out.Refused || out.Command != nil || out.Code != "" || !strings.HasPrefix(out.Answer, "You are a guest") {
			t.Errorf("%s: %+v", line, out)
		}
	}
}

func TestKeyRemovalAcceptsSSHKeygenOutput(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	phone := "SHA256:" + strings.Repeat("p", 43)
	w.mustApply(w.incs[0], fsm.AssignKey{Who: identityOf("alice"), Key: id.Fingerprint(phone)})
	w.runAndGetReply("alice", "/key add")
	for _, c := range [][2]string{
		{phone + " " + phone[:49] + "x", "one key at a time"},
		{"ssh-ed25519 AAAAC3Nz", "damaged or not complete"},
		{"256 " + phone + " my phone (ED25519)", phone + "\nYour open code of /key add is closed as well."},
	} {
		if got := w.runAndGetReply("alice", "/key remove "+c[0]); !strings.Contains(got, c[1]) {
			t.Errorf("%s: %q", c[0], got)
		}
	}
}
