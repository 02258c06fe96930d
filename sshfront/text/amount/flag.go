package amount

import (
	"strconv"
	"time"

	"moniker/sshfront/text/lang"
)

// SpanFlag is a flag value that holds a duration. It accepts the syntax of both Span and time.ParseDuration.
type SpanFlag time.Duration

// Set implements pflag.Value.
func (f *SpanFlag) Set(input string) error {
	d, err := time.ParseDuration(input)
	if err != nil {
		d, err = Span(input)
	}
	*f = SpanFlag(d)
	return err
}

// String implements pflag.Value.
func (f *SpanFlag) String() string { return time.Duration(*f).String() }

// Type implements pflag.Value.
func (*SpanFlag) Type() string { return "duration" }

// NumberFlag is a flag value that holds an integer. A leading zero does not mean octal, so 010 is ten.
type NumberFlag int

// Set implements pflag.Value.
func (f *NumberFlag) Set(input string) error {
	n, err := Number(input)
	if hex, hexErr := strconv.ParseInt(input, 0, 64); err != nil && hexErr == nil { // accept 0x10, as package flag does
		n, err = hex, nil
	}
	*f = NumberFlag(n)
	if int64(*f) != n {
		return invalidInputError(input, lang.New("is too large"))
	}
	return err
}

// String implements pflag.Value.
func (f *NumberFlag) String() string { return strconv.Itoa(int(*f)) }

// Type implements pflag.Value.
func (*NumberFlag) Type() string { return "int" }
