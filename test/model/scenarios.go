package model

// Scenario is a configuration that shows why a rule is needed.
type Scenario struct {
	Rules     []Rule // the rules to turn off
	Invariant string // the invariant that is violated when the rules are disabled
	Config    Config // the configuration, with all rules enabled
}

// baseConfig returns the small configuration on which the scenarios are based.
func baseConfig() Config {
	return Config{Nodes: 2, Names: 1, TTL: [2]uint8{3, 3}, Grace: [2]uint8{2, 2}, SessionLimit: 2, Horizon: 12}
}

func customizeConfig(c Config, limits MoveLimits, modify func(*Config)) Config {
	c.MoveLimits = limits
	if modify != nil {
		modify(&c)
	}
	return c
}

// Scenarios returns a scenario for each rule whose removal alone violates an invariant. It also returns scenarios for
// redundant pairs of rules, where only removing both violates an invariant.
func Scenarios() []Scenario {
	return append(append(append(timeScenarios(), leaseScenarios()...), nicknameScenarios()...), nodeScenarios()...)
}

func timeScenarios() []Scenario {
	oneNode := func(c *Config) { c.Nodes = 1 }
	lag := func(c *Config) { c.DelayFollowers = true }
	return []Scenario{
		{[]Rule{LeaderClock}, invNoEarlyExpiry, customizeConfig(baseConfig(), MoveLimits{jumpWallClock: 1, elect: 1}, nil)},
		{[]Rule{AnchorAfterBarrier}, invExpiryProgress, customizeConfig(baseConfig(), MoveLimits{elect: 1, sendRenew: 1}, lag)},
		{[]Rule{MarkAfterBarrier}, invTimeToRenew, customizeConfig(baseConfig(), MoveLimits{elect: 4, sendRenew: 0}, oneNode)},
		{[]Rule{TimeStandsStill}, invTimeToRenew, customizeConfig(baseConfig(), MoveLimits{elect: 2}, nil)},
		{[]Rule{DrainBeforeLeading}, invNoLateExpiry, customizeConfig(baseConfig(), MoveLimits{elect: 1, lateAppend: 1, sendRenew: 0}, func(c *Config) {
			c.Nodes, c.DelayCommits = 1, true
		})},
		{[]Rule{StampOfItsTerm}, invTimeToRenew, customizeConfig(baseConfig(), MoveLimits{elect: 2, lateAppend: 1, stallRaft: 1}, nil)},
		{[]Rule{StampOfItsTerm, LaterStampsOnly}, invMonotonicTime,
			customizeConfig(baseConfig(), MoveLimits{elect: 2, lateAppend: 1, stallRaft: 1, sendRenew: 1}, func(c *Config) { c.OnlyInvariant = invMonotonicTime })},
		{[]Rule{AnchorAfterBarrier, LaterStampsOnly}, invMonotonicTime,
			customizeConfig(baseConfig(), MoveLimits{elect: 1}, func(c *Config) { c.DelayFollowers, c.OnlyInvariant = true, invMonotonicTime })},
		{[]Rule{TurnCapped}, invTimeToRenew, customizeConfig(baseConfig(), MoveLimits{suspend: 1}, nil)},
		{[]Rule{IdleTurns}, invExpiryProgress, customizeConfig(baseConfig(), MoveLimits{elect: 1}, nil)},
		{[]Rule{StallAddsNothing}, invTimeToRenew, customizeConfig(baseConfig(), MoveLimits{stallRaft: 1}, nil)},
		{[]Rule{IdleStamps}, invExpiryProgress, customizeConfig(baseConfig(), MoveLimits{elect: 4, sendRenew: 0}, func(c *Config) { c.Nodes, c.Horizon = 1, 24 })},
	}
}

