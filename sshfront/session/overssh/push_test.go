package overssh

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

type acceptingNtfy struct{}

func (acceptingNtfy) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"id":"sPs71M8A2T"}`))}, nil
}

func TestPushMatchesGoldenScreens(t *testing.T) {
	address := regexp.MustCompile(`ntfy.example.org/moniker-(\n?[a-z2-7]){26}`)
	for _, width := range []int{80, 40} {
		synctest.Test(t, func(t *testing.T) {
			const height = 100
			w := fakecluster.New(t)
			w.Set(setting.RegistrationAuto, 0)
			withPush := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
				c.PushURL, c.PushTransport = "https://ntfy.example.org", acceptingNtfy{}
			})
			logIn := func(h *fronttest.Server, lines ...string) *fronttest.User {
				u := h.OpenShell(h.Dial("bob", "bob"), true, width, height)
				time.Sleep(2 * time.Second)
				for _, line := range lines {
					u.Type(line + "\r")
					time.Sleep(2 * time.Second)
				}
				return u
			}
			first := logIn(withPush, "/notify test", "/set push on", "/register", "/set push on", "/notify test", "/notify test", "/set push text", "/set push")
			w.MustApply(w.N1.Inc, fsm.AssignKey{Who: testkey.ID("bob"), Key: testkey.ID("laptop").First()})
			w.MustApply(w.N1.Inc, fsm.RevokeKey{Who: testkey.ID("bob"), Key: testkey.ID("laptop").First()})
			time.Sleep(2 * time.Second)
			withPush.Exec("carol", "join lobby")
			w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("bob")})
			first.Type("@all the database is down\r")
			time.Sleep(2 * time.Second)
			second := logIn(fronttest.StartServer(t, w.N2, nil), "/set push on", "/set push off")
			screens := first.ScreenWithSize(width, height) + "\n==\n" + second.ScreenWithSize(width, height) + "\n"
			checkGolden(t, fmt.Sprint("push-", width), address.ReplaceAllString(screens, "ntfy.example.org/TOPIC"))
		})
	}
}
