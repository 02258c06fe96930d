package arch

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/sshfront/text/lang"
)

var allTranslated = flag.Bool("all-translated", false, "fail if a text or a page lacks its translation, as a release does")

var (
	trailingShellComment = regexp.MustCompile(`(?m)  +# .*$`)
	structureMarker      = regexp.MustCompile(`(?m)^(?:#+ |\||- )`)
	anyCodeSpan          = regexp.MustCompile("`` .+? ``|`[^`]+`")
)

// languageNeutralParts returns, for each section of a page, the parts that a translation must preserve. These are the
// markers of headings, table rows and list items, the code blocks without their comments, and the code spans. A
// translation may reorder the parts within a section.
func languageNeutralParts(page string) (sections [][]string) {
	for section := range strings.SplitSeq(page, "\n## ") {
		prose := fencedCodeBlock.ReplaceAllString(section, "")
		parts := structureMarker.FindAllString(prose, -1)
		for _, block := range fencedCodeBlock.FindAllString(section, -1) {
			parts = append(parts, trailingShellComment.ReplaceAllString(block, ""))
		}
		spans := anyCodeSpan.FindAllString(strings.ReplaceAll(prose, "\n", " "), -1)
		slices.Sort(spans)
		sections = append(sections, append(parts, slices.Compact(spans)...))
	}
	return sections
}

// diffTranslation returns the differences in structure and code between a page and its translation.
func diffTranslation(page, translation string) (all []string) {
	want, got := languageNeutralParts(page), languageNeutralParts(translation)
	if len(got) != len(want) {
		return []string{fmt.Sprintf("it has %d sections, and the page has %d", len(got), len(want))}
	}
	for i := range want {
		for _, part := range want[i] {
			if at := slices.Index(got[i], part); at >= 0 {
				got[i] = slices.Delete(got[i], at, at+1)
			} else {
				all = append(all, fmt.Sprintf("section %d lacks %q", i+1, part))
			}
		}
		for _, part := range got[i] {
			all = append(all, fmt.Sprintf("section %d has %q, which the page has not", i+1, part))
		}
	}
	return all
}

// translatedTopics lists the pages in docs that have a Chinese translation.
var translatedTopics = []string{"chat", "calls", "connect", "commands"}

func TestChinesePagesSayThatTheyAreMachineTranslated(t *testing.T) {
	pages := loadDocIndex(t, os.DirFS("../.."), nil).pages
	for _, topic := range translatedTopics {
		if pages["docs/"+topic+".md"] == "" {
			t.Errorf("docs/%s.md is not among the pages", topic)
		}
		if !strings.Contains(pages["docs/"+topic+".zh.md"], "本页是机器翻译") {
			t.Errorf("docs/%s.zh.md does not say that it is a machine translation", topic)
		}
	}
}

// A change may land without Chinese, but a release may not. This is the only test that fails for a missing translation.
func TestReleaseLacksNoTranslation(t *testing.T) {
	if !*allTranslated {
		t.Skip("only with -all-translated, which .ci/run all-translated sets")
	}
	for _, text := range lang.Untranslated() {
		t.Errorf("zh_CN.po lacks the translation of %q", text)
	}
	pages := loadDocIndex(t, os.DirFS("../.."), nil).pages
	for _, topic := range translatedTopics {
		page, translation := "docs/"+topic+".md", "docs/"+topic+".zh.md"
		for _, d := range diffTranslation(pages[page], pages[translation]) {
			t.Errorf("%s does not follow %s: %s", translation, page, d)
		}
	}
}

func TestTranslationMismatchesAreDetected(t *testing.T) {
	const page = "# A\n`/a` and `/b`\n## B\n### C\n| a |\n| b |\n- c\n```\nssh a  # why\n```\n"
	same := strings.NewReplacer("`/a` and `/b`", "`/b`、`/a`", "why", "为什么", "B", "乙").Replace(page)
	if found := diffTranslation(page, same); found != nil {
		t.Error(found)
	}
	for _, change := range [][2]string{{"## B\n", ""}, {"### C\n", ""}, {"| b |\n", ""}, {"- c\n", ""}, {"ssh a", "ssh b"}, {"`/b`", ""}, {"and", "`/c`"}} {
		if diffTranslation(page, strings.Replace(page, change[0], change[1], 1)) == nil {
			t.Errorf("%q for %q is not found", change[1], change[0])
		}
	}
}
