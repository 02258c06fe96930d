package line

import (
	"fmt"
	"slices"
	"testing"
)

// feedPlainEditor feeds text in pieces of size bytes to a plain editor and returns the resulting
// actions.
func feedPlainEditor(text string, size int) (lines []string) {
	e := NewPlain()
	take := func(a Action) {
		switch a.Kind {
		case Enter:
			lines = append(lines, a.Text)
		case Garbled:
			lines = append(lines, "garbled: "+a.Text)
		default:
			lines = append(lines, fmt.Sprint("action ", a.Kind))
		}
	}
	for p := range slices.Chunk([]byte(text), size) {
		e.Feed(p, take)
	}
	e.End(take)
	return lines
}

func TestPipedCarriageReturnsInARowAreOneEnter(t *testing.T) {
	for _, size := range []int{1, 1024} {
		if got := feedPlainEditor("\ufeffa\r\r\n\ufeffb\r\rc\r\n\r\nd", size); !slices.Equal(got, []string{"a", "b", "c", "", "d"}) {
			t.Errorf("%d bytes at a time: %q", size, got)
		}
	}
}

func TestPipedControlStringIsTextUnlessItIsFinished(t *testing.T) {
	const text = "a \x1bPassword wrong\nb\x1b]0;títle\a\x1b]8;;file:///c\x1b\\c\x1b]8;;\x1b\\\n\x1b]d\x1b[1me\r\x1b_f"
	for _, size := range []int{1, 1024} {
		if got := feedPlainEditor(text, size); !slices.Equal(got, []string{"a Password wrong", "bc", "]de", "_f"}) {
			t.Errorf("%d bytes at a time: %q", size, got)
		}
	}
}

// A line with invalid UTF-8 must produce a Garbled action. Otherwise the line would silently lose letters, and
// "café" would be sent as "caf".
func TestPipedInvalidUTF8IsReportedAsGarbled(t *testing.T) {
	for text, want := range map[string][]string{
		"one\ncaf\xe9 ol\xe9\nthree\n": {"one", "garbled: caf\ufffd ol\ufffd", "three"},
		"caf\xe9":                      {"garbled: caf\ufffd"},
		"it\x92s\r\nfine\r\n":          {"garbled: it\ufffds", "fine"},
		"\xc4\xe3\xba\xc3\n":           {"garbled: \ufffd\ufffd\ufffd"},
		"./a b\x00./c\x00":             {"garbled: ./a b\ufffd./c\ufffd"},
		"./你好\x00./世界\x00":             {"garbled: ./你好\ufffd./世界\ufffd"},
		"fine\nnot\x00\n":              {"fine", "garbled: not\ufffd"},
		"h\x00i\x00":                   {"garbled: h\ufffdi\ufffd"},
		"x":                            {"x"},
		"":                             nil,
		"a \ufffd b":                   {"a \ufffd b"},
	} {
		if got := feedPlainEditor(text, 1024); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestTypedInvalidUTF8IsReportedAsGarbled(t *testing.T) {
	for in, want := range map[string]string{
		"\xc4\xe3\xba\xc3\rhello\r":       "Garbled |Enter hello|", // Chinese text in the GB18030 encoding, which is not valid UTF-8
		"/nick \xd0\xa1\xc3\xf7\r":        "Garbled /nick С|",
		"caf\xe9\rcaf\xc3\xa9\r":          "Garbled caf|Enter café|",
		"\xe9\x7fhello\r":                 "Enter hello|", // the invalid byte was erased
		"a\xe9\x15hello\r":                "Enter hello|",
		"\x1b[200~a\xe9\nb\x1b[201~\rc\r": "Garbled a\nb|Enter c|",
	} {
		for _, e := range []*Editor{New(80, 24), NewDumb()} {
			got := ""
			e.Feed([]byte(in), func(a Action) {
				switch a.Kind {
				case Enter:
					got += "Enter " + a.Text + "|"
				case Garbled:
					got += "Garbled " + a.Text + "|"
				}
			})
			if got != want || slices.Contains(e.History(), "caf") {
				t.Errorf("%q: %q, want %q", in, got, want)
			}
		}
	}
}
