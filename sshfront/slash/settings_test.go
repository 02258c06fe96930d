package slash

import (
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/text/render"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/text/when"
)

func TestSuggestedTimeZonesExist(t *testing.T) {
	all := when.ZoneNames()
	if len(all) < 400 || !slices.Contains(all, "America/Argentina/Buenos_Aires") || !slices.IsSorted(all[:len(all)-1]) {
		t.Fatalf("%d zones", len(all))
	}
	d, _ := profile.Define(profile.Zone)
	for _, z := range all {
		if _, err := time.LoadLocation(z); err != nil || !d.Allows(z) {
			t.Errorf("%s: %v", z, err)
		}
	}
}

func TestZoneIsFoundByCity(t *testing.T) {
	for typed, want := range map[string]string{
		"Europe/Berlin": "Europe/Berlin", "europe/berlin": "Europe/Berlin", "berlin": "Europe/Berlin", "New York": "America/New_York",
		"utc": "UTC", "Etc/GMT+3": "Etc/GMT+3", "buenos aires": "America/Argentina/Buenos_Aires",
		"Atlantis": "", "": "", "Local": "", "../../etc/passwd": "", "/etc/localtime": "", "UTC\x00": "",
	} {
		if got, ok := when.ParseZone(typed); ok != (want != "") || ok && got != want {
			t.Errorf("%q is %q, %v; want %q", typed, got, ok, want)
		}
	}
}

func TestSlashSetProposesPreferenceChange(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for line, want := range map[string]profile.Value{
		"/set bell off":                    {Name: profile.Bell, Text: "off"},
		"/set BELL Mentions":               {Name: profile.Bell, Text: "mentions"},
		"/set tz berlin":                   {Name: profile.Zone, Text: "Europe/Berlin"},
		"/set color off":                   {Name: profile.Colour, Text: "off"},
		"/set theme Mono":                  {Name: profile.Theme, Text: "mono"},
		"/set timestamps seconds":          {Name: profile.Clock, Text: "seconds"},
		"/set pronouns they/them":          {Name: profile.Pronouns, Text: "they/them"},
		"/set bio one\n  two\t three":      {Name: profile.Bio, Text: "one two three"},
		"/set bio " + chineseText(200):     {Name: profile.Bio, Text: chineseText(200)},
		"/set bio -":                       {Name: profile.Bio},
		"/set emoji off":                   {Name: profile.Emoji, Text: "off"},
		"/set markdown on":                 {Name: profile.Markdown, Text: "on"},
		"/set joins off":                   {Name: profile.Joins, Text: "off"},
		"/set zone America/Indiana/Knox  ": {Name: profile.Zone, Text: "America/Indiana/Knox"},
	} {
		out, a := w.runAndApply("alice", line)
		if a.Code != fsm.OK {
			t.Errorf("%s: answered %d, %+v", line, a.Code, out)
			continue
		}
		got := w.State.Profiles().OfUser(identityOf("alice"))
		if text, _ := got.Own(want.Name); text != want.Text {
			t.Errorf("%s: it is %q, want %q", line, text, want.Text)
		}
		if said := out.Note(); !strings.HasPrefix(said, string(want.Name)+" ") || strings.Contains(said, "\n") && want.Name != profile.Bio {
			t.Errorf("%s: told %q", line, said)
		}
	}
}

func chineseText(n int) string { return strings.Repeat("界", n) }

func TestSlashSetRefusesInvalidValues(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for line, want := range map[string]string{
		"/set bell loud":                   "bell can be on, mentions or off, not loud.",
		"/set theme pink":                  "theme can be auto, light, dark or mono, not pink.",
		"/set zone Atlantis":               "Atlantis is not a known time zone. Type a name such as Europe/Berlin. Tab completes it.",
		"/set bio " + chineseText(201):     "bio can have at most 200 characters. Yours has 201.",
		"/set pronouns " + chineseText(31): "pronouns can have at most 30 characters. Yours has 31.",
		"/set volume 11":                   "There is no preference volume. The preferences are bell, joins, clock, zone, lang, colour, theme, markdown, emoji, keywords, desktop, preview, title, push, private, pronouns and bio.",
		"/set zone ../../../etc/passwd":    "../../../etc/passwd is not a known time zone. Type a name such as Europe/Berlin. Tab completes it.",
	} {
		if out := w.run("alice", line); !out.Refused || out.Answer != want || out.Command != nil {
			t.Errorf("%s: %+v", line, out)
		}
	}
}

