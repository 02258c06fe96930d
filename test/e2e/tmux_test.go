package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// tmuxPane runs OpenSSH or another client in tmux, to test against a real and widely used terminal.
type tmuxPane struct {
	t      *testing.T
	name   string
	socket string
	env    []string
	status string // file with the client's exit status
}

// logInWithTmux logs a user in from a new tmux server with the given window size.
func (d *demoCluster) logInWithTmux(t *testing.T, name, node string, width, height int) *tmuxPane {
	t.Helper()
	return d.startTmuxPane(t, name, width, height, d.sshArgs(t, name, name, node, "-o", "SendEnv=NO_COLOR"))
}

// startTmuxPane runs ssh with sshArgs in a new tmux server and waits for the chat prompt.
func (d *demoCluster) startTmuxPane(t *testing.T, name string, width, height int, sshArgs []string) *tmuxPane {
	t.Helper()
	return d.startClientInTmux(t, name, width, height, append([]string{"ssh"}, sshArgs...))
}

// startClientInTmux runs a command line in a new tmux server and waits for the chat prompt. NO_COLOR is set in its
// environment.
func (d *demoCluster) startClientInTmux(t *testing.T, name string, width, height int, line []string) *tmuxPane {
	t.Helper()
	rig.RequireTools(t, "tmux")
	dir := rig.SocketDir(t)
	p := &tmuxPane{
		t: t, name: name, env: append(d.env, "LANG=C.UTF-8", "NO_COLOR=1"),
		socket: filepath.Join(dir, "s"), status: filepath.Join(dir, "status"),
	}
	args := []string{"-f", "/dev/null", "-u", "new-session", "-d", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height),
		"sh", "-c", `"$@"; echo $? >"$0"`, p.status}
	args = append(args, line...)
	p.runTmux(append(args, ";", "set", "remain-on-exit", "on", ";", "set", "status", "off")...)
	pid, err := strconv.Atoi(p.runTmux("display-message", "-p", "#{pid}"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.runTmux("kill-server")
		rig.Eventually(t, waitTimeout, "tmux has ended", func() bool { return !isAlive(pid) })
	})
	rig.Eventually(t, waitTimeout, name+" has a prompt", func() bool { return p.endsWithPrompt(p.screen(), "#lobby") })
	return p
}

// endsWithPrompt reports whether a screen ends with the prompt of a room. In a narrow window it has no nickname.
func (p *tmuxPane) endsWithPrompt(screen, room string) bool {
	return strings.HasSuffix(screen, room+" "+p.name+">") || strings.HasSuffix(screen, room+">")
}

// runTmux runs a tmux command and returns its output.
func (p *tmuxPane) runTmux(args ...string) string {
	p.t.Helper()
	cmd := exec.Command("tmux", append([]string{"-S", p.socket}, args...)...)
	cmd.Env = p.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.t.Fatalf("tmux %q: %v: %s", args, err, out)
	}
	return strings.TrimRight(string(out), "\n")
}

// pressKeys presses keys by their tmux names.
func (p *tmuxPane) pressKeys(names ...string) {
	p.t.Helper()
	p.runTmux(append([]string{"send-keys"}, names...)...)
}

// typeText sends text as literal keystrokes.
func (p *tmuxPane) typeText(text string) { p.t.Helper(); p.runTmux("send-keys", "-l", text) }

// paste pastes a text, as a bracketed paste if the program requests that.
func (p *tmuxPane) paste(text string) {
	p.t.Helper()
	p.runTmux("set-buffer", text)
	p.runTmux("paste-buffer", "-p")
}

func (p *tmuxPane) resize(width int) {
	p.t.Helper()
	p.runTmux("resize-window", "-x", strconv.Itoa(width))
}

var leadingTimestamp = regexp.MustCompile(`(?m)^\d\d:\d\d`)

// screen returns the visible text, with all timestamps set to 10:30 and without date separators.
func (p *tmuxPane) screen() string { p.t.Helper(); return p.capture() }

// screenWithScrollback returns the scrollback followed by the visible text.
func (p *tmuxPane) screenWithScrollback() string { p.t.Helper(); return p.capture("-S", "-") }

// scrollback returns the text that has left the screen.
func (p *tmuxPane) scrollback() string { p.t.Helper(); return p.capture("-S", "-", "-E", "-1") }

func (p *tmuxPane) capture(more ...string) string {
	p.t.Helper()
	rows := strings.Split(p.runTmux(append([]string{"capture-pane", "-p"}, more...)...), "\n")
	rows = slices.DeleteFunc(rows, dateSeparator.MatchString)
	return leadingTimestamp.ReplaceAllString(strings.Join(rows, "\n"), "10:30")
}

func (p *tmuxPane) cursor() string {
	p.t.Helper()
	return p.runTmux("display-message", "-p", "#{cursor_x},#{cursor_y}")
}

