package lang

import (
	"cmp"
	"strings"
	"time"
)

// Choose returns the language of a reader. set is what they chose with /set lang, or "". Without it the
// locale in env decides, in the order of POSIX: LC_ALL, LC_MESSAGES, LANG. A locale that names another
// character set than UTF-8 gets English, because its terminal cannot show the translations.
func Choose(set string, env map[string]string) Lang {
	if set != "" {
		return Of(set)
	}
	locale, _, _ := strings.Cut(localeOf(env), "@")
	if _, charset, named := strings.Cut(locale, "."); named && !strings.EqualFold(strings.ReplaceAll(charset, "-", ""), "utf8") {
		return English
	}
	return Of(locale)
}

// Portable reports whether the locale in env is C or POSIX, by which a script asks for untranslated texts.
func Portable(env map[string]string) bool {
	name, _, _ := strings.Cut(localeOf(env), ".")
	return name == "C" || name == "POSIX"
}

func localeOf(env map[string]string) string {
	return cmp.Or(env["LC_ALL"], env["LC_MESSAGES"], env["LANG"])
}

var chineseDates = strings.NewReplacer("Mon 2 Jan 2006", "2006年1月2日 Mon", "Mon 2 Jan", "1月2日 Mon", "2 Jan 2006", "2006年1月2日", "2 Jan", "1月2日")

// Time is time.Time.Format in the language l, for layouts that write a day as "Mon 2 Jan 2006" does, or
// as a part of that.
func (l Lang) Time(t time.Time, layout string) string {
	if l == Chinese {
		weekday := [...]string{"周日", "周一", "周二", "周三", "周四", "周五", "周六"}[t.Weekday()]
		layout = strings.Replace(chineseDates.Replace(layout), "Mon", weekday, 1)
	}
	return t.Format(layout)
}
