package verdict

import (
	"container/heap"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

// messageIndex holds the messages of a run, indexed by session, room and order.
type messageIndex struct {
	run        *record.Run
	clock      clusterClock
	posts      map[string]*record.Op // the operation that posted each text
	visits     []roomVisit
	rank       map[string]int      // position of each text in the total order
	places     map[string][]string // texts of each room in the total order
	index      map[string]int      // position of a text in its room
	hasCycle   bool                // the screens contradict each other, so no total order exists
	skips      map[sessionID][]record.SkipNotice
	identities map[int]string // identity of each client
}

// roomVisit holds the messages that one session was shown during one stay in a room, in screen order. It omits the
// user's list of mentions, because that list is ordered differently and may repeat messages.
type roomVisit struct {
	session     sessionID
	roomEntries int
	lines       []record.ScreenMessage
}

// splitIntoOrderedSequences splits the messages of a room visit into sequences, each of which must be ordered
// consistently with other clients' screens. The history of each direct conversation is a separate sequence, because
// the server shows unread direct messages below all read messages, even if the unread ones are older.
func (v roomVisit) splitIntoOrderedSequences() [][]record.ScreenMessage {
	var all [][]record.ScreenMessage
	at := map[string]int{"": 0}
	all = append(all, nil)
	for _, l := range v.lines {
		key := ""
		if l.IsHistory && !strings.HasPrefix(l.Place, "#") {
			key = l.Place
		}
		i, ok := at[key]
		if !ok {
			i = len(all)
			at[key] = i
			all = append(all, nil)
		}
		all[i] = append(all[i], l)
	}
	return all
}

func newMessageIndex(run *record.Run) *messageIndex {
	w := &messageIndex{
		run: run, clock: newClusterClock(run), posts: map[string]*record.Op{}, skips: map[sessionID][]record.SkipNotice{}, identities: map[int]string{},
	}
	for i := range run.Ops {
		op := &run.Ops[i]
		if op.Text != "" {
			w.posts[op.Text] = op
		}
		if op.Client != 0 {
			w.identities[op.Client] = op.Identity
		}
	}
	for _, s := range run.Skips {
		at := sessionID{s.Client, s.Session}
		w.skips[at] = append(w.skips[at], s)
	}
	type key struct {
		sessionID
		arrival int
	}
	at := map[key]int{}
	for _, l := range run.Lines {
		if l.InMentionList {
			continue
		}
		k := key{sessionID{l.Client, l.Session}, l.RoomEntries}
		i, ok := at[k]
		if !ok {
			i = len(w.visits)
			at[k] = i
			w.visits = append(w.visits, roomVisit{session: k.sessionID, roomEntries: k.arrival})
		}
		w.visits[i].lines = append(w.visits[i].lines, l)
	}
	w.computeTotalOrder()
	return w
}

// computeTotalOrder computes a total order of all messages. A message that precedes another on any screen or in the
// final history precedes it in the total order. Otherwise, the message that was seen first comes first. If the
// screens contradict each other, w.hasCycle is set.
func (w *messageIndex) computeTotalOrder() {
	first := map[string]time.Duration{}
	after := map[string]map[string]bool{}
	before := map[string]int{}
	edge := func(a, b string) {
		if a == b || after[a][b] {
			return
		}
		if after[a] == nil {
			after[a] = map[string]bool{}
		}
		after[a][b] = true
		before[b]++
	}
	room := map[string]string{}
	see := func(l record.ScreenMessage) {
		if at, ok := first[l.Text]; !ok || l.At < at {
			first[l.Text] = l.At
		}
		if strings.HasPrefix(l.Place, "#") {
			room[l.Text] = l.Place
		}
	}
	for _, s := range w.visits {
		shown := map[string]bool{}
		for _, sequence := range s.splitIntoOrderedSequences() {
			last := ""
			for _, l := range sequence {
				see(l)
				if shown[l.Text] {
					continue // checkNoGapsOrRepeats reports repeats
				}
				shown[l.Text] = true
				if last != "" {
					edge(last, l.Text)
				}
				last = l.Text
			}
		}
	}
	last := map[string]string{}
	kept := map[string]bool{}
	for _, l := range w.run.End.History {
		if kept[l.Text] {
			continue
		}
		kept[l.Text] = true
		if _, ok := first[l.Text]; !ok {
			first[l.Text] = w.run.Took
			if op := w.posts[l.Text]; op != nil {
				first[l.Text] = op.Call
			}
		}
		if strings.HasPrefix(l.Place, "#") {
			room[l.Text] = l.Place
		}
		if before := last[l.Place]; before != "" {
			edge(before, l.Text)
		}
		last[l.Place] = l.Text
	}
	w.sortTopologically(first, after, before)
	texts := make([]string, 0, len(w.rank))
	for t := range w.rank {
		texts = append(texts, t)
	}
	slices.SortFunc(texts, func(a, b string) int { return w.rank[a] - w.rank[b] })
	w.places, w.index = map[string][]string{}, map[string]int{}
	for _, t := range texts {
		if p := room[t]; p != "" {
			w.index[t] = len(w.places[p])
			w.places[p] = append(w.places[p], t)
		}
	}
}

func (w *messageIndex) sortTopologically(first map[string]time.Duration, after map[string]map[string]bool, before map[string]int) {
	w.rank = map[string]int{}
	var ready timedTextHeap
	left := timedTextHeap{}
	for t, at := range first {
		left = append(left, timedText{at, t})
		if before[t] == 0 {
			ready = append(ready, timedText{at, t})
		}
	}
	slices.SortFunc(left, timedText.compare)
	heap.Init(&ready)
	for len(w.rank) < len(first) {
		if len(ready) == 0 {
			w.hasCycle = true
			for _, done := w.rank[left[0].text]; done; _, done = w.rank[left[0].text] {
				left = left[1:]
			}
			ready = append(ready, left[0])
		}
		d := heap.Pop(&ready).(timedText)
		if _, done := w.rank[d.text]; done {
			continue
		}
		w.rank[d.text] = len(w.rank)
		for next := range after[d.text] {
			before[next]--
			if before[next] == 0 {
				heap.Push(&ready, timedText{first[next], next})
			}
		}
	}
}

type timedText struct {
	at   time.Duration
	text string
}

func (d timedText) compare(o timedText) int {
	if d.at != o.at {
		if d.at < o.at {
			return -1
		}
		return 1
	}
	return strings.Compare(d.text, o.text)
}

type timedTextHeap []timedText

func (h timedTextHeap) Len() int           { return len(h) }
func (h timedTextHeap) Less(i, j int) bool { return h[i].compare(h[j]) < 0 }
func (h timedTextHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *timedTextHeap) Push(x any)        { *h = append(*h, x.(timedText)) }
func (h *timedTextHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