// waitForScreenSuffix waits until the screen ends with want and the cursor is at the given "column,row". An empty
// cursor argument matches any position.
func (p *tmuxPane) waitForScreenSuffix(cursor, want string) {
	p.t.Helper()
	want = strings.TrimPrefix(want, "\n")
	ends := func() bool {
		s := p.screen()
		return (s == want || strings.HasSuffix(s, "\n"+want)) && (cursor == "" || p.cursor() == cursor)
	}
	if !rig.WaitUntil(waitTimeout, ends) {
		p.t.Fatalf("%s's cursor is at %s, want %s; the screen is\n%s\nwant\n%s", p.name, p.cursor(), cursor, p.screen(), want)
	}
}

// waitFor waits until the text is on the screen.
func (p *tmuxPane) waitFor(want string) {
	p.t.Helper()
	if !rig.WaitUntil(waitTimeout, func() bool { return strings.Contains(p.screen()+"\n", want) }) {
		p.t.Fatalf("%s's screen is\n%s\nwant on it\n%s", p.name, p.screen(), want)
	}
}

// waitForExit waits for ssh to exit and returns its exit status. It does not use the status from tmux, which is
// sometimes missing for a dead pane.
func (p *tmuxPane) waitForExit() string {
	p.t.Helper()
	var status string
	if !rig.WaitUntil(waitTimeout, func() bool {
		b, _ := os.ReadFile(p.status)
		status = strings.TrimSpace(string(b))
		return status != ""
	}) {
		p.t.Fatalf("ssh has not ended:\n%s", p.screen())
	}
	return status
}

func TestLineEditingWorksInTmux(t *testing.T) {
	rig.RequireTools(t, "tmux")
	d := startDemo(t) // the test counts rows, so it needs a cluster without other users
	p := d.logInWithTmux(t, "erin", "n1", 80, 24)
	y := strconv.Itoa(strings.Count(p.screen(), "\n"))
	line := func(column int, text string) {
		t.Helper()
		p.waitForScreenSuffix(strconv.Itoa(len("#lobby erin> ")+column)+","+y, "#lobby erin>"+strings.TrimRight(" "+text, " "))
	}
	p.typeText("你好世界")
	line(8, "你好世界")
	p.pressKeys("BSpace", "BSpace")
	line(4, "你好")
	p.pressKeys("C-c")
	line(0, "")
	p.typeText("a🇩🇪é👍")
	p.pressKeys("BSpace")
	line(4, "a🇩🇪é")
	p.pressKeys("BSpace", "BSpace")
	line(1, "a")
	p.pressKeys("C-u", "Escape")
	p.typeText("hello wide world")
	line(16, "hello wide world")
	p.pressKeys("Home", "DC", "End", "BSpace")
	line(14, "ello wide worl")
	p.pressKeys("C-Left", "C-Left", "C-Right", "M-b", "M-d")
	line(5, "ello  worl")
	p.pressKeys("C-e", "C-w", "C-w", "C-y", "C-_")
	line(0, "")
	p.pressKeys("C-_")
	line(6, "ello")
	p.pressKeys("C-a", "C-k")
	line(0, "")
	p.typeText("/na")
	p.pressKeys("Tab")
	line(7, "/names")
	p.pressKeys("C-u")
	p.typeText("/n")
	p.pressKeys("Tab", "Tab", "BTab", "BTab")
	line(2, "/n")
	p.pressKeys("C-c", "F5", "IC", "C-F3")
	line(0, "")
	p.typeText("/names #lobby")
	p.pressKeys("Enter")
	p.waitForScreenSuffix("", "#lobby erin>")
	p.typeText("half")
	p.pressKeys("Up")
	p.waitForScreenSuffix("", "#lobby erin> /names #lobby")
	p.pressKeys("Down")
	p.waitForScreenSuffix("", "#lobby erin> half")
	p.pressKeys("C-c", "C-d")
	if exit := p.waitForExit(); exit != "0" {
		t.Errorf("Ctrl-D: exit %s", exit)
	}
	p.waitFor("\n#lobby, 1: erin\nBye. erin stays yours for at least 10 min.\nConnection to 127.0.0.1 closed.\n")
}

