# The region's key, and what its nodes may do: see "AWS KMS" in deploy/manual/security/encryption-at-rest.md.

data "aws_partition" "own" {}

resource "aws_kms_key" "disks" {
  region              = var.region
  description         = "Wraps the data keys of ${var.name}"
  enable_key_rotation = true
}

resource "aws_kms_alias" "disks" {
  region        = var.region
  name          = "alias/${var.name}"
  target_key_id = aws_kms_key.disks.key_id
}

resource "aws_iam_role" "nodes" {
  name_prefix = "${var.name}-nodes-"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = "ec2.amazonaws.com" } }]
  })
}

resource "aws_iam_instance_profile" "nodes" {
  name_prefix = "${var.name}-nodes-"
  role        = aws_iam_role.nodes.name
}

locals {
  allowed = [
    { Action = "s3:GetObject", Resource = "arn:${data.aws_partition.own.partition}:s3:::${var.package.object}" },
    { Action = "secretsmanager:GetSecretValue", Resource = var.network.join_secret_arn },
    { Action = ["kms:GenerateDataKey", "kms:Encrypt", "kms:Decrypt"], Resource = aws_kms_key.disks.arn },
    { Action = ["kms:ListKeys", "kms:ListResourceTags"], Resource = "*" },
    {
      Action    = ["kms:CreateKey", "kms:TagResource"]
      Resource  = "*"
      Condition = { StringEquals = { "aws:RequestTag/only1mcp:cluster" = var.name, "aws:RequestedRegion" = var.region } }
    },
    {
      Action    = ["kms:Encrypt", "kms:Decrypt", "kms:DescribeKey", "kms:ScheduleKeyDeletion"]
      Resource  = "*"
      Condition = { StringEquals = { "aws:ResourceTag/only1mcp:cluster" = var.name, "aws:RequestedRegion" = var.region } }
    },
  ]
  # A node that may tag any key could claim it as its own. Keys that nodes create have no alias.
  denied = {
    Effect    = "Deny"
    Action    = ["kms:TagResource", "kms:ScheduleKeyDeletion"]
    Resource  = "*"
    Condition = { "ForAnyValue:StringLike" = { "kms:ResourceAliases" = "alias/*" } }
  }
}

resource "aws_iam_role_policy" "nodes" {
  role = aws_iam_role.nodes.name
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = concat([for one in local.allowed : merge(one, { Effect = "Allow" })], [local.denied])
  })
}

# Without ListBucket, S3 denies requests for missing objects. Nodes may not delete earlier versions.
resource "aws_iam_role_policy" "history" {
  count = var.history == null ? 0 : 1

  role = aws_iam_role.nodes.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Action = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], Resource = var.history.objects_arn },
      { Effect = "Allow", Action = "s3:ListBucket", Resource = var.history.bucket_arn },
    ]
  })
}
