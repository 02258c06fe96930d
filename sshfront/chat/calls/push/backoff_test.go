package push_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/test/support/fakentfy"
	"moniker/test/support/fronttest"
)

// withAlerts runs a test on a closed server, on which the bot "alerts" is in #ops and #spare.
func withAlerts(t *testing.T, test func(*fixture)) {
	withFixture(t, func(f *fixture) {
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol", "alerts")...)
		f.JoinRoom("alerts", "ops")
		f.JoinRoom("alerts", "spare")
		f.ApplyAsUser("alerts", fsm.SetBot{Bot: true})
		test(f)
	})
}

// storm calls #ops every 30 s, and returns the pushes.
func (f *fixture) storm(d time.Duration) []request {
	for i := range d / (30 * time.Second) {
		f.call("alerts", "#ops", fmt.Sprint("FIRING ", i))
		f.Wait(30 * time.Second)
	}
	return f.requestsWithin(0)
}

func TestSecondAlertRingsMinuteAfterFirst(t *testing.T) {
	withAlerts(t, func(f *fixture) {
		f.call("alerts", "#ops", "a disk is full")
		f.expectWithin(atOnce, "#ops alerts: a disk is full")
		f.call("alerts", "#ops", "the database is down")
		f.expectWithin(58 * time.Second)
		pushes := f.requestsWithin(4 * time.Second)
		if len(pushes) != 1 || pushes[0].fields["priority"] != "5" || pushes[0].fields["message"] != "#ops alerts: the database is down" {
			f.Errorf("the pushes are %v, want one call with priority 5", pushes)
		}
	})
}

func TestStormBacksOffUntilRoomIsQuiet(t *testing.T) {
	withAlerts(t, func(f *fixture) {
		f.AssertEqual("intervals", intervals(f.storm(12*time.Minute)), "[1m0s 2m0s 4m0s 4m0s]")
		f.markRead("#ops", f.Post("bob", "ops", "alice has read this"))
		f.AssertEqual("pushes after reading", len(f.storm(2*time.Minute)), 0)
		f.AssertEqual("the last calls", len(f.requestsWithin(14*time.Minute)), 1)
		f.Wait(time.Minute)
		f.AssertEqual("after 15 quiet minutes", intervals(f.storm(4*time.Minute)), "[1m0s 2m0s]")
	})
}

func TestStormDelaysNoPersonAndOtherRoomByMinuteAtMost(t *testing.T) {
	withAlerts(t, func(f *fixture) {
		f.storm(7*time.Minute + 30*time.Second) // its last push was 30 s ago
		f.call("alerts", "#ops", "more")
		f.call("alerts", "#spare", "another room")
		f.call("bob", "#ops", "a person")
		f.expectWithin(atOnce, "#ops bob: a person")
		f.expectWithin(31*time.Second, "#spare alerts: another room")
		f.Wait(30 * time.Second)
		f.ApplyAsUser("alerts", fsm.Post{To: "alice", Text: "only you", Form: fsm.Call})
		f.expectWithin(atOnce, "[alerts] only you")
	})
}

func TestCallOfPersonOvertakesCallOfBot(t *testing.T) {
	withAlerts(t, func(f *fixture) {
		var users []string
		for i := range 40 {
			users = append(users, fmt.Sprint("user", i))
		}
		f.ApplyAdmin(fronttest.TeamCommands(users...)...)
		for _, name := range users {
			f.JoinRoom(name, "ops")
			f.subscribe(name, "text")
		}
		f.answerWith(fakentfy.Delay(2 * time.Second))
		f.call("alerts", "#ops", "alert")
		f.AssertEqual("in flight", len(f.requestsWithin(atOnce)), 16)
		f.call("bob", "#ops", "person")
		rest := f.requestsWithin(30 * time.Second)
		f.AssertEqual("later pushes", len(rest), 41+25)
		for _, r := range rest {
			if strings.HasSuffix(r.fields["message"], "alert") && r.At.Before(rest[40].At) {
				f.Fatalf("an alert has started at %v, before the person's last push at %v", r.At, rest[40].At)
			}
		}
	})
}
