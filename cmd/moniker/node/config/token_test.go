package config

import (
	"context"
	"encoding/binary"
	"io"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/test/support/cmdtest"
	"moniker/transport"
)

func tokenFromSeed(seed string) transport.JoinToken {
	token, _ := transport.NewJoinToken(strings.NewReader(strings.Repeat(seed, 40)))
	return token
}

func TestTokenIsExtractedFromSurroundingText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		token := tokenFromSeed(string(rapid.SliceOfN(rapid.Byte(), 1, 40).Draw(t, "seed")))
		text := rapid.SampledFrom([]string{
			"T", "T\n", " \tT \n\n", "T # from n1", "'T'", "Here it is: T.\n", "\x1b[1mT\x1b[0m\n", "T\nT\n",
			"T\nOne node can join with this token within 1h: moniker serve ... --join ADDR --token @FILE\nConnection to n1 closed.\n",
			"{\n  \"token\": \"T\",\n  \"role\": \"voter\"\n}\n",
		}).Draw(t, "form")
		text = strings.NewReplacer("T", token.Text(), "\n", rapid.SampledFrom([]string{"\n", "\r\n", "\r\r\n"}).Draw(t, "line end")).Replace(text)
		data := []byte(rapid.SampledFrom([]string{"", "\ufeff"}).Draw(t, "mark") + text)
		if rapid.Bool().Draw(t, "UTF-16") {
			data, _ = binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+text)))
		}
		if got, err := findToken(data, "FILE"); err != nil || got != token {
			t.Fatalf("%q: %v, %v", data, got, err)
		}
	})
}

func TestInvalidTokenInputGetsSpecificError(t *testing.T) {
	valid := tokenFromSeed("x").Text()
	for text, want := range map[string]string{
		"\n":                             "FILE is empty: the command that was to write the join token has failed.",
		"moniker: there is no leader.\n": "FILE has an error message in place of a join token.",
		"m\x00o\x00":                     "FILE has no join token: it is neither UTF-8 nor UTF-16 with a byte-order mark.",
		"hello\n":                        "FILE has no join token.",
		valid[:40] + "\n" + valid[40:]:   "the join token in FILE is mistyped or incomplete.",
		strings.Replace(valid, "eHh4", "eHhX", 1): "the join token in FILE is mistyped or incomplete.",
		valid + "\n" + tokenFromSeed("y").Text():  "FILE has more than one join token.",
		strings.Repeat("x", maxTokenFileSize+1):   "FILE is too large for a join token.",
	} {
		_, err := findToken([]byte(text), "FILE")
		cmdtest.WantError(t, err, cli.Failed, want)
	}
}

func TestReadingTokenFromStdinStopsOnCancel(t *testing.T) {
	in, silent := io.Pipe()
	defer silent.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	if _, err := ReadTokenFile(ctx, cmdio.Streams{In: in}, cmdio.StdinPath); err == nil {
		t.Error("there is no error")
	}
}

func TestTokenIsReadFromFileOrEnvironment(t *testing.T) {
	token, err := transport.NewJoinToken(strings.NewReader(strings.Repeat("x", 40)))
	if err != nil {
		t.Fatal(err)
	}
	read := func(path string) ([]byte, error) {
		if path == "f" {
			return []byte(token.Text() + "\n"), nil
		}
		return nil, os.ErrNotExist
	}
	for _, c := range []struct{ named, env, err string }{
		{"@f", "", ""},
		{"", token.Text(), ""},
		{"@f", "nonsense", ""},
		{"@g", "", "cannot read ./g: file does not exist."},
		{token.Text(), "", "--token requires a file: --token @FILE."},
		{"", "nonsense", "MONIKER_TOKEN has no join token."},
		{"", "@f", ""},
	} {
		get, err := NewTokenLoader(c.named, c.env, read)
		if err == nil {
			var got transport.JoinToken
			if got, err = get(); err == nil && got != token {
				t.Errorf("%+v: another token", c)
			}
		}
		if c.err == "" && err != nil || c.err != "" && (err == nil || err.Error() != c.err) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if get, err := NewTokenLoader("", "", read); get != nil || err != nil {
		t.Errorf("a token out of nothing: %v", err)
	}
}
