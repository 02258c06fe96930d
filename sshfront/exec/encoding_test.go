package exec_test

import (
	"strings"
	"testing"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestPipeAcceptsUTF16AndRejectsLatin1(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToLobby("bob")
	p := h.LogInWithKey("alice", "alice", false)
	p.Type("\xff\xfec\x00a\x00f\x00\xe9\x00\r\x00\n\x00`O}Y") // UTF-16
	p.In.Close()
	if got := p.WaitExit(); got != 0 {
		t.Errorf("exit status %d", got)
	}
	bob.WaitForText("alice  café")
	bob.WaitForText("alice  你好")
	p = h.LogInWithKey("alice", "alice", false)
	p.Type("one\r\ncaf\xe9\r\nth\xe9\r\nfour") // Latin-1
	p.In.Close()
	if got := p.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	bob.WaitForText("alice  four")
	if s := bob.Out.String(); strings.Contains(s, "alice  caf\ufffd") || strings.Contains(s, "alice  th") {
		t.Errorf("bob reads %s", s)
	}
	if s := p.Err.String(); !strings.Contains(s, "Not sent, because it is not UTF-8 text: caf\ufffd\n") || strings.Count(s, "iconv") != 1 {
		t.Errorf("told %s", s)
	}
}

func TestNonUTF8TerminalIsWarnedOnce(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
	alice.Type("\xc4\xe3\xba\xc3\r") // GB18030
	alice.WaitForText("Your terminal does not send UTF-8. Nothing was sent.")
	alice.Type("/nick \xd0\xa1\xc3\xf7\r")
	alice.WaitForText("not sent: not UTF-8")
	alice.Type("hello\r")
	bob.WaitForText("alice  hello")
	if s := alice.Out.String(); strings.Count(s, "Your terminal does not send UTF-8") != 1 {
		t.Errorf("alice reads %s", s)
	}
	if owner := h.Owner("С"); owner != "" {
		t.Errorf("С is %s's", owner)
	}
}
