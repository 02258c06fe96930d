package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
	"moniker/sshfront/safe"
)

const (
	maxHeader = 16 << 10
	closeTime = 5 * time.Second // for the last answers, after the speakers have ended
)

// Client is the part of client.Client that a Handler uses.
type Client interface {
	Do(context.Context, client.Request) (client.Event, error)
}

// Handler answers the posts to one secret path.
type Handler struct {
	path      [sha256.Size]byte
	rooms     []string
	speakers  map[string]*speaker // by room
	log       *log.Logger
	strangers rate.Sometimes // limits the log lines that a sender without the secret can cause
	bodies    *bodyReader
}

// New returns a Handler for the path /secret. rooms are names as chat.Room returns them, and the first is the default.
// hello is the client's first event. Refusals are logged to errs.
func New(c Client, hello client.Event, secret string, rooms []string, errs io.Writer) *Handler {
	h := &Handler{path: hashPath("/" + secret), rooms: rooms, speakers: map[string]*speaker{}, log: log.New(errs, "", 0)}
	h.bodies = newBodyReader()
	h.strangers.Interval = time.Minute
	for _, room := range rooms {
		h.speakers[room] = &speaker{room: room, queue: newQueue(), client: c, log: h.log}
	}
	h.SetLimits(hello)
	return h
}

// SetLimits takes the size of a message from a hello. A node of release 0.2.0 states none.
func (h *Handler) SetLimits(hello client.Event) {
	for _, s := range h.speakers {
		s.limits.Store(&limits{text: cmp.Or(hello.MaxText, 4000), lines: cmp.Or(hello.MaxLines, 60)})
	}
}

// hashPath makes all paths equally long, so that a comparison does not reveal the length of the secret.
func hashPath(path string) [sha256.Size]byte {
	return sha256.Sum256([]byte(strings.TrimRight(path, "/")))
}

// hasPath reports whether a path is /secret, or /hooks/secret as senders for Mattermost build it.
func (h *Handler) hasPath(path string) bool {
	whole, trimmed := hashPath(path), hashPath(strings.TrimPrefix(path, "/hooks"))
	return subtle.ConstantTimeCompare(whole[:], h.path[:])|subtle.ConstantTimeCompare(trimmed[:], h.path[:]) == 1
}

// Serve answers requests until ctx ends. It then refuses new posts, says the queued ones while the cluster takes them,
// and closes the listener.
func (h *Handler) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{Handler: h, MaxHeaderBytes: maxHeader, ReadTimeout: readTime, IdleTimeout: time.Minute, ErrorLog: h.log}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	running.Go(func() {
		h.speak(ctx)
		answering, giveUp := context.WithTimeout(context.WithoutCancel(ctx), closeTime)
		defer giveUp()
		_ = server.Shutdown(answering)
		server.Close()
	})
	if err := server.Serve(l); err != http.ErrServerClosed {
		return err
	}
	return nil
}

// speak runs the speakers until ctx has ended and they have drained their queues.
func (h *Handler) speak(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, s := range h.speakers {
		saying, stop := context.WithCancel(context.WithoutCancel(ctx))
		running.Go(func() { s.run(saying) })
		running.Go(func() {
			defer stop()
			<-ctx.Done()
			s.drain()
		})
	}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	refuseUnread := func(status int, why string) {
		w.Header().Set("Connection", "close") // or the server reads the body before it answers
		h.refuse(w, r, status, why)
	}
	tooLarge := fmt.Sprintf("The body has more than %d bytes.", maxBody)
	switch {
	case !h.hasPath(r.URL.Path):
		refuseUnread(http.StatusNotFound, "There is no webhook at this path.")
		return
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		refuseUnread(http.StatusMethodNotAllowed, "Only POST is possible.")
		return
	case r.ContentLength > maxBody:
		refuseUnread(http.StatusRequestEntityTooLarge, tooLarge)
		return
	}
	channel, text, err := h.bodies.read(w, r)
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		refuseUnread(http.StatusRequestEntityTooLarge, tooLarge)
		return
	case err != nil:
		refuseUnread(http.StatusBadRequest, fmt.Sprintf("This is no Slack message: %v.", err))
		return
	}
	room, ok := h.roomFor(channel)
	if !ok {
		h.refuse(w, r, http.StatusBadRequest, "Not said, because the channel names a user, and this webhook posts only in rooms.")
		return
	}
	h.post(w, r, h.speakers[room], text)
}

// post queues a text, and answers with its result.
func (h *Handler) post(w http.ResponseWriter, r *http.Request, s *speaker, text string) {
	p, err := s.queue.add(strings.Join(s.limits.Load().split(text), "\n"))
	if err != nil {
		status, why := explain(err)
		h.refuse(w, r, status, s.room+": "+why)
		return
	}
	if err := s.await(r.Context(), p); err != nil { // the speaker logs what becomes of a queued post
		status, why := explain(err)
		fail(w, status, why)
		return
	}
	_, _ = io.WriteString(w, "ok") // Alertmanager and Grafana compare these bytes
}

// refuse answers and logs a request that was not queued.
func (h *Handler) refuse(w http.ResponseWriter, r *http.Request, status int, why string) {
	report := func() { h.log.Printf("A post from %s is refused with %d. %s", r.RemoteAddr, status, safe.Line(why)) }
	if status == http.StatusNotFound {
		h.strangers.Do(report)
	} else {
		report()
	}
	fail(w, status, why)
}

// slackUser matches Slack's IDs of users and of direct conversations, and also words in capitals, which have no digit.
var slackUser = regexp.MustCompile(`^[UWD][A-Z0-9]{8,}$`)

// roomFor returns the room for a post's channel. It reports false if the post is meant for a user. An unlisted
// channel means the first room, because many senders fill in a default that their user has never chosen.
func (h *Handler) roomFor(channel string) (string, bool) {
	channel = strings.TrimSpace(channel)
	room, _ := chat.Room(channel)
	switch {
	case strings.ContainsAny(channel, "@＠"):
		return "", false
	case slices.Contains(h.rooms, room):
		return room, true
	case slackUser.MatchString(channel) && strings.ContainsAny(channel, "0123456789"):
		return "", false
	}
	return h.rooms[0], true
}