func leaseScenarios() []Scenario {
	oneNode := func(c *Config) { c.Nodes = 1 }
	return []Scenario{
		{[]Rule{LeaderStartExtends}, invTimeToRenew, customizeConfig(baseConfig(), MoveLimits{elect: 1}, nil)},
		{[]Rule{OncePerRenewal}, invNoLateExpiry, customizeConfig(baseConfig(), MoveLimits{elect: 3, sendRenew: 0}, oneNode)},
		{[]Rule{LeaderStartFirst}, invTimeToRenew, customizeConfig(baseConfig(), MoveLimits{elect: 1}, nil)},
		{[]Rule{TTLInForceThen}, invNoEarlyExpiry, customizeConfig(baseConfig(), MoveLimits{changeSettings: 1}, func(c *Config) { c.TTL = [2]uint8{5, 3} })},
		{[]Rule{NeverShortens}, invNoStaleLease,
			customizeConfig(baseConfig(), MoveLimits{changeSettings: 1}, func(c *Config) { c.TTL, c.DelayFollowers = [2]uint8{5, 3}, true })},
		{[]Rule{NeverShortens}, invNoStaleOwnership, customizeConfig(baseConfig(), MoveLimits{changeSettings: 1, connect: 1, sendRenew: 1}, func(c *Config) {
			c.TTL, c.Grace, c.DelayFollowers, c.StartWithSession, c.OnlyInvariant = [2]uint8{6, 3}, [2]uint8{1, 0}, true, true, invNoStaleOwnership
		})},
		{[]Rule{RenewCounter}, invExpiryProgress, customizeConfig(baseConfig(), MoveLimits{duplicate: 1}, func(c *Config) { c.Nodes, c.DelayMessages = 1, true })},
		{[]Rule{ExpiryOnlyInTick}, invTimelyRenewalCounts, customizeConfig(baseConfig(), MoveLimits{suspend: 1}, nil)},
		{[]Rule{TickLast}, invTimelyRenewalCounts, customizeConfig(baseConfig(), MoveLimits{suspend: 1}, nil)},
		{[]Rule{TickLast}, invReclaimBeforeExpiry,
			customizeConfig(baseConfig(), MoveLimits{hangUp: 1, connect: 1}, func(c *Config) { c.StartWithSession, c.OnlyInvariant = true, invReclaimBeforeExpiry })},
		{[]Rule{TickWaitsForRenew}, invTimelyRenewalCounts, customizeConfig(baseConfig(), MoveLimits{suspend: 1}, nil)},
		{[]Rule{EndIsFinal}, invEndIsFinal, customizeConfig(baseConfig(), MoveLimits{}, func(c *Config) { c.DelayMessages = true })},
		{[]Rule{CompareAndSwap}, invNoStaleReplacement,
			customizeConfig(baseConfig(), MoveLimits{crash: 2}, func(c *Config) { c.DelayMessages, c.Horizon = true, 1 })},
	}
}

func nicknameScenarios() []Scenario {
	seated := func(c *Config) { c.StartWithSession = true }
	net := func(c *Config) { c.StartWithSession, c.DelayMessages = true, true }
	twoNicks := func(c *Config) { c.StartWithSession, c.Names = true, 2 }
	return []Scenario{
		{[]Rule{ConflictsRefused}, invSingleOwner, customizeConfig(baseConfig(), MoveLimits{connect: 1}, seated)},
		{[]Rule{OwnerJoins}, invOwnerCanReclaim, customizeConfig(baseConfig(), MoveLimits{connect: 1}, seated)},
		{[]Rule{GraceFirst}, invFullGracePeriod, customizeConfig(baseConfig(), MoveLimits{hangUp: 1, connect: 1}, seated)},
		{[]Rule{GraceFixed}, invFullGracePeriod,
			customizeConfig(baseConfig(), MoveLimits{hangUp: 1, changeSettings: 1}, func(c *Config) { c.StartWithSession, c.Grace = true, [2]uint8{2, 1} })},
		{[]Rule{TokensGrow}, invTokensIncrease, customizeConfig(baseConfig(), MoveLimits{connect: 1}, twoNicks)},
		{[]Rule{SessionChecked}, invPostsFenced,
			customizeConfig(baseConfig(), MoveLimits{connect: 1, postMessage: 1}, func(c *Config) { c.StartWithSession, c.SessionLimit = true, 1 })},
		{[]Rule{TokenChecked, ClaimWaits}, invPostsFenced, customizeConfig(baseConfig(), MoveLimits{changeNick: 1, postMessage: 1}, twoNicks)},
		{[]Rule{DetachFollows}, invNoOrphanedSession, customizeConfig(baseConfig(), MoveLimits{connect: 1, hangUp: 1}, nil)},
		{[]Rule{LeaveNamesSession}, invNoOrphanedSession, customizeConfig(baseConfig(), MoveLimits{changeNick: 1, hangUp: 1}, twoNicks)},
		{[]Rule{OnceOnly}, invAtMostOnce, customizeConfig(baseConfig(), MoveLimits{postMessage: 1, duplicate: 1}, net)},
		{[]Rule{GapRefused}, invNoSkippedCommand, customizeConfig(baseConfig(), MoveLimits{postMessage: 2}, net)},
	}
}

