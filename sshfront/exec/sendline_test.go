package exec_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/sshfront"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestSendRefusesEmptyText(t *testing.T) {
	const emptyText = "TEXT is empty"
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, c := range []struct {
		args          []string // ssh joins them with blanks
		refusal, said string
	}{
		{args: []string{"lobby", ""}, refusal: emptyText},
		{args: []string{"lobby", " \t"}, refusal: emptyText},
		{args: []string{"lobby", "\r\n"}, refusal: emptyText},
		{args: []string{"--", "lobby", ""}, refusal: emptyText},
		{args: []string{"--json", "@bob", ""}, refusal: emptyText},
		{args: []string{"lobby"}, said: "piped"},
		{args: []string{"lobby\r"}, said: "piped"}, // the script has CR LF line ends
		{args: []string{"lobby", "-", ""}, said: "piped"},
		{args: []string{"lobby", "", "two  blanks"}, said: "two  blanks"},
		{args: []string{"", "--lines", "lobby"}, said: "piped"},
		{args: []string{"    lobby", "continued line"}, said: "continued line"},
	} {
		want, wantStatus := w.PostedTexts("#lobby"), 2
		if c.refusal == "" {
			want, wantStatus = append(want, c.said), 0
		}
		status, _, err := h.ExecWithInput("alice", "send "+strings.Join(c.args, " "), "piped\n")
		if got := w.PostedTexts("#lobby"); status != wantStatus || !strings.Contains(err, c.refusal) || !slices.Equal(got, want) {
			t.Errorf("%q: %d %q, and the lobby has %q", c.args, status, err, got)
		}
	}
}

func TestAdminLearnsOfEmptyLastArgument(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Admin = func(_ context.Context, r sshfront.AdminRequest) int {
			if r.EndsEmpty {
				return 2
			}
			return 0
		}
	})
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	for line, want := range map[string]int{"admin motd set": 0, "admin motd set ": 2} {
		if status, _, err := h.Exec("alice", line); status != want {
			t.Errorf("%q: %d %q", line, status, err)
		}
	}
}
