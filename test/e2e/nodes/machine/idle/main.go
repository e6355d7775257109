// Command idle replaces containerd and the kubelet on a machine without Kubernetes. It runs
// nothing, and only answers the health check of the program that it is named after.
package main

import (
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
)

const socket = "/run/k3s/containerd/containerd.sock"

func listen() (net.Listener, error) {
	if filepath.Base(os.Args[0]) == "kubelet" {
		return net.Listen("tcp", "127.0.0.1:10248")
	}
	if err := os.MkdirAll(filepath.Dir(socket), 0o700); err != nil {
		return nil, err
	}
	if err := os.RemoveAll(socket); err != nil {
		return nil, err
	}
	return net.Listen("unix", socket)
}

func main() {
	listener, err := listen()
	if err != nil {
		log.Fatal(err)
	}
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	healthy := func(response http.ResponseWriter, _ *http.Request) { response.Header().Set("Grpc-Status", "0") }
	server := http.Server{Protocols: protocols, Handler: http.HandlerFunc(healthy)}
	log.Fatal(server.Serve(listener))
}
