package verdict

import (
	"container/heap"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

// runView is a run's messages, arranged by session, room and order.
type runView struct {
	run        *record.Run
	clock      clock
	posts      map[string]*record.Op // by text
	visits     []visit
	rank       map[string]int      // position of each text in the common order
	places     map[string][]string // texts of each room in the common order
	index      map[string]int      // position of a text in its room
	cycle      bool                // there is no common order
	skips      map[sessionID][]record.Skip
	identities map[int]string // identity of each client
}

// visit is what one session was shown between entering a room and entering another one, in the
// order of its screen. It leaves out the list of messages for the user. That has its own order, and repeats what a
// client had not confirmed when it went silent.
type visit struct {
	session sessionID
	arrival int
	lines   []record.Line
}

// sequences returns the parts of a visit whose order must match other screens. Private messages
// that arrived while the user was away are shown below the messages already read, however old they
// are. So each private conversation is a sequence of its own.
func (s visit) sequences() [][]record.Line {
	var all [][]record.Line
	at := map[string]int{"": 0}
	all = append(all, nil)
	for _, l := range s.lines {
		key := ""
		if l.Old && !strings.HasPrefix(l.Place, "#") {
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

func newRunView(run *record.Run) *runView {
	w := &runView{
		run: run, clock: newClock(run), posts: map[string]*record.Op{}, skips: map[sessionID][]record.Skip{}, identities: map[int]string{},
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
		if l.Listed {
			continue
		}
		k := key{sessionID{l.Client, l.Session}, l.Arrival}
		i, ok := at[k]
		if !ok {
			i = len(w.visits)
			at[k] = i
			w.visits = append(w.visits, visit{session: k.sessionID, arrival: k.arrival})
		}
		w.visits[i].lines = append(w.visits[i].lines, l)
	}
	w.order()
	return w
}

// order computes the common order of all messages. A message that precedes another on any screen
// or in the final history precedes it in the common order. Otherwise, the message that was seen
// first comes first. If the screens contradict each other, cycle is set.
func (w *runView) order() {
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
	see := func(l record.Line) {
		if at, ok := first[l.Text]; !ok || l.At < at {
			first[l.Text] = l.At
		}
		if strings.HasPrefix(l.Place, "#") {
			room[l.Text] = l.Place
		}
	}
	for _, s := range w.visits {
		shown := map[string]bool{}
		for _, strand := range s.sequences() {
			last := ""
			for _, l := range strand {
				see(l)
				if shown[l.Text] {
					continue // noGaps reports repeats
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
	for _, l := range w.run.End.Final {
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
	w.sort(first, after, before)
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

func (w *runView) sort(first map[string]time.Duration, after map[string]map[string]bool, before map[string]int) {
	w.rank = map[string]int{}
	var ready queue
	left := queue{}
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
			w.cycle = true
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

type queue []timedText

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].compare(q[j]) < 0 }
func (q queue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(x any)        { *q = append(*q, x.(timedText)) }
func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
