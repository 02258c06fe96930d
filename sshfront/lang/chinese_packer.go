// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chinesePacker has the texts of sshfront/internal/packer.
var chinesePacker = []entry{
	{"the text has a letter with more marks than fit into a message of %s characters", "正文里有一个字带的附加符号太多，一条 %s 个字符的消息装不下"},
	{"the text has more than %d MiB of empty lines and blanks before line %d", "正文第 %[2]d 行之前的空行和空格超过了 %[1]d MiB"},
}
