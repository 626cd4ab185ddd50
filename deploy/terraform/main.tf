# A planned cluster on AWS. Never applied to an account: see deploy/manual/operations/cluster-planning.md.

provider "aws" {
  region = var.primary_region
}

resource "aws_route53_zone" "nodes" {
  name = var.domain

  dynamic "vpc" {
    for_each = var.networks
    content {
      vpc_id     = vpc.value.vpc_id
      vpc_region = vpc.key
    }
  }
}

locals {
  balancer_subnets = {
    for region in keys(var.nodes) : region => coalesce(
      var.networks[region].public_subnets, var.networks[region].balancer_subnets, values(var.networks[region].subnets)
    ) if var.health_check != null
  }
  # Not the nodes' subnets: every other host in them could claim any address.
  trusted_subnets = {
    for region, ids in local.balancer_subnets : region => ids
    if var.networks[region].public_subnets != null || var.networks[region].balancer_subnets != null
  }
}

# A load balancer changes its addresses within its subnets, so nodes trust those as a whole.
data "aws_subnet" "balancer" {
  for_each = merge([for region, ids in local.trusted_subnets : { for id in ids : id => region }]...)

  region = each.value
  id     = each.key
}

module "nodes" {
  source   = "./modules/nodes"
  for_each = var.nodes

  name           = var.name
  region         = each.key
  nodes          = each.value
  network        = var.networks[each.key]
  dns_zone       = { id = aws_route53_zone.nodes.zone_id, name = var.domain }
  cluster_cidrs  = [for network in var.networks : network.cidr]
  operator_cidrs = var.operator_cidrs
  package        = var.package
  machine        = var.machine
  history        = one(module.history[*].access)

  trusted_proxies = setunion(
    var.trusted_proxies, [for id in lookup(local.trusted_subnets, each.key, []) : data.aws_subnet.balancer[id].cidr_block]
  )
}

module "history" {
  source = "./modules/history"
  count  = var.history == null ? 0 : 1

  name     = var.name
  region   = var.primary_region
  settings = var.history
}

module "balancer" {
  source   = "./modules/balancer"
  for_each = { for region, nodes in var.nodes : region => nodes if var.health_check != null }

  name         = var.name
  region       = each.key
  network      = var.networks[each.key]
  subnets      = local.balancer_subnets[each.key]
  client_cidrs = var.client_cidrs
  health_check = var.health_check
  targets = {
    for name, node in each.value : name => module.nodes[each.key].addresses[name] if var.use_standby || !node.standby
  }
}

module "archive" {
  source = "./modules/archive"
  count  = var.archive == null ? 0 : 1

  name     = var.name
  region   = var.primary_region
  settings = var.archive
  writers  = { for region, nodes in module.nodes : region => nodes.role }
}

output "nodes" {
  description = "Their addresses, by name."
  value       = merge([for nodes in module.nodes : nodes.addresses]...)
}

output "balancers" {
  description = "By region: where your own DNS name should lead, and which nodes get calls."
  value       = module.balancer
}

output "archive" {
  description = "The variables of archive.yaml."
  value       = one(module.archive[*].variables)
}

output "history" {
  description = "The section `archive` of the nodes' configuration."
  value       = one(module.history[*].access.section)
}

output "trusted_proxies" {
  description = "By region: the networks whose X-Forwarded-For the nodes believe."
  value       = { for region, nodes in module.nodes : region => nodes.trusted_proxies }
}
