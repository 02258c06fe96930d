package config

import (
	"fmt"
	"testing"
)

func TestTrustedProxyListAcceptsAddressesAndNetworks(t *testing.T) {
	all, err := ParseProxyNetworks("10.0.0.9, 10.0.1.0/24 2001:db8::1,2001:db8:1::/48,::ffff:10.0.0.8,::ffff:10.2.0.0/112")
	if got, want := fmt.Sprint(all), "[10.0.0.9/32 10.0.1.0/24 2001:db8::1/128 2001:db8:1::/48 10.0.0.8/32 10.2.0.0/16]"; err != nil || got != want {
		t.Errorf("%s, %v; want %s", got, err, want)
	}
}
