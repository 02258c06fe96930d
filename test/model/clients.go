package model

// openSession gives a client a new session on its node's incarnation, and proposes an Attach for the requested
// nickname.
func (w *transition) openSession(i uint8) bool {
	seat := &w.Seats[i]
	if w.SessionCount == maxSess {
		return false
	}
	w.SessionCount++
	w.SessionOwner[w.SessionCount], w.SessionInc[w.SessionCount] = seat.Who, w.Nodes[seat.Node].Incarnation
	seat.Sess, seat.ClaimPending = w.SessionCount, true
	return w.enqueueCommand(seat.Node, Cmd{Kind: attach, Sess: w.SessionCount, Name: seat.WantedNick})
}

// updateSeats updates a node's clients from its replica.
func (w *transition) updateSeats(n uint8) {
	node := &w.Nodes[n]
	for i := range w.Seats {
		s := &w.Seats[i]
		if s.Who == 0 || s.Node != n || s.Sess == 0 || w.SessionInc[s.Sess] != node.Incarnation {
			continue
		}
		if s.ClaimPending {
			s.ClaimPending = false
			for _, c := range node.Out[:node.OutN] {
				s.ClaimPending = s.ClaimPending || (c.Sess == s.Sess && (c.Kind == attach || c.Kind == claim))
			}
		}
		k := node.Replica.SessionNick[s.Sess]
		switch {
		case k != 0 && !s.ClaimPending:
			s.Attached, s.HeldNick, s.Token, s.WantedNick = true, k, node.Replica.Name[k].Token, k
		case k == 0 && s.Attached:
			s.Attached = false // evicted by the session limit; the client is notified and does not retry
			s.WantedNick = 0
		}
	}
}

// connect connects a client to node n and claims nickname k.
func (w *transition) connect(who, n, k uint8) {
	for i := range w.Seats {
		if w.Seats[i].Who == 0 {
			w.Seats[i] = Seat{Who: who, Node: n, WantedNick: k}
			w.openSession(uint8(i))
			return
		}
	}
}

// hangUp disconnects a client, either by /quit or because the connection was lost. The command that ends the session
// is queued after any pending Attach or Claim.
func (w *transition) hangUp(i uint8, quit bool) {
	s := w.Seats[i]
	w.Seats[i] = Seat{}
	if s.Sess == 0 {
		return
	}
	if s.ClaimPending && !s.Attached && !w.isEnabled(DetachFollows) {
		w.log("no Detach follows its Attach")
		return
	}
	c := Cmd{Kind: detach, Sess: s.Sess, Name: s.HeldNick}
	if quit {
		c.Kind = release
	}
	w.enqueueCommand(s.Node, c)
}

// postMessage queues a Post command for client i. A message that was reported as unsent may be posted again.
func (w *transition) postMessage(i, line uint8) {
	s := w.Seats[i]
	w.Messages[line].Status, w.Messages[line].Who = pending, s.Who
	w.enqueueCommand(s.Node, Cmd{Kind: post, Sess: s.Sess, Post: line, Token: s.Token})
}
