package webhook

import (
	"encoding/json"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

const multipartType = "multipart/form-data; boundary=b"

// multipartBody returns a multipart form with an unrelated field followed by the "payload" field. The header argument
// is appended to the payload field's Content-Disposition line.
func multipartBody(header, value string) string {
	const field = "--b\r\nContent-Disposition: form-data; name="
	return field + "other\r\n\r\n{}\r\n" + field + `"payload"` + header + "\r\n\r\n" + value + "\r\n--b--\r\n"
}

func TestAllBodyEncodingsYieldSameText(t *testing.T) {
	for _, c := range []struct{ charset, text, want string }{
		{"", "a\nb\r\nc\td \x1b[31me\x1b[0m", "a\nb\nc\td e"},
		{"", `\"a` + "\n" + `\\`, "\"a\n\\"},
		{"", "1+1; 100% &payload=x", "1+1; 100% &payload=x"},
		{"", `\ud83d\uDD25 \udd25 \ud55c \ud83d`, `🔥 \udd25 한 \ud83d`},
		{"", `C:\reports and C:\temp on C:\ and \\srv\backup`, `C:\reports and C:\temp on C:\ and \\srv\backup`},
		{"", `C:\ is full\nalice: see http:\/\/z`, "C:\\ is full\nalice: see http://z"},
		{"", `\"C:\users\ren\u00e9\"`, `"C:\users\rené"`},
		{"", `C:\temp\`, `C:\temp\`},
		{"", `C:\\ is full:\nnow`, "C:\\ is full:\nnow"},
		{"iso-8859-1", "Größe", "Größe"},
		{"utf-16", "Größe", "Größe"},
		{"gbk", "Größe", "Größe"},
		{"", "Gr\xf6\xdfe", "Gr\ufffd\ufffde" + invalidBytesNote},
		{"iso-8859-1", "Gr\xf6\xdfe", "Gr\ufffd\ufffde" + invalidBytesNote},
		{"shift_jis", "\x95\x5c", "\ufffd\\" + invalidBytesNote}, // the second byte equals an ASCII backslash
		{"utf-8", "Grö\xc3", "Grö\ufffd" + invalidBytesNote},
		{"", "a\x00b", "a\ufffdb" + invalidBytesNote},
	} {
		message, label := "{\n\t\"text\": \""+c.text+"\"\n}\n", `; charset="`+c.charset+`"`
		for _, post := range []struct{ body, contentType string }{
			{message, "application/json" + label},
			{message, multipartType + label},
			{"payload=" + url.QueryEscape(message), multipartType + label},
			{"payload=;&payload=" + url.QueryEscape(message), "application/x-www-form-urlencoded" + label},
			{"payload=" + message, "application/x-www-form-urlencoded" + label},
			{"a=b&payload=" + strings.ReplaceAll(url.QueryEscape(message), "%3B", ";"), "application/x-www-form-urlencoded" + label},
			{multipartBody("", message), multipartType + label},
			{multipartBody("; filename=a.json\r\nContent-Type: application/json"+label, message), multipartType},
		} {
			if got, err := readBody(post.body, post.contentType); got != c.want || err != nil {
				t.Errorf("%q: got %q, %v; want %q", post, got, err, c.want)
			}
		}
	}
}

func TestMalformedBodiesAreRefusedWithReason(t *testing.T) {
	for _, c := range []struct{ body, contentType, want string }{
		{"", "", "JSON object"},
		{"--b--\r\n", multipartType, "JSON object"},
		{strings.TrimSuffix(multipartBody("", `{"text":"a"}`), "--b--\r\n"), multipartType, "incomplete"},
		{`payload={"text":"100% "full""}`, "", "invalid character 'f'"},
		{`{"text":"a\`, "", "invalid"},
		{`{"text":"a","blocks":[` + strings.Repeat("{},", maxJSONValues/2) + "{}]}", "", "values"},
	} {
		if _, err := readBody(c.body, c.contentType); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.60q: got %v, want %q", c.body, err, c.want)
		}
	}
}

func FuzzPayload(f *testing.F) {
	f.Add(grafana, "")
	f.Add(`{"text":"\\\"\ud83d\udd25 <@a>:x:"}`, "")
	f.Add(multipartBody("", alertmanager), multipartType+"; charset=gbk")
	f.Fuzz(func(t *testing.T, body, contentType string) {
		if text, _ := readBody(body, contentType); !utf8.ValidString(text) || strings.ContainsAny(text, hereMarker+mentionDelim) {
			t.Errorf("the text is %q", text)
		}
		var got, want any
		if json.Unmarshal([]byte(body), &want) != nil {
			return
		}
		escaped, _ := escapeStrings([]byte(body), completeEscape)
		again, _ := json.Marshal(want)
		if json.Unmarshal(escaped, &got) != nil || !reflect.DeepEqual(got, want) && !strings.ContainsRune(string(again), utf8.RuneError) {
			t.Errorf("valid JSON has become %q", escaped)
		}
	})
}
