package push

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/text/fsmtime"
)

const (
	comingPeriod     = time.Hour
	maxComingAnswers = 100
)

// placesWhereComing returns those places of the messages in which the reader has said "is coming" within comingPeriod.
// It may read the archive, because a storm evicts the answer from memory.
func placesWhereComing(reader chathistory.Reader, messages []chathistory.Ref, now time.Time) map[string]bool {
	var places []string
	for _, m := range messages {
		if !slices.Contains(places, m.Place) {
			places = append(places, m.Place)
		}
	}
	answers, _ := reader.Open(chathistory.Query{
		Places:  chathistory.FullHistorySpans(places...),
		Since:   fsmtime.FromTime(now.Add(-comingPeriod)),
		Authors: []id.Identity{reader.Who},
		Match:   func(row *archival.Row) bool { return row.From == reader.Who && fsm.IsComing(&row.Message) },
	}).Next(chathistory.Budget{Rows: maxComingAnswers})
	coming := map[string]bool{}
	for _, row := range answers {
		coming[row.Place] = true
	}
	return coming
}
