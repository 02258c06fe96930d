package demo

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

// parseOwners returns a node's answer for rows such as "alice A 1 held, bob B 2 grace". A row has the nickname, the
// owner, the fencing token and the state. The text "?" stands for no answer.
func parseOwners(node, rows string) ownerList {
	l := ownerList{node: node, answered: rows != "?"}
	for row := range strings.SplitSeq(rows, ",") {
		if f := strings.Fields(row); len(f) == 4 {
			l.nicks = append(l.nicks, listedNick{ownership{f[0], f[1], f[2]}, f[3]})
		}
	}
	return l
}

// parseAnswers returns the answers of n1, n2 and so on.
func parseAnswers(answers ...string) (lists []ownerList) {
	for i, rows := range answers {
		lists = append(lists, parseOwners(fmt.Sprint("n", i+1), rows))
	}
	return lists
}

// parseOwnerLog returns the events for rows such as "12 freed B grace over". A row has the index, the event, the owner
// and the cause.
func parseOwnerLog(rows []string) (log []ownerEvent) {
	for _, row := range rows {
		f := strings.Fields(row)
		e := ownerEvent{Event: f[1], Why: strings.Join(f[3:], " ")}
		e.Owner = f[2]
		fmt.Sscan(f[0], &e.Index)
		log = append(log, e)
	}
	return log
}

