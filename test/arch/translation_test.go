package arch

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	comment   = regexp.MustCompile(`(?m)  +# .*$`)
	structure = regexp.MustCompile(`(?m)^(?:#+ |\||- )`)
	anySpan   = regexp.MustCompile("`` .+? ``|`[^`]+`")
)

// untranslated returns what a translation keeps of each section of a page: the number of its headings, table rows and
// list items, its code blocks without their comments, and its code spans. The order within a section may differ.
func untranslated(page string) (sections [][]string) {
	for section := range strings.SplitSeq(page, "\n## ") {
		prose := fence.ReplaceAllString(section, "")
		parts := structure.FindAllString(prose, -1)
		for _, block := range fence.FindAllString(section, -1) {
			parts = append(parts, comment.ReplaceAllString(block, ""))
		}
		spans := anySpan.FindAllString(strings.ReplaceAll(prose, "\n", " "), -1)
		slices.Sort(spans)
		sections = append(sections, append(parts, slices.Compact(spans)...))
	}
	return sections
}

// differences returns in what a translation differs from its page.
func differences(page, translation string) (all []string) {
	want, has := untranslated(page), untranslated(translation)
	if len(has) != len(want) {
		return []string{fmt.Sprintf("it has %d sections, and the page has %d", len(has), len(want))}
	}
	for i := range want {
		for _, part := range want[i] {
			if at := slices.Index(has[i], part); at >= 0 {
				has[i] = slices.Delete(has[i], at, at+1)
			} else {
				all = append(all, fmt.Sprintf("section %d lacks %q", i+1, part))
			}
		}
		for _, part := range has[i] {
			all = append(all, fmt.Sprintf("section %d has %q, which the page has not", i+1, part))
		}
	}
	return all
}

func TestChineseManualFollowsTheEnglishOne(t *testing.T) {
	m := readManual(t, os.DirFS("../.."), nil)
	for _, topic := range []string{"chat", "unread", "search", "rooms", "connect", "scripts"} {
		page, translation := "docs/"+topic+".md", "docs/"+topic+".zh.md"
		if m.pages[page] == "" {
			t.Errorf("%s is not among the pages", page)
		}
		for _, d := range differences(m.pages[page], m.pages[translation]) {
			t.Errorf("%s: %s", translation, d)
		}
	}
}

func TestDifferencesOfATranslationAreFound(t *testing.T) {
	const page = "# A\n`/a` and `/b`\n## B\n### C\n| a |\n| b |\n- c\n```\nssh a  # why\n```\n"
	same := strings.NewReplacer("`/a` and `/b`", "`/b`、`/a`", "why", "为什么", "B", "乙").Replace(page)
	if found := differences(page, same); found != nil {
		t.Error(found)
	}
	for _, change := range [][2]string{{"## B\n", ""}, {"### C\n", ""}, {"| b |\n", ""}, {"- c\n", ""}, {"ssh a", "ssh b"}, {"`/b`", ""}, {"and", "`/c`"}} {
		if differences(page, strings.Replace(page, change[0], change[1], 1)) == nil {
			t.Errorf("%q for %q is not found", change[1], change[0])
		}
	}
}
