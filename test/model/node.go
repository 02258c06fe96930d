package model

// now returns the clock that a node uses to check its own lease.
func (w *move) now(n uint8) uint8 {
	if w.on(BootClock) {
		return w.Real
	}
	return w.mono(n)
}

// believes reports whether the node relies on its lease: it can act, its own replica shows the
// lease, and its last confirmed sign of life is recent enough.
func (w *move) believes(n uint8) bool {
	node := &w.Nodes[n]
	inc := &node.Sees.Inc[node.Trying]
	if !w.running(n) || !node.Live || inc.Status != live {
		return false
	}
	lease := w.ttl(&node.Sees)
	if w.on(WorthApplied) {
		lease = min(lease, inc.Deadline-inc.Renewed)
	}
	if w.on(Margin) {
		lease -= margin
	}
	return w.now(n)-node.Sure < lease
}

// replicate lets the leader and all followers that do not lag apply the committed entries.
func (w *move) replicate() {
	for n := range w.cfg.Nodes {
		leads := w.Leader.Node == n && w.Leader.Phase >= starting
		if leads || (!w.cfg.Lag && w.running(n) && !w.Nodes[n].Cut) {
			w.applyAll(n)
		}
	}
}

// applyAll lets a node apply all committed entries and react to them.
func (w *move) applyAll(n uint8) {
	node := &w.Nodes[n]
	if node.Sees == w.Committed {
		return
	}
	node.Sees = w.Committed
	inc := &node.Sees.Inc[node.Trying]
	w.confirm(n)
	switch {
	case node.Live && inc.Status != live:
		w.log("%n learns that %i has ended", n, node.Trying)
		w.giveUp(n)
	case !node.Live && inc.Status == live:
		w.incarnationLive(n)
	case !node.Live && node.Sees.Member[n] != node.Replaces:
		w.newIncarnation(n)
	}
	w.updateSeats(n)
}

// confirm records which of the node's own commands are applied. A sign of life counts from when it
// was first sent.
func (w *move) confirm(n uint8) {
	node := &w.Nodes[n]
	inc := &node.Sees.Inc[node.Trying]
	sure := func(at uint8) {
		if !w.on(FirstSending) {
			at = w.now(n)
		}
		node.Sure = max(node.Sure, at)
	}
	for i, at := range node.SentAt {
		if c := counterAt(uint8(i), node.Counter); at != none && c != 0 && c <= inc.Counter {
			node.SentAt[i] = none
			sure(at)
		}
	}
	for node.OutN > 0 && node.Out[0].Num <= inc.Stream {
		if c := node.Out[0]; c.Verb == post {
			w.Lines[c.Post].Fate = settled
		}
		sure(node.OutAt[0])
		node.drop()
	}
}

// counterAt returns the newest counter up to last that is stored at that position.
func counterAt(place, last uint8) uint8 {
	for c := last; c > 0 && c+maxUnsure > last; c-- {
		if c%maxUnsure == place {
			return c
		}
	}
	return 0
}

// drop removes the first command from the stream.
func (node *Node) drop() {
	copy(node.Out[:], node.Out[1:])
	copy(node.OutAt[:], node.OutAt[1:])
	node.OutN--
	node.Out[node.OutN], node.OutAt[node.OutN] = Cmd{}, 0
}

// giveUp ends the node's stream and starts a new incarnation. Unapplied posts are reported as
// unsent.
func (w *move) giveUp(n uint8) {
	node := &w.Nodes[n]
	for node.OutN > 0 {
		if c := node.Out[0]; c.Verb == post {
			w.Lines[c.Post].Fate = unsent
			w.log("line %d is shown as unsent", c.Post)
		}
		node.drop()
	}
	for i := range w.Seats {
		if s := &w.Seats[i]; s.Who != 0 && s.Node == n {
			s.Attached, s.Asking, s.Sess = false, false, 0
		}
	}
	w.newIncarnation(n)
}

// newIncarnation assigns a new incarnation to the node.
func (w *move) newIncarnation(n uint8) {
	node := &w.Nodes[n]
	node.Live, node.Trying, node.Counter, node.Next = false, 0, 0, 0
	node.SentAt = noneSent()
	if w.Incs == maxIncs {
		return // the limit of the search is reached
	}
	w.Incs++
	w.IncOf[w.Incs] = n
	node.Trying, node.Replaces, node.FirstTry = w.Incs, node.Sees.Member[n], w.now(n)
}

// incarnationLive records that the incarnation is live and attaches all clients again.
func (w *move) incarnationLive(n uint8) {
	node := &w.Nodes[n]
	node.Live, node.Sure = true, node.FirstTry
	w.log("%n learns that %i is live", n, node.Trying)
	for i := range w.Seats {
		if s := &w.Seats[i]; s.Who != 0 && s.Node == n && s.Wants != 0 {
			w.takeSession(uint8(i))
		}
	}
}

// add appends a command to the node's stream. It returns false if the stream is full.
func (w *move) add(n uint8, c Cmd) bool {
	node := &w.Nodes[n]
	if node.OutN == maxOut || node.Next == 7 {
		return false
	}
	node.Next++
	c.Inc, c.Num = node.Trying, node.Next
	node.Out[node.OutN], node.OutAt[node.OutN] = c, none
	node.OutN++
	return true
}

// sendRenew sends a new renewal.
func (w *move) sendRenew(n uint8) {
	node := &w.Nodes[n]
	node.Counter++
	node.SentAt[node.Counter%maxUnsure] = w.now(n)
	w.send(n, Cmd{Verb: renew, Inc: node.Trying, Num: node.Counter, At: w.Real})
}

// sendOut sends an unapplied command of the stream, for the first time or again.
func (w *move) sendOut(n, i uint8) {
	node := &w.Nodes[n]
	if node.OutAt[i] == none {
		node.OutAt[i], node.Out[i].At = w.now(n), w.Real
	}
	w.send(n, node.Out[i])
}

// send sends a message. Without a network it arrives at once or never.
func (w *move) send(n uint8, c Cmd) {
	switch {
	case w.Nodes[n].Cut:
		w.log("the message is lost")
	case w.cfg.Net:
		w.Net[maxNet-1] = c // callers keep the last position empty
		w.sortNet()
	case !w.receive(c):
		w.log("no leader accepts it")
	}
}

func (w *move) sortNet() {
	for i := maxNet - 1; i > 0 && before(w.Net[i], w.Net[i-1]); i-- {
		w.Net[i], w.Net[i-1] = w.Net[i-1], w.Net[i]
	}
}

// before orders messages independently of when they were sent, so that states that differ only in
// that are equal. Empty positions are last.
func before(a, b Cmd) bool {
	if (a.Verb == nothing) != (b.Verb == nothing) {
		return b.Verb == nothing
	}
	if a.Inc != b.Inc {
		return a.Inc < b.Inc
	}
	if a.Verb != b.Verb {
		return a.Verb < b.Verb
	}
	return a.Num < b.Num
}

// removeMessage removes a message from the network.
func (w *move) removeMessage(i uint8) {
	copy(w.Net[i:], w.Net[i+1:])
	w.Net[maxNet-1] = Cmd{}
}
