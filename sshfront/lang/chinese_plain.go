// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chinesePlain has the texts of sshfront/plain.
var chinesePlain = []entry{
	{"line %d is neither UTF-8 nor UTF-16 text: %.60q. To convert a file: iconv -f CHARSET -t UTF-8 FILE", "第 %d 行既不是 UTF-8 也不是 UTF-16 文本：%.60q。要转换文件：iconv -f CHARSET -t UTF-8 FILE"},
}
