package model

import (
	"fmt"
	"strings"
)

// log appends a description of an effect to the trace. In format, %n is a node, %i an incarnation, %s a session, %w a
// user, %k a nickname, %v a command kind and %d a number.
func (w *transition) log(format string, args ...uint8) {
	if w.trace == nil {
		return
	}
	*w.trace = append(*w.trace, w.formatText(format, args...))
}

func (w *transition) formatText(format string, args ...uint8) string {
	var b strings.Builder
	for {
		before, after, found := strings.Cut(format, "%")
		b.WriteString(before)
		if !found {
			return b.String()
		}
		b.WriteString(w.formatValue(after[0], args[0]))
		format, args = after[1:], args[1:]
	}
}

func (w *transition) formatValue(kind byte, v uint8) string {
	switch kind {
	case 'n':
		return fmt.Sprint("n", v+1)
	case 'i':
		return fmt.Sprintf("n%d#%d", w.NodeOfInc[v]+1, v)
	case 's':
		return fmt.Sprint("s", v)
	case 'w':
		return [...]string{"no user", "alice", "bob"}[v]
	case 'k':
		return [...]string{"nothing", "*sun*", "*moon*"}[v]
	case 'v':
		return [...]string{"nothing", "Renew", "Register", "Attach", "Claim", "Post", "Detach", "Release", "Set", "LeaderStart"}[v]
	}
	return fmt.Sprint(v)
}

func (w *transition) describeCommand(c Cmd) string {
	switch c.Kind {
	case renew:
		return w.formatText("%i's Renew %d", c.Inc, c.Num)
	case register:
		return w.formatText("Register of %i, which replaces %i", c.Inc, c.Token)
	case set:
		return "a new setting"
	case attach, claim:
		return w.formatText("%i's number %d, %v of %s to %k", c.Inc, c.Num, uint8(c.Kind), c.Sess, c.Name)
	case post:
		return w.formatText("%i's number %d, line %d", c.Inc, c.Num, c.Post)
	}
	return w.formatText("%i's number %d, %v of %s", c.Inc, c.Num, uint8(c.Kind), c.Sess)
}

// describeMove returns a description of a move. It must be called before the move is applied.
func (w *transition) describeMove(m Move) string {
	who := func() string { return w.formatText("%w on %n", w.Seats[m.A].Who, w.Seats[m.A].Node) }
	switch m.Kind {
	case passTime:
		return "a second passes"
	case elect:
		return w.formatText("%n is elected, term %d", m.A, w.Term+1)
	case sendCommand:
		return w.formatText("%n sends ", m.A) + w.describeCommand(w.Nodes[m.A].Out[m.B])
	case sendRenew:
		return w.formatText("%n sends Renew %d", m.A, w.Nodes[m.A].Counter+1)
	case sendRegister:
		return w.formatText("%n sends Register of %i", m.A, w.Nodes[m.A].Incarnation)
	case deliver:
		return "the leader receives " + w.describeCommand(w.Net[m.A])
	case duplicate:
		return "the leader receives a copy of " + w.describeCommand(w.Net[m.A])
	case lose:
		return "lost on the way: " + w.describeCommand(w.Net[m.A])
	case connect:
		return w.formatText("%w connects to %n and wants to be %k", m.A, m.B, m.C)
	case hangUp:
		return "the connection is lost: " + who()
	case quit:
		return "/quit by " + who()
	case changeNick:
		return w.formatText("/nick %k by ", m.B) + who()
	case postMessage:
		return w.formatText("line %d is typed by ", m.B) + who()
	case retryPost:
		return w.formatText("line %d is typed again by ", m.B) + who()
	}
	return w.describeSimpleMove(m)
}

// describeSimpleMove returns a description of a move whose only operand, if any, is a node.
func (w *transition) describeSimpleMove(m Move) string {
	leader := w.Leader.Node
	switch m.Kind {
	case barrier:
		return w.formatText("%n has applied all entries", leader)
	case lateLeaderStart:
		return w.formatText("%n proposes LeaderStart", leader)
	case propose, tickAlone:
		return w.formatText("%n proposes an entry", leader)
	case commit:
		return "an entry is committed"
	case lateAppend:
		return w.formatText("raft on %n appends an entry of an earlier term", leader)
	case drift:
		return w.formatText("%n's clock has gained a second", leader)
	case changeSettings:
		return "an operator changes ttl and grace"
	case stallRaft:
		return "raft is stuck: nothing is committed"
	case resumeRaft:
		return "raft continues"
	}
	node := map[MoveKind]string{
		apply: "%n applies what it has missed", resume: "%n is resumed", wake: "%n's machine wakes", restart: "%n restarts",
		heal: "%n is connected again", suspend: "%n is suspended", sleep: "%n's machine falls asleep", crash: "%n crashes",
		partition: "%n is cut off", jumpWallClock: "%n's wall clock jumps ahead", abandonIncarnation: "%n expects that its lease is over",
	}
	return w.formatText(node[m.Kind], m.A)
}

// FormatTrace replays the moves from the initial state and returns a readable trace. Each line shows the real time,
// the cluster time, the move and its effects.
func (c *Config) FormatTrace(moves []Move) string {
	var b strings.Builder
	s := c.InitialState()
	fmt.Fprintf(&b, "ttl %d, grace %d; n1 leads", c.TTL[0], c.Grace[0])
	if c.StartWithSession {
		b.WriteString("; alice is *sun* with s1 on n2, token 1")
	}
	b.WriteString("\n  at  cluster\n")
	for _, m := range moves {
		at := s.Real
		w := &transition{State: &s, cfg: c}
		line := w.describeMove(m)
		var effects []string
		violation := c.ApplyMove(&s, m, &effects)
		if len(effects) > 0 {
			line += " -> " + strings.Join(effects, "; ")
		}
		fmt.Fprintf(&b, "%4d  %7d  %s\n", at, s.Committed.Now, line)
		if violation != "" {
			fmt.Fprintf(&b, "BROKEN  %s\n", violation)
		}
	}
	return b.String()
}
