package monitor

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"html/template"
	"net/http"
	"strings"
	"sync"
	"time"

	"moniker/sshfront/chat/calls/pushstate"
)

// pageCacheTTL is how long a rendered page is reused, so that the rendering cost does not grow with the number of
// readers.
const pageCacheTTL = time.Second

// pageView holds the data that the status page shows.
type pageView struct {
	Self        string // the node that serves the page
	Leader      string // empty if no leader is known
	Quorum      bool
	Up, Voters  int    // number of reachable voters, and total number of voters
	Sessions    string // number of sessions in the cluster
	Lines       string // messages per second in the cluster
	Nodes       []pageNodeRow
	NamesHidden bool
	Names       []pageNickRow
	More        bool // there are more nicknames than the page lists

	LoginsSuspended bool
}

// pageNodeRow is a row of the table of nodes.
type pageNodeRow struct {
	Name, State       string
	Up, Voter         bool
	Sessions, Applied string
	Release           string
	Archive           string // number of archived messages, or a description of the archive's problem
	ArchiveIsUnwell   bool
	Push              pushstate.State // unknown for a non-voter
}

// pageNickRow is a row in the table of nicknames.
type pageNickRow struct{ Name, State, Nodes, Left string }

// pageHandler serves the status page. It calls getView at most once a second, and never concurrently.
func pageHandler(getView func() pageView) http.Handler {
	tmpl := template.Must(template.New("page").Parse(pageTemplate))
	var mu sync.Mutex
	var cached []byte
	var cachedAt time.Time
	render := func() ([]byte, error) {
		mu.Lock()
		defer mu.Unlock()
		if cached == nil || time.Since(cachedAt) >= pageCacheTTL {
			var out bytes.Buffer
			if err := tmpl.Execute(&out, getView()); err != nil {
				return nil, err
			}
			cached, cachedAt = out.Bytes(), time.Now()
		}
		return cached, nil
	}
	policy := "default-src 'none'; style-src '" + styleHash() + "'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		body, err := render()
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

// styleHash returns the Content-Security-Policy hash source that allows only the page's inline style sheet.
func styleHash() string {
	_, style, _ := strings.Cut(pageTemplate, "<style>")
	style, _, _ = strings.Cut(style, "</style>")
	sum := sha256.Sum256([]byte(style))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}
