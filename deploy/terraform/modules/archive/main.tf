# Buckets for the archive of the audit trail: see "S3" in deploy/manual/operations/audit-sinks.md.

locals {
  buckets = { for role, region in { trail = var.region, copy = var.settings.copy_region } : role => region if region != null }
  keys    = { for role, key in aws_kms_key.archive : role => key.arn }
  trail   = aws_s3_bucket.archive["trail"].arn
}

resource "aws_s3_bucket" "archive" {
  for_each = local.buckets

  region        = each.value
  bucket_prefix = "${var.name}-${each.key}-"
}

resource "aws_s3_bucket_public_access_block" "archive" {
  for_each = local.buckets

  region                  = each.value
  bucket                  = aws_s3_bucket.archive[each.key].id
  block_public_acls       = true
  block_public_policy     = true
  ignore_public_acls      = true
  restrict_public_buckets = true
}

resource "aws_s3_bucket_versioning" "archive" {
  for_each = var.settings.versioning ? local.buckets : {}

  region = each.value
  bucket = aws_s3_bucket.archive[each.key].id
  versioning_configuration {
    status = "Enabled"
  }
}

resource "aws_kms_key" "archive" {
  for_each = var.settings.kms ? local.buckets : {}

  region              = each.value
  description         = "Encrypts the archive of ${var.name}"
  enable_key_rotation = true
}

# Nodes may not delete a key that has an alias.
resource "aws_kms_alias" "archive" {
  for_each = aws_kms_key.archive

  region        = each.value.region
  name          = "alias/${var.name}-archive"
  target_key_id = each.value.key_id
}

resource "aws_iam_role_policy" "write" {
  for_each = var.writers

  role = each.value
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = concat([
      { Effect = "Allow", Action = "s3:PutObject", Resource = "${local.trail}/*" },
      { Effect = "Allow", Action = "s3:GetBucketLocation", Resource = [for one in aws_s3_bucket.archive : one.arn] },
      {
        Effect   = "Allow"
        Resource = local.trail
        Action = [
          "s3:ListBucket", "s3:GetReplicationConfiguration",
          "s3:GetLifecycleConfiguration", "s3:PutLifecycleConfiguration",
        ]
      },
    ], [for key in local.keys : { Effect = "Allow", Action = "kms:GenerateDataKey", Resource = key }])
  })
}

output "variables" {
  description = "Those of the plan's archive.yaml."
  value       = { ARCHIVE_BUCKET = aws_s3_bucket.archive["trail"].id, ARCHIVE_KEY = lookup(local.keys, "trail", null) }
}
