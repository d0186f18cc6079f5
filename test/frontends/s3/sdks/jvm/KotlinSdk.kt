import Client.BUCKET
import aws.sdk.kotlin.services.s3.*
import aws.sdk.kotlin.services.s3.model.*
import aws.sdk.kotlin.services.s3.paginators.listObjectsV2Paginated
import aws.sdk.kotlin.services.s3.presigners.*
import aws.smithy.kotlin.runtime.content.*
import aws.smithy.kotlin.runtime.http.request.HttpRequest
import aws.smithy.kotlin.runtime.net.url.Url
import java.io.InputStream
import java.nio.file.Path
import kotlin.time.Duration.Companion.hours
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.runBlocking

/** The AWS SDK for Kotlin. It takes its keys and region from the environment. */
class KotlinSdk : Client {
  private val s3 = runBlocking { S3Client.fromEnvironment { endpointUrl = Url.parse(Client.ENDPOINT) } }

  override fun createBucket(): Unit = runBlocking { s3.createBucket { bucket = BUCKET } }

  override fun bucketExists() = runBlocking { s3.listBuckets().buckets.orEmpty().any { it.name == BUCKET } }

  private fun putRequest(name: String, about: Client.Metadata) =
    PutObjectRequest { bucket = BUCKET; key = name; contentType = about.type(); metadata = about.user() }

  override fun put(name: String, content: ByteArray, about: Client.Metadata): Unit = runBlocking {
    s3.putObject(putRequest(name, about).copy { body = ByteStream.fromBytes(content) })
  }

  override fun putStream(name: String, content: InputStream, sizeBytes: Long): Unit = runBlocking {
    s3.putObject { bucket = BUCKET; key = name; body = content.asByteStream(sizeBytes) }
  }

  override fun putParts(name: String, path: Path) = runBlocking {
    val id = s3.createMultipartUpload { bucket = BUCKET; key = name }.uploadId
    val file = path.toFile()
    val half = file.length() / 2
    val uploaded = listOf(0L until half, half until file.length()).mapIndexed { index, range ->
      val content = file.asByteStream(range)
      val part = s3.uploadPart { bucket = BUCKET; key = name; uploadId = id; partNumber = index + 1; body = content }
      CompletedPart { partNumber = index + 1; eTag = part.eTag }
    }
    s3.completeMultipartUpload { bucket = BUCKET; key = name; uploadId = id; multipartUpload { parts = uploaded } }.eTag
  }

  private fun read(request: GetObjectRequest) = runBlocking { s3.getObject(request) { it.body?.toByteArray() ?: ByteArray(0) } }

  override fun get(name: String, version: String?) = read(GetObjectRequest { bucket = BUCKET; key = name; versionId = version })

  override fun getRange(name: String, first: Long, last: Long) =
    read(GetObjectRequest { bucket = BUCKET; key = name; range = "bytes=$first-$last" })

  override fun head(name: String): Client.Metadata = runBlocking {
    s3.headObject { bucket = BUCKET; key = name }.let { Client.Metadata(it.contentType, it.metadata) }
  }

  override fun copy(from: String, to: String): Unit = runBlocking {
    val about = head(from)
    s3.copyObject {
      bucket = BUCKET
      key = to
      copySource = java.net.URLEncoder.encode("$BUCKET/$from", "UTF-8").replace("+", "%20")
      metadataDirective = MetadataDirective.Replace
      contentType = about.type()
      metadata = about.user()
    }
  }

  private fun link(request: HttpRequest) = Client.Link(request.url, request.headers.entries().associate { it.key to it.value[0] })

  override fun presignGet(name: String, responseType: String) = runBlocking {
    link(s3.presignGetObject(GetObjectRequest { bucket = BUCKET; key = name; responseContentType = responseType }, 1.hours))
  }

  override fun presignPut(name: String, about: Client.Metadata) = runBlocking {
    link(s3.presignPutObject(putRequest(name, about), 1.hours))
  }

  override fun list(start: String, pageSize: Int) = runBlocking {
    val pages = s3.listObjectsV2Paginated { bucket = BUCKET; prefix = start; maxKeys = pageSize }.toList()
    pages.flatMap { it.contents.orEmpty() }.map { it.key }
  }

  override fun tag(name: String, tagName: String, tagValue: String) = runBlocking {
    val tag = Tag { key = tagName; value = tagValue }
    s3.putObjectTagging { bucket = BUCKET; key = name; tagging { tagSet = listOf(tag) } }
    s3.getObjectTagging { bucket = BUCKET; key = name }.tagSet.associate { it.key to it.value }
  }

  override fun enableVersioning(): Unit = runBlocking {
    s3.putBucketVersioning { bucket = BUCKET; versioningConfiguration { status = BucketVersioningStatus.Enabled } }
  }

  override fun versions(name: String) = runBlocking {
    s3.listObjectVersions { bucket = BUCKET; prefix = name }.versions.orEmpty().map { it.versionId }
  }

  override fun deleteAll(): Unit = runBlocking {
    val listed = s3.listObjectVersions { bucket = BUCKET }.versions.orEmpty()
    val all = listed.map { ObjectIdentifier { key = it.key; versionId = it.versionId } }
    s3.deleteObjects { bucket = BUCKET; delete { objects = all } }
  }

  override fun deleteBucket(): Unit = runBlocking { s3.deleteBucket { bucket = BUCKET } }
}
