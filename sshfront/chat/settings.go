package chat

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/internal/zone"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	defaultValue = "-" // typed for a value to restore the default

	valueColumn   = 10 // cells before a value
	meaningColumn = 21 // cells before what it means
	valueCells    = 40 // a longer value is cut
)

func set(c Call) Outcome {
	typed, value := cutWord(c.Args)
	if typed == "" {
		return answer(listSettings(c))
	}
	d, ok := findSetting(typed)
	switch {
	case !ok:
		return c.refusef("There is no setting %s. The settings are %s.", texts.Shorten(typed), texts.AllOf(c.Lang, settingNames()))
	case value == "":
		return answer(explainSetting(c, d))
	}
	v, why := parseValue(c, d, value)
	if why != "" {
		return refuse(why)
	}
	return Outcome{
		Propose: fsm.SetOwn{Name: d.Name, Value: v}.By,
		Done:    func() string { return strings.TrimSpace(settingRow(c, d)) },
	}
}

// findSetting returns a setting by its name or by another word for it.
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

// choices returns the values that a setting may have. It is empty for a setting that is text.
func choices(d profile.Definition) []string {
	if d.Name == profile.Theme {
		return render.Themes()
	}
	return d.Words
}

// parseValue returns the value to propose, or says what is wrong with it.
func parseValue(c Call, d profile.Definition, typed string) (value, why string) {
	typed = words.OneLine(typed)
	if len(choices(d)) > 0 || d.Token { // it is no free text
		typed = strings.Join(allWords(typed), " ")
	}
	if typed == defaultValue {
		return "", ""
	}
	if list := choices(d); len(list) > 0 {
		value = strings.ToLower(typed)
		if on, err := amount.Switch(typed); err == nil && on {
			value = profile.On
		} else if err == nil {
			value = profile.Off
		}
		if d.Name == profile.Lang {
			value = language(value)
		}
		if !slices.Contains(list, value) {
			return "", c.Lang.Text("%s can be %s, not %s.", d.Name, texts.OneOf(c.Lang, list), texts.Shorten(typed))
		}
		return value, ""
	}
	if d.Name == profile.Zone {
		name, ok := zone.Parse(typed)
		if !ok || !d.Allows(name) {
			return "", c.Lang.Text("%s is not a known time zone. Type a name such as Europe/Berlin. Tab completes it.", texts.Shorten(typed))
		}
		return name, ""
	}
	if !d.Fits(typed) {
		return "", texts.TooLong(d.Name, utf8.RuneCountInString(typed), int(d.Most)).In(c.Lang)
	}
	if d.Name == profile.Keywords {
		return parseKeywords(c, typed)
	}
	return typed, ""
}

// language returns the code for another name of a language, such as 中文 or zh_CN. Other words stay as they are.
func language(word string) string {
	switch code, _, _ := strings.Cut(strings.ReplaceAll(word, "-", "_"), "_"); code {
	case "zh", "cn", "chinese", "中文":
		return string(lang.Chinese)
	case "en", "english", "英文":
		return string(lang.English)
	}
	return word
}

// ownValue returns the user's value of a setting, or its default.
func ownValue(c Call, d profile.Definition) string {
	return fsm.Query(c.View, func(st *fsm.State) string { return st.Profiles().Of(c.Who).Get(d.Name) })
}

func listSettings(c Call) string {
	var rows []string
	for _, d := range profile.Definitions() {
		rows = append(rows, settingRow(c, d))
	}
	return strings.Join(rows, "\n") + "\n" + c.sentence(c.Lang.Text("To see what bell can be: /set bell. To change it: /set bell off"))
}

// settingRow returns a setting, the user's value and what it means.
func settingRow(c Call, d profile.Definition) string {
	value := ownValue(c, d)
	meaning := meaningOf(c, d, value)
	if value == "" {
		value = defaultValue
	}
	return valueRow(c, string(d.Name), displaywidth.TruncateString(value, valueCells, "..."), meaning)
}

// valueRow lays a value and its meaning out for the user's terminal.
func valueRow(c Call, name, value, meaning string) string {
	head := pad(name, valueColumn) + pad(value, meaningColumn-valueColumn)
	if c.Width > 0 && c.Width < narrow {
		return strings.TrimRight(head, " ") + "\n" + flow(c.Width, 2, "  ", render.Words(meaning), " ")
	}
	return flow(c.Width, meaningColumn, head, render.Words(meaning), " ")
}

