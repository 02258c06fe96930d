package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// renderOutput returns the SVG of a screen to which output was written.
func renderOutput(t *testing.T, output string) string {
	t.Helper()
	screen := rig.NewScreen(columns, rows)
	defer screen.Close()
	if _, err := screen.Write([]byte(output)); err != nil {
		t.Fatal(err)
	}
	return string(drawSVG(capture("a <title>", screen)))
}

func TestTerminalOutputIsRenderedAsSVG(t *testing.T) {
	for _, c := range []struct{ name, output, want string }{
		{"markup is escaped", `<b a="1"> & 'x'`, `<tspan x="14.0" textLength="126.0">&lt;b a=&#34;1&#34;&gt; &amp; &#39;x&#39;</tspan></text>`},
		{"the title is escaped", "", `>a &lt;title&gt;</text>`},
		{"a wide character takes two cells", "ab漢c", `<tspan x="14.0" textLength="16.8">ab</tspan><tspan x="30.8">漢</tspan><tspan x="47.6">c</tspan></text>`},
		{"a wide character may be the last", "🎉", `<tspan x="14.0">🎉</tspan></text>`},
		{"colours are those of the palette", "\x1b[38;5;77mbob\x1b[m  hi",
			`<tspan x="14.0" textLength="25.2" fill="#5FD75F">bob</tspan><tspan x="39.2" textLength="33.6">  hi</tspan></text>`},
		{"attributes", "\x1b[1mb\x1b[m\x1b[2md\x1b[m\x1b[3mi\x1b[m\x1b[4mu",
			`<tspan x="14.0" font-weight="bold">b</tspan><tspan x="22.4" fill-opacity=".7">d</tspan>` +
				`<tspan x="30.8" font-style="italic">i</tspan><tspan x="39.2" text-decoration="underline">u</tspan></text>`},
		{"blanks at the end are left out", "a   \r\n", `<tspan x="14.0">a</tspan></text>`},
	} {
		t.Run(c.name, func(t *testing.T) {
			svg := renderOutput(t, c.output)
			if !strings.Contains(svg, c.want) {
				t.Errorf("the SVG is\n%s\nwant in it\n%s", svg, c.want)
			}
			parseSVGTexts(t, svg)
		})
	}
}

// The screenshot in the README must be small and well-formed, and show messages from both users.
func TestCheckedInScreenshotIsValid(t *testing.T) {
	svg, err := os.ReadFile("../../docs/chat.svg")
	if err != nil {
		t.Fatal(err)
	}
	if len(svg) >= 30_000 {
		t.Errorf("the picture has %d bytes, want less than 30,000", len(svg))
	}
	shown := parseSVGTexts(t, string(svg))
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, title := range []string{chatTitle, watchTitle} {
		if !slices.Contains(shown, title) || !slices.Contains(strings.Split(string(readme), "\n"), title) {
			t.Errorf("want %q as a title of the picture and as a command of the README", title)
		}
	}
	for _, event := range []string{`attached +alice .* n[23]`, `down .* n1`} {
		if !slices.ContainsFunc(shown, regexp.MustCompile(event).MatchString) {
			t.Errorf("the picture's watch has no row that matches %q:\n%s", event, strings.Join(shown, "\n"))
		}
	}
	for _, user := range []string{"alice", "bob"} {
		message := regexp.MustCompile(`^\d\d:\d\d[ >] *` + user + `  \S`)
		if !slices.ContainsFunc(shown, message.MatchString) {
			t.Errorf("the picture has no message of %s:\n%s", user, strings.Join(shown, "\n"))
		}
		colours := map[string]bool{}
		for _, m := range regexp.MustCompile(`fill="(#\w+)"[^>]*> *`+user+`<`).FindAllSubmatch(svg, -1) {
			colours[string(m[1])] = true
		}
		if len(colours) != 1 {
			t.Errorf("the nickname %s has the colours %v, want one", user, colours)
		}
	}
}

// parseSVGTexts returns the content of the text elements. It fails the test if the SVG is not
// well-formed, or has elements or links that could run or load something.
func parseSVGTexts(t *testing.T, svg string) []string {
	t.Helper()
	var all []string
	for d := xml.NewDecoder(strings.NewReader(svg)); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			if !slices.Contains([]string{"svg", "rect", "path", "text", "tspan"}, token.Name.Local) {
				t.Errorf("the picture has an element %s", token.Name.Local)
			}
			for _, a := range token.Attr {
				if strings.HasPrefix(a.Name.Local, "on") || a.Name.Local == "href" || strings.Contains(a.Value, "url(") {
					t.Errorf("the picture has an attribute %s=%q", a.Name.Local, a.Value)
				}
			}
			if token.Name.Local == "text" {
				all = append(all, "")
			}
		case xml.CharData:
			if text := string(token); text != "\n" {
				all[len(all)-1] += text
			}
		}
	}
}
