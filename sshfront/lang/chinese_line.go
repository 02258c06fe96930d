// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseLine has the texts of sshfront/line.
var chineseLine = []entry{
	{" and %d more", " 另有 %d 条"},
	{"not found [%s]: ", "未找到 [%s]："},
	{"search [%s]: ", "搜索 [%s]："},
}
