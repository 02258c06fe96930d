package markup

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// newReaderWithFrozenClock returns a Reader whose clock never advances, so that highlighting never times out.
func newReaderWithFrozenClock() *Reader { return NewReader(func() time.Time { return time.Time{} }) }

// describeLines formats lines so that tests can see their styles. In "|2|- **b{bold}**", the hanging indent is 2, and
// b{} encloses bold text.
func describeLines(lines []Line) string {
	var rows []string
	for _, l := range lines {
		var b strings.Builder
		if l.Hang > 0 {
			fmt.Fprintf(&b, "|%d|", l.Hang)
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

// describedFace matches a styled part in the result of describeLines.
var describedFace = regexp.MustCompile(`[bifcklnN]+\{([^{}]*)\}`)

func faceLetters(f Face) string {
	var s string
	for i, c := range "bifckln" + "N" {
		if f&(1<<i) != 0 {
			s += string(c)
		}
	}
	return s
}

func TestMarkupAddsOnlyStyle(t *testing.T) {
	r := newReaderWithFrozenClock()
	for _, want := range []string{
		"*i{one}* and _i{two}_",
		"**b{bold}**, *i{it}*.",
		"***bi{both}*** **_bi{both}_**",
		"a **b{bold and *}bi{nested}b{* end}** x",
		"*i{This is a sentence.}*",
		"(*i{aside}*)",
		"*unclosed *i{closed}*",
		"rm -rf *i{cache}*",
		"*i{你好}* **b{мир}**",
		"run c{`ls *.go *`} now",
		"**b{重要}**：请看",
		"请注意：**b{重要：}**请看，**b{现在}**。",
		"今天**b{不}**升级，**b{明天再说}**吧",
		"（*i{注意}*）「_i{引用}_」",
		"**b{一，*}bi{二}b{*，三}**",
		"이것은 **b{중요}**합니다",
		"«*i{да}*», l’*i{eau}*",
		"c{``a ` b``}",
		"*ic{`x`}*",
		"[**b{b}**](https://x.org/a(1)) **b{[a](https://x.org)}**",
		"|2|f{> said *}if{so}f{*}\nno",
		"|2|- one\n|2|* *i{two}*\n  3",
		"|3|1. one\n|4|12) two",
		"look:\nf{```}\na *b*\n  c\nf{```}\n*i{so}*",
		"f{```go}\nk{func} N{f}() k{int} { k{return} n{1} } f{// x}\nf{```}",
		"f{```py}\nk{if} x == l{\"a\"}:\n    k{return} k{None}\nf{```}",
		"f{```secret}\nx\nf{```}",
		"f{````}\n```\nf{````}",
		"f{```}\na\n\nb\nf{```}\n",
		"f{```go}\nf{```}",
	} {
		in := describedFace.ReplaceAllString(regexp.MustCompile(`\|\d\|`).ReplaceAllString(want, ""), "$1")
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
		"[the docs](https://x.org/a_b_c)", "[https://x.org](https://x.org)",
		"_(\"text\")", "宽*高*深", "文件_名_称", "价格**", "请看**", "甲**乙", "**Note", "<*>", "(*p).x = (*q).y",
	}
}

func TestNonMarkupTextIsUnchanged(t *testing.T) {
	r := newReaderWithFrozenClock()
	for _, in := range textWithoutMarkup() {
		for _, m := range []Mode{{Emoji: true}, {}, {AsTyped: true}} {
			var rows []string
			for _, l := range r.Read(in, m) {
				rows = append(rows, l.Text)
				for _, run := range l.Runs {
					if run.Face&^(Faint|Code) != 0 {
						t.Errorf("%q in mode %v gives %q, want no face but faint and code", in, m, describeLines([]Line{l}))
					}
				}
			}
			if got := strings.Join(rows, "\n"); got != in {
				t.Errorf("%q in mode %v gives %q, want the text unchanged", in, m, got)
			}
		}
	}
}

func TestDisplayModeDecidesOnStyleAndEmoji(t *testing.T) {
	const in = "- **b** ` :x: ` :+1:\n```\n:x:\n```"
	for m, want := range map[Mode]string{
		{Emoji: true}:                "|2|- **b{b}** c{` :x: `} 👍\nf{```}\n:x:\nf{```}",
		{}:                           "|2|- **b{b}** c{` :x: `} :+1:\nf{```}\n:x:\nf{```}",
		{AsTyped: true, Emoji: true}: "- **b** ` :x: ` 👍\n```\n:x:\n```",
		{AsTyped: true}:              in,
	} {
		if got := describeLines(newReaderWithFrozenClock().Read(in, m)); got != want {
			t.Errorf("%+v: %q, want %q", m, got, want)
		}
	}
}

func TestOnlyLoneShortcodeOutsideCodeBecomesEmoji(t *testing.T) {
	for in, want := range map[string]string{
		":tada: done :+1:": "🎉 done 👍", "a\n:x:\t:100:\nb": "a\n❌\t💯\nb", "好\u3000:x:": "好\u3000❌", "` :x:": "` ❌", "> :x:": "> ❌",
	} {
		if got := Emojize(in); got != want {
			t.Errorf("%q became %q, want %q", in, got, want)
		}
	}
	for _, in := range []string{
		"grep ':x:' /etc/passwd", "(:x:)", ":x:,", "=:x:", ":x::x:", "2001:db8::a:", "[:a:]", "listen tcp :1234: bind: address already in use",
		"`a :x: b`", "`a`:x:", "    :x:", "```\n:x:\n```", "```\n:x:",
	} {
		if got := Emojize(in); got != in {
			t.Errorf("%q became %q", in, got)
		}
	}
}

func TestTextWithoutMarkupIsRecognizedWithoutAllocating(t *testing.T) {
	m := Mode{Emoji: true}
	for _, s := range []string{"morning. the backup finished at four", "@alice the disk on n3 is at 80 %: look", "你好世界\nzwei"} {
		if May(s, m) {
			t.Errorf("May(%q) = true, want false", s)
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
	f.Add("rm -rf *cache* ':x:' :x:\n```go\n```")
	f.Add("> *a* **b** `c` [d](https://x.org) :tada:\n- *x*\n1. y\n```\ncode\n```\nend")
	r := newReaderWithFrozenClock()
	f.Fuzz(func(t *testing.T, in string) {
		for _, m := range []Mode{{}, {Emoji: true}, {AsTyped: true}, {AsTyped: true, Emoji: true}} {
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
				plain = plain && len(l.Runs) == 0 && l.Hang == 0
			}
			out := strings.Join(rows, "\n")
			switch {
			case out != in && !(m.Emoji && differsOnlyInEmoji(in, out)):
				t.Fatalf("%q became %q", in, out)
			case !May(in, m) && (out != in || !plain):
				t.Fatalf("%q has markup that May did not report: %q", in, describeLines(lines))
			}
		}
		if masked := Mask(in); len(masked) != len(in) {
			t.Fatalf("%q is masked as %q", in, masked)
		}
	})
}

// differsOnlyInEmoji reports whether out is the text in, except that words which are shortcodes may be their emoji.
func differsOnlyInEmoji(in, out string) bool {
	for word := range strings.FieldsSeq(in) {
		blanks, rest, _ := strings.Cut(in, word)
		if e, ok := Emoji(word); ok && strings.HasPrefix(out, blanks+e) {
			word = e
		}
		if !strings.HasPrefix(out, blanks+word) {
			return false
		}
		in, out = rest, out[len(blanks+word):]
	}
	return in == out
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
