package markup

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// newReaderWithFrozenClock returns a Reader whose clock never advances, so that highlighting never times out.
func newReaderWithFrozenClock() *Reader { return NewReader(func() time.Time { return time.Time{} }) }

// describeLines formats lines so that tests can see their indentation and styles. In "|4+2|b{bold} plain", the indent
// is 4, the hanging indent is 2, and b{} encloses bold text.
func describeLines(lines []Line) string {
	var rows []string
	for _, l := range lines {
		var b strings.Builder
		if l.Indent+l.Hang > 0 {
			fmt.Fprintf(&b, "|%d+%d|", l.Indent, l.Hang)
		}
		from := 0
		for _, r := range l.Runs {
			if r.Face == 0 {
				b.WriteString(l.Text[from:r.End])
			} else {
				b.WriteString(faceLetters(r.Face) + "{" + l.Text[from:r.End] + "}")
			}
			from = r.End
		}
		b.WriteString(l.Text[from:])
		rows = append(rows, b.String())
	}
	return strings.Join(rows, "\n")
}

func faceLetters(f Face) string {
	var s string
	for i, c := range "bifckln" + "N" {
		if f&(1<<i) != 0 {
			s += string(c)
		}
	}
	return s
}

func TestMarkupIsParsed(t *testing.T) {
	r := newReaderWithFrozenClock()
	for in, want := range map[string]string{
		"*one* and _two_":               "i{one} and i{two}",
		"**bold**, *it*.":               "b{bold}, i{it}.",
		"***both***":                    "bi{both}",
		"a **bold and *nested* end** x": "a b{bold and }bi{nested}b{ end} x",
		"*This is a sentence.*":         "i{This is a sentence.}",
		"(*aside*)":                     "(i{aside})",
		"*你好* **мир**":                  "i{你好} b{мир}",
		"run `ls *.go *` now":           "run c{`ls *.go *`} now",
		"**重要**：请看":                     "b{重要}：请看",
		"请注意：**重要：**请看，**现在**。":                       "请注意：b{重要：}请看，b{现在}。",
		"今天**不**升级，**明天再说**吧":                         "今天b{不}升级，b{明天再说}吧",
		"（*注意*）「_引用_」":                                "（i{注意}）「i{引用}」",
		"**一，*二*，三**":                                 "b{一，}bi{二}b{，三}",
		"이것은 **중요**합니다":                               "이것은 b{중요}합니다",
		"«*да*», l’*eau*":                             "«i{да}», l’i{eau}",
		"``a ` b``":                                   "c{``a ` b``}",
		"*`x`*":                                       "ic{`x`}",
		"see [the docs](https://x.org/a_b_c) for":     "see the docs (https://x.org/a_b_c) for",
		"[**b**](https://x.org/a(1))":                 "b{b} (https://x.org/a(1))",
		"[https://x.org](https://x.org)":              "https://x.org",
		"[https://good.org](https://evil.org)":        "https://good.org (https://evil.org)",
		"[mail](mailto:a@b.c)":                        "mail (mailto:a@b.c)",
		"> said *so*\nno":                             "|0+2|f{> said }if{so}\nno",
		"- one\n- *two*\n  3":                         "|0+2|- one\n|0+2|- i{two}\n  3",
		"1. one\n12) two":                             "|0+3|1. one\n|0+4|12) two",
		"look:\n```\na *b*\n  c\n```\nso":             "look:\n|4+0|a *b*\n|4+0|  c\nso",
		"```go\nfunc f() int { return 1 } // x\n```":  "|4+0|k{func} N{f}() k{int} { k{return} n{1} } f{// x}",
		"```py\nif x == \"a\":\n    return None\n```": "|4+0|k{if} x == l{\"a\"}:\n|4+0|    k{return} k{None}",
		"````\n```\n````":                             "|4+0|```",
		"```\na\n\nb\n```":                            "|4+0|a\n|4+0|\n|4+0|b",
		":tada: done :+1:":                            "🎉 done 👍",
		"**:fire:** `:fire:`":                         "b{🔥} c{`:fire:`}",
		":tada::tada:":                                "🎉🎉",
	} {
		if got := describeLines(r.Read(in, Mode{Emoji: true})); got != want || !May(in, Mode{Emoji: true}) {
			t.Errorf("%q\n got %q\nwant %q", in, got, want)
		}
	}
}

