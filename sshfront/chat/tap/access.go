package tap

import (
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/hashicorp/go-hclog"
)

// statusError is an HTTP status other than 200.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("the answer is HTTP %d", int(e)) }

// isRefusal reports whether the server has refused the topic, rather than being down or busy.
func isRefusal(err error) bool {
	status, answered := errors.AsType[statusError](err)
	return answered && status < http.StatusInternalServerError && status != http.StatusTooManyRequests
}

// facts holds what a node has learned about the topic for taps.
type facts struct {
	testText, testURL string // the last test post
	provenURL         string // the address of a test that has come back; empty after a refused test
	isReadRefused     bool
	failure           error // the last failure of a subscription or a test; may be nil
}

// buttonURL returns the address to which a button posts, or "" if the node offers no button.
func (f facts) buttonURL() string {
	if f.isReadRefused {
		return ""
	}
	return f.provenURL
}

// isClosed reports whether the node offers no button because of a failure, rather than for lack of a first test.
func (f facts) isClosed() bool { return f.failure != nil && f.buttonURL() == "" }

// access keeps the facts, and logs when the button goes or returns. Its methods are safe for concurrent use.
type access struct {
	logger hclog.Logger

	mu    sync.Mutex
	known facts
}

func (a *access) facts() facts {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.known
}

func (a *access) update(change func(*facts)) {
	a.mu.Lock()
	before := a.known
	change(&a.known)
	after := a.known
	a.mu.Unlock()
	switch {
	case after.isClosed() && (!before.isClosed() || isRefusal(after.failure) != isRefusal(before.failure)):
		a.logger.Warn("calls have no button, because this node cannot use the topic for taps", "error", after.failure)
	case before.isClosed() && !after.isClosed():
		a.logger.Info("this node can use the topic for taps")
	}
}

func (a *access) recordOpenStream() {
	a.update(func(f *facts) { f.isReadRefused = false })
}

func (a *access) recordEndedStream(err error) {
	a.update(func(f *facts) {
		f.failure = fmt.Errorf("subscribing: %w", err)
		f.isReadRefused = f.isReadRefused || isRefusal(err)
	})
}

// expectTest must be called before a test is posted, because the stream can be faster than the answer to the post.
func (a *access) expectTest(text, url string) {
	a.update(func(f *facts) {
		f.testText = text
		f.testURL = url
	})
}

// recordMessage takes a message of the stream, which may be the test.
func (a *access) recordMessage(text string) {
	a.update(func(f *facts) {
		if text == f.testText {
			f.provenURL = f.testURL
		}
	})
}

func (a *access) recordFailedTest(err error) {
	a.update(func(f *facts) {
		f.failure = fmt.Errorf("posting a test without a login: %w", err)
		if isRefusal(err) {
			f.provenURL = ""
		}
	})
}
