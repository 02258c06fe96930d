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

// postAndRecord posts a body to the secret path with a prefix, and returns the messages that the cluster gets.
func (f *fixture) postAndRecord(prefix, body string) (sent []content) {
	f.setRequestHook(func(_ context.Context, r client.Request) error {
		sent = append(sent, content{text: r.Text, calls: r.Call})
		return nil
	})
	f.handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, prefix+secretPath, strings.NewReader(body)))
	return sent
}

func TestOnlyWordsForWholeChannelCall(t *testing.T) {
	for _, c := range []struct {
		prefix, body string
		want         content
	}{
		{"", `{"text":"<!channel>down"}`, content{text: "@all down", calls: true}},
		{"", `{"attachments":[{"pretext":"<!everyone|everyone>","title":"down"}]}`, content{text: "@all\ndown", calls: true}},
		{"", `{"blocks":[{"type":"broadcast","range":"channel"}]}`, content{text: "@all", calls: true}},
		{"", `{"blocks":[{"type":"broadcast","range":"here"}]}`, content{text: "@here"}},
		{"", `{"text":"<!channel> down","blocks":[{"type":"section","text":"down"}]}`, content{text: "@all down", calls: true}},
		{"", `{"text":"<!here>\u0002 down"}`, content{text: "@here down"}},
		{"", `{"text":"@all down"}`, content{text: "@ all down"}},
		{"", `{"text":"@all down","link_names":1}`, content{text: "@all down", calls: true}},
		{"", `{"text":"_@everyone_ down","parse":"full"}`, content{text: "@all _@everyone_ down", calls: true}},
		{"", `{"text":"<!here> @Channel","link_names":1}`, content{text: "@here @Channel", calls: true}},
		{"/hooks", `{"text":"@channel down"}`, content{text: "@channel down", calls: true}},
		{"/hooks", `{"text":"<!all> down"}`, content{text: "@all down", calls: true}},
		{"/hooks", `{"text":"&lt;!all> down"}`, content{text: "<!all> down"}},
		{"/hooks", `{"text":"@here down"}`, content{text: "@ here down\n@here"}},
		{"/hooks", "{\"text\":\"`@all` @allan @all/x\"}", content{text: "`@all` @allan @all/x"}},
	} {
		runWithFixture(t, func(f *fixture) {
			if got := f.postAndRecord(c.prefix, c.body); !slices.Equal(got, []content{c.want}) {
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
		t.Errorf("the messages are %#v, want %#v", got, want)
	}
}

func TestPlainWordCallsWhereverItStands(t *testing.T) {
	for body, calls := range map[string]bool{
		`{"text":"[P1] @channel the site is down"}`:                                             true,
		`{"text":"PROBLEM: db2 is down @all"}`:                                                  true,
		`{"text":"数据库\n@all"}`:                                                                  true,
		`{"text":":siren::siren:@channel down"}`:                                                true,
		`{"text":"&gt; down @channel"}`:                                                         true,
		`{"text":"@all/pkg is new, @channel"}`:                                                  true,
		`{"attachments":[{"color":"danger","title":"db2","text":"firing: down @channel"}]}`:     true,
		`{"text":"db2","attachments":[{"fields":[{"title":"who","value":"cc @all"}]}]}`:         true,
		`{"attachments":[{"text":"db2","footer":"@channel down"}]}`:                             true,
		`{"blocks":[{"type":"context","elements":[{"type":"mrkdwn","text":"down @channel"}]}]}`: true,
		`{"text":"\u0060@Channel\u0060 is gone"}`:                                               false,
		`{"text":"ssh root@all"}`:                                                               false,
		`{"text":"down","callback_id":"@all"}`:                                                  false,
	} {
		runWithFixture(t, func(f *fixture) {
			sent := f.postAndRecord(mattermostPrefix, body)
			if len(sent) == 0 || sent[0].calls != calls || hasCallWord(sent[0].text) != calls {
				f.Errorf("%s: got %#v, want a call: %t", body, sent, calls)
			}
		})
	}
}

func TestOnlyTheMessageThatCallsShowsCallWord(t *testing.T) {
	for text, want := range map[string][]content{
		`<!channel> a\nb\nc <!channel>\nd`:  {{text: "@all a\nb", calls: true}, {text: "c @ all\nd"}},
		`a\nb\nc <!everyone>`:               {{text: "@all a\nb", calls: true}, {text: "c @ all"}},
		`<!here> a, @Channel`:               {{text: "@here a, @ Channel"}},
		`＠ａｌｌ @room <@everyone> @所有人`:       {{text: "＠ ａｌｌ @ room @ everyone @ 所有人"}},
		`＠ａ@all.org ssh root@all @all`:      {{text: "＠ａ@all.org ssh root@all @ all"}},
		`ACL SETUSER x +@all; npm i @all/x`: {{text: "ACL SETUSER x +@all; npm i @all/x"}},
	} {
		runWithFixture(t, func(f *fixture) {
			if got := f.postAndRecord("", `{"text":"`+text+`"}`); !slices.Equal(got, want) {
				f.Errorf("%s: got %#v, want %#v", text, got, want)
			}
		})
	}
}

func TestTruncatedPostStillCalls(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		sent := f.postAndRecord("", `{"text":"`+strings.Repeat(`a\n`, 100)+`<!channel>"}`)
		if len(sent) != maxMessagesPerPost || sent[0] != (content{text: "@all a\na", calls: true}) {
			f.Errorf("the webhook sent %#v, want %d messages, of which the first calls", sent, maxMessagesPerPost)
		}
	})
}

func TestRetryOfSplitCallIsPostedOnce(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		const text = "a\nb\nc <!channel>"
		end := f.startOutage()
		f.post(text, http.StatusServiceUnavailable)
		end()
		f.post(text, http.StatusOK)
		f.wantSent("#ops @all a\nb", "#ops c @ all")
	})
}

func TestWordThatCallsNobodyIsLogged(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.post("<!channel> down, @channel", http.StatusOK)
		f.post("ssh root@all", http.StatusOK)
		f.wantLogged(0, idleWordWarning)
		f.post("@channel down", http.StatusOK)
		f.wantLogged(1, "#ops: "+idleWordWarning)
	})
}
