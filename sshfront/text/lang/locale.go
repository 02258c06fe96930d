package lang

import (
	"cmp"
	"strings"
	"time"
)

// Choose returns the language to use for a user. preference is the value of /set lang. If it is empty, the locale in
// env decides, with the POSIX precedence LC_ALL, LC_MESSAGES, LANG. A locale with a character set other than UTF-8
// selects English, because the terminal could not display the translations.
func Choose(preference string, env map[string]string) Lang {
	if preference != "" {
		return Of(preference)
	}
	locale, _, _ := strings.Cut(localeFromEnv(env), "@")
	if _, charset, named := strings.Cut(locale, "."); named && !strings.EqualFold(strings.ReplaceAll(charset, "-", ""), "utf8") {
		return English
	}
	return Of(locale)
}

// Portable reports whether the locale in env is C or POSIX. Scripts use these locales to request untranslated output.
func Portable(env map[string]string) bool {
	name, _, _ := strings.Cut(localeFromEnv(env), ".")
	return name == "C" || name == "POSIX"
}

func localeFromEnv(env map[string]string) string {
	return cmp.Or(env["LC_ALL"], env["LC_MESSAGES"], env["LANG"])
}

var chineseDates = strings.NewReplacer("Mon 2 Jan 2006", "2006年1月2日 Mon", "Mon 2 Jan", "1月2日 Mon", "2 Jan 2006", "2006年1月2日", "2 Jan", "1月2日")

// Time formats t with a time.Time.Format layout and localizes the date for l. The date in the layout must be "Mon 2
// Jan 2006" or a part of that form.
func (l Lang) Time(t time.Time, layout string) string {
	if l == Chinese {
		weekday := [...]string{"周日", "周一", "周二", "周三", "周四", "周五", "周六"}[t.Weekday()]
		layout = strings.Replace(chineseDates.Replace(layout), "Mon", weekday, 1)
	}
	return t.Format(layout)
}
