package match

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func isTestNickname(name string) bool {
	return slices.Contains(strings.Fields("bob john.doe alice alice2 小红 小红帽 王小红 大小红花 小青 林 민수"), strings.ToLower(name))
}

func TestMentionsAreDetectedInMultilingualTextButNotInURLs(t *testing.T) {
	for name, c := range map[string]struct{ yes, no []string }{
		"bob": {
			yes: []string{
				"bob", "@bob", "Bob: lunch?", "bob:lunch?", "thanks, bob.", "no... bob...", "@BOB's turn", "bob’s", "(bob)", "<bob>", "*bob*",
				"_bob_", "> bob", "- bob", "bob-at-home, or bob - whoever", "cc:bob", "bob/alice", "alice/bob: look", "@bob/@alice", "bob / carol",
				"[bob](https://x.example/a)", "(https://x.example/a),bob", "https://x.example/bob bob", "`x` bob `y`", "one ` bob",
				"```\nx\n```\nbob", "bob:see/this", "bob:3pm?", "ｂｏｂ", "请bob看一下", "请@bob看一下", "好的，bob。", "「bob」", "bobさん", "bobは", "bob님",
				"bob이", "请bob看https://x.example/a", "https://x.example/a，bob看", "请bob看src/main.go", "请bob/alice看", "@bob看/etc/hosts",
				"@小青@bob", "@bob/@dave look", "@bob/dave", "w/@bob", "lunch w/bob?", "thanks@bob!", "@carl@bob look", "@bob@carl", "@bob和/或carl",
				"bob:10 min ok?", "bob:/help", "`ping @bob`", "@john.doe/@bob", "john.doe/@bob", "@bob@john.doe", "a/b?@bob",
			},
			no: []string{
				"", "bobby", "@bobby", "bob2", "at-bob", "bob-at-home: lunch?", "bob_x", "bob.smith", "bob.txt", "#bob", "$bob", ":bob:",
				"see https://git.example/bob/repo", "https://x.example/?a=1&u=bob", "https://x.example/a,bob", "https://x.example/a_(bob)",
				"[x](https://x.example/bob)", "www.example.org?bob", "git.example/bob", "ssh://bob@host", "bob/repo", "/bob",
				"/home/bob", "~bob/notes", "./bob", "bob/", `C:\Users\bob`, "bob@example.org", "bob+news@example.org", "<bob@example.org>",
				"mailto:bob@example.org", "root@bob:/srv", "@bob@social.example", "bob:8080", "`bob`", "run `su bob` now", "`` ` bob ``",
				"```sh\nsu bob\n```", "看https://x.example/bob吧", "发到bob@example.org吧", "在/home/bob里", "请bobby看",
				"https://x.example/@bob", "x.example/@bob", "x.example/a/@bob", "root@bob.example.org", "github.com/x/y?u=bob",
			},
		},
		"bob-at-home": {yes: []string{"bob-at-home: lunch?"}},
		"alice":       {yes: []string{"@alice你好", "alice你来吗", "请alice看一下", "l'idée d'alice"}, no: []string{"@alice2你好"}},
		"张伟":          {yes: []string{"张伟你好", "張偉: hi"}},
		"john.doe":    {yes: []string{"请@john.doe看一下", "谢谢@john.doe"}},
		"Γιώργος":     {yes: []string{"ΓΙΏΡΓΟΣ", "ΓΙΩΡΓΟΣ"}},
		"Işık":        {yes: []string{"@ışık bak", "IŞIK", "isik"}},
		"Ali":         {yes: []string{"ALİ"}},
		"علی":         {yes: []string{"علی\u200cجان"}, no: []string{"علیرضا"}},
		"José":        {yes: []string{"@jose mira", "gracias jose\u0301"}, no: []string{"josef"}},
		"Strauß":      {yes: []string{"STRAUSS"}, no: []string{"straus"}},
		"Thế":         {yes: []string{"THẾ", "@the"}, no: []string{"the disk", "thể"}},
		"don":         {yes: []string{"don's"}, no: []string{"don't", "DON’T"}},
		"s":           {yes: []string{"s: hello"}, no: []string{"bob's", "s型"}},
		"12":          {yes: []string{"@12你好"}, no: []string{"我们12点开会"}},
		"小青": {
			yes: []string{"小青你好", "＠小青", "请小青看一下", "小青，你好", "谢谢小青！", "小青ok", "小靑你好", "小青/小红你们看", "请小红/小青看", "小青看/etc/hosts", "看src/a.go吧小青", "@小青@bob",
				"@小青明天/后天有空吗", "小青明天/后天有空吗", "请小青确认是/否", "@小青发到a@b.com", `小青\(^o^)/`},
			no: []string{"/home/小青/文件", "https://zh.example/wiki/小青", "小青@example.org", "`小青`", "#小青", "./文件/小青"},
		},
		"小红": {
			yes: []string{"@小红你好", "请＠小红看一下", "@小红帽你好，小红！", "@小红2点开会", "小紅你好"},
			no:  []string{"@小红帽你好", "@小红帽", "小红帽你好", "请王小红看", "是大小红花吗"},
		},
		"小红帽":   {yes: []string{"@小红帽你好", "小红帽你好"}},
		"林":     {yes: []string{"林", "林，你好", "@林你好", "林さん", "これは林さんの"}, no: []string{"森林", "林业", "去森林公园", "小林さん", "林の中"}},
		"田中":    {yes: []string{"田中さん", "これは田中の本"}},
		"アン":    {yes: []string{"アンさん", "アンは", "これはアンの"}, no: []string{"アンテナ", "イタリアン"}},
		"あい":    {yes: []string{"あいちゃん", "あいは", "それはあいの"}, no: []string{"あいさつ", "しあい"}},
		"민수":    {yes: []string{"민수가", "민수야!", "민수님이", "민수한테 물어봐", "@민수안녕"}, no: []string{"국민수", "민수용품"}},
		"สมชาย": {yes: []string{"@สมชายสวัสดี", "สวัสดีสมชาย"}},
		"มา":    {yes: []string{"@มาสวัสดี"}, no: []string{"มาก"}},
		"":      {no: []string{"", "bob"}},
	} {
		for _, text := range slices.Concat(c.yes, c.no) {
			if got := (&MentionSearch{Nick: name}).In(text, false, isTestNickname); got != slices.Contains(c.yes, text) {
				t.Errorf("%s in %q: %v", name, text, got)
			}
		}
	}
}

