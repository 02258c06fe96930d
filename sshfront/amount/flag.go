package amount

import (
	"strconv"
	"time"

	"moniker/sshfront/lang"
)

// SpanFlag is the value of a flag that takes a span of time. It also takes all of Go's durations.
type SpanFlag time.Duration

// Set implements pflag.Value.
func (f *SpanFlag) Set(typed string) error {
	d, err := time.ParseDuration(typed)
	if err != nil {
		d, err = Span(typed)
	}
	*f = SpanFlag(d)
	return err
}

// String implements pflag.Value.
func (f *SpanFlag) String() string { return time.Duration(*f).String() }

// Type implements pflag.Value.
func (*SpanFlag) Type() string { return "duration" }

// NumberFlag is the value of a flag that takes a whole number. 010 is ten, and not octal.
type NumberFlag int

// Set implements pflag.Value.
func (f *NumberFlag) Set(typed string) error {
	n, err := Number(typed)
	if hex, notHex := strconv.ParseInt(typed, 0, 64); err != nil && notHex == nil { // 0x10, as Go's flags have it
		n, err = hex, nil
	}
	*f = NumberFlag(n)
	if int64(*f) != n {
		return wrong(typed, lang.New("is too large"))
	}
	return err
}

// String implements pflag.Value.
func (f *NumberFlag) String() string { return strconv.Itoa(int(*f)) }

// Type implements pflag.Value.
func (*NumberFlag) Type() string { return "int" }
