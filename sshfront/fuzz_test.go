package sshfront_test

import (
	"slices"
	"testing"

	"moniker/test/support/fronttest"
)

func FuzzResumedSession(f *testing.F) {
	f.Add([]byte(`{"who":{"name":"alice","stream":"s","sessions":[{}]},"where":{"place":"#lobby","room":"#lobby","with":"bob","focus":true},`+
		`"shown":{"past":{"Index":1,"Sub":1},"reads":[{"place":"#lobby","at":{"Index":9}}]},"history":["old"],"gone":100,`+
		`"typed":{"taken":7,"lines":[{"id":"a","text":"hi"},{"text":"/join x","begun":true}],"back":["back"]},`+
		`"live":{"prompt":"> ","draft":"dräft","cursor":3,"paste":true,"cr":true}}`), []byte("\x1b[201~\x7f\x1b[A\r/who\r"))
	f.Add([]byte{}, []byte("hello\r"))
	f.Add([]byte(`{"typed":{"lines":[{},{}]},"where":{},"shown":{},"live":{}}`), []byte{})
	f.Fuzz(func(t *testing.T, state, keys []byte) {
		fronttest.WithFuzzFixture(t, len(state)+len(keys), func(f fronttest.FuzzFixture) {
			if !requestResume(t, f.Ch, slices.Collect(slices.Chunk(state, 4<<10))...) {
				return
			}
			if _, err := f.Out.Read(make([]byte, 1)); err != nil {
				t.Fatalf("the session shows nothing: %v", err)
			}
			f.Feed(keys)
		})
	})
}
