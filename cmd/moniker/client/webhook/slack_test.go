package webhook

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"moniker/sshfront/text/match"
)

// These sample bodies have the fields that Alertmanager, Grafana and GitLab send.
const (
	alertmanager = `{"channel":"#builds","username":"Alertmanager","attachments":[{"title":"[FIRING:1] DiskFull (db1)",
		"title_link":"http://am:9093/#/alerts?receiver=chat","text":"free \u003c 5% and load \u003e 3\n",
		"fallback":"[FIRING:1] DiskFull (db1) | http://am:9093/#/alerts?receiver=chat","callback_id":"","footer":"","color":"danger",
		"actions":[{"type":"button","text":"Runbook","url":"https://wiki/disk"}],"mrkdwn_in":["fallback","pretext","text"]}]}`
	grafana = `{"username":"Grafana","attachments":[{"title":"[FIRING:1] CPU","title_link":"http://grafana/alerting/list",
		"text":"**Firing**\n\nValue: B=22\nLabels:\n - alertname = CPU\n","image_url":"http://grafana/1.png","fallback":"[FIRING:1] CPU",
		"footer":"Grafana v10.4.0","footer_icon":"https://grafana.com/static/assets/img/fav32.png","color":"#D63232","ts":1700000000,
		"pretext":"<!channel|channel> <!subteam^S1> <@U1>","mrkdwn_in":["pretext"]}]}`
	gitlab = `{"text":"","attachments":[{"fallback":"Pipeline failed","color":"danger","author_name":"Ann (ann)","author_icon":null,
		"title":"Pipeline #12 has failed in 01:05","title_link":"https://git/p/-/pipelines/12/failures","fields":[
		{"title":"Branch","value":"<https://git/p/-/commits/main|main>","short":true},
		{"title":"Failed job","value":"<https://git/p/-/jobs/7|test>","short":true}],"footer":"p","footer_icon":null,"ts":1700000000}]}`
)

