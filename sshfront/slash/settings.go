package slash

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/when"
	"moniker/sshfront/text/words"
)

const (
	defaultValue = "-" // the value that restores a setting's default

	valueColumn   = 10 // column where the value starts
	meaningColumn = 21 // column where the description starts
	maxValueWidth = 40 // longer values are truncated
)

func runSlashSet(c Call) Outcome {
	typed, value := cutWord(c.Args)
	if typed == "" {
		return answer(listSettings(c))
	}
	d, ok := findSetting(typed)
	switch {
	case !ok:
		return c.refusef("There is no preference %s. The preferences are %s.", texts.Shorten(typed), texts.JoinWithAnd(c.Lang, settingNames()))
	case value == "" && d.Name == profile.Push:
		return Outcome{Answer: strings.TrimSpace(explainSetting(c, d) + "\n" + describeSubscription(c)), OfferScan: true}
	case value == "":
		return answer(explainSetting(c, d))
	}
	v, errText := parseSettingValue(c, d, value)
	if errText != "" {
		return refuse(errText)
	}
	if d.Name == profile.Push {
		return setPush(c, d, v)
	}
	return Outcome{
		Command: fsm.SetOwn{Name: d.Name, Value: v}.By,
		Note:    func() string { return strings.TrimSpace(settingRow(c, d)) },
	}
}

// findSetting looks up a user setting by name or alias.
func findSetting(typed string) (profile.Definition, bool) {
	name := strings.ToLower(typed)
	switch name {
	case "tz", "timezone":
		name = string(profile.Zone)
	case "color", "colors", "colours":
		name = string(profile.Colour)
	case "keyword", "highlight":
		name = string(profile.Keywords)
	case "notify", "notifications":
		name = string(profile.Desktop)
	case "language":
		name = string(profile.Lang)
	case "msg", "dm", "pm":
		name = string(profile.Private)
	case "timestamps", "time":
		name = string(profile.Clock)
	}
	return profile.Define(profile.Name(name))
}

func settingNames() (names []string) {
	for _, d := range profile.Definitions() {
		names = append(names, string(d.Name))
	}
	return names
}

// allowedValues returns the values that a setting accepts. It is empty for a free-text setting.
func allowedValues(d profile.Definition) []string {
	if d.Name == profile.Theme {
		return render.Themes()
	}
	return d.Words
}

// parseSettingValue validates a typed setting value. It returns the normalized value to propose, or an error text.
func parseSettingValue(c Call, d profile.Definition, typed string) (value, errText string) {
	typed = words.CollapseWhitespace(typed)
	if len(allowedValues(d)) > 0 || d.Token { // the value is not free text
		typed = strings.Join(splitWords(typed), " ")
	}
	if typed == defaultValue {
		return "", ""
	}
	if list := allowedValues(d); len(list) > 0 {
		value = strings.ToLower(typed)
		if on, err := amount.Switch(typed); err == nil && on {
			value = profile.On
		} else if err == nil {
			value = profile.Off
		}
		if d.Name == profile.Lang {
			value = normalizeLanguage(value)
		}
		if !slices.Contains(list, value) {
			return "", c.Lang.Text("%s can be %s, not %s.", d.Name, texts.JoinWithOr(c.Lang, list), texts.Shorten(typed))
		}
		return value, ""
	}
	if d.Name == profile.Zone {
		name, ok := when.ParseZone(typed)
		if !ok || !d.Allows(name) {
			return "", c.Lang.Text("%s is not a known time zone. Type a name such as Europe/Berlin. Tab completes it.", texts.Shorten(typed))
		}
		return name, ""
	}
	if !d.Fits(typed) {
		return "", texts.ExplainTooLong(d.Name, utf8.RuneCountInString(typed), int(d.Max)).In(c.Lang)
	}
	if d.Name == profile.Keywords {
		return parseKeywords(c, typed)
	}
	return typed, ""
}

// normalizeLanguage converts a language name such as 中文 or zh_CN to its language code. It returns unknown words
// unchanged.
func normalizeLanguage(word string) string {
	switch code, _, _ := strings.Cut(strings.ReplaceAll(word, "-", "_"), "_"); code {
	case "zh", "cn", "chinese", "中文":
		return string(lang.Chinese)
	case "en", "english", "英文":
		return string(lang.English)
	}
	return word
}

// userSettingValue returns the user's value of a setting, or its default.
func userSettingValue(c Call, d profile.Definition) string {
	return fsm.Query(c.View, func(st *fsm.State) string { return st.Profiles().OfUser(c.Who).Get(d.Name) })
}

func listSettings(c Call) string {
	var rows []string
	for _, d := range profile.Definitions() {
		rows = append(rows, settingRow(c, d))
	}
	return strings.Join(rows, "\n") + "\n" + c.wrapText(c.Lang.Text("To see what bell can be: /set bell. To change it: /set bell off"))
}

// settingRow formats a row with a setting's name, the user's value and a description of that value.
func settingRow(c Call, d profile.Definition) string {
	value := userSettingValue(c, d)
	meaning := describeSettingValue(c, d, value)
	if d.Name == profile.Push {
		meaning = cmp.Or(describePushProblem(c), meaning)
	}
	if value == "" {
		value = defaultValue
	}
	return formatValueRow(c, string(d.Name), displaywidth.TruncateString(value, maxValueWidth, "..."), meaning)
}

