// MinIO's SDK for Go. It is given no region, so it asks the server.
package main

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/tags"

	. "clients/scenario"
)

var (
	ctx     = context.Background()
	address = Must(url.Parse(Endpoint))
	sdk     = Must(minio.New(address.Host, &minio.Options{Creds: credentials.NewEnvAWS(), Secure: address.Scheme == "https"}))
)

type client struct{}

func main() { Run(client{}) }

func (client) CreateBucket() { Check(sdk.MakeBucket(ctx, Bucket, minio.MakeBucketOptions{})) }

func (client) BucketExists() bool { return Must(sdk.BucketExists(ctx, Bucket)) }

func putOptions(metadata Metadata) minio.PutObjectOptions {
	return minio.PutObjectOptions{ContentType: metadata.Type, UserMetadata: map[string]string{"color": metadata.Color}}
}

func (client) Put(key, content string, metadata Metadata) {
	Must(sdk.PutObject(ctx, Bucket, key, strings.NewReader(content), int64(len(content)), putOptions(metadata)))
}

func (client) Upload(key string, content io.Reader, sizeBytes int64) string {
	return Must(sdk.PutObject(ctx, Bucket, key, content, sizeBytes, minio.PutObjectOptions{})).ETag
}

func (client) Get(key string, version *string) io.Reader {
	var options minio.GetObjectOptions
	if version != nil {
		options.VersionID = *version
	}
	return Must(sdk.GetObject(ctx, Bucket, key, options))
}

func (client) GetRange(key string, first, last int64) io.Reader {
	return io.NewSectionReader(Must(sdk.GetObject(ctx, Bucket, key, minio.GetObjectOptions{})), first, last-first+1)
}

func (client) Download(key, path string) {
	Check(sdk.FGetObject(ctx, Bucket, key, path, minio.GetObjectOptions{}))
}

func (client) Head(key string) Metadata {
	head := Must(sdk.StatObject(ctx, Bucket, key, minio.StatObjectOptions{}))
	return Metadata{Type: head.ContentType, Color: head.UserMetadata["Color"]}
}

func (client) Copy(from, to string) {
	head := Must(sdk.StatObject(ctx, Bucket, from, minio.StatObjectOptions{}))
	target := minio.CopyDestOptions{
		Bucket: Bucket, Object: to, ReplaceMetadata: true, ContentType: head.ContentType, UserMetadata: head.UserMetadata,
	}
	Must(sdk.CopyObject(ctx, target, minio.CopySrcOptions{Bucket: Bucket, Object: from, MatchETag: head.ETag}))
}

func (client) PresignGet(key, responseType string) (string, http.Header) {
	query := url.Values{"response-content-type": {responseType}}
	return Must(sdk.PresignedGetObject(ctx, Bucket, key, time.Hour, query)).String(), nil
}

func (client) PresignPut(key string, metadata Metadata) (string, http.Header) {
	headers := putOptions(metadata).Header()
	return Must(sdk.PresignHeader(ctx, "PUT", Bucket, key, time.Hour, nil, headers)).String(), headers
}

func (client) List(prefix string, pageSize int) (keys []string) {
	for object := range sdk.ListObjects(ctx, Bucket, minio.ListObjectsOptions{Prefix: prefix, MaxKeys: pageSize, Recursive: true}) {
		keys = append(keys, Must(object.Key, object.Err))
	}
	return keys
}

func (client) Tag(key, name, value string) string {
	set := Must(tags.MapToObjectTags(map[string]string{name: value}))
	Check(sdk.PutObjectTagging(ctx, Bucket, key, set, minio.PutObjectTaggingOptions{}))
	return Must(sdk.GetObjectTagging(ctx, Bucket, key, minio.GetObjectTaggingOptions{})).ToMap()[name]
}

func (client) EnableVersioning() { Check(sdk.EnableVersioning(ctx, Bucket)) }

func (client) Versions(key string) (ids []string) {
	for version := range sdk.ListObjects(ctx, Bucket, minio.ListObjectsOptions{Prefix: key, WithVersions: true}) {
		ids = append(ids, Must(version.VersionID, version.Err))
	}
	return ids
}

func (client) DeleteAll() {
	versions := sdk.ListObjects(ctx, Bucket, minio.ListObjectsOptions{WithVersions: true, Recursive: true})
	for failure := range sdk.RemoveObjects(ctx, Bucket, versions, minio.RemoveObjectsOptions{}) {
		Check(failure.Err)
	}
}

func (client) DeleteBucket() { Check(sdk.RemoveBucket(ctx, Bucket)) }
