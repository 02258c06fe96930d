package bot

import (
	"slices"
	"testing"
	"time"
)

func TestQuestionIsConfirmedOnceAndExpires(t *testing.T) {
	now := time.Now()
	fresh, old := question{"#ops", now}, question{"#ops", now.Add(-questionTTL)}
	if got := []string{fresh.take(now), fresh.take(now), old.take(now)}; !slices.Equal(got, []string{"#ops", "", ""}) {
		t.Errorf("got %q", got)
	}
}
