// Command application is an HTTP server that needs a moment to start, and stops gracefully.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os/signal"
	"syscall"
	"time"
)

const (
	// With a probe every second, the pod is Ready within five.
	startup = 4 * time.Second
	// Requests still arrive until every kube-proxy has removed the endpoint.
	lameDuck = 5 * time.Second
)

func main() {
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	time.Sleep(startup)
	server := http.Server{Addr: ":8080", Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go func() {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	<-terminated.Done()
	time.Sleep(lameDuck)
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}
