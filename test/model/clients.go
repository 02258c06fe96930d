package model

// takeSession gives a client a new session under the node's incarnation and proposes to attach it
// to the wanted name.
func (w *move) takeSession(i uint8) bool {
	seat := &w.Seats[i]
	if w.Sess == maxSess {
		return false
	}
	w.Sess++
	w.SessionOwner[w.Sess], w.SessionInc[w.Sess] = seat.Who, w.Nodes[seat.Node].Trying
	seat.Sess, seat.Asking = w.Sess, true
	return w.add(seat.Node, Cmd{Verb: attach, Sess: w.Sess, Name: seat.Wants})
}

// updateSeats updates a node's clients from its replica.
func (w *move) updateSeats(n uint8) {
	node := &w.Nodes[n]
	for i := range w.Seats {
		s := &w.Seats[i]
		if s.Who == 0 || s.Node != n || s.Sess == 0 || w.SessionInc[s.Sess] != node.Trying {
			continue
		}
		if s.Asking {
			s.Asking = false
			for _, c := range node.Out[:node.OutN] {
				s.Asking = s.Asking || (c.Sess == s.Sess && (c.Verb == attach || c.Verb == claim))
			}
		}
		k := node.Sees.On[s.Sess]
		switch {
		case k != 0 && !s.Asking:
			s.Attached, s.Has, s.Token, s.Wants = true, k, node.Sees.Name[k].Token, k
		case k == 0 && s.Attached:
			s.Attached = false // ended by the session limit: the client is told and does not ask again
			s.Wants = 0
		}
	}
}

// connect connects a client that wants a name.
func (w *move) connect(who, n, k uint8) {
	for i := range w.Seats {
		if w.Seats[i].Who == 0 {
			w.Seats[i] = Seat{Who: who, Node: n, Wants: k}
			w.takeSession(uint8(i))
			return
		}
	}
}

// hangUp disconnects a client, either on purpose or because the connection was lost. The command
// that ends its session follows every proposed Attach and Claim.
func (w *move) hangUp(i uint8, quit bool) {
	s := w.Seats[i]
	w.Seats[i] = Seat{}
	if s.Sess == 0 {
		return
	}
	if s.Asking && !s.Attached && !w.on(DetachFollows) {
		w.log("no Detach follows its Attach")
		return
	}
	c := Cmd{Verb: detach, Sess: s.Sess, Name: s.Has}
	if quit {
		c.Verb = release
	}
	w.add(s.Node, c)
}

// say posts a line. A line that was reported as unsent may be posted again.
func (w *move) say(i, line uint8) {
	s := w.Seats[i]
	w.Lines[line].Fate, w.Lines[line].Who = pending, s.Who
	w.add(s.Node, Cmd{Verb: post, Sess: s.Sess, Post: line, Token: s.Token})
}