// Whether a whitespace-delimited word is a mention must not depend on the words around it.
func TestMentionDoesNotDependOnOtherWords(t *testing.T) {
	other := rapid.SliceOf(rapid.SampledFrom(strings.Fields("the 你好 。 https://x.example/a?b a@b.example /tmp `code` (x) 12:30 ね 가 \xff")))
	mentions := strings.Fields("N @N ＠N N: N's (N) N，你好 请N看一下 Nさん N님")
	others := strings.Fields("https://x.example/N https://x.example/?q=N /srv/N/x N@example.org `N` #N")
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"bob", "Zoë", "a.b-c", "Ирина", "小青", "田中"}).Draw(t, "name")
		form := rapid.SampledFrom(slices.Concat(mentions, others)).Draw(t, "form")
		written := rapid.SampledFrom([]string{name, strings.ToUpper(name), strings.ToLower(name)}).Draw(t, "written")
		words := slices.Concat(other.Draw(t, "before"), []string{strings.Replace(form, "N", written, 1)}, other.Draw(t, "after"))
		text := strings.Join(words, rapid.SampledFrom([]string{" ", "\t", "\n", "\u3000", "\u00a0"}).Draw(t, "blank"))
		if got := (&MentionSearch{Nick: name}).In(text, false, isTestNickname); got != slices.Contains(mentions, form) {
			t.Fatalf("%s in %q: %v", name, text, got)
		}
	})
}

func TestMentionSearchYieldsByteRangesOfNicknameInOrder(t *testing.T) {
	pieces := rapid.SliceOf(rapid.SampledFrom(strings.Split("bob|小红|帽|王|@|/|\\|:|//|www.|.|_|`|```|\n| |(|)|80|'|\xff", "|")))
	rapid.Check(t, func(t *rapid.T) {
		text, name, end := strings.Join(pieces.Draw(t, "text"), ""), rapid.SampledFrom([]string{"bob", "小红"}).Draw(t, "name"), 0
		for from, to := range (&MentionSearch{Nick: name}).All(text, false, isTestNickname) {
			if from < end || text[from:to] != name {
				t.Fatalf("%d to %d of %q, after %d", from, to, text, end)
			}
			end = to
		}
	})
}

