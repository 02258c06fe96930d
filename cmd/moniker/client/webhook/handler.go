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
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/text/safe"
)

const (
	mattermostPrefix = "/hooks"

	maxHeader       = 16 << 10
	shutdownTimeout = 5 * time.Second // time allowed for the last HTTP responses after the workers have stopped
)

// Client is the part of client.Client that a Handler uses.
type Client interface {
	Do(context.Context, client.Request) (client.Event, error)
	All(context.Context, client.Request) (client.Event, error)
}

// Handler serves webhook posts at one secret path.
type Handler struct {
	pathHash    [sha256.Size]byte
	chooser     *roomChooser
	workers     map[string]*roomWorker // one worker per room, by room name
	log         *log.Logger
	notFoundLog rate.Sometimes // limits the log lines that a sender without the secret can cause
	bodies      *bodyReader
}

// New returns a Handler for the path /<secret>. The rooms must be normalized with chat.ParseRoom, and the first is the
// default. The hello argument is the client's first event. Refusals are logged to errs.
func New(c Client, hello client.Event, secret string, rooms []string, errs io.Writer) *Handler {
	h := &Handler{pathHash: hashPath("/" + secret), chooser: newRoomChooser(c, rooms), workers: map[string]*roomWorker{}, log: log.New(errs, "", 0)}
	h.bodies = newBodyReader()
	h.notFoundLog.Interval = time.Minute
	for _, room := range rooms {
		h.workers[room] = &roomWorker{room: room, queue: newQueue(), client: c, log: h.log}
	}
	h.SetLimits(hello)
	return h
}

// SetLimits updates the message size limits from a hello event. It replaces a limit of 0 with a default, because
// splitting a text by that limit would never end.
func (h *Handler) SetLimits(hello client.Event) {
	for _, s := range h.workers {
		s.limits.Store(&limits{text: cmp.Or(hello.MaxText, 4000), lines: cmp.Or(hello.MaxLines, 60)})
	}
}

// hashPath hashes a path to a fixed size, so that comparing paths does not reveal the length of the secret.
func hashPath(path string) [sha256.Size]byte {
	return sha256.Sum256([]byte(strings.TrimRight(path, "/")))
}

// isSecretPath reports whether path is /<secret> or /hooks/<secret>, the form that Mattermost integrations use.
func (h *Handler) isSecretPath(path string) bool {
	whole, trimmed := hashPath(path), hashPath(strings.TrimPrefix(path, mattermostPrefix))
	return subtle.ConstantTimeCompare(whole[:], h.pathHash[:])|subtle.ConstantTimeCompare(trimmed[:], h.pathHash[:]) == 1
}

// Serve handles requests until ctx is done. It then refuses new posts, drains the queues for as long as the cluster
// accepts messages, and closes the listener.
func (h *Handler) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{Handler: h, MaxHeaderBytes: maxHeader, ReadTimeout: readTimeout, IdleTimeout: time.Minute, ErrorLog: h.log}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	running.Go(func() {
		h.runWorkers(ctx)
		shutdownCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		_ = server.Shutdown(shutdownCtx)
		server.Close()
	})
	if err := server.Serve(l); err != http.ErrServerClosed {
		return err
	}
	return nil
}

// runWorkers runs the chooser and the room workers until ctx is done and the workers have drained their queues.
func (h *Handler) runWorkers(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { h.chooser.run(ctx) })
	for _, s := range h.workers {
		workerCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
		running.Go(func() { s.run(workerCtx) })
		running.Go(func() {
			defer stop()
			<-ctx.Done()
			s.drain()
		})
	}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	refuseUnread := func(status int, reason string) {
		w.Header().Set("Connection", "close") // the server would otherwise read the body before it responds
		h.refuse(w, r, status, reason)
	}
	tooLarge := fmt.Sprintf("The body has more than %d bytes.", maxBody)
	switch {
	case !h.isSecretPath(r.URL.Path):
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
	channel, posted, err := h.bodies.read(w, r)
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		refuseUnread(http.StatusRequestEntityTooLarge, tooLarge)
		return
	case err != nil:
		refuseUnread(http.StatusBadRequest, fmt.Sprintf("This is not a Slack message: %v.", err))
		return
	}
	var queued queuedPost
	switch err := h.chooser.route(channel, func(room string) { queued = h.workers[room].enqueue(posted) }); {
	case err == nil:
		h.awaitAndRespond(w, r, queued)
	case errors.Is(err, errStopped), errors.Is(err, errNoAnswer): // senders retry this status
		status, reason := statusForError(err)
		h.refuse(w, r, status, reason)
	default:
		if err != errUserChannel { // the post may have been an alert for the first room
			h.workers[h.chooser.rooms[0]].queue.countRefusal()
		}
		h.refuse(w, r, http.StatusBadRequest, fmt.Sprintf("Not sent, because %v.", err))
	}
}

// awaitAndRespond waits for the result of a post, and writes the HTTP response.
func (h *Handler) awaitAndRespond(w http.ResponseWriter, r *http.Request, q queuedPost) {
	if q.err != nil {
		status, reason := statusForError(q.err)
		h.refuse(w, r, status, q.worker.room+": "+reason)
		return
	}
	if err := q.worker.await(r.Context(), q.post, q.isRetry); err != nil { // not logged here, because the worker logs failures of queued posts
		status, reason := statusForError(err)
		writeError(w, status, reason)
		return
	}
	_, _ = io.WriteString(w, "ok") // Alertmanager and Grafana expect exactly this body
}

// refuse logs a request that was not queued and writes its error response.
func (h *Handler) refuse(w http.ResponseWriter, r *http.Request, status int, reason string) {
	report := func() { h.log.Printf("A post from %s is refused with %d. %s", r.RemoteAddr, status, safe.Line(reason)) }
	if status == http.StatusNotFound {
		h.notFoundLog.Do(report)
	} else {
		report()
	}
	writeError(w, status, reason)
}
