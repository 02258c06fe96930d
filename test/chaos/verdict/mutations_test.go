package verdict

import (
	"slices"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/support/ledger"
)

func violatingMutations() []runMutation {
	return []runMutation{
		{ledger.Kept, "an export lacks a message", func(r *record.Run) { r.Archives.Looks[0].Texts = r.Archives.Looks[0].Texts[:9] }},
		{ledger.Kept, "the lobby's export lacks a post of a client", func(r *record.Run) {
			r.Archives.Looks = append(r.Archives.Looks,
				ledger.Observation{Span: ledger.Span{From: int64(secs(5)), To: int64(secs(6))}, Place: "#lobby", Complete: true, Texts: []string{"a1"}})
		}},
		{ledger.Kept, "an archive stays incomplete", func(r *record.Run) { r.Archives.Incomplete = []string{"n2"} }},
		{ledger.Erased, "an export has the text before an edit", func(r *record.Run) { r.Archives.Looks[0].Texts[0] = "old" }},
		{ledger.Erased, "a file has an erased text", func(r *record.Run) { r.Archives.Traces = []string{"n2/raft.db"} }},
		{"The log covers what is applied", "a log stays short", func(r *record.Run) { shortenLog(r, 10, 11, 12) }},
		{"Elections are bounded", "three elections in a healthy majority", func(r *record.Run) {
			r.Faults[0].Steady = record.SteadyPeriod{From: secs(31), To: secs(35), Elections: 3}
			r.Faults = append(r.Faults, r.Faults[0]) // the repetition
		}},
		{"Status is true", "the status passes twice while a voter accepts no line", func(r *record.Run) {
			r.Probes[0] = record.StatusProbe{First: probeRoundWithWrongStatus(), Second: probeRoundWithWrongStatus()}
		}},
		{"One owner", "a second owner while the first talks", func(r *record.Run) {
			findOp(r, 2, record.Claim, "nova", record.Refused).Outcome = record.OK
		}},
		{"One owner", "a look that sees somebody who never had it", func(r *record.Run) {
			findOp(r, 0, record.Read, "nova", record.OK).Owner = bob
		}},
		{"One owner", "a token that changes under one owner", func(r *record.Run) {
			o := *findOp(r, 0, record.Read, "nova", record.OK)
			o.Call, o.Return, o.Token = secs(2.9), secs(2.95), "6"
			r.Ops = append(r.Ops, o)
		}},
		{"One owner", "a new grant with a smaller token", func(r *record.Run) {
			findOp(r, 2, record.Claim, "nova", record.OK)
			for i := range r.Ops {
				if r.Ops[i].Token == "9" {
					r.Ops[i].Token = "4"
				}
			}
		}},
		{"One owner", "an owner refused her own name", func(r *record.Run) {
			o := *findOp(r, 1, record.Claim, "alice", record.OK)
			o.Call, o.Return, o.Outcome, o.Session = secs(29.2), secs(29.3), record.Refused, 9
			o.ID = 1000
			r.Ops = append(r.Ops, o)
		}},
		{"One owner", "still another's after it was left", func(r *record.Run) {
			// bob releases nova at 45 s, but a read at 51 s still shows him as the owner.
			r.Faults = r.Faults[:1]
			o := &r.Ops[len(r.Ops)-1]
			o.Owner, o.State, o.Token = bob, "held", "9"
		}},
		{"One owner", "a post under a name that has moved on", func(r *record.Run) {
			o := *findPost(r, "a1")
			o.Call, o.Return, o.Text = secs(23.4), secs(23.5), "a9"
			r.Ops = append(r.Ops, o)
			d := findOp(r, 1, record.Drop, "nova", record.OK)
			d.Call, d.Return, d.LastAcked = secs(24), secs(50), secs(23.4)
		}},
		{"Never early", "a lease that ends in its grace", func(r *record.Run) {
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 15.3, 15.4)
		}},
		{"Never early", "a lease that ends before the silence", func(r *record.Run) {
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 9.3, 9.4)
		}},
		{"Never early", "an unknown claim of a thief's in between", func(r *record.Run) {
			o := *findOp(r, 2, record.Claim, "nova", record.OK)
			o.Call, o.Return, o.Outcome, o.Session, o.ID = secs(5.1), 0, record.Unknown, 77, 1000
			r.Ops = append(r.Ops, o)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 9.3, 9.4)
		}},
		{"Never early", "an unknown claim of the owner's in between", func(r *record.Run) {
			o := *findOp(r, 1, record.Claim, "nova", record.OK)
			o.Call, o.Return, o.Outcome, o.Session, o.ID = secs(3.5), 0, record.Unknown, 77, 1000
			d := *findOp(r, 1, record.Drop, "nova", record.OK)
			d.Call, d.Return, d.Session, d.ID, d.Reason, d.LastAcked = secs(3.6), secs(3.7), 77, 1001, record.Closed, 0
			r.Ops = append(r.Ops, o, d)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 9.3, 9.4)
		}},
		{"Never early", "grace told while she talks", func(r *record.Run) {
			findOp(r, 2, record.Claim, "nova", record.Refused).State = "grace"
		}},
		{"Never early", "half of the grace after a stop", func(r *record.Run) {
			recordNodeRestart(r, 8, 5.5, "stopped", 8.2)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 8, 8.1)
		}},
		{"Never early", "half of the grace after a kill and a start", func(r *record.Run) {
			recordNodeRestart(r, 5.2, 0, "killed", 6.2)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 8.7, 8.8)
		}},
		{"Never early", "the grace after a kill, and before it can have begun", func(r *record.Run) {
			recordNodeRestart(r, 5.2, 0, "killed", 6.2)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 10.3, 10.4)
		}},
		{"Never early", "a kill without another start", func(r *record.Run) {
			recordNodeRestart(r, 5.2, 0, "killed", 30)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 10.6, 10.7)
		}},
		{"Never early", "half of the grace after she spoke on a node that ended by itself", func(r *record.Run) {
			recordNodeRestart(r, 6, 0, "itself", 6.2)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 5.5, 5.6)
		}},
		{"Never late", "a name kept for a login without an answer, of whose connection nobody ever heard", func(r *record.Run) {
			login := *findOp(r, 1, record.Claim, "nova", record.OK)
			login.ID, login.Session, login.Name, login.Call, login.Return, login.Outcome = 1000, 77, "vega", secs(6), 0, record.Unknown
			lost := *findOp(r, 1, record.Drop, "alice", record.OK)
			lost.ID, lost.Session, lost.Name, lost.Call, lost.Return, lost.Reason, lost.LastAcked = 1001, 77, "vega", 0, secs(6.5), record.Ended, 0
			read := *findOp(r, 0, record.Read, "nova", record.OK)
			read.ID, read.Name, read.Call, read.Return, read.Token = 1002, "vega", secs(28), secs(28.1), "7"
			r.Ops = append(r.Ops, login, lost, read)
		}},
		{"Never late", "a name in grace for ever", func(r *record.Run) {
			o := *findOp(r, 2, record.Claim, "nova", record.Refused)
			o.Call, o.Return, o.State, o.Session = secs(26), secs(26.1), "grace", 9
			r.Ops = append(r.Ops, o)
			r.Ops = slices.DeleteFunc(r.Ops, func(o record.Op) bool {
				return o.Name == "nova" && o.Client != 1 && o.Call > secs(20) && o.Call < secs(26)
			})
			r.Ops = slices.DeleteFunc(r.Ops, func(o record.Op) bool { return o.Session == 5 && o.Client == 2 })
		}},
		{"Never late", "held long after the session died", func(r *record.Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Session == 4 && o.Client == 2 {
					setOpTimes(o, 18, 18.1)
					o.State = "held"
				}
			}
		}},
		{"The owner returns at once", "an owner who waits", func(r *record.Run) {
			for i := range r.Ops {
				if o := &r.Ops[i]; o.Client == 1 && o.Session == 3 && o.Kind == record.Claim {
					o.Call, o.Began, o.Return = secs(20.8), secs(20.7), secs(24)
				}
			}
		}},
		{"The owner returns at once", "an owner told that it is hers", func(r *record.Run) {
			findOp(r, 2, record.Claim, "nova", record.Refused).Owner = bob
		}},
		{"Fenced", "a post long after its session ended", func(r *record.Run) {
			o := *findPost(r, "a1")
			o.Session, o.Call, o.Return, o.Text, o.Outcome = 2, secs(20.4), 0, "a7", record.Unknown
			r.Ops = append(r.Ops, o)
			for _, session := range []int{2, 5} {
				r.Lines = append(r.Lines, record.ScreenMessage{Client: 2, Session: session, At: secs(62), Place: "#lobby", From: "alice", Text: "a7", RoomEntries: 1})
			}
		}},
		{"Fenced", "a ghost that speaks for a name that is another's", func(r *record.Run) { addDelayedPost(r, 1) }},
		{"Fenced", "a ghost whose successor no read has seen", func(r *record.Run) {
			addDelayedPost(r, 1)
			r.Ops = slices.DeleteFunc(r.Ops, func(op record.Op) bool { return op.Kind == record.Read })
			r.Lines[findScreenMessageIndex(r, 2, 5, "a8")].At = secs(23.2)
		}},
		{"Tokens only grow", "a token of two names", func(r *record.Run) {
			findOp(r, 0, record.Read, "bob", record.OK).Token = "5"
		}},
		{"Tokens only grow", "a later grant with a smaller token", func(r *record.Run) {
			for i := range r.Ops {
				if r.Ops[i].Token == "9" {
					r.Ops[i].Token = "3"
				}
			}
		}},
		{"Tokens only grow", "a token that repeats", func(r *record.Run) {
			for i := range r.Ops {
				if r.Ops[i].Token == "9" {
					r.Ops[i].Token = "5"
				}
			}
		}},
		{"One order", "two lines swapped on one screen", func(r *record.Run) {
			i, j := findScreenMessageIndex(r, 2, 5, "b4"), findScreenMessageIndex(r, 2, 5, "a2")
			r.Lines[i].Text, r.Lines[j].Text = "a2", "b4"
		}},
		{"One order", "two lines swapped in the final history", func(r *record.Run) {
			r.End.History[1], r.End.History[2] = r.End.History[2], r.End.History[1]
		}},
		{"No gap, no repeat", "a line lost on one screen", func(r *record.Run) {
			i := findScreenMessageIndex(r, 2, 5, "a2")
			r.Lines = slices.Delete(r.Lines, i, i+1)
		}},
		{"No gap, no repeat", "a line doubled on one screen", func(r *record.Run) {
			l := r.Lines[findScreenMessageIndex(r, 2, 5, "a2")]
			r.Lines = append(r.Lines, l)
		}},
		{"No gap, no repeat", "a line lost on return", func(r *record.Run) {
			i := findScreenMessageIndex(r, 1, 4, "a1")
			r.Lines = slices.Delete(r.Lines, i, i+1)
		}},
		{"No gap, no repeat", "a line taken for read", func(r *record.Run) {
			for _, session := range []int{2, 3} {
				r.Lines[findScreenMessageIndex(r, 1, session, "b3")].BelowMarker = true
				r.Lines[findScreenMessageIndex(r, 1, session, "b2")].BelowMarker = false
			}
			for i := range r.Lines {
				if l := &r.Lines[i]; l.Client == 1 && l.Session < 4 && l.Text == "b1" && !l.IsHistory {
					r.Lines = slices.Delete(r.Lines, i, i+1)
					break
				}
			}
		}},
		{"Exactly once", "a line twice in the final history", func(r *record.Run) {
			r.End.History = append(r.End.History, r.End.History[3])
		}},
		{"Exactly once", "a refused line that was said", func(r *record.Run) { findPost(r, "b3").Outcome = record.Refused }},
		{"Acknowledged is kept", "an accepted line that is gone", func(r *record.Run) {
			r.End.History = slices.Delete(r.End.History, 3, 4)
		}},
		{"Acknowledged is kept", "the last accepted line is gone", func(r *record.Run) {
			r.End.History = r.End.History[:len(r.End.History)-1]
		}},
		{"Whose words", "a line under another's name", func(r *record.Run) { r.Lines[findScreenMessageIndex(r, 2, 2, "a2")].From = "bob" }},
		{"Whose words", "a private line read by a third", func(r *record.Run) {
			r.Ops = append(r.Ops, record.Op{Client: 3, Session: 1, Identity: "SHA256:carol", Kind: record.Claim, Name: "carol", Call: secs(1), Return: secs(1.1), Outcome: record.OK})
			l := r.Lines[findScreenMessageIndex(r, 1, 2, "b2")]
			l.Client, l.Session = 3, 1
			r.Lines = append(r.Lines, l)
		}},
		{"Whose words", "a line in another room", func(r *record.Run) { r.Lines[findScreenMessageIndex(r, 2, 2, "a2")].Place = "#ops" }},
		{"Whose words", "a line that nobody said", func(r *record.Run) { r.Lines[findScreenMessageIndex(r, 2, 2, "a2")].Text = "x9" }},
		{"Available", "nothing for too long after a death", func(r *record.Run) {
			setOpTimes(findAliceReconnect(r), 30.5, 36.9)
			setOpTimes(findPost(r, "a3"), 36.9, 37)
			r.Ops = slices.DeleteFunc(r.Ops, func(o record.Op) bool { return o.Text == "b5" })
		}},
		{"Available", "nothing ever again", func(r *record.Run) {
			r.Ops = slices.DeleteFunc(r.Ops, func(o record.Op) bool { return needsLogEntry(o) && o.Call > secs(30) })
		}},
		{"Available", "nothing for too long, with a fault after it", func(r *record.Run) {
			setOpTimes(findAliceReconnect(r), 30.5, 36.1)
			setOpTimes(findPost(r, "a3"), 36.1, 36.2)
			r.Faults = append(r.Faults, record.Fault{Kind: "kill-one", What: "n2 is killed", Node: []string{"n2"}, From: secs(36), To: secs(41)})
		}},
		{"Nobody waits for anybody", "a post that waits", func(r *record.Run) { setOpTimes(findPost(r, "b3"), 16, 19.5) }},
		{"No crowd hurts the cluster", "an election", func(r *record.Run) {
			crowd := record.Fault{Kind: "crowd-rush", From: secs(10), To: secs(12), Impact: record.CrowdImpact{Elections: 1}}
			r.Faults = append(r.Faults, crowd, crowd) // and its repetition
		}},
		{"No crowd hurts the cluster", "a node that becomes read-only", func(r *record.Run) {
			r.Faults = append(r.Faults, record.Fault{Kind: "crowd-graces", From: secs(10), To: secs(12), Impact: record.CrowdImpact{ReadOnly: []string{"n1"}}})
		}},
		{"One log, one state", "a digest that differs", func(r *record.Run) { r.End.Digest["n3"] = "e" }},
		{"One log, one state", "a replica that is behind", func(r *record.Run) { r.End.Applied["n3"]-- }},
		{"It comes back", "a node that stays away", func(r *record.Run) { r.End.NotRecovered = "n2 reaches no leader" }},
		{"A majority makes progress", "no command while the leader stays dead", func(r *record.Run) { r.ProgressChecks[0].Took = nil }},
		{"A majority makes progress", "one node of the majority stays read-only", func(r *record.Run) { delete(r.ProgressChecks[0].Took, "n3") }},
		{"A majority makes progress", "a command that is accepted too late", func(r *record.Run) { r.ProgressChecks[0].Took["n2"] = secs(31) }},
		{"One configuration", "a node that goes back to older voters for a while", func(r *record.Run) { modifyNodeViews(r, "n3", 10, 16, setTwoVoters) }},
		{"One configuration", "a node whose voters are not those in its folder", func(r *record.Run) {
			r.End.Views["n3"] = record.NodeView{Applied: 900, Voters: []string{"n1", "n2"}}
		}},
		{"One configuration", "a snapshot that lacks a change of members", func(r *record.Run) {
			r.End.Configurations["n3"] = []record.Configuration{voterConfiguration(1, 800, "n1", "n2")}
			delete(r.End.Views, "n3")
		}},
		{"One configuration", "a snapshot that contradicts the node's own log", func(r *record.Run) {
			r.End.Configurations = map[string][]record.Configuration{"n3": append(r.End.Configurations["n3"], voterConfiguration(1, 800, "n1", "n2"))}
		}},
		{"One configuration", "another address at the same entry", func(r *record.Run) { r.End.Configurations["n2"][1].Servers[0].Address = "n1:7202" }},
		{"Everything is bounded", "a session that stays", func(r *record.Run) { r.End.Sessions["n2"] = 1 }},
		{"Everything is bounded", "a name that stays held", func(r *record.Run) { r.End.Held = []string{"nova"} }},
		{"Everything is bounded", "files that stay open", func(r *record.Run) { r.Samples[69].Files["n2"] = 100 }},
		{"Everything is bounded", "goroutines that stay", func(r *record.Run) { r.Samples[69].Goroutines["n2"] = 300 }},
		{"No panic, no race", "a panic", func(r *record.Run) { r.End.Logs = []string{"n1: panic: no"} }},
	}
}

