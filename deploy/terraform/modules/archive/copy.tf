# Copies the archive to another region. S3 does not replicate lifecycle rules, so the copy gets its own.

locals {
  copies  = var.settings.copy_region == null ? 0 : 1
  classes = { STANDARD_IA = var.settings.infrequent_after_days, GLACIER = var.settings.glacier_after_days }
}

resource "aws_iam_role" "copy" {
  count = local.copies

  name_prefix = "${var.name}-copy-"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "s3.amazonaws.com" } }]
  })
}

resource "aws_iam_role_policy" "copy" {
  count = local.copies

  role = aws_iam_role.copy[0].name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = concat([
      { Effect = "Allow", Action = ["s3:GetReplicationConfiguration", "s3:ListBucket"], Resource = local.trail },
      {
        Effect   = "Allow"
        Action   = ["s3:GetObjectVersionForReplication", "s3:GetObjectVersionAcl", "s3:GetObjectVersionTagging"]
        Resource = "${local.trail}/*"
      },
      {
        Effect   = "Allow"
        Action   = ["s3:ReplicateObject", "s3:ReplicateTags"]
        Resource = "${aws_s3_bucket.archive["copy"].arn}/*"
      },
    ], [for key in local.keys : { Effect = "Allow", Action = ["kms:Decrypt", "kms:Encrypt"], Resource = key }])
  })
}

resource "aws_s3_bucket_replication_configuration" "copy" {
  count      = local.copies
  depends_on = [aws_s3_bucket_versioning.archive]

  region = var.region
  bucket = aws_s3_bucket.archive["trail"].id
  role   = aws_iam_role.copy[0].arn

  rule {
    status = "Enabled"
    filter {}
    delete_marker_replication {
      status = "Disabled"
    }
    dynamic "source_selection_criteria" {
      for_each = var.settings.kms ? [1] : []
      content {
        sse_kms_encrypted_objects {
          status = "Enabled"
        }
      }
    }
    destination {
      bucket = aws_s3_bucket.archive["copy"].arn
      dynamic "encryption_configuration" {
        for_each = var.settings.kms ? [1] : []
        content {
          replica_kms_key_id = local.keys["copy"]
        }
      }
    }
  }
}

resource "aws_s3_bucket_lifecycle_configuration" "copy" {
  count = local.copies

  region = var.settings.copy_region
  bucket = aws_s3_bucket_versioning.archive["copy"].bucket

  rule {
    id     = "archive"
    status = "Enabled"
    filter {
      object_size_greater_than = 1 # by default, objects under 128 KB never move
    }
    dynamic "transition" {
      for_each = { for class, days in local.classes : class => days if days != null }
      content {
        storage_class = transition.key
        days          = transition.value
      }
    }
    dynamic "expiration" {
      for_each = var.settings.retention_days[*]
      content {
        days = expiration.value
      }
    }
    noncurrent_version_expiration {
      noncurrent_days = 30
    }
  }
}
