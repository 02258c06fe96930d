package session

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Alice's /join fails, and she keeps typing before she sees that she is still in #ops.
func TestTypeAheadAfterRefusedJoinReturnsToPrompt(t *testing.T) {
	for how, typed := range map[string][3]string{ // input sent with the command, right after the refusal, and later
		"entered at once":  {"/join #a,#b\r", "elsewhere\r", ""},
		"begun at once":    {"/join #a,#b\r", "else", "where\r"},
		"begun before":     {"/join #a,#b\relse", "", "where\r"},
		"mistyped command": {"/jion #a\r", "elsewhere\r", ""},
		"indented command": {" /join #a\r", "elsewhere\r", ""},
	} {
		t.Run(how, func(t *testing.T) {
			withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
				before := r.postedTexts("#ops")
				for i, keys := range typed {
					if keys != "" {
						alice.typeInput(keys)
					}
					synctest.Wait()
					if i > 0 {
						time.Sleep(r.host.Limits.Glance)
					}
				}
				if r.postedTexts("#ops") != before || !alice.outputContains("you are still in #ops") {
					t.Fatalf("#ops has %q\n%s", r.postedTexts("#ops"), alice.out.String())
				}
				alice.typeInput("\r")
				if !strings.HasSuffix(r.postedTexts("#ops"), "elsewhere") {
					t.Errorf("after Enter, #ops has %q\n%s", r.postedTexts("#ops"), alice.out.String())
				}
			})
		})
	}
}

func TestLineIsSentAfterUserCorrectsFailedJoinCommand(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.typeInput("/join #a,#b\r")
		alice.typeInput("/join #a\rhello\r")
		if r.postedTexts("#a") != "hello" {
			t.Errorf("#a has %q\n%s", r.postedTexts("#a"), alice.out.String())
		}
	})
}
