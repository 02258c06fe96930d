package irc

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/resume"
	"moniker/test/support/rig"
)

func TestKeyErrorIsShownOncePerOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out rig.Output
		var o outageNotifier
		o.enable(&lineConn{conn: struct {
			io.ReadCloser
			io.Writer
		}{nil, &out}})
		expired := fmt.Errorf("%w: expired", resume.ErrKey)
		for i, first := range []error{errors.New("does not answer"), expired} {
			for _, err := range []error{first, expired, expired, nil} {
				o.updateStatus("n1", err)
				<-time.After(time.Minute)
			}
			if strings.Count(out.String(), "expired") != i+1 {
				t.Fatalf("after outage %d:\n%s", i+1, &out)
			}
		}
	})
}
