// The AWS SDK for Go 1. It takes its keys and region from the environment.
package main

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go/aws"
	"github.com/aws/aws-sdk-go/aws/awserr"
	"github.com/aws/aws-sdk-go/aws/session"
	"github.com/aws/aws-sdk-go/service/s3"
	"github.com/aws/aws-sdk-go/service/s3/s3manager"

	. "clients/scenario"
)

// This SDK would put the name of the bucket even in front of an IP address, so the path style is a part of its endpoint.
var sdk = s3.New(Must(session.NewSession(&aws.Config{Endpoint: &Endpoint, S3ForcePathStyle: aws.Bool(true)})))

type client struct{}

func main() { Run(client{}) }

func (client) CreateBucket() { Must(sdk.CreateBucket(&s3.CreateBucketInput{Bucket: &Bucket})) }

func (client) BucketExists() bool {
	_, err := sdk.HeadBucket(&s3.HeadBucketInput{Bucket: &Bucket})
	if failure, ok := err.(awserr.Error); ok && failure.Code() == "NotFound" {
		return false
	}
	return Must(true, err)
}

func putInput(key string, body io.ReadSeeker, metadata Metadata) *s3.PutObjectInput {
	user := map[string]*string{"color": &metadata.Color}
	return &s3.PutObjectInput{Bucket: &Bucket, Key: &key, Body: body, ContentType: &metadata.Type, Metadata: user}
}

func (client) Put(key, content string, metadata Metadata) {
	Must(sdk.PutObject(putInput(key, strings.NewReader(content), metadata)))
}

func (client) Upload(key string, content io.Reader, _ int64) string {
	// Programs that copy their unset options into a request make this SDK send empty headers.
	unset := aws.String("")
	input := &s3manager.UploadInput{Bucket: &Bucket, Key: &key, Body: content, GrantRead: unset, ChecksumAlgorithm: unset}
	return *Must(s3manager.NewUploaderWithClient(sdk).Upload(input)).ETag
}

func (client) Get(key string, version *string) io.Reader {
	return Must(sdk.GetObject(&s3.GetObjectInput{Bucket: &Bucket, Key: &key, VersionId: version})).Body
}

func (client) GetRange(key string, first, last int64) io.Reader {
	span := fmt.Sprintf("bytes=%d-%d", first, last)
	return Must(sdk.GetObject(&s3.GetObjectInput{Bucket: &Bucket, Key: &key, Range: &span})).Body
}

func (client) Download(key, path string) {
	Must(s3manager.NewDownloaderWithClient(sdk).Download(Must(os.Create(path)), &s3.GetObjectInput{Bucket: &Bucket, Key: &key}))
}

func (client) Head(key string) Metadata {
	head := Must(sdk.HeadObject(&s3.HeadObjectInput{Bucket: &Bucket, Key: &key}))
	return Metadata{Type: *head.ContentType, Color: *head.Metadata["Color"]}
}

func (client) Copy(from, to string) {
	head := Must(sdk.HeadObject(&s3.HeadObjectInput{Bucket: &Bucket, Key: &from}))
	Must(sdk.CopyObject(&s3.CopyObjectInput{
		Bucket: &Bucket, Key: &to, CopySource: aws.String(Bucket + "/" + url.PathEscape(from)), CopySourceIfMatch: head.ETag,
		MetadataDirective: aws.String("REPLACE"), ContentType: head.ContentType, Metadata: head.Metadata,
	}))
}

func (client) PresignGet(key, responseType string) (string, http.Header) {
	request, _ := sdk.GetObjectRequest(&s3.GetObjectInput{Bucket: &Bucket, Key: &key, ResponseContentType: &responseType})
	return Must(request.Presign(time.Hour)), nil
}

func (client) PresignPut(key string, metadata Metadata) (string, http.Header) {
	request, _ := sdk.PutObjectRequest(putInput(key, nil, metadata))
	link, headers, err := request.PresignRequest(time.Hour)
	return Must(link, err), headers
}

func (client) List(prefix string, pageSize int) (keys []string) {
	input := &s3.ListObjectsInput{Bucket: &Bucket, Prefix: &prefix, MaxKeys: aws.Int64(int64(pageSize))}
	Check(sdk.ListObjectsPages(input, func(page *s3.ListObjectsOutput, _ bool) bool {
		for _, object := range page.Contents {
			keys = append(keys, *object.Key)
		}
		return true
	}))
	return keys
}

func (client) Tag(key, name, value string) string {
	tagging := &s3.Tagging{TagSet: []*s3.Tag{{Key: &name, Value: &value}}}
	Must(sdk.PutObjectTagging(&s3.PutObjectTaggingInput{Bucket: &Bucket, Key: &key, Tagging: tagging}))
	return *Must(sdk.GetObjectTagging(&s3.GetObjectTaggingInput{Bucket: &Bucket, Key: &key})).TagSet[0].Value
}

func (client) EnableVersioning() {
	enabled := &s3.VersioningConfiguration{Status: aws.String("Enabled")}
	Must(sdk.PutBucketVersioning(&s3.PutBucketVersioningInput{Bucket: &Bucket, VersioningConfiguration: enabled}))
}

func (client) Versions(key string) (ids []string) {
	for _, version := range Must(sdk.ListObjectVersions(&s3.ListObjectVersionsInput{Bucket: &Bucket, Prefix: &key})).Versions {
		ids = append(ids, *version.VersionId)
	}
	return ids
}

func (client) DeleteAll() {
	var all s3.Delete
	for _, version := range Must(sdk.ListObjectVersions(&s3.ListObjectVersionsInput{Bucket: &Bucket})).Versions {
		all.Objects = append(all.Objects, &s3.ObjectIdentifier{Key: version.Key, VersionId: version.VersionId})
	}
	Must(sdk.DeleteObjects(&s3.DeleteObjectsInput{Bucket: &Bucket, Delete: &all}))
}

func (client) DeleteBucket() { Must(sdk.DeleteBucket(&s3.DeleteBucketInput{Bucket: &Bucket})) }
