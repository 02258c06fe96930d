package fsm

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// checkAtLevels checks a property at the newest feature level. A long run also checks it at every older level.
func checkAtLevels(t *testing.T, property func(t *testing.T, rt *rapid.T, level uint64)) {
	for level := long.Size[uint64](Newest, Newest, 1); level <= Newest; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			rapid.Check(t, func(rt *rapid.T) { property(t, rt, level) })
		})
	}
}

// startRandomLog returns a new cluster that admits guests, and a generator that continues its log. With mixKeys, the
// setting forget keeps its default. With the other mixes, users can erase themselves.
func startRandomLog(t testing.TB, draw func(string) uint64, level uint64, mix commandMix) (*harness, *logGenerator) {
	st := newHarnessFoundedAt(t, level).allowGuests()
	g := newLogGenerator(draw, st)
	g.mix = mix
	if level >= closedLevel && mix != mixKeys {
		st.setSetting(setting.Forget, 1)
	}
	if mix != mixLimits {
		return st, g
	}
	st.setSetting(setting.LimitNames, int64(1+g.intN(3, "names")))
	st.setSetting(setting.LimitSessions, int64(1+g.intN(3, "sessions")))
	st.setSetting(setting.RegistrationTTL, int64(id.Hour))
	if g.oneIn(2) {
		st.setSetting(setting.LeaseGrace, int64(5*id.Second))
	}
	if level >= 3 && g.oneIn(4) {
		st.setSetting(setting.RegistrationAuto, 1)
	}
	return st, g
}

// admitOnlySomeUsers turns the allowlist on, and lists the first keys of three of the generator's five users.
func (st *harness) admitOnlySomeUsers() {
	st.t.Helper()
	from := st.liveIncarnation()
	for _, who := range []id.Identity{alice, bob, "SHA256:carol"} {
		st.mustApply(from, Allow{Identity: who})
	}
	st.mustApply(from, SetSetting{setting.Allowlist, 1, ""})
}

// isModelled reports whether ownershipModel can follow the logs of a mix.
func (m commandMix) isModelled() bool { return m == mixOwnership || m == mixKeys || m == mixLimits }

// randomClaim returns a random login or rename. Many logins use a nickname that their user owns, so that they reach
// the limit on sessions before the limit on nicknames.
func (g *logGenerator) randomClaim(from id.Incarnation) Command {
	if g.oneIn(2) {
		return Claim{g.randomSession(from), g.randomNick()}
	}
	a := g.randomAttach(from)
	if owned := g.s.Lease().Owned(a.Identity); len(owned) > 0 && !g.oneIn(3) {
		a.Nick = g.s.Lease().Row(owned[g.intN(len(owned), "owned")]).Nick
	}
	return a
}

// restartEndedNode returns a Register for a member whose incarnation has ended, or false if all are live.
func (g *logGenerator) restartEndedNode() (Register, bool) {
	for _, m := range g.s.Members().Members() {
		if !g.s.Lease().Live(m.Incarnation) {
			r := Register{Node: m.ID, Incarnation: id.Incarnation(len(g.registrations) + 1), Replaces: m.Incarnation, Version: g.s.Level()}
			g.registrations = append(g.registrations, r)
			return r, true
		}
	}
	return Register{}, false
}
