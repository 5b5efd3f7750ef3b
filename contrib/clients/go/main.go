// Count writes 1, 2, 3, … to the key count/go, each number exactly once. See docs/library/clients.md.
package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/health" // Without this import, healthCheckConfig is ignored.
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"

	pb "raftctl/api/raftctl/v1"
)

var (
	endpoints  = flag.String("endpoints", "127.0.0.1:7400", "HOST:PORT of all voters, with commas")
	config     = flag.String("config", "service-config.json", "the gRPC service config")
	cacert     = flag.String("cacert", "", "the cluster's CA; turns TLS on")
	serverName = flag.String("server-name", "raftctl", "a name in the certificates of all nodes")
	tokenFile  = flag.String("token-file", "", "a token of the role operator")
)

func main() {
	flag.Parse()
	ctx := context.Background()
	if *tokenFile != "" {
		if *cacert == "" {
			log.Fatal("--token-file needs --cacert")
		}
		token := strings.TrimSpace(string(must(os.ReadFile(*tokenFile))))
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
	}
	kv := pb.NewKvServiceClient(connect())
	clientID := rand.Text()
	for n := uint64(1); ; n++ {
		session := &pb.Session{ClientId: clientID, Sequence: n, LowestPending: n}
		request := &pb.PutRequest{Key: "count/go", Value: fmt.Sprint(n), Session: session}
		response, err := kv.Put(ctx, request)
		if status.Code(err) == codes.Unavailable {
			// gRPC does not retry if the node dies in the middle of its response.
			log.Printf("sending %d again: %v", n, err)
			response, err = kv.Put(ctx, request)
		}
		if err != nil {
			log.Fatal(describe(err))
		}
		fmt.Println(n, "replaces", response.GetPrev().GetValue())
	}
}

func connect() *grpc.ClientConn {
	var state resolver.State
	for address := range strings.SplitSeq(*endpoints, ",") {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: address})
	}
	nodes := manual.NewBuilderWithScheme("nodes")
	nodes.InitialState(state)
	security := insecure.NewCredentials()
	if *cacert != "" {
		security = must(credentials.NewClientTLSFromFile(*cacert, ""))
	}
	reconnect := backoff.DefaultConfig
	reconnect.MaxDelay = time.Second
	return must(grpc.NewClient("nodes:///"+*serverName,
		grpc.WithResolvers(nodes),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: 5 * time.Second}),
		grpc.WithTransportCredentials(security),
		grpc.WithDefaultServiceConfig(string(must(os.ReadFile(*config)))),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
	))
}

func describe(err error) string {
	failure := status.Convert(err)
	for _, detail := range failure.Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return fmt.Sprintf("%s: %s %v", info.Reason, failure.Message(), info.Metadata)
		}
	}
	return err.Error()
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
