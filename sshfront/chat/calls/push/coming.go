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

// findAllClears returns those mentions that may be an all-clear: the reader has said "is coming" in their place within
// comingPeriod, and has not been called since the mention. A late or repeated push would otherwise end an incident that
// has begun again. It may read the archive, because a storm evicts the answer from memory.
func findAllClears(reader chathistory.Reader, mentions []chathistory.Ref, now time.Time) []chathistory.Ref {
	since := fsmtime.FromTime(now.Add(-comingPeriod))
	coming := placesWhereComing(reader, mentions, since)
	if len(coming) == 0 {
		return nil
	}
	lastCall := findLastCall(reader, since)
	return slices.DeleteFunc(slices.Clone(mentions), func(m chathistory.Ref) bool { return !coming[m.Place] || lastCall.After(m.ID) })
}

// placesWhereComing returns those places of the messages in which the reader has said "is coming" since a time.
func placesWhereComing(reader chathistory.Reader, messages []chathistory.Ref, since id.Wall) map[string]bool {
	var places []string
	for _, m := range messages {
		if !slices.Contains(places, m.Place) {
			places = append(places, m.Place)
		}
	}
	answers, _ := reader.Open(chathistory.Query{
		Places:  chathistory.FullHistorySpans(places...),
		Since:   since,
		Authors: []id.Identity{reader.Who},
		Match:   func(row *archival.Row) bool { return row.From == reader.Who && fsm.IsComing(&row.Message) },
	}).Next(chathistory.Budget{Rows: maxComingAnswers})
	coming := map[string]bool{}
	for _, row := range answers {
		coming[row.Place] = true
	}
	return coming
}

// findLastCall returns the newest call in any of the reader's places, or zero if there is none since a time.
func findLastCall(reader chathistory.Reader, since id.Wall) id.Event {
	calls, _ := reader.Open(chathistory.Query{
		Everywhere: true,
		Since:      since,
		Match:      func(row *archival.Row) bool { return row.Call && !row.Deleted() },
	}).Next(chathistory.Budget{Rows: 1})
	if len(calls) == 0 {
		return id.Event{}
	}
	return calls[0].ID
}
