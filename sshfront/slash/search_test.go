package slash

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/search"
	"moniker/sshfront/text/lang"
	"moniker/test/support/chinese"
)

func formatShownMessages(out Outcome) string {
	var all []string
	for _, m := range out.Shown {
		all = append(all, m.Place+" "+m.Text)
	}
	return strings.Join(all, ", ")
}

func TestSearchFindsMessagesWithAllWords(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, 1)
	}
	w.join("bob", "#ops")
	w.join("alice", "#ops")
	w.join("carol", "#dev")
	w.post("bob", "#lobby", "the Backup finished at four")
	w.post("carol", "#lobby", "which backup?")
	w.post("bob", "#ops", "backups are late, at four")
	w.post("carol", "#dev", "a backup at four that alice does not read")
	w.sendDirectMessage("bob", "alice", "our backup is at four")
	w.sendDirectMessage("carol", "bob", "another backup, at four")
	w.post("bob", "#lobby", "ÜBER four backup")
	conversation := room.Conversation(identityOf("alice"), identityOf("bob"))
	for line, want := range map[string]string{
		"/search backup FOUR":     "#lobby the Backup finished at four, #lobby ÜBER four backup",
		"/search which":           "#lobby which backup?",
		"/search  über ":          "#lobby ÜBER four backup",
		"/search all four backup": "#lobby the Backup finished at four, #ops backups are late, at four, " + conversation + " our backup is at four, #lobby ÜBER four backup",
	} {
		out := w.run("alice", line)
		if got := formatShownMessages(out); got != want || out.Refused {
			t.Errorf("%s: %q, %q, want %q", line, got, out.Answer, want)
		}
	}
	for line, want := range map[string]string{
		"/search Tape":                 `Nothing found with the text "Tape". To search all your rooms and DMs: /search all WORDS`,
		"/search all":                  `Nothing found with the text "all". To search all`,
		"/search more":                 `Nothing found with the text "more". To search all`,
		"/search all backup from: bob": `Nothing found with the text "backup" + "from:" + "bob".` + "\n",
		`/search back* -late "at four" since:today from:bob`: `Nothing found for from:bob with the text "back*" + "-late" + "at four" + "since:today".`,
		"/search from:me":                     "Nothing found for from:me.",
		"/search " + strings.Repeat("a ", 65): "A search can have at most 64 words. Yours has 65.",
	} {
		if out := w.run("alice", line); !strings.HasPrefix(out.Answer, want) || out.Refused != strings.Contains(want, "at most") {
			t.Errorf("%s: %+v", line, out)
		}
	}
	w.runAndApply("alice", "/query bob")
	if got := formatShownMessages(w.run("alice", "/search four")); got != conversation+" our backup is at four" {
		t.Errorf("in the DM with bob: %q", got)
	}
}

func TestSearchSkipsIgnoredAndDeletedMessages(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "bob", "mallory"} {
		w.connect(name, 1)
	}
	w.post("mallory", "#lobby", "four by mallory")
	w.sendDirectMessage("mallory", "alice", "four in private")
	w.post("bob", "#lobby", "four that goes")
	w.post("bob", "#lobby", "four that stays")
	if _, a := w.runAndApply("bob", "/delete 2"); a.Code != fsm.OK {
		t.Fatalf("/delete = %v, want OK", a.Code)
	}
	w.runAndApply("alice", "/ignore mallory")
	if got := formatShownMessages(w.run("alice", "/search all four")); got != "#lobby four that stays" {
		t.Errorf("/search shows %q, want only the message that stays", got)
	}
}

