package webhook

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/bot/client"
)

// All answers the query for the rooms.
func (f *fixture) All(ctx context.Context, r client.Request) (client.Event, error) {
	f.mu.Lock()
	hook, visible := f.requestHook, f.visible
	f.mu.Unlock()
	return client.Event{Places: visible}, hook(ctx, r)
}

func (f *fixture) setVisibleRooms(rooms ...client.Place) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.visible = rooms
}

// postToChannel posts the text "a". The channel is given as JSON.
func (f *fixture) postToChannel(channel string, status int, reason string) {
	f.Helper()
	w := f.send(f.Context(), `{"text":"a","channel":`+channel+`}`)
	if w.Code != status || !strings.Contains(w.Body.String(), reason) {
		f.Errorf("%s: got %d %q, want %d %q", channel, w.Code, w.Body, status, reason)
	}
}

func choose(c *roomChooser, channel string) (chosen string, err error) {
	err = c.route(channel, func(room string) { chosen = room })
	return chosen, err
}

func TestUnknownChannelIsRefusedWhileAnotherRoomMayBePrivate(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.setVisibleRooms(client.Place{Room: "#ops", Private: true}, client.Place{Room: "#builds"}, client.Place{Room: "#pay", Private: true})
		f.postToChannel(`"#bilds"`, http.StatusOK, "ok")

		f.setVisibleRooms(client.Place{Room: "#ops"}, client.Place{Room: "#builds", Private: true})
		for _, channel := range []string{`"#bilds"`, `["#builds"]`, `{"name":"builds"}`} {
			f.postToChannel(channel, http.StatusBadRequest, "is none of the rooms #ops, #builds, and #builds is private.")
		}
		f.setVisibleRooms(client.Place{Room: "#ops"})
		f.postToChannel(`"#bilds"`, http.StatusBadRequest, "#builds is private or missing")
		f.wantLogged(4, "#builds is private")

		f.postToChannel(`"#builds"`, http.StatusOK, "ok")
		f.postToChannel(`null`, http.StatusOK, "ok")
		f.wantSent("#ops a", "#builds a", "#ops a", "#ops [The webhook has refused 4 posts. Its log says why.]")
	})
}

func TestUnknownChannelOutlastsFailoverFromHungNode(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		end := f.startOutage()
		var sender sync.WaitGroup
		sender.Go(func() { f.postToChannel(`"#general"`, http.StatusOK, "ok") })
		time.Sleep(15 * time.Second)
		end()
		sender.Wait()
		synctest.Wait()
		f.wantSent("#ops a")
	})
}

func TestStopAsksSenderOfUndecidedPostToRetry(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.startOutage()
		var sender sync.WaitGroup
		sender.Go(func() { f.postToChannel(`"#general"`, http.StatusServiceUnavailable, "The webhook stops") })
		synctest.Wait()
		f.stop()
		sender.Wait()
		f.wantLogged(1, "is refused with 503")
	})
}

func TestUnknownChannelIsQueuedInOrderDuringOutage(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		end := f.startOutage()
		var senders sync.WaitGroup
		var want []string
		for i := range 10 {
			want = append(want, fmt.Sprint(i))
			senders.Go(func() {
				w := f.send(f.Context(), fmt.Sprintf(`{"text":"%d","channel":"#general"}`, i))
				if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "The post waits") {
					f.Errorf("the response is %d %q, want 503 and that the post waits", w.Code, w.Body)
				}
			})
			synctest.Wait()
		}
		senders.Wait()
		end()
		if got := strings.Fields(f.transcript()); !slices.Equal(got, want) {
			f.Errorf("the room has %q", got)
		}
	})
}

func TestOnlyTheStartOfOutageDelaysUnknownChannel(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.startOutage()
		for _, want := range []time.Duration{queryTimeout, 0} {
			began := time.Now()
			room, err := choose(f.handler.chooser, "#general")
			if took := time.Since(began); room != "#ops" || took != want {
				f.Errorf("got %q, %v after %v, want #ops after %v", room, err, took, want)
			}
		}
	})
}

func TestOutageUsesRecentAnswerAboutRooms(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		for _, isPrivate := range []bool{true, false} {
			f.setVisibleRooms(client.Place{Room: "#ops"}, client.Place{Room: "#builds", Private: isPrivate})
			synctest.Sleep(queryInterval)
			end := f.startOutage()
			if room, err := choose(f.handler.chooser, "#bilds"); (err != nil) != isPrivate {
				f.Errorf("#builds is private: %t, got %q, %v", isPrivate, room, err)
			}
			end()
		}
	})
}

func TestSenderRetriesUnknownChannelBeforeFirstAnswer(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.handler.chooser = newRoomChooser(f, []string{"#ops", "#builds"}) // which has asked nothing
		f.postToChannel(`"#general"`, http.StatusServiceUnavailable, "has not said yet whether a room is private")
		f.wantSent()
	})
}

func TestWebhookWithOneRoomTakesAnyChannelWithoutQuery(t *testing.T) {
	for _, rooms := range [][]string{{"#ops"}, {"#ops", "#ops"}} {
		if room, err := choose(newRoomChooser(nil, rooms), "#general"); room != "#ops" {
			t.Errorf("%q: got %q, %v", rooms, room, err)
		}
	}
}

func TestStormWithUnknownChannelSharesQueries(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.throttleCluster()
		began := time.Now()
		var senders sync.WaitGroup
		for i := range 100 {
			senders.Go(func() {
				if room, err := choose(f.handler.chooser, fmt.Sprint("#team", i)); room != "#ops" {
					f.Errorf("the chosen room is %q, %v, want #ops", room, err)
				}
			})
			synctest.Wait()
		}
		senders.Wait()
		if took := time.Since(began); took != 2*time.Second {
			f.Errorf("the posts took %v, want the time of two queries", took)
		}
	})
}
