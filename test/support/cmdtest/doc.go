// Package cmdtest holds the fixtures and assertions that the tests of several packages in cmd/moniker
// share. Only tests import it.
package cmdtest
