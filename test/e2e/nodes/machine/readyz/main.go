// Command readyz stands in for the health check of RKE2's API server, which requires a client certificate. `readyz serve` answers it, and
// `readyz ask` fails unless it is answered.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"
)

const (
	address = "127.0.0.1:6443"
	folder  = "/var/lib/rancher/rke2/server/tls/"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func authority(name string) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(must(os.ReadFile(folder + name + ".crt")))
	return pool
}

func identity(name string) []tls.Certificate {
	return []tls.Certificate{must(tls.LoadX509KeyPair(folder+name+".crt", folder+name+".key"))}
}

func serve() {
	http.HandleFunc("GET /readyz", func(response http.ResponseWriter, _ *http.Request) { fmt.Fprint(response, "ok") })
	config := &tls.Config{
		Certificates: identity("serving-kube-apiserver"),
		ClientCAs:    authority("client-ca"),
		ClientAuth:   tls.RequireAndVerifyClientCert,
	}
	log.Fatal(http.Serve(must(tls.Listen("tcp", address, config)), nil))
}

func ask() {
	config := &tls.Config{Certificates: identity("client-kube-apiserver"), RootCAs: authority("server-ca")}
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: config}}
	if response := must(client.Get("https://" + address + "/readyz")); response.StatusCode != http.StatusOK {
		log.Fatal(response.Status)
	}
}

func main() {
	switch os.Args[len(os.Args)-1] {
	case "serve":
		serve()
	case "ask":
		ask()
	default:
		log.Fatal("usage: readyz serve|ask")
	}
}
