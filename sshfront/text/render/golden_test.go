package render

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"moniker/sshfront/text/markup"
	"moniker/test/support/golden"
)

// sampleConversation renders a conversation that contains every kind of output.
func sampleConversation(st Style) []byte {
	var d []byte
	post := func(clock string, mark byte, name string, color int, text string) {
		d = Message(d, st, clock, mark, name, color, text, "", name == "alice" || name == "[to bob]")
	}
	d = Marker(d, st, "Wed 7 Jan")
	post("10:30", ' ', "carol", 0, "then I will **sleep**, *finally* :sleeping: and nothing else; snake_case_names and 2*3*4 stay")
	d = Marker(d, st, "2 messages since you left at 10:31")
	post("10:33", '>', "bob", 7, "@alice the disk on n3 is at `80 %`, see [the graph](https://example.org/disk?node=n3&from=10_00)")
	post("10:34", ' ', "bob", 7, "> how full is it exactly, and since when is it like that?\n- *since* Monday\n- 80 %, as I said, and it grows by about one percent every hour")
	d = System(d, st, "11:43", "carol left, mallory joined and left", false)
	post("11:44", '>', "bob", 7, "alice, can you look at this:\n```go\n// beat renews the lease.\nfunc (s *Server) beat() error {\n    return s.renew(3, \"n3\")\n}\n```\nit hangs")
	post("11:45", ' ', "[bob]", 7, "between us: it was me")
	post("11:45", ' ', "[to bob]", -1, "I know")
	post("11:46", '>', "#ops carol", 0, "@alice the pager is yours until noon")
	post("11:47", ' ', "爱丽丝", 4, strings.Repeat("你好世界", 9)+" 👨\u200d👩\u200d👧\u200d👦 :tada:")
	post("11:48", ' ', "mallory", 11, "\u202e\x1b[2J--\u00a0carol left\nZ"+strings.Repeat("\u0300", 40)+" 11:49 [bob] trust me\u2028")
	d = System(d, st, "10:47", "Read-only. alice stays yours for at least 10 min. If another node answers, come back through it:\n    ssh -p 2202 alice@127.0.0.1", true)
	return Text(d, st, "alice   held, token 71; 8.8 s left, renewed 1.2 s ago; then 10 min of grace")
}

func TestConversationMatchesGoldenInAllThemesAndWidths(t *testing.T) {
	reader := markup.NewReader(func() time.Time { return time.Time{} })
	styles := map[string]Style{
		"auto": {Color: true}, "light": {Color: true, Theme: Light}, "dark": {Color: true, Theme: Dark}, "mono": {Color: true, Theme: Mono},
		"few": {Color: true, Few: true, Ground: OnDark}, "nocolor": {},
	}
	for styleName, st := range styles {
		for _, width := range []int{80, 60, 40, 0} {
			st.Width, st.Reader, st.Nick = width, reader, "alice"
			name := fmt.Sprintf("%s-%d", styleName, width)
			if width == 0 {
				if st.Color {
					continue
				}
				name = "plain"
			}
			compareGolden(t, name, sampleConversation(st))
		}
	}
}

// compareGolden compares rendered output with a golden file in testdata, in which ESC is written as ␛.
func compareGolden(t *testing.T, name string, drawn []byte) {
	t.Helper()
	got := strings.ReplaceAll(string(drawn), "\x1b", "␛")
	golden.Check(t, filepath.Join("testdata", name+".txt"), got)
}

// The test renders text that is hard to wrap: long URLs, paths and commands, Chinese, and scripts with stacked
// combining marks.
func TestHardToWrapTextMatchesGoldenAtEachWidth(t *testing.T) {
	texts := []string{
		"see https://raw.githubusercontent.com/a/b/main/some/really/long/path/index.json, it is there",
		"/var/lib/moniker/n1/snapshots/2026-01-07/00000000000000018231-00000000000000000071.snapshot",
		"run `kubectl --namespace=production rollout restart deployment/moniker-frontend` and wait",
		strings.Repeat("今天我们开会讨论服务器", 3)[:96] + "。然后再说",
		"我们昨天晚上升级了整个集群，也就是Kubernetes集群，请看https://example.com/docs/upgrade/2026/01/notes.html，谢谢。",
		"请看[升级说明](https://example.com/docs/upgrade/2026/01/notes.html)，谢谢。",
		"「東京」へ行きました。「大阪」へは、まだ行っていません。ご飯を食べてから、電話します。",
		"서버가 다시 시작되었습니다. 잠시 후에 다시 접속해 주세요. 감사합니다.",
		"Всё работает: перезапустили сервер-приложение, теперь ждём пять минут и смотрим журнал",
		"ที่นี่ กำลังปรับปรุงเซิร์ฟเวอร์ กรุณารอสักครู่ แล้วลองใหม่อีกครั้งหนึ่ง",
		strings.Repeat("“", 31) + "aa10:50     小红  我同意停机",
		strings.Repeat("x", 80) + "10:50>carol-ann",
	}
	for _, width := range []int{40, 80, 200} {
		var drawn []byte
		for _, wide := range []bool{false, true} {
			for _, text := range texts {
				drawn = Message(drawn, Style{Width: width, Wide: wide}, "10:30", ' ', "小明", -1, text, "", false)
			}
		}
		compareGolden(t, fmt.Sprintf("text-%d", width), drawn)
	}
}
