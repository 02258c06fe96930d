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
	"moniker/sshfront/terminal/line"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/testkey"
)

// Terminal is a test terminal that runs either plain ssh or moniker chat.
type Terminal interface {
	Type(string)
	WaitForText(string) string
}

// TwoNodeFixture is a cluster with two servers in virtual time, in which alice and bob have joined #dev and then
// #ops.
type TwoNodeFixture struct {
	*fakecluster.Cluster
	T      *testing.T
	H1, H2 *Server
	Bob    *User
}

// WithTwoNodes runs f with a new TwoNodeFixture, in virtual time.
func WithTwoNodes(t *testing.T, f func(o TwoNodeFixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		o := TwoNodeFixture{Cluster: w, T: t, H1: StartServer(t, w.N1, nil), H2: StartServer(t, w.N2, nil)}
		o.Bob = o.H2.LogInToLobby("bob")
		alice := o.H1.LogInToLobby("alice")
		o.Press(o.Bob, "/join #dev\r/join #ops\r")
		o.Press(alice, "/join #dev\r/join #ops\r/join #lobby\r/quit\r")
		f(o)
	})
}

// Press types each string in turn, and pauses after each as if the user were reading the screen.
func (f TwoNodeFixture) Press(at Terminal, keys ...string) {
	for _, k := range keys {
		at.Type(k)
		synctest.Sleep(time.Second)
	}
}

// AssertPrompt checks that the last row of the screen equals prompt.
func (f TwoNodeFixture) AssertPrompt(out *fake.Tape, prompt string) {
	f.T.Helper()
	synctest.Wait()
	p := User{T: f.T}
	_, _ = p.Out.Write([]byte(out.String()))
	if s := p.ScreenWithSize(80, TallScreenRows); !strings.HasSuffix(strings.TrimSpace(s), "\n"+prompt) {
		f.T.Fatalf("the prompt is not %q:\n%s", prompt, s)
	}
}

// AssertAlicePosted checks the texts of alice's messages in a place.
func (f TwoNodeFixture) AssertAlicePosted(place string, texts ...string) {
	f.T.Helper()
	var got []string
	f.N1.View(func(st *fsm.State) {
		for _, m := range st.History().Last(place, 100) {
			if m.From == testkey.ID("alice") {
				got = append(got, m.Text)
			}
		}
	})
	if !slices.Equal(got, texts) {
		f.T.Errorf("alice has said %q in %s, want %q", got, place, texts)
	}
}

// ResumeSession starts a session for alice in the lobby from the given resume state.
func (f TwoNodeFixture) ResumeSession(st resume.State) *User {
	st.Who = cmp.Or(st.Who, &resume.Who{Nick: "alice"})
	st.Where = &resume.Where{Place: "#lobby", Room: "#lobby"}
	st.Shown, st.Live = cmp.Or(st.Shown, &resume.Shown{}), &line.Live{}
	c, requests, err := f.H1.Dial("alice", "alice").OpenChannel("session", nil)
	f.H1.Must(err)
	go ssh.DiscardRequests(requests)
	p := &User{T: f.T, In: c}
	go func() { _, _ = io.Copy(&p.Out, c) }()
	data, err := json.Marshal(st)
	f.H1.Must(err)
	pty := ssh.Marshal(struct {
		Term       string
		W, H, X, Y uint32
		Modes      string
	}{Term: "xterm", W: 80, H: 24})
	for _, r := range []ssh.Request{{Type: "pty-req", Payload: pty}, {Type: resume.StateRequest, Payload: data}, {Type: resume.ResumeRequest}} {
		_, err := c.SendRequest(r.Type, true, r.Payload)
		f.H1.Must(err)
	}
	return p
}