// pad fills s up to a width. Two blanks follow an s that is wider.
func pad(s string, cells int) string {
	return s + strings.Repeat(" ", max(cells-displaywidth.String(s), 2))
}

// explainSetting returns the user's value of a setting, and which others it may have.
func explainSetting(c Call, d profile.Definition) string {
	now := settingRow(c, d) + "\n"
	list := choices(d)
	switch {
	case d.Name == profile.Zone:
		return now + c.sentence(c.Lang.Text("To change it: /set zone Europe/Berlin, or only berlin. Tab completes names. Everybody can see the name of your zone. To remove it: /set zone -"))
	case d.Name == profile.Keywords:
		return now + c.sentence(c.Lang.Text("To replace them: /set keywords WORD WORD, with at most %s. To remove them: /set keywords -", lang.Count(maxKeywords, "keyword")))
	case len(list) == 0:
		return now + c.sentence(c.Lang.Text("To change it: /set %s TEXT, with at most %s characters. To remove it: /set %s -", d.Name, texts.Count(int(d.Most)), d.Name))
	}
	var others []string
	for _, value := range list {
		if value != ownValue(c, d) {
			others = append(others, valueRow(c, "", value, meaningOf(c, d, value)))
		}
	}
	return now + strings.Join(others, "\n")
}

// meaningOf says what a value does.
func meaningOf(c Call, d profile.Definition, value string) string {
	switch string(d.Name) + " " + value {
	case "bell on":
		return c.Lang.Text("every message of others rings, at most once a second")
	case "bell mentions":
		return c.Lang.Text("your name and private messages ring")
	case "bell off":
		return c.Lang.Text("nothing rings")
	case "joins on":
		return c.Lang.Text("you are told when users enter and leave, except in large rooms")
	case "joins off":
		return c.Lang.Text("you are not told when users enter and leave")
	case "clock on":
		return c.Lang.Text("each line begins with the time")
	case "clock seconds":
		return c.Lang.Text("each line begins with the time, with seconds")
	case "clock off":
		return c.Lang.Text("lines begin without the time")
	case "lang ":
		return c.Lang.Text("in Chinese if your terminal's LANG is, else in English")
	case "lang en":
		return c.Lang.Text("texts are in English")
	case "lang zh":
		return "界面文字为中文" // for those who cannot read the other rows
	case "zone ":
		return c.Lang.Text("times are in the zone of your terminal's TZ, or in UTC")
	case "colour on":
		return c.Lang.Text("names have colours, if your terminal supports them")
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
		return c.Lang.Text("all users can write to you in private, and invite you")
	case "private registered":
		return c.Lang.Text("only registered users and those you know can write to you in private, and invite you")
	case "private known":
		return c.Lang.Text("only users you share a private room with, or have written to in a conversation that is still kept, can write to you and invite you")
	case "pronouns ", "bio ":
		return c.Lang.Text("/whois does not show it")
	}
	if meaning := meaningOfNotifying(c, d.Name, value); meaning != "" {
		return meaning
	}
	if d.Name == profile.Zone {
		return c.Lang.Text("it is %s there", timeIn(c, value))
	}
	return c.Lang.Text("/whois shows it to everybody")
}

// timeIn returns the present time in a zone.
func timeIn(c Call, name string) string {
	now := fsm.Query(c.View, (*fsm.State).Clock)
	z, err := zone.Location(name)
	if err != nil {
		return c.Lang.Text("an unknown time")
	}
	return fsmtime.ToTime(now).In(z).Format("15:04")
}

// completeSet completes the name of a setting, then its values. A zone is also completed by
// its place alone.
func completeSet(_ Call, before, word string) []string {
	if before == "" {
		return withPrefix(settingNames(), word)
	}
	d, ok := findSetting(before)
	switch {
	case !ok:
		return nil
	case d.Name != profile.Zone:
		return withPrefix(choices(d), word)
	case word == "":
		return nil
	}
	found := withPrefix(zone.Names(), word)
	for _, z := range zone.Names() {
		if len(withPrefix([]string{zone.PlaceOf(z)}, word)) > 0 && !slices.Contains(found, z) {
			found = append(found, z)
		}
	}
	return found
}
