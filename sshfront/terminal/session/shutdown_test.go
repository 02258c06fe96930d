package session

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/sshfront/terminal/screen"
)

// connectPipe starts a session for carol without a terminal.
func connectPipe(r *testEnv) *client {
	return connectWithTerminal(r.host, "carol", idOf("carol").First(), &screen.Terminal{})
}

func TestShutdownReportsUnreadPipedInput(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		program := connectPipe(r)
		defer program.hangUp()
		program.typeInput("first\n")
		if got := r.postedTexts("#lobby"); got != "first" {
			t.Fatalf("the lobby has %q", got)
		}
		program.stop()
		<-program.done
		if err := program.err.String(); program.status != 1 || !strings.Contains(err, "was not read to its end") {
			t.Errorf("exit status %d, stderr %q", program.status, err)
		}
	})
}

func TestShutdownReportsInputQueuedDuringLoginAsUnsent(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		r.cluster.FallBehind() // the login is not answered
		program := connectPipe(r)
		defer program.hangUp()
		program.typeInput("the only line\n")
		program.typeInput("")
		synctest.Wait()
		program.stop()
		<-program.done
		err := program.err.String()
		if program.status != 1 || !strings.Contains(err, "Not sent: the only line") || strings.Contains(err, "was not read") {
			t.Errorf("exit status %d, stderr %q", program.status, err)
		}
	})
}
