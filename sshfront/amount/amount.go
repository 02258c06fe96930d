// Package amount reads spans of time, sizes, numbers and on/off as people write them: 1h 30m,
// 10 minutes, 10分钟, 256KiB, 1,000,000, yes. Slash commands, admin, the flags and the demo all use
// it, so that a value means the same everywhere.
//
// Blanks, line ends, colours and full-width signs make no difference. A text with two sensible
// meanings is refused, and never guessed. Each error is a sentence for people, without a full stop,
// that names the text and what to write instead.
package amount

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"strings"

	"golang.org/x/text/width"

	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
	"moniker/sshfront/plain"
)

const (
	maxInput = 1 << 10 // bytes; a longer text is refused unread
	maxShown = 40      // characters of a text in an error
)

var (
	numberAndUnit = regexp.MustCompile(`^([+-]?)([\d.,_' ]*\d) ?(\pL*)$`)
	grouped       = regexp.MustCompile(`^[1-9]\d{0,2}(?:(?:,\d{3})+(?:\.\d+)?|(?:[ _']\d{3})+)$`) // 1,000.5 and 1 000
	pointed       = regexp.MustCompile(`^[1-9]\d{0,2}(?:\.\d{3})+$`)                              // 1.000 and 1.000.000
	decimal       = regexp.MustCompile(`^(?:\d+|\d*[.,]\d+)$`)                                    // 1, 1.5 and 1,5
)

var sizeUnits = map[string]int64{
	"": 1, "b": 1, "byte": 1, "bytes": 1,
	"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
}

// Switch reads on or off, in the words that people and configuration files have for them.
func Switch(typed string) (on bool, err error) {
	switch strings.ToLower(clean(typed)) {
	case "on", "yes", "y", "true", "1", "enable", "enabled", "开", "开启", "是":
		return true, nil
	case "off", "no", "n", "false", "0", "disable", "disabled", "关", "关闭", "否":
		return false, nil
	}
	return false, wrong(typed, lang.New("is neither on nor off"))
}

// Number reads a whole number, which may have a sign: 1000, 1,000,000, 10k, 2M.
func Number(typed string) (int64, error) {
	return scaled(typed, lang.New("is not a whole number"), map[string]int64{"": 1, "k": 1e3, "K": 1e3, "M": 1e6}[unitOf(typed)])
}

// Size reads a number of bytes: 4096, 1MB, 256 KiB. A kB has 1,000 bytes and a KiB 1,024. K, M, G and
// T alone are refused, because programs differ in which of the two they mean.
func Size(typed string) (int64, error) {
	unit := strings.ToLower(unitOf(typed))
	if len(unit) == 1 && sizeUnits[unit+"ib"] > 0 {
		return 0, wrong(typed, lang.New("can count by 1,000 or by 1,024: write %[1]sB or %[1]siB", strings.ToUpper(unit)))
	}
	return scaled(typed, lang.New("is not a size: write a number, with a unit such as KiB or MB"), sizeUnits[unit])
}

// unitOf returns the letters that follow a number.
func unitOf(typed string) string {
	if m := numberAndUnit.FindStringSubmatch(clean(typed)); m != nil {
		return m[3]
	}
	return ""
}

// scaled returns the number in typed times unit, which is 0 if the unit is not known. isNot is the
// cause for a text that is no such number.
func scaled(typed string, isNot *lang.Phrase, unit int64) (int64, error) {
	m := numberAndUnit.FindStringSubmatch(clean(typed))
	if m == nil || unit == 0 {
		return 0, wrong(typed, isNot)
	}
	n, why := digits(m[2])
	if n == nil {
		return 0, wrong(typed, cmp.Or(why, isNot))
	}
	if m[1] == "-" {
		unit = -unit
	}
	n.Mul(n, big.NewRat(unit, 1))
	switch {
	case !n.IsInt() && m[3] == "":
		return 0, wrong(typed, isNot)
	case !n.IsInt():
		return 0, wrong(typed, lang.New("does not come to a whole number"))
	case !n.Num().IsInt64():
		return 0, wrong(typed, lang.New("is too large"))
	}
	return n.Num().Int64(), nil
}

// digits reads a number without a sign. A comma before three digits groups them, as on moniker's own
// screens, and another comma is a decimal point. n is nil if s is no number, and why is the cause if
// s has two meanings.
func digits(s string) (n *big.Rat, why *lang.Phrase) {
	switch {
	case grouped.MatchString(s):
		s = strings.NewReplacer(",", "", " ", "", "_", "", "'", "").Replace(s)
	case pointed.MatchString(s) && strings.Count(s, ".") == 1:
		fraction := strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
		if fraction == s {
			fraction += "0"
		}
		return nil, lang.New("has a point that can mean two things: write %s or %s", strings.ReplaceAll(s, ".", ""), fraction)
	case pointed.MatchString(s):
		s = strings.ReplaceAll(s, ".", "")
	case decimal.MatchString(s):
		s = strings.ReplaceAll(s, ",", ".")
	default:
		return nil, nil
	}
	n, _ = new(big.Rat).SetString(s)
	return n, nil
}

// clean returns what a person sees of a text, with signs of the usual width and single blanks
// between its words. It is empty for a text that is too long to be a value.
func clean(typed string) string {
	if len(typed) > maxInput {
		return ""
	}
	return strings.Join(strings.FieldsFunc(width.Fold.String(plain.Text(typed)), words.IsBlank), " ")
}

// wrong returns the error for a text. cause follows the text in the sentence.
func wrong(typed string, cause *lang.Phrase) error {
	return lang.New("%s %s", fmt.Sprintf("%.*q", maxShown, clean(typed[:min(len(typed), maxInput)])), cause)
}
