package bot

import (
	"encoding/binary"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"pgregory.net/rapid"

	"moniker/fsm/bot"
)

func TestParserTruncatesOversizedBotCommandList(t *testing.T) {
	for sent, want := range map[int]int{1: 1, bot.MaxCommands: bot.MaxCommands, 40_000: bot.MaxCommands + 1} {
		in := parseRequest([]byte(`{"do":"offer","commands":[{"name":"a"}` + strings.Repeat(",{}", sent-1) + `]}`))
		if got := in.request.Commands; in.err != nil || len(got) != want || got[0].Name != "a" {
			t.Errorf("of %d commands, %d are decoded: %v", sent, len(got), in.err)
		}
	}
	if in := parseRequest([]byte(`{"do":"offer","commands":[7]}`)); in.err == nil {
		t.Errorf("a number is taken for a command: %+v", in.request)
	}
}

func TestEmptyLinesCountAgainstTheRateLimit(t *testing.T) {
	r := newRequestReader(strings.NewReader(strings.Repeat("\n", 3*maxLine+10) + `{"do":"say"}`))
	blanks := 0
	in, _ := r.next()
	for ; in.blank; in, _ = r.next() {
		blanks++
	}
	if blanks != 3 || in.request.Do != doSay {
		t.Errorf("%d lines are counted before %+v", blanks, in)
	}
}

func TestRequestParsingToleratesEncodingsAndLineEndings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var want []request
		saved := ""
		for _, text := range rapid.SliceOfN(rapid.StringMatching(`[a-z äß漢🎉"\n]{1,20}`), 1, 4).Draw(t, "texts") {
			want = append(want, request{Do: doSay, Room: "#ops", Text: text})
			quoted, _ := json.Marshal(text)
			saved += rapid.SampledFrom([]string{"", "\ufeff", " \t"}).Draw(t, "start") +
				`{"do":"say","room":"#ops` + rapid.SampledFrom([]string{"", " ", `\r`, `\n`}).Draw(t, "after the room") + `","text":` + string(quoted) + "}" +
				rapid.SampledFrom([]string{"\n", "\r\n", "\r\r\n", " \n\n"}).Draw(t, "end")
		}
		if order := rapid.SampledFrom([]binary.ByteOrder{nil, binary.LittleEndian, binary.BigEndian}).Draw(t, "UTF-16"); order != nil {
			wide, _ := binary.Append(nil, order, utf16.Encode([]rune("\ufeff"+saved)))
			saved = string(wide)
		}
		r := newRequestReader(iotest.HalfReader(iotest.DataErrReader(strings.NewReader(saved))))
		var got []request
		for in, ok := r.next(); ok; in, ok = r.next() {
			got = append(got, in.request)
			if in.err != nil {
				t.Fatal(in.err)
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%q is read as %+v", saved, got)
		}
	})
}

func TestParseErrorsIdentifyFieldOrCause(t *testing.T) {
	for line, want := range map[string]string{
		`{`:                         "The line ends before its object does. " + oneObjectHint,
		`"do": "say",`:              "The line is not an object. " + oneObjectHint,
		`[{"do":"say"}]`:            "The line is not an object. " + oneObjectHint,
		`{"do":"say"}{"do":"say"}`:  "The line has more after its object. " + oneObjectHint,
		`{'do':'say'}`:              "The line is not JSON from byte 2 on: `'do':'say'}`.",
		`{“do”:“say”}`:              "The line is not JSON from byte 2 on: `“do”:“say”}`.",
		`{"text":"C:\users"}`:       "The line is not JSON from byte 12 on: `\\users\"}`.",
		"{\"text\":\"a\tb\"}":       `Byte 11 of the line is a control character, which JSON writes as \u0009.`,
		"{\"text\":\"caf\xe9\"}":    "The line is not UTF-8 text.",
		"{\x00}\x00":                "The line has zero bytes. Send UTF-8, or UTF-16 with a byte-order mark.",
		`{"text":42}`:               "The field text must be a string.",
		`{"room":["a","b"]}`:        "The field room must be a string.",
		`{"emote":"true"}`:          "The field emote must be true or false, without quotes.",
		`{"version":"one"}`:         "The field version must be a number.",
		`{"after":1042}`:            `The field after must be the id of an event, such as "1042-1".`,
		`{"commands":{"name":"a"}}`: "The field commands must be a list of objects.",
		`{"commands":["a"]}`:        "The field commands must be a list of objects.",
		`{"commands":[{"help":7}]}`: "The field help must be a string.",
		`{"room":"#a","room":"#b"}`: "The field room is given twice with different values.",
		`{"id":true}`:               "The field id must be a string or a number.",
	} {
		if in := parseRequest([]byte(line)); in.err == nil || in.err.Error() != want {
			t.Errorf("%s: %v", line, in.err)
		}
	}
	if in := parseRequest([]byte(`{"text":42,"id":"late"}`)); in.request.ID.text != "late" {
		t.Errorf("the refusal cannot name its request: %+v", in)
	}
}

func TestIgnoredFieldsAreRecorded(t *testing.T) {
	for line, want := range map[string][]string{
		`{"do":"say","channel":"#ops","message":"hi"}`:                        {"channel", "message"},
		`{"do":"say","room":"#ops","to_owner":"SHA256:a","text":"hi"}`:        {"to_owner"},
		`{"do":"hello","version":1,"room":"#ops"}`:                            {"room"},
		`{"do":"offer","commands":[{"name":"a","about":"b"},{"about":"c"}]}`:  {"about"},
		`{"Do":"say","To":"al","toOwner":"SHA256:a","TEXT":"hi","to":"al"}`:   nil,
		`{"do":"join","room":"#ops","text":"","emote":false,"commands":null}`: nil,
	} {
		if in := parseRequest([]byte(line)); in.err != nil || !slices.Equal(in.request.ignored, want) {
			t.Errorf("%s: %q, %v", line, in.request.ignored, in.err)
		}
	}
}
