package diskspace

import "golang.org/x/sys/windows"

// diskBytes returns the size of a folder's disk and what can still be written to it, or zeros if that is not known.
func diskBytes(dir string) (size, free int64) {
	path, err := windows.UTF16PtrFromString(dir)
	var available, total uint64
	if err != nil || windows.GetDiskFreeSpaceEx(path, &available, &total, nil) != nil {
		return 0, 0
	}
	return int64(total), int64(available)
}
