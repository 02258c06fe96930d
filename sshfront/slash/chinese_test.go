package slash

import (
	"regexp"
	"strings"
	"testing"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm/profile"
	"moniker/sshfront/text/lang"
	"moniker/test/support/chinese"
)

var (
	englishWords    = regexp.MustCompile(`(?m)(^|[^/\w.-])[A-Za-z]{2,},? [a-z]{2,}\b|%!`)
	literalCommands = regexp.MustCompile(`moniker admin [a-z ]+|/[a-z]+ [a-z]+|sed -i.*`)
)

// runInChinese runs a user's line with the language set to Chinese and returns the reply. It does not apply the
// proposal.
func runInChinese(w *testCluster, name, line string, width int) string {
	c := w.newCall(name)
	c.Lang, c.Width = lang.Chinese, width
	out := Parse(line).Run(c)
	if out.Note != nil {
		return out.Answer + out.Note()
	}
	return out.Answer
}

// newChineseRoom returns a cluster in which 小红 is a room operator, 小明 is a member, and 老王 is viewing a
// direct conversation.
func newChineseRoom(t *testing.T) *testCluster {
	w := newTestCluster(t, 3)
	for i, name := range []string{"小红", "小明", "老王"} {
		w.connectWithIdentity(name, identityOf(string(rune('a'+i))), 1+i)
		w.mustRunAndApply(name, "/join #茶馆")
		w.post(name, "#茶馆", "小红 你好")
	}
	w.mustRunAndApply("小红", "/topic 喝茶")
	w.mustRunAndApply("小红", "/mute 老王 2h 太吵")
	w.mustRunAndApply("小明", "/away 吃饭")
	w.sendDirectMessage("小明", "小红", "在吗")
	w.runAndApply("老王", "/query 小红")
	return w
}

func TestCommandsAnswerInChinese(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	t.Parallel()
	w := newChineseRoom(t)
	var lines []string
	for _, cmd := range Commands() {
		lines = append(lines, "/help "+cmd.Name)
		for _, args := range []string{"", "小红", "小明", "老王 2h 太吵", "没有", "#茶馆", "#别处", "你好", "3", "off", "甲 乙 丙", `""`, "☃"} {
			lines = append(lines, "/"+cmd.Name+" "+args)
		}
	}
	for _, d := range profile.Definitions() {
		lines = append(lines, "/set "+string(d.Name), "/set "+string(d.Name)+" 没有")
	}
	for _, h := range ircCommandHints {
		lines = append(lines, "/"+h.names[0])
	}
	for _, line := range append(lines, "/help keys", "/jion", " /part") {
		for _, name := range []string{"小红", "小明", "老王"} {
			if got := runInChinese(w, name, line, 0); englishWords.MatchString(literalCommands.ReplaceAllString(got, "")) {
				t.Errorf("%s types %s, and reads English. If the text is new, run .ci/run update: %s", name, line, got)
				break
			}
		}
	}
}

func TestChineseExplanationsFitTheTerminal(t *testing.T) {
	t.Parallel()
	w := newChineseRoom(t)
	lines := []string{"/help", "/help keys", "/set", "/rooms", "/who", "/bans"}
	for _, cmd := range Commands() {
		lines = append(lines, "/help "+cmd.Name)
	}
	for _, line := range lines {
		for _, width := range []int{44, 80} {
			for row := range strings.SplitSeq(runInChinese(w, "小红", line, width), "\n") {
				if displaywidth.String(row) > width {
					t.Errorf("%s is wider than %d: %s", line, width, row)
				}
			}
		}
	}
}
