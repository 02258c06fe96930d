package admin

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"moniker/fsm/id"
)

func TestPrintedTimesRoundTripThroughTimeFlags(t *testing.T) {
	for i := range 300 {
		at := timestamp(1.7e9+rand.Int64N(1e8)) * 1e6
		now := at + timestamp(rand.N([]id.Duration{id.Hour, 9 * id.Day, 900 * id.Day}[i%3]))
		json, _ := at.MarshalJSON()
		from, to, err := parseTimeFlags(at.format(now), strings.Trim(string(json), `"`), now)
		if err != nil || timestamp(from) != at || timestamp(to) != at {
			t.Fatalf("%s and %s at %v: %d, %d, %v", at.format(now), json, now.time(), from, to, err)
		}
	}
}

func TestSinceFlagReadsAmbiguousUnitAsMinutesAndWarns(t *testing.T) {
	f, _ := newClusterWithUsers(t)
	if r := f.run(noTerminal, "room export lobby --since 6m"); r.exit != 0 || !strings.Contains(r.err, "6 min ago") {
		t.Errorf("export: %+v", r)
	}
	if r := f.run(noTerminal, "audit --since forever"); r.exit != 0 {
		t.Errorf("forever: %+v", r)
	}
	for width, note := range map[int]string{0: "", 80: "That time is 6 min ago. For months, write mo.\n"} {
		if r := f.run(width, "audit --since 6m"); r.exit != 0 || r.err != note {
			t.Errorf("audit: %+v", r)
		}
	}
}

func TestHintsForRetentionSuggestValidValues(t *testing.T) {
	f, u := newClusterWithUsers(t)
	u[0].join("#ops")
	for _, command := range []string{"setting set retention.age ", "room keep ops "} {
		for _, wrong := range []string{"30", "long"} {
			hint := f.run(noTerminal, command+wrong).err
			values := regexp.MustCompile(`\d+[a-z]+`).FindAllString(hint, -1)
			if len(values) == 0 {
				t.Errorf("%q suggests nothing", hint)
			}
			for _, value := range values {
				if r := f.run(noTerminal, command+value+" --yes"); r.exit != 0 {
					t.Errorf("%q suggests %s: %s", hint, value, r.err)
				}
			}
		}
	}
}
