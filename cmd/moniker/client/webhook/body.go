package webhook

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	maxBody        = 4 << 20          // max body size, enough for a group of several thousand alerts
	smallBody      = 64 << 10         // bodies up to this size are read without a concurrency limit, because each connection uses about this much memory anyway
	maxLargeBodies = 8                // max number of large bodies in memory at once
	readTimeout    = 10 * time.Second // time allowed to read a request; the time restarts after a large body has waited for its turn to be read
)

// bodyReader reads request bodies concurrently. Only large bodies wait for one of a limited number of slots, so that
// slow senders cannot delay small posts.
type bodyReader struct {
	largeSlots chan struct{} // semaphore for reading large bodies
	decoding   sync.Mutex    // serializes decoding, because decoded JSON can be many times larger than the body
}

func newBodyReader() *bodyReader { return &bodyReader{largeSlots: make(chan struct{}, maxLargeBodies)} }

// read reads a request body and returns the post's channel and content. If the body exceeds maxBody, the error wraps
// an http.MaxBytesError.
func (b *bodyReader) read(w http.ResponseWriter, r *http.Request) (channel string, _ content, _ error) {
	in := http.MaxBytesReader(w, r.Body, maxBody)
	body, err := io.ReadAll(io.LimitReader(in, smallBody))
	if err == nil && len(body) == smallBody {
		b.largeSlots <- struct{}{}
		defer func() { <-b.largeSlots }()
		body, err = readWithNewDeadline(w, io.MultiReader(bytes.NewReader(body), in))
	}
	if err != nil {
		return "", content{}, fmt.Errorf("the body is incomplete: %w", err)
	}
	b.decoding.Lock()
	defer b.decoding.Unlock()
	p, err := extractPayload(body, r.Header.Get("Content-Type"))
	if err != nil {
		return "", content{}, err
	}
	return renderSlackMessage(p, strings.HasPrefix(r.URL.Path, mattermostPrefix+"/"))
}

// readWithNewDeadline resets the read deadline and reads the rest of a large body. The reset ensures that time spent
// waiting behind other large bodies does not make the request time out.
func readWithNewDeadline(w http.ResponseWriter, in io.Reader) ([]byte, error) {
	conn := http.NewResponseController(w)
	_ = conn.SetReadDeadline(time.Now().Add(readTimeout))
	body, err := io.ReadAll(in)
	if err == nil {
		_ = conn.SetReadDeadline(time.Time{}) // clear the deadline, because the server would treat its expiry as a disconnect
	}
	return body, err
}
