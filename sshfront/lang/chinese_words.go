// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseWords has the texts of sshfront/internal/words.
var chineseWords = []entry{
	{"a quote is not closed", "引号没有闭合"},
}
