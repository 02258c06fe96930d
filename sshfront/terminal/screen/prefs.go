package screen

import (
	"strings"
	"sync"
	"time"

	"moniker/fsm/profile"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/when"
)

const maxCachedZones = 1000

// Prefs holds the user's settings, apart from those that are in render.Style.
type Prefs struct {
	Lang    lang.Lang
	Profile profile.Row // the complete profile, including the ignore list
	HasZone bool        // the user's time zone is known

	bell    string // when the bell rings: profile.On, profile.Mentions or profile.Off
	joins   bool   // joins and leaves are shown
	desktop string // the notification protocol; "" if notifications are off
	title   bool   // the window title shows a message count
}

// SetPrefs applies a user's settings to the screen.
func (s *Screen) SetPrefs(prefs profile.Row) {
	s.flushCoalescedLines() // Pending lines are finished in the old style.
	p := &s.Prefs
	style := &s.style
	term := s.term
	p.Profile = prefs
	p.bell = prefs.Get(profile.Bell)
	p.joins = prefs.Get(profile.Joins) != profile.Off
	p.desktop, p.title = selectNotificationProtocol(term, prefs), term.toleratesOSC() && prefs.Get(profile.Title) == profile.On
	style.Keywords = prefs.Get(profile.Keywords)
	style.Color = term.Color() && prefs.Get(profile.Colour) != profile.Off
	style.Stamps, _ = render.ClockStyleNamed(prefs.Get(profile.Clock))
	style.NoMarkdown = prefs.Get(profile.Markdown) == profile.Off
	style.NoEmoji = prefs.Get(profile.Emoji) == profile.Off
	style.Theme = term.defaultTheme()
	if name, set := prefs.Own(profile.Theme); set {
		if theme, known := render.ThemeNamed(name); known {
			style.Theme = theme
		}
	}
	if s.Kind.HasPrompt() { // Programs always get English.
		own, _ := prefs.Own(profile.Lang)
		p.Lang = lang.Choose(own, term.Env)
		if own == "" && (term.Term == "linux" || s.Editor.NotUTF8()) { // The terminal cannot display Chinese.
			p.Lang = lang.English
		}
	}
	style.Lang = p.Lang
	s.Editor.SetLang(p.Lang)
	name := term.Env["TZ"]       // Few clients send TZ.
	if when.IsZoneOffset(name) { // The TZ variable inverts the sign, so TZ=UTC-8 means the zone commonly called UTC+8.
		name = ""
	}
	if own, set := prefs.Own(profile.Zone); set {
		name = own
	}
	oldZone := style.Zone
	style.Zone, p.HasZone = s.shared.zones.lookup(name)
	if oldZone != nil && oldZone != style.Zone {
		s.resetCurrentDay() // The current date may differ in the new zone.
	}
}

// selectNotificationProtocol returns the protocol for a terminal's desktop notifications, or "" if they are off or
// unsupported.
func selectNotificationProtocol(term *Terminal, prefs profile.Row) string {
	switch form := prefs.Get(profile.Desktop); {
	case form == profile.Off || !term.toleratesOSC():
		return ""
	case form == profile.On:
		return term.notificationProtocol()
	default:
		return form
	}
}

// shouldRingBell reports whether a message from another user should ring the bell. addressed is true for a mention or
// a direct message.
func (p *Prefs) shouldRingBell(addressed bool, sinceLastBell time.Duration) bool {
	switch {
	case sinceLastBell < minBellInterval, p.bell == profile.Off:
		return false
	case p.bell == profile.On:
		return true
	}
	return addressed
}

// zoneCache caches time zones, because each takes a few KiB.
type zoneCache struct {
	mu  sync.Mutex
	all map[string]*time.Location
}

// lookup returns the time zone with the given name. It returns UTC and false if there is no such zone.
func (z *zoneCache) lookup(name string) (*time.Location, bool) {
	if name == "" || name == "Local" || strings.HasPrefix(name, ":") {
		return time.UTC, false
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	if known, ok := z.all[name]; ok {
		return known, true
	}
	loc, err := when.ZoneLocation(name)
	if err != nil {
		return time.UTC, false
	}
	if z.all == nil {
		z.all = map[string]*time.Location{}
	}
	if len(z.all) < maxCachedZones { // The cache needs a limit, because clients could fill it with different spellings of the same zone name.
		z.all[name] = loc
	}
	return loc, true
}

// Look holds the settings that decide the colour of a prompt. The zero value has no colour.
type Look struct {
	color, few bool
	theme      render.Theme
	ground     render.Ground
}

// PromptLook returns the current settings. A script gets no colour, because it may wait for the exact bytes of the
// prompt.
func (s *Screen) PromptLook() Look {
	return Look{color: s.style.Color && s.Kind.IsTerminal(), few: s.style.Few, theme: s.style.Theme, ground: s.style.Ground}
}

// Private marks the prompt of a direct conversation or a private room.
func (l Look) Private(prompt string) string {
	return render.Style{Color: l.color, Few: l.few, Theme: l.theme, Ground: l.ground}.Private(prompt)
}
