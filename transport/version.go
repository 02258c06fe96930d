package transport

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// splitVersion returns the name and the version of a protocol, such as "raft" and 2 for
// "raft/2". A protocol without a number has only version 1.
func splitVersion(proto string) (name string, version int) {
	i := strings.LastIndexByte(proto, '/')
	if i < 0 {
		return proto, 1
	}
	version, err := strconv.Atoi(proto[i+1:])
	if err != nil || version < 1 {
		return proto, 1
	}
	return proto[:i], version
}

// supportedVersions returns the protocol and all its earlier versions, newest first.
func supportedVersions(proto string) []string {
	name, newest := splitVersion(proto)
	if name == proto {
		return []string{proto}
	}
	all := make([]string, 0, newest)
	for v := newest; v > 0; v-- {
		all = append(all, name+"/"+strconv.Itoa(v))
	}
	return all
}

// sortVersions sorts later versions first, because TLS selects the first protocol in the
// server's list that the client also offers.
func sortVersions(protos []string) {
	slices.SortFunc(protos, func(a, b string) int {
		nameA, versionA := splitVersion(a)
		nameB, versionB := splitVersion(b)
		return cmp.Or(cmp.Compare(nameA, nameB), cmp.Compare(versionB, versionA))
	})
}