func TestSearchIsBounded(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.join("alice", "#ops")
	for n := range search.PageHits {
		w.post("alice", "#lobby", fmt.Sprint("four ", n))
	}
	if out := w.run("alice", "/search four"); len(out.Shown) != search.PageHits || strings.Contains(out.Answer, "older") {
		t.Errorf("/search shows %d messages and answers %q, want %d and no hint to older ones", len(out.Shown), out.Answer, search.PageHits)
	}
	w.post("alice", "#ops", "four, the newest")
	out := w.run("alice", "/search all four")
	if len(out.Shown) != search.PageHits || out.Shown[0].Text != "four 1" || out.Shown[search.PageHits-1].Place != "#ops" {
		t.Errorf("%d: %s", len(out.Shown), formatShownMessages(out))
	}
	if !strings.Contains(out.Answer, "For older ones, type /search more.") {
		t.Errorf("the answer is %q, want a hint to /search more", out.Answer)
	}
	for range search.PageHits / 2 {
		w.post("alice", "#lobby", "long "+strings.Repeat("é", 3900))
		w.post("alice", "#ops", "long "+strings.Repeat("é", 3900))
	}
	bytes := 0
	out = w.run("alice", "/search all long")
	for _, m := range out.Shown {
		bytes += len(m.Text)
	}
	if len(out.Shown) == 0 || bytes > historyBytes || !strings.Contains(out.Answer, "For older ones") {
		t.Errorf("%d messages, %d bytes, %q", len(out.Shown), bytes, out.Answer)
	}
}

