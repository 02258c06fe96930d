package cli

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressIsWrittenOnlyForSlowOperations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			takes time.Duration
			want  string
		}{{900 * time.Millisecond, ""}, {8 * time.Second, "after 1s\nafter 3s\nafter 7s\n"}} {
			var out bytes.Buffer
			began := time.Now()
			stop := ProgressContext(t.Context(), &out, func() string { return fmt.Sprint("after ", time.Since(began)) })
			time.Sleep(c.takes) // virtual time
			stop()
			if out.String() != c.want {
				t.Errorf("%s: %q", c.takes, out.String())
			}
		}
	})
}

func TestContextSetsProgressDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		began := time.Now()
		ctx := WithProgressDelay(t.Context(), time.Minute)
		stop := ProgressContext(ctx, &out, func() string { return fmt.Sprint("after ", time.Since(began)) })
		time.Sleep(4 * time.Minute) // virtual time
		stop()
		if want := "after 1m0s\nafter 3m0s\n"; out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	})
}