func TestSlackPayloadsAreRenderedAsPlainText(t *testing.T) {
	for name, c := range map[string]struct{ body, want string }{
		"Alertmanager": {alertmanager, "[red] [FIRING:1] DiskFull (db1) (http://am:9093/#/alerts?receiver=chat)\nfree < 5% and load > 3\nRunbook (https://wiki/disk)"},
		"Grafana": {grafana, "[red] @all @S1 @U1\n[FIRING:1] CPU (http://grafana/alerting/list)\n**Firing**\n\nValue: B=22\nLabels:\n - alertname = CPU\n" +
			"http://grafana/1.png\nGrafana v10.4.0\n[from/Grafana]"},
		"GitLab": {"payload=" + url.QueryEscape(gitlab), "[red] Ann (ann)\nPipeline #12 has failed in 01:05 (https://git/p/-/pipelines/12/failures)\n" +
			"Branch: main (https://git/p/-/commits/main)\nFailed job: test (https://git/p/-/jobs/7)\np"},
		"blocks": {`{"text":"fallback","blocks":[{"type":"header","text":{"type":"plain_text","text":"A &amp; <!here>"}},{"type":"divider"},
			{"type":"section","text":{"type":"mrkdwn","text":"*b*"},"fields":[{"type":"mrkdwn","text":"c"}],
				"accessory":{"type":"image","image_url":"http://i","alt_text":"d"}},
			{"type":"context","elements":[{"type":"mrkdwn","text":"e"},{"type":"plain_text","text":"f"}]},
			{"type":"actions","elements":[{"type":"button","text":{"type":"plain_text","text":"g"},"url":"http://g"},{"type":"button","text":"no"}]},
			{"type":"markdown","text":"[h](http://h)"}]}`, "A & <!here>\n*b*\nc\nd (http://i)\ne f\ng (http://g)\n[h](http://h)\nfallback"},
		"rich text": {`{"blocks":[{"type":"rich_text","elements":[{"type":"rich_text_section","elements":[{"type":"broadcast","range":"here"},
			{"type":"text","text":" see "},{"type":"link","url":"http://a"},{"type":"text","text":" "},{"type":"emoji","name":"fire"}]},
			{"type":"rich_text_list","elements":[{"type":"rich_text_section","elements":[{"type":"text","text":"1"}]},
			{"type":"rich_text_section","elements":[{"type":"user","user_id":"U2"}]}]}]}]}`, "@here see http://a 🔥\n- 1\n- @U2"},
		"blocks without text": {`{"text":"a","blocks":[{"type":"divider"}]}`, "a"},
		"only a fallback":     {`{"attachments":[{"fallback":"a","color":"good"}]}`, "[green] a"},
		"wrong types": {`{"text":null,"channel":7,"blocks":"","attachments":{"fields":[null,{"title":"n","value":12345678901234567890},{"value":true}]}}`,
			"n: 12345678901234567890\ntrue"},
		"references": {`{"text":"<http://a?b&amp;c> <mailto:x@y|x@y> <#C1|ops> <@U1|ann> <!date^1^{date}|Monday> &lt;!here&gt; &amp;lt;"}`,
			"http://a?b&c x@y #ops @ann Monday <!here> &lt;"},
		"other links":   {`{"text":"<tel:+1555|On call> <sip:a@b> <db:5432|a>"}`, "On call (tel:+1555) sip:a@b <db:5432|a>"},
		"no references": {`{"text":"/quit <nil> <!DOCTYPE html> <a|b>"}`, "/quit <nil> <!DOCTYPE html> <a|b>"},
		"unasked @here": {`{"text":"@here\n＠HERE\n@\u200bhere\n<@here>\n<http://a|@here>\nbob@here.com"}`,
			"@ here\n＠ HERE\n@ here\n@ here\n@ here (http://a)\nbob@here.com"},
		"control sequences": {`{"text":"\u001b[31ma\u001b[0m\r\nb\u0000"}`, "a\nb\ufffd" + invalidBytesNote},
		"only a colour":     {`{"text":"a","attachments":[{"color":"good"},{"color":"#ccc"}]}`, "a\n[green]"},
		"emoji in blocks": {`{"blocks":[{"type":"plain_text","text":":x:"},{"type":"plain_text","text":":x:","emoji":false},
			{"type":"markdown","text":":x:"},{"type":"rich_text_preformatted","elements":[{"type":"text","text":":x:"}]}]}`, "❌\n:x:\n❌\n:x:"},
		"mentions in rich text": {`{"blocks":[{"type":"rich_text_section","elements":[{"type":"broadcast"},{"type":"text","text":"a"},
			{"type":"user","user_id":"U2"}]}]}`, "@here a @U2"},
		"BOM":                             {"\ufeff{\"text\":\"a\"}\r\n", "a"},
		"UTF-16":                          {"\xff\xfe" + strings.Join(strings.Split(`{"text":"a"}`, ""), "\x00") + "\x00", "a"},
		"damaged UTF-16":                  {"\xff\xfe" + strings.Join(strings.Split(`{"text":"a`, ""), "\x00") + "\x00\x00\xd8b\x00\"\x00}\x00", "a\ufffdb" + invalidBytesNote},
		"unencoded form with more fields": {`a=b&payload={"text":"date +%F %2F"}&c=d`, "date +%F %2F"},
		"blank before raw JSON":           {`a=b&payload= {"text":"1+1"}`, "1+1"},
		"form with raw quotes":            {`payload=%7B"text"%3A"disk+full"%7D`, "disk full"},
		"unencoded form":                  {`payload={"text":"1+1 & 100%"}`, "1+1 & 100%"},
	} {
		if got, err := readBody(c.body, ""); got != c.want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func renderSlackText(t *testing.T, text string) string {
	t.Helper()
	got, err := readBody(`{"text":"`+text+`"}`, "")
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestMentionsAreSeparatedFromAdjacentWords(t *testing.T) {
	for text, want := range map[string]string{
		"<!channel>Disk full":             "@all Disk full",
		"full<!here>":                     "full @here",
		"<!here>: a (<!here>), *<!here>*": "@here: a (@here), *@here*",
		"<@ann><@bob>,<@cy>see<#C1|ops>":  "@ann @bob, @cy see #ops",
		"<@here>x a\x01b":                 "@ here x ab",
	} {
		if got := renderSlackText(t, text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	neighbours := []string{"", "a", "7", "-a", ".a", "_", "磁盘", "http://a/", "<http://a>", "a.org/", "@a.org", ":/a", "'t", ":x:", "<!here>", "`"}
	for _, before := range neighbours {
		for _, after := range neighbours {
			search := match.MentionSearch{Nick: "here", NeedsSign: true}
			if got := renderSlackText(t, before+"<!here>"+after); !search.In(got, true, nil) {
				t.Errorf("%q does not alert the room", got)
			}
		}
	}
}

func TestEmojiCodesAreReplacedOnlyInProse(t *testing.T) {
	for _, kept := range []string{
		"http://a/?q=:fire:&r=(:x:)", "2001:db8:a:b:100:abc:de:1", "[fe80::a:b]:100", "::a:b", "2001:db8:a::/48", "de:ab:cd:ab:cd:de",
		"10:30:15", "1:100:1", "`a :x: b`", "```a\n:x:\nb```", "```go\n:x:\n```", "std::x::y", "root:x:0", ":no_such_code:", "a ` b",
		"job:up:sum", "job_:up:_sum", "{{job}}:up:{{op}}", "服务:up:总", "arn:aws:kms:*:*:key:*", "${Account}:secret:${Name}",
		"**:**:ab:**", "...:ab:...", ":a::1", "[::1]:1234: refused", "listen tcp :1234: bind", "<stdin>:100: error", "*:100:*",
		"grep ':x:' /etc/passwd", "(:x:)", ":x::fire:",
	} {
		if got, want := renderSlackText(t, ":white_check_mark: "+kept+" <http://b|:x: :fire:>"), "✅ "+kept+" ❌ 🔥 (http://b)"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEmojiCodesNextToMentionsOrCodeAreReplaced(t *testing.T) {
	const text, want = "<!here>:x: :x:`a`", "@here❌ ❌`a`"
	if got := renderSlackText(t, text); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCommandsKeepTheirCharacters(t *testing.T) {
	for _, kept := range []string{
		"cmd <in >out", "cmd <in |sort >out 2>&1", "Map<String, List<String>>", "cat <<EOF >>log", "ssh <user>@<host>", "List<@NonNull String>",
		"a && b &", "http://a/?b=1&lt=2&amp", "rm -rf *cache* __init__ ~a~", "date +%F%20", "scp a root@here.example:",
		"tr -d [:x:]", "ls *:fire:*",
	} {
		if got := renderSlackText(t, kept); got != kept {
			t.Errorf("got %q, want %q", got, kept)
		}
	}
}

func TestLongTextIsSplitAtLineEnds(t *testing.T) {
	for text, want := range map[string]string{
		"aaa\nbbb bb\ncc": "aaa|bbb bb|cc",
		"a\nb\nc\n\n\nd":  "a\nb|c|d",
		"aaaa bbbb":       "aaaa|bbbb",
		"äääääääääää":     "ääääääää|äää",
		"aaaaaaaa":        "aaaaaaaa",
	} {
		if got := strings.Join(limits{8, 2}.split(text), "|"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestTruncatedPostReportsOmittedCharacterCount(t *testing.T) {
	for _, text := range []string{strings.Repeat("ä", 5000), strings.Repeat("ä\n", 5000)} {
		got := limits{100, 10}.split(text)
		for _, m := range got {
			if utf8.RuneCountInString(m) > 100 || strings.Count(m, "\n") >= 10 {
				t.Errorf("%q is too long", m)
			}
		}
		sent := strings.Count(strings.Join(got, ""), "ä")
		note := fmt.Sprintf(truncationFormat, (5000-sent)*utf8.RuneCountInString(text)/5000)
		if len(got) != maxMessagesPerPost || !strings.HasSuffix(got[maxMessagesPerPost-1], note) {
			t.Errorf("got %q, want %d messages and %q", got, maxMessagesPerPost, note)
		}
	}
}
