package session

import (
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/test/support/fakecluster"
)

func TestMissedChangesAreShownAfterSuspensionOrFeedGap(t *testing.T) {
	for _, suspended := range []bool{true, false} {
		for _, want := range []string{"CANCELLED", "is deleted", "bob +1 to alice: ready?", "bob set the topic: frozen"} {
			withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
				alice.typeInput("ready?\r")
				synctest.Wait()
				r.postAsBob("deploy at ten")
				synctest.Wait()
				said, token := r.cluster.Leader.History().Last("#ops", 2), r.token("bob")
				change := map[string]fsm.Command{
					"CANCELLED":                 fsm.Amend{Session: bobSession, Token: token, Place: "#ops", Of: said[1].ID, Text: "CANCELLED"},
					"is deleted":                fsm.Amend{Session: bobSession, Token: token, Place: "#ops", Of: said[1].ID},
					"bob +1 to alice: ready?":   fsm.React{Session: bobSession, Token: token, Place: "#ops", Of: said[0].ID, Text: "+1", On: true},
					"bob set the topic: frozen": fsm.SetTopic{Session: bobSession, Token: token, Room: "#ops", Text: "frozen"},
				}[want]
				if suspended {
					alice.session.StandStillSince(time.Now())
					synctest.Wait()
					r.apply(change)
					alice.session.GoOn()
				} else {
					r.cluster.FallBehind()
					r.apply(change)
					r.cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
				}
				if !alice.outputContains(want) || alice.outputContains("Back after") {
					t.Errorf("suspended: %v, want %q in\n%s", suspended, want, alice.out.String())
				}
			})
		}
	}
}
