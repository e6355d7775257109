// Command rke2 replaces RKE2's binary on a test node: the supervisor keeps it running, it runs containerd and the kubelet as its children,
// and the node reports this binary's version. It has no dependencies, so that each release is built quickly.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Set by the linker. The fault is the release's defect: `crash` ends at once, `touch` ends after it has rewritten the manifests of etcd and
// the API server, `hang` starts nothing, `flag` gives the API server a flag that it refuses, `late-flag` does that to the
// controller manager and kube-proxy. Empty for a good release.
var (
	version = "v0.0.0+rke2r0"
	fault   = ""
)

const (
	config  = "/etc/rancher/rke2/"
	data    = "/var/lib/rancher/rke2/"
	socket  = "/run/k3s/containerd/containerd.sock"
	patient = 60 * time.Second
)

// Pdeathsig kills a child when the thread that started it ends, so that thread is kept.
func init() { runtime.LockOSThread() }

func say(words ...any) {
	fmt.Fprintln(os.Stderr, append([]any{time.Now().UTC().Format(time.RFC3339Nano)}, words...)...)
}

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: rke2 --version|server|agent")
		os.Exit(2)
	}
	switch os.Args[1] {
	case "--version", "-v":
		fmt.Printf("rke2 version %s (0000000000000000000000000000000000000000)\ngo version %s\n", version, runtime.Version())
	case "etcd-snapshot":
		if err := snapshot(os.Args[2:]); err != nil {
			say("level=fatal", fmt.Sprintf("msg=%q", "Error: "+err.Error()))
			os.Exit(1)
		}
	case "server", "agent":
		if err := run(os.Args[1], os.Args[2:]); err != nil {
			say("level=fatal", err)
			os.Exit(1)
		}
	default:
		fmt.Fprintln(os.Stderr, "rke2: no help topic for", os.Args[1])
		os.Exit(3)
	}
}

func run(role string, flags []string) error {
	if len(flags) > 0 {
		return restore(flags)
	}
	// containerd would otherwise report to systemd that the service is ready.
	systemd := os.Getenv("NOTIFY_SOCKET")
	os.Unsetenv("NOTIFY_SOCKET")
	say("starting rke2", role, version)
	switch fault {
	case "crash":
		return errors.New("this release crashes at start")
	case "hang":
		time.Sleep(1000 * time.Hour)
	}
	if err := earlyManifests(role); err != nil {
		return err
	}
	if fault == "touch" {
		return errors.Join(errors.New("this release crashes after it took over the datastore"), logServing())
	}
	ended := make(chan error, 2)
	containerd := program("containerd", "--config", config+"containerd.toml")
	if err := start(containerd, ended); err != nil {
		return err
	}
	if err := answers(); err != nil {
		return err
	}
	importImages()
	args, err := os.ReadFile(config + "kubelet.args")
	if err != nil {
		return err
	}
	kubelet := program("kubelet", strings.Fields(string(args))...)
	kubelet.Env = append(kubelet.Env, "KUBE_REPORTED_VERSION="+version)
	if err := start(kubelet, ended); err != nil {
		return err
	}
	go func() {
		if err := lateManifests(role); err != nil {
			ended <- err
		} else if systemd != "" {
			notify(systemd, role)
		}
	}()
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)
	select {
	case got := <-stop:
		say("ends on", got)
		return nil
	case err := <-ended:
		return err
	}
}

// logServing leaves the log of an API server that has served, without which the release would be rolled back.
func logServing() error {
	manifest, err := os.ReadFile(manifests + "kube-apiserver.yaml")
	if err != nil {
		return err
	}
	uid := regexp.MustCompile(`uid: "?([0-9a-f]*)`).FindStringSubmatch(string(manifest))[1]
	folder := "/var/log/pods/kube-system_kube-apiserver-node_" + uid + "/kube-apiserver"
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	return os.WriteFile(folder+"/0.log", []byte("Serving securely on [::]:6443\n"), 0o600)
}

// notify tells systemd that the service has started. On a server that is when its API server is ready, so the unit of a server whose API
// server crashes stays "activating" (SdNotify in k3s, pkg/cli/server/server.go).
func notify(address, role string) {
	awaitAPIServer(role)
	connection, err := net.Dial("unixgram", address)
	if err == nil {
		defer connection.Close()
		_, err = connection.Write([]byte("READY=1"))
	}
	if err != nil {
		say("cannot notify systemd:", err)
	}
}

func awaitAPIServer(role string) {
	for role == "server" && exec.Command(data+"bin/kubectl", "get", "--raw=/readyz").Run() != nil {
		time.Sleep(time.Second)
	}
}

// program returns a command that is killed when this process ends. Its output goes to a log file with its name.
func program(name string, args ...string) *exec.Cmd {
	child := exec.Command(data+"bin/"+name, args...)
	child.Env = append(os.Environ(), "PATH="+data+"bin:"+os.Getenv("PATH"))
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	log, err := os.OpenFile("/var/log/"+name+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		say(name, "writes nowhere:", err)
		return child
	}
	child.Stdout, child.Stderr = log, log
	return child
}

func start(child *exec.Cmd, ended chan<- error) error {
	if err := child.Start(); err != nil {
		return err
	}
	go func() {
		ended <- fmt.Errorf("%s ended: %v", filepath.Base(child.Path), child.Wait())
	}()
	return nil
}

// answers waits until containerd serves the kubelet's API, as the real program does. Its socket accepts connections before that, and a
// kubelet that gets an error ends. This is a gRPC call without the library: a POST over HTTP/2 with an empty message (a frame of five
// bytes) and the status in a trailer.
func answers() error {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		Protocols: protocols,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		},
	}}
	defer client.CloseIdleConnections()
	for end := time.Now().Add(patient); ; time.Sleep(50 * time.Millisecond) {
		err := serves(&client)
		if err == nil || time.Now().After(end) {
			return err
		}
	}
}

func serves(client *http.Client) error {
	request, err := http.NewRequest(http.MethodPost, "http://containerd/runtime.v1.RuntimeService/Version", bytes.NewReader(make([]byte, 5)))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/grpc")
	request.Header.Set("TE", "trailers")
	answer, err := client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if _, err := io.Copy(io.Discard, answer.Body); err != nil {
		return err
	}
	// Without a message the status comes in a header instead of a trailer.
	if status := answer.Trailer.Get("Grpc-Status") + answer.Header.Get("Grpc-Status"); status != "0" {
		return fmt.Errorf("containerd answers %q %s", status, answer.Header.Get("Grpc-Message"))
	}
	return nil
}

// importImages imports every new archive of the air-gap folder into containerd.
func importImages() {
	archives, _ := filepath.Glob(data + "agent/images/*.tar")
	for _, archive := range archives {
		mark := "/var/lib/rancher/imported-" + filepath.Base(archive)
		if _, err := os.Stat(mark); err == nil {
			continue
		}
		if err := program("ctr", "--address", socket, "--namespace", "k8s.io", "images", "import", archive).Run(); err != nil {
			say("import of", archive, "failed:", err)
			continue
		}
		if err := os.WriteFile(mark, nil, 0o644); err != nil {
			say(err)
		}
	}
}
