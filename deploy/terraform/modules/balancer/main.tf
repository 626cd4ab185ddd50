# An Application Load Balancer in front of the nodes of one region, with TLS on both sides.

resource "aws_security_group" "balancer" {
  region      = var.region
  name_prefix = "${var.name}-balancer-"
  vpc_id      = var.network.vpc_id

  ingress {
    protocol    = "tcp"
    from_port   = 443
    to_port     = 443
    cidr_blocks = var.client_cidrs
  }

  egress {
    protocol    = "tcp"
    from_port   = 7400
    to_port     = 7400
    cidr_blocks = [var.network.cidr]
  }
}

resource "aws_lb" "mcp" {
  region               = var.region
  name                 = var.name
  internal             = var.network.public_subnets == null
  subnets              = var.subnets
  security_groups      = [aws_security_group.balancer.id]
  preserve_host_header = true # it may name the tenant
  idle_timeout         = 3600 # a call may be silent for long

  xff_header_processing_mode = "append" # nodes take the last entry for the client
}

resource "aws_lb_target_group" "nodes" {
  region               = var.region
  name                 = var.name
  vpc_id               = var.network.vpc_id
  target_type          = "ip"
  protocol             = "HTTPS"
  port                 = 7400
  deregistration_delay = 30

  health_check {
    protocol            = "HTTPS"
    matcher             = "200"
    path                = var.health_check.path
    interval            = var.health_check.interval
    timeout             = var.health_check.timeout
    healthy_threshold   = var.health_check.healthy_threshold
    unhealthy_threshold = var.health_check.unhealthy_threshold
  }
}

resource "aws_lb_target_group_attachment" "node" {
  for_each = var.targets

  region           = var.region
  target_group_arn = aws_lb_target_group.nodes.arn
  target_id        = each.value
}

resource "aws_lb_listener" "https" {
  region            = var.region
  load_balancer_arn = aws_lb.mcp.arn
  protocol          = "HTTPS"
  port              = 443
  ssl_policy        = "ELBSecurityPolicy-TLS13-1-2-2021-06"
  certificate_arn   = var.network.certificate_arn

  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.nodes.arn
  }
}

output "alias" {
  description = "For a record of Route 53."
  value       = { name = aws_lb.mcp.dns_name, zone_id = aws_lb.mcp.zone_id }
}

output "targets" {
  description = "The nodes that get calls."
  value       = keys(aws_lb_target_group_attachment.node)
}
