// Package scenario runs the steps of ../../client.ts with one of the SDKs for Go.
package scenario

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"reflect"
	"strings"
)

var Endpoint, Bucket = os.Getenv("S3_ENDPOINT"), os.Getenv("S3_BUCKET")

// Metadata is an object's content type, and the value of its user metadata "color".
type Metadata struct{ Type, Color string }

// Client makes the calls that a user of an SDK would make. Its methods panic if a call fails.
type Client interface {
	CreateBucket()
	BucketExists() bool
	Put(key, content string, metadata Metadata)
	// Upload lets the SDK decide whether to use parts, and returns the ETag. An unknown size is -1.
	Upload(key string, content io.Reader, sizeBytes int64) string
	// Get reads the newest version if version is nil.
	Get(key string, version *string) io.Reader
	GetRange(key string, first, last int64) io.Reader
	// Download uses the SDK's own way to save a large object in a file.
	Download(key, path string)
	Head(key string) Metadata
	// Copy reads the metadata of an object, and passes it to the copy as its replacement metadata.
	Copy(from, to string)
	PresignGet(key, responseType string) (string, http.Header)
	PresignPut(key string, metadata Metadata) (string, http.Header)
	List(prefix string, pageSize int) []string
	// Tag sets one tag, and reads its value back.
	Tag(key, name, value string) string
	EnableVersioning()
	// Versions returns the IDs of an object's versions, newest first.
	Versions(key string) []string
	DeleteAll()
	DeleteBucket()
}

func Run(s3 Client) {
	const key, small = "folder/a b+ü.txt", "0123456789"
	metadata := Metadata{"image/png", "blue"}
	file := os.Getenv("S3_LARGE_FILE")
	large := Must(os.ReadFile(file))
	expectSmallObject := func(key string) {
		expect(read(s3.Get(key, nil)), small)
		expect(s3.Head(key), metadata)
	}
	step("create-bucket", func() {
		s3.CreateBucket()
		expect(s3.BucketExists(), true)
	})
	step("put", func() { s3.Put(key, small, metadata) })
	step("get", func() { expectSmallObject(key) })
	step("range", func() { expect(read(s3.GetRange(key, 2, 5)), "2345") })
	step("stream", func() {
		content := large[:1_500_000]
		s3.Upload("stream", io.MultiReader(bytes.NewReader(content)), -1)
		expect(read(s3.Get("stream", nil)), string(content))
	})
	step("multipart", func() {
		etag := s3.Upload("large", Must(os.Open(file)), int64(len(large)))
		expect(strings.Contains(etag, "-"), true)
		s3.Download("large", "download")
		expect(string(Must(os.ReadFile("download"))), string(large))
	})
	step("copy", func() {
		s3.Copy(key, "copy")
		expectSmallObject("copy")
	})
	step("presigned-get", func() {
		url, headers := s3.PresignGet(key, "text/csv")
		response := send("GET", url, headers, "")
		expect(read(response.Body), small)
		expect(response.Header.Get("Content-Type"), "text/csv")
	})
	step("presigned-put", func() {
		url, headers := s3.PresignPut("presigned", metadata)
		send("PUT", url, headers, small)
		expectSmallObject("presigned")
	})
	step("list", func() {
		keys := []string{"list/a", "list/b c", "list/d&e", "list/f+g", "list/ü"}
		for _, key := range keys {
			s3.Put(key, "", metadata)
		}
		expect(s3.List("list/", 2), keys)
		expect(read(s3.Get("list/a", nil)), "")
	})
	step("tags", func() { expect(s3.Tag(key, "stage", "in review"), "in review") })
	step("versions", func() {
		s3.EnableVersioning()
		s3.Put("versioned", "old", metadata)
		s3.Put("versioned", "new", metadata)
		versions := s3.Versions("versioned")
		expect(len(versions), 2)
		expect(read(s3.Get("versioned", &versions[1])), "old")
	})
	step("bulk-delete", func() {
		s3.DeleteAll()
		expect(len(s3.List("", 1000)), 0)
	})
	step("delete-bucket", func() {
		s3.DeleteBucket()
		expect(s3.BucketExists(), false)
	})
}

func Check(err error) {
	if err != nil {
		panic(err)
	}
}

func Must[T any](value T, err error) T {
	Check(err)
	return value
}

func step(name string, run func()) {
	defer func() {
		if failure := recover(); failure != nil {
			fmt.Printf("fail %s: %q\n", name, fmt.Sprint(failure))
		}
	}()
	run()
	fmt.Println("ok", name)
}

func expect[T any](actual, expected T) {
	if !reflect.DeepEqual(actual, expected) {
		panic(fmt.Sprintf("got %.200s instead of %.200s", fmt.Sprint(actual), fmt.Sprint(expected)))
	}
}

func read(content io.Reader) string { return string(Must(io.ReadAll(content))) }

// send uses a presigned URL without the SDK.
func send(method, url string, headers http.Header, body string) *http.Response {
	request := Must(http.NewRequest(method, url, strings.NewReader(body)))
	for name, values := range headers {
		request.Header.Set(name, values[0])
	}
	response := Must(http.DefaultClient.Do(request))
	if response.StatusCode != http.StatusOK {
		panic(read(response.Body))
	}
	return response
}