// TestDraftIsRedrawnCorrectlyInTmux checks that a draft stays intact while other users post, the window is resized
// and text is pasted. No fragments of the draft may remain on the screen.
func TestDraftIsRedrawnCorrectlyInTmux(t *testing.T) {
	rig.RequireTools(t, "tmux")
	d := startDemo(t)
	alice, bob := d.logInWithTmux(t, "alice", "n1", 60, 16), d.logInWithTmux(t, "bob", "n2", 80, 24)
	alice.waitForScreenSuffix("", "10:30       --  bob joined\n#lobby alice>")
	draft := strings.Repeat("0123456789", 15)
	alice.typeText(draft)
	row := "#lobby alice> " + draft
	folded := func(width int) string {
		out := ""
		for rest := row; ; rest = rest[width:] {
			if len(rest) <= width {
				return out + rest
			}
			out += rest[:width] + "\n"
		}
	}
	wantTranscript := "10:30       --  bob joined\n"
	for i := range 20 {
		line := "message number " + strconv.Itoa(i)
		bob.typeText(line)
		bob.pressKeys("Enter")
		wantTranscript += "10:30      bob  " + line + "\n"
		alice.waitForScreenSuffix("", "10:30      bob  "+line+"\n"+folded(60))
	}
	alice.waitForScreenSuffix("44,15", folded(60))
	for _, width := range []int{40, 60, 80} {
		alice.resize(width)
		alice.waitForScreenSuffix("", folded(width))
	}
	alice.pressKeys("C-a")
	alice.typeText("xyz ")
	row = "#lobby alice> xyz " + draft
	alice.waitForScreenSuffix("", folded(80))
	alice.pressKeys("C-c")
	alice.waitForScreenSuffix("", "10:30      bob  message number 19\n#lobby alice>")
	alice.paste("one\n  two\nthree")
	alice.waitForScreenSuffix("", "10:30      bob  message number 19\n#lobby alice> one⏎\n  two⏎\nthree")
	alice.pressKeys("Enter")
	wantTranscript += "10:30    alice  one\n                  two\n                three\n"
	bob.waitForScreenSuffix("", "10:30    alice  one\n                  two\n                three\n#lobby bob>")
	alice.typeText(strings.Repeat("界", 40))
	alice.waitForScreenSuffix("14,15", "#lobby alice> "+strings.Repeat("界", 33)+"\n"+strings.Repeat("界", 7))
	alice.pressKeys("Enter")
	wantTranscript += "10:30    alice  " + strings.Repeat("界", 32) + "\n                " + strings.Repeat("界", 8) + "\n"
	alice.waitForScreenSuffix("14,15", strings.Repeat(" ", 16)+strings.Repeat("界", 8)+"\n#lobby alice>")
	_, all, _ := strings.Cut(alice.screenWithScrollback(), "Here: alice.\n")
	if all != wantTranscript+"#lobby alice>" {
		t.Errorf("with what has scrolled away, the terminal holds\n%s\nwant\n%s", all, wantTranscript)
	}
}

// TestRedrawsDoNotPolluteScrollback clears the screen with Ctrl-L, and then edits a line at the top of the screen
// while other users log in. The scrollback must contain only the lines that were complete before Ctrl-L.
func TestRedrawsDoNotPolluteScrollback(t *testing.T) {
	rig.RequireTools(t, "tmux")
	d := startDemo(t)
	for _, width := range []int{40, 80, 200} {
		name := "anna" + strconv.Itoa(width)
		p := d.logInWithTmux(t, name, "n1", width, 12)
		prompt := "#lobby " + name + ">"
		greeting := strings.TrimSuffix(p.screen(), "\n"+prompt)
		cleared := func(screen string) {
			t.Helper()
			p.waitForScreenSuffix("", screen)
			if got := p.scrollback(); got != greeting {
				t.Errorf("%d columns: the scrollback is\n%s\nwant\n%s", width, got, greeting)
			}
		}
		p.typeText("/na")
		p.pressKeys("C-l")
		cleared(prompt + " /na")
		p.pressKeys("Tab", "BSpace", "Left", "Left", "Right", "C-l", "C-l", "Home", "End", "C-u")
		cleared(prompt)
		p.paste(strings.Repeat("0123456789", 12*width/10) + " end")
		p.waitFor(" end\n")
		p.pressKeys("Home", "Right", "End", "Left", "BSpace", "C-r", "C-c", "C-c")
		cleared(prompt)
		d.logInWithTmux(t, "bo"+strconv.Itoa(width), "n2", 80, 24)
		p.waitFor("joined\n" + prompt + "\n")
		p.typeText("x")
		d.logInWithTmux(t, "cy"+strconv.Itoa(width), "n3", 80, 24)
		p.waitFor(" and cy" + strconv.Itoa(width) + " joined\n" + prompt + " x\n")
		p.pressKeys("Left", "Right", "C-c")
		p.waitFor("joined\n" + prompt + "\n")
		cleared(p.screen())
		p.pressKeys("C-d")
		p.waitForExit()
	}
}

// TestDraftStaysOnScreenWhenNodeIsKilled checks that ssh exits with the draft still on the screen, and that the user
// can continue on another node.
func TestDraftStaysOnScreenWhenNodeIsKilled(t *testing.T) {
	rig.RequireTools(t, "tmux")
	d := startDemo(t)
	node := otherNodes(d.awaitLeaderStatus(t).Leader)[0]
	alice := d.logInWithTmux(t, "alice", node, 60, 20)
	alice.typeText("hello")
	alice.pressKeys("Enter")
	alice.waitForScreenSuffix("", "10:30    alice  hello\n#lobby alice>")
	alice.typeText("and if not, shall I")
	alice.waitForScreenSuffix("", "10:30    alice  hello\n#lobby alice> and if not, shall I")
	d.kill(t, node, syscall.SIGKILL)
	alice.waitForExit()
	alice.waitFor("10:30    alice  hello\n#lobby alice> and if not, shall I")
	alice = d.logInWithTmux(t, "alice", otherNodes(node)[0], 60, 20)
	alice.waitFor("\n10:30    alice  hello\n") // a notice about the lost session may follow
}
