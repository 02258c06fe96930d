package rules

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/chat/propose"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func checkFullDiskIsReported(s *fronttest.Fixture) {
	assertDeclineReasonIsShown(s, propose.ErrDiskFull, "disk is full")
}

// checkBusyClusterIsReported checks that the user is notified when a busy cluster declines a message. A bot's message
// is delayed instead, because released bot clients do not retry a refused message.
func checkBusyClusterIsReported(s *fronttest.Fixture) {
	if !slices.Contains([]string{"bot", "bot command", "bot with after", "webhook"}, s.Interface.Name) {
		assertDeclineReasonIsShown(s, propose.ErrBusy, "too busy")
		return
	}
	v := s.PrepareClient(s.Interface, "ops")
	s.Cluster.DeclinePosts.Store(new(propose.ErrBusy))
	v.Do(fronttest.CanPost, "delayed")
	s.Cluster.DeclinePosts.Store(nil)
	synctest.Sleep(5 * time.Second) // virtual time
	if said := s.TextsPostedByAlice("ops"); !slices.Equal(said, []string{"delayed"}) {
		s.Errorf("alice has said %q", said)
	}
}

func assertDeclineReasonIsShown(s *fronttest.Fixture, reason error, text string) {
	v := s.PrepareClient(s.Interface, "ops")
	s.Cluster.DeclinePosts.Store(&reason)
	v.Do(fronttest.CanPost, "declined")
	waitForWebhookResponse(s)
	v.AssertShown(text)
	v.AssertNotShown("cut off", "cannot reach")
	s.Cluster.DeclinePosts.Store(nil)
	waitForWebhookResponse(s)
	want := []string{"later"}
	if s.Interface.Name == "webhook" {
		want = []string{"declined", "later"}
	}
	s.PrepareClient(s.Interface, "ops").Do(fronttest.CanPost, "later")
	if said := s.TextsPostedByAlice("ops"); !slices.Equal(said, want) {
		s.Errorf("alice has said %q", said)
	}
}

// waitForWebhookResponse waits long enough for the webhook to respond to a post that it has queued for retry. It does
// nothing for other interfaces.
func waitForWebhookResponse(s *fronttest.Fixture) {
	if s.Interface.Name == "webhook" {
		synctest.Sleep(10 * time.Second) // virtual time
	}
}

func TestMessageReturnsToPromptWhenDiskIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		bob, alice := h.LogInToLobby("bob"), h.LogInToLobby("alice")
		for typed, shown := range map[string]string{"hello": "alice  hello", "/me waves": "alice waves", "/msg bob psst": "[alice]  psst"} {
			w.DeclinePosts.Store(new(propose.ErrDiskFull))
			alice.Out.Clear()
			alice.Type(typed + "\r")
			alice.WaitForText("disk is full")
			w.DeclinePosts.Store(nil)
			alice.Type("\r")
			bob.WaitForText(shown)
		}
	})
}
