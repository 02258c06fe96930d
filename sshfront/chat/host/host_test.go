package host

import (
	"reflect"
	"testing"

	"moniker/sshfront/chat/fanout"
	"moniker/test/support/fake"
)

// feedOnlyCluster is a cluster that has nothing but a feed.
type feedOnlyCluster struct {
	Cluster
}

func (feedOnlyCluster) Feed() fanout.Feed { return &fake.Feed{} }

func TestHostStatisticsIncludeEveryCounter(t *testing.T) {
	h := New(Config{Cluster: feedOnlyCluster{}})
	c := &h.counts
	for i, a := range []interface{ Store(int64) }{
		&c.begun, &c.ended, &c.namesRefused, &c.rejected, &c.codesWrong, &c.linesPosted, &c.throttled, &c.skipped,
	} {
		a.Store(int64(i) + 1)
	}
	v := reflect.ValueOf(h.Counts())
	if fields := reflect.TypeFor[counters]().NumField(); fields != v.NumField() {
		t.Errorf("%d counters in %d fields", fields, v.NumField())
	}
	for i := range v.NumField() {
		if got := v.Field(i).Int(); got != int64(i)+1 {
			t.Errorf("%s is counter %d", v.Type().Field(i).Name, got)
		}
	}
}
