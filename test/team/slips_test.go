package team

import (
	"math/rand/v2"
	"slices"
)

// slips are mistakes in line i of a file. Some involve line j too. They may modify the file.
var slips = []func(f file, i, j int) file{
	func(f file, i, j int) file { // a copied line that has kept its nickname
		f[i].nick = f[j].nick
		return f
	},
	func(f file, i, j int) file { // a copied line that has kept its key
		f[i].credential = f[j].credential
		return f
	},
	func(f file, i, j int) file { // swapped keys
		f[i].credential, f[j].credential = f[j].credential, f[i].credential
		return f
	},
	func(f file, i, _ int) file { // a nickname that is misspelled on one line
		f[i].nick += "x"
		return f
	},
	func(f file, i, _ int) file { // a misspelled principal
		if f[i].authority != "" {
			f[i].credential = wrongPair(f[i].nick+"x", f[i].authority)
		}
		return f
	},
	func(f file, _, _ int) file { // a wrong authority
		for i, l := range f {
			if l.authority != "" {
				f[i].credential = wrongPair(l.nick, "hosts")
			}
		}
		return f
	},
	func(f file, i, _ int) file { // a missing user
		return f.without(func(l line) bool { return l.nick == f[i].nick })
	},
	func(f file, i, _ int) file { // a missing line
		return slices.Delete(f, i, i+1)
	},
	func(f file, i, _ int) file { // a missing key
		f[i].credential = credential{}
		return f
	},
}

func wrongPair(user, authority string) credential {
	c := pair(user, authority)
	c.holder = ""
	return c
}

// withSlips returns a copy of a file with n random slips.
func withSlips(r *rand.Rand, f file, n int) file {
	f = slices.Clone(f)
	for range n {
		f = slips[r.IntN(len(slips))](f, r.IntN(len(f)), r.IntN(len(f)))
	}
	return f
}
