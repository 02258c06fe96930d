package texts

import (
	"regexp"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/turn"
	"moniker/sshfront/text/lang"
	"moniker/test/support/chinese"
)

var (
	commandPattern = regexp.MustCompile(`/[a-z]+( add| remove)?|` + MakeKey + `|moniker admin upgrade|ssh -i`)
	englishPattern = regexp.MustCompile(`[a-z]{2,}|%!`)
)

// newChineseUser returns a user whose language is Chinese, and a function that checks that a text contains no English
// apart from commands.
func newChineseUser(t *testing.T) (User, func(string)) {
	st := fsm.New()
	u := User{View: func(f func(*fsm.State)) { f(st) }, Node: "n1", Who: "A", Key: "A", Lang: lang.Chinese}
	return u, func(text string) {
		t.Helper()
		if englishPattern.MatchString(commandPattern.ReplaceAllString(text, "")) {
			t.Errorf("%q is not Chinese", text)
		}
	}
}

func TestAllRefusalsAreTranslatedToChinese(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	u, check := newChineseUser(t)
	for _, code := range fsm.Codes() {
		for _, r := range []*fsm.Refusal{
			nil,
			{Limit: 2, Wait: 90 * id.Second, Reason: profile.Registered, Room: "#运维", Ban: ban.Ban{ID: ban.Key{Subject: "A"}, Until: 1 << 40}},
			{Ban: ban.Ban{ID: ban.Key{Place: "#运维", Subject: "B"}, Nick: "小明"}, Conflict: lease.Status{State: lease.Grace}},
		} {
			a := fsm.Answer{Code: code, Refusal: r}
			if text := u.refusalText(a); text != "" { // Codes without a text never reach users.
				check(text)
				check(u.CodeRefused(a))
				check(u.NickRefused(lease.Nick{Display: "小红"}, a))
			}
		}
	}
}

func TestAllNoticesAreTranslatedToChinese(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	u, check := newChineseUser(t)
	shown := map[turn.Kind]bool{}
	for _, kind := range turn.Kinds() {
		for _, why := range []turn.Cause{0, turn.WasBanned, turn.ByOperator, turn.KeyGone, turn.Evicted} {
			for _, e := range []turn.Event{
				{Identity: "A", To: "A"},
				{Identity: "A", Place: "#运维", ByNick: "小明", For: 90 * id.Second, Text: "刷屏"},
				{Identity: "B", Place: "#运维", Nick: "小明"},
			} {
				e.Kind, e.Cause = kind, why
				text := u.Notice(&e, "#运维", profile.Row{})
				shown[kind] = shown[kind] || text != ""
				check(text)
				check(u.KeyNotice(&e, id.Session{Number: 1}))
				check(u.SessionEnded(why))
			}
		}
	}
	if !shown[turn.Muted] || !shown[turn.RoomParted] || !shown[turn.Invited] {
		t.Errorf("shown: %v", shown)
	}
}
