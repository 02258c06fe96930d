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
		{"", `{"text":"<!channel>down"}`, content{"@here down", true}},
		{"", `{"attachments":[{"pretext":"<!everyone|everyone>","title":"down"}]}`, content{"@here\ndown", true}},
		{"", `{"blocks":[{"type":"broadcast","range":"channel"}]}`, content{"@here", true}},
		{"", `{"blocks":[{"type":"broadcast","range":"here"}]}`, content{"@here", false}},
		{"", `{"text":"<!channel> down","blocks":[{"type":"section","text":"down"}]}`, content{"down\n@here", true}},
		{"", `{"text":"<!here>\u0002 down"}`, content{"@here down", false}},
		{"", `{"text":"@all down"}`, content{"@all down", false}},
		{"", `{"text":"@all down","link_names":1}`, content{"@all down\n@here", true}},
		{"", `{"text":"<!here> @Channel","link_names":1}`, content{"@here @Channel", true}},
		{"/hooks", `{"text":"@channel down"}`, content{"@channel down\n@here", true}},
		{"/hooks", `{"text":"<!all> down"}`, content{"@here down", true}},
		{"/hooks", `{"text":"&lt;!all> down"}`, content{"<!all> down", false}},
		{"/hooks", `{"text":"@here down"}`, content{"@ here down\n@here", false}},
		{"/hooks", "{\"text\":\"`@all` @allan @all/x\"}", content{"`@all` @allan @all/x", false}},
	} {
		runWithFixture(t, func(f *fixture) {
			var got content
			f.setRequestHook(func(_ context.Context, r client.Request) error {
				got = content{r.Text, r.Call}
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
	for _, c := range []content{{"a", false}, {"b", false}, {"c", true}, {"d", true}, {"e", false}, {"f\ng\nh\ni", true}} {
		q.add(c)
	}
	var got []content
	l := limits{text: 100, lines: 3}
	for m, ok := q.peekMessage(l); ok; m, ok = q.peekMessage(l) {
		got = append(got, m.content)
		q.markAccepted(m)
	}
	if want := []content{{"a", false}, {"b", false}, {"c\nd\ne", true}, {"f\ng\nh", true}, {"i", false}}; !slices.Equal(got, want) {
		t.Errorf("got %#v", got)
	}
}