// formatValueRow formats a name, a value and its description to fit the user's terminal.
func formatValueRow(c Call, name, value, meaning string) string {
	head := padColumn(name, valueColumn) + padColumn(value, meaningColumn-valueColumn)
	if c.Width > 0 && c.Width < narrowWidth {
		return strings.TrimRight(head, " ") + "\n" + wrapItems(c.Width, 2, "  ", render.Words(meaning), " ")
	}
	return wrapItems(c.Width, meaningColumn, head, render.Words(meaning), " ")
}

// padColumn pads s with spaces to the given width. It always adds at least two spaces.
func padColumn(s string, cells int) string {
	return s + strings.Repeat(" ", max(cells-displaywidth.String(s), 2))
}

// explainSetting describes the user's current value of a setting and the alternatives.
func explainSetting(c Call, d profile.Definition) string {
	current := settingRow(c, d) + "\n"
	list := allowedValues(d)
	switch {
	case d.Name == profile.Zone:
		return current + c.wrapText(c.Lang.Text("To change it: /set zone Europe/Berlin, or only berlin. Tab completes names. Everybody can see the name of your zone. To remove it: /set zone -"))
	case d.Name == profile.Keywords:
		return current + c.wrapText(c.Lang.Text("To replace them: /set keywords WORD WORD, with at most %s. To remove them: /set keywords -", lang.Count(maxKeywords, "keyword")))
	case len(list) == 0:
		return current + c.wrapText(c.Lang.Text("To change it: /set %s TEXT, with at most %s characters. To remove it: /set %s -", d.Name, texts.FormatCount(int(d.Max)), d.Name))
	}
	var others []string
	for _, value := range list {
		if value != userSettingValue(c, d) {
			others = append(others, formatValueRow(c, "", value, describeSettingValue(c, d, value)))
		}
	}
	return current + strings.Join(others, "\n")
}

// describeSettingValue explains the effect of a setting's value.
func describeSettingValue(c Call, d profile.Definition, value string) string {
	switch string(d.Name) + " " + value {
	case "bell on":
		return c.Lang.Text("every message of others rings the bell, at most once a second")
	case "bell mentions":
		return c.Lang.Text("mentions and direct messages ring the bell")
	case "bell off":
		return c.Lang.Text("the bell never rings")
	case "joins on":
		return c.Lang.Text("you are notified when users enter and leave, except in large rooms")
	case "joins off":
		return c.Lang.Text("you are not notified when users enter and leave")
	case "clock on":
		return c.Lang.Text("each line begins with the time")
	case "clock seconds":
		return c.Lang.Text("each line begins with the time, with seconds")
	case "clock off":
		return c.Lang.Text("lines begin without the time")
	case "lang ":
		return c.Lang.Text("texts are in Chinese if your terminal's LANG is Chinese, else in English")
	case "lang en":
		return c.Lang.Text("texts are in English")
	case "lang zh":
		return "界面文字为中文" // always in Chinese, for users who cannot read the other rows
	case "zone ":
		return c.Lang.Text("times are in the zone of your terminal's TZ, or in UTC")
	case "colour on":
		return c.Lang.Text("nicknames have colours, if your terminal supports them")
	case "colour off":
		return c.Lang.Text("nothing has colours")
	case "theme auto":
		return c.Lang.Text("colours for the background that your terminal reports")
	case "theme light":
		return c.Lang.Text("colours for a light background")
	case "theme dark":
		return c.Lang.Text("colours for a dark background")
	case "theme mono":
		return c.Lang.Text("bold and dim text instead of colours")
	case "markdown on":
		return c.Lang.Text("*emphasis*, `code`, quotes and lists are formatted")
	case "markdown off":
		return c.Lang.Text("messages are shown as they were typed")
	case "emoji on":
		return c.Lang.Text(":tada: is shown as an emoji")
	case "emoji off":
		return c.Lang.Text(":tada: is shown as it was typed")
	case "private everyone":
		return c.Lang.Text("all users can send you direct messages and invitations")
	case "private registered":
		return c.Lang.Text("only registered users and those you know can send you direct messages and invitations")
	case "private known":
		return c.Lang.Text("only users you share a private room with, or have written to in a DM that is still kept, can write to you and invite you")
	case "pronouns ", "bio ":
		return c.Lang.Text("not shown in /whois")
	}
	if meaning := describeNotificationSetting(c, d.Name, value); meaning != "" {
		return meaning
	}
	if d.Name == profile.Zone {
		return c.Lang.Text("it is %s there", currentTimeInZone(c, value))
	}
	return c.Lang.Text("shown to all users in /whois")
}

// currentTimeInZone formats the current time in the named time zone.
func currentTimeInZone(c Call, name string) string {
	now := fsm.Query(c.View, (*fsm.State).Clock)
	z, err := when.ZoneLocation(name)
	if err != nil {
		return c.Lang.Text("an unknown time")
	}
	return fsmtime.ToTime(now).In(z).Format("15:04")
}

// completeSettingArgs completes the name of a setting, and then its value. A time zone can also be completed from
// just its city.
func completeSettingArgs(_ Call, before, word string) []string {
	if before == "" {
		return filterByPrefix(settingNames(), word)
	}
	d, ok := findSetting(before)
	switch {
	case !ok:
		return nil
	case d.Name != profile.Zone:
		return filterByPrefix(allowedValues(d), word)
	case word == "":
		return nil
	}
	found := filterByPrefix(when.ZoneNames(), word)
	for _, z := range when.ZoneNames() {
		if len(filterByPrefix([]string{when.ZoneCity(z)}, word)) > 0 && !slices.Contains(found, z) {
			found = append(found, z)
		}
	}
	return found
}
