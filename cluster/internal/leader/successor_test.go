package leader

import (
	"testing"
	"time"
)

func TestSuccessorNominationCooldownIsPerNode(t *testing.T) {
	var p nominationCooldowns
	p.start("a", 0)
	if !p.isActive("a", 0) || p.isActive("b", 0) {
		t.Error("want a pause for the nominee only")
	}
	p.start("b", time.Second)
	if p.isActive("a", nominationCooldown) || !p.isActive("b", nominationCooldown) {
		t.Error("want only the first pause to be over")
	}
}

func TestClearingOneCooldownKeepsOthers(t *testing.T) {
	var p nominationCooldowns
	p.start("a", 0)
	p.start("b", 0)
	p.clear("b")
	if !p.isActive("a", 0) || p.isActive("b", 0) {
		t.Error("want only the pause of b to be over")
	}
}
