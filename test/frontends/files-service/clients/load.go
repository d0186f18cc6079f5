// Reads and writes a few files at random servers until its standard input ends, and prints the history.
// Arguments: DIRECTORY SHARE_OF_READS ADDRESS...
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pb "qdfs/v1"
)

const idBytes = 16

var started = time.Now()

// Every tenth value is large enough to be stored in a chunk.
func contentOf(id string) []byte {
	if id[idBytes-1] == '0' {
		return bytes.Repeat([]byte(id), 20000)
	}
	return []byte(id)
}

func put(ctx context.Context, files pb.FilesClient, file *pb.PutFileRequest, trailer grpc.CallOption) (*pb.FileChangeReply, error) {
	if len(file.Content) == idBytes {
		return files.Put(ctx, file, trailer)
	}
	stream, err := files.PutStream(ctx, trailer)
	if err != nil {
		return nil, err
	}
	if stream.Send(&pb.PutFilePiece{File: file}) == nil {
		_ = stream.Send(&pb.PutFilePiece{Last: true}) // CloseAndRecv reports a failure
	}
	return stream.CloseAndRecv()
}

func operate(files pb.FilesClient, path string, isRead bool, id string, seen map[string]uint64) map[string]any {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	row := map[string]any{"kind": "get", "path": path, "version": nil, "valueId": nil, "outcome": "ok", "callNs": time.Since(started)}
	if isRead {
		reply, err := files.Get(ctx, &pb.GetFileRequest{Path: path})
		if err == nil {
			found := string(reply.Content[:idBytes])
			if !bytes.Equal(reply.Content, contentOf(found)) {
				log.Fatalf("%s has wrong content", path)
			}
			row["version"], row["valueId"], seen[path] = reply.File.Version, found, reply.File.Version
		} else if status.Code(err) != codes.NotFound {
			row["outcome"] = "fail"
		}
	} else {
		row["kind"], row["valueId"] = "put", id
		file := &pb.PutFileRequest{Path: path, Content: contentOf(id)}
		if seen[path] > 0 && rand.IntN(4) == 0 {
			file.IfVersion = seen[path]
			row["precondition"] = map[string]any{"version": seen[path]}
		}
		var trailer metadata.MD
		reply, err := put(ctx, files, file, grpc.Trailer(&trailer))
		switch {
		case err == nil:
			row["version"], seen[path] = reply.Version, reply.Version
		case !slices.Contains(trailer.Get("qdfs-outcome"), "refused"):
			row["outcome"], row["returnNs"] = "unknown", nil
			return row
		case status.Code(err) == codes.FailedPrecondition:
			row["outcome"], row["refusal"] = "fail", "version-differs"
		default:
			row["outcome"] = "fail"
		}
	}
	row["returnNs"] = time.Since(started)
	return row
}

func main() {
	reads, err := strconv.ParseFloat(os.Args[2], 64)
	if err != nil {
		log.Fatal(err)
	}
	var servers []pb.FilesClient
	for _, address := range os.Args[3:] {
		channel, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
		if err != nil {
			log.Fatal(err)
		}
		servers = append(servers, pb.NewFilesClient(channel))
	}
	var isOver atomic.Bool
	var clients sync.WaitGroup
	for client := range 4 {
		clients.Go(func() {
			seen := map[string]uint64{}
			for count := 0; !isOver.Load(); count++ {
				path, server := fmt.Sprintf("%s/%d", os.Args[1], rand.IntN(8)), rand.IntN(len(servers))
				row := operate(servers[server], path, rand.Float64() < reads, fmt.Sprintf("%02d%014d", client, count), seen)
				row["client"], row["server"] = client, server
				if err := json.NewEncoder(os.Stdout).Encode(row); err != nil {
					log.Fatal(err)
				}
			}
		})
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	isOver.Store(true)
	clients.Wait()
}
