// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseRecord has the texts of sshfront/record.
var chineseRecord = []entry{
	{"an ID of an event is two numbers, such as 1042-1", "事件的 ID 由两个数字组成，例如 1042-1"},
}
