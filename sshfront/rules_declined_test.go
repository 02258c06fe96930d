package sshfront_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/session"
)

func fullDiskIsReported(s *fronttest.Scene) { reasonIsShown(s, session.ErrDiskFull, "disk is full") }

// A bot's message waits instead, because released clients do not repeat a refused one.
func busyClusterIsReported(s *fronttest.Scene) {
	if !slices.Contains([]string{"bot", "bot command", "bot with after", "webhook"}, s.Way.Name) {
		reasonIsShown(s, session.ErrBusy, "too busy")
		return
	}
	v := s.Ready(s.Way, "ops")
	s.World.DeclinePosts.Store(new(session.ErrBusy))
	v.Do(fronttest.CanSay, "delayed")
	s.World.DeclinePosts.Store(nil)
	time.Sleep(5 * time.Second) // virtual time
	synctest.Wait()
	if said := s.Said("ops"); !slices.Equal(said, []string{"delayed"}) {
		s.Errorf("alice has said %q", said)
	}
}

func reasonIsShown(s *fronttest.Scene, reason error, text string) {
	v := s.Ready(s.Way, "ops")
	s.World.DeclinePosts.Store(&reason)
	v.Do(fronttest.CanSay, "declined")
	awaitWebhook(s)
	v.Shows(text)
	v.Hides("cut off", "cannot reach")
	s.World.DeclinePosts.Store(nil)
	awaitWebhook(s)
	want := []string{"later"}
	if s.Way.Name == "webhook" {
		want = []string{"declined", "later"}
	}
	s.Ready(s.Way, "ops").Do(fronttest.CanSay, "later")
	if said := s.Said("ops"); !slices.Equal(said, want) {
		s.Errorf("alice has said %q", said)
	}
}

// awaitWebhook lets the time pass after which a webhook answers for a post that it keeps and tries again.
func awaitWebhook(s *fronttest.Scene) {
	if s.Way.Name == "webhook" {
		time.Sleep(10 * time.Second) // virtual time
		synctest.Wait()
	}
}

func TestDeclinedMessageReturnsToThePrompt(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob, alice := h.InLobby("bob"), h.InLobby("alice")
	for typed, shown := range map[string]string{"hello": "alice  hello", "/me waves": "alice waves", "/msg bob psst": "[alice]  psst"} {
		w.DeclinePosts.Store(new(session.ErrDiskFull))
		alice.Out.Clear()
		alice.Types(typed + "\r")
		alice.Sees("disk is full")
		w.DeclinePosts.Store(nil)
		alice.Types("\r")
		bob.Sees(shown)
	}
}
