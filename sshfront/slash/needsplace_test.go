package slash

import (
	"strings"
	"testing"
)

func TestOnlySomeCommandsNeedCurrentRoomOrConversation(t *testing.T) {
	for want, lines := range map[bool]string{
		true:  "hi|/me waves|/edit x|/delete|/part|/open|/topic #1 is speed|/invite bob|/notify off|/history|/search disk|/remind 1h",
		false: "/msg bob hi|/mgs bob hi|/join #a|/part #a|/delete [2]|/topic #a|/invite bob #a|/notify|/notify #a off|/history @bob|/search all disk|/search more|/who",
	} {
		for line := range strings.SplitSeq(lines, "|") {
			if Parse(line).NeedsPlace() != want {
				t.Errorf("%s: NeedsPlace is not %t", line, want)
			}
		}
	}
}
