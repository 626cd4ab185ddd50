# The bucket to which nodes move old segments: see deploy/manual/operations/archive.md. It holds the only copy of them.

locals {
  prefix = "segments"
}

resource "aws_s3_bucket" "history" {
  region        = var.region
  bucket_prefix = "${var.name}-history-"
}

resource "aws_s3_bucket_public_access_block" "history" {
  region                  = var.region
  bucket                  = aws_s3_bucket.history.id
  block_public_acls       = true
  block_public_policy     = true
  ignore_public_acls      = true
  restrict_public_buckets = true
}

resource "aws_s3_bucket_versioning" "history" {
  region = var.region
  bucket = aws_s3_bucket.history.id
  versioning_configuration {
    status = "Enabled"
  }
}

# Only nodes delete current objects. Without this rule, what retention drops would stay as a noncurrent version.
resource "aws_s3_bucket_lifecycle_configuration" "history" {
  depends_on = [aws_s3_bucket_versioning.history]

  region = var.region
  bucket = aws_s3_bucket.history.id
  rule {
    id     = "deleted-objects"
    status = "Enabled"
    filter {}
    noncurrent_version_expiration {
      noncurrent_days = var.settings.keep_deleted_days
    }
    expiration {
      expired_object_delete_marker = true
    }
    abort_incomplete_multipart_upload {
      days_after_initiation = 1
    }
  }
}

output "access" {
  description = "As modules/nodes takes it."
  value = {
    region      = var.region
    bucket_arn  = aws_s3_bucket.history.arn
    objects_arn = "${aws_s3_bucket.history.arn}/${local.prefix}/*"
    section = {
      url                = "s3://${aws_s3_bucket.history.id}/${local.prefix}"
      after_days         = var.settings.after_days
      keep_replaced_days = var.settings.keep_replaced_days
    }
  }
}
