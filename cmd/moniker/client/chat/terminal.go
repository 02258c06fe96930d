package chat

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"moniker/sshfront/terminal/resume"
)

// terminal is the user's terminal.
type terminal struct {
	ctx        context.Context // cancels a pending prompt
	in, out    *os.File
	firstState *term.State // the terminal state before any proxy has run
	savedState *term.State // the terminal state before raw mode was set
	cleanups   []func()
}

// openTerminal returns a terminal that uses in and out. It reports false unless both are terminal devices.
func openTerminal(ctx context.Context, in, out any) (*terminal, bool) {
	keys, ok := in.(*os.File)
	screen, also := out.(*os.File)
	if !ok || !also || !term.IsTerminal(int(keys.Fd())) || !term.IsTerminal(int(screen.Fd())) {
		return nil, false
	}
	state, _ := term.GetState(int(keys.Fd()))
	return &terminal{ctx: ctx, in: keys, out: screen, firstState: state}, true
}

// prompt prints the question and returns the result of calling read. If ctx is done first, it restores the terminal's
// mode and returns the context's error.
func (t *terminal) prompt(question string, read func() (string, error)) (string, error) {
	if err := t.ctx.Err(); err != nil {
		return "", err
	}
	saved, err := term.GetState(int(t.in.Fd()))
	if err != nil {
		return "", err
	}
	fmt.Fprint(t.out, question)
	var answer string
	done := make(chan struct{})
	go func() { // may run until the process exits, because a Read on a terminal cannot be interrupted
		defer close(done)
		answer, err = read()
	}()
	select {
	case <-done:
		return answer, err
	case <-t.ctx.Done():
		_ = term.Restore(int(t.in.Fd()), saved)
		return "", t.ctx.Err()
	}
}

// Ask prompts the user for one line of input. It must be called before enterRawMode.
func (t *terminal) Ask(question string) (string, error) { return t.prompt(question, t.readLine) }

func (t *terminal) readLine() (string, error) {
	var answer []byte
	b := make([]byte, 1)
	for { // read byte by byte, because any input after the line belongs to the chat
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

// AskSecret prompts the user for a passphrase without echoing it.
func (t *terminal) AskSecret(question string) (string, error) {
	defer fmt.Fprintln(t.out)
	return t.prompt(question, func() (string, error) {
		secret, err := term.ReadPassword(int(t.in.Fd()))
		return string(secret), err
	})
}

// Warn prints a warning. It must be called before enterRawMode.
func (t *terminal) Warn(text string) { fmt.Fprintln(t.out, localeLanguage().Text("Warning: %s", text)) }

// ShareWithProxy implements sshclient.Terminal. It must be called before enterRawMode.
func (t *terminal) ShareWithProxy() (screen io.Writer, restore func() (changed bool)) {
	return t.out, func() bool {
		changed := t.HidesInput()
		if changed { // restore the mode only if it changed, because a background job is suspended when it sets the terminal mode
			_ = term.Restore(int(t.in.Fd()), t.firstState)
		}
		return changed
	}
}

// HidesInput implements sshclient.Terminal.
func (t *terminal) HidesInput() bool {
	now, _ := term.GetState(int(t.in.Fd()))
	return t.firstState != nil && now != nil && *now != *t.firstState
}

// enterRawMode puts the terminal in raw mode and starts reading keyboard input. If environ has a variable twice, the
// last value counts.
func (t *terminal) enterRawMode(environ []string) (resume.Terminal, error) {
	var err error
	if t.savedState, err = term.MakeRaw(int(t.in.Fd())); err != nil {
		return resume.Terminal{}, err
	}
	resized, stop := t.watchSize()
	t.cleanups = append(t.cleanups, stop, t.enableEscapeSequences())
	keys := make(chan []byte)
	go t.readKeys(keys) // runs until the process exits, because a Read on a terminal cannot be interrupted
	env := displayEnv(environ)
	name := termName(env["TERM"])
	delete(env, "TERM") // it is sent with the request for a terminal
	return resume.Terminal{
		Keys: keys, Resized: resized, Size: t.size, Screen: t.out, Term: name, Env: env,
	}, nil
}

func (t *terminal) readKeys(keys chan<- []byte) {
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

// restoreMode leaves raw mode and stops watching the window size.
func (t *terminal) restoreMode() {
	for _, f := range t.cleanups {
		f()
	}
	if t.savedState != nil {
		_ = term.Restore(int(t.in.Fd()), t.savedState)
	}
}

// displayEnv returns the environment variables that affect the display: terminal type, locale, time zone and colours.
func displayEnv(all []string) map[string]string {
	env := map[string]string{}
	for _, v := range all {
		name, value, _ := strings.Cut(v, "=")
		switch {
		case name == "TERM", name == "LANG", name == "NO_COLOR", name == "TZ", name == "COLORTERM", strings.HasPrefix(name, "LC_"):
			env[name] = value
		}
	}
	return env
}
