package webhook

import (
	"fmt"
	"strings"
	"testing"

	"moniker/sshfront/text/match"
)

const headerBlock = `{"type":"header","text":"*Build* <http://b|12> failed"}`

// Users anchor filters on the main text, so it must not change.
var supplementCases = []struct{ body, main, supplement string }{
	{`{"text":"@channel a","link_names":true}`, "@channel a", ""},
	{`{"attachments":[{"text":"@here a"}],"link_names":1}`, "@ here a", "\n@here"},
	{`{"text":"@everyone","parse":"full"}`, "@everyone", ""},
	{`{"text":"<!here> @channel","link_names":true}`, "@here @channel", ""},
	{`{"text":"@channel a","link_names":false}`, "@channel a", ""},
	{"{\"text\":\"channel a@channel.org `@channel`\",\"link_names\":true}", "channel a@channel.org `@channel`", ""},
	{`{"text":"web77 exit","username":"web7"}`, "web77 exit", "\n[from/web7]"},
	{`{"text":"Web7: exit","username":"web7"}`, "Web7: exit", "\n[from/web7]"},
	{`{"text":"was red","color":"danger"}`, "was red", "\n[red]"},
	{`{"text":"(@here...)","link_names":true}`, "(@ here...)", "\n@here"},
	{"{\"text\":\"@channel/a @channel.io ```b\\n@channel```\",\"link_names\":true}", "@channel/a @channel.io ```b\n@channel```", ""},
	{`{"text":"a","blocks":[{"type":"actions","elements":[{"type":"static_select","initial_option":{"text":"alice"}},{"type":"overflow"}]}]}`, "a", ""},
	{"{\"text\":\"\xf6\",\"username\":\"web7\"}", "\ufffd" + invalidBytesNote, "\n[from/web7]"},
	{`{"pretext":"PROBLEM","text":"db3","color":"danger","fields":[{"title":"load","value":9}]}`, "db3", "\n[red] PROBLEM\nload: 9"},
	{`{"text":"a","fallback":"b","blocks":"[]","attachments":false}`, "a", ""},
	{`{"title":"a","message":"b","fields":{"host":"c"}}`, "", ""},
	{`{"title":"a","blocks":[{"type":"video","video_url":"http://v"}]}`, "", "a\nhttp://v"},
	{`{"attachments":[{"text":"a","actions":[{"integration":{"url":"http://secret"},"options":[{"text":"alice"}]}]}]}`, "a", ""},
	{`{"text":"http://x/?q=@channel","link_names":true}`, "http://x/?q=@channel", ""},
	{`{"text":"_@channel_","link_names":true}`, "_@channel_", ""},
	{`{"pretext":"a"}`, "", "a"},
	{`{"title":"a","message":"b","color":"danger"}`, "", ""},
	{`{"username":"a"}`, "", ""},
	{`{"text":"Build 12 failed.","blocks":[` + headerBlock + `]}`, "*Build* 12 (http://b) failed", ""},
	{`{"text":"<!here> Build 12 failed","blocks":[` + headerBlock + `]}`, "*Build* 12 (http://b) failed", "\n@here"},
	{`{"text":"<!here> on db1","blocks":[` + headerBlock + `]}`, "*Build* 12 (http://b) failed", "\n@here on db1"},
	{`{"text":"@here","blocks":[` + headerBlock + `]}`, "*Build* 12 (http://b) failed", "\n@ here"},
	{`{"text":"a","blocks":[{"type":"video","title":{"type":"plain_text","text":"b"},"alt_text":"b","video_url":"http://v","block_id":"c"}]}`, "a", "\nb\nhttp://v"},
	{`{"text":"a","blocks":[{"type":"file","external_id":"b"},{"type":"new","cards":[{"text":"c"}]}]}`, "a", "\n[file not shown]\nc"},
	{`{"text":"a","blocks":` + strings.Repeat(`{"elements":`, 3000) + `{"text":"deep"}` + strings.Repeat("}", 3001), "a", "\ndeep"},
	{`{"blocks":[{"type":"image","alt_text":"a","slack_file":{"url":"http://f"}},{"type":"context","elements":["b"]}]}`, "a", "\nhttp://f\nb"},
	{`{"attachments":[{"author_name":"a","author_link":"http://a","fields":[{"title":"b","value":["<!here>",1]}]}]}`, "a\nb", "\nb: [\"<!here>\",1]"},
}

func TestSupplementFollowsUnchangedMainText(t *testing.T) {
	for _, c := range supplementCases {
		if got, err := readBody(c.body, ""); got != c.main+c.supplement {
			t.Errorf("%.200s: got %q, %v; want %q", c.body, got, err, c.main+c.supplement)
		}
	}
}

func TestUsernameMentionsNoUser(t *testing.T) {
	for _, name := range []string{"@all", "@here", "@channel", "<!here>", "alice", "＠alice", "CI (Alice Smith)", "a:\nalice", "小青"} {
		got, _ := readBody(fmt.Sprintf(`{"text":"x","link_names":true,"username":%q}`, name), "")
		search := match.MentionSearch{Nick: "alice", OtherNicks: "all here channel 小青"}
		if !strings.HasPrefix(got, "x\n[from/") || search.In(got, true, func(nick string) bool { return nick == "alice" }) {
			t.Errorf("%q: got %q", name, got)
		}
	}
}

func TestTruncatedPostStillAlertsRoom(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.send(f.Context(), `{"link_names":true,"text":"@here`+strings.Repeat(`\na`, 100)+`"}`)
		if got := f.transcript(); !strings.HasSuffix(got, "left out]\n@here") {
			f.Errorf("the room has %q", got)
		}
	})
}
