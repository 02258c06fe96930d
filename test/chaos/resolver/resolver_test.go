package resolver

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestResolveAppliesZoneRecordsAndDelay(t *testing.T) {
	const name, ip, patience = "n1.test:7201", "127.0.0.1:7201", 5 * time.Second
	hosts := map[string]string{"n1.test": "127.0.0.1"}
	for _, c := range []struct {
		zone       Zone
		addr, want string
		takes      time.Duration
	}{
		{Zone{Hosts: hosts}, name, ip, 0},
		{Zone{Hosts: hosts, Delay: time.Second}, name, ip, time.Second},
		{Zone{Hosts: hosts, Delay: time.Minute}, name, "", patience},
		{Zone{}, name, "", 0},
		{Zone{Delay: time.Minute}, ip, ip, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "zone")
			if err := c.zone.Publish(path); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			began := time.Now()
			got, err := Resolve(ctx, path, c.addr)
			if got != c.want || (err != nil) != (c.want == "") || time.Since(began) != c.takes {
				t.Errorf("%+v: got %q and %v after %s", c, got, err, time.Since(began))
			}
		})
	}
}
