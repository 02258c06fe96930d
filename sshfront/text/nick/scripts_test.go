package nick

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/unicode/norm"
)

func TestNicknameThatMixesAlphabetsIsRejected(t *testing.T) {
	for _, s := range []string{
		"pаypal", "paypaӏ", "алиce", "ανna", "αлфа", "김ゆき", "ㄇゆ", "שλ", "анна-dev", "Ꭺnna", "गa",
	} {
		if n, err := Parse(s); err == nil && CheckScripts(n) == nil {
			t.Errorf("%+q is allowed", s)
		}
	}
	for _, s := range []string{"张伟Alex", "ゆきyuki2", "漢字カナかな", "김민준kim", "金민준", "ㄇㄚ媽ma", "ーラa", "رضا٢", "анна2"} {
		if n, err := Parse(s); err == nil && CheckScripts(n) != nil {
			t.Errorf("%s: %v", s, CheckScripts(n))
		}
	}
	for of, names := range namesByLanguage() {
		for _, s := range names {
			if err := CheckScripts(mustParse(t, s)); err != nil {
				t.Errorf("%s: %s: %v", of, s, err)
			}
		}
	}
	err := CheckScripts(mustParse(t, "pаypal"))
	if want := `"а" (U+0430) and "p" are letters of different alphabets`; err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestSimplifiedAndTraditionalFormsAreAlike(t *testing.T) {
	for simplified, others := range map[string][]string{
		"张伟": {"張偉", "張伟", "张偉"}, "陈国强": {"陳國強"}, "黄户": {"黃戶", "黃戸"}, "小红": {"小紅"}, "说": {"說", "説"}, "刘钟": {"劉鍾", "劉鐘"},
		"Alex张": {"alex張"}, "𫝈": {"㑮"},
	} {
		for _, s := range others {
			a, b := mustParse(t, simplified), mustParse(t, s)
			if !Alike(a, b) || a.Key == b.Key {
				t.Errorf("%s %+v and %s %+v: want other keys, and one skeleton", simplified, a, s, b)
			}
		}
	}
	for _, pair := range [][2]string{{"张伟", "张维"}, {"小红", "小江"}, {"王", "玉"}} {
		if Alike(mustParse(t, pair[0]), mustParse(t, pair[1])) {
			t.Errorf("%s and %s are alike", pair[0], pair[1])
		}
	}
}

func TestVariantsOfOneCharacterAreAlike(t *testing.T) {
	for pair := range strings.FieldsSeq("青靑 清淸 真眞 教敎 高髙 崎﨑 德徳 峰峯 群羣 绿緑 綠緑 颜顔 慎愼 吉𠮷 妹妺 黄黃") {
		a, b := mustParse(t, "小"+string([]rune(pair)[0])), mustParse(t, "小"+string([]rune(pair)[1]))
		if !Alike(a, b) || !slices.ContainsFunc(slices.Collect(Variants(a)), func(v Nickname) bool { return v.Skeletons[0] == Unfolded(b).Skeletons[0] }) {
			t.Errorf("%+v and %+v differ", a, b)
		}
	}
	for pair := range strings.FieldsSeq("青清 青晴 玟玫 水氵 沈沉 管筦 未末 己已") { // distinct characters, or variants with clearly different shapes
		if a, b := mustParse(t, "小"+string([]rune(pair)[0])), mustParse(t, "小"+string([]rune(pair)[1])); Alike(a, b) {
			t.Errorf("%s and %s are alike", a.Display, b.Display)
		}
	}
	for _, p := range variantForms() {
		if FoldHan(p.from) != p.to || FoldHan(p.to) != p.to {
			t.Errorf("%c: %c, then %c", p, FoldHan(p.from), FoldHan(p.to))
		}
	}
}

func TestVariantCountIsBounded(t *testing.T) {
	for name, want := range map[string]int{"alice": 1, "小红": 1, "小青": 2, "清青": 4, strings.Repeat("青", MaxLetters): maxVariants} {
		if got := len(slices.Collect(Variants(mustParse(t, name)))); got != want {
			t.Errorf("%s has %d variants, want %d", name, got, want)
		}
	}
}

func TestSimplifiedChineseMappingIsSortedAndIdempotent(t *testing.T) {
	pairs := simplifiedForms()
	if len(pairs) < 6000 {
		t.Fatalf("only %d pairs", len(pairs))
	}
	before := rune(0)
	for _, pair := range pairs {
		from, to := pair.from, pair.to
		if toSimplified(from) != to || toSimplified(to) != to || from <= before {
			t.Errorf("%c: %c, then %c; after %c", pair, toSimplified(from), toSimplified(to), before)
		}
		before = from
	}
	for _, r := range "aя一丁〆㐀\U0003FFFF" {
		if toSimplified(r) != r {
			t.Errorf("%c becomes %c", r, toSimplified(r))
		}
	}
}

func TestChineseServiceNamesAreReserved(t *testing.T) {
	for _, s := range []string{"管理员", "管理員", "系统", "系統", "服务器", "服務器", "伺服器", "客服", "官方", "工作人员", "工作人員", norm.NFD.String("管理员")} {
		if !Reserved(mustParse(t, s)) {
			t.Errorf("%s is not reserved", s)
		}
	}
	for _, s := range []string{"管理", "王管理", "小客服"} {
		if Reserved(mustParse(t, s)) {
			t.Errorf("%s is reserved", s)
		}
	}
}
