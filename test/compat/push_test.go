package compat

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"moniker/test/support/fakentfy"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// pushServer stands in for an ntfy server. It records the pushes, and relays what is posted to a topic for taps.
type pushServer struct {
	url      string
	routes   *http.ServeMux
	cutOff   sync.Map // has the Authorization headers that get status 503
	answered sync.Map // has the paths of the requests that were answered

	mu     sync.Mutex
	pushes []pushRequest
}

type pushRequest struct {
	Topic         string
	Message       string
	Priority      int
	Actions       []pushButton
	authorization string // the HTTP header
}

type pushButton struct{ Label, URL, Body string }

// tap does what ntfy's apps do for a button.
func (b pushButton) tap(t *testing.T) {
	t.Helper()
	response, err := http.Post(b.URL, "", strings.NewReader(b.Body))
	must(t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("the tap has the status %d", response.StatusCode)
	}
}

// startPushServer listens on a loopback address until the test ends.
func startPushServer(t *testing.T, addr string) *pushServer {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	must(t, err)
	p := &pushServer{url: "http://" + addr, routes: fakentfy.NewRelay()}
	p.routes.HandleFunc("POST /{$}", p.servePush)
	server := &http.Server{Handler: p}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(l) })
	t.Cleanup(func() {
		server.Close()
		serving.Wait()
	})
	return p
}

func (p *pushServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, isCutOff := p.cutOff.Load(r.Header.Get("Authorization")); isCutOff {
		http.Error(w, "cut off", http.StatusServiceUnavailable)
		return
	}
	p.routes.ServeHTTP(w, r)
	p.answered.Store(r.URL.Path, true)
}

func (p *pushServer) servePush(w http.ResponseWriter, r *http.Request) {
	push := pushRequest{authorization: r.Header.Get("Authorization")}
	if json.NewDecoder(r.Body).Decode(&push) != nil {
		http.Error(w, "not a push", http.StatusBadRequest)
		return
	}
	p.mu.Lock()
	p.pushes = append(p.pushes, push)
	p.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"id":"standin00001","time":1,"event":"message","topic":%q}`, push.Topic)
}

// awaitTestPost waits until a node with the token has tested its topic for taps.
func (p *pushServer) awaitTestPost(t *testing.T, token string) {
	t.Helper()
	topic := fmt.Sprintf("answers-%.16x", sha256.Sum256([]byte(token)))
	rig.Eventually(t, waitTimeout, "the topic "+topic+" gets a test", func() bool {
		_, isTested := p.answered.Load("/" + topic)
		return isTested
	})
}

// await waits until a topic has received a push, and returns the last one.
func (p *pushServer) await(t *testing.T, topic string) pushRequest {
	t.Helper()
	rig.Eventually(t, waitTimeout, "the topic "+topic+" gets a push", func() bool { return len(p.received(topic)) > 0 })
	all := p.received(topic)
	return all[len(all)-1]
}

// awaitButton waits until a topic has received a push, and returns the button of the last one.
func (p *pushServer) awaitButton(t *testing.T, topic string) pushButton {
	t.Helper()
	push := p.await(t, topic)
	if len(push.Actions) != 1 || push.Actions[0].Label != "I am coming" {
		t.Fatalf("want a call with the button, and the topic %s has got %+v", topic, push)
	}
	return push.Actions[0]
}

// received returns the pushes that a topic has received, the oldest first.
func (p *pushServer) received(topic string) []pushRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.pushes), func(push pushRequest) bool { return push.Topic != topic })
}

// forget discards the pushes that have been received.
func (p *pushServer) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pushes = nil
}

// enablePush gives the node a push server of its own from its next start on.
func (n *node) enablePush(t *testing.T) {
	t.Helper()
	n.usePush(startPushServer(t, ports.FreeAddr(t)))
}

// usePush makes the node send its pushes to a server from its next start on.
func (n *node) usePush(push *pushServer) {
	n.push = push
	n.env = append(n.env, "MONIKER_PUSH="+n.push.url)
}

// pushTopic returns the topic in the address that `/set push` shows to a user, or "" if it shows none.
func (d clusterDriver) pushTopic(user string) string {
	d.t.Helper()
	address := regexp.MustCompile(`http://[\d.:]+/(\S+)`).FindStringSubmatch(d.sendLines(user, "/set push").Out)
	if address == nil {
		return ""
	}
	return address[1]
}