// legalMutations returns changes to exampleRun after which the run is unusual but still correct.
func legalMutations() []runMutation {
	return []runMutation{
		{"configuration", "a node misses both the join and the removal of another", func(r *record.Run) {
			modifyNodeViews(r, "n3", 10, 14, func(v *record.NodeView) { v.Applied = 90 })
			joined := []string{"n1", "n2", "n3", "n4"}
			for _, n := range []string{"n1", "n2"} {
				modifyNodeViews(r, n, 10, 14, func(v *record.NodeView) { v.Voters = joined })
			}
			for _, s := range r.Samples[10:16] {
				s.Views["n4"] = record.NodeView{Applied: min(s.Views["n1"].Applied, 130), Voters: joined}
			}
		}},
		{"indexes", "samples meet the installation of snapshots", func(r *record.Run) { shortenLog(r, 10, 11, 13) }},
		{"elections", "one election with a split vote", func(r *record.Run) {
			r.Faults[0].Steady = record.SteadyPeriod{From: secs(31), To: secs(35), Elections: 2}
			r.Faults = append(r.Faults, r.Faults[0])
		}},
		{"status", "the status notices the fault in the second round", func(r *record.Run) { r.Probes[0].First = probeRoundWithWrongStatus() }},
		{"status", "the voter serves in the second round", func(r *record.Run) {
			r.Probes[0] = record.StatusProbe{First: probeRoundWithWrongStatus(), Second: record.ProbeRound{Passed: []string{"n1"}}}
		}},
		{"order", "what came in private meanwhile stands below what is read", func(r *record.Run) {
			i := findScreenMessageIndex(r, 1, 3, "b2")
			r.Lines[i], r.Lines[i+1] = r.Lines[i+1], r.Lines[i]
		}},
		{"gaps", "a line again in the list of messages for the user", func(r *record.Run) {
			l := r.Lines[findScreenMessageIndex(r, 2, 5, "a2")]
			l.IsHistory, l.InMentionList = true, true
			r.Lines = append(r.Lines, l)
		}},
		{"gaps", "one's own line, accepted when its author was gone", func(r *record.Run) {
			for i := range r.Lines {
				if l := &r.Lines[i]; l.Client == 1 && l.Text == "a2" && !l.IsHistory {
					r.Lines = slices.Delete(r.Lines, i, i+1)
					break
				}
			}
			i := findScreenMessageIndex(r, 1, 4, "a2")
			r.Lines[i].BelowMarker = false
			r.Lines[findScreenMessageIndex(r, 1, 4, "b4")].BelowMarker = true // makes the screen have an unread marker
		}},
		{"available", "no time to recover: one is killed and the next", func(r *record.Run) {
			setOpTimes(findAliceReconnect(r), 30.5, 36.1)
			setOpTimes(findPost(r, "a3"), 36.1, 36.2)
			for i, node := range []string{"n2", "n1", "n3"} {
				from := 32.5 + float64(i)*1.5
				r.Faults = append(r.Faults, record.Fault{Kind: "kill-one", What: node + " is killed", Node: []string{node}, From: secs(from), To: secs(from + 0.1)})
			}
		}},
		{"late", "cluster time stood still", func(r *record.Run) {
			// There is no leader from 6 s to 14 s, which extends the keepalive timeout and the grace period.
			for i := 6; i < 14; i++ {
				r.Samples[i].Leader, r.Samples[i].Accepted = "", 0
			}
			r.Ops = slices.DeleteFunc(r.Ops, func(o record.Op) bool { return o.Client == 2 && o.Session == 5 || o.Token == "9" })
			r.Lines = slices.DeleteFunc(r.Lines, func(l record.ScreenMessage) bool { return l.Text == "b4" || l.Text == "b5" || l.Session == 5 })
			r.End.History = slices.DeleteFunc(r.End.History, func(l record.ScreenMessage) bool { return l.Text == "b4" || l.Text == "b5" })
			o := *findOp(r, 2, record.Claim, "nova", record.Refused)
			o.Call, o.Return, o.State, o.Session = secs(28), secs(28.1), "grace", 9
			r.Ops = append(r.Ops, o)
		}},
		{"one", "an unknown claim that was done", func(r *record.Run) {
			o := findOp(r, 2, record.Claim, "nova", record.OK)
			o.Outcome, o.Return = record.Unknown, 0
		}},
		{"one", "an unknown claim that was not done", func(r *record.Run) {
			o := *findOp(r, 2, record.Claim, "nova", record.OK)
			o.Call, o.Return, o.Outcome, o.Session, o.ID = secs(5.1), 0, record.Unknown, 77, 1000
			r.Ops = append(r.Ops, o)
		}},
		{"early", "its node was started anew", func(r *record.Run) {
			recordNodeRestart(r, 5.2, 0, "killed", 6.2)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 11.3, 11.4)
			r.Ops = slices.DeleteFunc(r.Ops, func(o record.Op) bool { return o.State == "grace" })
		}},
		{"early", "its node was stopped, and took its time", func(r *record.Run) {
			recordNodeRestart(r, 8, 5.5, "stopped", 8.2)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 10.6, 10.7)
		}},
		{"early", "its node was stopped, and had her answered once more", func(r *record.Run) {
			recordNodeRestart(r, 8, 5.5, "stopped", 8.2)
			setAliceDisconnect(r, record.Ended, 7.9, 7.8)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 10.6, 10.7)
		}},
		{"early", "its node was stopped before she closed", func(r *record.Run) {
			recordNodeRestart(r, 8, 5.5, "stopped", 8.2)
			setAliceDisconnect(r, record.Closed, 7.9, 4.5)
			o := findPost(r, "a1") // move the post later, so that a keepalive timeout cannot explain the loss of the nickname
			setOpTimes(o, 5.4, 5.45)
			r.Lines[findScreenMessageIndex(r, 1, 1, "a1")].At, r.Lines[findScreenMessageIndex(r, 2, 2, "a1")].At = secs(5.5), secs(5.5)
			setOpTimes(findPost(r, "b1"), 5.6, 5.7)
			r.Lines[findScreenMessageIndex(r, 1, 1, "b1")].At, r.Lines[findScreenMessageIndex(r, 2, 2, "b1")].At = secs(5.7), secs(5.7)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 10.6, 10.7)
		}},
		{"early", "its node ended by itself", func(r *record.Run) {
			recordNodeRestart(r, 6, 0, "itself", 6.2)
			setOpTimes(findOp(r, 2, record.Claim, "nova", record.OK), 10.6, 10.7)
		}},
		{"fenced", "said before the name moved on, and seen after it", func(r *record.Run) { addDelayedPost(r, 0) }},
		{"gap", "skipped, and told so", func(r *record.Run) {
			i := findScreenMessageIndex(r, 2, 5, "a2")
			r.Skips = append(r.Skips, record.SkipNotice{Client: 2, Session: 5, At: r.Lines[i].At, Count: 1})
			r.Lines = slices.Delete(r.Lines, i, i+1)
		}},
		{"gap", "a return to the lobby repeats nothing", func(r *record.Run) {
			r.Lines[findScreenMessageIndex(r, 2, 2, "b5")].RoomEntries = 2
		}},
		{"progress", "no fault demands it", func(r *record.Run) { r.ProgressChecks = nil }},
		{"configuration", "a change in flight", func(r *record.Run) { modifyNodeViews(r, "n3", 10, 14, setTwoVoters) }},
		{"configuration", "a node that is behind", func(r *record.Run) {
			modifyNodeViews(r, "n3", 10, 40, func(v *record.NodeView) { setTwoVoters(v); v.Applied /= 4 })
		}},
		{"configuration", "a change that is not committed", func(r *record.Run) {
			modifyNodeViews(r, "n3", 10, 40, setTwoVoters)
			for _, n := range []string{"n1", "n2", "n3"} {
				modifyNodeViews(r, n, 10, 40, func(v *record.NodeView) { v.Applied = 100 })
			}
		}},
		{"configuration", "a folder with only a snapshot", func(r *record.Run) {
			r.End.Configurations["n3"] = []record.Configuration{voterConfiguration(5, 800, "n1", "n2", "n3")}
		}},
		{"kept", "evicted from the beginning", func(r *record.Run) { r.End.History = r.End.History[2:] }},
		{"available", "posts are few", func(r *record.Run) { r.Took = 60 * time.Second }},
	}
}

