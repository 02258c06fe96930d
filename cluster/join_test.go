package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"moniker/fsm"
	"moniker/transport"
)

func TestJoinReportsASpentToken(t *testing.T) {
	for code, want := range map[fsm.Code]bool{fsm.NoSuchToken: true, fsm.Exists: false, fsm.Denied: false} {
		told := &transport.RefusedError{Text: admissionError(fsm.Answer{Code: code}, "n2").Error()}
		if got := errors.Is(joinError(told), transport.ErrTokenRefused); got != want {
			t.Errorf("%q is the refusal of a token: %v", told.Text, got)
		}
	}
}

// The text is what release 0.1.0 answers to version 2. It does not spend the token then.
func TestJoinRecognisesTheFirstRelease(t *testing.T) {
	for text, want := range map[string]bool{
		"this node speaks version 1 of joining, the new one version 2": true, tokenSpent: false,
	} {
		if got := knowsOnlyVersion1(fmt.Errorf("join: %w", &transport.RefusedError{Text: text})); got != want {
			t.Errorf("%q means that only version 1 is known: %v", text, got)
		}
	}
}

func TestApplicantIsReadInBothVersions(t *testing.T) {
	a := Applicant{Name: "n2", Peer: "a:1", SSH: "a:2", Release: "v1.4.0", Level: 2, Answers: true}
	if got, version, err := decodeApplicant(append(a.encode(joinVersion2), 7)); got != a || version != joinVersion2 || err != nil {
		t.Errorf("with a field of a later release it is %+v, version %d, %v", got, version, err)
	}
	first := append([]byte{1}, "\x02n2\x03a:1\x03a:2"...) // as release 0.1.0 writes it
	if got := a.encode(joinVersion1); !bytes.Equal(got, first) {
		t.Errorf("in version 1 it is %q", got)
	}
	a.Release, a.Level, a.Answers = "", 1, false
	if got, version, err := decodeApplicant(first); got != a || version != joinVersion1 || err != nil {
		t.Errorf("from release 0.1.0 it is %+v, version %d, %v", got, version, err)
	}
	for _, bad := range [][]byte{nil, {3}, first[:5]} {
		if _, _, err := decodeApplicant(bad); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}
