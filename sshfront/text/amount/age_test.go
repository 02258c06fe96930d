package amount

import "testing"

func TestAgeParserRejectsUnitThatCouldMeanMinutesOrMonths(t *testing.T) {
	for typed, unclear := range map[string]bool{
		"6m": true, "6 M": true, "６ｍ": true, "1.5m": true, "1y6m": true, "1 year and 6 m": true, "6m2d": true,
		"6min": false, "6mo": false, "1h30m": false, "6m0s": false, "6分钟": false, "0": false, "perm": false,
	} {
		if age, err := Age(typed); (err != nil) != unclear {
			t.Errorf("%q gives %v, %v", typed, age, err)
		}
	}
}
