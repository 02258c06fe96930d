package datadir

import (
	"bytes"
	"crypto/rand"
	"testing"

	"moniker/transport"
)

func TestSetCAReplacesOnlyCertificatesAndCAKey(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	old := newKeys(t)
	cluster := old.Authority.ClusterID()
	next, err := transport.NewAuthorityAt(cluster, 7, rand.Reader)
	must(err)
	cert, err := next.Sign(old.Node.Public(), "n1")
	must(err)
	for name, c := range map[string]struct{ gets, left *transport.Authority }{
		"voter":                 {gets: next},
		"non-voter":             {},
		"interrupted non-voter": {left: old.Authority},
	} {
		f := openTempDataDir(t)
		must(f.SetKeys(old))
		must(f.SetCA(transport.Credentials{CA: next.Cert(), Cert: cert}, c.gets))
		must(f.SetKeys(Keys{Authority: c.left}))
		k, err := f.Keys()
		must(err)
		must(k.Credentials(cluster).Validate())
		if !bytes.Equal(k.CA, next.Cert()) || !bytes.Equal(k.HostPEM, old.HostPEM) || (k.Authority == nil) != (c.gets == nil) {
			t.Errorf("%s: the data directory has the wrong keys", name)
		}
	}
}