func TestRendererAndProfileAgreeOnThemesAndClockStyles(t *testing.T) {
	clock, _ := profile.Define(profile.Clock)
	if !slices.Equal(clock.Words, render.ClockStyles()) {
		t.Errorf("the profile has the clocks %v, the renderer %v", clock.Words, render.ClockStyles())
	}
	theme, _ := profile.Define(profile.Theme)
	for _, name := range render.Themes() {
		if !theme.Allows(name) {
			t.Errorf("the profile does not allow the theme %s", name)
		}
	}
	if theme.Default != render.Auto.String() {
		t.Errorf("the default theme is %s", theme.Default)
	}
}

func TestEverySettingValueIsExplained(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	seen := map[string]bool{}
	for _, d := range profile.Definitions() {
		for _, v := range allowedValues(d) {
			text := describeSettingValue(w.newCall("alice"), d, v)
			if text == "" || seen[text] || strings.HasPrefix(text, "/whois") {
				t.Errorf("%s %s: %q", d.Name, v, text)
			}
			seen[text] = true
		}
	}
}

func TestSettingsFitTerminal(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.runAndApply("alice", "/set bio "+chineseText(200))
	w.runAndApply("alice", "/set zone America/Argentina/Buenos_Aires")
	for _, width := range []int{80, 60, 59, 40} {
		c := w.newCall("alice")
		c.Width = width
		for _, line := range []string{"/set", "/set bell", "/set zone", "/set bio"} {
			for row := range strings.Lines(Parse(line).Run(c).Answer) {
				if n := displaywidth.String(strings.TrimSuffix(row, "\n")); n > width && !strings.Contains(row, "界") {
					t.Errorf("%s at %d: %d cells: %q", line, width, n, row)
				}
			}
		}
	}
}

func TestSettingsWrapOnNarrowTerminal(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	c := w.newCall("alice")
	c.Width = 40
	want := "bell      mentions\n  mentions and direct messages ring the\n  bell\n" +
		"          on\n  every message of others rings the\n  bell, at most once a second\n          off\n  the bell never rings"
	if got := Parse("/set bell").Run(c).Answer; got != want {
		t.Errorf("\n%s", got)
	}
}

func TestCompletionOffersSettingNamesAndValues(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	for _, c := range []struct{ before, word, want string }{
		{"/set ", "", "bell joins clock zone lang colour theme markdown emoji keywords desktop preview title push private pronouns bio"},
		{"/set ", "C", "clock colour"},
		{"/set bell ", "", "on mentions off"},
		{"/set theme ", "d", "dark"},
		{"/set zone ", "europe/ber", "Europe/Berlin"},
		{"/set tz ", "berl", "Europe/Berlin"},
		{"/set tz ", "utc", "UTC"},
		{"/set bio ", "x", ""},
		{"/set bell off ", "", ""},
		{"/set volume ", "", ""},
	} {
		var got []string
		for _, cand := range Complete(c.before, c.word, w.newCall("alice")) {
			got = append(got, cand.Text)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s%s: %q, want %q", c.before, c.word, got, c.want)
		}
	}
}

func TestZoneAcceptsAliasesAndUTCOffsets(t *testing.T) {
	for typed, want := range map[string]string{
		"Asia/Beijing": "Asia/Shanghai", "beijing": "Asia/Shanghai", "北京": "Asia/Shanghai", "UTC+8": "UTC+8", "gmt-3": "UTC-3", "+08:00": "UTC+8",
		"UTC+5:30": "UTC+0530", "UTC+0530": "UTC+0530", "UTC": "UTC", "UTC+15": "", "UTC+8:60": "", "UTC+": "", "+x": "",
	} {
		got, ok := when.ParseZone(typed)
		if ok != (want != "") || ok && got != want {
			t.Errorf("%s is %q, %v; want %q", typed, got, ok, want)
		}
	}
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.mustRunAndApply("alice", "/set tz UTC+5:30")
	w.wantAnswer("alice", "/set tz", "zone      UTC+0530   it is 16:00 there\nTo change it: /set zone Europe/Berlin, or only berlin. Tab completes names.\nEverybody can see the name of your zone. To remove it: /set zone -")
}

func TestLanguageSettingAcceptsAliases(t *testing.T) {
	w := newDevRoom(t, "alice")
	for typed, want := range map[string]string{"中文": "zh", "zh_CN.UTF-8": "zh", "Chinese": "zh", "English": "en", "en-GB": "en"} {
		if got := w.runAndGetReply("alice", "/set lang "+typed); !strings.Contains(got, " "+want+" ") {
			t.Errorf("%s: %s", typed, got)
		}
	}
}
