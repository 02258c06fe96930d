package bot_test

import (
	"testing"

	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/session"
)

func TestFullDiskRefusesOnlyMessagesThatWereNotSaid(t *testing.T) {
	w := fakecluster.New(t)
	b := fronttest.StartServer(t, w.N1, nil).Bot("echo", "")
	const first = `{"do":"say","id":"1","room":"#lobby","text":"first"}`
	b.Sends(first)
	said := b.Gets("done")
	w.DeclinePosts.Store(new(session.ErrDiskFull))
	b.Sends(first)
	if again := b.Gets("done"); again.ID != said.ID {
		t.Errorf("the repeat got %+v, want %+v", again, said)
	}
	b.Sends(`{"do":"say","id":"2","room":"#lobby","text":"second"}`)
	if r := b.Gets("refused"); r.Error != "unreachable" { // the webhook of each release answers that with 503
		t.Errorf("%+v", r)
	}
}
