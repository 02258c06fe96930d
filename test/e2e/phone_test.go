package e2e

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

const callPriority = 5

// phonePush is a message that ntfy has delivered to a phone.
type phonePush struct {
	ID, Event, Message string
	Priority           int
	Actions            []pushAction
}

// pushAction is a button of a push.
type pushAction struct {
	Action, Label     string
	Method, URL, Body string
	Headers           map[string]string
	Clear             bool
}

// readPushes returns the pushes in a subscription's stream.
func readPushes(stream *rig.Output) (all []phonePush) {
	for line := range strings.Lines(stream.String()) {
		var p phonePush
		if json.Unmarshal([]byte(line), &p) == nil && p.Event == "message" {
			all = append(all, p)
		}
	}
	return all
}

// awaitCall returns the first push with the priority of a call. A test push has that priority too, and is left out.
func awaitCall(t *testing.T, stream *rig.Output) phonePush {
	t.Helper()
	isCall := func(p phonePush) bool {
		return p.Priority == callPriority && !strings.HasPrefix(p.Message, testPushText)
	}
	rig.Eventually(t, waitTimeout, "the phone rings", func() bool { return slices.ContainsFunc(readPushes(stream), isCall) })
	pushes := readPushes(stream)
	return pushes[slices.IndexFunc(pushes, isCall)]
}

// button returns the push's only action, which must send a request and dismiss the push.
func (p phonePush) button(t *testing.T) pushAction {
	t.Helper()
	if len(p.Actions) != 1 || p.Actions[0].Action != "http" || !p.Actions[0].Clear {
		t.Fatalf("want one button that sends a request and dismisses the push, got %+v", p)
	}
	return p.Actions[0]
}

// phoneApp is one of ntfy's apps. Neither sends a login with a tap.
type phoneApp struct{ contentType string }

var (
	androidApp = phoneApp{}                                    // UserActionWorker.kt gives the body no type
	iPhoneApp  = phoneApp{"application/x-www-form-urlencoded"} // ActionExecutor.swift leaves the type to URLSession
)

// tapCommand returns a command that sends the app's request for a button, and prints the status of the answer.
func (app phoneApp) tapCommand(button pushAction) []string {
	line := []string{
		"curl", "-sS", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}",
		"-X", cmp.Or(button.Method, "POST"), "--data-raw", button.Body,
		"-H", "Content-Type:" + app.contentType, // curl leaves out an empty header
	}
	for name, value := range button.Headers {
		line = append(line, "-H", name+":"+value)
	}
	return append(line, "--url", button.URL)
}

// tap waits for a call in a phone's stream, and presses its button on this host. ntfy must accept the request.
func (h *namedHost) tap(app phoneApp, stream *rig.Output) {
	h.t.Helper()
	var line []string
	for _, word := range app.tapCommand(awaitCall(h.t, stream).button(h.t)) {
		line = append(line, "'"+strings.ReplaceAll(word, "'", `'\''`)+"'")
	}
	h.run(strings.Join(line, " "), "").Want(h.t, exitOK, "200")
}
