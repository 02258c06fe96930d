// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseAmount has the texts of sshfront/amount.
var chineseAmount = []entry{
	{"%s %s", "%s %s"},
	{"can count by 1,000 or by 1,024: write %[1]sB or %[1]siB", "既可按 1,000 也可按 1,024 计：请写 %[1]sB 或 %[1]siB"},
	{"can mean minutes or months: write min or months", "既可指分钟也可指月：请写 min 或 months"},
	{"does not come to a whole number", "算出来不是整数"},
	{"has a number without a unit: write 30s, 10m, 2h or 7d", "里有数字没带单位：请写 30s、10m、2h 或 7d"},
	{"has a point that can mean two things: write %s or %s", "里的小数点有歧义：请写 %s 或 %s"},
	{"is neither on nor off", "既不是 on 也不是 off"},
	{"is not a size: write 4096, 256KiB or 50MB", "不是有效的大小：请写 4096、256KiB 或 50MB"},
	{"is not a span of time: write 30s, 10m, 2h or 7d", "不是有效的时长：请写 30s、10m、2h 或 7d"},
	{"is not a whole number", "不是整数"},
	{"is too large", "太大了"},
}
