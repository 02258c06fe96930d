package verdict

import (
	"testing"

	"moniker/test/chaos/record"
)

func TestExtraElectionsAreJudgedByTheirShare(t *testing.T) {
	for _, law := range []struct {
		check func(*record.Run) Finding
		extra record.Fault
	}{
		{checkElectionCount, record.Fault{Kind: "lasting-inbound", Steady: record.SteadyPeriod{To: secs(10), Elections: record.ElectionsMax + 1}}},
		{checkCrowdImpact, record.Fault{Kind: "crowd-rush", Impact: record.CrowdImpact{Elections: 1}}},
	} {
		extra, calm, other := law.extra, record.Fault{Kind: law.extra.Kind}, law.extra
		other.Kind += "-other"
		for name, c := range map[string]struct {
			run    record.Run
			broken bool
		}{
			"once":                      {record.Run{Faults: []record.Fault{extra, calm}}, false},
			"twice":                     {record.Run{Faults: []record.Fault{extra, extra}}, true},
			"twice in four":             {record.Run{Faults: []record.Fault{calm, calm, extra, extra}}, true},
			"twice in five":             {record.Run{Faults: []record.Fault{extra, calm, calm, extra, calm}}, false},
			"once in each of two kinds": {record.Run{Faults: []record.Fault{extra, calm, other}}, false},
		} {
			if f := law.check(&c.run); f.Broken() != c.broken {
				t.Errorf("%s, %s: %+v", extra.Kind, name, f)
			}
		}
	}
}

func TestReadOnlyNodeBesideCrowdIsNeverChance(t *testing.T) {
	run := &record.Run{Faults: []record.Fault{{Kind: "crowd-rush", Impact: record.CrowdImpact{ReadOnly: []string{"n1"}}}}}
	if f := checkCrowdImpact(run); !f.Broken() {
		t.Errorf("%+v", f)
	}
}
