package app

import (
	"fmt"
	"io"
	"regexp"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
)

// comingRelease is the version of the next release. It must match the first section of CHANGELOG.md.
const comingRelease = "1.0.0"

// buildVersion returns the version of this build.
func buildVersion() string {
	var stamped string
	if info, ok := debug.ReadBuildInfo(); ok {
		stamped = info.Main.Version
	}
	return versionFromBuildStamp(stamped)
}

// versionFromBuildStamp converts the module version that the go command stamped into the binary to the version that
// moniker reports. A release tag is returned unchanged. Any other build becomes a prerelease of comingRelease, with
// the commit time and hash if they are known. Package managers therefore sort it after older builds and before the
// release.
func versionFromBuildStamp(stamped string) string {
	dev := "v" + comingRelease + "-dev"
	commit := regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{7})[0-9a-f]{5}(\+dirty)?$`).FindStringSubmatch(stamped)
	switch {
	case commit != nil && commit[3] != "":
		return dev + "." + commit[1] + "+" + commit[2] + ".dirty"
	case commit != nil:
		return dev + "." + commit[1] + "+" + commit[2]
	case stamped == "" || stamped == "(devel)":
		return dev
	}
	return stamped
}

func versionCommand(out io.Writer) *cobra.Command {
	return cli.Command("version", "print the version", func(*cobra.Command, []string) error {
		fmt.Fprintln(out, versionLine())
		return nil
	})
}

func versionLine() string {
	return fmt.Sprintf("moniker %s (%s, %s/%s)", buildVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
