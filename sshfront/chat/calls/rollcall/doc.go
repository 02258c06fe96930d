// Package rollcall answers a user who asks for the roll of a call. Package calls computes that roll.
//
//	permission.go  who may ask
//	find.go        which call is meant
//	await.go       waits until all have answered
package rollcall
