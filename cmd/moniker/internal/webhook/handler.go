package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
)

const (
	maxBody    = 256 << 10
	maxReading = 64 // bodies
	maxHeader  = 16 << 10
	readTime   = 10 * time.Second // for a whole request
	answerTime = 10 * time.Second // for the cluster's answer; Grafana waits 30 s
)

// Client is the part of client.Client that a Handler uses.
type Client interface {
	Do(context.Context, client.Request) (client.Event, error)
}

// Handler answers the posts to one secret path.
type Handler struct {
	path   [sha256.Size]byte
	rooms  []string
	limits atomic.Pointer[limits]
	queue  *queue

	reading  atomic.Int32 // bodies that are not translated yet
	decoding sync.Mutex   // decoded JSON can be a hundred times as large as its body
}

// New returns a Handler for the path /secret. rooms are names as chat.Room returns them, and the first is the default.
// hello is the client's first event.
func New(c Client, hello client.Event, secret string, rooms []string) *Handler {
	h := &Handler{path: hashPath("/" + secret), rooms: rooms, queue: newQueue(c)}
	h.SetLimits(hello)
	return h
}

// SetLimits takes the size of a message from a hello. A node of release 0.2.0 states none.
func (h *Handler) SetLimits(hello client.Event) {
	h.limits.Store(&limits{text: cmp.Or(hello.MaxText, 4000), lines: cmp.Or(hello.MaxLines, 60)})
}

// hashPath makes all paths equally long, so that a comparison does not reveal the length of the secret.
func hashPath(path string) [sha256.Size]byte {
	return sha256.Sum256([]byte(strings.TrimRight(path, "/")))
}

// Serve answers requests until ctx ends, and then those that are in flight. It closes the listener.
func (h *Handler) Serve(ctx context.Context, l net.Listener) (err error) {
	server := &http.Server{
		Handler: h, MaxHeaderBytes: maxHeader,
		ReadTimeout: readTime, WriteTimeout: 2*readTime + answerTime, IdleTimeout: time.Minute,
	}
	var running sync.WaitGroup
	saying, stopSaying := context.WithCancel(context.WithoutCancel(ctx))
	running.Go(func() { h.queue.run(saying) })
	ctx, stop := context.WithCancel(ctx)
	running.Go(func() {
		err = server.Serve(l)
		stop()
	})
	<-ctx.Done()

	grace, cancel := context.WithTimeout(saying, answerTime+time.Second)
	defer cancel()
	_ = server.Shutdown(grace)
	server.Close()
	stopSaying()
	running.Wait()
	if err == http.ErrServerClosed {
		return nil
	}
	return err
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	refuseUnread := func(status int, why string) {
		w.Header().Set("Connection", "close") // or the server reads the body before it answers
		http.Error(w, why, status)
	}
	tooLarge := fmt.Sprintf("The body has more than %d bytes.", maxBody)
	switch path := hashPath(r.URL.Path); {
	case subtle.ConstantTimeCompare(path[:], h.path[:]) == 0:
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
	channel, text, err := h.read(w, r)
	switch {
	case err == errFlood:
		w.Header().Set("Retry-After", "1")
		refuseUnread(http.StatusTooManyRequests, "Too many posts come at once.")
		return
	case errors.As(err, new(*http.MaxBytesError)):
		refuseUnread(http.StatusRequestEntityTooLarge, tooLarge)
		return
	case err != nil:
		refuseUnread(http.StatusBadRequest, fmt.Sprintf("This is no Slack message: %v.", err))
		return
	}
	room, ok := h.roomFor(channel)
	if !ok {
		http.Error(w, "Not said, because the channel names a user, and this webhook posts only in rooms.", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerTime)
	defer cancel()
	answer(w, h.queue.say(ctx, room, text, *h.limits.Load()))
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

// read returns the channel and the text of a post.
func (h *Handler) read(w http.ResponseWriter, r *http.Request) (channel, text string, _ error) {
	defer h.reading.Add(-1)
	if h.reading.Add(1) > maxReading {
		return "", "", errFlood
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if err != nil {
		return "", "", fmt.Errorf("the body is incomplete: %w", err)
	}
	h.decoding.Lock()
	defer h.decoding.Unlock()
	return translate(body)
}

// answer writes the result of a post.
func answer(w http.ResponseWriter, err error) {
	later := func(status int, wait time.Duration, why string) {
		w.Header().Set("Retry-After", fmt.Sprint(max(1, int((wait+time.Second-1)/time.Second))))
		http.Error(w, why, status)
	}
	var refused *client.Error
	switch {
	case err == nil:
		_, _ = io.WriteString(w, "ok") // Alertmanager and Grafana compare these bytes
	case err == errFlood:
		later(http.StatusTooManyRequests, maxWaiting*time.Second, "Too many messages wait for the cluster's rate limit.")
	case !errors.As(err, &refused):
		later(http.StatusServiceUnavailable, time.Second, "The cluster has not answered. Send the same text again: it is said once.")
	case refused.Code == "slow mode":
		later(http.StatusTooManyRequests, refused.Wait, refused.Error())
	case refused.Code == "unreachable", refused.Code == "session ended":
		later(http.StatusServiceUnavailable, refused.Wait, refused.Error())
	case refused.Code == "bad request", refused.Code == "too long":
		http.Error(w, refused.Error(), http.StatusBadRequest)
	case refused.Code == "not in room": // the cluster's text is for authors of bots
		http.Error(w, "The bot is not in the room any more. It joins when moniker webhook is restarted.", http.StatusForbidden)
	default:
		http.Error(w, refused.Error(), http.StatusForbidden)
	}
}
