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

func TestTabCountsAsAReadAmongManyPeople(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.do(fsm.SetSetting{Name: setting.RateBurst, Value: 2})
		r.do(fsm.SetSetting{Name: setting.RateLines, Value: 60})
		synctest.Wait()
		alice.types("yy" + strings.Repeat("\t", 30) + " bo\t!\r")
		synctest.Wait()
		for i := range maxPeopleForFreeTab {
			r.arrives(fmt.Sprint("p", i), i)
		}
		synctest.Wait()
		alice.types("zz" + strings.Repeat("\t", 30) + " bo\t\r")
		synctest.Wait()
		time.Sleep(time.Second) // virtual time
		alice.types("thanks bo\t!\r")
		if got := r.texts("#ops"); got != "yy bob!|zz bo|thanks bob!" {
			t.Errorf("said: %q", got)
		}
	})
}
