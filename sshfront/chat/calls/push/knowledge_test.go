package push

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"moniker/sshfront/chat/calls/pushstate"
)

// learn returns the knowledge and the time after a story. Its steps are "check:STATUS", "push:STATUS" and durations. The
// status 0 means no answer, and a final p means that a proxy has answered.
func learn(t *testing.T, story string) (k knowledge, now time.Time) {
	now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for step := range strings.FieldsSeq(story) {
		if d, err := time.ParseDuration(step); err == nil {
			now = now.Add(d)
			continue
		}
		kind, result, _ := strings.Cut(step, ":")
		result, byProxy := strings.CutSuffix(result, "p")
		status, err := strconv.Atoi(result)
		if err != nil {
			t.Fatal(err)
		}
		a := answer{status: status}
		if status >= 400 && !byProxy {
			a.code = 100*status + 1
		}
		if kind == "check" {
			k = k.afterCheck(a)
		} else {
			a.accepted = status == 200 && !byProxy
			k = k.afterPush(a, now)
		}
	}
	return k, now
}

func TestWhatNodeKnowsAboutNtfy(t *testing.T) {
	const working, limited, failing = pushstate.Working, pushstate.Limited, pushstate.Failing
	for _, c := range []struct {
		story string
		state pushstate.State
		cause string
	}{
		{"", working, ""},

		// A node fails while its last two checks have got no answer.
		{"check:0", working, ""},
		{"check:0 check:200 check:0", working, ""},
		{"check:0 push:200 check:0", working, ""},
		{"check:0 check:0 24h", failing, "cannot be reached"},
		{"check:502 check:503", failing, "HTTP 503"},
		{"check:504 check:504", failing, "HTTP 504"},
		{"check:401 check:401", failing, "--push-token"},
		{"check:401p check:401p", failing, "not from an ntfy server"},
		{"check:0 check:0 check:200", working, ""},
		{"check:401 check:401 push:200", working, ""},

		// A proxy may refuse only checks.
		{"check:403p check:403p check:404p check:500 check:429", working, ""},
		{"check:0 check:0 check:404p", working, ""},

		// A node fails for 2 minutes after a push that ntfy has not accepted, whatever the checks say.
		{"push:0 119s", failing, "cannot be reached"},
		{"push:0 2m", working, ""},
		{"push:500 check:200 119s", failing, "HTTP 500"},
		{"push:502 check:0 check:0 check:200 119s", failing, "HTTP 502"},
		{"push:504 1m push:503 119s", failing, "HTTP 503"},
		{"push:504 1m push:503 2m", working, ""},
		{"push:200 push:403 119s", failing, "--push-token"},
		{"push:403 2m", working, ""},
		{"push:403p", failing, "not from an ntfy server"},
		{"push:200p", failing, "not from an ntfy server"},
		{"push:500 check:0 check:0 push:200", working, ""},

		// A 429 limits a node for 5 minutes.
		{"push:429 check:200 299s", limited, "limit"},
		{"push:429 5m", working, ""},
		{"push:429 push:200 299s", limited, "limit"},
		{"push:500 push:429 119s", failing, "HTTP 500"},
		{"push:500 push:429 2m", limited, "limit"},
		{"push:429 check:0 check:0", failing, "cannot be reached"},
		{"check:401 check:401 push:429 check:429", failing, "--push-token"},
	} {
		k, now := learn(t, c.story)
		got := k.report(now)
		if got.State != c.state || !strings.Contains(got.Cause, c.cause) || (got.Cause == "") != (c.cause == "") {
			t.Errorf("after %q: got %+v, want %s and %q", c.story, got, c.state, c.cause)
		}
	}
}

func TestWhenNextCheckIsDue(t *testing.T) {
	for story, want := range map[string][2]time.Duration{ // without and with a recent call
		"check:200":                     {time.Minute, 5 * time.Second},
		"push:0":                        {time.Minute, 5 * time.Second},
		"check:0":                       {0, 0},
		"check:401":                     {0, 0},
		"check:0 check:429":             {time.Minute, 5 * time.Second},
		"check:0 check:0":               {5 * time.Second, 5 * time.Second},
		"check:401 check:401":           {5 * time.Minute, 5 * time.Minute},
		"check:401 check:401 check:429": {5 * time.Minute, 5 * time.Minute},
	} {
		k, _ := learn(t, story)
		if got := [2]time.Duration{k.checkInterval(false), k.checkInterval(true)}; got != want {
			t.Errorf("after %q: got %v, want %v", story, got, want)
		}
	}
}
