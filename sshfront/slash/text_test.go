package slash

import (
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

func TestExactDurationShowsAtMostTwoUnits(t *testing.T) {
	for d, want := range map[id.Duration]string{
		-id.Second: "0.0 s", 8*id.Second + 890*id.Millisecond: "8.8 s", id.Minute: "1 min",
		8*id.Minute + 12*id.Second: "8 min 12 s", id.Hour + 12*id.Minute + 5*id.Second: "1 h 12 min",
	} {
		if got := string(texts.ExactDuration(d)); got != want {
			t.Errorf("%d is %s, want %s", d, got, want)
		}
	}
}

func TestWrapItemsBreaksOnlyBetweenItems(t *testing.T) {
	items := []string{"one two", "three", "four"}
	for width, want := range map[int]string{
		0:  "say one two, three, four",
		24: "say one two, three, four",
		20: "say one two, three,\n  four",
		11: "say one two,\n  three,\n  four",
	} {
		if got := wrapItems(width, 2, "say ", items, ", "); got != want {
			t.Errorf("%d: %q", width, got)
		}
	}
	if got := strings.Join(texts.TruncateList(lang.English, 2, items), ", "); got != "one two, three and 1 more" || items[1] != "three" {
		t.Errorf("%q of %q", got, items)
	}
}

func TestWrappingSplitsChineseProseButNotNames(t *testing.T) {
	if got, want := wrapItems(12, 2, "简介", []string{"喝咖啡，", "写代码。", "Go"}, " "), "简介喝咖啡，\n  写代码。\n  Go"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := wrapItems(10, 2, "", []string{"一二三四五，六七"}, " "), "一二三四\n  五，六七"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := wrapItems(10, 0, "", []string{"小红", "欧阳小明"}, "、"), "小红、\n欧阳小明"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
