package webhook

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"moniker/sshfront/bot/client"
)

// explain returns the status and the reason for a post that the room does not have. Each cause that passes has
// the status 503, because Alertmanager does not retry after 429.
func explain(err error) (status int, why string) {
	const kept = "The post waits in the webhook. If you send it again, it may be said twice."
	var refusal *client.Error
	switch {
	case err == errFull:
		return http.StatusServiceUnavailable, fmt.Sprintf("Posts of %d MiB wait for the room already. Send this one again later.", maxQueued>>20)
	case errors.As(err, new(delayed)):
		return http.StatusServiceUnavailable, err.Error() + " " + kept
	case errors.Is(err, context.Canceled):
		return http.StatusServiceUnavailable, kept
	case !errors.As(err, &refusal):
		return http.StatusServiceUnavailable, "The webhook stops. Send the post again later."
	case refusal.Code == "bad request", refusal.Code == "too long":
		return http.StatusBadRequest, refusal.Error()
	case refusal.Code == "not in room": // the cluster's text is for authors of bots
		return http.StatusForbidden, "The bot is not in the room any more. It joins when moniker webhook is restarted."
	}
	return http.StatusForbidden, refusal.Error()
}

// fail writes an answer other than 200.
func fail(w http.ResponseWriter, status int, why string) {
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	http.Error(w, why, status)
}
