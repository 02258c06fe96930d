package lang

import "testing"

func TestTextsWithoutTranslationStayEnglish(t *testing.T) {
	for locale, want := range map[string]string{"zh_CN.UTF-8": "换个昵称：", "zh": "换个昵称：", "de_DE.UTF-8": "Another nickname: ", "": "Another nickname: "} {
		if got := Of(locale).Text("Another nickname: "); got != want {
			t.Errorf("%s: %q, want %q", locale, got, want)
		}
	}
	if got := Chinese.Text("%d is not translated", 7); got != "7 is not translated" {
		t.Error(got)
	}
}

func TestDurationsAreTranslated(t *testing.T) {
	const sentence = "%s stays yours for at least %s."
	if got, want := Chinese.Text(sentence, "min", Span("1 h 10 min")), "昵称“min”至少再为你保留 1 小时 10 分钟。"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := English.Text(sentence, "alice", Span("10 min")), "alice stays yours for at least 10 min."; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
