package lang

import "testing"

// useCatalog replaces the Chinese catalog for one test.
func useCatalog(t *testing.T, translations map[string]string) {
	before := chineseCatalog
	t.Cleanup(func() { chineseCatalog = before })
	chineseCatalog = func() map[string]string { return translations }
}

func TestTextsWithoutTranslationStayEnglish(t *testing.T) {
	useCatalog(t, map[string]string{"Another nickname: ": "换个昵称：", "%d is empty": ""})
	for locale, want := range map[string]string{"zh_CN.UTF-8": "换个昵称：", "zh": "换个昵称：", "de_DE.UTF-8": "Another nickname: ", "": "Another nickname: "} {
		if got := Of(locale).Text("Another nickname: "); got != want {
			t.Errorf("%s: %q, want %q", locale, got, want)
		}
	}
	for format, want := range map[string]string{"%d is missing": "7 is missing", "%d is empty": "7 is empty"} {
		if got := Chinese.Text(format, 7); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDurationsAreTranslated(t *testing.T) {
	const sentence = "%s stays yours for at least %s."
	useCatalog(t, map[string]string{sentence: "昵称“%s”至少再为你保留 %s。"})
	if got, want := Chinese.Text(sentence, "min", Span("1 h 10 min")), "昵称“min”至少再为你保留 1 小时 10 分钟。"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := English.Text(sentence, "alice", Span("10 min")), "alice stays yours for at least 10 min."; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
