package fronttest

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/line"
	"moniker/sshfront/resume"
)

// Typist is a terminal of plain ssh or of moniker chat.
type Typist interface {
	Types(string)
	Sees(string) string
}

// Office is a cluster in virtual time, in which alice and bob have joined #dev and then #ops.
type Office struct {
	*fakecluster.World
	T      *testing.T
	H1, H2 *Server
	Bob    *User
}

// InOffice runs f with a new Office, in virtual time.
func InOffice(t *testing.T, f func(o Office)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		o := Office{World: w, T: t, H1: StartServer(t, w.N1, nil), H2: StartServer(t, w.N2, nil)}
		o.Bob = o.H2.InLobby("bob")
		alice := o.H1.InLobby("alice")
		o.Press(o.Bob, "/join #dev\r/join #ops\r")
		o.Press(alice, "/join #dev\r/join #ops\r/join #lobby\r/quit\r")
		f(o)
	})
}

// Press types each of keys, and leaves the user time to look at the screen.
func (o Office) Press(at Typist, keys ...string) {
	for _, k := range keys {
		at.Types(k)
		time.Sleep(time.Second)
		synctest.Wait()
	}
}

// Shows checks the last row of a screen.
func (o Office) Shows(out *fake.Tape, prompt string) {
	o.T.Helper()
	synctest.Wait()
	p := User{T: o.T}
	_, _ = p.Out.Write([]byte(out.String()))
	if s := p.ScreenOf(80, Tall); !strings.HasSuffix(strings.TrimSpace(s), "\n"+prompt) {
		o.T.Fatalf("the prompt is not %q:\n%s", prompt, s)
	}
}

// Has checks the texts of alice's messages in a place.
func (o Office) Has(place string, texts ...string) {
	o.T.Helper()
	var got []string
	o.N1.View(func(st *fsm.State) {
		for _, m := range st.History().Last(place, 100) {
			if m.From == testkey.ID("alice") {
				got = append(got, m.Text)
			}
		}
	})
	if !slices.Equal(got, texts) {
		o.T.Errorf("alice has said %q in %s, want %q", got, place, texts)
	}
}

// Resumed starts a session of alice in the lobby from a state that a client brings.
func (o Office) Resumed(st resume.State) *User {
	st.Who, st.Where = &resume.Who{Name: "alice"}, &resume.Where{Place: "#lobby", Room: "#lobby"}
	st.Shown, st.Live = cmp.Or(st.Shown, &resume.Shown{}), &line.Live{}
	c, requests, err := o.H1.Dial("alice", "alice").OpenChannel("session", nil)
	o.H1.Must(err)
	go ssh.DiscardRequests(requests)
	p := &User{T: o.T, In: c}
	go func() { _, _ = io.Copy(&p.Out, c) }()
	data, err := json.Marshal(st)
	o.H1.Must(err)
	pty := ssh.Marshal(struct {
		Term       string
		W, H, X, Y uint32
		Modes      string
	}{Term: "xterm", W: 80, H: 24})
	for _, r := range []ssh.Request{{Type: "pty-req", Payload: pty}, {Type: resume.StateRequest, Payload: data}, {Type: resume.ResumeRequest}} {
		_, err := c.SendRequest(r.Type, true, r.Payload)
		o.H1.Must(err)
	}
	return p
}
