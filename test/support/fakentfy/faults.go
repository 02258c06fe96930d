package fakentfy

import (
	"fmt"
	"net/http"
	"time"
)

// Hang is a Fault that never answers.
func Hang(_ http.ResponseWriter, r Request) { <-r.Context().Done() }

// Break is a Fault that ends the request without an answer.
func Break(http.ResponseWriter, Request) { panic(http.ErrAbortHandler) }

// Delay serves a request late.
func Delay(d time.Duration) Fault {
	return func(_ http.ResponseWriter, r Request) {
		select {
		case <-time.After(d):
		case <-r.Context().Done():
		}
	}
}

// Deny answers as ntfy does if it refuses a request.
func Deny(status int) Fault {
	return func(w http.ResponseWriter, _ Request) {
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, `{"code":%d01,"http":%[1]d}`, status)
	}
}

// WebPage answers as a proxy does, with a page that quotes the secrets of the request.
func WebPage(status int) Fault {
	return func(w http.ResponseWriter, r Request) {
		w.Header().Set("Location", "https://elsewhere.example.org/")
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, "<p>%s %s %s", r.URL, r.Header.Get("Authorization"), r.Content)
	}
}
