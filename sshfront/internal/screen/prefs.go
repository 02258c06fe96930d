package screen

import (
	"strings"
	"sync"
	"time"

	"moniker/fsm/profile"
	"moniker/sshfront/internal/zone"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const maxZones = 1000 // that are kept

// Prefs is what the user has set, except the style of lines.
type Prefs struct {
	Lang  lang.Lang
	Row   profile.Row // all of it, with the users whom they ignore
	Zoned bool        // the user's time zone is known

	bell    string // when it rings: profile.On, Mentions or Off
	joins   bool   // joins and leaves are shown
	desktop string // the form of notifications; "" if there are none
	title   bool   // the window's title counts messages
}

// SetPrefs makes the screen draw as the settings of a user say.
func (s *Screen) SetPrefs(row profile.Row) {
	s.finishGathered() // in the style that it began with
	p := &s.Prefs
	style := &s.style
	term := s.term
	p.Row = row
	p.bell = row.Get(profile.Bell)
	p.joins = row.Get(profile.Joins) != profile.Off
	p.desktop, p.title = desktopForm(term, row), term.takesCommands() && row.Get(profile.Title) == profile.On
	style.Keywords = row.Get(profile.Keywords)
	style.Color = term.Color() && row.Get(profile.Colour) != profile.Off
	style.Stamps, _ = render.ClockStyleNamed(row.Get(profile.Clock))
	style.NoMarkdown = row.Get(profile.Markdown) == profile.Off
	style.NoEmoji = row.Get(profile.Emoji) == profile.Off
	style.Theme = term.theme()
	if name, set := row.Own(profile.Theme); set {
		if theme, known := render.ThemeNamed(name); known {
			style.Theme = theme
		}
	}
	if !s.Plain() { // a program reads English
		own, _ := row.Own(profile.Lang)
		p.Lang = lang.Choose(own, term.Env)
		if own == "" && (term.Term == "linux" || s.Editor.NotUTF8()) { // it cannot draw Chinese
			p.Lang = lang.English
		}
	}
	style.Lang = p.Lang
	s.Editor.SetLang(p.Lang)
	name := term.Env["TZ"]   // which few clients send
	if zone.IsOffset(name) { // in TZ, UTC-8 is what people call UTC+8
		name = ""
	}
	if own, set := row.Own(profile.Zone); set {
		name = own
	}
	was := style.Zone
	style.Zone, p.Zoned = s.shared.zones.named(name)
	if was != nil && was != style.Zone {
		s.today() // the days of another zone begin at other times
	}
}

// desktopForm returns the form in which a terminal gets notifications, or "" if it gets none.
func desktopForm(term *Terminal, row profile.Row) string {
	switch form := row.Get(profile.Desktop); {
	case form == profile.Off || !term.takesCommands():
		return ""
	case form == profile.On:
		return term.notificationForm()
	default:
		return form
	}
}

// rings reports whether the bell rings for a message of another user. mine reports that it
// mentions the reader or is private. since is how long ago the bell rang last.
func (p *Prefs) rings(mine bool, since time.Duration) bool {
	switch {
	case since < bellPause, p.bell == profile.Off:
		return false
	case p.bell == profile.On:
		return true
	}
	return mine
}

// zones caches time zones, because each takes a few KiB.
type zones struct {
	mu  sync.Mutex
	all map[string]*time.Location
}

// named returns a zone. It returns UTC and false if there is none with that name.
func (z *zones) named(name string) (*time.Location, bool) {
	if name == "" || name == "Local" || strings.HasPrefix(name, ":") {
		return time.UTC, false
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	if known, ok := z.all[name]; ok {
		return known, true
	}
	loc, err := zone.Location(name)
	if err != nil {
		return time.UTC, false
	}
	if z.all == nil {
		z.all = map[string]*time.Location{}
	}
	if len(z.all) < maxZones { // a client can write the name of a zone in many ways
		z.all[name] = loc
	}
	return loc, true
}
