package main

import (
	"os"
	"strings"
	"syscall"
)

const cgroups = "/sys/fs/cgroup/"

// cgroupVersion is what a machine does differently with cgroup v1 and v2.
type cgroupVersion interface {
	// create makes the machine's group on the host, and has the process with these attributes start in it.
	create(group string, first *syscall.SysProcAttr)
	// mount shows the machine's group at the target. It runs in the machine's process 1.
	mount(target string)
	// readOnly returns the mounts that systemd must not change.
	readOnly() []string
	// groups returns the folder of the services' groups, and the group of process 1.
	groups() (services, first string)
}

func hostCgroups() cgroupVersion {
	if _, err := os.Stat(cgroups + "cgroup.controllers"); err == nil {
		return cgroupV2{}
	}
	return cgroupV1{}
}

func enter(group string) {
	check(os.WriteFile(group+"/cgroup.procs", []byte("0"), 0o644), "enter", group)
}

type cgroupV1 struct{}

func (cgroupV1) hierarchies() (names []string) {
	for _, name := range []string{"cpu", "cpuacct", "cpuset", "memory", "devices", "freezer", "blkio", "pids", "systemd"} {
		if _, err := os.Stat(cgroups + name + "/cgroup.procs"); err == nil {
			names = append(names, name)
		}
	}
	return names
}

func (v cgroupV1) create(group string, _ *syscall.SysProcAttr) {
	for _, name := range v.hierarchies() {
		tree := cgroups + name + "/"
		check(os.MkdirAll(tree+group, 0o755))
		if name == "cpuset" {
			// A new cpuset accepts no process until its processors and memory nodes are set.
			for folder, parts := tree, strings.Split(group, "/"); len(parts) > 0; parts = parts[1:] {
				folder += parts[0] + "/"
				for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
					value, err := os.ReadFile(tree + file)
					check(err)
					check(os.WriteFile(folder+file, value, 0o644))
				}
			}
		}
		enter(tree + group)
	}
}

func (v cgroupV1) mount(target string) {
	mount("tmpfs", target, "tmpfs", 0, "mode=755")
	for _, name := range v.hierarchies() {
		option := name
		if name == "systemd" {
			option = "none,name=systemd"
		}
		mount("cgroup", target+name, "cgroup", 0, option)
	}
}

func (cgroupV1) readOnly() []string { return []string{cgroups} }

func (cgroupV1) groups() (string, string) {
	return cgroups + "systemd/system.slice", cgroups + "systemd"
}

// With cgroup v2, a group that passes controllers on to its children can have no processes of its own. So boot stays outside of the
// machine's group, and process 1 moves on to initScope, as systemd would.
type cgroupV2 struct{}

const initScope = "init.scope"

func (v cgroupV2) create(group string, first *syscall.SysProcAttr) {
	check(os.MkdirAll(cgroups+group+"/"+initScope, 0o755))
	folder := cgroups
	for _, part := range strings.Split(group, "/") {
		v.delegate(folder)
		folder += part + "/"
	}
	descriptor, err := syscall.Open(folder, syscall.O_DIRECTORY|syscall.O_CLOEXEC, 0)
	check(err, "open", folder)
	first.UseCgroupFD, first.CgroupFD = true, descriptor
}

// delegate passes all controllers of a group on to its children.
func (cgroupV2) delegate(folder string) {
	controllers, err := os.ReadFile(folder + "cgroup.controllers")
	check(err)
	for _, name := range strings.Fields(string(controllers)) {
		check(os.WriteFile(folder+"cgroup.subtree_control", []byte("+"+name), 0o644), "delegate", name)
	}
}

func (v cgroupV2) mount(target string) {
	mount("cgroup2", target, "cgroup2", 0, "")
	enter(target + initScope)
	v.delegate(target)
}

func (cgroupV2) readOnly() []string { return nil }

func (cgroupV2) groups() (string, string) { return cgroups + "system.slice", cgroups + initScope }
