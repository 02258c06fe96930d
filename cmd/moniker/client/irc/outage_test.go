package irc

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/rig"
)

func newOutageNotifier(out io.Writer) *outageNotifier {
	return &outageNotifier{wire: &lineConn{conn: struct {
		io.ReadCloser
		io.Writer
	}{nil, out}}}
}

func TestWaitForNodeIsShownAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out rig.Output
		o := newOutageNotifier(&out)
		o.updateStatus("n1", client.ErrWaiting)
		o.updateStatus("n2", nil)
		o.recordLogin()
		o.updateStatus("n2", client.ErrWaiting)
		o.updateStatus("n3", nil)
		o.updateStatus("n3", errors.New("the connection has ended")) // a quick failover stays silent
		o.updateStatus("n2", nil)
		<-time.After(time.Minute)
		var want []byte
		for _, text := range []string{"Waiting for an answer from n1.", "Waiting for an answer from n2.", "Connected to n3 again."} {
			want = append(want, encodeLine(serverLine("NOTICE", "*", text))...)
		}
		if out.String() != string(want) {
			t.Errorf("got:\n%s\nwant:\n%s", &out, want)
		}
	})
}

func TestKeyErrorIsShownOncePerOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out rig.Output
		o := newOutageNotifier(&out)
		o.recordLogin()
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
