package webhook

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	maxBody   = 4 << 20          // a group of some thousand alerts
	smallBody = 64 << 10         // about the memory that a connection takes anyway
	maxLarge  = 8                // larger bodies that are in memory at once
	readTime  = 10 * time.Second // for a whole request, and again for the rest of a large body

	guessedNote = "\n[Some letters may be wrong. The sender should use UTF-8, or name its charset in Content-Type.]"
)

// bodyReader reads any number of bodies at once. Large ones wait for a slot, so that slow senders delay no small post.
type bodyReader struct {
	large    chan struct{} // the slots that are taken
	decoding sync.Mutex    // decoded JSON can be many times as large as its body
}

func newBodyReader() *bodyReader { return &bodyReader{large: make(chan struct{}, maxLarge)} }

// read returns the channel and the text of a post. Past maxBody, the error wraps an http.MaxBytesError.
func (b *bodyReader) read(w http.ResponseWriter, r *http.Request) (channel, text string, _ error) {
	in := http.MaxBytesReader(w, r.Body, maxBody)
	body, err := io.ReadAll(io.LimitReader(in, smallBody))
	if err == nil && len(body) == smallBody {
		b.large <- struct{}{}
		defer func() { <-b.large }()
		body, err = readLate(w, io.MultiReader(bytes.NewReader(body), in))
	}
	if err != nil {
		return "", "", fmt.Errorf("the body is incomplete: %w", err)
	}
	b.decoding.Lock()
	defer b.decoding.Unlock()
	p, err := findPayload(body, r.Header.Get("Content-Type"))
	if err != nil {
		return "", "", err
	}
	channel, text, err = translate(p.json)
	if err == nil && p.guessed {
		text += guessedNote
	}
	return channel, text, err
}

// readLate reads a body with a new deadline, because the wait for a slot is not the sender's fault.
func readLate(w http.ResponseWriter, in io.Reader) ([]byte, error) {
	conn := http.NewResponseController(w)
	_ = conn.SetReadDeadline(time.Now().Add(readTime))
	body, err := io.ReadAll(in)
	if err == nil {
		_ = conn.SetReadDeadline(time.Time{}) // or the server would take its expiry for a hang-up
	}
	return body, err
}
