// The AWS SDK for Go 2. It takes its keys and region from the environment.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	. "clients/scenario"
)

var (
	ctx       = context.Background()
	sdk       = s3.NewFromConfig(Must(config.LoadDefaultConfig(ctx, config.WithBaseEndpoint(Endpoint))))
	transfers = transfermanager.New(sdk)
	presigner = s3.NewPresignClient(sdk)
)

type client struct{}

func main() { Run(client{}) }

func (client) CreateBucket() { Must(sdk.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &Bucket})) }

func (client) BucketExists() bool {
	_, err := sdk.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &Bucket})
	return !errors.As(err, new(*types.NotFound)) && Must(true, err)
}

func putInput(key string, body io.Reader, metadata Metadata) *s3.PutObjectInput {
	user := map[string]string{"color": metadata.Color}
	return &s3.PutObjectInput{Bucket: &Bucket, Key: &key, Body: body, ContentType: &metadata.Type, Metadata: user}
}

func (client) Put(key, content string, metadata Metadata) {
	Must(sdk.PutObject(ctx, putInput(key, strings.NewReader(content), metadata)))
}

func (client) Upload(key string, content io.Reader, _ int64) string {
	return *Must(transfers.UploadObject(ctx, &transfermanager.UploadObjectInput{Bucket: &Bucket, Key: &key, Body: content})).ETag
}

func (client) Get(key string, version *string) io.Reader {
	return Must(sdk.GetObject(ctx, &s3.GetObjectInput{Bucket: &Bucket, Key: &key, VersionId: version})).Body
}

func (client) GetRange(key string, first, last int64) io.Reader {
	span := fmt.Sprintf("bytes=%d-%d", first, last)
	return Must(sdk.GetObject(ctx, &s3.GetObjectInput{Bucket: &Bucket, Key: &key, Range: &span})).Body
}

func (client) Download(key, path string) {
	file := Must(os.Create(path))
	Must(transfers.DownloadObject(ctx, &transfermanager.DownloadObjectInput{Bucket: &Bucket, Key: &key, WriterAt: file}))
}

func (client) Head(key string) Metadata {
	head := Must(sdk.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &Bucket, Key: &key}))
	return Metadata{Type: *head.ContentType, Color: head.Metadata["color"]}
}

func (client) Copy(from, to string) {
	head := Must(sdk.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &Bucket, Key: &from}))
	Must(sdk.CopyObject(ctx, &s3.CopyObjectInput{
		Bucket: &Bucket, Key: &to, CopySource: aws.String(Bucket + "/" + url.PathEscape(from)), CopySourceIfMatch: head.ETag,
		MetadataDirective: "REPLACE", ContentType: head.ContentType, Metadata: head.Metadata,
	}))
}

func (client) PresignGet(key, responseType string) (string, http.Header) {
	link := Must(presigner.PresignGetObject(ctx, &s3.GetObjectInput{Bucket: &Bucket, Key: &key, ResponseContentType: &responseType}))
	return link.URL, link.SignedHeader
}

func (client) PresignPut(key string, metadata Metadata) (string, http.Header) {
	link := Must(presigner.PresignPutObject(ctx, putInput(key, nil, metadata)))
	return link.URL, link.SignedHeader
}

func (client) List(prefix string, pageSize int) (keys []string) {
	input := &s3.ListObjectsV2Input{Bucket: &Bucket, Prefix: &prefix, MaxKeys: aws.Int32(int32(pageSize))}
	for pages := s3.NewListObjectsV2Paginator(sdk, input); pages.HasMorePages(); {
		for _, object := range Must(pages.NextPage(ctx)).Contents {
			keys = append(keys, *object.Key)
		}
	}
	return keys
}

func (client) Tag(key, name, value string) string {
	tagging := &types.Tagging{TagSet: []types.Tag{{Key: &name, Value: &value}}}
	Must(sdk.PutObjectTagging(ctx, &s3.PutObjectTaggingInput{Bucket: &Bucket, Key: &key, Tagging: tagging}))
	return *Must(sdk.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: &Bucket, Key: &key})).TagSet[0].Value
}

func (client) EnableVersioning() {
	enabled := &types.VersioningConfiguration{Status: "Enabled"}
	Must(sdk.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: &Bucket, VersioningConfiguration: enabled}))
}

func (client) Versions(key string) (ids []string) {
	for _, version := range Must(sdk.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &Bucket, Prefix: &key})).Versions {
		ids = append(ids, *version.VersionId)
	}
	return ids
}

func (client) DeleteAll() {
	var all types.Delete
	for _, version := range Must(sdk.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &Bucket})).Versions {
		all.Objects = append(all.Objects, types.ObjectIdentifier{Key: version.Key, VersionId: version.VersionId})
	}
	Must(sdk.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: &Bucket, Delete: &all}))
}

func (client) DeleteBucket() { Must(sdk.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &Bucket})) }
