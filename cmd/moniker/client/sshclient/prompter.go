package sshclient

import (
	"slices"
	"sync"
	"sync/atomic"

	"moniker/sshfront/text/lang"
)

// Prompter prompts and warns the user during the first login, until Dialer.Settle is called. A non-interactive
// implementation returns errors from Ask and AskSecret. One method runs at a time.
type Prompter interface {
	Ask(question string) (string, error)
	AskSecret(question string) (string, error) // does not echo the answer
	Warn(text string)
}

// prompter wraps a Prompter for logins that run side by side. It shows each warning only once, and shows none after
// the first login.
type prompter struct {
	user           Prompter
	lang           lang.Lang
	firstLoginDone atomic.Bool
	answers        atomic.Int64 // the number of questions that the user has answered
	warned         sync.Map

	mu       sync.Mutex // held while the user's screen is in use
	refusals []error    // errors from nodes that were skipped during the first login
}

func (p *prompter) ask(question string) (string, error) { return p.prompt(p.user.Ask, question) }

func (p *prompter) askSecret(question string) (string, error) {
	return p.prompt(p.user.AskSecret, question)
}

// waitForEnter shows a text, and discards what the user types up to the next Enter.
func (p *prompter) waitForEnter(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, _ = p.user.AskSecret(text)
}

func (p *prompter) prompt(ask func(string) (string, error), question string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	answer, err := ask(question)
	if err == nil {
		p.answers.Add(1)
	}
	return answer, err
}

func (p *prompter) warn(format string, args ...any) {
	text := p.lang.Text(format, args...)
	if _, alreadyWarned := p.warned.LoadOrStore(text, true); alreadyWarned || p.firstLoginDone.Load() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.user.Warn(text)
}

func (p *prompter) recordSkippedNode(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refusals = append(p.refusals, err)
}

// warnAboutSkippedNodes prints a warning for each node that was skipped during the first login because of a
// non-retryable error. It is called before each prompt and after the login. Without these warnings, the user would
// see the errors only if every node failed.
func (p *prompter) warnAboutSkippedNodes() {
	p.mu.Lock()
	refusals := slices.Clone(p.refusals)
	p.mu.Unlock()
	for _, err := range refusals {
		p.warn("%s.", err)
	}
}
