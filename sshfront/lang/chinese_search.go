// go test -update writes the English side of this file. Only the translations are written by hand.

package lang

// chineseSearch has the texts of sshfront/internal/search.
var chineseSearch = []entry{
	{"%.40s can mean minutes or months. Write min or mo.", "%.40s 可能指分钟，也可能指月。请写 min 或 mo。"},
	{"%.40s can mean today or a week ago. Write today or the date.", "%.40s 可能指今天，也可能指一周前。请写 today 或具体日期。"},
	{"%.40s is not a clear date. Write the year first, as in 2026-03-05 or 2026-03, or today, yesterday or 2d.", "%.40s 不是明确的日期。请把年份写在前面，如 2026-03-05、2026-03，或写 today、yesterday、2d。"},
	{"%.40s is not a day. Use before: or after: with it.", "%.40s 不是某一天，请配合 before: 或 after: 使用。"},
	{"%.40s was searched as text, because from: takes one name.", "%.40s 按普通文字搜索，因为 from: 只接受一个昵称。"},
	{"%.40s was searched as text, because in: takes one of your rooms, or @NAME.", "%.40s 按普通文字搜索，因为 in: 只接受你所在的房间或“@昵称”。"},
	{"%.40s was searched as text. Dates look like 2026-03-05, 2026-03, yesterday or 2d.", "%.40s 按普通文字搜索。日期的写法如 2026-03-05、2026-03、yesterday 或 2d。"},
	{"A search can have at most %d characters. Yours has %s.", "搜索内容最多 %d 个字符，你输入了 %s 个。"},
	{"A search can have at most %d filters.", "一次最多使用 %d 个筛选条件。"},
	{"A search can have at most %d words. Yours has %d.", "一次最多搜索 %d 个词，你输入了 %d 个。"},
	{"No time fits all those dates. before: and after: leave out the day that they name.", "没有时间能同时满足这些日期。before: 和 after: 都不含所写的那一天。"},
	{"Older messages are no longer kept.", "更早的消息已不再保留。"},
	{"Older messages of %s are no longer kept, because there is no archive below feature level 3.", "%s 更早的消息已不再保留，因为功能级别低于 3 时没有存档。"},
	{"Older messages of %s are no longer kept.", "%s 更早的消息已不再保留。"},
	{"Searched %s back to %s.", "已搜索 %s，最早到 %s。"},
	{"Searched your rooms and conversations back to %s.", "已搜索你的房间和私聊，最早到 %s。"},
	{"That time is still to come. after: leaves out the day that it names, so today is on:today.", "那个时间还没到。after: 不包括它所写的那一天，要找今天的消息请写 on:today。"},
}
