package bot

import (
	"slices"
	"testing"
	"time"
)

func TestPendingConfirmationIsSingleUseAndExpires(t *testing.T) {
	now := time.Now()
	fresh, old := pendingConfirmation{"#ops", now}, pendingConfirmation{"#ops", now.Add(-confirmationTTL)}
	if got := []string{fresh.consume(now), fresh.consume(now), old.consume(now)}; !slices.Equal(got, []string{"#ops", "", ""}) {
		t.Errorf("consume returned %q, want #ops once, and nothing for a used or old confirmation", got)
	}
}
