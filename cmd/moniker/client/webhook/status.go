package webhook

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"moniker/sshfront/bot/client"
)

// statusForError returns the HTTP status and reason for a post that was not delivered. All temporary failures map to
// 503, because Alertmanager does not retry after a 429.
func statusForError(err error) (status int, reason string) {
	const stillQueued = "The post waits in the webhook. If you send it again, it may appear twice."
	var refusal *client.Error
	switch {
	case err == errFull:
		return http.StatusServiceUnavailable, fmt.Sprintf("Posts of %d MiB wait for the room already. Send this one again later.", maxQueuedBytes>>20)
	case errors.As(err, new(delayedError)):
		return http.StatusServiceUnavailable, err.Error() + " " + stillQueued
	case errors.Is(err, context.Canceled):
		return http.StatusServiceUnavailable, stillQueued
	case errors.Is(err, errNoAnswer):
		return http.StatusServiceUnavailable, "The cluster has not said yet whether a room is private. Send the post again later."
	case !errors.As(err, &refusal):
		return http.StatusServiceUnavailable, "The webhook stops. Send the post again later."
	case refusal.Code == "bad request", refusal.Code == "too long":
		return http.StatusBadRequest, refusal.Error()
	case refusal.Code == "not in room": // replace the cluster's text, which is written for bot authors
		return http.StatusForbidden, "The bot is not in the room. The webhook's log says what to do."
	}
	return http.StatusForbidden, refusal.Error()
}

// writeError writes an HTTP error response. A 503 includes a Retry-After header.
func writeError(w http.ResponseWriter, status int, reason string) {
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	http.Error(w, reason, status)
}
