package session

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// alice is in #ops, and has not yet seen that she is still there.
func TestLineTypedAheadOfARefusedJoinComesBack(t *testing.T) {
	for how, typed := range map[string][3]string{ // with the command, at once after the refusal, and later
		"entered at once":  {"/join #a,#b\r", "elsewhere\r", ""},
		"begun at once":    {"/join #a,#b\r", "else", "where\r"},
		"begun before":     {"/join #a,#b\relse", "", "where\r"},
		"mistyped command": {"/jion #a\r", "elsewhere\r", ""},
		"indented command": {" /join #a\r", "elsewhere\r", ""},
	} {
		t.Run(how, func(t *testing.T) {
			lagTest(t, func(t *testing.T, r *run, alice *user) {
				before := r.texts("#ops")
				for i, keys := range typed {
					if keys != "" {
						alice.types(keys)
					}
					synctest.Wait()
					if i > 0 {
						time.Sleep(r.host.Limits.Glance)
					}
				}
				if r.texts("#ops") != before || !alice.shows("you are still in #ops") {
					t.Fatalf("#ops has %q\n%s", r.texts("#ops"), alice.out.String())
				}
				alice.types("\r")
				if !strings.HasSuffix(r.texts("#ops"), "elsewhere") {
					t.Errorf("after Enter, #ops has %q\n%s", r.texts("#ops"), alice.out.String())
				}
			})
		})
	}
}

func TestLineAfterACorrectedJoinIsSent(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.types("/join #a,#b\r")
		alice.types("/join #a\rhello\r")
		if r.texts("#a") != "hello" {
			t.Errorf("#a has %q\n%s", r.texts("#a"), alice.out.String())
		}
	})
}
