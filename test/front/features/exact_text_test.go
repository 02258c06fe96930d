package features

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/rig"
	"moniker/test/support/techtext"
)

// The window is wide enough for each line, and high enough for a page of search hits.
const (
	textColumn   = 16
	windowWidth  = textColumn + techtext.MaxLine + len(" [10]")
	windowHeight = 80
)

const messagesPerSeed = 12

// output holds the text that a client has received, and how much of it next has returned.
type output struct {
	tape *fake.Tape
	read int
}

func (o *output) next() string {
	synctest.Wait()
	all := o.tape.String()
	fresh := all[o.read:]
	o.read = len(all)
	return fresh
}

// nextScreen returns the new output as an empty terminal shows it.
func (o *output) nextScreen(t *testing.T) string {
	fresh := o.next()
	screen := rig.NewScreen(windowWidth, min(windowHeight, strings.Count(fresh, "\n")+1))
	defer screen.Close()
	if _, err := screen.Write([]byte(fresh)); err != nil {
		t.Fatal(err)
	}
	return screen.Text() + "\n"
}

func logInWithColours(h *fronttest.Server, name string) *fronttest.User {
	u := h.NewSession(h.Dial(name, name))
	h.Must(u.Session.RequestPty("xterm-256color", windowHeight, windowWidth, nil))
	h.Must(u.Session.Shell())
	u.WaitForText("#lobby " + name + "> ")
	return u
}

// indentLines returns text with the given number of blanks before each line but the first.
func indentLines(text string, blanks int) string {
	return strings.ReplaceAll(text, "\n", "\n"+strings.Repeat(" ", blanks))
}

func TestReadersGetPastedTextAsItWasSent(t *testing.T) {
	t.Parallel()
	for seed := range long.Size[uint64](1, 2, 50) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { pasteRandomTexts(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func pasteRandomTexts(t *testing.T, r *rand.Rand) {
	synctest.Test(t, func(t *testing.T) {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
		alice, bob := logInWithColours(h, "alice"), logInWithColours(h, "bob")
		chat := fronttest.StartChatClientWithWidth(t, windowWidth, "carol", h)
		chat.WaitForText("#lobby carol> ")
		pipe := h.LogInWithKey("dave", "dave", false)
		toBob, toChat, toPipe := &output{tape: &bob.Out}, &output{tape: &chat.Out}, &output{tape: &pipe.Out}
		enter := func(u *fronttest.User, text string) {
			u.Type("\x1b[200~" + text + "\x1b[201~")
			time.Sleep(time.Second)
			u.Type("\r")
			time.Sleep(time.Second)
		}
		for range messagesPerSeed {
			text := techtext.Message(r)
			check := func(way, got, want string) {
				t.Helper()
				if !strings.Contains(got, want) {
					t.Fatalf("%s: the text\n%s\nis shown as\n%s", way, text, got)
				}
			}
			printed := "alice  " + indentLines(text, textColumn)
			shown := strings.ReplaceAll(printed, indentLines("\n", textColumn)+"\n", "\n\n") // an empty row has no blanks
			enter(alice, text)
			check("terminal", toBob.nextScreen(t), shown+"\n")
			check("moniker chat", toChat.nextScreen(t), shown+"\n")
			check("ssh -T", toPipe.next(), printed+"\n")

			enter(bob, "/history 1")
			check("/history", toBob.nextScreen(t), shown+"\n")
			enter(bob, "/raw")
			check("/raw", toBob.nextScreen(t), "-\n"+text+"\n-- ")
			enter(bob, "/search 「"+strings.Join(strings.Fields(text), " ")+"」")
			number := " [1]\n"
			if strings.Contains(text, "\n") {
				number = indentLines("\n[1]", textColumn) + "\n"
			}
			check("/search", toBob.nextScreen(t), shown+number)

			for _, command := range []string{"history -n 1 lobby", "tail -n 1 lobby", "search -n 1 from:alice"} {
				_, out, _ := h.Exec("bob", command)
				check(command, out, "alice: "+indentLines(text, 4)+"\n")
			}
		}
		bob.WaitForText("\x1b[38;5;") // the terminal has colours
	})
}