func TestChaosSaysWhatBecameOfNicknames(t *testing.T) {
	const (
		alice, bob = "alice A 1 held", "bob B 2 held"
		both       = alice + ", " + bob
		five       = both + ", c C 3 held, d D 4 held, e E 5 held"
		agree      = "All 3 nodes agree on the owners.\n"
		andAgree   = " through 9 faults, and all 3 nodes agree on the owners.\n"
		bobKept    = "bob kept the nickname" + andAgree
		bobWaits   = "The nickname bob is not in use now, and waits for its owner.\n"
		seeLog     = "To see the owner log: moniker admin nick history bob\n"
		bobChanged = "The nickname bob changed hands.\n" + seeLog
		bobUnknown = "The owner log does not show what became of the nickname bob.\n" + seeLog + agree
		notKnown   = "It is not known whether all nodes agree on the owners, because "
	)
	for _, c := range []struct {
		name          string
		before, after string
		answers       []string // each node's answer; by default, three nodes answer with after
		log           []string // of bob; the run begins after index 10
		changing      bool
		faults        int // 9 by default
		want          string
	}{
		{name: "no user", want: "No nickname had an owner before or after the chaos. Log in, and run chaos again.\n" + agree},
		{name: "one user", before: bob, after: bob, want: bobKept},
		{name: "two users", before: both, after: both, want: "alice and bob kept their nicknames" + andAgree},
		{name: "five users", before: five, after: five, want: "alice, bob, c, d and e kept their nicknames" + andAgree},
		{name: "six users", before: five + ", f F 6 held", after: five + ", f F 6 held", want: "alice, bob, c, d and 2 others kept their nicknames" + andAgree},
		{
			name: "one fault and five nodes", before: bob, answers: []string{bob, bob, bob, bob, bob}, faults: 1,
			want: "bob kept the nickname through 1 fault, and all 5 nodes agree on the owners.\n",
		},
		{name: "disconnected and back", before: bob, after: bob, log: []string{"5 claimed B", "11 grace B", "12 attached B"}, want: bobKept},
		{name: "disconnected", before: bob, after: "bob B 2 grace", log: []string{"5 claimed B", "11 grace B"}, want: bobKept + bobWaits},
		{name: "respelled", before: bob, after: "Bob B 2 held", want: "Bob kept the nickname" + andAgree},
		{name: "reserved and back", before: "bob B 2 reserved", after: "bob B 3 held", log: []string{"5 reserved B", "11 claimed B"}, want: bobKept},
		{name: "logged in", after: bob, log: []string{"11 claimed B"}, want: "The nickname bob was claimed during the chaos.\n" + agree},
		{
			name: "renamed", before: alice, after: "alice A 1 grace, bob A 2 held", log: []string{"11 claimed A /nick"},
			want: "alice kept the nickname" + andAgree + "The nickname bob was claimed during the chaos.\n" +
				"The nickname alice is not in use now, and waits for its owner.\n",
		},
		{name: "released", before: bob, log: []string{"5 claimed B", "11 freed B /quit"}, want: "The nickname bob was released, and is free.\n" + agree},
		{name: "expired", before: bob, log: []string{"5 claimed B", "11 freed B grace over"}, want: "The nickname bob expired, and is free.\n" + agree},
		{
			name: "expired and back", before: bob, after: "bob B 3 held", log: []string{"5 claimed B", "11 freed B grace over", "12 claimed B"},
			want: "The nickname bob became free, and its owner claimed it again.\n" + agree,
		},
		{
			name: "expired and taken", before: both, after: alice + ", bob M 3 held", log: []string{"5 claimed B", "11 freed B grace over", "12 claimed M"},
			want: "alice kept the nickname" + andAgree + bobChanged,
		},
		{
			name: "taken and back", before: bob, after: "bob B 4 held", log: []string{"5 claimed B", "11 freed B", "12 claimed M", "13 freed M", "14 claimed B"},
			want: bobChanged + agree,
		},
		{name: "taken without a log", before: bob, after: "bob M 2 held", want: bobChanged + agree},
		{name: "taken in an earlier run", before: bob, after: bob, log: []string{"5 claimed M", "10 freed M", "10 claimed B"}, want: bobKept},
		{name: "short log and the same token", before: bob, after: bob, log: []string{"90 attached B"}, want: bobKept},
		{name: "short log and a new token", before: bob, after: "bob B 9 held", log: []string{"90 claimed B"}, want: bobUnknown},
		{name: "short log of a new nickname", after: bob, log: []string{"90 attached B"}, want: bobUnknown},
		{name: "no log", before: bob, want: bobUnknown},
		{name: "gone without an entry", before: bob, log: []string{"5 claimed B", "11 grace B"}, want: bobUnknown},
		{
			name: "silent node", before: bob, answers: []string{"?", bob, bob},
			want: "bob kept the nickname through 9 faults.\n" + notKnown + "n1 did not answer.\n",
		},
		{name: "silent nodes", before: bob, answers: []string{"?", "?", "?"}, want: "It is not known what became of the nicknames, because no node answers.\n"},
		{name: "silent at the start", before: "?", after: bob, want: "It is not known what became of the nicknames, because n1 did not answer at the start.\n" + agree},
		{
			name: "other owner or token", before: bob, answers: []string{bob, "bob M 2 held", "bob B 3 held"},
			want: "The nodes disagree on the owners: n2 and n3 listed other owners than n1.\n",
		},
		{name: "silent node and disagreement", before: bob, answers: []string{"?", bob, ""}, want: "The nodes disagree on the owners: n3 listed other owners than n2.\n"},
		{name: "left between two answers", before: bob, answers: []string{bob, bob, "bob B 2 grace"}, want: bobKept},
		{
			name: "owners keep changing", before: bob, answers: []string{bob, both, both}, changing: true,
			want: "bob kept the nickname through 9 faults.\n" + notKnown + "the owners keep changing.\n",
		},
	} {
		if c.answers == nil {
			c.answers = []string{c.after, c.after, c.after}
		}
		s := ownerSurvey{
			before: parseOwners("n1", c.before), startIndex: 10, after: parseAnswers(c.answers...), changing: c.changing,
			logs: map[string][]ownerEvent{"bob": parseOwnerLog(c.log)},
		}
		if got := describeOwners(s, cmp.Or(c.faults, 9)); got != c.want {
			t.Errorf("%s: got\n%swant\n%s", c.name, got, c.want)
		}
	}
}

func TestOnlyARepeatedDifferenceIsADisagreement(t *testing.T) {
	for _, c := range []struct {
		name         string
		tokens       [][2]int // the token of bob on n1 and n2 at each reading
		wantChanging bool
	}{
		{"agreement", [][2]int{{1, 1}}, false},
		{"claim between two answers", [][2]int{{1, 2}, {2, 2}}, false},
		{"disagreement", [][2]int{{1, 2}, {1, 2}}, false},
		{"endless claims", [][2]int{{1, 2}, {2, 3}, {3, 4}, {4, 5}, {5, 6}}, true},
	} {
		readings := 0
		_, changing := readUntilSettled(func() []ownerList {
			tokens := c.tokens[min(readings, len(c.tokens)-1)]
			readings++
			return parseAnswers(fmt.Sprintf("bob B %d held", tokens[0]), fmt.Sprintf("bob B %d held", tokens[1]))
		})
		if readings != len(c.tokens) || changing != c.wantChanging {
			t.Errorf("%s: %d readings, changing %t; want %d, %t", c.name, readings, changing, len(c.tokens), c.wantChanging)
		}
	}
}
