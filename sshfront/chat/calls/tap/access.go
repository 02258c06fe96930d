package tap

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/hashicorp/go-hclog"
)

// statusError is an HTTP status other than 200.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("the answer is HTTP %d", int(e)) }

// statusOf returns the HTTP status in an error, or zero.
func statusOf(err error) int {
	status, _ := errors.AsType[statusError](err)
	return int(status)
}

// isRefusal reports whether the server has refused the topic, rather than being down or busy.
func isRefusal(err error) bool {
	status := statusOf(err)
	return status != 0 && status < http.StatusInternalServerError && status != http.StatusTooManyRequests
}

// facts holds what a node has learned about the topic for taps.
type facts struct {
	subscribeFailure error // why the last subscription did not open, or errSilent; nil once one works

	awaitedTest, awaitedURL string // the text and address of the last test, until it comes back
	testFailure             error  // nil once a test has come back

	// provenURL is the address of a test that has come back, to which the buttons post. Only a refused test or
	// subscription clears it, because ntfy keeps a tap while the node cannot subscribe, and other nodes may hear it.
	provenURL string
}

func (f facts) failure() error { return cmp.Or(f.subscribeFailure, f.testFailure) }

// access keeps the facts, and logs when taps begin to fail, fail with another status, or work again. Its methods are safe
// for concurrent use.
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
	before := a.known.failure()
	change(&a.known)
	after := a.known.failure()
	a.mu.Unlock()
	switch {
	case after != nil && (before == nil || statusOf(after) != statusOf(before)):
		a.logger.Warn("this node cannot receive taps", "error", after)
	case after == nil && before != nil:
		a.logger.Info("this node can receive taps again")
	}
}

// recordOpenSubscription ends every failure but silence, because a proxy that buffers lets the start of a long replay pass.
func (a *access) recordOpenSubscription() {
	a.update(func(f *facts) {
		if !errors.Is(f.subscribeFailure, errSilent) {
			f.subscribeFailure = nil
		}
	})
}

func (a *access) recordKeepalive() {
	a.update(func(f *facts) { f.subscribeFailure = nil })
}

func (a *access) recordFailedSubscription(err error) {
	a.update(func(f *facts) {
		f.subscribeFailure = fmt.Errorf("subscribing: %w", err)
		if isRefusal(err) {
			f.provenURL = ""
		}
	})
}

// awaitTest must be called before a test is posted, because the stream can be faster than the answer to the post.
func (a *access) awaitTest(text, url string) {
	a.update(func(f *facts) {
		f.awaitedTest = text
		f.awaitedURL = url
	})
}

// recordMessage takes a message of the stream, which may be the test.
func (a *access) recordMessage(text string) {
	a.update(func(f *facts) {
		if text != "" && text == f.awaitedTest {
			f.provenURL = f.awaitedURL
			f.awaitedTest = ""
			f.testFailure = nil
		}
	})
}

// recordEndOfTest counts the last test as failed for the given cause, unless it has come back.
func (a *access) recordEndOfTest(cause error) {
	a.update(func(f *facts) {
		if f.awaitedTest == "" {
			return
		}
		f.testFailure = fmt.Errorf("posting a test without a login: %w", cause)
		if isRefusal(cause) {
			f.provenURL = ""
		}
	})
}
