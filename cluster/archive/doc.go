// Package archive keeps a node's archive in one SQLite file, archive.db. It implements cluster.ArchiveStore
// by the rules of package archival. Only programs and tests import it, because SQLite is large.
//
// # The file
//
// This is format 1. The schema is in file.go.
//
//	meta        the format and the counters, and the manifest: the coverage and the total of all sums
//	sums        the sums of the rows and erasures of each 256 entries, and a copy of the manifest
//	generation  counts checkpoints, as meta does, so that an older copy of the file is noticed
//	messages    the rows, with indexes by id, by place, by the partners of a conversation and by version
//	erasures    the erasures, and how far each has been purged
//	places      the counters of each place
//	segments    ranges of ids, which divide the messages for the search index
//	postings    the search index of each segment
//
// A column named data has a value in the form of package wire, followed by a CRC-32C that is checked on each
// read. The checksum includes the owner, so the file of another node counts as damaged. The other columns only
// find values. An event is 12 bytes in big-endian order there, and a name is a hash.
//
// Later formats must keep the table meta and the number at the start of its record, so that Open can refuse them.
//
// # Damage
//
// SQLite has no checksums, and does not notice a page that has fallen back to an older content. Here a record's checksum proves its
// content, the sums prove that the records are all there, and SQLite's integrity_check proves the indexes. Each read checks the
// first, Changes also the second, and Check all three. Rebuild then does the smallest repair:
//
//	a row's checksum is wrong   the row is deleted, and its entry is a hole
//	a search index's is         that segment is indexed again
//	anything else               the readable records go to a new file, and blocks whose sums differ are holes or gaps
//
// If the sums were destroyed together with records, the new file covers nothing.
//
// # The search index
//
// A segment has up to 8,192 messages. Its index lists them by tokens: hashes of the trigrams of the folded
// text, of its pairs with a character of Chinese, Japanese or Korean, of the place, and of the people.
// An index is never updated. A change marks the segment, and Work builds it
// again. Until then a search scans it, as it always scans the newest segment. A segment also has the range of its
// messages' times, so a query by date skips most segments although times are not monotonic.
//
// meta has a fingerprint of the rules for tokens. A program with other rules uses no index of the file, and marks all segments.
//
// FTS5 does not fit here. With contentless_delete it keeps the tokens of a deleted text, also with secure-delete.
// Without it, a secure delete takes milliseconds for each message and needs the same tokens again, which depend on
// the release of Go. The work of one of its queries has no bound.
//
// # Erased bytes
//
// SQLite's secure_delete overwrites what is deleted. Three kinds of copies remain, and Scrub removes them: the
// postings of marked segments, the write-ahead log, and cells that SQLite left in the unused part of a page when it
// moved them to another page. Each checkpoint wipes the last kind, so SQLite makes no checkpoints by itself.
package archive
