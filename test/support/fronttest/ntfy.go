package fronttest

import (
	"io"
	"net/http"
	"strings"
)

// acceptingNtfy accepts every request, so that a test which sets Push.URL never reaches the network.
type acceptingNtfy struct{}

func (acceptingNtfy) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"id":"sPs71M8A2T"}`))}, nil
}