func nodeScenarios() []Scenario {
	lag := func(c *Config) { c.DelayFollowers = true }
	return []Scenario{
		{[]Rule{UnsentAfterEnd}, invAtMostOnce,
			customizeConfig(baseConfig(), MoveLimits{postMessage: 1, retryPost: 1, abandonIncarnation: 1, sendRenew: 0}, func(c *Config) { c.StartWithSession, c.DelayFollowers = true, true })},
		{[]Rule{WorthApplied}, invNoStaleLease,
			customizeConfig(baseConfig(), MoveLimits{changeSettings: 1, sendRenew: 0}, func(c *Config) { c.TTL, c.DelayFollowers = [2]uint8{3, 5}, true })},
		{[]Rule{FirstSending}, invNoStaleLease, customizeConfig(baseConfig(), MoveLimits{}, lag)},
		{[]Rule{BootClock}, invNoStaleLease, customizeConfig(baseConfig(), MoveLimits{sleep: 1}, lag)},
		{[]Rule{Margin}, invNoStaleLease, customizeConfig(baseConfig(), MoveLimits{drift: 1}, lag)},
	}
}

// RedundantRules returns the rules that can be disabled individually without violating an invariant, each with the
// reason why it exists.
func RedundantRules() map[Rule]string {
	return map[Rule]string{
		LaterStampsOnly: "guards what stampOfItsTerm and anchorAfterBarrier do: with either of them off it is missed",
		OneTick:         "a second Tick finds nothing to end: it saves entries, no invariant",
		TokenChecked:    "guards what claimWaits does: while a session is live its token changes only by its own Claim",
		ClaimWaits:      "guards what tokenChecked does: without it a line is refused that need not have been",
	}
}

// AllFaultsConfig returns a configuration for random walks in which every fault may happen.
func AllFaultsConfig() Config {
	return Config{
		Nodes: 3, Names: 2, TTL: [2]uint8{3, 5}, Grace: [2]uint8{2, 1}, SessionLimit: 2, Horizon: 60,
		DelayMessages: true, DelayFollowers: true, DelayCommits: true, StartWithSession: true,
		MoveLimits: MoveLimits{
			elect: 4, lateAppend: 1, stallRaft: 2, suspend: 2, sleep: 1, crash: 2, partition: 2, jumpWallClock: 1, drift: 1, duplicate: 4,
			lose: 20, connect: 3, hangUp: 2, quit: 1, changeNick: 2, postMessage: 3, retryPost: 3, changeSettings: 2, abandonIncarnation: 1,
		},
	}
}

// FlappingLeaderConfig returns a configuration for random walks with many leader changes and few other faults. The
// walks are long enough to reveal cluster time falling behind.
func FlappingLeaderConfig() Config {
	return Config{
		Nodes: 2, Names: 1, TTL: [2]uint8{3, 3}, Grace: [2]uint8{2, 2}, SessionLimit: 2, Horizon: 60,
		DelayMessages: true, DelayFollowers: true, StartWithSession: true,
		MoveLimits: MoveLimits{elect: 9, lateAppend: 2, stallRaft: 2, suspend: 1, duplicate: 2, sendRenew: 4,
			sendRegister: 4, postMessage: 1, retryPost: 1, abandonIncarnation: 1},
	}
}
