package chat

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"moniker/sshfront/resume"
)

// terminal is the user's terminal.
type terminal struct {
	ctx     context.Context // ends a question
	in, out *os.File
	was     *term.State // before raw mode
	end     []func()
}

// openTerminal returns the terminal that both in and out are.
func openTerminal(ctx context.Context, in, out any) (*terminal, bool) {
	keys, ok := in.(*os.File)
	screen, also := out.(*os.File)
	if !ok || !also || !term.IsTerminal(int(keys.Fd())) || !term.IsTerminal(int(screen.Fd())) {
		return nil, false
	}
	return &terminal{ctx: ctx, in: keys, out: screen}, true
}

// ask shows a question and returns what read does. If ctx ends before, it restores the terminal's mode.
func (t *terminal) ask(question string, read func() (string, error)) (string, error) {
	was, err := term.GetState(int(t.in.Fd()))
	if err != nil {
		return "", err
	}
	fmt.Fprint(t.out, question)
	var answer string
	done := make(chan struct{})
	go func() { // it may end only with the process, because nothing interrupts Read on a terminal
		defer close(done)
		answer, err = read()
	}()
	select {
	case <-done:
		return answer, err
	case <-t.ctx.Done():
		_ = term.Restore(int(t.in.Fd()), was)
		return "", t.ctx.Err()
	}
}

// Ask asks the user for a word. It is called before take.
func (t *terminal) Ask(question string) (string, error) { return t.ask(question, t.readLine) }

func (t *terminal) readLine() (string, error) {
	var answer []byte
	b := make([]byte, 1)
	for { // no more than the line is read, because the rest is for the chat
		n, err := t.in.Read(b)
		if n == 0 || err != nil {
			return "", fmt.Errorf("no answer: %w", err)
		}
		if b[0] == '\n' {
			return strings.TrimSpace(string(answer)), nil
		}
		answer = append(answer, b[0])
	}
}

// AskSecret is Ask for a passphrase, which is not shown.
func (t *terminal) AskSecret(question string) (string, error) {
	defer fmt.Fprintln(t.out)
	return t.ask(question, func() (string, error) {
		secret, err := term.ReadPassword(int(t.in.Fd()))
		return string(secret), err
	})
}

// Warn shows a warning. It is called before take.
func (t *terminal) Warn(text string) { fmt.Fprintln(t.out, language().Text("Warning: %s", text)) }

// Lend implements sshclient.Terminal. It is called before take.
func (t *terminal) Lend() (screen io.Writer, restore func() (changed bool)) {
	was, err := term.GetState(int(t.in.Fd()))
	return t.out, func() bool {
		now, _ := term.GetState(int(t.in.Fd()))
		changed := err == nil && now != nil && *now != *was
		if changed { // a job in the background would be stopped if it set the mode
			_ = term.Restore(int(t.in.Fd()), was)
		}
		return changed
	}
}

// take sets raw mode, and begins to read what is typed.
func (t *terminal) take() (resume.Terminal, error) {
	var err error
	if t.was, err = term.MakeRaw(int(t.in.Fd())); err != nil {
		return resume.Terminal{}, err
	}
	resized, stop := t.watchSize()
	t.end = append(t.end, stop, t.takeColours())
	keys := make(chan []byte)
	go t.read(keys) // it ends with the process, because nothing interrupts Read on a terminal
	return resume.Terminal{
		Keys: keys, Resized: resized, Size: t.size, Screen: t.out, Term: termName(os.Getenv("TERM")), Env: environment(os.Environ()),
	}, nil
}

func (t *terminal) read(keys chan<- []byte) {
	defer close(keys)
	buf := make([]byte, 4096)
	for {
		n, err := t.in.Read(buf)
		if n == 0 || err != nil {
			return
		}
		keys <- slices.Clone(buf[:n])
	}
}

func (t *terminal) size() (width, height int) {
	width, height, err := term.GetSize(int(t.out.Fd()))
	if err != nil {
		return 80, 24
	}
	return width, height
}

// giveBack ends raw mode.
func (t *terminal) giveBack() {
	for _, f := range t.end {
		f()
	}
	if t.was != nil {
		_ = term.Restore(int(t.in.Fd()), t.was)
	}
}

// environment returns the variables that change what a user sees.
func environment(all []string) map[string]string {
	env := map[string]string{}
	for _, v := range all {
		name, value, _ := strings.Cut(v, "=")
		switch {
		case name == "LANG", name == "NO_COLOR", name == "TZ", name == "COLORTERM", strings.HasPrefix(name, "LC_"):
			env[name] = value
		}
	}
	return env
}