// recordNodeRestart adds an exit and a later restart of alice's first node to the record. It removes the refused
// claims of the nickname nova that would contradict the restart.
func recordNodeRestart(r *record.Run, to, stopRequested float64, how string, restart float64) {
	r.Lifetimes = []record.ProcessLifetime{
		{Node: "n1", To: secs(to), StopRequested: secs(stopRequested), End: how},
		{Node: "n1", From: secs(restart)}, {Node: "n2"}, {Node: "n3"},
	}
	r.Ops = slices.DeleteFunc(r.Ops, func(o record.Op) bool {
		return o.Kind == record.Claim && o.Outcome == record.Refused && o.Call > secs(5) && o.Name == "nova"
	})
}

// setAliceDisconnect changes how and when alice's session under the nickname nova ended.
func setAliceDisconnect(r *record.Run, reason string, call, lastAcked float64) {
	d := findOp(r, 1, record.Drop, "nova", record.OK)
	d.Reason, d.Call, d.Return, d.LastAcked = reason, secs(call), secs(call+0.1), secs(lastAcked)
}

// addDelayedPost adds a message that alice sends under the nickname nova at 4.9 s, but that first appears at 29.5 s.
// From 22 s to 43 s bob owns the nickname, and he posts the message "b4" during that time. Her message is placed
// before "b4" if offset is 0, and after "b4" if offset is 1.
func addDelayedPost(r *record.Run, offset int) {
	o := *findPost(r, "a1")
	o.ID, o.Call, o.Return, o.Text, o.Outcome = 1000, secs(4.9), 0, "a8", record.Unknown
	read := *findOp(r, 0, record.Read, "nova", record.OK)
	read.ID, read.Call, read.Return, read.Owner, read.Token = 1001, secs(43), secs(43.1), bob, "9"
	r.Ops = append(r.Ops, o, read)
	for _, lines := range []*[]record.ScreenMessage{&r.Lines, &r.End.History} {
		for i := 0; i < len(*lines); i++ {
			if l := (*lines)[i]; l.Text == "b4" {
				l.Text, l.From = "a8", "nova"
				l.At = max(l.At, secs(29.5))
				*lines = slices.Insert(*lines, i+offset, l)
				i++
			}
		}
	}
}
