package session

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/setting"
)

func TestTabCompletionIsRateLimitedWithManyUsers(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.apply(fsm.SetSetting{Name: setting.RateBurst, Value: 2})
		r.apply(fsm.SetSetting{Name: setting.RateLines, Value: 60})
		synctest.Wait()
		alice.typeInput("yy" + strings.Repeat("\t", 30) + " bo\t!\r")
		synctest.Wait()
		for i := range maxUsersForFreeCompletion {
			r.loginOnLeader(fmt.Sprint("p", i), i)
		}
		synctest.Wait()
		alice.typeInput("zz" + strings.Repeat("\t", 30) + " bo\t\r")
		synctest.Wait()
		time.Sleep(time.Second) // Let the rate limit recover, in virtual time.
		alice.typeInput("thanks bo\t!\r")
		if got := r.postedTexts("#ops"); got != "yy bob!|zz bo|thanks bob!" {
			t.Errorf("said: %q", got)
		}
	})
}
