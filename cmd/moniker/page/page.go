// Package page draws a node's status page: HTML without scripts that loads nothing else, and loads
// itself again every two seconds. Everyone who reaches the port for metrics can read it, so it has
// no address, key or text of a user, and their names only if the operators want that.
package page

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"html/template"
	"net/http"
	"strings"
	"sync"
	"time"
)

// fresh is how long a page is shown to others as well, so that many readers cost no more than one.
const fresh = time.Second

// View is what the page shows.
type View struct {
	Self        string // the node that serves the page
	Leader      string // empty: none is known
	Quorum      bool
	Up, Voters  int    // voters that answer, and all
	Sessions    string // in the cluster
	Lines       string // a second, in the cluster
	Nodes       []Node
	NamesHidden bool
	Names       []Name
	More        bool // there are more names
}

// Node is a row of the table of nodes.
type Node struct {
	Name, State       string
	Up, Voter         bool
	Sessions, Applied string
	Release           string
	Archive           string // its number of messages, or what is wrong with it
	ArchiveIsUnwell   bool
}

// Name is a row of the table of names.
type Name struct{ Name, State, Nodes, Left string }

// Handler serves the page. look is called at most once a second, by one goroutine at a time.
func Handler(look func() View) http.Handler {
	drawn := template.Must(template.New("page").Parse(source))
	var mu sync.Mutex
	var newest []byte
	var at time.Time
	draw := func() ([]byte, error) {
		mu.Lock()
		defer mu.Unlock()
		if newest == nil || time.Since(at) >= fresh {
			var out bytes.Buffer
			if err := drawn.Execute(&out, look()); err != nil {
				return nil, err
			}
			newest, at = out.Bytes(), time.Now()
		}
		return newest, nil
	}
	policy := "default-src 'none'; style-src '" + styleHash() + "'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		body, err := draw()
		if err != nil {
			http.Error(w, "the page cannot be drawn", http.StatusInternalServerError)
			return
		}
		h := w.Header()
		h.Set("Content-Type", "text/html; charset=utf-8")
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		w.Write(body)
	})
}

// styleHash returns the source expression that allows the page's own style and no other.
func styleHash() string {
	_, style, _ := strings.Cut(source, "<style>")
	style, _, _ = strings.Cut(style, "</style>")
	sum := sha256.Sum256([]byte(style))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}
