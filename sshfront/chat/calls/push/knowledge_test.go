package push

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"moniker/sshfront/chat/calls/pushstate"
)

// learn returns the knowledge and the time after a story. Its steps are "check:STATUS", "TOPIC:STATUS" for a push, and
// durations. The status 0 means no answer, "hang" means a timeout, and a final p means that a proxy has answered.
func learn(t *testing.T, story string, hasToken bool) (k knowledge, now time.Time) {
	now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for step := range strings.FieldsSeq(story) {
		if d, err := time.ParseDuration(step); err == nil {
			now = now.Add(d)
			continue
		}
		topic, result, _ := strings.Cut(step, ":")
		began := now
		if result == "hang" {
			result = "0"
			now = now.Add(requestTimeout)
		}
		result, byProxy := strings.CutSuffix(result, "p")
		status, err := strconv.Atoi(result)
		if err != nil {
			t.Fatal(err)
		}
		o := observation{answer: answer{status: status}, began: began, at: now, hasToken: hasToken}
		if topic != "check" {
			o.topic = topic
			o.accepted = status == 200 && !byProxy
		}
		if status >= 400 && !byProxy {
			o.code = 100*status + 1
		}
		k = k.after(o)
	}
	return k, now
}

func TestWhatNodeKnowsAboutNtfy(t *testing.T) {
	const working, limited, failing = pushstate.Working, pushstate.Limited, pushstate.Failing
	for _, c := range []struct {
		story   string
		noToken bool
		state   pushstate.State
		cause   string
	}{
		{story: "", state: working},
		{story: "check:0", state: working},
		{story: "a:0", state: working},
		{story: "check:0 check:200 check:0", state: working},
		{story: "a:0 a:200 a:0", state: working},
		{story: "check:0 check:0 24h", state: failing, cause: "cannot be reached"},
		{story: "a:502 check:503", state: failing, cause: "HTTP 503"},
		{story: "a:504 b:504", state: failing, cause: "HTTP 504"},
		{story: "check:401 check:401", state: failing, cause: "--push-token"},
		{story: "check:401p check:401p", state: failing, cause: "not from an ntfy server"},
		{story: "check:0 check:0 check:200", state: working},
		{story: "check:401 check:401 a:200", state: working},
		{story: "a:0 check:0 a:0 check:0 check:200 a:0", state: working},

		// A proxy may refuse checks only, or pushes only.
		{story: "check:403p check:403p check:404p check:500 check:429", state: working},
		{story: "check:0 check:0 check:404p", state: working},
		{story: "a:504 check:200 a:504 check:200 14m", state: failing, cause: "HTTP 504"},
		{story: "a:504 check:200 a:504 15m", state: working},
		{story: "a:hang check:200", state: failing, cause: "cannot be reached"},
		{story: "a:hang 2m", state: working},
		{story: "a:hang 50s a:hang 14m", state: failing, cause: "cannot be reached"},
		{story: "a:hang a:200", state: working},
		{story: "a:hang check:0 check:0 check:200", state: working},
		{story: "a:500 check:0 check:0 check:200", state: failing, cause: "HTTP 500"},
		{story: "a:403p check:200", state: failing, cause: "not from an ntfy server"},
		{story: "a:200p", state: failing, cause: "not from an ntfy server"},

		{story: "a:500 check:200 14m", state: failing, cause: "HTTP 500"},
		{story: "a:500 15m", state: working},
		{story: "a:500 b:200", state: working},

		{story: "a:403 14m", state: failing, cause: "--push-token"},
		{story: "a:403 15m", state: working},
		{story: "a:403 check:200 24h", noToken: true, state: failing, cause: "--push-token"},
		{story: "a:403 a:200", noToken: true, state: working},
		{story: "a:403p 15m", noToken: true, state: working},
		{story: "b:200 a:403 1m a:403", state: working},
		{story: "b:200 a:403 b:200 c:403", noToken: true, state: working},
		{story: "b:200 a:403 b:403", state: failing, cause: "--push-token"},
		{story: "a:403 b:200 1m a:403", state: working},
		{story: "b:200 a:403 1m a:200 1m a:403", state: failing, cause: "--push-token"},
		{story: "a:403 1m b:200 1m a:403", state: failing, cause: "--push-token"},
		{story: "b:200 a:403 16m a:403", state: failing, cause: "--push-token"},
		{story: "b:200 a:403 10m b:200 a:403 6m a:403", state: working},
		{story: "b:200 2s a:403", state: failing, cause: "--push-token"},

		{story: "a:429 check:200 4m", state: limited, cause: "limit"},
		{story: "a:429 5m", state: working},
		{story: "a:429 a:200 4m", state: limited, cause: "limit"},
		{story: "a:429 check:0 check:0", state: failing, cause: "cannot be reached"},
		{story: "check:401 check:401 a:429 check:429", state: failing, cause: "--push-token"},
	} {
		k, now := learn(t, c.story, !c.noToken)
		got := k.report(now)
		if got.State != c.state || !strings.Contains(got.Cause, c.cause) || (got.Cause == "") != (c.cause == "") {
			t.Errorf("after %q: got %+v, want %s and %q", c.story, got, c.state, c.cause)
		}
	}
}

func TestWhenNextCheckIsDue(t *testing.T) {
	for story, want := range map[string][2]time.Duration{ // without and with a recent call
		"check:200":                     {time.Minute, 5 * time.Second},
		"a:500":                         {time.Minute, 5 * time.Second},
		"a:0":                           {0, 0},
		"check:401":                     {0, 0},
		"check:0 check:429":             {time.Minute, 5 * time.Second},
		"check:0 check:0":               {5 * time.Second, 5 * time.Second},
		"check:401 check:401":           {5 * time.Minute, 5 * time.Minute},
		"check:401 check:401 check:429": {5 * time.Minute, 5 * time.Minute},
	} {
		k, _ := learn(t, story, true)
		if got := [2]time.Duration{k.checkInterval(false), k.checkInterval(true)}; got != want {
			t.Errorf("after %q: got %v, want %v", story, got, want)
		}
	}
}
