package screen

import (
	"testing"
	"time"
	_ "time/tzdata" // what is installed here is not what is tested

	"moniker/fsm/profile"
)

func TestBellRespectsSettingAndRateLimit(t *testing.T) {
	for bell, want := range map[string][2]bool{profile.On: {true, true}, profile.Mentions: {false, true}, profile.Off: {false, false}} {
		for i, mine := range []bool{false, true} {
			p := Prefs{bell: bell}
			if got := p.shouldRingBell(mine, time.Second); got != want[i] {
				t.Errorf("%s: a line that is mine, %v: %v", bell, mine, got)
			}
			if p.shouldRingBell(mine, time.Second-1) {
				t.Errorf("%s: twice within a second", bell)
			}
		}
	}
}

func TestZoneCacheStoresOnlyValidZones(t *testing.T) {
	var z zoneCache
	berlin, ok := z.lookup("Europe/Berlin")
	again, _ := z.lookup("Europe/Berlin")
	if !ok || berlin != again || berlin.String() != "Europe/Berlin" {
		t.Fatalf("lookup returned %v and then %v (found: %v), want the same Europe/Berlin twice", berlin, again, ok)
	}
	for _, none := range []string{"", "Local", ":Europe/Berlin", "Atlantis", "../etc/passwd", "/etc/localtime"} {
		if got, ok := z.lookup(none); ok || got != time.UTC {
			t.Errorf("%q is %v", none, got)
		}
	}
	if len(z.all) != 1 {
		t.Errorf("%d are kept", len(z.all))
	}
}