// textWithoutMarkup returns messages as programmers write them. None of them contains markup.
func textWithoutMarkup() []string {
	return []string{
		"snake_case_names and _private", "2*3*4 = 24", "a * b * c", "5*x + 3*y", "char **argv, *p;", "int *a, *b;", "f(*a, *b)", "*p++ = *q++;",
		"__init__.py and __name__ == \"__main__\"", "**kwargs and *args", "SELECT * FROM a WHERE b = '*'", "rm *.o *.a", "ls **/*.go and **/x/*",
		"ls *foo.*", "grep -r 'a.*b' . | sed 's/.*x//'", "/* comment */ x /* y */", "C:\\_x_\\*y*\\z", "~/a_b/_c_/d", "\\*not\\* \\_this\\_",
		"`unclosed and *", "echo `date` $(x) ${Y_Z} $PATH_A", "if [ -f x ]; then [[ a ]]; fi", "arr[i](x) and [](int x) { }", "[bob] hello",
		"[bob](hello)", "[a](javascript:x)", "[x]: https://x.org", "[a](https://x.org \"t\")", "![a]", "<b>&amp;</b> <!-- x -->", "https://x.org/*foo*/_bar_/a_b",
		"https://en.wikipedia.org/wiki/A_(b)_*c*", "-_- o_O T_T *-* ^_^ *_* x_x :_) :* >_< (*_*)",
		":) :D :P :-) 8) ;) :/ :*", "10:30:15 12:00", "std::vector::iterator a::b::c",
		"::1 fe80::1:2", "http://x.org:80/:a:/", ":unknown_code_here: :x y:", "# heading", "===\n---\n***",
		"a\n  b\n    c *d*", "***", "****", "_", "**", "* *", "__a__",
		"5 > 3 >= 2", ">_<", ">:(", "-1 -2", "-rf *", "1.5 2.0", "foo* and bar*", "*foo and bar",
		"@_alice_ hi", "x*y*z _a_b_", "`", "```", "``", "```\nnever closed *x*",
		"``` not a word\nx\n```", "no trailing blank ", "  two before", "**a * b*c", "a|b|c\n-|-|-",
		"~~gone~~", "~3 ~4", "--- a/x\n+++ b/x", "#!/bin/sh", "TODO: a: b: c",
		"im*possible*", "\"*\" and \"*\"", "'_' or '_'", "x = a[i]*b[j]", "*.go,*.md", "$1 * $2", "100% * 2 *", "foo_ bar_", "2 * _x_y",
		"_(\"text\")", "宽*高*深", "文件_名_称", "价格**", "请看**", "甲**乙", "**Note", "<*>", "(*p).x = (*q).y",
	}
}

func TestNonMarkupTextIsUnchanged(t *testing.T) {
	r := newReaderWithFrozenClock()
	for _, in := range textWithoutMarkup() {
		for _, m := range []Mode{{Emoji: true}, {Emoji: true, Marks: true}, {}, {AsTyped: true}} {
			var rows []string
			for _, l := range r.Read(in, m) {
				rows = append(rows, l.Text)
				for _, run := range l.Runs {
					if run.Face&^(Faint|Code) != 0 {
						t.Errorf("%q, %v: %q", in, m, describeLines([]Line{l}))
					}
				}
			}
			if got := strings.Join(rows, "\n"); got != in {
				t.Errorf("%q, %v: %q", in, m, got)
			}
		}
	}
}

