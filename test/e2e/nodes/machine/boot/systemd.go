package main

import "syscall"

const systemd = "/lib/systemd/systemd"

// Capabilities whose effects no namespace contains, by their numbers in linux/capability.h.
var hostWide = map[string]uintptr{"CAP_SYS_MODULE": 16, "CAP_SYS_RAWIO": 17, "CAP_SYS_BOOT": 22, "CAP_SYS_TIME": 25,
	"CAP_AUDIT_CONTROL": 30, "CAP_AUDIT_READ": 37}

// becomeSystemd replaces this process with systemd. Even in a container, systemd raises fs.file-max, loads kernel modules and mounts more
// cgroup hierarchies if it can, and all of that would change the host (https://systemd.io/CONTAINER_INTERFACE).
func becomeSystemd() {
	// These settings belong to the machine's network namespace, so they stay writable.
	check(syscall.Mount("/proc/sys/net", "/proc/sys/net", "", syscall.MS_BIND, ""))
	check(syscall.Mount("/proc/sys", "/proc/sys", "", syscall.MS_BIND|syscall.MS_REC, ""))
	for _, path := range append([]string{"/proc/sys", "/sys"}, hostCgroups().readOnly()...) {
		check(syscall.Mount("", path, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""), "make read-only:", path)
	}
	for name, number := range hostWide {
		if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_CAPBSET_DROP, number, 0); errno != 0 {
			check(errno, "drop", name)
		}
	}
	check(syscall.Exec(systemd, []string{systemd, "--unit=multi-user.target", "--log-target=journal"}, []string{"container=drover-test"}))
}
