package leader

import (
	"testing"
	"time"
)

func TestEachNomineeHasItsOwnPause(t *testing.T) {
	var p pauses
	p.start("a", 0)
	if !p.has("a", 0) || p.has("b", 0) {
		t.Error("want a pause for the nominee only")
	}
	p.start("b", time.Second)
	if p.has("a", lostElectionPause) || !p.has("b", lostElectionPause) {
		t.Error("want only the first pause to be over")
	}
}

func TestEndOfOnePauseLeavesTheOthers(t *testing.T) {
	var p pauses
	p.start("a", 0)
	p.start("b", 0)
	p.end("b")
	if !p.has("a", 0) || p.has("b", 0) {
		t.Error("want only the pause of b to be over")
	}
}
