package markup

import (
	"strings"
	"time"

	"github.com/alecthomas/chroma/v3"
	"github.com/alecthomas/chroma/v3/lexers"
)

const (
	// These constants limit the size of highlighted code, the time spent on one code block, and the fraction of a
	// node's time spent on highlighting. The limits are needed because highlighting runs backtracking regular
	// expressions on input that a message's author controls.
	maxCodeBytes = 2 << 10
	maxCodeLine  = 200
	maxBlockTime = 100 * time.Millisecond // time limit per code block, checked after each token
	maxMatchTime = 250 * time.Millisecond // time limit per attempt to match one regular expression
	maxBudget    = time.Second            // maximum unused highlighting time that can accumulate
	budgetShare  = 20                     // the budget grows by 1/20 of the elapsed time
)

// The library has one limit for the whole program, and reads it when a lexer is first used.
func init() { chroma.MatchTimeout = maxMatchTime }

// highlightBudget is the time that may be spent on highlighting.
type highlightBudget struct {
	left time.Duration
	at   time.Time // time of the last update; zero if never used
}

// refillAndCheck updates the budget and reports whether any time is left.
func (i *highlightBudget) refillAndCheck(now time.Time) bool {
	if i.at.IsZero() {
		i.left, i.at = maxBudget, now
	}
	i.left = min(maxBudget, i.left+max(now.Sub(i.at), 0)/budgetShare)
	i.at = now
	return i.left > 0
}

// lexerName returns the name of the lexer for a language, or "" if the language is not supported. The list is
// deliberately short, so that every lexer can be tested with hostile input.
func lexerName(name string) string {
	name = strings.ToLower(name)
	for _, l := range [...]struct{ lexer, names string }{
		{"go", "go golang"}, {"python", "python py python3"}, {"bash", "bash sh shell zsh console"}, {"javascript", "javascript js jsx"},
		{"typescript", "typescript ts tsx"}, {"rust", "rust rs"}, {"c", "c h"}, {"c++", "c++ cpp cc cxx hpp"}, {"c#", "c# cs csharp"},
		{"java", "java"}, {"kotlin", "kotlin kt"}, {"ruby", "ruby rb"}, {"php", "php"}, {"lua", "lua"}, {"sql", "sql"}, {"json", "json"},
		{"yaml", "yaml yml"}, {"toml", "toml"}, {"ini", "ini conf cfg"}, {"html", "html htm"}, {"xml", "xml svg"}, {"css", "css"},
		{"diff", "diff patch"}, {"docker", "dockerfile docker"}, {"make", "makefile make"},
	} {
		for n := range strings.SplitSeq(l.names, " ") {
			if n == name {
				return l.lexer
			}
		}
	}
	return ""
}

// styleFencedBlock returns the lines of a code block. Its fences are faint, and code in a known language is highlighted.
func (r *Reader) styleFencedBlock(text string) []Line {
	lines := PlainLines(text)
	opening, closing := &lines[0], &lines[len(lines)-1]
	opening.Runs = []Run{{len(opening.Text), Faint}}
	closing.Runs = []Run{{len(closing.Text), Faint}}
	_, language := parseFence(opening.Text)
	if lexer := lexerName(language); lexer != "" && r.now != nil {
		code := text[len(opening.Text)+1 : len(text)-len(closing.Text)]
		r.highlight(lines[1:len(lines)-1], lexer, strings.TrimSuffix(code, "\n"))
	}
	return lines
}

// highlight applies syntax highlighting to the lines of text, as far as the time budget allows.
func (r *Reader) highlight(lines []Line, lexer, text string) {
	if len(text) > maxCodeBytes || strings.TrimSpace(text) == "" {
		return
	}
	for _, l := range lines {
		if len(l.Text) > maxCodeLine {
			return
		}
	}
	began := r.now()
	r.mu.Lock()
	allowed := r.highlightBudget.refillAndCheck(began)
	r.mu.Unlock()
	if !allowed {
		return
	}
	faces := r.tokenizeToStyleRuns(lexers.Get(lexer), text)
	r.mu.Lock()
	r.highlightBudget.left -= r.now().Sub(began)
	r.mu.Unlock()
	splitStyleRunsByLine(lines, faces)
}

// tokenizeToStyleRuns tokenizes text and returns its style runs. It stops early if the time limit is reached.
func (r *Reader) tokenizeToStyleRuns(l chroma.Lexer, text string) (runs []Run) {
	defer func() { _ = recover() }() // a lexer panics after maxMatchTime, and the remaining code is then shown without highlighting
	tokens, err := l.Tokenise(text, chroma.WithEnsureLF(false))
	if err != nil {
		return nil
	}
	end, began := 0, r.now() // start timing only now, to exclude the time that a lexer spends compiling its regular expressions on first use
	for t := range tokens {
		if end+len(t.Value) > len(text) || text[end:end+len(t.Value)] != t.Value || r.now().Sub(began) > maxBlockTime {
			return runs // time is up, or the token is not in the text, such as the final line break that some lexers add
		}
		end += len(t.Value)
		face := faceForToken(t.Type)
		if n := len(runs); n > 0 && runs[n-1].Face == face {
			runs[n-1].End = end
		} else {
			runs = append(runs, Run{end, face})
		}
	}
	return runs
}

func faceForToken(t chroma.TokenType) Face {
	switch {
	case t.InCategory(chroma.Comment):
		return Faint
	case t.InCategory(chroma.Keyword), t == chroma.OperatorWord, t == chroma.NameTag, t == chroma.GenericDeleted:
		return Keyword
	case t.InSubCategory(chroma.LiteralNumber):
		return Number
	case t.InCategory(chroma.Literal), t == chroma.GenericInserted:
		return Literal
	case t == chroma.NameFunction, t == chroma.NameClass, t == chroma.NameBuiltin, t == chroma.NameAttribute,
		t == chroma.NameDecorator, t == chroma.GenericHeading, t == chroma.GenericSubheading:
		return Name
	}
	return 0
}

// splitStyleRunsByLine distributes the style runs of a multi-line text among its lines.
func splitStyleRunsByLine(lines []Line, runs []Run) {
	start := 0
	for i := range lines {
		l := &lines[i]
		end := start + len(l.Text)
		for len(runs) > 0 && runs[0].End <= start {
			runs = runs[1:]
		}
		for k, from := 0, start; k < len(runs) && from < end; k++ {
			from = min(runs[k].End, end)
			l.Runs = append(l.Runs, Run{from - start, runs[k].Face})
		}
		if n := len(l.Runs); n > 0 && l.Runs[n-1].End < len(l.Text) {
			l.Runs = append(l.Runs, Run{len(l.Text), 0})
		}
		start = end + 1
	}
}
