package bot

import (
	"strings"
	"testing"

	"moniker/fsm/bot"
)

func TestOfferIsDecodedOnlyUpToItsLimit(t *testing.T) {
	for sent, want := range map[int]int{1: 1, bot.MaxCommands: bot.MaxCommands, 40_000: bot.MaxCommands + 1} {
		in := parse([]byte(`{"do":"offer","commands":[{"name":"a"}` + strings.Repeat(",{}", sent-1) + `]}`))
		if got := in.request.Commands; in.err != nil || len(got) != want || got[0].Name != "a" {
			t.Errorf("of %d commands, %d are decoded: %v", sent, len(got), in.err)
		}
	}
	if in := parse([]byte(`{"do":"offer","commands":[7]}`)); in.err == nil {
		t.Errorf("a number is taken for a command: %+v", in.request)
	}
}

func TestEmptyLinesCountAgainstTheRateLimit(t *testing.T) {
	r := newReader(strings.NewReader(strings.Repeat("\n", 3*maxLine+10) + `{"do":"say"}`))
	blanks := 0
	in, _ := r.next()
	for ; in.blank; in, _ = r.next() {
		blanks++
	}
	if blanks != 3 || in.request.Do != doSay {
		t.Errorf("%d lines are counted before %+v", blanks, in)
	}
}
