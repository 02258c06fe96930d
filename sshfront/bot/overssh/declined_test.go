package overssh

import (
	"testing"

	"moniker/sshfront/chat/propose"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestFullDiskRefusesNewMessagesButAcknowledgesRetries(t *testing.T) {
	w := fakecluster.New(t)
	b := fronttest.StartServer(t, w.N1, nil).LogInBot("echo", "")
	const first = `{"do":"say","id":"1","room":"#lobby","text":"first"}`
	b.Send(first)
	posted := b.WaitForEvent("done")
	w.DeclinePosts.Store(new(propose.ErrDiskFull))
	b.Send(first)
	if again := b.WaitForEvent("done"); again.ID != posted.ID {
		t.Errorf("the repeat got %+v, want %+v", again, posted)
	}
	b.Send(`{"do":"say","id":"2","room":"#lobby","text":"second"}`)
	if r := b.WaitForEvent("refused"); r.Error != "unreachable" { // the webhook maps this error to HTTP 503
		t.Errorf("the refusal is %+v, want unreachable", r)
	}
}
