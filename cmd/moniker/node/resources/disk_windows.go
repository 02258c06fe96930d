package resources

import "golang.org/x/sys/windows"

// diskBytes returns the total and available bytes of the disk that holds dir, or zeros if they are unknown.
func diskBytes(dir string) (size, free int64) {
	path, err := windows.UTF16PtrFromString(dir)
	var available, total uint64
	if err != nil || windows.GetDiskFreeSpaceEx(path, &available, &total, nil) != nil {
		return 0, 0
	}
	return int64(total), int64(available)
}
