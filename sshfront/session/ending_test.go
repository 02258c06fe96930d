package session

import (
	"strings"
	"testing"
	"testing/synctest"
)

// piped begins a session of carol's without a terminal.
func piped(r *run) *client {
	return connectWith(r.host, "carol", idOf("carol").First(), &Terminal{})
}

func TestStoppedServerTellsThatInputWasNotReadToItsEnd(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		program := piped(r)
		defer program.hangUp()
		program.types("first\n")
		if got := r.texts("#lobby"); got != "first" {
			t.Fatalf("the lobby has %q", got)
		}
		program.stop()
		<-program.gone
		if err := program.err.String(); program.status != 1 || !strings.Contains(err, "was not read to its end") {
			t.Errorf("exit status %d, stderr %q", program.status, err)
		}
	})
}

func TestLineThatWaitsForTheLoginIsNotLostSilently(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		r.cluster.FallBehind() // the login is not answered
		program := piped(r)
		defer program.hangUp()
		program.types("the only line\n")
		program.types("")
		synctest.Wait()
		program.stop()
		<-program.gone
		err := program.err.String()
		if program.status != 1 || !strings.Contains(err, "Not sent: the only line") || strings.Contains(err, "was not read") {
			t.Errorf("exit status %d, stderr %q", program.status, err)
		}
	})
}
