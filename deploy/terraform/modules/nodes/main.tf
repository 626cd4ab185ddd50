# The nodes of one region. Each has a volume and a name that outlive its machine.

locals {
  history_section = var.history == null ? "" : "archive: ${jsonencode(var.history.section)}\n"
  proxies_field   = length(var.trusted_proxies) == 0 ? "" : "  trusted_proxies: ${jsonencode({ x_forwarded_for = var.trusted_proxies })}\n"

  configurations = {
    for name, node in var.nodes : name => replace(node.configuration, "\nhttp:\n", "\nhttp:\n${local.proxies_field}")
  }
}

resource "aws_security_group" "nodes" {
  region      = var.region
  name_prefix = "${var.name}-nodes-"
  vpc_id      = var.network.vpc_id

  dynamic "ingress" {
    for_each = { 7400 = var.cluster_cidrs, 7401 = var.cluster_cidrs, 7402 = var.operator_cidrs, 22 = var.operator_cidrs }
    content {
      protocol    = "tcp"
      from_port   = ingress.key
      to_port     = ingress.key
      cidr_blocks = ingress.value
    }
  }

  egress {
    description = "Peers, upstreams, identity providers, sinks"
    protocol    = "-1"
    from_port   = 0
    to_port     = 0
    cidr_blocks = ["0.0.0.0/0"]
  }
}

resource "aws_ebs_volume" "data" {
  for_each = var.nodes

  region            = var.region
  availability_zone = each.value.zone
  type              = "gp3"
  size              = var.machine.disk_gib
  encrypted         = true
  tags              = { Name = "${var.name}-${each.key}" }
}

resource "aws_instance" "node" {
  for_each   = var.nodes
  depends_on = [aws_iam_role_policy.nodes, aws_iam_role_policy.history, aws_kms_alias.disks]

  region                      = var.region
  ami                         = var.network.ami
  instance_type               = var.machine.type
  subnet_id                   = var.network.subnets[each.value.zone]
  key_name                    = var.network.key_name
  vpc_security_group_ids      = [aws_security_group.nodes.id]
  iam_instance_profile        = aws_iam_instance_profile.nodes.name
  associate_public_ip_address = false
  tags                        = { Name = "${var.name}-${each.key}" }

  user_data = templatefile("${path.module}/first-boot.sh.tftpl", {
    region        = var.region
    package       = var.package
    secret        = var.network.join_secret_arn
    volume        = replace(aws_ebs_volume.data[each.key].id, "-", "")
    configuration = base64encode("${local.configurations[each.key]}${local.history_section}")
    bucket_region = var.history == null ? "" : var.history.region
  })

  metadata_options {
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  root_block_device {
    encrypted   = true
    volume_size = 20
  }

  # Changing these would stop all nodes at once. Each node picks them up when replaced with -replace.
  lifecycle {
    ignore_changes = [ami, instance_type, key_name, user_data]
  }
}

resource "aws_volume_attachment" "data" {
  for_each = var.nodes

  region                         = var.region
  device_name                    = "/dev/sdf"
  instance_id                    = aws_instance.node[each.key].id
  volume_id                      = aws_ebs_volume.data[each.key].id
  stop_instance_before_detaching = true
}

resource "aws_route53_record" "node" {
  for_each = var.nodes

  zone_id = var.dns_zone.id
  name    = "${each.key}.${var.dns_zone.name}"
  type    = "A"
  ttl     = 10
  records = [aws_instance.node[each.key].private_ip]
}

output "addresses" {
  description = "By the node's name."
  value       = { for name, node in aws_instance.node : name => node.private_ip }
}

output "role" {
  description = "The name of the nodes' role, for further permissions."
  value       = aws_iam_role.nodes.name
}

output "trusted_proxies" {
  description = "As in the nodes' configurations."
  value       = toset(flatten([for text in local.configurations : try(yamldecode(text).http.trusted_proxies.x_forwarded_for, [])]))
}
