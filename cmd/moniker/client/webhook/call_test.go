package webhook

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"moniker/sshfront/bot/client"
)

func TestOnlyWordsForWholeChannelCall(t *testing.T) {
	for _, c := range []struct {
		prefix, body string
		want         content
	}{
		{"", `{"text":"<!channel>down"}`, content{text: "@here down", calls: true}},
		{"", `{"attachments":[{"pretext":"<!everyone|everyone>","title":"down"}]}`, content{text: "@here\ndown", calls: true}},
		{"", `{"blocks":[{"type":"broadcast","range":"channel"}]}`, content{text: "@here", calls: true}},
		{"", `{"blocks":[{"type":"broadcast","range":"here"}]}`, content{text: "@here"}},
		{"", `{"text":"<!channel> down","blocks":[{"type":"section","text":"down"}]}`, content{text: "down\n@here", calls: true}},
		{"", `{"text":"<!here>\u0002 down"}`, content{text: "@here down"}},
		{"", `{"text":"@all down"}`, content{text: "@all down"}},
		{"", `{"text":"@all down","link_names":1}`, content{text: "@all down\n@here", calls: true}},
		{"", `{"text":"<!here> @Channel","link_names":1}`, content{text: "@here @Channel", calls: true}},
		{"/hooks", `{"text":"@channel down"}`, content{text: "@channel down\n@here", calls: true}},
		{"/hooks", `{"text":"<!all> down"}`, content{text: "@here down", calls: true}},
		{"/hooks", `{"text":"&lt;!all> down"}`, content{text: "<!all> down"}},
		{"/hooks", `{"text":"@here down"}`, content{text: "@ here down\n@here"}},
		{"/hooks", "{\"text\":\"`@all` @allan @all/x\"}", content{text: "`@all` @allan @all/x"}},
	} {
		runWithFixture(t, func(f *fixture) {
			var got content
			f.setRequestHook(func(_ context.Context, r client.Request) error {
				got = content{text: r.Text, calls: r.Call}
				return nil
			})
			f.handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, c.prefix+secretPath, strings.NewReader(c.body)))
			if got != c.want {
				f.Errorf("%s %s: got %#v, want %#v", c.prefix, c.body, got, c.want)
			}
		})
	}
}

func TestCallBeginsWithPostThatCalls(t *testing.T) {
	q := newQueue()
	for _, c := range []content{
		{text: "a"}, {text: "b"}, {text: "c", calls: true}, {text: "d", calls: true}, {text: "e"}, {text: "f\ng\nh\ni", calls: true},
	} {
		q.add(c)
	}
	var got []content
	l := limits{text: 100, lines: 3}
	for m, ok := q.peekMessage(l); ok; m, ok = q.peekMessage(l) {
		got = append(got, m.content)
		q.markAccepted(m)
	}
	want := []content{{text: "a"}, {text: "b"}, {text: "c\nd\ne", calls: true}, {text: "f\ng\nh", calls: true}, {text: "i"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %#v", got)
	}
}

func TestPlainWordCallsOnlyAtStartOfSendersText(t *testing.T) {
	const calls, late, neither = "calls", "late", "neither"
	for body, want := range map[string]string{
		`{"text":"@channel db down"}`:                                                           calls,
		`{"text":":fire: *@everyone* down"}`:                                                    calls,
		`{"attachments":[{"color":"danger","title":"db2","text":"@channel down"}]}`:             calls,
		`{"text":"db2","attachments":[{"fields":[{"title":"who","value":"@all down"}]}]}`:       calls,
		`{"text":"Replace @Channel <!channel>"}`:                                                calls,
		`{"text":"one\ntwo\nthree\nfour\nfive <!everyone>"}`:                                    calls,
		`{"text":"@all one\ntwo\n@all three\nfour\n@all five"}`:                                 calls,
		`{"text":"a1b2c3d Replace @Channel with an Emitter"}`:                                   late,
		`{"text":"数据库\n@all"}`:                                                                  late,
		`{"text":"@allan @all"}`:                                                                late,
		`{"text":"@all/pkg is new, @channel"}`:                                                  late,
		`{"text":":siren::siren:@channel down"}`:                                                calls,
		`{"text":":information_source: @channel down"}`:                                         calls,
		`{"blocks":[{"type":"section","text":{"type":"mrkdwn","text":"@channel down"}}]}`:       calls,
		`{"text":"\u0060@Channel\u0060 is gone, replace @Channel"}`:                             late,
		`{"blocks":[{"type":"context","elements":[{"type":"mrkdwn","text":"@channel down"}]}]}`: calls,
		`{"attachments":[{"text":"db2","footer":"@channel down"}]}`:                             calls,
		`{"text":":one: -> @channel down"}`:                                                     calls,
		`{"text":"&gt; @channel was a quote"}`:                                                  late,
		`{"text":"Replace @Channel now","callback_id":"@all"}`:                                  late,
		`{"text":"down","callback_id":"@all"}`:                                                  neither,
	} {
		runWithFixture(t, func(f *fixture) {
			callCount := 0
			f.setRequestHook(func(_ context.Context, r client.Request) error {
				if r.Call {
					callCount++
				}
				if want != calls && strings.Contains(r.Text, "@here") {
					f.Errorf("%s alerts the room with %q", body, r.Text)
				}
				return nil
			})
			answer := httptest.NewRecorder()
			f.handler.ServeHTTP(answer, httptest.NewRequest(http.MethodPost, mattermostPrefix+secretPath, strings.NewReader(body)))
			warning := answer.Header().Get("Moniker-Warning")
			if answer.Body.String() != "ok" || callCount != map[string]int{calls: 1}[want] || (warning == lateWordWarning) != (want == late) {
				f.Errorf("%s: want %s, got %d calls, the body %q and the warning %q", body, want, callCount, answer.Body, warning)
			}
			f.wantLogged(map[string]int{late: 1}[want], "#ops: "+lateWordWarning)
		})
	}
}
