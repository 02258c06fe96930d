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
	v.Shows(text)
	v.Hides("cut off", "cannot reach")
	s.World.DeclinePosts.Store(nil)
	s.Ready(s.Way, "ops").Do(fronttest.CanSay, "later")
	if said := s.Said("ops"); !slices.Equal(said, []string{"later"}) {
		s.Errorf("alice has said %q", said)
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
