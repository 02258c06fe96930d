package monitor

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func getPage(t *testing.T, getView func() pageView) (header func(string) string, body string) {
	t.Helper()
	w := httptest.NewRecorder()
	pageHandler(getView).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
	if w.Code != 200 {
		t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	return w.Header().Get, w.Body.String()
}

func TestUserTextIsHTMLEscaped(t *testing.T) {
	const evil = `<script>alert(1)</script><img src=x onerror="x">'"&`
	_, body := getPage(t, func() pageView {
		return pageView{
			Self: evil, Leader: evil, Sessions: evil, Lines: evil,
			Nodes: []pageNodeRow{{Name: evil, State: evil, Sessions: evil, Applied: evil, Release: evil}},
			Names: []pageNickRow{{Name: evil, State: evil, Nodes: evil, Left: evil}},
		}
	})
	if strings.Contains(body, "<script") || strings.Contains(body, "<img") {
		t.Errorf("a text became HTML:\n%s", body)
	}
	const shown = "&lt;script&gt;alert(1)&lt;/script&gt;"
	if n := strings.Count(body, shown); n != 14 { // without a quorum, the title omits the leader
		t.Errorf("%d of 14 texts are shown:\n%s", n, body)
	}
}

func TestCSPAllowsOnlyOwnInlineStyle(t *testing.T) {
	header, body := getPage(t, func() pageView { return pageView{} })
	_, style, _ := strings.Cut(body, "<style>")
	style, _, found := strings.Cut(style, "</style>")
	sum := sha256.Sum256([]byte(style))
	want := "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'; "
	if policy := header("Content-Security-Policy"); !found || !strings.HasPrefix(policy, want) {
		t.Errorf("the policy is %s\nwant %s...", policy, want)
	}
	for _, loads := range []string{"src=", "href=", "url(", "@import", "style=", "<script", "<form"} {
		if strings.Contains(body, loads) {
			t.Errorf("the page has %s", loads)
		}
	}
}

func TestHiddenNicknamesAreOmitted(t *testing.T) {
	v := pageView{NamesHidden: true, Names: []pageNickRow{{Name: "alice"}}}
	if _, body := getPage(t, func() pageView { return v }); strings.Contains(body, "alice") || !strings.Contains(body, "setting set page.names 1") {
		t.Errorf("hidden names:\n%s", body)
	}
	v.NamesHidden = false
	if _, body := getPage(t, func() pageView { return v }); !strings.Contains(body, "alice") {
		t.Errorf("shown names:\n%s", body)
	}
}

func TestPageIsRenderedAtMostOncePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		h := pageHandler(func() pageView { calls++; return pageView{} })
		read := func() {
			for range 5 {
				h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
			}
		}
		read()
		if calls != 1 {
			t.Errorf("%d looks for 5 readers", calls)
		}
		time.Sleep(pageCacheTTL) // virtual time
		read()
		if calls != 2 {
			t.Errorf("%d looks in 2 seconds", calls)
		}
	})
}
