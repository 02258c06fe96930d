// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseNick has the texts of sshfront/nick.
var chineseNick = []entry{
	{"%q cannot be first or last in a name.", "%q 不能放在昵称的开头或结尾。"},
	{"%s (U+%04X) and %s are letters of different alphabets. Use one alphabet for a name.", "%s（U+%04X）和 %s 属于不同的字母表。一个昵称请只用一种。"},
	{"%s Use 1 to 24 letters or digits, and - _ . between them.", "%s请用 1～24 个汉字、字母或数字，中间可以加 - _ ."},
	{"%s cannot be first in a name.", "%s 不能放在昵称的开头。"},
	{"%s cannot be in a name. Use 1 to 24 letters or digits, and - _ . between them.", "昵称里不能有 %s。请用 1～24 个汉字、字母或数字，中间可以加 - _ ."},
	{"%s cannot follow %s in a name.", "昵称里 %s 不能跟在 %s 后面。"},
	{"A name cannot be empty.", "昵称不能为空。"},
	{"A name cannot consist only of strokes such as %q.", "昵称不能只由 %q 这样的笔画组成。"},
	{"A name cannot mix letters that are written from left to right and from right to left.", "昵称不能混用从左往右写和从右往左写的文字。"},
	{"A name that is written from right to left must start with a letter, end with a letter or digit, and have digits of one kind only.", "从右往左写的昵称必须以字母开头、以字母或数字结尾，而且只能用一种数字。"},
	{"That name has %d letters.", "这个昵称有 %d 个字。"},
	{"That name is not allowed.", "不能使用这个昵称。"},
	{"That name is not valid text.", "这个昵称不是有效的文字。"},
	{"That name is too long.", "这个昵称太长了。"},
}
