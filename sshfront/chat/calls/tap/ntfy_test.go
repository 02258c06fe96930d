package tap_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"moniker/sshfront/chat/calls/tap"
	"moniker/test/support/fakentfy"
)

const (
	ntfyURL = "https://ntfy.example.org"
	token   = "tk_secret"
	topic   = "answers-dc7d77fcaf98575b4586bac10ddbd8ca" // printf %s tk_secret | sha256sum
)

// faults say how ntfy fails. The zero value admits all that install.md admits.
type faults struct{ read, write, check fakentfy.Fault }

func (f *fixture) setFaults(all faults) {
	f.ntfy.SetFault(all.read, fakentfy.Subscription)
	f.ntfy.SetFault(all.write, fakentfy.Post)
	f.ntfy.SetFault(all.check, fakentfy.Check)
}

// losePost accepts a post without passing it on.
func losePost(w http.ResponseWriter, _ fakentfy.Request) { w.WriteHeader(http.StatusOK) }

// refuseUnifiedPush refuses posts with up=1, as ntfy.sh does.
func refuseUnifiedPush(w http.ResponseWriter, r fakentfy.Request) {
	if r.URL.Query().Has("up") {
		w.WriteHeader(http.StatusInsufficientStorage)
	}
}

func denyOnce() fakentfy.Fault {
	var first sync.Once
	return func(w http.ResponseWriter, _ fakentfy.Request) {
		first.Do(func() { w.WriteHeader(http.StatusForbidden) })
	}
}

func writeNow(w http.ResponseWriter, text string) {
	io.WriteString(w, text)
	http.NewResponseController(w).Flush()
}

const openEvent = `{"event":"open"}` + "\n"

func silentStream(w http.ResponseWriter, r fakentfy.Request) {
	writeNow(w, "")
	fakentfy.Hang(w, r)
}

func openThenSilentStream(w http.ResponseWriter, r fakentfy.Request) {
	writeNow(w, openEvent)
	fakentfy.Hang(w, r)
}

func streamWithEndlessLine(w http.ResponseWriter, r fakentfy.Request) {
	writeNow(w, openEvent)
	for r.Context().Err() == nil {
		writeNow(w, strings.Repeat("x", 1000))
		fakentfy.Delay(time.Second)(w, r)
	}
}

type push struct {
	Topic, Message string
	Actions        []tap.Button
}

func (f *fixture) takePushes() (all []push) {
	for _, r := range f.ntfy.Take(fakentfy.Push) {
		var p push
		f.Must(json.Unmarshal(r.Content, &p))
		all = append(all, p)
	}
	return all
}

// takeRequests returns the requests for the topic since its last call, each as "METHOD REST AUTHORIZATION".
func (f *fixture) takeRequests() (all []string) {
	for _, r := range f.ntfy.Take(fakentfy.Subscription, fakentfy.Post) {
		rest := strings.TrimPrefix(r.RequestURI, "/"+topic)
		all = append(all, strings.TrimSpace(r.Method+" "+rest+" "+r.Header.Get("Authorization")))
	}
	return all
}