func TestDisplayModeDecidesHowDelimitersAndEmojiAreShown(t *testing.T) {
	r := newReaderWithFrozenClock()
	in := "**b** and *i* and `c` [d](https://x.org) :+1:\n```go\nx\n```"
	want := "b{b} and i{i} and c{`c`} d (https://x.org) 👍\n|4+0|x"
	if got := describeLines(r.Read(in, Mode{Emoji: true})); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	want = "**b{b}** and *i{i}* and c{`c`} d (https://x.org) :+1:\n|4+0|x"
	if got := describeLines(r.Read(in, Mode{Marks: true})); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	want = "**b** and *i* and `c` [d](https://x.org) 👍\n```go\nx\n```"
	if got := describeLines(r.Read(in, Mode{AsTyped: true, Emoji: true})); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestFencesAreRetainedForUnknownLanguage(t *testing.T) {
	if got, want := describeLines(newReaderWithFrozenClock().Read("```secret\nx\n```", Mode{})), "```secret\n|4+0|x\n```"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestTextWithoutMarkupIsRecognizedWithoutAllocating(t *testing.T) {
	m := Mode{Emoji: true}
	for _, s := range []string{"morning. the backup finished at four", "@alice the disk on n3 is at 80 %: look", "你好世界\nzwei"} {
		if May(s, m) {
			t.Errorf("%q", s)
		}
		if n := testing.AllocsPerRun(10, func() { May(s, m) }); n > 0 {
			t.Errorf("%q: %v allocations", s, n)
		}
	}
}

// hostileTexts returns texts that try to cause a lot of work or output.
func hostileTexts() map[string]string {
	size := 16 << 10
	many := func(s string) string { return strings.Repeat(s, size/len(s)) }
	return map[string]string{
		"backticks": many("`"), "backticks of all lengths": many("` `` ``` ```` ````` "), "stars": many("*"), "stars and letters": many("*a "),
		"openers": many("**a *b _c "), "closers": many("a* b** c_ "), "nested": strings.Repeat("*a ", 2000) + strings.Repeat("b* ", 2000),
		"brackets": many("["), "links": many("[a](https://x "), "good links": many("[a](https://x) "), "closing brackets": many("]("),
		"quotes": many("> "), "lists": many("- "), "quoted lines": many("> a\n"), "parentheses": "[a](https://x" + many("(") + ")",
		"colons": many(":"), "codes": many(":a:"), "no codes": many(":ab cd:"), "fences": many("```\n"), "open fences": many("```go\n````\n"), "escapes": many("\\*"),
		"code that never ends": "```go\n" + many("/*\n") + "```", "code": "```c++\n" + strings.Repeat(strings.Repeat("<a ", 60)+"\n", 11) + "\n```",
		"addresses": many("https://"), "entities": many("&amp;"),
		"wide": many("*世*"), "emphasis in words": many("a*b*"), "images": many("![a](https://x) "),
		"one word of code": "```go\n" + strings.Repeat("x", 2000) + "\n```",
	}
}

func TestHostileTextHasBoundedOutput(t *testing.T) {
	r := NewReader(time.Now)
	for what, in := range hostileTexts() {
		began := time.Now()
		lines := r.Read(in, Mode{Emoji: true})
		size := 0
		for _, l := range lines {
			size += len(l.Text) + 1
		}
		t.Logf("%s: %v", what, time.Since(began)) // the duration is not asserted, because unbounded work would already fail the test by timeout
		if size > 3*len(in)+100 {
			t.Errorf("%s: %d bytes became %d", what, len(in), size)
		}
	}
}

func FuzzMarkup(f *testing.F) {
	for _, s := range textWithoutMarkup() {
		f.Add(s)
	}
	f.Add("> *a* **b** `c` [d](https://x.org) :tada:\n- *x*\n1. y\n```\ncode\n```\nend")
	r := newReaderWithFrozenClock()
	f.Fuzz(func(t *testing.T, in string) {
		for _, m := range []Mode{{}, {Marks: true}, {Emoji: true}, {AsTyped: true}} {
			lines := r.Read(in, m)
			var rows []string
			plain := true
			for _, l := range lines {
				rows = append(rows, l.Text)
				end := 0
				for _, run := range l.Runs {
					if run.End <= end {
						t.Fatalf("%q: runs %v of %q", in, l.Runs, l.Text)
					}
					end = run.End
				}
				if len(l.Runs) > 0 && end != len(l.Text) {
					t.Fatalf("%q: runs %v of %q", in, l.Runs, l.Text)
				}
				plain = plain && len(l.Runs) == 0 && l.Indent+l.Hang == 0
			}
			out := strings.Join(rows, "\n")
			switch {
			case (m.AsTyped || plain && !strings.ContainsAny(in, "*_`[:")) && out != in:
				t.Fatalf("%q became %q", in, out)
			case !May(in, m) && (out != in || !plain):
				t.Fatalf("%q has markup that May did not report: %q", in, describeLines(lines))
			case !m.Emoji && !strings.Contains(in, "```") && stripEmphasisDelimiters(out) != stripEmphasisDelimiters(in) && !strings.Contains(in, "]("):
				t.Fatalf("%q became %q", in, out)
			case len(out) > 8*len(in):
				t.Fatalf("%d bytes became %d", len(in), len(out))
			}
		}
	})
}

// stripEmphasisDelimiters removes all asterisks and underscores from s.
func stripEmphasisDelimiters(s string) string {
	return strings.NewReplacer("*", "", "_", "").Replace(s)
}

// Completion lists short shortcodes first, so that rare emoji with long names do not push common emoji off the list.
func TestShortcodesAreListedShortestFirst(t *testing.T) {
	for prefix, want := range map[string]string{":ta": ":taco: :tada: :taxi:", ":heart": ":heart: :hearts: :heartbeat:", ":+": ":+1:"} {
		if got := strings.Join(Codes(prefix, 3), " "); got != want {
			t.Errorf("%s: %s, want %s", prefix, got, want)
		}
	}
	if all, some := Codes(":s", 1000), Codes(":s", 5); len(all) < 100 || len(some) != 5 {
		t.Errorf("%d, and %d of them", len(all), len(some))
	}
}

// Parsing should take linear time, so the 4,000-byte cases should take about twice as long as the 2,000-byte cases.
func BenchmarkUnclosedMarks(b *testing.B) {
	for _, mark := range []string{"[a](http://x", "[a", "`` ", "*a ", ":a"} {
		for _, size := range []int{2_000, 4_000} {
			text := strings.Repeat(mark, size/len(mark))
			b.Run(fmt.Sprint(mark, " ", size), func(b *testing.B) {
				r := NewReader(time.Now)
				for b.Loop() {
					r.Read(text, Mode{Emoji: true})
				}
			})
		}
	}
}
