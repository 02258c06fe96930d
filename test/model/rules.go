package model

import (
	"fmt"
	"strings"
)

// Rule is a rule of the ownership protocol that can be disabled in the model.
type Rule uint8

// The rules, grouped by subject: cluster time, leases, expiry, commands, and how a node checks its own lease. See
// ruleDescriptions for their effects.
const (
	LeaderClock Rule = iota
	AnchorAfterBarrier
	MarkAfterBarrier
	TimeStandsStill
	DrainBeforeLeading
	StampOfItsTerm
	LaterStampsOnly
	TurnCapped
	IdleTurns
	StallAddsNothing
	IdleStamps

	LeaderStartExtends
	OncePerRenewal
	LeaderStartFirst
	TTLInForceThen
	NeverShortens
	GraceFirst
	GraceFixed
	RenewCounter

	ExpiryOnlyInTick
	TickLast
	TickWaitsForRenew
	OneTick
	EndIsFinal
	CompareAndSwap

	ConflictsRefused
	OwnerJoins
	TokensGrow
	SessionChecked
	TokenChecked
	ClaimWaits
	DetachFollows
	LeaveNamesSession
	OnceOnly
	GapRefused

	UnsentAfterEnd
	WorthApplied
	FirstSending
	BootClock
	Margin
	numRules
)

// ruleDescriptions holds the name of each rule and what happens without it.
var ruleDescriptions = [numRules][2]string{
	LeaderClock:        {"leaderClock", "a stamp is the leader's wall clock"},
	AnchorAfterBarrier: {"anchorAfterBarrier", "a new leader starts its clock from what it has applied when it is elected"},
	MarkAfterBarrier:   {"markAfterBarrier", "the duration of the barrier is added to cluster time"},
	TimeStandsStill:    {"timeStandsStill", "a new leader adds the time without a leader to cluster time"},
	DrainBeforeLeading: {"drainBeforeLeading", "entries that a node gave to raft in an earlier term may be appended while it leads again"},
	StampOfItsTerm:     {"stampOfItsTerm", "a stamp of one term counts in an entry of another term"},
	LaterStampsOnly:    {"laterStampsOnly", "a stamp may set cluster time back"},
	TurnCapped:         {"turnCapped", "one update of the clock adds all elapsed time"},
	IdleTurns:          {"idleTurns", "an idle leader does not update its clock"},
	StallAddsNothing:   {"stallAddsNothing", "the clock advances while an entry is not applied"},
	IdleStamps:         {"idleStamps", "an idle leader commits no stamps"},
	LeaderStartExtends: {"leaderStartExtends", "a new leader extends no lease"},
	OncePerRenewal:     {"oncePerRenewal", "every new leader extends every lease again"},
	LeaderStartFirst:   {"leaderStartFirst", "the batcher opens before LeaderStart is applied"},
	TTLInForceThen:     {"ttlInForceThen", "a new ttl counts for leases that were renewed before"},
	NeverShortens:      {"neverShortens", "a renewal under a shorter ttl moves the deadline back"},
	GraceFirst:         {"graceFirst", "a name is free as soon as its last session ends"},
	GraceFixed:         {"graceFixed", "a new grace counts for names that entered it before"},
	RenewCounter:       {"renewCounter", "a late copy of a Renew renews"},
	ExpiryOnlyInTick:   {"expiryOnlyInTick", "a lease ends at the first entry after its deadline, before the entry's commands"},
	TickLast:           {"tickLast", "a Tick comes first in its entry"},
	TickWaitsForRenew:  {"tickWaitsForRenew", "a Tick is proposed while a Renew waits at the leader"},
	OneTick:            {"oneTick", "a second Tick is proposed while one is not committed"},
	EndIsFinal:         {"endIsFinal", "a Renew revives an ended incarnation"},
	CompareAndSwap:     {"compareAndSwap", "a Register is accepted even if it replaces another incarnation than it names"},
	ConflictsRefused:   {"rivalsRefused", "an Attach takes a name from its owner"},
	OwnerJoins:         {"ownerJoins", "a held name is refused to its owner, too"},
	TokensGrow:         {"tokensGrow", "each name has tokens of its own"},
	SessionChecked:     {"sessionChecked", "a Post is accepted without a live session"},
	TokenChecked:       {"tokenChecked", "a Post is accepted with an old token"},
	ClaimWaits:         {"claimWaits", "a session may post while its Claim is unanswered"},
	DetachFollows:      {"detachFollows", "no Detach follows an unanswered Attach"},
	LeaveNamesSession:  {"leaveNamesSession", "a Detach ends a session only if it has the expected name"},
	OnceOnly:           {"onceOnly", "a repeated command is executed again"},
	GapRefused:         {"gapRefused", "a command is executed although an earlier one is missing"},
	UnsentAfterEnd:     {"unsentAfterEnd", "a node that expects its lease to be over drops its stream at once and registers again"},
	WorthApplied:       {"worthApplied", "a node relies on its lease for the current TTL instead of the TTL of its renewal"},
	FirstSending:       {"firstSending", "a node counts from learning of the renewal instead of sending it"},
	BootClock:          {"bootClock", "a node uses a clock that stops while the machine sleeps"},
	Margin:             {"margin", "a node relies on its lease until the last moment"},
}

func (r Rule) String() string {
	if r >= numRules {
		return fmt.Sprint("rule ", uint8(r))
	}
	return ruleDescriptions[r][0]
}

// EffectIfDisabled describes how the model behaves without the rule.
func (r Rule) EffectIfDisabled() string { return ruleDescriptions[r][1] }

// RuleSet is a set of rules, stored as a bitmask.
type RuleSet uint64

// NewRuleSet returns the set of the given rules.
func NewRuleSet(rules ...Rule) RuleSet {
	var o RuleSet
	for _, r := range rules {
		o |= 1 << r
	}
	return o
}

// JoinRuleNames returns the names of the rules, separated by "+".
func JoinRuleNames(rules []Rule) string {
	var names []string
	for _, r := range rules {
		names = append(names, r.String())
	}
	return strings.Join(names, "+")
}

// isEnabled reports whether a rule is enabled.
func (c *Config) isEnabled(r Rule) bool { return c.Disabled&(1<<r) == 0 }