func TestMentionSearchLimitsNumberOfNicknameLookups(t *testing.T) {
	for _, text := range []string{strings.Repeat("小红帽", 1_300), strings.Repeat("bob/", 2_000) + "小红"} {
		lookups := 0
		(&MentionSearch{Nick: "小红"}).In(text, false, func(name string) bool { lookups++; return isTestNickname(name) })
		if lookups == 0 || lookups > maxLookups {
			t.Errorf("%d names were asked for", lookups)
		}
	}
}

func TestMentionSearchMissesNothingAfterBudgetIsExhausted(t *testing.T) {
	for _, text := range []string{"小红帽你好", strings.Repeat("`小红` ", 1_000)} {
		s, lookups := MentionSearch{Nick: "小红"}, 0
		in := func(text string) bool {
			return s.In(text, false, func(name string) bool { lookups++; return isTestNickname(name) })
		}
		if in(text) {
			t.Errorf("%.20q is a mention", text)
		}
		for range 2 * maxLookups {
			in(text)
		}
		if lookups > maxLookups || !in(text) || !in("@小红") || in("你好") {
			t.Errorf("%.20q: %d names were asked for, or a result past the bound is wrong", text, lookups)
		}
	}
}

func TestBackticksDoNotHideMentionInVerbatimText(t *testing.T) {
	for _, verbatim := range []bool{false, true} {
		if got := (&MentionSearch{Nick: "bob"}).In("no target `all'. bob, check `Makefile'", verbatim, nil); got != verbatim {
			t.Errorf("verbatim %v: %v", verbatim, got)
		}
	}
}

func TestKeywordsMatchOnlyWholeWords(t *testing.T) {
	for text, want := range map[string]bool{
		"bob?": true, "the Deploy failed": true, "今天發佈吗": true, "СБОЙ!": true, "c++ again": true, "rob?": true,
		"`deploy`": true, "https://x.example/deploy": true, "job=deploy:9100": true, "pre-deploy_x": true, "#déploy": true,
		"redeployed": false, "deploy2": false, "`bob`": false, "`rob`": false, "сбойка": false, "": false,
	} {
		if s := (MentionSearch{Nick: "bob", OtherNicks: "rob", Keywords: "deploy 发佈 сбой c++"}); s.In(text, false, nil) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}

func TestPartialKeywordMatchesDoNotConsumeSearchBudget(t *testing.T) {
	s, text := MentionSearch{Nick: "bob", Keywords: "ci"}, strings.Repeat("a special decision ", 200)
	for range 2 * maxExaminedBytes / len(text) {
		if s.In(text, false, nil) {
			t.Fatal("it counts")
		}
	}
}

func TestSearchFindsEveryEquivalentSpellingOfWord(t *testing.T) {
	letters := rapid.SampledFrom([][]string{
		{"e", "É", "e\u0301", "ｅ"}, {"ss", "ß", "SS"}, {"ı", "I", "İ"}, {"ガ", "ｶﾞ", "カ\u3099"}, {"カ"}, {"민", "\u1106\u1175\u11ab"},
		{"会", "會"}, {"ς", "Σ"}, {"น้"}, {"น"}, {"أ", "ا"}, {"-", "–"},
	})
	rapid.Check(t, func(t *rapid.T) {
		spell := func(word [][]string) (s string) {
			for _, spellings := range word {
				s += rapid.SampledFrom(spellings).Draw(t, "spelling")
			}
			return s
		}
		words := rapid.SliceOfN(letters, 1, 4)
		word := words.Draw(t, "word")
		text, name := spell(slices.Concat(words.Draw(t, "before"), word, words.Draw(t, "after"))), spell(word)
		if from, to := findFolded(text, name, 0); from < 0 || Fold(text[from:to]) != Fold(name) {
			t.Fatalf("%q in %q: %d to %d", name, text, from, to)
		}
	})
}
