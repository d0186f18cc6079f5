variable "endpoint" { type = string }
variable "is_public" { type = bool }

provider "aws" {
  region                      = "us-east-1"
  s3_use_path_style           = true
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  skip_metadata_api_check     = true
  endpoints {
    s3        = var.endpoint
    s3control = var.endpoint
    sts       = var.endpoint
    iam       = var.endpoint
  }
}

resource "aws_s3_bucket" "it" {
  bucket        = "opentofu"
  force_destroy = true
  tags          = { team = "web", public = var.is_public }
}

resource "aws_s3_bucket_ownership_controls" "it" {
  bucket = aws_s3_bucket.it.id
  rule { object_ownership = "BucketOwnerPreferred" }
}

resource "aws_s3_bucket_public_access_block" "it" {
  bucket                  = aws_s3_bucket.it.id
  ignore_public_acls      = !var.is_public
  restrict_public_buckets = !var.is_public
}

resource "aws_s3_bucket_acl" "it" {
  bucket     = aws_s3_bucket.it.id
  acl        = "public-read"
  depends_on = [aws_s3_bucket_ownership_controls.it, aws_s3_bucket_public_access_block.it]
}

data "aws_iam_policy_document" "it" {
  statement {
    actions   = ["s3:GetObject"]
    resources = ["${aws_s3_bucket.it.arn}/open/*"]
    principals {
      type        = "*"
      identifiers = ["*"]
    }
  }
}

resource "aws_s3_bucket_policy" "it" {
  bucket = aws_s3_bucket.it.id
  policy = data.aws_iam_policy_document.it.json
}

resource "aws_s3_bucket_versioning" "it" {
  bucket = aws_s3_bucket.it.id
  versioning_configuration { status = "Enabled" }
}

resource "aws_s3_bucket_cors_configuration" "it" {
  bucket = aws_s3_bucket.it.id
  cors_rule {
    allowed_methods = ["GET"]
    allowed_origins = ["https://app.example.com"]
  }
}

resource "aws_s3_bucket_lifecycle_configuration" "it" {
  bucket = aws_s3_bucket.it.id
  rule {
    id     = "old"
    status = "Enabled"
    filter { prefix = "logs/" }
    expiration { days = 7 }
    noncurrent_version_expiration { noncurrent_days = 30 }
  }
  rule {
    id     = "uploads"
    status = "Enabled"
    filter {}
    abort_incomplete_multipart_upload { days_after_initiation = 1 }
  }
}

resource "aws_s3_bucket_website_configuration" "it" {
  bucket = aws_s3_bucket.it.id
  index_document { suffix = "index.html" }
  error_document { key = "open/a" }
}

resource "aws_s3_bucket_server_side_encryption_configuration" "it" {
  bucket = aws_s3_bucket.it.id
  rule {
    apply_server_side_encryption_by_default { sse_algorithm = "AES256" }
  }
}

resource "aws_s3_object" "it" {
  for_each   = { "open/a" = "private", "closed/a" = "private", "closed/shared" = "public-read" }
  bucket     = aws_s3_bucket.it.id
  key        = each.key
  acl        = each.value
  content    = "hello"
  tags       = { team = "web" }
  depends_on = [aws_s3_bucket_acl.it, aws_s3_bucket_versioning.it, aws_s3_bucket_server_side_encryption_configuration.it]
}