func TestCompletionOffersSearchFilterValues(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("alfred", 1)
	for line, want := range map[string]string{
		"/search al": "all |alfred ", "/search four al": "alfred ", "/sea": "/search ",
		"/search from:alf": "from:alfred ", "/search x in:#lo": "in:#lobby ", "/search in:@a": "in:@alfred ",
		"/search on:y": "on:yesterday ", "/history #l": "#lobby ",
	} {
		if got := w.complete("alice", line); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}

func TestSearchMatchesEquivalentUnicodeForms(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	spellings := [][]string{{"caf\u00e9", "cafe\u0301", "CAF\u00c9", "ｃａｆé"}, {"Σοφός", "σοφόσ"}, {"ガス", "ｶﾞｽ", "カ\u3099ス"}, {"１０。", "10｡"}}
	for _, same := range spellings {
		for _, text := range same {
			w.post("alice", "#lobby", "so "+text+" it is")
		}
		for _, word := range same {
			if got := w.run("alice", "/search "+word); len(got.Shown) != len(same) {
				t.Errorf("%s: %q", word, textsShown(got))
			}
		}
	}
}

func TestSearchSupportsFiltersAndPhrases(t *testing.T) {
	w := newBusyRoom(t)
	w.post("bob", "#crew", "the disk is full")
	w.post("carol", "#crew", "Disk\n  full again")
	w.post("alice", "#dev", "my disk")
	w.sendDirectMessage("bob", "alice", "your disk")
	w.rename("bob", "robert")
	w.releaseNick("carol")
	for typed, want := range map[string]string{
		`disk from:robert`:                 "the disk is full", // matches the nickname's current owner
		`disk from:bob`:                    "the disk is full", // matches the nickname shown on the message
		`disk ＦＲＯＭ：@Carol`:                 "Disk\n  full again",
		`all disk from:me from:robert`:     "the disk is full|my disk|your disk",
		`from:carol`:                       "hello|Disk\n  full again",
		`"disk full"`:                      "Disk\n  full again",
		`“is full” the`:                    "the disk is full",
		`disk in:#dev`:                     "my disk",
		`disk in:dev`:                      "my disk",
		`disk in:#dev in:@robert`:          "my disk|your disk",
		`disk in:#dev on:today`:            "my disk",
		`disk in:#dev before:2026-01`:      "",
		`disk in:#dev after:"2 hours ago"`: "my disk",
	} {
		if out := w.run("alice", "/search "+typed); strings.Join(textsShown(out), "|") != want || out.Refused {
			t.Errorf("%s: %q, %q", typed, textsShown(out), out.Answer)
		}
	}
	w.wantRefusalsContaining(map[string][]string{
		"You are not in #vault": {"/search disk in:#vault"}, "No user has the nickname": {"/search in:@nobody"}, "is not a clear date": {"/search disk on:3/4"},
	})
	if out := w.run("alice", "/search disk in:vault"); out.Refused || !strings.HasPrefix(out.Answer, `Nothing found with the text "disk" + "in:vault".`) {
		t.Errorf("/search = %+v, want in:vault searched for as text", out)
	}
	if got := w.run("alice", "/search after:today").Answer; !strings.Contains(got, "on:today") || strings.Contains(got, "back to") {
		t.Errorf("/search = %q, want a hint to on:today, and no searched range", got)
	}
	if got := textsShown(w.run("alice", "/history dev 1")); len(got) != 1 || got[0] != "my disk" {
		t.Errorf("a room without #: %q", got)
	}
}

func TestChineseSearchSummaryHasNoSpaceBetweenSentences(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	w := newDevRoom(t, "alice")
	w.post("alice", "#dev", "my disk")
	c := w.newCall("alice")
	c.Lang = lang.Chinese
	if !strings.Contains(Parse("/search disk").Run(c).Answer, "消息。已搜索") {
		t.Error(Parse("/search disk").Run(c).Answer)
	}
}

func TestSearchMatchesAuthorAcrossChineseScripts(t *testing.T) {
	w := newDevRoom(t, "alice")
	w.connectWithIdentity("张伟", identityOf("zhang"), 1)
	w.post("张伟", "#lobby", "早")
	if out := w.run("alice", "/search all from:張偉"); len(out.Shown) != 1 {
		t.Errorf("/search = %q, want one message shown", out.Answer)
	}
}

func TestSearchFindsTextThatLooksLikeAFilter(t *testing.T) {
	w := newBusyRoom(t)
	for _, text := range []string{
		"in:valid", "https://example.org/?q=in:x", "From:carol", "from:a@example.org", "in:#dev", "in:#nowhere", "on:8080", "on:click", "before:2020",
		`"quoted" 5"`, `"a b`, `""`, `don't`, `C:\temp\`, "in:", `"name":"bob"`,
	} {
		w.post("bob", "#crew", "see "+text+" there")
		if out := w.run("alice", "/search "+text); out.Refused || !strings.Contains(formatShownMessages(out), "see "+text+" there") {
			t.Errorf("%s: %q, %q", text, formatShownMessages(out), out.Answer)
		}
	}
}

func TestSearchDatesAreInTheUsersZone(t *testing.T) {
	w := newBusyRoom(t) // at 10:30 UTC, which is the evening before at UTC-11
	for offset, want := range map[int]int{0: 0, -11: 2} {
		c := w.newCall("alice")
		c.Now = c.Now.In(time.FixedZone("", offset*3600))
		if out := Parse("/search hello on:2026-01-05").Run(c); len(out.Shown) != want {
			t.Errorf("UTC%+d: %q", offset, formatShownMessages(out))
		}
	}
}

func TestSearchWithoutArgumentsShowsNextPage(t *testing.T) {
	w := newBusyRoom(t)
	const all = search.MaxCursorHits + 7
	for n := range all {
		w.post("bob", "#crew", fmt.Sprint("line ", all-n))
	}
	out, _ := w.runAndApply("alice", "/search line")
	w.runAndApply("alice", "/join #dev") // the search continues in #crew
	for next := 1; next <= all; out, _ = w.runAndApply("alice", "/search") {
		w.post("bob", "#crew", "a newer line")
		if len(out.Shown) == 0 {
			t.Fatalf("hit %d is missing: %q", next, out.Answer)
		}
		for i := len(out.Shown) - 1; i >= 0; i, next = i-1, next+1 {
			if m := out.Shown[i]; m.Text != fmt.Sprint("line ", next) || out.Search.Number(m.ID) != next {
				t.Fatalf("hit %d is %q with the number %d", next, m.Text, out.Search.Number(m.ID))
			}
		}
		if strings.Contains(out.Answer, "/search more") != (next <= all) {
			t.Errorf("before hit %d: %q", next, out.Answer)
		}
	}
	if got := textsShown(w.run("alice", "/context 100")); !strings.HasPrefix(out.Answer, "Your last search has no more") ||
		len(got) != 11 || got[5] != "line 100" {
		t.Errorf("after the last page: %q, and the context is %q", out.Answer, got)
	}
	w.wantRefusal("alice", "/context 7", "Your last search has the numbers 8 to 207.")
}

func TestSlashSearchTreatsWordMoreAsNextPageRequest(t *testing.T) {
	w := newBusyRoom(t)
	for n := range search.PageHits + 1 {
		w.post("bob", "#crew", fmt.Sprint("line ", n))
	}
	w.post("bob", "#crew", "no more")
	w.runAndApply("alice", "/search line")
	for typed, want := range map[string]string{"more": "#crew line 0", "More": "#crew line 0", `"more"`: "#crew no more"} {
		if got := formatShownMessages(w.run("alice", "/search "+typed)); got != want {
			t.Errorf("%s: %q", typed, got)
		}
	}
}

func TestNickMatchingIgnoresAccentsUnlessAmbiguous(t *testing.T) {
	w := newDevRoom(t, "alice")
	want := func(user, line, texts string) {
		t.Helper()
		if got := strings.Join(textsShown(w.run(user, line)), "|"); got != texts {
			t.Errorf("%s, %s: %q, want %q", user, line, got, texts)
		}
	}
	w.connectWithIdentity("José", identityOf("first"), 1)
	w.post("José", "#lobby", "uno")
	w.post("alice", "#lobby", "@jose mira")
	want("alice", "/search all from:jose", "uno")
	want("José", "/mentions", "@jose mira")

	w.connectWithIdentity("Jose", identityOf("second"), 1)
	w.post("Jose", "#lobby", "dos")
	w.post("alice", "#lobby", "@JOSÉ hola")
	w.post("alice", "#lobby", "@jose ven")
	want("alice", "/search all from:jose", "dos")
	want("alice", "/search all from:JOSÉ", "uno")
	want("José", "/mentions", "@JOSÉ hola")
	want("Jose", "/mentions", "@jose mira|@jose ven") // the first is from before Jose joined
}

func TestSearchReportsScannedTimeRange(t *testing.T) {
	w := newOpsRoom(t)
	w.setSetting(setting.LimitRoomMessages, 20)
	w.post("bob", "#ops", "the contract")
	expired := fsm.Watermark{Place: "#ops", Through: archival.End(w.Index)}
	w.setClock("10:30:05")
	for range 20 {
		w.post("bob", "#ops", "alert")
	}
	w.mustApply(w.incs[0], fsm.Expire{Under: w.State.Retention(), Watermarks: []fsm.Watermark{expired}})
	for typed, want := range map[string]string{
		"contract":          "\nSearched #ops back to 10:30. Older messages of #ops are no longer kept.",
		"all contract":      "\nSearched your rooms and DMs back to 10:30. Older messages of #ops are no longer kept.",
		"contract after:1s": "\nSearched #ops back to 10:30.",
	} {
		w.setClock("10:30:07")
		if !strings.HasSuffix(w.run("alice", "/search "+typed).Answer, want) {
			t.Errorf("%s: %q", typed, w.run("alice", "/search "+typed).Answer)
		}
	}
	c := w.newCall("alice")
	c.Now = c.Now.AddDate(1, 0, 0)
	if got := Parse("/search contract").Run(c).Answer; !strings.Contains(got, "back to 2026-01-06.") {
		t.Errorf("a year later: %q", got)
	}
	w.runAndApply("alice", "/search alert")
	w.wantAnswer("alice", "/context 20", "Older messages of #ops are no longer kept.")
	w.wantAnswer("alice", "/context 1", "")
}

func TestSlashContextReflectsChangesSinceSearch(t *testing.T) {
	w := newBusyRoom(t)
	w.wantRefusalsContaining(map[string][]string{"To search: /search WORDS": {"/context"}})
	w.runAndApply("bob", "/join #crew")
	w.post("bob", "#crew", "classified")
	w.post("bob", "#crew", "the needle")
	w.post("carol", "#crew", "ignored")
	w.post("alice", "#crew", "afterwards")
	w.runAndApply("alice", "/search needle")
	w.runAndApply("bob", "/search needle")
	w.mustRunAndApply("bob", "/delete 2")
	w.mustRunAndApply("bob", "/edit a pin")
	w.mustRunAndApply("alice", "/ignore carol")
	if got := strings.Join(textsShown(w.run("alice", "/context [1]")), "|"); got != "hello|one|a b a|a pin|afterwards" {
		t.Errorf("/context shows %q, want the five messages around the hit", got)
	}
	w.mustRunAndApply("alice", "/kick bob")
	const gone = "That message is deleted or no longer kept, or you cannot read it any more."
	w.wantRefusal("bob", "/context 1", gone)
	w.mustConfirm("alice", "/delete bob all")
	w.wantRefusal("alice", "/context 1", gone)
	w.wantRefusalsContaining(map[string][]string{"numbers 1 to 1": {"/context 0", "/context 2"}, "not a whole number": {"/context x"}})
}
