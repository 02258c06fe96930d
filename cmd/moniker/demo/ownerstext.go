package demo

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/text/render"
)

// maxListedNicks is the longest list of nicknames that a sentence shows in full.
const maxListedNicks = 5

// outcome is what became of a nickname during a chaos run.
type outcome byte

const (
	kept outcome = iota
	claimed
	released
	expired
	reclaimed
	changedHands
	unknown
	numOutcomes
)

// outcomeTexts has the sentence for one nickname, and the sentence for several.
var outcomeTexts = [numOutcomes][2]string{
	kept:         {"%s kept the nickname", "%s kept their nicknames"},
	claimed:      {"The nickname %s was claimed during the chaos.", "The nicknames %s were claimed during the chaos."},
	released:     {"The nickname %s was released, and is free.", "The nicknames %s were released, and are free."},
	expired:      {"The nickname %s expired, and is free.", "The nicknames %s expired, and are free."},
	reclaimed:    {"The nickname %s became free, and its owner claimed it again.", "The nicknames %s became free, and their owners claimed them again."},
	changedHands: {"The nickname %s changed hands.", "The nicknames %s changed hands."},
	unknown:      {"The owner log does not show what became of the nickname %s.", "The owner log does not show what became of the nicknames %s."},
}

var unusedTexts = [2]string{
	"The nickname %s is not in use now, and waits for its owner.", "The nicknames %s are not in use now, and wait for their owners.",
}

// describeOwners returns the lines that say what became of the nicknames in a chaos run with the given number of
// faults, and whether the nodes agree on the owners.
func describeOwners(s ownerSurvey, faults int) string {
	first := firstAnswer(s.after)
	if first < 0 {
		return "It is not known what became of the nicknames, because no node answers.\n"
	}
	agreement, agree := describeAgreement(s)
	if len(dissenters(s.after)) > 0 && !s.changing {
		return agreement + "\n"
	}
	if !s.before.answered {
		return fmt.Sprintf("It is not known what became of the nicknames, because %s did not answer at the start.\n%s\n", s.before.node, agreement)
	}
	nicks, unused := groupByOutcome(s, s.after[first])
	var lines []string
	if len(nicks[kept]) > 0 {
		line := formatNicks(outcomeTexts[kept], nicks[kept]) + " through " + render.Plural(faults, "fault")
		if agree {
			line += fmt.Sprintf(", and all %d nodes agree on the owners", len(s.after))
		}
		lines = append(lines, line+".")
	}
	for o := kept + 1; o < numOutcomes; o++ {
		if len(nicks[o]) > 0 {
			lines = append(lines, formatNicks(outcomeTexts[o], nicks[o]))
		}
	}
	if len(lines) == 0 {
		lines = append(lines, "No nickname had an owner before or after the chaos. Log in, and run chaos again.")
	}
	if len(unused) > 0 {
		lines = append(lines, formatNicks(unusedTexts, unused))
	}
	if suspects := slices.Concat(nicks[changedHands], nicks[unknown]); len(suspects) > 0 {
		lines = append(lines, "To see the owner log: moniker admin nick history "+cli.QuoteArg(suspects[0]))
	}
	if !agree || len(nicks[kept]) == 0 {
		lines = append(lines, agreement)
	}
	return strings.Join(lines, "\n") + "\n"
}

// describeAgreement returns a sentence that says whether all nodes agree on the owners. At least one node must have
// answered.
func describeAgreement(s ownerSurvey) (sentence string, agree bool) {
	const notKnown = "It is not known whether all nodes agree on the owners, because "
	var silent []string
	for _, l := range s.after {
		if !l.answered {
			silent = append(silent, l.node)
		}
	}
	switch differing := dissenters(s.after); {
	case s.changing:
		return notKnown + "the owners keep changing.", false
	case len(differing) > 0:
		return fmt.Sprintf("The nodes disagree on the owners: %s listed other owners than %s.", joinWithAnd(differing), s.after[firstAnswer(s.after)].node), false
	case len(silent) > 0:
		return notKnown + joinWithAnd(silent) + " did not answer.", false
	}
	return fmt.Sprintf("All %d nodes agree on the owners.", len(s.after)), true
}

// groupByOutcome returns the sorted nicknames that had an owner before or after the run. unused lists those whose only
// owner has no session with them now.
func groupByOutcome(s ownerSurvey, final ownerList) (nicks [numOutcomes][]string, unused []string) {
	before, after := indexByKey(s.before.nicks), indexByKey(final.nicks)
	all := indexByKey(slices.Concat(s.before.nicks, final.nicks))
	for _, key := range slices.Sorted(maps.Keys(all)) {
		o := findOutcome(before[key].ownership, after[key].ownership, s.logs[key], s.startIndex)
		nicks[o] = append(nicks[o], all[key].Nick)
		if (o == kept || o == claimed) && after[key].State != "held" {
			unused = append(unused, all[key].Nick)
		}
	}
	return nicks, unused
}

func indexByKey(nicks []listedNick) map[string]listedNick {
	byKey := map[string]listedNick{}
	for _, n := range nicks {
		byKey[n.key()] = n
	}
	return byKey
}

// findOutcome returns what became of one nickname after the entry startIndex. before or after is zero if the nickname
// was free then.
func findOutcome(before, after ownership, log []ownerEvent, startIndex uint64) outcome {
	during := slices.DeleteFunc(slices.Clone(log), func(e ownerEvent) bool { return e.Index <= startIndex })
	owner := cmp.Or(before.Owner, after.Owner)
	if (after.Owner != "" && after.Owner != owner) || slices.ContainsFunc(during, func(e ownerEvent) bool { return e.Owner != owner }) {
		return changedHands
	}
	// Each grant has a new fencing token, so an unchanged token needs no log. The log is bounded, and loses its oldest
	// entries first.
	if before.Token == after.Token {
		return kept
	}
	if len(during) == 0 {
		return unknown
	}
	reachesBack := len(during) < len(log) || (before.Owner == "" && during[0].Event == "claimed")
	switch last := during[len(during)-1]; {
	case !reachesBack:
		return unknown
	case last.Event == "freed" && (last.Why == "grace over" || last.Why == "not used for too long"):
		return expired
	case last.Event == "freed":
		return released
	case slices.ContainsFunc(during, func(e ownerEvent) bool { return e.Event == "freed" }):
		return reclaimed
	case before.Owner == "":
		return claimed
	case after.Owner == "":
		return unknown
	}
	return kept // the owner has claimed a reserved nickname, which gives it a new token
}

// formatNicks puts the nicknames into the text for one nickname or the text for several. It shortens a long list.
func formatNicks(texts [2]string, nicks []string) string {
	if len(nicks) == 1 {
		return fmt.Sprintf(texts[0], nicks[0])
	}
	if shown := maxListedNicks - 1; len(nicks) > maxListedNicks {
		nicks = slices.Concat(nicks[:shown], []string{render.Plural(len(nicks)-shown, "other")})
	}
	return fmt.Sprintf(texts[1], joinWithAnd(nicks))
}
